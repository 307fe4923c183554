import { stripVTControlCharacters } from 'node:util'
import type { Output } from 'hearsay-agent/internal'
import { explainStudy } from '../../studies/explain-study.ts'
import { describeRun, type StudyRun } from '../../studies/run-study.ts'
import type { Study } from '../../studies/study.ts'
import {
  printClaimGroups,
  printClaimRows,
  printTotals,
  renderExplanation,
  textWidth,
} from '../experiments/result-table.ts'

/**
 * Prints a study's question, answer and plot. A pipe gets one tab-separated row per claim instead, and the explanation
 * goes to standard error.
 */
export function printStudy(
  output: Output,
  study: Study,
  run: StudyRun,
  hasClaims: boolean,
  width: number = textWidth(),
): void {
  const parameters = Object.entries(run.parameters).map(([name, value]) => `${name}=${value}`)
  const details = hasClaims
    ? `Parameters: ${parameters.join(' ')}`
    : 'Pass --claims to see the parameters and every check.'
  const footer = `${study.name}: ${describeRun(run).join(' ')} ${details}`
  const text = renderExplanation(explainStudy(study, run), footer, width)
  if (output.mode === 'tsv') {
    process.stderr.write(`${stripVTControlCharacters(text)}\n\n`)
    printClaimRows(output, study.name, run.claims)
    if (hasClaims) printTotals(output, run.claims)
    return
  }
  output.line(text)
  if (hasClaims) printClaimGroups(output, run.claims, width)
}
