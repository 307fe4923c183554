import type { EntryLine } from '../../index.ts'

/** Formats a timestamp in ISO 8601. */
export function dateAndTime(at: number): string {
  return new Date(at).toISOString()
}

/** Returns a value as text, or as base64 in parentheses if it is not valid UTF-8. */
export function valueCell({ text, payload }: Pick<EntryLine, 'text' | 'payload'>): string {
  return text ?? `(${payload})`
}
