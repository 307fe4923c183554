import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import {
  CliError,
  estimateSecondsLeft,
  EXIT,
  Output,
  outputMode,
  ProgressBar,
  untilInterrupted,
} from 'hearsay-agent/internal'
import { didYouMean } from 'hearsay-common'
import { ExperimentPool } from '../../experiments/experiment-pool.ts'
import {
  allPassed,
  claimsOf,
  type Experiment,
  type ExperimentRun,
  experiments,
  runExperiments,
  type RunProgress,
} from '../../experiments/index.ts'
import { announceDuration } from '../duration.ts'
import { createReportDirectory, writeOutput } from '../sim/files.ts'
import type { ExperimentRunOptions } from './command-options.ts'
import { runJson } from './result-json.ts'
import { printResults, printTotals } from './result-table.ts'

/** Runs `hearsay-lab experiment run`. @throws CliError if an id is unknown, a claim fails or the run is interrupted */
export async function runExperimentsCommand(ids: readonly string[], options: ExperimentRunOptions): Promise<void> {
  const chosen = chooseExperiments(experiments, ids, options.all === true)
  const run = await runUntilInterrupted(chosen, options)
  let report: string | undefined
  try {
    if (options.report !== undefined) report = await writeReport(options.report, run)
  } finally {
    print(run, options, report) // Print the results even if the report could not be written.
  }
  throwIfUnsuccessful(run)
}

async function runUntilInterrupted(
  chosen: Parameters<typeof runExperiments>[0],
  { seed, scale, runs, report, workers = availableParallelism() }: ExperimentRunOptions,
): Promise<ExperimentRun> {
  using bar = new ProgressBar()
  const onProgress = createProgressListener(bar)
  const threads = Math.min(workers, chosen.length * runs)
  return await untilInterrupted(async (signal) => {
    if (report !== undefined) createReportDirectory(report)
    const seconds = chosen.reduce((sum, experiment) => sum + experiment.seconds * scale * runs, 0)
    announceDuration(seconds, 'a lower --scale is faster, but less accurate')
    const options = { seed, scale, runs, signal, onProgress }
    if (threads === 1) return await runExperiments(chosen, options)
    await using pool = new ExperimentPool(signal, threads)
    return await runExperiments(chosen, { ...options, measure: pool.measure })
  })
}

/** Returns a listener that shows the progress of the first unfinished experiment. */
export function createProgressListener(bar: Pick<ProgressBar, 'update'>): (progress: RunProgress) => void {
  const running = new Map<number, RunProgress>()
  return (progress) => {
    if (progress.done < 1) running.set(progress.index, progress)
    else running.delete(progress.index)
    const first = running.get(Math.min(...running.keys()))
    if (first === undefined) return
    const { experiment, index, count, done, seconds } = first
    bar.update(`[${index + 1}/${count}] ${experiment.id}`, done, estimateSecondsLeft(done, seconds))
  }
}

/** Writes the HTML report and returns its path. @throws CliError */
async function writeReport(folder: string, run: ExperimentRun): Promise<string> {
  const { reportPage } = await import('../../experiments/report/report-page.ts') // the chart library loads slowly
  const at = new Date()
  const path = join(folder, `experiments-${at.toISOString().slice(0, 19).replace(/[-:]/g, '')}.html`)
  writeOutput(path, reportPage(run, at))
  process.stderr.write(`report: ${path}\n`)
  return path
}

function print(
  run: ExperimentRun,
  { json = false, claims = false }: ExperimentRunOptions,
  report: string | undefined,
): void {
  const output = new Output(outputMode(json))
  if (json) output.json(runJson(run, report))
  else {
    printResults(output, run, claims)
    if (claims || output.mode === 'tsv') printTotals(output, claimsOf(run))
    else output.line('Add --claims to see every figure that was checked.')
  }
  for (const result of run.results) {
    if (result.outcome === 'failed') process.stderr.write(`${result.experiment.id} failed: ${result.error}\n`)
  }
  if (run.scale < 1)
    process.stderr.write(
      `the accepted ranges assume scale 1; at scale ${run.scale}, verdicts may be due to random variation\n`,
    )
}

function throwIfUnsuccessful(run: ExperimentRun): void {
  if (run.isCancelled) {
    throw new CliError(EXIT.interrupted, `interrupted; finished experiments: ${run.results.length}`)
  }
  if (!allPassed(run)) throw new CliError(EXIT.failed, 'at least one claim or experiment failed')
}

/**
 * Returns the requested experiments in command-line order, without duplicates.
 *
 * @throws CliError if no experiment was requested, or an id is unknown.
 */
export function chooseExperiments(
  all: readonly Experiment[],
  ids: readonly string[],
  wantsAll: boolean,
): readonly Experiment[] {
  if (wantsAll && ids.length > 0) throw new CliError(EXIT.usage, 'specify either experiment ids or --all, not both')
  if (wantsAll) return all
  if (ids.length === 0) {
    throw new CliError(EXIT.usage, 'specify experiment ids or --all; "hearsay-lab experiment list" shows the ids')
  }
  return [...new Set(ids)].map((id) => find(all, id))
}

function find(all: readonly Experiment[], id: string): Experiment {
  const found = all.find((experiment) => experiment.id === id)
  if (found !== undefined) return found
  const ids = all.map((experiment) => experiment.id)
  const advice = didYouMean(id, ids, '. "hearsay-lab experiment list" shows all names')
  throw new CliError(EXIT.usage, `unknown experiment "${id}"${advice}`)
}
