import { plural } from 'hearsay-common'
import type { EvaluatedClaim } from './evaluate-claims.ts'
import type { Figure } from './figure.ts'
import { formatBand, formatQuantity } from './format-number.ts'
import { type ClaimKind, KINDS } from './group-claims.ts'
import type { FinishedExperiment } from './run.ts'
import { SUMMARIES, type Summary } from './summaries.ts'

/** A run of an experiment in plain words, for the terminal and for the report. */
export interface Explanation {
  readonly question: string
  /** The background, the run's figures, and whether they agree with the source. */
  readonly paragraphs: readonly string[]
  /** The measurements beside the expected values, as bars. */
  readonly plot: Figure | undefined
}

/**
 * Explains an experiment's result in plain words. `scale` is the run's size as a fraction of the full size.
 * @throws Error if its summary names a measurement that was not taken
 */
export function explain(result: FinishedExperiment, scale: number): Explanation {
  const summary = SUMMARIES[result.experiment.id]
  const conclusion = conclude(result.claims, scale)
  if (summary === undefined) return { question: result.experiment.title, paragraphs: [conclusion], plot: undefined }
  const answer = summary.answer.replace(/\{([^{}|]+)(?:\|(.))?\}/g, (_, name: string, format?: string) => {
    const unit = result.claims.find(({ claim }) => claim.measure === name)?.claim.unit
    return formatRough(valueOf(result, name), format === undefined ? unit : format === '%' ? 'fraction' : undefined)
  })
  const size = ` This run has ${formatRough(100 * scale)}% of the full size, so it has fewer trials, or fewer nodes than the text says.`
  return {
    question: summary.question,
    paragraphs: [
      summary.background + (scale < 1 ? size : ''),
      answer.replaceAll(' %', '%').replace(/( 1 (?:cycle|round|death))s/g, '$1'),
      conclusion,
    ],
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

/** The meanings of a failed claim, with the most serious kind first. */
const FAILURES: readonly (readonly [ClaimKind, string])[] = [
  ['guarantee', 'This run breaks a guarantee.'],
  ['published', 'This run disagrees with the paper.'],
  ['formula', 'This run disagrees with the theory.'],
  ['guard', 'This run is outside the range that we expect from earlier runs.'],
]

/** Describes the most serious failed claim. Returns `undefined` if no claim failed. */
export function describeFailure(claims: readonly EvaluatedClaim[], scale = 1): string | undefined {
  const decided = claims.filter(({ verdict }) => verdict === 'passes' || verdict === 'fails')
  const failed = decided.filter(({ isInBand }) => !isInBand)
  for (const [kind, opening] of FAILURES) {
    const first = failed.find(({ claim }) => KINDS[claim.provenance] === kind)
    if (first === undefined) continue
    const chance =
      scale < 1 && kind !== 'guarantee' ? ' That may be due to its reduced size: run it without --scale.' : ''
    return `${opening} It misses ${failed.length} of ${plural(decided.length, 'checked measurement')}. ${describeMiss(first)}${chance}`
  }
  return undefined
}

function conclude(claims: readonly EvaluatedClaim[], scale: number): string {
  const failure = describeFailure(claims, scale)
  if (failure !== undefined) return failure
  const decided = claims.filter(({ verdict }) => verdict === 'passes')
  if (decided.length === 0) return 'This reduced run can neither confirm nor refute the paper: run it without --scale.'
  const sourced = claims.filter(({ claim }) => ['published', 'formula'].includes(KINDS[claim.provenance]))
  const agreeing = sourced.filter((one) => decided.includes(one))
  const sources = new Set(agreeing.map(({ claim }) => (claim.provenance === 'source' ? 'its source' : 'the theory')))
  const agreement =
    agreeing.length === 0
      ? 'That is within the range that we expect from earlier runs. No figure of a paper decides this experiment.'
      : `The run agrees with ${[...sources].sort().join(' and ')}, within the tolerance, in ${plural(agreeing.length, 'measurement')}.`
  const differing = claims.filter(({ claim, isInBand }) => !isInBand && claim.provenance !== 'pilot').length
  if (differing === 0) return agreement
  return `${agreement} It differs in ${plural(differing, 'other measurement')}, and --claims says why we do not count that as a failure.`
}

function describeMiss({ claim: { text, unit, band }, measured }: EvaluatedClaim): string {
  return `For "${text}", the result is ${formatQuantity(measured.value, unit)}, but should be ${formatBand(band, unit)}.`
}
