import { deriveSeed } from '../../../hearsay/src/base/rng.ts'
import { combine } from './combine.ts'
import type { Experiment, Measurements, RunContext } from './experiment.ts'
import { type JudgedClaim, judge } from './judge.ts'
import { breathe } from './measure.ts'

/**
 * Runs one experiment once, here or elsewhere, and tells 0 when it begins. It may be asked for many at once, and sees to
 * it that no more are under way than there is room for.
 */
export type Measure = (experiment: Experiment, context: RunContext) => Promise<Measurements>

/** How experiments are run. */
export interface RunOptions {
  readonly seed: number
  /** How much of the full size, above 0 and at most 1; bands are made for 1. */
  readonly scale: number
  /** How often each experiment is repeated, with a seed of its own each time. */
  readonly runs: number
  /** Ends the run; what is finished by then stays. */
  readonly signal: AbortSignal
  /** Told how far each experiment is that is under way: 1 when it is over. */
  readonly onProgress?: (progress: RunProgress) => void
  /** Default here, one after the other. */
  readonly measure?: Measure
}

/** How far an experiment is. */
export interface RunProgress {
  readonly experiment: Experiment
  /** Its place among those that are run. */
  readonly index: number
  readonly count: number
  /** How much of this experiment is done, from 0 to 1. */
  readonly done: number
  readonly seconds: number
}

/** What became of one experiment. */
export type ExperimentResult = FinishedExperiment | FailedExperiment

type MeasuredOptions = RunOptions & { readonly measure: Measure }

/** What every result says. */
interface ResultBase {
  readonly experiment: Experiment
  readonly seconds: number
}

/** An experiment that measured what it should, whatever came out. */
export interface FinishedExperiment extends ResultBase {
  readonly outcome: 'finished'
  readonly measurements: Measurements
  readonly claims: readonly JudgedClaim[]
}

/** An experiment that could not measure. */
export interface FailedExperiment extends ResultBase {
  readonly outcome: 'failed'
  readonly error: string
}

/** What became of a run of experiments. */
export interface ExperimentRun {
  readonly seed: number
  readonly scale: number
  readonly runs: number
  readonly seconds: number
  /** Whether it was ended before all was done. */
  readonly isCancelled: boolean
  /** In the order of the run; what was cancelled is not among them. */
  readonly results: readonly ExperimentResult[]
}

/** Runs experiments. One that fails is told, and the others go on. */
export async function runExperiments(chosen: readonly Experiment[], options: RunOptions): Promise<ExperimentRun> {
  const { seed, scale, runs, measure = oneAfterTheOther() } = options
  const startedAt = performance.now()
  const count = chosen.length
  const all = chosen.map((experiment, index) => runOne(experiment, { ...options, measure }, { index, count }))
  const results = (await Promise.all(all)).filter((result) => result !== undefined)
  return { seed, scale, runs, seconds: secondsSince(startedAt), isCancelled: results.length < count, results }
}

/** Whether nothing failed: no experiment, and no claim that decides. */
export function isSound({ results }: ExperimentRun): boolean {
  return results.every(
    (result) => result.outcome === 'finished' && result.claims.every(({ verdict }) => verdict !== 'fails'),
  )
}

/** Measures here. What is asked for at once is done in its turn. */
function oneAfterTheOther(): Measure {
  let before: Promise<unknown> = Promise.resolve()
  return (experiment, context) => {
    const measured = before.then(async () => {
      await breathe(context.signal) // what was measured before is taken in first
      context.progress(0)
      return await experiment.run(context)
    })
    before = measured.catch(() => {})
    return measured
  }
}

/** @returns undefined if it was cancelled */
async function runOne(
  experiment: Experiment,
  options: MeasuredOptions,
  place: { readonly index: number; readonly count: number },
): Promise<ExperimentResult | undefined> {
  let startedAt: number | undefined // others may come first
  const seconds = (): number => secondsSince((startedAt ??= performance.now()))
  const tell = (done: number): void => options.onProgress?.({ experiment, ...place, done, seconds: seconds() })
  try {
    const measurements = combine(await repeat(experiment, options, tell))
    const claims = judge(experiment, measurements)
    return { outcome: 'finished', experiment, seconds: seconds(), measurements, claims }
  } catch (error) {
    if (options.signal.aborted) return undefined
    return { outcome: 'failed', experiment, seconds: seconds(), error: describe(error) }
  } finally {
    tell(1)
  }
}

/** All runs of one experiment. @throws what the first that fails throws, when all have ended */
async function repeat(
  experiment: Experiment,
  { seed, scale, runs, signal, measure }: MeasuredOptions,
  tell: (done: number) => void,
): Promise<Measurements[]> {
  const done = new Array<number>(runs).fill(0)
  const all = done.map(async (_, run) => {
    const progress = (share: number): void => {
      done[run] = share
      tell(done.reduce((sum, one) => sum + one, 0) / runs)
    }
    const measured = await measure(experiment, { seed: seedOf(seed, run), scale, signal, progress })
    done[run] = 1
    return measured
  })
  await Promise.allSettled(all)
  signal.throwIfAborted()
  return await Promise.all(all)
}

/** The first run has the seed as given, so that it can be had alone. */
function seedOf(seed: number, run: number): number {
  return run === 0 ? seed : deriveSeed(seed, run)
}

function secondsSince(startedAt: number): number {
  return (performance.now() - startedAt) / 1000
}

function describe(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
