import { plural } from 'hearsay-common'
import type { EvaluatedClaim } from './evaluate-claims.ts'
import type { Figure } from './figure.ts'
import { formatBand, formatQuantity } from './format-number.ts'
import { KINDS } from './group-claims.ts'
import type { FinishedExperiment } from './run.ts'
import { SUMMARIES, type Summary } from './summaries.ts'

/** A run of an experiment in plain words, for the terminal and for the report. */
export interface Explanation {
  readonly question: string
  /** The run's figures, and then whether they agree with the source. */
  readonly paragraphs: readonly string[]
  /** The measurements beside the expected values, as bars. */
  readonly plot: Figure | undefined
}

/** Explains a run. @throws Error if its summary names a measurement that was not taken */
export function explain(result: FinishedExperiment): Explanation {
  const summary = SUMMARIES[result.experiment.id]
  const conclusion = conclude(result.claims)
  if (summary === undefined) return { question: result.experiment.title, paragraphs: [conclusion], plot: undefined }
  const answer = summary.answer.replace(/\{([^{}|]+)(?:\|(.))?\}/g, (_, name: string, format?: string) => {
    const unit = result.claims.find(({ claim }) => claim.measure === name)?.claim.unit
    return formatRough(valueOf(result, name), format === undefined ? unit : format === '%' ? 'fraction' : undefined)
  })
  return {
    question: summary.question,
    paragraphs: [answer.replaceAll(' %', '%'), conclusion],
    plot: plotOf(summary, result),
  }
}

/** Formats a value with three significant digits, and without an exponent. */
export function formatRough(value: number, unit?: string): string {
  const shown = unit === 'fraction' ? 100 * value : value
  const suffix = unit === undefined ? '' : ` ${unit === 'fraction' ? '%' : unit}`
  return shown.toLocaleString('en-US', { maximumSignificantDigits: 3 }) + suffix
}

function valueOf({ experiment, measurements }: FinishedExperiment, name: string): number {
  const measured = measurements[name]
  if (measured === undefined) throw new Error(`the summary of ${experiment.id} needs "${name}", which was not measured`)
  return measured.value
}

function plotOf({ plot, isShare, against, rows }: Summary, result: FinishedExperiment): Figure {
  const factor = isShare ? 100 : 1
  const measured = rows.map(([x, name]) => ({ x, value: factor * valueOf(result, name) }))
  const expected = rows.flatMap(([x, name, given]) => {
    const claims = result.claims.filter(({ claim }) => claim.measure === name)
    const value = given ?? claims.find(({ claim }) => claim.published !== undefined)?.claim.published
    return value === undefined ? [] : { x, value: factor * value }
  })
  const series = [
    { label: 'measured', points: measured },
    { label: against, points: expected },
  ]
  return { title: plot, xLabel: '', yLabel: '', series: series.filter(({ points }) => points.length > 0) }
}

function conclude(claims: readonly EvaluatedClaim[]): string {
  const isDecided = ({ verdict }: EvaluatedClaim): boolean => verdict === 'passes' || verdict === 'fails'
  const sourced = claims.filter(({ claim }) => ['published', 'formula'].includes(KINDS[claim.provenance]))
  const failures = (kinds: readonly string[], opening: string): string[] => {
    const failed = claims.filter(({ claim, verdict }) => verdict === 'fails' && kinds.includes(KINDS[claim.provenance]))
    return failed.slice(0, 1).map(({ claim: { text, unit, band }, measured }) => {
      const figures = `${formatQuantity(measured.value, unit)}, but should be ${formatBand(band, unit)}`
      const others = failed.length > 1 ? ` ${plural(failed.length - 1, 'other figure')} also missed.` : ''
      return `${opening} For "${text}", the result is ${figures}.${others}`
    })
  }
  const problems = [
    ...failures(['guarantee'], 'This run breaks a guarantee.'),
    ...failures(['published'], 'This run disagrees with the paper.'),
    ...failures(['formula'], 'This run disagrees with the theory.'),
    ...failures(['guard'], 'This run is outside the range that we expect from earlier runs.'),
  ]
  if (problems.length > 0) return problems.join(' ')
  const agreeing = sourced.filter(isDecided).length
  const differing = sourced.filter((one) => !isDecided(one) && !one.isInBand).length
  if (agreeing + differing === 0)
    return claims.some(isDecided)
      ? 'That is within the range that we expect. No figure of a paper is tested here.'
      : 'At this size, the run can neither confirm nor refute the paper.'
  const agreement =
    agreeing === 0 ? [] : [`The run agrees with the paper or the theory in ${plural(agreeing, 'figure')}.`]
  const caveat = `It differs in ${plural(differing, 'figure')} that it cannot measure in quite the same way.`
  return [...agreement, ...(differing > 0 ? [caveat] : [])].join(' ')
}
