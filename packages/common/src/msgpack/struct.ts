import type { GoCodec } from './go-codecs.ts'
import { badValue, isArray, NIL, type MsgpackReader } from './reader.ts'
import { MsgpackWriter } from './writer.ts'

/**
 * One field of a Go struct: its name, its codec, and whether it is omitted when empty. `'extension'` marks a field that
 * hearsay adds to the Go struct. An extension field is omitted when empty. It is not read from a struct that is encoded
 * as an array.
 */
export type StructField<T> = {
  [K in keyof T & string]: readonly [name: K, kind: GoCodec<T[K]>, omit?: 'omit-empty' | 'extension']
}[keyof T & string]

/** The codec for a Go struct. It is a {@link GoCodec} itself, so structs can be nested. */
export type Struct<T> = GoCodec<T>

interface Slot<T, V> {
  readonly name: string
  /** The field name in canonical msgpack encoding, including its header. */
  readonly key: Uint8Array
  readonly codec: GoCodec<V>
  readonly omitEmpty: boolean
  readonly get: (from: T) => V
  readonly set: (into: T, value: V) => void
}

/**
 * Creates the codec for a Go struct from its fields in declaration order.
 *
 * A struct is encoded as a map with its keys in bytewise order. Decoding accepts three forms:
 * - A map in any order. Unknown keys are skipped, and the last duplicate wins.
 * - An array of any length, with the fields in declaration order.
 * - nil, which yields the zero struct.
 */
export function struct<T extends object>(fields: readonly StructField<T>[]): Struct<T> {
  const declared: readonly Slot<T, unknown>[] = fields.map((field) => slotOf(field))
  const sorted = [...declared].sort((a, b) => (a.name < b.name ? -1 : 1))
  const positional = declared.filter((_, i) => fields[i]?.[2] !== 'extension')
  const omissible = sorted.filter(({ omitEmpty }) => omitEmpty)
  const zero = Object.freeze(Object.fromEntries(declared.map((slot) => [slot.name, slot.codec.zero]))) as T
  return {
    zero,
    read: (reader) => readStruct(reader, zero, positional, sorted),
    write: (sink, value) => {
      sink.mapHeader(sorted.length - countAbsent(omissible, value))
      for (let i = 0; i < sorted.length; i++) {
        const slot = sorted[i] as Slot<T, unknown>
        const member = slot.get(value)
        if (slot.omitEmpty && slot.codec.isEmpty(member)) continue
        sink.raw(slot.key)
        slot.codec.write(sink, member)
      }
    },
    isEmpty: () => false,
  }
}

/** Encodes one value into a new byte array. */
export function encodeValue<T>(codec: GoCodec<T>, value: T): Uint8Array {
  const writer = new MsgpackWriter()
  codec.write(writer, value)
  return writer.copy()
}

function slotOf<T>([name, codec, omit]: StructField<T>): Slot<T, unknown> {
  const writer = new MsgpackWriter()
  writer.text(name)
  return {
    name,
    key: writer.copy(),
    codec,
    omitEmpty: omit !== undefined,
    get: (from) => from[name],
    set: (into, value) => {
      into[name] = value as T[typeof name]
    },
  }
}

function countAbsent<T>(omissible: readonly Slot<T, unknown>[], value: T): number {
  let count = 0
  for (const { codec, get } of omissible) if (codec.isEmpty(get(value))) count++
  return count
}

function readStruct<T extends object>(
  reader: MsgpackReader,
  zero: T,
  declared: readonly Slot<T, unknown>[],
  sorted: readonly Slot<T, unknown>[],
): T {
  const value = { ...zero }
  if (reader.nil()) return value
  if (isArray(reader.peek())) readArray(reader, value, declared)
  else readMap(reader, value, sorted)
  return value
}

function readArray<T>(reader: MsgpackReader, value: T, declared: readonly Slot<T, unknown>[]): void {
  const count = reader.arrayHeader()
  for (let i = 0; i < count; i++) {
    const slot = declared[i]
    if (slot === undefined) reader.skip()
    else slot.set(value, slot.codec.read(reader))
  }
}

function readMap<T>(reader: MsgpackReader, value: T, sorted: readonly Slot<T, unknown>[]): void {
  const count = reader.mapHeader()
  let expected = 0
  for (let i = 0; i < count; i++) {
    const index = findKey(reader, sorted, expected)
    const slot = sorted[index]
    if (slot === undefined) reader.skip()
    else {
      slot.set(value, slot.codec.read(reader))
      expected = index + 1
    }
  }
}

/** Reads a field name and returns its index in `sorted`, or −1 if the name is unknown. */
function findKey<T>(reader: MsgpackReader, sorted: readonly Slot<T, unknown>[], expected: number): number {
  const { length } = sorted
  for (let tried = 0; tried < length; tried++) {
    const index = (expected + tried) % length
    const key = (sorted[index] as Slot<T, unknown>).key
    if (startsWith(reader, key)) {
      reader.at += key.length
      return index
    }
  }
  return findNonCanonicalKey(reader, sorted)
}

/** The slow path of a key lookup. It handles unknown keys, and keys with a longer header than necessary. */
function findNonCanonicalKey<T>(reader: MsgpackReader, sorted: readonly Slot<T, unknown>[]): number {
  if (reader.peek() === NIL) throw badValue('map key is nil')
  const name = reader.text()
  return sorted.findIndex((slot) => slot.name === name)
}

function startsWith(reader: MsgpackReader, key: Uint8Array): boolean {
  const { bytes, at } = reader
  if (reader.end - at < key.length) return false
  for (let i = 0; i < key.length; i++) if (bytes[at + i] !== key[i]) return false
  return true
}
