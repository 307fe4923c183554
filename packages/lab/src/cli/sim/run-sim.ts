import { basename, dirname, extname, join } from 'node:path'
import { CliError, EXIT, Output, outputMode, ProgressBar, wrapText } from 'hearsay-agent/internal'
import { readChecked, readScenario } from '../../experiments/scenario/read-scenario.ts'
import { runScenario } from '../../experiments/scenario/run-scenario.ts'
import { createScenarioReplay, type ScenarioEnd } from '../../experiments/scenario/scenario-replay.ts'
import type { ScenarioOutcome } from '../../experiments/scenario/scenario-run.ts'
import type { Scenario } from '../../experiments/scenario/scenario.ts'
import { shrinkScenario } from '../../experiments/scenario/shrink-scenario.ts'
import type { Counter, Frame } from '../../playground/frame.ts'
import { Playground, type Run } from '../../playground/index.ts'
import type { Setting } from '../../playground/protocols.ts'
import { stringifyReplayFile } from '../../sim/replay-file.ts'
import { textWidth } from '../experiments/result-table.ts'
import { checkDeterminism } from './check-determinism.ts'
import { codeVersion } from './code-version.ts'
import { readInput, asUsageError, writeOutput } from './files.ts'
import { assertFits } from './memory.ts'
import { checkPlaygroundFile, type PlaygroundFile } from './playground-file.ts'
import { printRun } from './run-report.ts'
import { printTimeline, tooLate } from './timeline.ts'
import { writeTrace } from './trace-file.ts'
import { withProgress } from './with-progress.ts'

const SUPPORTED = ['seed', 'json']

/** Runs a file exported from the playground, and prints the playground's final results. @throws CliError */
async function runPlaygroundFile(
  output: Output,
  { run, compare }: PlaygroundFile,
  options: { readonly seed?: number },
): Promise<void> {
  const flag = Object.keys(options).find((key) => !SUPPORTED.includes(key))
  if (flag !== undefined) {
    const name = flag.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
    throw new CliError(
      EXIT.usage,
      `--${name} needs a scenario without "protocol"; a playground run takes only --seed and --json`,
    )
  }
  const seeded = { ...run, seed: options.seed ?? run.seed }
  if (compare !== undefined) return compareSetting(output, seeded, compare)
  const result = await play(seeded)
  if (output.mode === 'json') return output.json({ schema: 1, ...result })
  printTimeline(output, [...result.log, ...tooLate(run.actions, run.durationMs)])
  output.rows(['AT THE END', 'VALUE'], resultRows(result))
}

/** Runs a scenario without and with a boolean setting. Prints both timelines, the results and a conclusion. */
async function compareSetting(output: Output, run: Run, { key, label }: Setting): Promise<void> {
  const off = await play({ ...run, settings: { ...run.settings, [key]: false } })
  const on = await play({ ...run, settings: { ...run.settings, [key]: true } })
  if (output.mode === 'json') return output.json({ schema: 1, compare: key, off, on })
  const late = tooLate(run.actions, run.durationMs)
  printTimeline(output, [...off.log, ...late], `${label} off:`)
  printTimeline(output, [...on.log, ...late], `${label} on:`)
  const offRows = new Map(resultRows(off))
  const onRows = new Map(resultRows(on))
  const names = [...new Set([...onRows.keys(), ...offRows.keys()])]
  output.rows(
    ['AT THE END', `${label.toUpperCase()} OFF`, `${label.toUpperCase()} ON`],
    names.map((name) => [name, offRows.get(name) ?? '-', onRows.get(name) ?? '-']),
  )
  const conclusion = `\n${wrapText(conclude(label, off, on), textWidth()).join('\n')}`
  if (output.mode === 'human') output.line(conclusion)
  else process.stderr.write(`${conclusion}\n`)
}

/** The units of the results that differ between almost any two runs. */
const TIMING_AND_TRAFFIC = ['ms', 'hops', 'packets']

/** Says which results a setting has changed, apart from timing and traffic. */
function conclude(setting: string, off: PlaygroundResult, on: PlaygroundResult): string {
  const changes = on.counters.flatMap((after) => {
    const before = off.counters.find(({ label }) => label === after.label)
    if (before === undefined || TIMING_AND_TRAFFIC.includes(after.unit)) return []
    if (formatCounter(before) === formatCounter(after)) return []
    const verb = after.value < before.value ? 'lowered' : 'raised'
    return `${setting} ${verb} "${after.label.toLowerCase()}" from ${formatCounter(before)} to ${formatCounter(after)}.`
  })
  return `Conclusion: ${changes.join(' ') || `${setting} changed at most the timing and the traffic.`}`
}

interface PlaygroundResult extends Pick<Frame, 'traceHash' | 'counters' | 'curves'>, Pick<Playground, 'run' | 'log'> {
  readonly atMs: number
}

async function play(run: Run): Promise<PlaygroundResult> {
  const playground = await Playground.start(run)
  await withProgress(({ signal, progress }) => playground.seek(run.durationMs, { signal, onProgress: progress }))
  const { nowMs, traceHash, counters, curves } = playground.frame()
  return { run: playground.run, traceHash, atMs: nowMs, counters, log: playground.log, curves }
}

function resultRows({ atMs, counters, traceHash }: PlaygroundResult): [string, string][] {
  return [
    ['virtual time', `${atMs / 1000} s`],
    ...counters.map((counter): [string, string] => [counter.label.toLowerCase(), formatCounter(counter)]),
    ['trace hash', traceHash],
  ]
}

function formatCounter({ value, unit }: Counter): string {
  return `${Number(value.toFixed(2))} ${value === 1 ? singular(unit) : unit}`
}

function singular(unit: string): string {
  return unit.replace('copies', 'copy').replace(/(?<=\w{3})s$/, '')
}

/** Options of `hearsay-lab sim run`. */
export interface SimRunOptions {
  readonly seed?: number
  readonly trace?: string
  readonly replayFile?: string
  readonly shrink?: boolean
  readonly checkDeterminism?: boolean
  readonly memberEvents?: boolean
  readonly json?: boolean
}

/** Runs a scenario file, and writes a replay file if a property is violated. @throws CliError */
export async function runSim(file: string, options: SimRunOptions): Promise<void> {
  const text = await readInput(file, 'scenario')
  const output = new Output(outputMode(options.json ?? false))
  const run = asUsageError(() =>
    readChecked(text, file, (value) => (hasProtocol(value) ? checkPlaygroundFile(value) : undefined)),
  )
  if (run !== undefined) return runPlaygroundFile(output, run, options)
  const scenario = readScenarioFile(file, options.seed, text)
  if (options.checkDeterminism === true) return checkDeterminism(output, scenario)
  const started = performance.now()
  const outcome = await withProgress((controls) =>
    runScenario(scenario, { trace: options.trace === undefined ? 'hash' : 'full', ...controls }),
  )
  const seconds = (performance.now() - started) / 1000
  const saved = await saveReplayFile(file, scenario, outcome, options)
  printRun(output, scenario, outcome, { memberEvents: options.memberEvents, seconds, ...saved })
  if (outcome.violation !== undefined) process.exitCode = EXIT.failed
  if (options.trace !== undefined) writeTrace(options.trace, outcome)
  assertActionsAccepted(outcome)
}

/** Returns whether a value has the `protocol` field. Only a run from the playground has this field. */
function hasProtocol(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'protocol' in value
}

/**
 * Throws if a topic or store went untested because it rejected every action.
 * @throws CliError
 */
function assertActionsAccepted({ deliveries }: ScenarioOutcome): void {
  const unused = deliveries.find(({ sent, rejected }) => sent === 0 && Object.keys(rejected).length > 0)
  if (unused === undefined) return
  const problem = `every action on ${unused.kind} ${unused.name} was rejected (${Object.keys(unused.rejected).join(', ')})`
  throw new CliError(EXIT.failed, `${problem}: check the actions, and that their nodes are running at those times`)
}

/** Parses the text of a scenario file. `seed` overrides the scenario's seed. @throws CliError */
export function readScenarioFile(file: string, seed: number | undefined, text: string): Scenario {
  const scenario = asUsageError(() => readScenario(text, file))
  assertFits(scenario, `${file}: nodes`)
  return seed === undefined ? scenario : { ...scenario, seed }
}

interface SavedReplay {
  readonly rows?: readonly (readonly [string, string])[]
  readonly fields?: Readonly<Record<string, unknown>>
}

/**
 * Writes a replay file if the run failed or `--replay-file` was given. Also shrinks the failing scenario if
 * `options.shrink` is set.
 */
async function saveReplayFile(
  file: string,
  scenario: Scenario,
  { sim, violation }: ScenarioOutcome,
  options: SimRunOptions,
): Promise<SavedReplay> {
  if (violation === undefined && options.replayFile === undefined) return {}
  const path = options.replayFile ?? defaultReplayPath(file, scenario.seed)
  const end = { fingerprint: violation?.fingerprint ?? null, traceHash: sim.traceHash }
  write(path, scenario, end)
  // The full run is saved first, so that interrupting the shrinking does not lose it.
  const shrunk =
    violation !== undefined && options.shrink === true
      ? await shrinkReplayFile(scenario, violation.fingerprint, path)
      : {}
  const replayCommand = `hearsay-lab sim replay ${quoted(path)}`
  return {
    rows: [...(shrunk.rows ?? []), ['replay file', path], ['replay with', replayCommand]],
    fields: { replayFile: path, replayCommand, ...shrunk.fields },
  }
}

/**
 * Searches for a smaller scenario that violates the same property, and overwrites the replay file with the smallest one
 * found.
 */
async function shrinkReplayFile(scenario: Scenario, fingerprint: string, path: string): Promise<SavedReplay> {
  using bar = new ProgressBar()
  const { scenario: smallest, shrunk } = await shrinkScenario(scenario, fingerprint, (runs) =>
    bar.update(`shrinking: ${runs} runs`),
  )
  write(path, smallest, { fingerprint, traceHash: shrunk.traceHash })
  const { runs, isMinimal } = shrunk
  const size = { faults: smallest.faults.length, nodes: smallest.nodes }
  return {
    rows: [
      ['shrunk to', `${size.faults} of ${scenario.faults.length} faults, ${size.nodes} nodes, in ${runs} runs`],
      ['minimal', isMinimal ? 'yes' : 'unknown: the run limit was reached'],
      ...smallest.faults.map((fault) => ['fault', JSON.stringify(fault)] as const),
    ],
    fields: { shrunk: { ...size, schedule: smallest.faults, runs, isMinimal } },
  }
}

function write(path: string, scenario: Scenario, end: ScenarioEnd): void {
  writeOutput(path, `${stringifyReplayFile(createScenarioReplay(scenario, end, codeVersion()))}\n`)
}

/**
 * Returns the default path of a replay file, next to the scenario. `outage.yaml` with seed 7 gives
 * `outage-7.replay.json`.
 */
function defaultReplayPath(file: string, seed: number): string {
  const [folder, name] = file === '-' ? ['', 'scenario'] : [dirname(file), basename(file, extname(file))]
  return join(folder, `${name}-${seed}.replay.json`)
}

/** Quotes a word for a POSIX shell, if needed. */
function quoted(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`
}
