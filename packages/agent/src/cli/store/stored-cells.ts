import type { EntryLine } from '../../index.ts'
import type { Output } from '../output/output.ts'

/** Formats a timestamp in ISO 8601. */
export function dateAndTime(at: number): string {
  return new Date(at).toISOString()
}

/** Returns a value as text, or as base64 in parentheses if it is not valid UTF-8. */
export function valueCell({ structured, text, payload }: Pick<EntryLine, 'structured' | 'text' | 'payload'>): string {
  return structured ?? text ?? `(${payload})`
}

/** Returns a table cell that shows who wrote the entry. The cell exists only in strict mode. */
export function writerCell({ writer }: Pick<EntryLine, 'writer'>, { mode }: Output): string[] {
  return writer === undefined ? [] : [mode === 'tsv' ? writer : `(by ${writer})`]
}
