import type { Measurement } from '../experiment.ts'
import type { EvaluatedClaim } from '../evaluate-claims.ts'
import { formatNumber } from '../format-number.ts'
import { type Axis, axisFor } from './axis.ts'
import { html, type Markup } from './markup.ts'
import { axisTicks, measuredMark } from './marks.ts'
import { verdictClass, verdictSign } from './verdict-badge.ts'

const WIDTH = 860
const LABELS = 270
const RIGHT = WIDTH - 90
const ROW = 26
const TOP = 34
/** Ratios are clamped to this range to keep the other rows readable. The claim's own plot shows the real value. */
const MIN_RATIO = 0.2
const MAX_RATIO = 5

/** A claim's values, divided by the published value. */
interface RatioRow {
  readonly evaluated: EvaluatedClaim
  readonly measured: Measurement
  readonly min: number
  readonly max: number
}

/** Plots measured ÷ published for all claims of an experiment, each with its band. A ratio of 1 is an exact match. */
export function ratioPlot(claims: readonly EvaluatedClaim[], id: string): Markup | undefined {
  const rows = claims.flatMap(ratioRow)
  if (rows.length < 2) return undefined
  const bottom = TOP + rows.length * ROW
  const axis = axisFor([1, ...rows.flatMap(extent)], LABELS, RIGHT, 6)
  return html`<figure class="ratios"><svg viewBox="0 0 ${WIDTH} ${bottom + 42}" role="img" aria-labelledby="${id}-t ${id}-d">
<title id="${id}-t">Measured divided by published, by claim</title>
<desc id="${id}-d">${rows.map(describe).join('; ')}</desc>
<text class="axis-title" x="${axis.at(1)}" y="18" text-anchor="middle">exactly as published</text>
<line class="one" x1="${axis.at(1)}" x2="${axis.at(1)}" y1="24" y2="${bottom}"/>
${rows.map((row, i) => drawRow(row, TOP + i * ROW + ROW / 2, axis))}
${rows.map((row, i) => html`<g class="${verdictClass(row.evaluated.verdict)}">${measuredMark(axis, row.measured, TOP + i * ROW + ROW / 2)}</g>`)}
${axisTicks(axis, bottom + 4, { from: LABELS, to: RIGHT })}
<text class="axis-title" x="${(LABELS + RIGHT) / 2}" y="${bottom + 40}" text-anchor="middle">measured ÷ published</text>
</svg></figure>`
}

function ratioRow(evaluated: EvaluatedClaim): RatioRow[] {
  const { claim, measured } = evaluated
  const { published } = claim
  if (published === undefined || published <= 0 || !(measured.value > 0)) return []
  const { min, max } = claim.band
  return [
    {
      evaluated,
      measured: divided(measured, published),
      min: clamp((min ?? 0) / published),
      max: clamp((max ?? Number.POSITIVE_INFINITY) / published),
    },
  ]
}

function divided({ value, low, high }: Measurement, by: number): Measurement {
  const ratio = clamp(value / by)
  return low === undefined || high === undefined
    ? { value: ratio }
    : { value: ratio, low: clamp(low / by), high: clamp(high / by) }
}

function clamp(ratio: number): number {
  return Math.min(MAX_RATIO, Math.max(MIN_RATIO, ratio))
}

/** Returns the values that the axis must cover, without the clamped ends of a band. */
function extent({ measured, min, max }: RatioRow): number[] {
  const ends = [min, max].filter((end) => end !== MIN_RATIO && end !== MAX_RATIO)
  return [measured.value, measured.low ?? measured.value, measured.high ?? measured.value, ...ends]
}

function describe({ evaluated, measured }: RatioRow): string {
  return `${evaluated.claim.id} ${formatNumber(measured.value)} (${evaluated.verdict})`
}

function drawRow({ evaluated, measured, min, max }: RatioRow, y: number, axis: Axis): Markup {
  const [from, to] = [axis.at(min), axis.at(max)]
  return html`<text class="row-label" x="${LABELS - 14}" y="${y + 4}" text-anchor="end">${verdictSign(evaluated.verdict)} ${truncate(evaluated.claim.id)}</text>
<rect class="band" x="${from}" y="${y - 8}" width="${Math.max(1, to - from)}" height="16"/><rect x="${from}" y="${y - 8}" width="${Math.max(1, to - from)}" height="16" fill="url(#hatch)"/>
<text class="row-value" x="${RIGHT + 14}" y="${y + 4}">${ratioText(measured.value)}</text>`
}

/** Formats a ratio, noting when it has been clamped. */
function ratioText(ratio: number): string {
  if (ratio === MIN_RATIO) return `× ${ratio} or less`
  if (ratio === MAX_RATIO) return `× ${ratio} or more`
  return `× ${formatNumber(Number(ratio.toPrecision(3)))}`
}

/** Truncates an id to fit the label column. */
function truncate(id: string): string {
  return id.length <= MAX_LABEL_LENGTH ? id : `${id.slice(0, MAX_LABEL_LENGTH - 1)}…`
}

const MAX_LABEL_LENGTH = 34
