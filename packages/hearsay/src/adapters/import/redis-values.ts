import { Buffer } from 'node:buffer'
import { usesOf } from '../../features/sharded-map/index.ts'
import type { ImportedEntry, RedisValue } from './format.ts'

const INTEGER = /^-?\d+$/
const DECIMAL = /^-?\d+\.\d+$/
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Why a value of over 1 MiB is refused. */
export const TOO_LARGE = 'its value is too large for a map, whose limit is 1 MiB'

/** Converts a string, or each element of a hash, a list or a set, which become an object, an array and a `Set`. */
export function convertElements(value: RedisValue, convert: (bytes: Uint8Array) => unknown): unknown {
  if (!('items' in value)) return convert(bytesOf(value))
  const { type, items } = value
  if (type === 'list') return items.map(convert)
  if (type === 'set') {
    // Redis returns the members in any order, which would look like a change.
    const members = new Set(items.toSorted((a, b) => Buffer.compare(a, b)).map(convert))
    if (members.size < items.length) throw new Error('two of its members would become the same: use --as text')
    return members
  }
  const fields = items.flatMap((item, i) => (i % 2 === 0 ? [[item, items[i + 1] as Uint8Array] as const] : []))
  fields.sort(([a], [b]) => Buffer.compare(a, b))
  return Object.fromEntries(
    fields.map(([field, item]) => [attempt(() => UTF8.decode(field), 'a field is not UTF-8'), convert(item)]),
  )
}

/** Returns the text of a string. */
export function textOf(value: RedisValue): string {
  return toText(bytesOf(value))
}

/** Decodes UTF-8. */
export function toText(bytes: Uint8Array): string {
  return attempt(() => UTF8.decode(bytes), 'its value is not UTF-8')
}

/** Parses the result of `INCR` or `INCRBYFLOAT`. */
export function toNumber(text: string): number {
  const number = Number(text)
  if (INTEGER.test(text) ? Number.isSafeInteger(number) : DECIMAL.test(text) && Number.isFinite(number)) return number
  throw new Error(INTEGER.test(text) ? 'JavaScript would round its number' : 'its value is not a number')
}

/** Parses JSON. It refuses a number that JavaScript would change, such as a 64-bit id. */
export function toJson(text: string): unknown {
  let isExact = true
  const check = (_key: string, value: unknown, context?: { source?: string }): unknown => {
    const isInteger = typeof value === 'number' && INTEGER.test(context?.source ?? '')
    isExact &&= typeof value !== 'number' || (isInteger ? Number.isSafeInteger(value) : Number.isFinite(value))
    return value
  }
  const value: unknown = attempt(() => JSON.parse(text, check) as unknown, 'its value is not JSON')
  if (isExact) return value
  throw new Error('its JSON has a number that JavaScript would round')
}

/** Returns whether a text is the count of a rate limiter. */
export function isCount(text: string): boolean {
  return /^-?\d{1,15}$/.test(text)
}

/** Returns the entry for the count of a rate limiter. A count without a window is a ban for good, which is never evicted. */
export function countEntry(value: RedisValue, expiresAt: number): ImportedEntry {
  const text = textOf(value)
  if (!isCount(text)) throw new Error('its value is not a count')
  const count = Number(text)
  return {
    class: expiresAt < Infinity ? 'count' : 'own',
    value: count,
    expiresAt,
    uses: usesOf({ value: count, isBlocked: false }),
  }
}

/** Replaces the error, whose message may quote the value. */
export function attempt<T>(action: () => T, problem: string): T {
  try {
    return action()
  } catch {
    throw new Error(problem)
  }
}

function bytesOf(value: RedisValue): Uint8Array {
  if (value.type === 'string') return value.bytes
  if (value.type === 'large') throw new Error(TOO_LARGE)
  const type = value.type === 'other' ? value.name : value.type
  const isPlain = ['hash', 'list', 'set'].includes(type)
  throw new Error(`it is a ${type}, ${isPlain ? 'but this library writes only strings' : 'which a map cannot hold'}`)
}
