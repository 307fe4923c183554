import { WireError } from '../error-classes.ts'
import type { GoCodec } from './go-codecs.ts'
import { isMap, type MsgpackReader, truncated } from './reader.ts'

/**
 * Represents Go's nil slice. Only this instance is encoded as nil; other empty lists are not. A field that is absent or
 * nil decodes to this instance.
 */
export const NO_ITEMS: readonly never[] = Object.freeze([])

/**
 * The empty map that represents Go's nil map. The encoder writes this exact object as msgpack nil, and writes any other
 * empty map as a map. The decoder returns this object for a map field that is absent or nil.
 */
export const NO_ENTRIES: ReadonlyMap<string, never> = new Map<string, never>()

/**
 * The maximum number of list items in one message, as in memberlist. A byte limit alone is not enough: an item can take
 * one byte on the wire but a hundred in memory.
 */
export const MAX_ITEMS = 1_048_576

/**
 * Returns the codec for a Go slice. Like Go, the codec also accepts a msgpack map and decodes it as `[key, value, …]`.
 */
export function listOf<T>(codec: GoCodec<T>): GoCodec<readonly T[]> {
  return {
    zero: NO_ITEMS,
    read: (reader) => readList(reader, codec),
    write: (writer, items) => {
      if (items === NO_ITEMS) return writer.nil()
      writer.arrayHeader(items.length)
      for (const item of items) codec.write(writer, item)
    },
    isEmpty: (items) => items.length === 0,
  }
}

/** Returns the codec for a Go `map[string]T`. If a key is duplicated, the last value wins. */
export function mapOf<T>(codec: GoCodec<T>): GoCodec<ReadonlyMap<string, T>> {
  return {
    zero: NO_ENTRIES,
    read: (reader) => readMap(reader, codec),
    write: (writer, entries) => {
      if (entries === NO_ENTRIES) return writer.nil()
      writer.mapHeader(entries.size)
      for (const [key, value] of entries) {
        writer.text(key)
        codec.write(writer, value)
      }
    },
    isEmpty: (entries) => entries.size === 0,
  }
}

/** Returns the codec for a Go pointer. It decodes nil to `undefined` instead of a zero value. */
export function nullable<T>(codec: GoCodec<T>): GoCodec<T | undefined> {
  return {
    zero: undefined,
    read: (reader) => (reader.nil() ? undefined : codec.read(reader)),
    write: (writer, value) => (value === undefined ? writer.nil() : codec.write(writer, value)),
    isEmpty: (value) => value === undefined,
  }
}

function readList<T>(reader: MsgpackReader, codec: GoCodec<T>): readonly T[] {
  if (reader.nil()) return NO_ITEMS
  const count = checkCount(reader, isMap(reader.peek()) ? 2 * reader.mapHeader() : reader.arrayHeader())
  const items: T[] = []
  for (let i = 0; i < count; i++) items.push(codec.read(reader))
  return items
}

function readMap<T>(reader: MsgpackReader, codec: GoCodec<T>): ReadonlyMap<string, T> {
  if (reader.nil()) return NO_ENTRIES
  const count = checkCount(reader, reader.mapHeader())
  const entries = new Map<string, T>()
  for (let i = 0; i < count; i++) {
    const key = reader.text()
    entries.set(key, codec.read(reader))
  }
  return entries
}

/** Validates a declared item count before allocating. Every item needs at least one byte of input. */
function checkCount(reader: MsgpackReader, count: number): number {
  if (count > MAX_ITEMS) throw new WireError('ERR_TOO_LARGE', `list of ${count} items exceeds the limit`)
  if (count > reader.remaining) throw truncated()
  reader.items += count
  if (reader.items > MAX_ITEMS)
    throw new WireError('ERR_TOO_LARGE', `nested lists exceed the limit of ${MAX_ITEMS} items`)
  return count
}
