import type { EvaluatedClaim, Verdict } from '../evaluate-claims.ts'
import { describeVerdict } from '../group-claims.ts'
import { html, type Markup } from './markup.ts'

/** The symbol and CSS class of each verdict. Color is never the only indicator. */
const STYLES: Readonly<Record<Verdict | 'failed', { readonly sign: string; readonly css: string }>> = {
  passes: { sign: '✓', css: 'passes' },
  fails: { sign: '✕', css: 'fails' },
  met: { sign: '=', css: 'open' },
  missed: { sign: '≠', css: 'open' },
  'not comparable': { sign: '?', css: 'open' },
  informative: { sign: 'i', css: 'open' },
  failed: { sign: '!', css: 'fails' },
}

/** Renders a verdict as a badge with a symbol and text. */
export function verdictBadge(evaluated: EvaluatedClaim): Markup {
  const { sign, css } = STYLES[evaluated.verdict]
  return html`<span class="badge ${css}"><span aria-hidden="true">${sign}</span> ${describeVerdict(evaluated)}</span>`
}

/** Renders the claim count for each verdict, and the number of runs that threw an error. */
export function verdictTiles(claims: readonly EvaluatedClaim[], errors = 0): Markup {
  const count = (expected: Verdict): number => claims.filter(({ verdict }) => verdict === expected).length
  return html`<ul class="tiles">${[
    tile(count('passes'), 'passes', 'claims pass'),
    tile(count('fails'), 'fails', 'fail'),
    tile(count('met'), 'met', 'figures met'),
    tile(count('missed'), 'missed', 'missed'),
    tile(count('not comparable'), 'not comparable', 'not comparable'),
    tile(count('informative'), 'informative', 'informative'),
    errors === 0 ? undefined : tile(errors, 'failed', 'errors'),
  ]}</ul>`
}

function tile(count: number, verdict: Verdict | 'failed', text: string): Markup {
  const { sign, css } = STYLES[verdict]
  return html`<li class="tile ${count === 0 ? 'none' : css}"><b>${count}</b><span><span aria-hidden="true">${sign}</span> ${text}</span></li>`
}
