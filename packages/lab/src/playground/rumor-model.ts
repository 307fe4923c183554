import { Rumor, RUMOR_PROTOCOL, type RumorOptions, WeightedSampler } from 'hearsay-extras/unstable'
import type { Env, PeerId, PeerSampler } from 'hearsay/core'
import { uniformSampler } from '../experiments/rumor/rumor-cluster.ts'
import { rumorSize } from '../experiments/rumor/rumor-size.ts'
import type { SpreadMode, StopRule } from '../population/index.ts'
import { informedByRound, spreadCurve, upTo } from './curves.ts'
import { LayerModel } from './layer-model.ts'
import type { Model, ModelView, Scene } from './scene.ts'

type Settings = {
  readonly mode: SpreadMode
  readonly stop: Extract<StopRule, { k: number }>['kind'] | 'no-end'
  readonly fanout: number
  readonly k: number
  readonly roundMs: number
  readonly preferZone: boolean
}

/**
 * Settings that match the model in the rumor-spreading papers: rounds are synchronous, and each call carries the rumor
 * itself.
 */
const PAPERS = {
  evaluateAt: 'cycle-start',
  phase: 'in-step',
  bodies: 'at-once',
  seenTtlMs: 1_200_000,
} satisfies Partial<RumorOptions>

/** Rumor spreading on a complete graph. */
export class RumorModel extends LayerModel<Rumor> implements Model {
  readonly roundMs: number
  readonly #settings: Settings
  /**
   * The latest rumor. `id` is the result of `broadcast()`. `loss` is the packet loss rate when the rumor started.
   * `theory` is the predicted spread curve.
   */
  #latest: { readonly id: number; readonly loss: number; theory?: readonly number[] } = { id: -1, loss: 0 }

  constructor(scene: Scene) {
    const settings = scene.run.settings as Settings
    const { roundMs, preferZone, ...rules } = settings
    const options = { ...PAPERS, ...rules, cycleMs: roundMs }
    super(
      scene,
      (stack) =>
        stack.mount(RUMOR_PROTOCOL, (env) => {
          const isHonest = (): boolean => !scene.lies.has(env.self)
          const sampler = preferZone ? zoneSampler(env, scene.zones) : uniformSampler(env, scene.run.nodes)
          return new Rumor(env, sampler, options, isHonest)
        }),
      { sizeOf: rumorSize, packetBudget: 4096 },
    )
    this.roundMs = roundMs
    this.#settings = settings
  }

  send(node: number, payload: Uint8Array): void {
    this.#latest = { id: this.layersOf(node).broadcast(payload), loss: this.scene.loss }
  }

  isSpreading(node: number): boolean {
    return this.layersOf(node).cyclesLeft(this.#latest.id) > 0
  }

  view(observer: number | undefined): ModelView {
    const { spread, now, run } = this.scene
    const roundAt = (ms: number): number => Math.floor(ms / this.roundMs)
    const copies = this.cluster.layers.reduce((sum, { counters }) => sum + counters.transmissions, 0)
    const own = observer === undefined ? undefined : this.layersOf(observer).counters
    const curve = spreadCurve(spread, 'rumor', ({ sentAt, audience }) => ({
      label: 'Time',
      unit: 'rounds',
      note: 'The theory is the median of the population model, with the loss and the running nodes at the rumor’s start. It assumes that each call ends within its round, and that all nodes are honest and call any peer with equal probability.',
      theory: (this.#latest.theory ??= this.#theory(audience)),
      current: roundAt(now - 1) - roundAt(sentAt) + Number(now === sentAt && now % this.roundMs === 0),
      positionOf: ({ afterMs }) => roundAt(sentAt + afterMs) - roundAt(sentAt),
    }))
    return {
      counters: [{ label: 'Copies sent', value: copies / run.nodes, unit: 'per node' }],
      details:
        own === undefined
          ? []
          : [
              { label: 'Calls made', value: own.calls, unit: 'calls' },
              { label: 'Copies sent', value: own.transmissions, unit: 'copies' },
              { label: 'Duplicates received', value: own.redundant, unit: 'copies' },
            ],
      curves: [curve],
    }
  }

  /**
   * Returns the expected number of informed nodes after each round, allowing for packet loss and for nodes that are
   * down.
   */
  #theory(nodes: number): number[] {
    const { mode, stop, fanout, k } = this.#settings
    const packets = { push: 1, 'push-pull': 1.5, pull: 2 }[mode]
    const loss = 1 - ((1 - this.#latest.loss) ** packets * nodes) / this.scene.run.nodes
    return informedByRound({
      nodes,
      mode,
      fanout,
      loss,
      stop: stop === 'no-end' ? { kind: 'all-informed' } : { kind: stop, k },
    })
  }
}

/**
 * Returns a peer sampler that is weighted by zone. It stores no peer list, because lists would use too much memory with
 * 5,000 nodes.
 */
function zoneSampler(env: Env, zones: Uint8Array): PeerSampler {
  const everyPeer = {
    get neighbors(): PeerId[] {
      return upTo(zones.length - 1).filter((peer) => peer !== env.self) as PeerId[]
    },
    sample: () => [],
  }
  return new WeightedSampler(
    everyPeer,
    (peer) => Number(zones[peer] === zones[env.self]),
    () => env.random(),
  )
}
