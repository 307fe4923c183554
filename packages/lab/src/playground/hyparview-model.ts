import { deriveSeed } from 'hearsay-common'
import type { PeerId } from 'hearsay/core'
import {
  type ConnectionEvent,
  HyParView,
  HYPARVIEW_PROTOCOL,
  type HyParViewViews,
  Plumtree,
  PLUMTREE_PROTOCOL,
} from 'hearsay/unstable'
import { copyViews, CYCLE_MS, hyParViewFactory } from '../experiments/overlay/overlay-nodes.ts'
import { OverlayRun } from '../experiments/overlay/overlay-run.ts'
import { EagerPush } from '../protocols/eager-push/eager-push.ts'
import { EAGER_PUSH_PROTOCOL } from '../protocols/eager-push/protocol.ts'
import { OverlayModel, WithholdingEnv } from './overlay-model.ts'
import type { Edge, Model, Scene } from './scene.ts'

type Settings = { readonly activeSize: number; readonly passiveSize: number; readonly graftTimeoutMs: number }

interface Layers {
  readonly overlay: HyParView
  readonly gossip: Plumtree | EagerPush
}

/** The number of shuffle cycles to simulate before the run starts, in order to fill the passive views. */
const SETTLING_CYCLES = 8
/** The settings from the Plumtree paper: every duplicate message prunes a link at once. */
const PLUMTREE = { settleMs: 0, optimizationThreshold: 1000 }

/** Models flooding or Plumtree on a HyParView overlay. The overlay is built before the run starts. */
export class HyParViewModel extends OverlayModel<Layers> implements Model {
  constructor(scene: Scene) {
    const { seed, nodes, protocol, settings } = scene.run
    const { graftTimeoutMs, activeSize, passiveSize } = settings as Settings
    const sizes = { activeSize, passiveSize }
    const past = new OverlayRun(deriveSeed(seed, 1), hyParViewFactory({ overlay: sizes, hasCycles: true }))
    past.grow(nodes)
    past.sim.run(SETTLING_CYCLES * CYCLE_MS)
    const views = new Map<number, HyParViewViews>(past.nodes.map(({ overlay }, node) => [node, copyViews(overlay)]))
    const timeouts = { graftTimeoutMs, graftRetryMs: Math.ceil(graftTimeoutMs / 2) }
    super(scene, activeSize, (stack, { self }) => {
      const overlay = stack.mount(HYPARVIEW_PROTOCOL, (env) => new HyParView(env, sizes, undefined, views.get(self)))
      views.delete(self) // a restarted node has to join
      const gossip =
        protocol === 'plumtree'
          ? stack.mount(
              PLUMTREE_PROTOCOL,
              (env) => new Plumtree(new WithholdingEnv(env, scene), overlay, { ...PLUMTREE, ...timeouts }),
            )
          : stack.mount(EAGER_PUSH_PROTOCOL, (env) => new EagerPush(new WithholdingEnv(env, scene), overlay))
      return { overlay, gossip }
    })
  }

  /** Crashes a node. As in the HyParView paper, its neighbors notice that their connections close. */
  override crash(node: number): void {
    const event: ConnectionEvent = { type: 'connection', peer: node as PeerId, isOpen: false }
    this.notify(node, this.layersOf(node).overlay.neighbors, event)
    super.crash(node)
  }

  override restart(node: number): void {
    const contact = this.scene.randomOther(node)
    super.restart(node)
    if (contact !== undefined) this.layersOf(node).overlay.join(contact as PeerId)
  }

  leave(node: number): void {
    this.layersOf(node).overlay.leave()
  }

  protected publish({ gossip }: Layers, payload: Uint8Array): void {
    gossip.broadcast(payload)
  }

  protected linksOf(node: number, isObserver: boolean): Edge[] {
    const { overlay, gossip } = this.layersOf(node)
    const kindOf = (peer: PeerId): Edge[2] => {
      if (gossip instanceof Plumtree) return gossip.eager.has(peer) ? 'eager' : 'lazy'
      return 'active'
    }
    return [
      ...overlay.neighbors.map((peer): Edge => [node, peer, kindOf(peer)]),
      ...(isObserver ? overlay.passivePeers : []).map((peer): Edge => [node, peer, 'passive']),
    ]
  }
}
