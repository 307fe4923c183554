import { EXIT, type Output, ProgressBar } from 'hearsay-agent/internal'
import type { TraceEntry } from 'hearsay/unstable'
import { compareScenarioRuns, type Comparison, type Difference } from '../../experiments/scenario/compare-runs.ts'
import { ScenarioRun } from '../../experiments/scenario/scenario-run.ts'
import type { Scenario } from '../../experiments/scenario/scenario.ts'

/** Runs a scenario twice and prints whether the runs are identical. Sets the exit code if they differ. */
export async function checkDeterminism(output: Output, scenario: Scenario): Promise<void> {
  using bar = new ProgressBar()
  let runs = 0
  const free: Scenario = { ...scenario, properties: [] } // a violation would end both runs early
  const comparison = await compareScenarioRuns((trace) => {
    bar.update(`run ${++runs}`)
    return ScenarioRun.start(free, trace, 0)
  })
  bar[Symbol.dispose]()
  printComparison(output, comparison)
  if (!comparison.isEqual) process.exitCode = EXIT.failed
}

/** Prints the comparison of two runs, with the first trace entries that differ. */
export function printComparison(output: Output, comparison: Comparison): void {
  const { isEqual, traceHash, events, difference } = comparison
  if (output.mode === 'json') return output.json({ schema: 1, ...comparison, difference: difference ?? null })
  const verdict = isEqual ? 'identical' : 'different'
  const rows = isEqual
    ? [
        ['simulated events', String(events)],
        ['trace hash', traceHash],
      ]
    : differenceRows(difference)
  output.rows(['NAME', 'VALUE'], [['two runs with the same seed', verdict], ...rows])
}

function differenceRows(difference: Difference | undefined): string[][] {
  if (difference === undefined) return [['first difference', 'not reproduced on a second attempt']]
  const { event, first, second } = difference
  const place = firstDifferent(first, second)
  return [
    ['first difference', `after ${event} events`],
    ['first run', entryText(first[place])],
    ['second run', entryText(second[place])],
  ]
}

/** Returns the index of the first entry that differs between two traces. */
function firstDifferent(first: readonly TraceEntry[], second: readonly TraceEntry[]): number {
  const length = Math.max(first.length, second.length)
  for (let i = 0; i < length; i++) if (entryText(first[i]) !== entryText(second[i])) return i
  return 0
}

function entryText(entry: TraceEntry | undefined): string {
  return entry === undefined ? 'nothing' : JSON.stringify(entry)
}
