import { stripVTControlCharacters } from 'node:util'
import pc from 'picocolors'
import { type Output, terminalSize, wrapText } from 'hearsay-agent/internal'
import type { ExperimentRun, FinishedExperiment, EvaluatedClaim, Verdict } from '../../experiments/index.ts'
import { formatBand, formatInterval, formatQuantity } from '../../experiments/format-number.ts'
import { explain, type Explanation } from '../../experiments/explain.ts'
import { barChart } from './bar-chart.ts'
import { describeGroup, describeVerdict, groupClaims, KINDS, unitOf } from '../../experiments/group-claims.ts'

const HEADER = ['CLAIM', 'VERDICT', 'MEASURED', '95 % INTERVAL', 'CLAIMED', 'ACCEPTED']

const COLORS: Readonly<Record<Verdict, (text: string) => string>> = {
  passes: pc.green,
  fails: pc.red,
  met: pc.blue,
  missed: pc.yellow,
  'not comparable': pc.cyan,
  informative: pc.cyan,
}

/**
 * Prints the finished experiments: each one's question, answer and plot. A pipe gets one tab-separated row per claim
 * instead, and the explanations go to standard error.
 */
export function printResults(output: Output, run: ExperimentRun, hasClaims = false, width: number = textWidth()): void {
  for (const result of run.results) {
    if (result.outcome !== 'finished') continue
    const text = describe(result, run.scale, width)
    if (output.mode === 'tsv') {
      process.stderr.write(`${stripVTControlCharacters(text)}\n\n`)
      output.rows([], plainRows(result.experiment.id, result.claims))
      continue
    }
    output.line(text)
    if (hasClaims) printClaimGroups(output, result.claims, width)
    output.line('')
  }
}

/** Returns the number of columns at which to wrap text. */
export function textWidth(): number {
  return Math.min(100, terminalSize(process.stdout).columns)
}

/** Returns one row per claim, for output to a pipe. */
function plainRows(id: string, claims: readonly EvaluatedClaim[]): string[][] {
  return claims.map(({ claim, measured, verdict }) => [
    ...[id, claim.id, verdict],
    ...[measured.value, measured.low, measured.high].map(plain),
    ...[claim.published, claim.band.min, claim.band.max].map(plain),
    claim.unit ?? '',
    KINDS[claim.provenance],
  ])
}

function plain(value: number | undefined): string {
  return value === undefined ? '' : String(value)
}

function describe(result: FinishedExperiment, scale: number, width: number): string {
  const { id, source } = result.experiment
  return renderExplanation(explain(result, scale), `${id}, ${result.seconds.toFixed(1)} s. Source: ${source}`, width)
}

/** Renders the question, answer and plot of an experiment or a study, in at most `width` columns. */
export function renderExplanation({ question, paragraphs, plot }: Explanation, footer: string, width: number): string {
  const wrap = (text: string): string => wrapText(text, width).join('\n')
  return [
    pc.bold(wrap(question)),
    ...paragraphs.map(wrap),
    ...(plot === undefined ? [] : [barChart(plot, width).join('\n')]),
    pc.dim(wrap(footer)),
  ].join('\n\n')
}

/** Prints the claims, grouped by kind. Each has its verdict, its text, and the figures that exist for it. */
export function printClaimGroups(output: Output, claims: readonly EvaluatedClaim[], width: number = textWidth()): void {
  const indented = (text: string): string => `    ${wrapText(text, width - 4).join('\n    ')}`
  for (const group of groupClaims(claims)) {
    output.line(`\n${pc.bold(describeGroup(group))}`)
    for (const evaluated of group.claims) {
      const [, verdict = '', measured, interval, claimed, accepted] = row(evaluated, unitOf(evaluated.claim))
      const figures = [
        `measured ${measured}${interval && ` (95 % confidence: ${interval})`}`,
        claimed && `claimed ${claimed}`,
      ]
      const { text, informative } = evaluated.claim
      const result = indented(`${verdict}: ${[...figures.filter(Boolean), `accepted ${accepted}`].join('; ')}`)
      output.line(`  ${wrapText(text, width - 2).join('\n  ')}\n${result.replace(verdict, colored)}`)
      if (informative !== undefined) output.line(pc.dim(indented(informative)))
    }
  }
}

/** Prints a study's claims as one table with a header row. Used when the output goes to a pipe. */
export function printClaimRows(output: Output, study: string, claims: readonly EvaluatedClaim[]): void {
  const rows = claims.map((evaluated) => [study, ...row(evaluated), KINDS[evaluated.claim.provenance]])
  output.rows([], [['STUDY', ...HEADER, 'KIND'], ...rows])
}

/** Prints the totals of each kind of claim. They go to standard error if the output is a pipe, which gets only rows. */
export function printTotals(output: Output, claims: readonly EvaluatedClaim[]): void {
  for (const line of groupClaims(claims).map(describeGroup)) {
    if (output.mode === 'tsv') process.stderr.write(`${line}\n`)
    else output.line(line)
  }
}

function row(evaluated: EvaluatedClaim, unit = evaluated.claim.unit): string[] {
  const { claim, measured } = evaluated
  return [
    claim.id,
    describeVerdict(evaluated),
    formatQuantity(measured.value, unit),
    formatInterval(measured, unit),
    formatQuantity(claim.published, unit),
    formatBand(claim.band, unit),
  ]
}

function colored(verdict: string): string {
  return (COLORS[verdict.split(',')[0] as Verdict] ?? pc.white)(verdict)
}
