import pc from 'picocolors'
import { CliError, EXIT, Output, outputMode, terminalSize, wrapText } from 'hearsay-agent/internal'
import { ledger } from '../../experiments/claims/ledger.ts'
import type { LedgerEntry, LedgerVerdict, CheckResult } from '../../experiments/claims/ledger-entry.ts'
import { ledgerSections } from '../../experiments/claims/ledger-sections.ts'
import { formatNumber } from '../../experiments/format-number.ts'
import type { ClaimsOptions } from './command-options.ts'

/** An entry of the claims ledger. It includes the result of the entry's check if `--check` was given. */
interface CheckedEntry {
  readonly entry: LedgerEntry
  readonly result: CheckResult | undefined
}

/** Prints the claims ledger. @throws CliError if a check contradicts the recorded verdict */
export function printClaims({ section, check = false, seed, json = false }: ClaimsOptions): void {
  const chosen = ledger.filter((entry) => section === undefined || entry.section === section)
  const all = chosen.map((entry) => ({ entry, result: check ? entry.run?.run(seed) : undefined }))
  const output = new Output(outputMode(json))
  if (output.mode === 'human') output.line(`${wrapText(INTRODUCTION, textWidth()).join('\n')}\n`)
  if (output.mode === 'json')
    output.json({ schema: 1, sections: ledgerSections, totals: totalsOf(chosen), entries: all.map(entryJson) })
  else if (output.mode === 'tsv') output.rows([], all.map(plainRow))
  else for (const checked of all) printHuman(output, checked)
  if (output.mode !== 'json') {
    const totals = Object.entries(totalsOf(chosen)).map(([verdict, count]) => `${count} ${verdict}`)
    const line = `${chosen.length} statements of the source document: ${totals.join(', ')}\n`
    process[output.mode === 'tsv' ? 'stderr' : 'stdout'].write(line) // a pipe receives only rows
  }
  const contradicted = all.filter(({ entry, result }) => result !== undefined && result.verdict !== entry.verdict)
  if (contradicted.length === 0) return
  const ids = contradicted.map(({ entry }) => entry.id).join(', ')
  throw new CliError(EXIT.failed, `the checks contradict the recorded verdicts of ${ids}`)
}

function totalsOf(entries: readonly LedgerEntry[]): Record<string, number> {
  const count = (expected: string): number => entries.filter(({ verdict }) => verdict === expected).length
  return Object.fromEntries(Object.keys(COLORS).map((verdict) => [verdict, count(verdict)]))
}

function entryJson({ entry, result }: CheckedEntry): object {
  const { run, ...plain } = entry
  return { ...plain, ...(run === undefined ? {} : { run: { message: run.description, ...result } }) }
}

function plainRow({ entry, result }: CheckedEntry): string[] {
  const { id, line, verdict, method, provenance, statement, reason } = entry
  return [
    id,
    String(line),
    verdict,
    method,
    provenance,
    statement,
    reason,
    ...(result === undefined ? [] : [figures(result).join('; ')]),
  ]
}

function printHuman(output: Output, { entry, result }: CheckedEntry): void {
  const { id, verdict, method, provenance, statement, reason, sources = [], experiment, study, run } = entry
  const basis = verdict === 'unverifiable' ? method : `${method}; ${BASES[provenance]}`
  output.line(`${pc.bold(id.padEnd(ID_WIDTH))} ${COLORS[verdict](verdict)}  ${pc.dim(basis)}`)
  for (const line of wrapText(statement, textWidth())) output.line(INDENT + line)
  for (const line of wrapText(`→ ${reason}`, textWidth())) output.line(INDENT + line)
  for (const source of sources) output.line(INDENT + pc.dim(source))
  if (experiment !== undefined) output.line(INDENT + pc.dim(`hearsay-lab experiment run ${experiment}`))
  if (study !== undefined) output.line(INDENT + pc.dim(`hearsay-lab study run ${study.name}  (claim ${study.claim})`))
  if (result !== undefined) printCheck(output, run?.description ?? '', result)
  output.line('')
}

function printCheck(output: Output, message: string, result: CheckResult): void {
  for (const line of wrapText(message, textWidth())) output.line(INDENT + pc.dim(line))
  for (const figure of figures(result)) output.line(`${INDENT}  ${figure}`)
}

function figures({ figures: all }: CheckResult): string[] {
  return Object.entries(all).map(([name, { value }]) => `${name}: ${formatNumber(value)}`)
}

function textWidth(): number {
  return Math.min(100, terminalSize(process.stdout).columns) - INDENT.length
}

const INTRODUCTION =
  'This ledger assesses the source document, an overview of gossip protocols from which hearsay started. The document cites no sources, and is not distributed with hearsay. Each entry restates one of its claims, and gives the reason for our verdict after the arrow.'
const ID_WIDTH = 8
const INDENT = '  '

const BASES = {
  source: 'from the source',
  formula: 'from a formula',
  pilot: 'measured',
  memory: 'from memory',
  guarantee: 'guaranteed',
  unsourced: 'no source',
} as const

const COLORS: Readonly<Record<LedgerVerdict, (text: string) => string>> = {
  right: pc.green,
  plausible: pc.cyan,
  dubious: pc.yellow,
  wrong: pc.red,
  unverifiable: pc.magenta,
}
