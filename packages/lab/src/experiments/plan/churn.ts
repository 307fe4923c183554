import { ln, randomFloat, randomInt, Rng } from 'hearsay-common'
import type { DynamicCluster } from './dynamic-cluster.ts'

/**
 * How long to wait before reusing a departed member's node index. The wait must exceed the 30 s during which memberlist
 * still gossips to a dead member.
 */
const VACANT_MS = 60_000
const MS_PER_HOUR = 3_600_000
/** The delay before retrying a postponed join or departure. */
const WAIT_MS = 1000
/**
 * Churn never shrinks the cluster below this many fully joined members. A trial needs two: one member crashes, and then
 * rejoins through the other.
 */
const MIN_SETTLED = 2

/** Returns how many extra simulator nodes to reserve for members that join during churn. */
export function spareSlots(perHour: number): number {
  return perHour === 0 ? 0 : Math.ceil((2 * perHour * VACANT_MS) / MS_PER_HOUR) + 8
}

/**
 * Replaces members at random times (a Poisson process). Departures alternate between graceful leaves and host failures.
 */
export class Churn {
  readonly #cluster: DynamicCluster
  readonly #meanGapMs: number
  readonly #rng: Rng
  #departures = 0

  /**
   * @param seed - Seeds a separate random stream, so that changing the churn rate does not affect other random choices.
   */
  constructor(cluster: DynamicCluster, perHour: number, seed: number) {
    this.#cluster = cluster
    this.#meanGapMs = MS_PER_HOUR / perHour
    this.#rng = new Rng(seed)
  }

  start(): void {
    if (Number.isFinite(this.#meanGapMs)) this.#schedule()
  }

  #schedule(): void {
    const { sim } = this.#cluster
    const gapMs = -this.#meanGapMs * ln(1 - randomFloat(() => this.#rng.next()))
    sim.at(sim.now + gapMs, () => this.#change())
  }

  #change(): void {
    const { sim, live, settled } = this.#cluster
    if (settled.length <= MIN_SETTLED) return sim.at(sim.now + WAIT_MS, () => this.#change())
    const slot = this.#pickRandom(live)
    if (this.#departures++ % 2 === 0) this.#cluster.leave(slot)
    else this.#cluster.crash(slot, 'host')
    sim.at(sim.now + VACANT_MS, () => this.#cluster.vacate(slot))
    sim.at(sim.now, () => this.#arrive())
    this.#schedule()
  }

  #arrive(): void {
    const { sim, live } = this.#cluster
    if (!this.#cluster.join(this.#pickRandom(live))) sim.at(sim.now + WAIT_MS, () => this.#arrive())
  }

  #pickRandom(slots: readonly number[]): number {
    return slots[randomInt(() => this.#rng.next(), slots.length)] as number
  }
}
