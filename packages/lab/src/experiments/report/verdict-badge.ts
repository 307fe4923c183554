import type { Verdict } from '../evaluate-claims.ts'
import { html, type Markup } from './markup.ts'

/** The symbol and CSS class of a verdict. Color is never the only indicator. */
interface VerdictStyle {
  readonly sign: string
  readonly css: string
}

const VERDICT_STYLES: Readonly<Record<Verdict | 'failed', VerdictStyle>> = {
  passes: { sign: '✓', css: 'passes' },
  fails: { sign: '✕', css: 'fails' },
  'unverified figure': { sign: '?', css: 'open' },
  informative: { sign: 'i', css: 'open' },
  failed: { sign: '!', css: 'fails' },
}

/** Renders a verdict as a badge with a symbol and text. */
export function verdictBadge(verdict: Verdict): Markup {
  const { sign, css } = VERDICT_STYLES[verdict]
  return html`<span class="badge ${css}"><span aria-hidden="true">${sign}</span> ${verdict}</span>`
}

/** Renders a summary tile with a count. */
export function countTile(count: number, verdict: Verdict | 'failed', text: string): Markup {
  const { sign, css } = VERDICT_STYLES[verdict]
  return html`<li class="tile ${count === 0 ? 'none' : css}"><b>${count}</b><span><span aria-hidden="true">${sign}</span> ${text}</span></li>`
}

/** Returns the CSS class that colors a claim's marks. */
export function verdictClass(verdict: Verdict): string {
  return VERDICT_STYLES[verdict].css
}

/** Returns the one-character symbol of a verdict. */
export function verdictSign(verdict: Verdict): string {
  return VERDICT_STYLES[verdict].sign
}
