import { deriveSeed, wilsonInterval } from 'hearsay-common'
import { ExperimentOptionError } from '../option-error.ts'
import { runInSteps } from './run-in-steps.ts'
import { type Moment, ScenarioRun } from './scenario-run.ts'
import type { Scenario } from './scenario.ts'

/** Options of {@link forkScenario}. */
export interface ForkScenarioOptions {
  readonly moment: Moment
  /** How many times to continue the run from the fork point, each time with a different seed. */
  readonly forks: number
  /** The base seed. Each fork derives its own seed from it. */
  readonly seed: number
  readonly signal: AbortSignal
  /** Receives the completed fraction, from 0 to 1. */
  readonly progress: (done: number) => void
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

/** How often the forked runs violated each property. A run stops at its first violation. */
export interface Forks {
  /** Violations of any property. */
  readonly all: Share
  /** The violations of each property, most frequent first. The key is the property's fingerprint (`kind/name`). */
  readonly byFingerprint: ReadonlyMap<string, Share>
}

/**
 * Runs a scenario several times. The runs are identical up to the fork point. After that, each run uses a different
 * seed.
 *
 * @throws ExperimentOptionError if a property is violated before the fork point. Also throws the signal's `reason` if
 *   the signal aborts.
 */
export async function forkScenario(scenario: Scenario, options: ForkScenarioOptions): Promise<Forks> {
  const counts = new Map<string, number>()
  for (let i = 0; i < options.forks; i++) {
    const fingerprint = await continueOnce(scenario, options, deriveSeed(options.seed, i))
    if (fingerprint !== undefined) counts.set(fingerprint, (counts.get(fingerprint) ?? 0) + 1)
    options.progress((i + 1) / options.forks)
  }
  const failures = [...counts.values()].reduce((sum, count) => sum + count, 0)
  const byCount = [...counts].toSorted(([a, x], [b, y]) => y - x || (a < b ? -1 : 1))
  const shares = byCount.map(([fingerprint, count]) => [fingerprint, failureRate(count, options.forks)] as const)
  return { all: failureRate(failures, options.forks), byFingerprint: new Map(shares) }
}

function failureRate(failures: number, tries: number): Share {
  return { failures, tries, share: failures / tries, ...wilsonInterval(failures, tries) }
}

/** Runs one fork. If the fork violates a property, returns that property's fingerprint. */
async function continueOnce(
  scenario: Scenario,
  { moment, signal }: ForkScenarioOptions,
  seed: number,
): Promise<string | undefined> {
  const run = await ScenarioRun.start(scenario, 'off', 0)
  const [untilMs, max] = 'atMs' in moment ? [moment.atMs, undefined] : [Number.POSITIVE_INFINITY, moment.event]
  await runInSteps((events) => run.advance(events, untilMs), signal, max)
  if (!run.isPassing) {
    throw new ExperimentOptionError(`the run fails before the fork point, at ${run.sim.now} ms; fork earlier`)
  }
  run.sim.reseed(seed)
  await runInSteps((events) => run.advance(events, scenario.durationMs), signal)
  return (await run.finish()).violation?.fingerprint
}
