import { existsSync } from 'node:fs'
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
import { DataError } from '../../studies/data-folder.ts'
import { failuresOf, runStudy, StudyOptionError, type StudyRun } from '../../studies/run-study.ts'
import type { Study } from '../../studies/study.ts'
import { announceDuration } from '../duration.ts'
import { claimJson, totalsJson } from '../experiments/result-json.ts'
import { createReportDirectory, writeOutput } from '../sim/files.ts'
import { chooseStudy } from './choose-study.ts'
import { printStudy } from './print-study.ts'

/** The options of `hearsay-lab study run`. */
export interface StudyRunOptions {
  readonly nodes?: number
  readonly set?: Readonly<Record<string, number>>
  readonly seed: number
  readonly data?: string
  readonly real?: boolean
  readonly full?: boolean
  readonly small?: boolean
  readonly claims?: boolean
  readonly json?: boolean
  readonly report?: string
}

/** Runs `hearsay-lab study run`. @throws CliError if the input is invalid, a claim fails or the run is interrupted */
export async function runStudyCommand(name: string, options: StudyRunOptions): Promise<void> {
  const study = chooseStudy(name)
  if (options.report !== undefined) createReportDirectory(options.report)
  const run = await runUntilInterrupted(study, options)
  let report: string | undefined
  try {
    if (options.report !== undefined) report = await writeReport(options.report, study, run)
  } finally {
    print(options, study, run, report) // even if the report could not be written
  }
  const failures = failuresOf(run)
  if (failures.length > 0) throw new CliError(EXIT.failed, `claims failed: ${failures.join('; ')}`)
}

async function runUntilInterrupted(study: Study, options: StudyRunOptions): Promise<StudyRun> {
  const { nodes, set, seed } = options
  const size = (['real', 'full', 'small'] as const).find((name) => options[name] === true) ?? 'default'
  const parameters = { ...set, ...(nodes !== undefined && { nodes }) }
  const data = options.data === '' ? undefined : options.data
  if (data !== undefined && !existsSync(data))
    throw new CliError(EXIT.usage, `--data or HEARSAY_DATA: ${data}: no such folder`)
  if (size === 'full') process.stderr.write('a run with --full can take many minutes\n')
  if (size === 'small') process.stderr.write('--small shows that the study runs; its results need the default size\n')
  if (size === 'default' && Object.keys(parameters).length === 0)
    announceDuration(study.seconds, 'more if it is busy, less with --small')
  using bar = new ProgressBar()
  const startedAt = performance.now()
  const onProgress = (done: number, step: string): void =>
    bar.update(`${study.name}: ${step}`, done, estimateSecondsLeft(done, (performance.now() - startedAt) / 1000))
  try {
    return await untilInterrupted((signal) => runStudy(study, { size, parameters, seed, data, signal, onProgress }))
  } catch (error) {
    if (error instanceof DataError || error instanceof StudyOptionError)
      throw new CliError(EXIT.usage, error.message, { cause: error })
    throw error
  }
}

/** Writes the HTML report and the main plot, and returns the path of the report. */
async function writeReport(folder: string, study: Study, run: StudyRun): Promise<string> {
  const { studyPage } = await import('../../studies/report.ts') // the chart library loads slowly
  const { figureChart, standalone } = await import('../../experiments/report/charts.ts')
  const path = join(folder, `${study.name}.html`)
  writeOutput(path, studyPage(study, run))
  const [figure] = run.figures
  if (figure) writeOutput(join(folder, `${study.name}.svg`), standalone(figureChart(figure, run.measurements)))
  process.stderr.write(`report: ${path}\n`)
  return path
}

function print(options: StudyRunOptions, study: Study, run: StudyRun, report: string | undefined): void {
  const output = new Output(outputMode(options.json === true))
  if (output.mode === 'json')
    return output.json({ schema: 2, ...run, totals: totalsJson(run.claims), claims: run.claims.map(claimJson), report })
  printStudy(output, study, run, options.claims === true)
}
