import { extname } from 'node:path'
import type { ScenarioOutcome } from '../../experiments/scenario/scenario-run.ts'
import { nodeName } from '../../layers/membership.ts'
import { toChromeTrace } from '../../sim/chrome-trace.ts'
import { toJsonLines } from '../../sim/json-lines.ts'
import { writeOutput } from './files.ts'

/** Writes the trace: in Perfetto's format for a `.json` file, or as JSON Lines for a `.jsonl` file. */
export function writeTrace(file: string, { sim: { trace }, faults }: ScenarioOutcome): void {
  const isLines = extname(file) === '.jsonl'
  writeOutput(file, isLines ? toJsonLines(trace) : toChromeTrace(trace, { schedule: faults, nodeName }))
}
