import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { Network, SocketListener } from '../../packages/hearsay/src/host/network.ts'
import type { Plugin } from '../../packages/hearsay/src/index.ts'

/**
 * Returns a plugin that puts a firewall before a virtual node's outbound TCP. While `rejects` returns true for a peer, each
 * packet to that peer is answered with a reset, as by `iptables -j REJECT --reject-with tcp-reset`.
 */
export function rejectingFirewall(rejects: (from: string, to: string) => boolean): Plugin {
  return {
    name: 'rejecting-firewall',
    setup({ host, node, membership }) {
      const { network } = host as unknown as { network: Network }
      const connect = network.connect.bind(network)
      network.connect = (peer: PeerId, listener: SocketListener) => {
        const isRejected = (): boolean => rejects(node.address, membership.addressOf(peer))
        const refused = isRejected()
        let isReset = refused
        const socket = connect(peer, {
          onConnect: () => listener.onConnect(),
          onDrain: () => listener.onDrain(),
          onEnd: () => listener.onEnd(),
          onData: (chunk) => (listener.onData(chunk), isRejected() && reset()), // the acknowledgment is rejected
          onClose: (error) => listener.onClose(isReset ? { message: 'rejected', refused } : error),
        })
        const reset = (): boolean => ((isReset = true), socket.destroy(), true)
        const write = socket.write.bind(socket)
        socket.write = (bytes) => (isRejected() ? reset() : write(bytes))
        if (refused) reset()
        return socket
      }
      return {}
    },
  }
}
