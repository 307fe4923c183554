import { explain } from '../explain.ts'
import { claimsOf, type ExperimentResult, type ExperimentRun, type FinishedExperiment } from '../run.ts'
import { html, type Markup } from './markup.ts'
import { claimSections, figureSection, page, parameterList, table } from './sections.ts'
import { totalBadges, totalTiles } from './verdict-badge.ts'

/**
 * Renders a run of experiments as an HTML page.
 *
 * @param at - The time of the run.
 */
export function reportPage(run: ExperimentRun, at: Date): string {
  const { results } = run
  const contents = results.map((result, index) => {
    const { id, title } = result.experiment
    return [html`<a href="#e${index}">${id}</a>`, title, outcome(result)]
  })
  const overview = html`${totalTiles(claimsOf(run), results.filter((result) => result.outcome === 'failed').length)}
${table('contents', ['Experiment', 'Title', 'Outcome'], contents)}`
  return page(
    `hearsay: experiments, seed ${run.seed}`,
    html`<header><h1>Experiments on gossip protocols</h1>
<p>hearsay experiments · ${at.toISOString().slice(0, 16).replace('T', ' ')} UTC · seed ${run.seed} · ${run.runs === 1 ? '' : `${run.runs} runs of each · `}${run.seconds.toFixed(1)} s</p>
${warnings(run)}
${results.length === 1 && results[0]?.outcome === 'finished' ? '' : overview}</header>
<main>${results.map((result, index) => section(result, `e${index}`, run.scale))}</main>`,
  )
}

function warnings({ isCancelled, scale }: ExperimentRun): Markup[] {
  const cancelled = html`<p class="warning">This run was cancelled: only the finished experiments are shown.</p>`
  const small = html`<p class="warning">Run at scale ${scale}. The bands assume scale 1, so verdicts may be due to random variation.</p>`
  return [...(isCancelled ? [cancelled] : []), ...(scale < 1 ? [small] : [])]
}

/** Renders an experiment's totals, or its error. */
function outcome(result: ExperimentResult): Markup {
  if (result.outcome === 'failed') return html`<span class="badge fails"><span aria-hidden="true">!</span> error</span>`
  return html`${totalBadges(result.claims)}`
}

function section(result: ExperimentResult, id: string, scale: number): Markup {
  const { experiment, seconds } = result
  return html`<section id="${id}" aria-labelledby="${id}-h">
<h2 id="${id}-h">${experiment.title}</h2>
<p class="source"><code>${experiment.id}</code> · ${experiment.source} · ${seconds.toFixed(1)} s</p>
${result.outcome === 'failed' ? html`<p class="warning">The experiment failed: ${result.error}</p>` : findings(result, scale)}
</section>`
}

function findings(result: FinishedExperiment, scale: number): Markup {
  const { experiment, claims, measurements } = result
  const { question, paragraphs, plot } = explain(result, scale)
  const figures = [...(plot === undefined ? [] : [plot]), ...(experiment.figures ?? [])]
  return html`<p class="answer"><strong>${question}</strong></p>${paragraphs.map((text) => html`<p class="answer">${text}</p>`)}
${parameterList(experiment.parameters)}
${figures.map((figure) => figureSection(figure, measurements))}${claimSections(claims)}`
}
