import type { EvaluatedClaim } from '../evaluate-claims.ts'
import { formatBand, formatQuantity } from '../format-number.ts'
import { type Axis, axisFor } from './axis.ts'
import { html, type Markup } from './markup.ts'
import { axisTicks, diamond, measuredMark } from './marks.ts'
import { verdictClass } from './verdict-badge.ts'

const WIDTH = 460
const HEIGHT = 116
const LEFT = 16
const RIGHT = WIDTH - 16
const TOP = 28
const BOTTOM = 72
const MIDDLE = (TOP + BOTTOM) / 2
/** Labels within this distance of an edge are aligned toward the center. */
const EDGE = 60

/** Plots one claim on a number line: its band, the published value, and the measured value with its interval. */
export function claimPlot(evaluated: EvaluatedClaim, id: string): Markup {
  const { claim, measured, verdict } = evaluated
  const axis = axisFor(valuesOf(evaluated), LEFT, RIGHT)
  return html`<svg class="claim-plot ${verdictClass(verdict)}" viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-labelledby="${id}-t ${id}-d">
<title id="${id}-t">${claim.id}: ${verdict}</title>
<desc id="${id}-d">${describe(evaluated)}</desc>
${band(evaluated, axis)}
${axisTicks(axis, BOTTOM + 14, { from: LEFT, to: RIGHT })}
${claim.published === undefined ? undefined : publishedMark(axis.at(claim.published))}
${measuredMark(axis, measured, MIDDLE)}
${Number.isNaN(measured.value) ? undefined : label(axis.at(measured.value), BOTTOM + 10, 'measured', 'measured-text')}
</svg>`
}

function valuesOf({ claim, measured }: EvaluatedClaim): number[] {
  const { min, max } = claim.band
  const values = [measured.value, measured.low, measured.high, claim.published, min, max]
  return values.filter((value) => value !== undefined)
}

function describe({ claim, measured }: EvaluatedClaim): string {
  const published = claim.published === undefined ? '' : `, published ${formatQuantity(claim.published, claim.unit)}`
  return `measured ${formatQuantity(measured.value, claim.unit)}${published}, band ${formatBand(claim.band)}`
}

/** Draws the band. An unbounded side extends to the edge and has no end line. */
function band({ claim }: EvaluatedClaim, axis: Axis): Markup {
  const { min, max } = claim.band
  const from = min === undefined ? LEFT : axis.at(min)
  const to = max === undefined ? RIGHT : axis.at(max)
  const ends = [min, max].filter((end) => end !== undefined).map((end) => axis.at(end))
  return html`<rect class="band" x="${from}" y="${TOP}" width="${Math.max(1, to - from)}" height="${BOTTOM - TOP}"/><rect x="${from}" y="${TOP}" width="${Math.max(1, to - from)}" height="${BOTTOM - TOP}" fill="url(#hatch)"/>
${ends.map((x) => html`<line class="band-end" x1="${x}" x2="${x}" y1="${TOP}" y2="${BOTTOM}"/>`)}`
}

function publishedMark(x: number): Markup {
  return html`<line class="published" x1="${x}" x2="${x}" y1="${TOP - 4}" y2="${BOTTOM}"/>${diamond(x, TOP - 4)}
${label(x, TOP - 13, 'published', 'published-text')}`
}

function label(x: number, y: number, text: string, css: string): Markup {
  const anchor = x < LEFT + EDGE ? 'start' : x > RIGHT - EDGE ? 'end' : 'middle'
  return html`<text class="${css}" x="${x}" y="${y}" text-anchor="${anchor}">${text}</text>`
}
