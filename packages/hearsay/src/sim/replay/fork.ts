import { deriveSeed, integer, wilsonInterval } from 'hearsay-common'
import type { Simulation } from '../engine/simulation.ts'
import { InvariantError } from '../invariant.ts'

/** A point in a run: a virtual time or an event count. */
export type Moment = { readonly atMs: number } | { readonly event: number }

/**
 * Creates a simulation and runs it to a given point. Runs are deterministic, so this replaces snapshots.
 *
 * @example
 * const sim = runTo(createSimulation, { atMs: 700 })
 */
export function runTo(make: () => Simulation, moment: Moment): Simulation {
  const sim = make()
  if ('atMs' in moment) sim.run(moment.atMs - sim.now)
  else sim.runEvents(moment.event, Number.POSITIVE_INFINITY)
  return sim
}

/**
 * Replays a run to a given point and switches to another seed, so that it continues differently.
 *
 * @example
 * fork(createSimulation, { atMs: 700 }, 2).run(10_000)
 */
export function fork(make: () => Simulation, moment: Moment, seed: number): Simulation {
  const sim = runTo(make, moment)
  sim.reseed(seed)
  return sim
}

/** Options for {@link failureShare}. */
export interface ForkOptions {
  /** Creates a new simulation, ready to run. */
  readonly make: () => Simulation
  readonly moment: Moment
  /** The number of continuations to run. */
  readonly forks: number
  /** The seed from which the continuations' seeds are derived. Default: 1. */
  readonly seed?: number
  /**
   * Runs a continuation to its end and returns whether it failed. Throwing an `InvariantError` also counts as a
   * failure.
   */
  readonly fails: (sim: Simulation) => boolean
}

/** An estimated failure probability. */
export interface Share {
  readonly failures: number
  readonly tries: number
  readonly share: number
  /** The lower bound of the 95% confidence interval for `share`; `high` is the upper bound. */
  readonly low: number
  readonly high: number
}

/**
 * Estimates the probability that a run fails after a given point, by forking it with different seeds.
 *
 * @example
 * const fails = (sim: Simulation) => !sim.runUntil(() => sim.counters.datagramsDelivered >= 100, 10_000)
 * const { share } = failureShare({ make: createSimulation, moment: { atMs: 700 }, forks: 100, fails })
 */
export function failureShare({ make, moment, forks, seed = 1, fails }: ForkOptions): Share {
  integer(forks, 1, 'forks')
  let failures = 0
  for (let i = 0; i < forks; i++) if (isFailing(fork(make, moment, deriveSeed(seed, i)), fails)) failures++
  return failureRate(failures, forks)
}

function isFailing(sim: Simulation, fails: (sim: Simulation) => boolean): boolean {
  try {
    return fails(sim)
  } catch (error) {
    if (error instanceof InvariantError) return true
    throw error
  }
}

/**
 * Returns a failure rate with its 95% Wilson score interval.
 *
 * @throws {RangeError} If the counts are invalid.
 * @example
 * failureRate(5, 10) // { failures: 5, tries: 10, share: 0.5, low: 0.236…, high: 0.763… }
 */
export function failureRate(failures: number, tries: number): Share {
  integer(tries, 1, 'tries')
  if (integer(failures, 0, 'failures') > tries) throw new RangeError(`failures: ${failures} exceeds ${tries} tries`)
  return { failures, tries, share: failures / tries, ...wilsonInterval(failures, tries) }
}
