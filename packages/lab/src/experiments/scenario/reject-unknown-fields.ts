import { formatValue, nearest } from 'hearsay-common'

/** Error messages truncate an unknown name to this many characters. */
const MAX_SHOWN = 80

/**
 * Rejects unknown fields.
 *
 * @param path - The path of the object. Omit it for the top level.
 * @throws RangeError whose message starts with the field's path.
 */
export function rejectUnknownFields(input: object, known: readonly string[], path?: string): void {
  const unknown = Object.keys(input)
    .find((key) => !known.includes(key))
    ?.slice(0, MAX_SHOWN)
  if (unknown === undefined) return
  const field = path === undefined ? unknown : `${path}.${unknown}`
  const guess = nearest(unknown, known)
  const hint = guess === undefined ? '.' : `; did you mean ${guess}?`
  throw new RangeError(`${field}: unknown field${hint} Valid fields: ${known.join(', ')}`)
}

/** Returns `value` if it is one of `known`. @throws RangeError whose message starts with the field's path */
export function oneOf<T extends string>(value: unknown, known: readonly T[], field: string): T {
  if (known.includes(value as T)) return value as T
  const guess = nearest(typeof value === 'string' ? value.slice(0, MAX_SHOWN) : '', known)
  const hint = guess === undefined ? '' : `; did you mean ${guess}?`
  throw new RangeError(`${field}: ${formatValue(value)} is not one of ${known.join(', ')}${hint}`)
}
