import type { NeighborEvent } from '../../core/ports.ts'
import type { MountedProtocol, Plugin } from '../../node/plugin.ts'
import { HyParView } from './protocol/hyparview/hyparview.ts'
import type { HyParViewOptions } from './protocol/hyparview/options.ts'
import { HYPARVIEW_PROTOCOL } from './protocol/hyparview/protocol.ts'

/**
 * A large active view keeps broadcast trees shallow. Each neighbor costs a connection, but few announcements. With so
 * many neighbors, a random walk of three hops already reaches any of 10,000 nodes.
 */
const OPTIONS: Partial<HyParViewOptions> = {
  activeSize: 24,
  passiveSize: 48,
  activeWalk: 3,
  passiveWalk: 2,
  maxShuffleIntervalMs: 600_000,
}

/** The node's overlay. `layer.neighbors` lists the current neighbors, and `neighbor` events report changes. */
export type Overlay = MountedProtocol<HyParView, NeighborEvent>

/**
 * Maintains the HyParView overlay (Leitão, Pereira, Rodrigues, DSN 2007) that carries CRDT updates: a connected graph
 * in which each node has at most 24 neighbors.
 */
export function overlay(): Plugin<Overlay> {
  return {
    name: 'overlay',
    isInternal: true,
    setup(context) {
      const mounted = context.mount(HYPARVIEW_PROTOCOL, (env, peers) => new HyParView(env, OPTIONS, peers))
      context.hook('leave', () => context.run(() => mounted.layer.leave()))
      return mounted
    },
  }
}
