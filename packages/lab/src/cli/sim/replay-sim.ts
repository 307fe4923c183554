import { CliError, EXIT, Output, outputMode } from 'hearsay-agent/internal'
import { ExperimentOptionError } from '../../experiments/option-error.ts'
import { forkScenario, type Forks, type Share } from '../../experiments/scenario/fork-scenario.ts'
import type { Moment } from '../../experiments/scenario/scenario-run.ts'
import { runScenario } from '../../experiments/scenario/run-scenario.ts'
import { readScenarioReplay } from '../../experiments/scenario/scenario-replay.ts'
import type { ScenarioOutcome } from '../../experiments/scenario/scenario-run.ts'
import type { Scenario } from '../../experiments/scenario/scenario.ts'
import type { ReplayFile } from '../../sim/replay-file.ts'
import { codeVersion } from './code-version.ts'
import { readInput, asUsageError } from './files.ts'
import { assertFits } from './memory.ts'
import { printRun } from './run-report.ts'
import { readScenarioFile } from './run-sim.ts'
import { writeTrace } from './trace-file.ts'
import { withProgress } from './with-progress.ts'

/** Options of `hearsay-lab sim replay`. */
export interface SimReplayOptions {
  readonly scenario?: string
  readonly until?: number
  readonly events?: number
  readonly fork?: number
  /** The seed for `--fork`. */
  readonly seed: number
  readonly trace?: string
  readonly memberEvents?: boolean
  readonly json?: boolean
}

/** The run to replay. It has no recording if the user gave only a seed. */
interface Source {
  readonly scenario: Scenario
  readonly replayFile?: ReplayFile
}

/** Replays a run from a replay file or a seed. @throws CliError */
export async function replaySim(target: string, options: SimReplayOptions): Promise<void> {
  const moment = momentOf(options)
  const source = await sourceOf(target, options)
  assertWithin(moment, source.scenario)
  warnOnVersionMismatch(target, source)
  const output = new Output(outputMode(options.json ?? false))
  if (options.fork === undefined) return replay(output, source, moment, options)
  if (moment === undefined)
    throw new CliError(EXIT.usage, '--fork needs a stopping point: --until DURATION or --events N')
  if (options.trace !== undefined)
    throw new CliError(EXIT.usage, '--trace records a single run and cannot be combined with --fork')
  await forkAt(output, source, { moment, forks: options.fork, seed: options.seed })
}

function momentOf({ until, events }: SimReplayOptions): Moment | undefined {
  if (until !== undefined && events !== undefined) {
    throw new CliError(EXIT.usage, '--until and --events cannot be combined')
  }
  if (until !== undefined) return { atMs: until }
  return events === undefined ? undefined : { event: events }
}

function assertWithin(moment: Moment | undefined, { durationMs }: Scenario): void {
  if (moment === undefined || !('atMs' in moment) || moment.atMs <= durationMs) return
  throw new CliError(EXIT.usage, `--until ${moment.atMs} is too late: the run ends at ${durationMs} ms`)
}

async function sourceOf(target: string, { scenario }: SimReplayOptions): Promise<Source> {
  if (scenario !== undefined) {
    const seed = Number(target)
    if (/^\d+$/.test(target) && Number.isSafeInteger(seed))
      return { scenario: readScenarioFile(scenario, seed, await readInput(scenario, 'scenario')) }
    throw new CliError(EXIT.usage, `${target} is not a seed: --scenario requires a whole number`)
  }
  if (/^\d+$/.test(target)) throw new CliError(EXIT.usage, `replaying seed ${target} requires --scenario FILE`)
  const text = await readInput(target, 'replay')
  const source = asUsageError(() => readScenarioReplay(text, target))
  assertFits(source.scenario, `${target}: options.nodes`)
  return source
}

function warnOnVersionMismatch(target: string, { replayFile }: Source): void {
  const version = codeVersion()
  if (replayFile === undefined || replayFile.commit === version) return
  process.stderr.write(`${target} was written by ${replayFile.commit}, but this is ${version}; the run may differ\n`)
}

async function replay(
  output: Output,
  { scenario, replayFile }: Source,
  until: Moment | undefined,
  options: SimReplayOptions,
): Promise<void> {
  const started = performance.now()
  const outcome = await withProgress((controls) =>
    runScenario(scenario, { trace: options.trace === undefined ? 'hash' : 'full', until, ...controls }),
  )
  const seconds = (performance.now() - started) / 1000
  const isComplete = outcome.violation !== undefined || until === undefined
  const verdict = replayFile !== undefined && isComplete ? compare(replayFile, outcome) : undefined
  printRun(output, scenario, outcome, {
    memberEvents: options.memberEvents,
    seconds,
    rows: verdict === undefined || replayFile === undefined ? [] : verdictRows(verdict, replayFile),
    fields: { recorded: recordOf(replayFile), ...verdict },
  })
  const isSuccess =
    replayFile === undefined ? outcome.violation === undefined : verdict === undefined || isSame(verdict)
  if (!isSuccess) process.exitCode = EXIT.failed
  if (options.trace !== undefined) writeTrace(options.trace, outcome)
}

/** Whether a run matches its replay file. */
interface Verdict {
  readonly sameProperty: boolean
  readonly sameTrace: boolean
}

function compare({ fingerprint, traceHash }: ReplayFile, { sim, violation }: ScenarioOutcome): Verdict {
  return {
    sameProperty: (violation?.fingerprint ?? null) === fingerprint,
    sameTrace: sim.traceHash === traceHash,
  }
}

function isSame({ sameProperty, sameTrace }: Verdict): boolean {
  return sameProperty && sameTrace
}

function verdictRows({ sameProperty, sameTrace }: Verdict, replayFile: ReplayFile): [string, string][] {
  return [
    ['same violation', sameProperty ? 'yes' : `no, expected ${replayFile.fingerprint ?? 'nothing'}`],
    ['same trace hash', sameTrace ? 'yes' : `no, expected ${replayFile.traceHash}`],
  ]
}

function recordOf(replayFile: ReplayFile | undefined): object | null {
  if (replayFile === undefined) return null
  const { commit, fingerprint, traceHash } = replayFile
  return { commit, isThisVersion: commit === codeVersion(), fingerprint, traceHash }
}

interface ForkRequest {
  readonly moment: Moment
  readonly forks: number
  readonly seed: number
}

async function forkAt(output: Output, { scenario, replayFile }: Source, request: ForkRequest): Promise<void> {
  const forks = await withProgress((controls) =>
    forkScenario(scenario, { ...request, ...controls }).catch((error: unknown) => {
      if (error instanceof ExperimentOptionError) throw new CliError(EXIT.usage, error.message, { cause: error })
      throw error
    }),
  )
  if (output.mode === 'json') return output.json(forksJson(forks, replayFile, request))
  const rows = [...forks.byFingerprint].map(([fingerprint, share]) => rateRow(fingerprint, share))
  output.rows(['VIOLATED', 'RUNS', 'TOTAL', 'RATE', 'LOW', 'HIGH'], [...rows, rateRow('any', forks.all)])
}

function forksJson({ all, byFingerprint }: Forks, replayFile: ReplayFile | undefined, request: ForkRequest): object {
  return {
    schema: 1,
    ...request,
    recorded: recordOf(replayFile),
    all,
    byFingerprint: Object.fromEntries(byFingerprint),
  }
}

/** Formats a failure rate with its 95 % confidence interval. */
function rateRow(target: string, { failures, tries, share, low, high }: Share): string[] {
  return [target, String(failures), String(tries), ...[share, low, high].map((part) => `${(100 * part).toFixed(1)} %`)]
}
