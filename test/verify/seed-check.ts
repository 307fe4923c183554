import { replayedSeed, type RunOutcome } from '../support/seed.ts'
import type { Check, CheckSize, Report } from './check.ts'

/** A property that must hold for every seed, where the seed determines the cluster and its faults. */
export interface SeedProperty<Outcome extends RunOutcome> extends Omit<Check, 'run'> {
  /** The number of seeds to run, starting at 1. */
  readonly seeds: Readonly<Record<CheckSize, number>>
  /** Restricts the small size to seeds that are cheap to run. */
  readonly isCheap?: (seed: number) => boolean
  /** Runs one seed. Must be deterministic. */
  readonly runSeed: (seed: number) => Outcome | Promise<Outcome>
  /** Reports the figures that are specific to this check. */
  readonly summarize: (report: Report, outcomes: readonly Outcome[]) => void | Promise<void>
}

/** Creates a check that runs a range of seeds, or only `HEARSAY_SEED` if that variable is set. */
export function seedCheck<Outcome extends RunOutcome>(property: SeedProperty<Outcome>): Check {
  const { name, title, smallTimeoutMs = 120_000, runSeed } = property
  return {
    name,
    title,
    smallTimeoutMs,
    async run(size, report, signal) {
      const only = replayedSeed()
      const seeds = only === undefined ? seedsFor(size, property) : [only]
      const outcomes = await runAll(property, seeds, report, signal)
      reportCommon(report, outcomes)
      await property.summarize(report, outcomes)
      report.figure('failed seeds', outcomes.filter(({ failure }) => failure !== undefined).length)
      const again = await runSeed(seeds[0] as number)
      report.expect(again.traceHash === outcomes[0]?.traceHash, 'the same seed produced a different trace')
    },
  }
}

/** Returns the seeds that a check runs at a size. */
export function seedsFor(
  size: CheckSize,
  { seeds, isCheap }: Pick<SeedProperty<never>, 'seeds' | 'isCheap'>,
): number[] {
  const found: number[] = []
  for (let seed = 1; found.length < seeds[size]; seed++)
    if (size === 'full' || isCheap?.(seed) !== false) found.push(seed)
  return found
}

async function runAll<Outcome extends RunOutcome>(
  { name, runSeed }: SeedProperty<Outcome>,
  seeds: readonly number[],
  report: Report,
  signal: AbortSignal,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  for (const seed of seeds) {
    signal.throwIfAborted()
    if (outcomes.length % 25 === 24) report.progress(`seed ${outcomes.length + 1} of ${seeds.length}`)
    const outcome = await runSeed(seed)
    outcomes.push(outcome)
    const { failure } = outcome
    report.expect(failure === undefined, `seed ${seed}: ${failure}\nHEARSAY_SEED=${seed} npm run verify -- ${name}`)
    await new Promise((resolve) => setImmediate(resolve)) // yields so that signal handlers can run
  }
  return outcomes
}

function reportCommon(report: Report, outcomes: readonly RunOutcome[]): void {
  const nodes = outcomes.map((outcome) => outcome.nodes)
  report.figure('seeds', outcomes.length)
  report.figure('nodes', `${Math.min(...nodes)} to ${Math.max(...nodes)}`)
  reportTotals(report, outcomes, { faults: 'faults' })
}

/** Reports the sum of each counter over all runs, and fails if a sum is zero, because that case was never exercised. */
export function reportTotals<Count extends string>(
  report: Report,
  outcomes: readonly Readonly<Record<NoInfer<Count>, number>>[],
  names: Readonly<Record<Count, string>>,
): void {
  for (const [count, name] of Object.entries(names) as [Count, string][]) {
    const all = sum(outcomes, count)
    report.figure(name, all)
    if (outcomes.length > 1) report.expect(all > 0, `no run had any ${name}, so this case was not tested`)
  }
}

/** Returns the sum of a counter over all runs. */
export function sum<Count extends string>(
  outcomes: readonly Readonly<Record<NoInfer<Count>, number>>[],
  count: Count,
): number {
  return outcomes.reduce((all, outcome) => all + outcome[count], 0)
}
