import { createRequire } from 'node:module'
import type CliTable from 'cli-table3'
import pc from 'picocolors'

const require = createRequire(import.meta.url)

/**
 * Formats a table without borders, with two spaces between columns. Cells may contain color codes. An empty header is
 * omitted.
 */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const Table = require('cli-table3') as typeof CliTable // on first use: piped and JSON output never need it
  const lines = new Table({
    chars: NO_BORDERS,
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 2 },
  })
  if (header.length > 0) lines.push(header.map((title) => pc.bold(title)))
  lines.push(...rows.map((row) => [...row]))
  return lines
    .toString()
    .split('\n')
    .map((line) => line.trimEnd())
    .join('\n')
}

const NO_BORDERS = {
  top: '',
  'top-mid': '',
  'top-left': '',
  'top-right': '',
  bottom: '',
  'bottom-mid': '',
  'bottom-left': '',
  'bottom-right': '',
  left: '',
  'left-mid': '',
  mid: '',
  'mid-mid': '',
  right: '',
  'right-mid': '',
  middle: '',
}
