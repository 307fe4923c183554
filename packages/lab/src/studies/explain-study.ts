import { plural } from 'hearsay-common'
import type { EvaluatedClaim } from '../experiments/evaluate-claims.ts'
import { describeFailure, type Explanation, formatRough } from '../experiments/explain.ts'
import type { Figure } from '../experiments/figure.ts'
import { INTRODUCTIONS, type Introduction } from './introductions.ts'
import type { StudyRun } from './run-study.ts'
import type { Study } from './study.ts'

const ABOUT = 'This study is a simplified model, built with the gossip library hearsay.'
const UNKNOWN_CAUSE = 'We do not know why they differ. The model’s network and workload are our own assumptions.'

/** Explains a run of a study in plain words, and ends with its answer. @throws Error if the study has no introduction */
export function explainStudy({ name, question }: Study, run: StudyRun): Explanation {
  const introduction = INTRODUCTIONS[name]
  if (introduction === undefined) throw new Error(`the study ${name} has no introduction; add one to introductions.ts`)
  const paragraphs = [
    ...`${ABOUT} ${introduction.system} ${introduction.setup}`.split('\n'),
    describeFailure(run.claims) ?? describeGuarantees(run.claims),
    ...run.summary,
  ]
  return {
    question,
    paragraphs: paragraphs.map(attachUnits),
    plot: plotOf(introduction, run),
  }
}

/** Lists the guarantees that held. Omits those without an upper bound, which only check that the run was not empty. */
function describeGuarantees(claims: readonly EvaluatedClaim[]): string {
  const held = claims.filter(({ claim }) => claim.provenance === 'guarantee' && claim.band.max !== undefined)
  const list = held.map(({ claim }) => sentence(claim.text)).join(' ')
  return `Every guarantee held. A guarantee is a rule that no run may break, and we checked the following. ${list}`
}

/** Counts the figures of the unsourced report that a run reproduces, and explains the others. Empty if none is comparable. */
export function compareWithReport({ name }: Study, { claims }: StudyRun): string[] {
  const compared = claims.filter(({ verdict }) => verdict === 'met' || verdict === 'missed')
  if (compared.length === 0) return []
  const missed = compared.filter(({ verdict }) => verdict === 'missed')
  const caveat =
    missed.length === 0
      ? ''
      : ' A difference is not a failure of hearsay, because the report may be wrong or may assume other conditions.'
  return [
    `We also compared the results with a report on gossip systems that cites no sources. This run reproduces ${compared.length - missed.length} of ${plural(compared.length, 'figure')} from that report.${caveat}`,
    ...missed.map((claim) => describeDifference(claim, INTRODUCTIONS[name])),
  ].map(attachUnits)
}

function attachUnits(text: string): string {
  return text.replace(/ ([%×])/g, '$1')
}

function sentence(text: string): string {
  return text.endsWith('.') ? text : `${text}.`
}

function describeDifference({ claim, measured }: EvaluatedClaim, introduction: Introduction | undefined): string {
  return `${sentence(claim.text)} We measured ${formatRough(measured.value, claim.unit)}. ${introduction?.differences[claim.measure] ?? UNKNOWN_CAUSE}`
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
