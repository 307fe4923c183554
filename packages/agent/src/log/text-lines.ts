import { escapeForTerminal } from 'hearsay-common'

/** Fields that are printed in fixed positions. */
const FIXED_FIELDS = new Set(['time', 'level', 'msg'])

/** Converts one of pino's JSON lines to text: time, level, message, then `key=value` fields. */
export function toTextLine(json: string): string {
  const entry = JSON.parse(json) as Readonly<Record<string, unknown>>
  const level = String(entry['level']).toUpperCase().padEnd(5)
  return `${String(entry['time'])} ${level} ${formatMessage(String(entry['msg']), entry)}\n`
}

/** Formats a message and its fields, and escapes control characters. Example: `member joined member=web-1`. */
export function formatMessage(message: string, fields: object): string {
  const rest = Object.entries(fields).filter(([key]) => !FIXED_FIELDS.has(key))
  const shown = rest.filter(([key, value]) => key !== 'message' || value !== message) // a warning has its text twice
  return escapeForTerminal(message) + shown.map(([key, value]) => ` ${key}=${quoted(value)}`).join('')
}

/** Formats a value, quoting it if it contains spaces or special characters. */
function quoted(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value)
  return /^[\w.:[\]/+-]+$/.test(text) ? text : JSON.stringify(escapeForTerminal(text))
}
