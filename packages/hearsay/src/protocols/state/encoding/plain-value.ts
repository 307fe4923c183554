import { flatText } from '../../../base/flat-text.ts'
import { ByteReader } from './byte-reader.ts'
import { ByteWriter } from './byte-writer.ts'

/** What replicas may hold: what JSON can say, and bytes. Once given away it must not be changed. */
export type PlainValue =
  | null
  | boolean
  | number
  | string
  | Uint8Array
  | readonly PlainValue[]
  | { readonly [name: string]: PlainValue }

/** A value that cannot be sent: a function, undefined, NaN, an object of a class, too much nesting. */
export class PlainValueError extends Error {
  readonly code = 'ERR_NOT_PLAIN'

  constructor(wrong: string) {
    super(
      `${wrong} cannot be shared: replicas hold null, booleans, finite numbers, text, bytes, lists and plain objects`,
    )
    this.name = 'PlainValueError'
  }
}

/** Lists and records within one another. Our choice: more is a mistake or an attack on the stack. */
const MAX_NESTING = 64

const NULL = 0
const FALSE = 1
const TRUE = 2
const WHOLE = 3
const NEGATIVE = 4
const DOUBLE = 5
const TEXT = 6
const BYTES = 7
const LIST = 8
const RECORD = 9

/** Writes a value; equal values give equal bytes. @throws PlainValueError */
export function writeValue(value: PlainValue, into: ByteWriter, nesting = 0): void {
  if (nesting > MAX_NESTING) throw new PlainValueError(`more than ${MAX_NESTING} lists in one another`)
  if (value === null) into.byte(NULL)
  else if (typeof value === 'boolean') into.byte(value ? TRUE : FALSE)
  else if (typeof value === 'number') writeNumber(value, into)
  else if (typeof value === 'string') {
    into.byte(TEXT)
    into.text(value)
  } else if (typeof value !== 'object') throw new PlainValueError(`a value of type ${typeof value}`)
  else writeObject(value, into, nesting)
}

/** Reads what {@link writeValue} wrote. @throws DecodeError */
export function readValue(from: ByteReader, nesting = 0): PlainValue {
  if (nesting > MAX_NESTING) from.refuse('a value is nested too deeply')
  switch (from.byte('the type of a value')) {
    case NULL:
      return null
    case FALSE:
      return false
    case TRUE:
      return true
    case WHOLE:
      return from.integer('a number')
    case NEGATIVE:
      return -from.integer('a number', 1)
    case DOUBLE:
      return readDouble(from)
    case TEXT:
      return from.text('a text')
    case BYTES:
      return from.bytes('a byte array')
    case LIST:
      return readList(from, nesting)
    case RECORD:
      return readRecord(from, nesting)
    default:
      return from.refuse('there is no such type of value')
  }
}

/** The bytes of a value. @throws PlainValueError */
export function encodeValue(value: PlainValue): Uint8Array {
  const writer = new ByteWriter()
  writeValue(value, writer)
  return writer.written()
}

/** The value as others will read it, sharing nothing with the one given. @throws PlainValueError */
export function copyValue(value: PlainValue): PlainValue {
  return readValue(new ByteReader(encodeValue(value)))
}

/** A text that two values have in common only if they are equal. @throws PlainValueError */
export function keyOfValue(value: PlainValue): string {
  return flatText(encodeValue(value))
}

/** A total order over all values, the same everywhere; it is that of their bytes, not the alphabet's. */
export function compareValues(a: PlainValue, b: PlainValue): number {
  const [first, second] = [keyOfValue(a), keyOfValue(b)]
  return first === second ? 0 : first < second ? -1 : 1
}

function writeNumber(value: number, into: ByteWriter): void {
  if (!Number.isFinite(value)) throw new PlainValueError(String(value))
  if (!Number.isSafeInteger(value)) {
    into.byte(DOUBLE)
    into.double(value)
    return
  }
  into.byte(value < 0 ? NEGATIVE : WHOLE)
  into.integer(Math.abs(value))
}

function readDouble(from: ByteReader): number {
  const value = from.double('a number')
  return Number.isFinite(value) ? value : from.refuse('a number is not finite')
}

function writeObject(value: PlainValue & object, into: ByteWriter, nesting: number): void {
  if (value instanceof Uint8Array) {
    into.byte(BYTES)
    into.bytes(value)
  } else if (Array.isArray(value)) {
    into.byte(LIST)
    into.integer(value.length)
    for (const item of value as readonly PlainValue[]) writeValue(item, into, nesting + 1)
  } else writeRecord(value as Readonly<Record<string, PlainValue>>, into, nesting)
}

function writeRecord(record: Readonly<Record<string, PlainValue>>, into: ByteWriter, nesting: number): void {
  const prototype: unknown = Object.getPrototypeOf(record)
  if (prototype !== Object.prototype && prototype !== null) throw new PlainValueError('an object of a class')
  const names = Object.keys(record).sort()
  into.byte(RECORD)
  into.integer(names.length)
  for (const name of names) {
    into.text(name)
    writeValue(record[name] as PlainValue, into, nesting + 1)
  }
}

/** Grows item by item: room for what lists within lists claim to hold would add up. */
function readList(from: ByteReader, nesting: number): PlainValue {
  const items: PlainValue[] = []
  for (let left = from.count('items'); left > 0; left--) items.push(readValue(from, nesting + 1))
  return items
}

/** By entries, since a name may be "__proto__". */
function readRecord(from: ByteReader, nesting: number): PlainValue {
  const entries: [string, PlainValue][] = []
  for (let left = from.count('fields'); left > 0; left--) {
    entries.push([from.nextText('a name', entries.at(-1)?.[0]), readValue(from, nesting + 1)])
  }
  return Object.fromEntries(entries)
}
