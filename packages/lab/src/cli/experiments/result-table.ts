import pc from 'picocolors'
import type { Output } from 'hearsay-agent/internal'
import type { ExperimentRun, FinishedExperiment, EvaluatedClaim, Verdict } from '../../experiments/index.ts'
import { formatBand, formatInterval, formatQuantity } from '../../experiments/format-number.ts'

const HEADER = ['CLAIM', 'PUBLISHED', 'ACCEPTED', 'MEASURED', '95 % INTERVAL', 'VERDICT']
const VERDICT_COLUMN = 5

const COLORS: Readonly<Record<Verdict, (text: string) => string>> = {
  passes: pc.green,
  fails: pc.red,
  'unverified figure': pc.yellow,
  informative: pc.cyan,
}

/**
 * Prints the finished experiments: one table per experiment on a terminal, otherwise one tab-separated row per claim.
 */
export function printResults(output: Output, run: ExperimentRun): void {
  const finished = run.results.filter((result) => result.outcome === 'finished')
  if (output.mode === 'tsv') return output.rows([], finished.flatMap(plainRows))
  for (const result of finished) printHuman(output, result)
}

function plainRows({ experiment, claims }: FinishedExperiment): string[][] {
  return claims.map(({ claim, measured, verdict }) => [
    ...[experiment.id, claim.id, verdict],
    ...[measured.value, measured.low, measured.high].map(plain),
    ...[claim.published, claim.band.min, claim.band.max].map(plain),
    claim.unit ?? '',
  ])
}

function plain(value: number | undefined): string {
  return value === undefined ? '' : String(value)
}

function printHuman(output: Output, { experiment, claims, seconds }: FinishedExperiment): void {
  output.line(`${pc.bold(experiment.id)}  ${experiment.title} ${pc.dim(`(${seconds.toFixed(1)} s)`)}`)
  output.line(pc.dim(experiment.source))
  output.rows(HEADER, claims.map(row), (column, text) => (column === VERDICT_COLUMN ? colored(text) : text))
  for (const { claim } of claims.filter(({ verdict }) => verdict === 'fails')) {
    output.line(`${pc.red('fails')} ${claim.id}: ${claim.text}`)
  }
  output.line('')
}

function row({ claim, measured, verdict }: EvaluatedClaim): string[] {
  return [
    claim.id,
    formatQuantity(claim.published, claim.unit),
    formatBand(claim.band),
    formatQuantity(measured.value, claim.unit),
    formatInterval(measured),
    verdict,
  ]
}

function colored(verdict: string): string {
  return (COLORS[verdict as Verdict] ?? pc.white)(verdict)
}
