import type { Measurement } from '../experiment.ts'
import { formatRounded } from '../format-number.ts'
import type { Axis } from './axis.ts'
import { html, type Markup } from './markup.ts'

/** Draws a horizontal axis with ticks and labels. */
export function axisTicks(axis: Axis, y: number, { from, to }: { readonly from: number; readonly to: number }): Markup {
  const ticks = axis.ticks.map((tick) => {
    const x = axis.at(tick)
    return html`<line class="axis" x1="${x}" x2="${x}" y1="${y}" y2="${y + 5}"/><text class="tick" x="${x}" y="${y + 19}" text-anchor="middle">${formatRounded(tick)}</text>`
  })
  return html`<line class="axis" x1="${from}" x2="${to}" y1="${y}" y2="${y}"/>${ticks}`
}

/** Draws the diamond that marks a published value. */
export function diamond(x: number, y: number): Markup {
  return html`<path class="published-mark" d="M${x} ${y - 6}l5 6l-5 6l-5-6z"/>`
}

/** Draws a measured value as a dot with an error bar. Returns `undefined` for NaN. */
export function measuredMark(axis: Axis, { value, low, high }: Measurement, y: number): Markup | undefined {
  if (Number.isNaN(value)) return undefined
  const disc = html`<circle class="measured-mark" cx="${axis.at(value)}" cy="${y}" r="5.5"/>`
  if (low === undefined || high === undefined || Number.isNaN(low + high)) return disc
  const [from, to] = [axis.at(low), axis.at(high)]
  return html`<path class="interval" d="M${from} ${y - 7}v14M${from} ${y}H${to}M${to} ${y - 7}v14"/>${disc}`
}
