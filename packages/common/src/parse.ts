// The parsers of what people type. Flags, environment variables and files share them.

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
}
const TERM = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h)/gy
/** The longest duration that Go can represent, in milliseconds. Go stores durations as int64 nanoseconds. */
const MAX_MS = 9_223_372_036_854

/**
 * Parses a duration in exactly Go's format, such as `1m30s` or `-1.5h`, to milliseconds. Returns undefined for other
 * text. Consul's HTTP API needs this format; for what people type, use {@link parseDuration}.
 */
export function parseGoDuration(text: string): number | undefined {
  const unsigned = text.replace(/^[+-]/, '')
  if (unsigned === '0') return 0
  let ms = 0
  let length = 0
  for (const [term, amount, unit = ''] of unsigned.matchAll(TERM)) {
    ms += Number(amount) * (UNIT_MS[unit] ?? 0)
    length += term.length
  }
  if (length === 0 || length < unsigned.length || ms > MAX_MS) return undefined
  return text.startsWith('-') ? -ms : ms
}

/** The unit in which {@link parseDuration} returns its result. It is also the unit of a bare number. */
export type DurationUnit = 'ms' | 's'

/** Parses a duration such as `500ms`, `2 s` or `1m30s`, or a bare number. Returns undefined for any other text. */
export function parseDuration(text: string, unit: DurationUnit): number | undefined {
  if (text.trim() !== '' && Number.isFinite(Number(text))) return Number(text)
  const ms = parseGoDuration(text.trim().replaceAll(/ (?=[a-z])|(?<=[a-z]) /g, ''))
  // 1.1s is 1100 ms, not 1100.0000000000002.
  return ms === undefined ? undefined : Number((unit === 's' ? ms / 1000 : ms).toPrecision(15))
}

/** Parses true, yes, on or 1, their opposites, and Go's t and f, in any case. Returns undefined for any other text. */
export function parseBoolean(text: string): boolean | undefined {
  if (/^(?:true|t|yes|on|1)$/i.test(text.trim())) return true
  return /^(?:false|f|no|off|0)$/i.test(text.trim()) ? false : undefined
}

/**
 * Splits a list at commas and whitespace, and removes the quotes around the list or its items.
 * @param separator - For items that may contain spaces, pass `','`.
 */
export function splitList(text: string, separator: RegExp | string = /[\s,]/): string[] {
  return unquote(text)
    .split(separator)
    .map(unquote)
    .filter((item) => item !== '')
}

/** Trims a value, and removes the quotes around it. Docker's `--env-file` keeps such quotes, unlike a shell. */
export function unquote(text: string): string {
  return text.trim().replace(/^"([^"]*)"$|^'([^']*)'$/, '$1$2')
}

/** Removes the `#` comments of a file with keys. A comment starts a line, or follows whitespace. */
export function withoutComments(text: string): string {
  return text.replaceAll(/(?<!\S)#.*/g, '').trim()
}

/** Returns the secret in a token file. It may contain `#`, so only whole lines are comments, and never the only one. */
export function parseSecret(text: string): string {
  return /[\r\n]/.test(text.trim()) ? text.replaceAll(/^[ \t]*#.*/gm, '').trim() : text.trim()
}

/** How deeply the lists and maps of a user's file may be nested. */
export const MAX_FILE_NESTING = 64

/** The problem of a file that exceeds {@link MAX_FILE_NESTING}. */
export const NESTED_TOO_DEEPLY: string = `lists and maps are nested more than ${MAX_FILE_NESTING} levels deep`

/** Replaces a parsed value. `source` is the text of a primitive, which keeps every digit of a number. */
export type JsonReviver = (key: string, value: unknown, context: { readonly source?: string }) => unknown

/** Like `JSON.parse()`, but rejects a nesting that would overflow the stack of its caller. @throws {SyntaxError} */
export function parseJson(text: string, reviver?: JsonReviver): unknown {
  let depth = 0
  let isInString = false
  for (let i = 0; i < text.length; i++) {
    const char = text[i]
    if (char === '"') isInString = !isInString
    else if (char === '\\') i++
    else if (isInString) continue
    else if (char === ']' || char === '}') depth--
    else if ((char === '[' || char === '{') && ++depth > MAX_FILE_NESTING) throw new SyntaxError(NESTED_TOO_DEEPLY)
  }
  return JSON.parse(text, reviver as Parameters<typeof JSON.parse>[1])
}
