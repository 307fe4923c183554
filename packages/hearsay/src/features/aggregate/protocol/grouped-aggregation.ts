import { sampleItems } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import type { Aggregates } from './aggregates.ts'
import { Aggregation, type QuantitySource } from './aggregation.ts'
import { AGGREGATION_TAGS, type AggregationMessage, type GroupId } from './messages.ts'
import type { AggregationOptions } from './options.ts'

/** The timer kind shared by all groups. It must differ from the timer kinds of {@link Aggregation}. */
const GROUP_TIMER = 255

/**
 * Returns the name of a member's group. `by` is the attribute to group by, such as the zone. `peer` may be this node.
 */
export type GroupOf = (peer: PeerId, by: string) => string | undefined

interface Group {
  readonly name: string
  readonly layer: Aggregation
}

/** One way to divide the members into groups, such as by zone. */
interface Grouping {
  readonly sources: Map<string, QuantitySource>
  current: Group | undefined
  /**
   * The group that this node left most recently. The node may still need to hand over that group's partial sums, or
   * answer retransmitted pushes.
   */
  previous: Group | undefined
}

/** Runs one {@link Aggregation} for the whole cluster, and one for each group that this node belongs to. */
export class GroupedAggregation implements Layer<AggregationMessage> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<AggregationMessage>
  readonly #peers: PeerSampler
  readonly #groupOf: GroupOf
  readonly #options: Partial<AggregationOptions>
  readonly #cluster: Aggregation
  readonly #groupings = new Map<string, Grouping>()
  readonly #timers = new Map<number, () => void>()
  #lastTimer = 0
  #isStarted = false
  #isLeaving = false

  constructor(
    env: Env<AggregationMessage>,
    peers: PeerSampler,
    groupOf: GroupOf,
    options: Partial<AggregationOptions>,
  ) {
    this.#env = env
    this.#peers = peers
    this.#groupOf = groupOf
    this.#options = options
    this.#cluster = new Aggregation(env, peers, options)
  }

  /** Whether this node is waiting for a peer's response in any group. */
  get isExchanging(): boolean {
    return this.#layers.some((layer) => layer.isExchanging)
  }

  /** Returns the latest results for this node's group under `by`, or for the whole cluster if `by` is undefined. */
  latest(by: string | undefined): Aggregates | undefined {
    return (by === undefined ? this.#cluster : this.#groupings.get(by)?.current?.layer)?.latest
  }

  /** Sets this node's value for a quantity. The value stays set if the node moves to another group. */
  set(by: string | undefined, name: string, source: QuantitySource): void {
    if (by === undefined) return this.#cluster.set(name, source)
    const { sources, current } = this.#grouping(by)
    sources.set(name, source)
    current?.layer.set(name, source)
  }

  withdraw(by: string | undefined, name: string): void {
    if (by === undefined) return this.#cluster.withdraw(name)
    const grouping = this.#groupings.get(by)
    grouping?.sources.delete(name)
    grouping?.current?.layer.withdraw(name)
    if (grouping?.sources.size === 0 && (grouping.current ?? grouping.previous) === undefined)
      this.#groupings.delete(by)
  }

  /** Re-reads this node's groups from `groupOf`, and applies any changes. */
  regroup(): void {
    for (const [by, grouping] of this.#groupings) {
      const { sources, current } = grouping
      if (current?.name !== this.#ownGroup(by)) this.#move(by, grouping)
      else if (current === undefined && sources.size === 0) this.#groupings.delete(by)
    }
  }

  /** Hands this node's partial sums and weights over to its peers, in every group. */
  leave(): void {
    this.#isLeaving = true
    for (const layer of this.#layers) layer.leave()
  }

  start(): void {
    this.#isStarted = true
    this.#cluster.start()
    this.regroup()
  }

  onMessage(from: PeerId, message: AggregationMessage): void {
    const { tag, epoch, ageMs, id, group } = message
    const layer = group === undefined ? this.#cluster : this.#layerOf(group)
    if (layer !== undefined) layer.onMessage(from, message)
    else if (tag !== AGGREGATION_TAGS.response) {
      // The sender has not seen this node's change of group yet. A refusal lets it reclaim its share at once.
      const refusal = { tag: AGGREGATION_TAGS.response, epoch, ageMs, id, share: undefined, group }
      this.#env.send(from, refusal, packetChannel(this.#env, refusal))
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind !== GROUP_TIMER) return this.#cluster.onTimer(kind, key)
    const action = this.#timers.get(key)
    this.#timers.delete(key)
    action?.()
  }

  onEvent(): void {}

  get #layers(): Aggregation[] {
    const groups = [...this.#groupings.values()].flatMap(({ current, previous }) => [current, previous])
    return [this.#cluster, ...groups.flatMap((group) => group?.layer ?? [])]
  }

  #ownGroup(by: string): string | undefined {
    return this.#isStarted && !this.#isLeaving ? this.#groupOf(this.#env.self, by) : undefined
  }

  /**
   * Returns the aggregation layer for this node's current or previous group. Creates the current group's layer if
   * necessary.
   */
  #layerOf({ by, name }: GroupId): Aggregation | undefined {
    const grouping = this.#ownGroup(by) === name ? this.#grouping(by) : this.#groupings.get(by)
    return [grouping?.current, grouping?.previous].find((group) => group?.name === name)?.layer
  }

  #grouping(by: string): Grouping {
    const known = this.#groupings.get(by)
    if (known !== undefined) return known
    const grouping: Grouping = { sources: new Map(), current: undefined, previous: undefined }
    this.#groupings.set(by, grouping)
    this.#move(by, grouping)
    return grouping
  }

  #move(by: string, grouping: Grouping): void {
    const name = this.#ownGroup(by)
    grouping.previous = grouping.current
    grouping.current = name === undefined ? undefined : this.#createGroup({ by, name }, grouping)
    grouping.previous?.layer.leave()
    const layer = grouping.current?.layer
    for (const [quantity, source] of grouping.sources) layer?.set(quantity, source)
    layer?.start()
  }

  #createGroup(id: GroupId, grouping: Grouping): Group {
    const outer = this.#env
    const env: Env<AggregationMessage> = {
      self: outer.self,
      get packetBudget() {
        return outer.packetBudget
      },
      now: () => outer.now(),
      random: () => outer.random(),
      sizeOf: (message) => outer.sizeOf({ ...message, group: id }),
      send: (to, message, channel) => outer.send(to, { ...message, group: id }, channel),
      setTimer: (delayMs, kind, key) => {
        this.#timers.set(++this.#lastTimer, () => {
          if (grouping.current === group || grouping.previous === group) group.layer.onTimer(kind, key)
        })
        outer.setTimer(delayMs, GROUP_TIMER, this.#lastTimer)
        return this.#lastTimer
      },
      clearTimer: (timer) => void this.#timers.delete(timer),
      emit: (event) => {
        const ofGroup = { ...event, by: id.by }
        if (grouping.current === group) outer.emit(ofGroup)
      },
    }
    const members = (): PeerId[] => this.#peers.neighbors.filter((peer) => this.#groupOf(peer, id.by) === id.name)
    const sampler: PeerSampler = {
      get neighbors() {
        return members()
      },
      includes: (peer) => this.#peers.includes?.(peer) === true,
      sample: (count) => sampleItems(members(), count, () => outer.random()),
    }
    const group: Group = { name: id.name, layer: new Aggregation(env, sampler, this.#options) }
    return group
  }
}
