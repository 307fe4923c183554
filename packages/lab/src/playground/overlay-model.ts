import { type Env, type LayerEvent, type Message, type PeerId, WrappedEnv } from 'hearsay/core'
import type { Channel } from 'hearsay/unstable'
import type { Envelope } from 'hearsay/unstable'
import type { MountLayers } from '../layers/layer-cluster.ts'
import { emptyCurve, hopCurve } from './curves.ts'
import type { Counter, Curve } from './frame.ts'
import { LayerModel, payloadsIn } from './layer-model.ts'
import type { PacketContent } from './packets.ts'
import { idOf } from './payload.ts'
import type { Edge, ModelView, Scene } from './scene.ts'

/** The number of messages shown in the cost chart. */
const MAX_COSTS = 40

/** An `Env` that forwards no payloads while its node's misbehavior is `withhold`. */
export class WithholdingEnv extends WrappedEnv {
  readonly #scene: Scene

  constructor(env: Env, scene: Scene) {
    super(env)
    this.#scene = scene
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    const { lies, spread } = this.#scene
    const isWithheld = (payload: Uint8Array): boolean => spread?.origin !== this.self || spread.id !== idOf(payload)
    if (lies.get(this.self) !== 'withhold' || !payloadsIn(message).some(isWithheld)) super.send(to, message, channel)
  }
}

/** The base class for models that broadcast over an overlay. */
export abstract class OverlayModel<L> extends LayerModel<L> {
  readonly roundMs = 1000
  readonly #degree: number
  /** The cost of each recent message, by message id. */
  readonly #costs = new Map<number, { readonly number: number; readonly audience: number; copies: number }>()
  #published = 0

  constructor(scene: Scene, degree: number, mount: MountLayers<L>) {
    super(scene, mount)
    this.#degree = Math.min(degree, scene.run.nodes - 1)
  }

  send(node: number, payload: Uint8Array): void {
    const { spread } = this.scene
    if (spread?.id === idOf(payload))
      this.#costs.set(spread.id, { number: ++this.#published, audience: spread.audience, copies: 0 })
    if (this.#costs.size > MAX_COSTS) this.#costs.delete(this.#costs.keys().next().value as number)
    this.publish(this.layersOf(node), payload)
  }

  onSend(_from: number, _to: number, content: PacketContent): void {
    for (const payload of payloadsIn((content as Envelope).message)) {
      const cost = this.#costs.get(idOf(payload))
      if (cost !== undefined) cost.copies++
    }
  }

  view(observer: number | undefined): ModelView {
    const links = new Map<number, Edge>()
    for (const node of this.scene.running) {
      for (const edge of this.linksOf(node, node === observer)) {
        const [from, to, kind] = edge
        const key = Math.min(from, to) * this.scene.run.nodes + Math.max(from, to)
        if (kind === 'eager' || kind === 'active' || !links.has(key)) links.set(key, edge)
      }
    }
    const edges = [...links.values()]
    const latest = [...this.#costs.values()].at(-1)
    const own = observer === undefined ? undefined : this.linksOf(observer, true)
    return {
      edges,
      counters: [
        ...(latest ? [{ label: 'Copies of it sent', value: latest.copies, unit: 'copies' }] : []),
        ...countLinks(edges.filter((edge) => edge[2] !== 'passive')),
      ],
      details: own === undefined ? [] : countLinks(own),
      curves: [hopCurve(this.scene.spread, this.#degree), this.#costCurve()],
    }
  }

  protected abstract publish(layers: L, payload: Uint8Array): void

  protected abstract linksOf(node: number, isObserver: boolean): Edge[]

  /**
   * Tells `peers` about a change in their connection to `node`. The event arrives before any later packet from `node`.
   */
  protected notify(node: number, peers: readonly number[], event: LayerEvent): void {
    const { sim, scene } = this
    for (const peer of peers.flatMap((index) => sim.nodes[index] ?? [])) {
      sim.at(sim.now + scene.meanLatency(node, peer.index) / 2, () => sim.input(peer, () => peer.layer.onEvent(event)))
    }
  }

  #costCurve(): Curve {
    const title = 'Cost of each message'
    const costs = [...this.#costs.values()]
    if (costs.length === 0) return emptyCurve('cost', title, 'Send a few messages to compare their cost.')
    const flood = (nodes: number): number => nodes * (this.#degree - 1) + 1
    return {
      id: 'cost',
      title,
      note: 'A flood sends a copy over every link except the one that it came from. A tree sends one copy to each node.',
      x: { label: 'Message', unit: 'number', values: costs.map(({ number }) => number) },
      unit: 'copies',
      series: [
        { label: 'Measured', isTheory: false, values: costs.map(({ copies }) => copies) },
        { label: 'Flood', isTheory: true, values: costs.map(({ audience }) => flood(audience)) },
        { label: 'Tree', isTheory: true, values: costs.map(({ audience }) => audience - 1) },
      ],
    }
  }
}

function countLinks(edges: readonly Edge[]): Counter[] {
  const labels = { eager: 'Eager links', lazy: 'Lazy links', active: 'Active links', passive: 'Passive links' }
  return Object.entries(labels)
    .map(([kind, label]) => ({ label, value: edges.filter((edge) => edge[2] === kind).length, unit: 'links' }))
    .filter(({ value }) => value > 0)
}
