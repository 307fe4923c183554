import { HearsayError, isUint8Array } from 'hearsay-common'
import { isThenable } from 'hearsay-common/io'
import type { Codec } from '../../plugin-api/codec.ts'
import { decodeStructured, encodeExact, encodeStructured } from '../../plugin-api/structured-codec.ts'

/** The first byte of an encoded table. The structured codec has no type with this tag. */
const TABLE = 0xff
/** The maximum number of values in a table. A `toJSON()` or a getter can create new objects for ever. */
const MAX_VALUES = 1_000_000
/** The maximum number of getters on a path from the payload, because a getter such as `nextDay` never ends. */
const MAX_GETTER_DEPTH = 3

/**
 * One value of a payload. A container refers to its items by their row numbers, so that entities can refer to each
 * other. The items of a map or an object alternate between key and value.
 */
type Row =
  | readonly [kind: 'value', value: unknown]
  | readonly [kind: 'array' | 'set' | 'map' | 'object' | 'error', items: readonly number[]]

/**
 * The default codec of `HearsayPubSub`. It takes any value, as `PubSub` does. A value that the structured codec
 * preserves is encoded with that codec. Of any other value, it keeps the data that a resolver can read.
 */
export const PAYLOAD_CODEC: Codec<unknown> = {
  encode(payload) {
    try {
      return encodeExact(payload)
    } catch {
      const table = encodeStructured(toRows(payload))
      const bytes = new Uint8Array(1 + table.length).fill(TABLE, 0, 1)
      bytes.set(table, 1)
      return bytes
    }
  },
  decode: (bytes) =>
    bytes[0] === TABLE ? fromRows(decodeStructured(bytes.subarray(1)) as Row[]) : decodeStructured(bytes),
}

function toRows(payload: unknown): Row[] {
  const queue: (readonly [value: unknown, getterDepth: number])[] = []
  const numbers = new Map<unknown, number>()
  const add = (value: unknown, getterDepth: number): number => {
    const known = numbers.get(value)
    if (known !== undefined) return known
    if (queue.length === MAX_VALUES)
      throw new HearsayError('ERR_TOO_LARGE', `the payload has over ${MAX_VALUES} values: publish only what is needed`)
    if (typeof value !== 'number') numbers.set(value, queue.length) // a map does not tell 0 from -0
    return queue.push([value, getterDepth]) - 1
  }
  add(payload, 0)
  const rows: Row[] = []
  for (const [given, depth] of queue) {
    const value = hasToJson(given) ? given.toJSON() : given
    const addAll = (items: Iterable<unknown>): number[] => Array.from(items, (item) => add(item, depth))
    if (!isData(value)) rows.push(['value', undefined])
    else if (typeof value !== 'object' || value === null) rows.push(['value', value])
    else if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) rows.push(['value', value])
    else if (value instanceof Date) rows.push(['value', new Date(value.getTime())])
    else if (value instanceof Map) rows.push(['map', addAll([...value].flat())])
    else if (value instanceof Set) rows.push(['set', addAll(value)])
    else if (Array.isArray(value)) rows.push(['array', addAll(value)])
    else {
      const fields = Object.entries(value).filter(([, field]) => isData(field))
      if (value instanceof Error) fields.push(['name', value.name], ['message', value.message])
      const computed = depth < MAX_GETTER_DEPTH ? readGetters(value) : []
      const items = [...addAll(fields.flat()), ...computed.flat().map((item) => add(item, depth + 1))]
      rows.push([value instanceof Error ? 'error' : 'object', items])
    }
  }
  return rows
}

function hasToJson(value: unknown): value is { toJSON(): unknown } {
  if (typeof value !== 'object' || value instanceof Date || isUint8Array(value)) return false
  return typeof Reflect.get(value ?? {}, 'toJSON') === 'function'
}

function isData(value: unknown): boolean {
  return typeof value !== 'function' && typeof value !== 'symbol' && !isThenable(value)
}

/**
 * Reads the getters that an object's classes declare. It skips an accessor from `Object.defineProperty()`, because ORMs
 * use those to load relations from the database.
 */
function readGetters(object: object): [name: string, value: unknown][] {
  const fields: [string, unknown][] = []
  for (let from = Object.getPrototypeOf(object); from !== null; from = Object.getPrototypeOf(from))
    for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(from))) {
      if (property.get?.name !== `get ${name}` || name === '__proto__') continue
      try {
        const value: unknown = Reflect.get(object, name)
        if (isData(value)) fields.push([name, value])
        else if (value instanceof Promise) value.catch(() => {})
      } catch {
        // With `PubSub`, a getter that throws affects only the subscriptions that select it.
      }
    }
  return fields
}

function fromRows(rows: readonly Row[]): unknown {
  const create = { array: () => [], set: () => new Set(), map: () => new Map(), object: () => ({}), error: Error }
  const values = rows.map(([kind, value]): unknown => (kind === 'value' ? value : create[kind]()))
  for (const [i, [kind, numbers]] of rows.entries()) {
    if (kind === 'value') continue
    const target = values[i]
    const items = numbers.map((number) => values.at(number))
    if (Array.isArray(target)) for (const item of items) target.push(item)
    else if (target instanceof Set) for (const item of items) target.add(item)
    else
      for (let at = 0; at < items.length; at += 2) {
        const [key, value] = items.slice(at, at + 2)
        if (target instanceof Map) target.set(key, value)
        else {
          const enumerable = kind === 'object' || (key !== 'name' && key !== 'message')
          Object.defineProperty(target, String(key), { value, enumerable, writable: true, configurable: true })
        }
      }
  }
  return values[0]
}
