import { stripVTControlCharacters } from 'node:util'
import { type Output, wrapText } from 'hearsay-agent/internal'
import { compareWithReport, explainStudy } from '../../studies/explain-study.ts'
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
 * goes to standard error. Only `hasClaims` adds the comparison with the unsourced report.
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
    : 'Pass --claims to see the parameters, every check, and a comparison with figures claimed elsewhere.'
  const footer = `${study.name}: ${describeRun(run).join(' ')} ${details}`
  const comparison = hasClaims ? compareWithReport(study, run).map((part) => wrapText(part, width).join('\n')) : []
  const text = [renderExplanation(explainStudy(study, run), footer, width), ...comparison].join('\n\n')
  if (output.mode === 'tsv') {
    process.stderr.write(`${stripVTControlCharacters(text)}\n\n`)
    const claims = run.claims.filter(({ claim }) => hasClaims || claim.provenance !== 'unsourced')
    printClaimRows(output, study.name, claims)
    if (hasClaims) printTotals(output, run.claims)
    return
  }
  output.line(text)
  if (hasClaims) printClaimGroups(output, run.claims, width)
}
