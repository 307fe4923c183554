import type { NodeHost } from '../../packages/hearsay/src/host/host.ts'
import type { Network, SocketListener } from '../../packages/hearsay/src/host/network.ts'
import type { Plugin } from '../../packages/hearsay/src/node/plugin.ts'

/** A socket listener that ignores all events. */
export const IGNORE: SocketListener = { onConnect() {}, onData() {}, onDrain() {}, onEnd() {}, onClose() {} }

/** Exposes a node's network, through which a test can send any bytes from the node's machine. */
export const NETWORK_TAP: Plugin<{ readonly network: Network }> = {
  name: 'network-tap',
  setup: ({ host }) => ({ network: (host as NodeHost).network }),
}
