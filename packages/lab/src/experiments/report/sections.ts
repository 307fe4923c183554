import type { EvaluatedClaim } from '../evaluate-claims.ts'
import type { Measurements } from '../experiment.ts'
import { type Figure, measurementOf } from '../figure.ts'
import { formatBand, formatInterval, formatNumber, formatQuantity } from '../format-number.ts'
import { groupClaims, unitOf } from '../group-claims.ts'
import { figureChart, PHONE_WIDTH, ratioChart } from './charts.ts'
import { html, Markup, type TemplateValue } from './markup.ts'
import { STYLE } from './style.ts'
import { verdictBadge } from './verdict-badge.ts'

/** Renders a self-contained HTML page. Its content security policy forbids scripts and external resources. */
export function page(title: string, body: Markup): string {
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'">
<title>${title}</title>
<style>${new Markup(STYLE)}</style>
</head>
<body>
${body}
</body>
</html>
`.text
}

/** Renders the parameters of a run. */
export function parameterList(parameters: Readonly<Record<string, number | string>>): Markup {
  const items = Object.entries(parameters).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)
  return html`<dl class="setup">${items}</dl>`
}

/** Renders a figure beside a table of its values. */
export function figureSection(figure: Figure, measurements: Measurements): Markup {
  const { title, xLabel, yLabel, series } = figure
  const rows = [...new Set(series.flatMap(({ points }) => points.map(({ x }) => x)))]
    .toSorted((a, b) => (typeof a === 'number' && typeof b === 'number' ? a - b : 0))
    .map((x) => {
      const cells = series.map(({ points }) => {
        const point = points.find((candidate) => candidate.x === x)
        const measured = point && measurementOf(point, measurements)
        return measured && html`<span title="${formatInterval(measured)}">${formatNumber(measured.value)}</span>`
      })
      return [typeof x === 'number' ? formatNumber(x) : x, ...cells]
    })
  const labels = series.map(({ label }) => label)
  const description = `${title}. ${yLabel && `${yLabel} against ${xLabel}: `}${labels.join('; ')}. The table has the numbers.`
  const charts = figureChart(figure, measurements) + figureChart(figure, measurements, PHONE_WIDTH)
  return html`<figure class="beside">${image(charts, description)}
<div class="scroll" role="region" tabindex="0" aria-label="${title}, as a table">${table('numbers', [xLabel || 'Case', ...labels], rows)}</div></figure>`
}

/** Renders claims, grouped by their kind. */
export function claimSections(claims: readonly EvaluatedClaim[]): Markup[] {
  return groupClaims(claims).map(({ title, explanation, claims: group }) => {
    const header = ['Claim', 'Claimed', 'Accepted', 'Measured', 'Result']
    const chart = ratioChart(group)
    const description =
      'Measured divided by claimed value, with the accepted range as a band. The table has the numbers.'
    return html`<h3>${title}</h3><p class="quiet">${explanation}</p>
${chart && image(chart, description)}<div class="wide">${table('claims', header, group.map(claimRow))}</div>`
  })
}

/** Renders a table whose first column holds the row headers. A column without any value is omitted. */
export function table(css: string, titles: readonly string[], all: readonly (readonly TemplateValue[])[]): Markup {
  const isUsed = (_: unknown, column: number): boolean => all.some((row) => (row[column] ?? '') !== '')
  const header = titles.filter(isUsed)
  const rows = all.map((row) => row.filter(isUsed))
  const body = rows.map(
    ([first, ...cells]) =>
      html`<tr><th scope="row">${first}</th>${cells.map((cell, i) => html`<td data-title="${header[i + 1]}">${cell}</td>`)}</tr>`,
  )
  return html`<table class="${css}"><thead><tr>${header.map((name) => html`<th scope="col">${name}</th>`)}</tr></thead><tbody>${body}</tbody></table>`
}

function claimRow(evaluated: EvaluatedClaim): TemplateValue[] {
  const { claim, measured } = evaluated
  const unit = unitOf(claim)
  const note = (text: string | undefined): Markup | undefined => (text ? html`<p class="quiet">${text}</p>` : undefined)
  const interval = formatInterval(measured, unit)
  return [
    html`<p title="${claim.id}">${claim.text}</p>${note(claim.informative)}`,
    formatQuantity(claim.published, unit),
    formatBand(claim.band, unit),
    html`${formatQuantity(measured.value, unit)}${note(interval && `95 % confidence: ${interval}`)}${note(measured.n === undefined ? '' : `n = ${measured.n}`)}`,
    verdictBadge(evaluated),
  ]
}

function image(svg: string, description: string): Markup {
  const inline = new Markup(svg.replace(/ xmlns(?::xlink)?="[^"]*"/g, ''))
  return html`<div class="chart" role="img" aria-label="${description}">${inline}</div>`
}
