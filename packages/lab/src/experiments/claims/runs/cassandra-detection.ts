import { deriveSeed, LOG10_E, randomFloat, Rng } from 'hearsay/internal/base'
import { chooseOthers } from '../../spreading/choose-others.ts'
import { quantile } from '../../measure.ts'

/** Cassandra's initial interval, in gossip intervals of one second (FailureDetector.java, INITIAL_VALUE_NANOS). */
const INITIAL = 2
/** Longer intervals are not recorded (FailureDetector.java, MAX_INTERVAL_IN_NANO). */
const MAX_RECORDED = 2
const WARM_UP = 60
/** Gossip intervals after the crash for the last heartbeat to finish spreading. */
const SETTLING = 40

/** The times at which members convict a crashed member, in gossip intervals after the crash. */
export interface Detection {
  readonly first: number
  readonly median: number
  /** The time by which 99% of the members have convicted it. */
  readonly p99: number
  /** The mean interval between heartbeat updates, as observed by the members. */
  readonly meanInterval: number
}

/**
 * Returns the number of mean intervals after which φ exceeds `threshold`. This is threshold · ln 10, because φ = t /
 * mean · 1 / ln 10 (FailureDetector.java, PHI_FACTOR).
 */
export function convictionInMeans(threshold: number): number {
  return threshold / LOG10_E
}

/**
 * Simulates the spread of one member's heartbeat among n members, then crashes that member and computes when each of
 * the others convicts it. Every member exchanges state with one random peer per interval, at its own phase, and both
 * keep the newer version. Exchanges with seeds and unreachable members are omitted; they add less than one exchange per
 * interval.
 */
export function detectCrash(n: number, threshold: number, seed: number): Detection {
  const views = new HeartbeatViews(n, seed)
  for (let round = 0; round < WARM_UP; round++) views.round(round, true)
  const crash = WARM_UP
  for (let round = crash; round < crash + SETTLING; round++) views.round(round, false)
  const means = views.means()
  const convictions = means.map(
    (mean, i) => (views.lastUpdateAt[i + 1] as number) + convictionInMeans(threshold) * mean,
  )
  const after = convictions.map((at) => at - crash)
  return {
    first: Math.min(...after),
    median: quantile(after, 0.5),
    p99: quantile(after, 0.99),
    meanInterval: means.reduce((sum, mean) => sum + mean, 0) / means.length,
  }
}

/** Each member's version of member 0's heartbeat, and the time of its last update. */
class HeartbeatViews {
  readonly lastUpdateAt: Float64Array
  readonly #n: number
  readonly #version: Int32Array
  readonly #sum: Float64Array
  readonly #count: Int32Array
  /** The members, sorted by phase. */
  readonly #order: readonly { readonly member: number; readonly phase: number }[]
  readonly #random: () => number
  readonly #peer = [0]

  constructor(n: number, seed: number) {
    const rng = new Rng(deriveSeed(seed, n))
    this.#n = n
    this.#random = () => rng.next()
    this.#version = new Int32Array(n)
    this.lastUpdateAt = new Float64Array(n).fill(Number.NaN)
    this.#sum = new Float64Array(n).fill(INITIAL)
    this.#count = new Int32Array(n).fill(1)
    const members = Array.from({ length: n }, (_, member) => ({ member, phase: randomFloat(this.#random) }))
    this.#order = members.toSorted((a, b) => a.phase - b.phase)
  }

  /** Runs one interval. Each member exchanges state at its phase; member 0 also advances its heartbeat while alive. */
  round(round: number, isAlive: boolean): void {
    for (const { member, phase } of this.#order) {
      if (member === 0 && !isAlive) continue
      if (member === 0) this.#version[0] = round + 1
      chooseOthers(this.#random, this.#n, member, this.#peer)
      const peer = this.#peer[0] as number
      if (peer === 0 && !isAlive) continue
      this.#exchange(member, peer, round + phase)
    }
  }

  /** Returns the mean interval observed by each member other than member 0. */
  means(): number[] {
    return Array.from(this.#sum.subarray(1), (sum, i) => sum / (this.#count[i + 1] as number))
  }

  #exchange(a: number, b: number, at: number): void {
    const newest = Math.max(this.#version[a] as number, this.#version[b] as number)
    for (const member of [a, b]) if ((this.#version[member] as number) < newest) this.#update(member, newest, at)
  }

  #update(member: number, version: number, at: number): void {
    this.#version[member] = version
    const interval = at - (this.lastUpdateAt[member] as number)
    this.lastUpdateAt[member] = at
    if (!(interval <= MAX_RECORDED)) return // the interval is too long, or this is the first update
    this.#sum[member] = (this.#sum[member] as number) + interval
    this.#count[member] = (this.#count[member] as number) + 1
  }
}
