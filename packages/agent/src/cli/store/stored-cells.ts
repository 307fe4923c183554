import type { StoredLine } from '../../index.ts'

/** A time of day may be of any day. */
export function dateAndTime(at: number): string {
  return new Date(at).toISOString()
}

/** A value in one line; bytes that are no text as base64 in brackets. */
export function valueCell({ text, payload }: Pick<StoredLine, 'text' | 'payload'>): string {
  return text ?? `(${payload})`
}
