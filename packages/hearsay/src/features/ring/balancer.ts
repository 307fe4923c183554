import { sampleItems } from 'hearsay-common'
import type { RingContext } from './context.ts'
import type { BalanceSettings } from './options.ts'
import type { Candidate } from '../../core/placement.ts'

/**
 * The number of members that this node reports its load to in each interval. They are picked at random from the members
 * that own keys.
 */
const FANOUT = 4
/** Load reports expire after this many intervals. */
const REPORT_INTERVALS = 2.5
/** After this many idle intervals, a shard that the balancer moved returns to its usual owner. */
const IDLE_INTERVALS = 12
/** A shard is moved only if it carries at least this fraction of its owner's load. */
const MIN_SHARE = 0.005
/**
 * A shard can move only if its load is at most this fraction of the load difference between the old and the new owner.
 */
const MAX_GAP_FRACTION = 0.75

/** How a balancer reaches other members. */
export interface BalancerPort {
  sendLoad(member: string, load: number): void
  /** Asks a member to claim shards. */
  offer(member: string, shards: readonly number[]): Promise<unknown>
}

/** Moves this node's busiest shards to the least loaded member when this node is overloaded. */
export class Balancer {
  readonly #ring: RingContext
  readonly #settings: BalanceSettings
  readonly #port: BalancerPort
  readonly #reports = new Map<string, { readonly load: number; readonly at: number }>()
  /**
   * The shards that this node took over from overloaded members. The value is the number of intervals that the shard
   * has been idle.
   */
  readonly #accepted = new Map<number, number>()
  #requestsByShard = new Map<number, number>()
  /** Balancing is paused until this time, so that the load reports have time to reflect the last move. */
  #restUntil = 0
  #cancelTimer: () => void

  constructor(ring: RingContext, settings: BalanceSettings, port: BalancerPort) {
    this.#ring = ring
    this.#settings = settings
    this.#port = port
    this.#cancelTimer = ring.host.schedule(settings.intervalMs, () => this.#tick())
  }

  count(shard: number): void {
    this.#requestsByShard.set(shard, (this.#requestsByShard.get(shard) ?? 0) + 1)
  }

  onLoad(member: string, load: number): void {
    this.#reports.set(member, { load, at: this.#ring.host.now() })
  }

  /** Accepts the shards that another member offers, unless this node has just moved or accepted shards. */
  accept(shards: readonly number[]): boolean {
    const { host, ownership, run } = this.#ring
    if (host.now() < this.#restUntil || !run(() => ownership.claim(shards))) return false
    for (const shard of shards) this.#accepted.set(shard, 0)
    this.#rest()
    return true
  }

  /** Keeps a shard on this node even if it becomes idle. */
  pin(shard: number): void {
    this.#accepted.delete(shard)
  }

  close(): void {
    this.#cancelTimer()
  }

  #tick(): void {
    const { host, ownership, run } = this.#ring
    const { intervalMs } = this.#settings
    this.#cancelTimer = host.schedule(intervalMs, () => this.#tick())
    const loads = [...this.#requestsByShard]
      .filter(([shard]) => ownership.isOwner(shard))
      .map(([shard, count]) => ({ shard, load: (1000 * count) / intervalMs }))
    for (const [shard, idle] of this.#accepted)
      this.#accepted.set(shard, this.#requestsByShard.has(shard) ? 0 : idle + 1)
    this.#requestsByShard = new Map()
    run(() => ownership.unclaim((shard) => (this.#accepted.get(shard) ?? 0) >= IDLE_INTERVALS))
    for (const shard of this.#accepted.keys()) if (!ownership.self.claims.has(shard)) this.#accepted.delete(shard)
    for (const [name, { at }] of this.#reports)
      if (host.now() - at > REPORT_INTERVALS * intervalMs) this.#reports.delete(name)
    if (ownership.self.weight === 0) return

    const total = loads.reduce((sum, { load }) => sum + load, 0)
    const others = ownership.placement.candidates.filter((other) => other !== ownership.self)
    for (const { name } of sampleItems(others, FANOUT, () => host.random())) this.#port.sendLoad(name, total)
    if (total >= this.#settings.minLoad && ownership.isReady && host.now() >= this.#restUntil)
      this.#shed(loads, total, others)
  }

  /**
   * If this node is overloaded, offers its busiest shards to the least loaded member. Each member's load is measured
   * relative to its weight.
   */
  #shed(loads: { shard: number; load: number }[], total: number, others: readonly Candidate[]): void {
    const { self } = this.#ring.ownership
    const known = others
      .flatMap(({ name, weight }) => {
        const report = this.#reports.get(name)
        return report === undefined ? [] : { name, weight, load: report.load }
      })
      .sort((a, b) => a.load / a.weight - b.load / b.weight)
    const [target] = known
    const sum = (field: 'load' | 'weight'): number => known.reduce((all, member) => all + member[field], 0)
    const fairLoad = (self.weight * (total + sum('load'))) / (self.weight + sum('weight'))
    if (target === undefined || total <= (1 + this.#settings.tolerance) * fairLoad) return
    const shards: number[] = []
    let moved = 0
    for (const { shard, load } of loads.sort((a, b) => b.load - a.load)) {
      if (total - moved <= fairLoad || load < MIN_SHARE * total) break
      const gap = (total - moved) / self.weight - (target.load + moved) / target.weight
      const isPinned = self.claims.has(shard) && !this.#accepted.has(shard)
      if (isPinned || load / target.weight > MAX_GAP_FRACTION * gap) continue
      shards.push(shard)
      moved += load
    }
    if (shards.length === 0) return
    this.#reports.delete(target.name)
    this.#port.offer(target.name, shards).then(
      () => this.#rest(),
      () => {}, // the next interval tries another member
    )
  }

  #rest(): void {
    this.#restUntil = this.#ring.host.now() + 1.5 * this.#settings.intervalMs
  }
}
