import {
  ByteReader,
  ByteWriter,
  flatString,
  hasLoneSurrogate,
  HearsayError,
  isUint8Array,
  utf8Length,
  varintLength,
} from 'hearsay-common'
import { ValueWriter } from './encoded-size.ts'

/** A value that a CRDT can hold: JSON data or bytes. A CRDT copies the values that it takes and returns. */
export type PlainValue =
  | null
  | boolean
  | number
  | string
  | Uint8Array
  | readonly PlainValue[]
  | { readonly [name: string]: PlainValue }

/**
 * Thrown if a value cannot be replicated. Examples are functions, undefined, NaN, class instances, values that are
 * nested too deeply, and strings with a lone surrogate.
 *
 * @example
 * try {
 *   node.crdt('limit', LwwRegister).value.set(Number.NaN)
 * } catch (error) {
 *   if (error instanceof PlainValueError) console.error(error.code) // 'ERR_NOT_PLAIN'
 * }
 */
export class PlainValueError extends HearsayError {
  declare readonly code: 'ERR_NOT_PLAIN'

  constructor(problem: string) {
    super(
      'ERR_NOT_PLAIN',
      `${problem} cannot be replicated: use null, booleans, finite numbers, well-formed strings, Uint8Arrays, arrays and plain objects`,
    )
    this.name = 'PlainValueError'
  }
}

/** Maximum nesting of arrays and objects. Deeper values are a mistake or an attempt to overflow the stack. */
const MAX_NESTING = 64

const NULL = 0
const FALSE = 1
const TRUE = 2
const INTEGER = 3
const NEGATIVE = 4
const DOUBLE = 5
const TEXT = 6
const BYTES = 7
const LIST = 8
const RECORD = 9

/** Writes a value in canonical form: equal values produce equal bytes. @throws {PlainValueError} */
export function writeValue(value: PlainValue, into: ByteWriter, nesting = 0): void {
  if (nesting > MAX_NESTING) throw new PlainValueError(`a value nested more than ${MAX_NESTING} levels deep`)
  if (into instanceof ValueWriter) into.checkSize()
  if (value === null) into.byte(NULL)
  else if (typeof value === 'boolean') into.byte(value ? TRUE : FALSE)
  else if (typeof value === 'number') writeNumber(value, into)
  else if (typeof value === 'string') {
    into.byte(TEXT)
    into.text(value)
  } else if (typeof value !== 'object') throw new PlainValueError(`a value of type ${typeof value}`)
  else writeObject(value, into, nesting)
}

/** Reads the output of {@link writeValue}. @throws {DecodeError} */
export function readValue(from: ByteReader, nesting = 0): PlainValue {
  if (nesting > MAX_NESTING) from.fail('a value is nested too deeply')
  switch (from.byte('the type of a value')) {
    case NULL:
      return null
    case FALSE:
      return false
    case TRUE:
      return true
    case INTEGER:
      return from.integer('a number')
    case NEGATIVE:
      return -from.integer('a number', 1)
    case DOUBLE:
      return readDouble(from)
    case TEXT:
      return from.text('a string')
    case BYTES:
      return from.bytes('a byte array')
    case LIST:
      return readList(from, nesting)
    case RECORD:
      return readRecord(from, nesting)
    default:
      return from.fail('unknown value type')
  }
}

/** Encodes a value. @throws {PlainValueError} */
export function encodeValue(value: PlainValue): Uint8Array {
  const writer = new ByteWriter()
  writeValue(value, writer)
  return writer.toBytes()
}

/** Returns the size of a valid value's encoding. */
export function sizeOfValue(value: PlainValue): number {
  if (typeof value === 'string') return 1 + sizeOfText(value)
  if (typeof value === 'number') return 1 + (Number.isSafeInteger(value) ? varintLength(Math.abs(value)) : 8)
  if (typeof value !== 'object' || value === null) return 1
  if (isUint8Array(value)) return 1 + varintLength(value.length) + value.length
  let size = 1
  if (Array.isArray(value)) {
    for (const item of value as readonly PlainValue[]) size += sizeOfValue(item)
    return size + varintLength(value.length)
  }
  const names = Object.keys(value)
  for (const name of names) size += sizeOfText(name) + sizeOfValue(Reflect.get(value, name) as PlainValue)
  return size + varintLength(names.length)
}

/** Returns the size of a length-prefixed string. */
export function sizeOfText(text: string): number {
  const length = utf8Length(text)
  return varintLength(length) + length
}

/** Returns a deep copy of a value, exactly as peers will decode it. @throws {PlainValueError} */
export function copyValue(value: PlainValue): PlainValue {
  const writer = new ValueWriter(value)
  writeValue(value, writer) // first, because it limits the nesting and the size
  if (!isWellFormed(value)) throw new PlainValueError('a string with half of a surrogate pair')
  return readValue(new ByteReader(writer.toBytes()))
}

/** Like {@link copyValue}, but faster, for a value that is known to be valid. */
export function cloneValue<V extends PlainValue | undefined>(value: V): V
export function cloneValue(value: PlainValue | undefined): PlainValue | undefined {
  if (typeof value !== 'object' || value === null) return value
  if (isUint8Array(value)) return new Uint8Array(value)
  if (Array.isArray(value)) return (value as readonly PlainValue[]).map((item) => cloneValue(item))
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, cloneValue(field)]))
}

/** Returns a string key for a value. Different values have different keys. @throws {PlainValueError} */
export function keyOfValue(value: PlainValue): string {
  // Most strings can be their own key, because no encoding starts like them.
  return typeof value === 'string' && value.charCodeAt(0) > RECORD ? value : flatString(encodeValue(value))
}

/** Compares two values by their encodings. This is a deterministic total order, but not an alphabetical one. */
export function compareValues(a: PlainValue, b: PlainValue): number {
  const first = flatString(encodeValue(a))
  const second = flatString(encodeValue(b))
  return first === second ? 0 : first < second ? -1 : 1
}

/** Returns whether all strings and field names in a value survive UTF-8 encoding. */
function isWellFormed(value: PlainValue): boolean {
  if (typeof value === 'string') return !hasLoneSurrogate(value)
  if (typeof value !== 'object' || value === null || isUint8Array(value)) return true
  if (Array.isArray(value)) return value.every(isWellFormed)
  return Object.entries(value).every(([name, field]) => !hasLoneSurrogate(name) && isWellFormed(field))
}

function writeNumber(value: number, into: ByteWriter): void {
  if (!Number.isFinite(value)) throw new PlainValueError(String(value))
  if (!Number.isSafeInteger(value)) {
    into.byte(DOUBLE)
    into.double(value)
    return
  }
  into.byte(value < 0 ? NEGATIVE : INTEGER)
  into.integer(Math.abs(value))
}

function readDouble(from: ByteReader): number {
  const value = from.double('a number')
  return Number.isFinite(value) ? value : from.fail('a number is not finite')
}

function writeObject(value: PlainValue & object, into: ByteWriter, nesting: number): void {
  if (isUint8Array(value)) {
    into.byte(BYTES)
    into.bytes(value)
  } else if (Array.isArray(value)) {
    into.byte(LIST)
    into.integer(value.length)
    for (const item of value as readonly PlainValue[]) writeValue(item, into, nesting + 1)
  } else writeRecord(value as Readonly<Record<string, PlainValue>>, into, nesting)
}

function writeRecord(record: Readonly<Record<string, PlainValue>>, into: ByteWriter, nesting: number): void {
  if (!isPlainObject(record)) throw new PlainValueError('a class instance')
  if (hasSymbolKey(record)) throw new PlainValueError('a property whose key is a symbol')
  const names = Object.keys(record).sort()
  into.byte(RECORD)
  into.integer(names.length)
  for (const name of names) {
    into.text(name)
    writeValue(record[name] as PlainValue, into, nesting + 1)
  }
}

/** Reads a list. The array is not preallocated, because a forged length could exhaust memory. */
function readList(from: ByteReader, nesting: number): PlainValue {
  const items: PlainValue[] = []
  for (let left = from.count('items'); left > 0; left--) items.push(readValue(from, nesting + 1))
  return items
}

/** Reads an object. It uses `Object.fromEntries`, because a key may be "__proto__". */
function readRecord(from: ByteReader, nesting: number): PlainValue {
  const entries: [string, PlainValue][] = []
  for (let left = from.count('fields'); left > 0; left--) {
    entries.push([from.nextText('a name', entries.at(-1)?.[0]), readValue(from, nesting + 1)])
  }
  return Object.fromEntries(entries)
}

/** Returns whether an object has an enumerable property that `Object.keys()` omits. */
export function hasSymbolKey(value: object): boolean {
  return Object.getOwnPropertySymbols(value).some((key) => Object.prototype.propertyIsEnumerable.call(value, key))
}

/** Returns whether an object's prototype is null or the `Object.prototype` of any realm. Class instances are not plain. */
export function isPlainObject(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null
  if (prototype === null || prototype === Object.prototype) return true
  // `Object.prototype` is the only root prototype from which its own constructor inherits.
  return (
    Object.getPrototypeOf(prototype) === null && Object.prototype.isPrototypeOf.call(prototype, prototype.constructor)
  )
}
