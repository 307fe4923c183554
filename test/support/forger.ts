import type { Channel, Env, PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../packages/hearsay/src/core/message.ts'
import type { NodeHost } from '../../packages/hearsay/src/host/host.ts'
import type { Plugin } from '../../packages/hearsay/src/node/plugin.ts'

interface Addressed {
  readonly address: string
}

/** What {@link forger} adds to a node. */
export interface ForgerApi {
  readonly forger: {
    /** The datagrams that this node has sent, as an eavesdropper sees them. */
    readonly recorded: Uint8Array[]
    peerOf(node: Addressed): PeerId
    /** Sends any SWIM or Serf message, without this node's protocol layers knowing. */
    send<M extends Message>(to: Addressed, message: M, channel?: Channel): void
    sendBytes(to: Addressed, bytes: Uint8Array): void
    /** Makes this node's own Lamport clocks jump, so that it also confirms them when asked. */
    setClocks(time: number): void
  }
}

/** A plugin that lets a test forge, record and replay a node's traffic. */
export function forger(): Plugin<ForgerApi> {
  return {
    name: 'forger',
    setup(context) {
      const { network } = context.host as NodeHost
      const idle = (): void => {}
      const mounted = context.mountLocal((env: Env) => ({
        env,
        start: idle,
        onMessage: idle,
        onTimer: idle,
        onEvent: idle,
      }))
      const recorded: Uint8Array[] = []
      const sendBytes = network.send.bind(network)
      network.send = (bytes, to) => {
        recorded.push(bytes.slice())
        sendBytes(bytes, to)
      }
      const peerOf = ({ address }: Addressed): PeerId => {
        const [host = '', port] = address.split(':')
        return network.book.internText(host, Number(port)) as PeerId
      }
      const api: ForgerApi['forger'] = {
        recorded,
        peerOf,
        send: (to, message, channel = 'datagram') =>
          context.run(() => mounted.layer.env.send(peerOf(to), message, channel)),
        sendBytes: (to, bytes) => sendBytes(bytes, peerOf(to)),
        setClocks: (time) => context.membership.serf.layer.resume({ member: time, event: time, query: time }),
      }
      return { forger: api }
    },
  }
}
