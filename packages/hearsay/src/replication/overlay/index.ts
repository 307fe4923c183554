import type { Env, PeerId } from '../../core/env.ts'
import type { LayerEvent } from '../../core/event.ts'
import type { NeighborEvent } from '../../core/ports.ts'
import type { MountedProtocol, Plugin, ProtocolPeers } from '../../node/plugin.ts'
import { HyParView } from './protocol/hyparview/hyparview.ts'
import type { HyParViewMessage } from './protocol/hyparview/messages.ts'
import type { HyParViewOptions } from './protocol/hyparview/options.ts'
import { HYPARVIEW_PROTOCOL } from './protocol/hyparview/protocol.ts'

/** The overlay's HyParView options. Each node has many neighbors, so that a broadcast needs few hops. */
const OPTIONS: Partial<HyParViewOptions> = {
  activeSize: 24,
  passiveSize: 48,
  activeWalk: 3,
  passiveWalk: 2,
  maxShuffleIntervalMs: 600_000,
}

/** The node's overlay. `layer.neighbors` lists the current neighbors, and `neighbor` events report changes. */
export type Overlay = MountedProtocol<OnDemandOverlay, NeighborEvent>

/**
 * Maintains the overlay network that carries CRDT updates. Each node has at most 24 neighbors. The protocol is
 * HyParView (Leitão, Pereira, Rodrigues, DSN 2007).
 */
export function overlay(): Plugin<Overlay> {
  return {
    name: 'overlay',
    isInternal: true,
    setup(context) {
      const mounted = context.mount(HYPARVIEW_PROTOCOL, (env, peers) => new OnDemandOverlay(env, peers))
      // after the `leave` hooks, whose last writes still travel over the overlay
      context.hook('drain', () => context.run(() => mounted.layer.leave()))
      return mounted
    },
  }
}

/**
 * An overlay that starts out silent. It begins to send when this node activates it, or when another member of the
 * overlay makes contact.
 */
export class OnDemandOverlay extends HyParView {
  readonly #peers: ProtocolPeers
  #isActive = false

  constructor(env: Env<HyParViewMessage>, peers: ProtocolPeers) {
    super(env, OPTIONS, peers)
    this.#peers = peers
  }

  /**
   * Joins the overlay. A member that is picked as a neighbor also joins, so the overlay spreads to the whole cluster.
   */
  activate(): void {
    if (this.#isActive) return
    this.#isActive = true
    super.start()
    for (const peer of this.#peers.neighbors) this.onMember(peer)
  }

  override start(): void {}

  override onMessage(from: PeerId, message: HyParViewMessage): void {
    this.activate()
    super.onMessage(from, message)
  }

  override onEvent(event: LayerEvent): void {
    if (this.#isActive) super.onEvent(event)
  }
}
