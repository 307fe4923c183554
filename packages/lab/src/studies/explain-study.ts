import type { EvaluatedClaim } from '../experiments/evaluate-claims.ts'
import { describeFailure, type Explanation, formatRough } from '../experiments/explain.ts'
import type { Figure } from '../experiments/figure.ts'
import { INTRODUCTIONS, type Introduction } from './introductions.ts'
import type { StudyRun } from './run-study.ts'
import type { Study } from './study.ts'

const UNKNOWN_CAUSE = 'We do not know why they differ. The model’s network and workload are our own assumptions.'

/** Explains a run of a study in plain words. @throws Error if the study has no introduction */
export function explainStudy({ name, question }: Study, run: StudyRun): Explanation {
  const introduction = INTRODUCTIONS[name]
  if (introduction === undefined) throw new Error(`the study ${name} has no introduction; add one to introductions.ts`)
  const missed = run.claims.filter(({ verdict }) => verdict === 'missed')
  const paragraphs = [
    `${introduction.system} ${introduction.setup}`,
    ...run.summary,
    conclude(run.claims),
    ...missed.map((claim) => describeDifference(claim, introduction)),
  ]
  return { question, paragraphs: paragraphs.map((text) => text.replaceAll(' %', '%')), plot: plotOf(introduction, run) }
}

function conclude(claims: readonly EvaluatedClaim[]): string {
  const outcome = describeFailure(claims) ?? 'Every guarantee that this run checked held.'
  const compared = claims.filter(({ verdict }) => verdict === 'met' || verdict === 'missed')
  if (compared.length === 0) return `${outcome} This run is not comparable with the figures claimed for such a system.`
  const met = compared.filter(({ isInBand }) => isInBand)
  return `${outcome} Of the figures claimed for such a system, the run reproduces ${met.length} of ${compared.length}.`
}

function describeDifference({ claim, measured }: EvaluatedClaim, { differences }: Introduction): string {
  const statement = claim.text.replace(/\.$/, '')
  return `${statement}. We measured ${formatRough(measured.value, claim.unit)}. ${differences[claim.measure] ?? UNKNOWN_CAUSE}`
}

/**
 * Builds a study's plot. Bars without a measurement are omitted, because a study does not simulate every variant at
 * every run size.
 */
function plotOf({ plot, rows }: Introduction, { measurements }: StudyRun): Figure | undefined {
  const points = rows.flatMap(([x, name]) => {
    const value = measurements[name]?.value
    return value === undefined ? [] : { x, value: name.endsWith('-share') ? 100 * value : value }
  })
  if (points.length === 0) return undefined
  return { title: plot, xLabel: '', yLabel: '', series: [{ label: 'measured', points }] }
}
