import { deriveSeed, ln, Rng } from 'hearsay-common'
import type { Measurement } from '../../experiment.ts'
import { meanOf } from '../../measure.ts'
import { type Calls, SynchronousSpread } from '../../spreading/synchronous-spread.ts'

/** Options for {@link measureRounds}. */
export interface RoundsOptions {
  readonly n: number
  readonly calls: Calls
  readonly fanout?: number
  readonly seed: number
  readonly runs: number
}

/** How many rounds and transmissions it took to inform every member, averaged over all runs. */
export interface Rounds {
  readonly rounds: Measurement
  /** The number of transmissions per member, assuming that gossip stops as soon as all members are informed. */
  readonly messagesPerMember: Measurement
}

/** Measures the rounds and transmissions needed to inform every member. */
export function measureRounds({ n, calls, fanout = 1, seed, runs }: RoundsOptions): Rounds {
  const all = Array.from({ length: runs }, (_, run) => {
    const rng = new Rng(deriveSeed(seed, n, fanout, run))
    const spread = new SynchronousSpread({ n, calls, fanout, random: () => rng.next() })
    return { rounds: spread.runToEnd(), messages: spread.messages / n }
  })
  return {
    rounds: meanOf(all.map(({ rounds }) => rounds)),
    messagesPerMember: meanOf(all.map(({ messages }) => messages)),
  }
}

/** Returns the base-2 logarithm. */
export function log2(x: number): number {
  return ln(x) / ln(2)
}

/**
 * Returns the expected rounds for push gossip to reach `n` nodes: log2 n + ln n. The formula omits a constant term of
 * about 1 (Frieze and Grimmett 1985, Pittel 1987).
 */
export function pushLaw(n: number): number {
  return log2(n) + ln(n)
}

/**
 * Returns the expected number of rounds for pull gossip to reach `n` nodes: log2 n + log2 ln n. The formula omits a
 * constant of about 1.
 */
export function pullLaw(n: number): number {
  return log2(n) + log2(ln(n))
}

/**
 * Returns the expected number of rounds that push-pull gossip needs to reach `n` nodes: log3 n + log2 ln n (Karp et al.
 * 2000). The formula omits a constant term, which is close to 0.
 */
export function pushPullLaw(n: number): number {
  return ln(n) / ln(3) + log2(ln(n))
}
