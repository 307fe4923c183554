import { formatInterval, formatNumber } from '../experiments/format-number.ts'
import { html } from '../experiments/report/markup.ts'
import { claimSections, figureSection, page, parameterList, table } from '../experiments/report/sections.ts'
import { totalTiles } from '../experiments/report/verdict-badge.ts'
import { compareWithReport, explainStudy } from './explain-study.ts'
import { describeRun, type StudyRun } from './run-study.ts'
import type { Study } from './study.ts'

/** Renders a run of a study as an HTML page. */
export function studyPage(study: Study, run: StudyRun): string {
  const measurements = Object.entries(run.measurements).map(([name, measured]) => [
    name,
    formatNumber(measured.value),
    formatInterval(measured),
  ])
  return page(
    `hearsay: ${study.name}, seed ${run.seed}`,
    html`<header><h1>${study.title}</h1>
<p>hearsay case study <code>${study.name}</code> · ${describeRun(run).join(' ')}</p>
<p>This is a simplified model. It says nothing about what a company runs.</p>
${totalTiles(run.claims)}</header>
<main><section><h2>${study.question}</h2>
${explainStudy(study, run).paragraphs.map((sentence) => html`<p class="answer">${sentence}</p>`)}
${parameterList(run.parameters)}
${run.figures.map((figure) => figureSection(figure, run.measurements))}</section>
<section><h2>Claims</h2>${compareWithReport(study, run).map((text) => html`<p>${text}</p>`)}
${claimSections(run.claims)}</section>
<section><h2>All measurements</h2>${table('claims', ['Name', 'Value', '95 % interval'], measurements)}</section></main>`,
  )
}
