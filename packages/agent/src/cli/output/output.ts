import { escapeForTerminal } from 'hearsay-common'
import { table } from './table.ts'

/** The output format: a table for terminals, tab-separated values for pipes, or JSON. */
export type OutputMode = 'human' | 'tsv' | 'json'

/** Writes a command's data to standard output in the selected format. */
export class Output {
  readonly mode: OutputMode
  readonly #write: (text: string) => void

  constructor(mode: OutputMode, write: (text: string) => void = (text) => process.stdout.write(text)) {
    this.mode = mode
    this.#write = write
  }

  /** Writes a value as one line of JSON. */
  json(value: unknown): void {
    this.#write(`${JSON.stringify(value)}\n`)
  }

  line(text: string): void {
    this.#write(`${text}\n`)
  }

  /** Writes one labeled value per line. */
  fields(values: Readonly<Record<string, string | number>>): void {
    this.rows(
      [],
      Object.entries(values).map(([label, value]) => [label, String(value)]),
    )
  }

  /**
   * Writes rows as a table with a header. In TSV mode, writes tab-separated rows and omits the header. Control
   * characters in cells are escaped.
   * @param style - Decorates cells, for example with colors. Applies to tables only.
   */
  rows(header: readonly string[], rows: readonly (readonly string[])[], style: CellStyle = plain): void {
    const safe = rows.map((row) => row.map((cell) => escapeForTerminal(cell ?? '')))
    if (this.mode === 'tsv') for (const row of safe) this.line(row.join('\t'))
    else
      this.line(
        table(
          header,
          safe.map((row) => row.map((text, column) => style(column, text))),
        ),
      )
  }
}

/** Decorates a table cell for display on a terminal. */
export type CellStyle = (column: number, text: string) => string

function plain(_column: number, text: string): string {
  return text
}

/** Selects the output format: JSON if requested, a table for a terminal, and otherwise tab-separated values. */
export function outputMode(isJson: boolean, isTerminal: boolean = process.stdout.isTTY): OutputMode {
  if (isJson) return 'json'
  return isTerminal ? 'human' : 'tsv'
}
