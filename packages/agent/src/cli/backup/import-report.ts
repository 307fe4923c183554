import { plural } from 'hearsay-common'
import { createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import type { Totals } from './import-target.ts'
import { printCounts, type RestoreFlags } from './upload.ts'

/** Prints the totals of an import. @throws {CliError} If the map lacks a key that it should have. */
export function reportImport(totals: Totals, refused: number, flags: RestoreFlags): void {
  const { output } = createContext(flags)
  const { imported, deleted, skipped, superseded, uncertain } = totals
  const counts = { imported, deleted, skipped, refused }
  if (output.mode === 'json') output.json({ ...counts, superseded })
  printCounts(output, counts, flags)
  explainSkipped(totals, flags)
  const failures = [
    ...(uncertain > 0 ? [describeUncertain(uncertain)] : []),
    ...(refused > 0 ? [`${plural(refused, 'key')} could not be imported`] : []),
  ]
  if (failures.length > 0) throw new CliError(EXIT.partial, failures.join('; '))
}

/** Prints which of the application's changes have kept keys out of the map, and how to undo them. */
export function explainSkipped({ superseded, cleared, uncertain }: Totals, { overwrite }: RestoreFlags): void {
  const changed = superseded - cleared - uncertain
  const advice = overwrite === true ? '' : ': add --overwrite to copy them anyway, except sessions and one-time codes'
  if (changed > 0) printLine(`skipped ${plural(changed, 'key')} that the application has changed or deleted${advice}`)
  if (cleared > 0)
    printLine(
      `skipped ${plural(cleared, 'key')} that clear() has ended: add --overwrite and --force to copy them anyway`,
    )
}

/** Explains why the map has left out keys that it lacks. */
export function describeUncertain(count: number): string {
  const cause = 'that may be new or deleted, because the map has forgotten some deletions of imported keys'
  return `skipped ${plural(count, 'key')} ${cause}: add --force to copy them`
}

/** Prints a line on standard error, over the progress bar. */
export function printLine(line: string): void {
  process.stderr.write(`${process.stderr.isTTY ? '\r\u001b[K' : ''}${line}\n`)
}
