import type { TraceMode } from 'hearsay/unstable'
import { runInSteps } from './run-in-steps.ts'
import { type Moment, type ScenarioOutcome, ScenarioRun } from './scenario-run.ts'
import type { Scenario } from './scenario.ts'

/** Options of {@link runScenario}. */
export interface RunScenarioOptions {
  /** How much of the run to record. Default: `'hash'`. */
  readonly trace?: TraceMode
  /** The maximum number of member events to record. Defaults to 100,000. */
  readonly maxMemberEvents?: number
  /** The point at which to stop the run early. If the run stops early, the end-of-run checks are skipped. */
  readonly until?: Moment | undefined
  readonly signal: AbortSignal
  /** Receives the completed fraction, from 0 to 1. */
  readonly progress: (done: number) => void
}

/** The number of progress reports per run. */
const STEPS = 200

/** Runs a scenario until it ends or a property is violated. @throws The signal's reason if it aborts */
export async function runScenario(scenario: Scenario, options: RunScenarioOptions): Promise<ScenarioOutcome> {
  const run = await ScenarioRun.start(scenario, options.trace ?? 'hash', options.maxMemberEvents)
  const { until } = options
  if (until === undefined) {
    await runToTime(run, scenario.durationMs, options)
    return run.finish()
  }
  if ('atMs' in until) await runToTime(run, Math.min(until.atMs, scenario.durationMs), options)
  else await runToEvent(run, until.event, options)
  return run.outcome()
}

async function runToTime(run: ScenarioRun, untilMs: number, { progress, signal }: RunScenarioOptions): Promise<void> {
  for (let step = 1; step <= STEPS && run.isPassing; step++) {
    await runInSteps((events) => run.advance(events, Math.min(untilMs, Math.ceil((untilMs * step) / STEPS))), signal)
    progress(step / STEPS)
  }
}

async function runToEvent(run: ScenarioRun, event: number, { progress, signal }: RunScenarioOptions): Promise<void> {
  let done = 0
  const advance = async (events: number): Promise<number> => {
    const more = await run.advance(events, Number.POSITIVE_INFINITY)
    done += more
    progress(Math.min(1, done / event))
    return more
  }
  await runInSteps(advance, signal, event)
}
