import { ByteReader, decodeWtf8, encodeWtf8, hasLoneSurrogate, HearsayError, isUint8Array } from 'hearsay-common'
import { ValueWriter } from '../codec/encoded-size.ts'
import { hasSymbolKey, isPlainObject } from '../codec/plain-value.ts'
import { hasCollisions } from './hash-collisions.ts'

const MAX_NESTING = 64
/** The maximum number of digits in a bigint. Parsing a longer one would block the event loop. */
const MAX_BIGINT_DIGITS = 1024
/** Strings of at least this length use the native UTF-8 encoder. Calling it costs more than encoding a shorter one. */
const NATIVE_TEXT_LENGTH = 64
/** A buffer is used for the next value too, unless it has held more than this. */
const MAX_REUSED_BYTES = 2 * 1024 * 1024
/** The maximum length of an array with holes. Each hole takes a byte, although it takes no memory in the array. */
const MAX_SPARSE_LENGTH = 65_536

const PRESERVED = 'primitives, arrays, plain objects, typed arrays, Dates, Maps and Sets'
const COLLISIONS = 'too many numbers in a Set or a Map have the same hash'

/** Node.js's `Buffer` class. Undefined in a browser, where an encoded `Buffer` is decoded as a `Uint8Array`. */
const NODE_BUFFER = Reflect.get(globalThis, 'Buffer') as
  | { isBuffer(value: unknown): boolean; from(buffer: ArrayBufferLike, offset: number, length: number): Uint8Array }
  | undefined

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Holds a buffer between two values. It is empty meanwhile, because a getter or a `toJSON()` may encode another value. */
interface Spare {
  writer: ValueWriter | undefined
}
const FOR_COPIES: Spare = { writer: undefined }
const FOR_VIEWS: Spare = { writer: undefined }

/** The type tags. The first byte of an encoded value is either a type tag or an index into `CONSTANTS`. */
const TYPES = {
  integer: 4,
  double: 5,
  text: 6,
  bytes: 7,
  array: 8,
  object: 9,
  date: 10,
  bigint: 11,
  map: 12,
  set: 13,
  buffer: 14,
  binary: 15,
  error: 16,
}
/** The types with the tag `binary`. The byte after that tag is an index into this list. */
const BINARY_TYPES = [
  ArrayBuffer,
  DataView,
  Int8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
] as const
const ERROR_TYPES: readonly ErrorConstructor[] = [
  EvalError,
  RangeError,
  ReferenceError,
  SyntaxError,
  TypeError,
  URIError,
]
/** The properties of an error that are not enumerable. */
const ERROR_FIELDS: readonly string[] = ['name', 'message', 'stack', 'cause', 'errors']
const CONSTANTS: readonly unknown[] = [undefined, null, false, true]

/**
 * Encodes a value for {@link decodeStructured}. Primitives, arrays, plain objects, typed arrays, `Date`s, `Map`s, `Set`s
 * and errors keep their type. Any other object is encoded as the result of its `toJSON()`, or else as a plain object
 * with its fields. Extra properties of arrays, `Map`s and `Set`s are not encoded.
 *
 * @throws {HearsayError} `ERR_NOT_PLAIN` if data would be lost, as with a function, a symbol or a private field;
 *   `ERR_TOO_LARGE` beyond 32 MiB. An object counts once for each reference to it.
 * @example
 * const payload = encodeStructured({ at: new Date(0) })
 */
export function encodeStructured(value: unknown): Uint8Array {
  return encodeWith(FOR_COPIES, value, false).slice()
}

/** Like {@link encodeStructured}, but the result is valid only until the next call. */
export function encodeBriefly(value: unknown): Uint8Array {
  return encodeWith(FOR_VIEWS, value, false)
}

function encodeWith(spare: Spare, value: unknown, isExact: boolean): Uint8Array {
  const writer = spare.writer?.reset(value) ?? new ValueWriter(value)
  spare.writer = undefined
  write(value, writer, 0, isExact)
  const bytes = writer.view()
  if (bytes.length <= MAX_REUSED_BYTES) spare.writer = writer.reset(undefined)
  return bytes
}

/** Like {@link encodeStructured}, but rejects errors and class instances, because their classes are not preserved. */
export function encodeExact(value: unknown): Uint8Array {
  return encodeWith(FOR_COPIES, value, true).slice()
}

/**
 * Decodes the result of {@link encodeStructured}.
 *
 * @throws {DecodeError}
 * @example
 * decodeStructured(encodeStructured(new Map([['a', 1]])))
 */
export function decodeStructured(bytes: Uint8Array): unknown {
  return decodeBounded(bytes, UNLIMITED)
}

/** Returns the bytes of the text in a payload that has one character per byte, if its value is a text of under 16 KiB. */
export function textBytesIn(payload: string): string | undefined {
  if (payload.charCodeAt(0) !== TYPES.text) return undefined
  const low = payload.charCodeAt(1)
  const start = low < 0x80 ? 2 : 3
  const length = low < 0x80 ? low : low - 0x80 + 0x80 * payload.charCodeAt(2)
  return length < 0x4000 && start + length === payload.length ? payload.slice(start) : undefined
}

/** The counts that determine how much time and memory it takes to decode a value. */
export interface DecodeLimits {
  readonly values: number
  /** The values that are objects of any type, or bigints. Each costs several times as much as a number. */
  readonly objects: number
  /** The distinct property names. The engine interns each of them. */
  readonly names: number
}

const UNLIMITED: DecodeLimits = { values: Infinity, objects: Infinity, names: Infinity }

/** The state of a decoding in progress. */
interface Usage {
  readonly max: DecodeLimits
  values: number
  objects: number
  readonly names: Set<string> | undefined
}

/** Like {@link decodeStructured}, but fails as soon as a limit is exceeded. */
export function decodeBounded(bytes: Uint8Array, max: DecodeLimits): unknown {
  const reader = new ByteReader(bytes)
  const value = read(reader, 0, { max, values: 0, objects: 0, names: max.names < Infinity ? new Set() : undefined })
  reader.end()
  return value
}

/**
 * @param isExact - Whether to reject an object that would be decoded with another class.
 * @returns The value, or what was written in its place.
 */
function write(value: unknown, into: ValueWriter, nesting: number, isExact: boolean): unknown {
  if (nesting > MAX_NESTING) throw unsupported(`a value that is circular or nested over ${MAX_NESTING} levels deep`)
  into.checkSize()
  if (typeof value === 'string') {
    into.byte(TYPES.text)
    writeText(value, into)
  } else if (typeof value === 'number') {
    const isInteger = Number.isSafeInteger(value) && (value > 0 || Object.is(value, 0))
    into.byte(isInteger ? TYPES.integer : TYPES.double)
    if (isInteger) into.integer(value)
    else into.double(value)
  } else if (typeof value === 'bigint') {
    if (String(value).length > MAX_BIGINT_DIGITS) throw unsupported(`a bigint of over ${MAX_BIGINT_DIGITS} digits`)
    into.byte(TYPES.bigint)
    into.text(String(value))
  } else if (CONSTANTS.includes(value)) into.byte(CONSTANTS.indexOf(value))
  else if (typeof value === 'object') return writeObject(value as object, into, nesting + 1, isExact)
  else throw unsupported(`a ${typeof value}`)
  return value
}

function writeObject(value: object, into: ValueWriter, nesting: number, isExact: boolean): unknown {
  if (isPlainObject(value) && !Array.isArray(value) && !hasOwnToJson(value)) {
    into.byte(TYPES.object)
    writeProperties(value, Object.keys(value), into, nesting, isExact)
  } else if (isUint8Array(value)) {
    into.byte(NODE_BUFFER?.isBuffer(value) === true ? TYPES.buffer : TYPES.bytes)
    into.bytes(value)
  } else if (Array.isArray(value) && isDirectInstance(value)) writeItems(TYPES.array, value, into, nesting, isExact)
  else if (isBuiltIn(value, 'Date', Date.prototype, 'getTime')) {
    into.byte(TYPES.date)
    into.double(value.getTime())
  } else if (isBuiltIn(value, 'Map', Map.prototype, 'has'))
    writeItems(TYPES.map, [...value].flat(), into, nesting, isExact)
  else if (isBuiltIn(value, 'Set', Set.prototype, 'has')) writeItems(TYPES.set, [...value], into, nesting, isExact)
  else return writeInstance(value, into, nesting, isExact)
  return value
}

function writeInstance(value: object, into: ValueWriter, nesting: number, isExact: boolean): unknown {
  const tag = tagOf(value)
  const binary = BINARY_TYPES.findIndex(({ name }) => name === tag && name === value.constructor?.name)
  if (binary >= 0) {
    into.byte(TYPES.binary)
    into.byte(binary)
    const isView = ArrayBuffer.isView(value)
    into.bytes(
      isView ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength) : new Uint8Array(value as ArrayBuffer),
    )
  } else if (isExact) {
    const problem = `an instance of ${value.constructor?.name} would lose its class and methods on another member`
    throw new HearsayError('ERR_NOT_PLAIN', `${problem}: use ${PRESERVED}, or pass a codec that restores the class`)
  } else if (tag === 'Error' && !hasToJson(value)) {
    into.byte(TYPES.error)
    const hidden = ERROR_FIELDS.filter((name) => name in value && !isEnumerable(value, name))
    writeProperties(value, [...hidden, ...Object.keys(value)], into, nesting, false)
  } else return write(dataOf(value), into, nesting, false)
  return value
}

/** Returns what stands for an object whose class cannot be preserved. @throws {HearsayError} If data would be lost. */
function dataOf(value: object): unknown {
  const json = hasToJson(value) ? value.toJSON('') : value
  // `toJSON() { return { ...this } }` copies itself, if it is an own property.
  if (typeof json === 'object' && json !== null && hasOwnToJson(json)) {
    const { toJSON: _, ...fields } = json
    return fields
  }
  if (json !== value) return json
  const tag = tagOf(value)
  const fields = Object.keys(value)
  if (tag === 'Number' || tag === 'String' || tag === 'Boolean' || tag === 'BigInt') return value.valueOf()
  if (!hasPrivateFields(value)) {
    if (Array.isArray(value) && fields.length === value.length) return Array.from(value)
    if (value instanceof Map && fields.length === 0) return new Map(value)
    if (value instanceof Set && fields.length === 0) return new Set(value)
    // An instance without any field keeps its data elsewhere, such as in a WeakMap or in native code.
    if (tag === 'Object' && fields.length > 0) return { ...value }
  }
  const problem = `an instance of ${value.constructor?.name} cannot be sent to other members without losing data`
  throw new HearsayError('ERR_NOT_PLAIN', `${problem}: give it a toJSON() method, use ${PRESERVED}, or pass a codec`)
}

function hasToJson(value: object): value is { toJSON(key: string): unknown } {
  return typeof (value as { toJSON?: unknown }).toJSON === 'function'
}

function hasOwnToJson(value: object): value is { toJSON: unknown } {
  return hasToJson(value) && isEnumerable(value, 'toJSON')
}

function isEnumerable(value: object, name: string): boolean {
  return Object.prototype.propertyIsEnumerable.call(value, name)
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** The results of {@link hasPrivateFields}, by prototype. */
const privateFields = new WeakMap<object, boolean>()

/** Returns whether one of an object's classes uses a `#field`. Only the source of a class tells that. */
function hasPrivateFields(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null
  if (prototype === null) return false
  let result = privateFields.get(prototype)
  if (result === undefined) {
    const source =
      typeof prototype.constructor === 'function' ? Function.prototype.toString.call(prototype.constructor) : ''
    result = /\bthis\.#[\w$]+(?![\w$(])/.test(source) || hasPrivateFields(prototype)
    privateFields.set(prototype, result)
  }
  return result
}

/** Returns whether the object's class extends no other class. */
function isDirectInstance(value: object): boolean {
  return isPlainObject((Object.getPrototypeOf(value) as object | null) ?? value)
}

/**
 * Returns whether a value is of a given built-in type. Unlike `instanceof`, this check works across realms and rejects
 * subclasses. It also calls a native method on the value, to reject objects that only pretend to have the type.
 */
function isBuiltIn<T extends object>(value: object, name: string, prototype: T, method: keyof T): value is T {
  if (Object.prototype.toString.call(value) !== `[object ${name}]`) return false
  // Fake timers replace the global `Date` with a subclass.
  if (Object.getPrototypeOf(value) !== prototype && !isDirectInstance(value)) return false
  try {
    Reflect.apply(prototype[method] as () => unknown, value, [])
    return true
  } catch {
    return false
  }
}

function writeProperties(
  value: object,
  names: readonly string[],
  into: ValueWriter,
  nesting: number,
  isExact: boolean,
): void {
  if (hasSymbolKey(value)) throw unsupported('a property whose key is a symbol')
  into.integer(names.length)
  for (const name of names) {
    writeText(name, into)
    write(Reflect.get(value, name), into, nesting, isExact)
  }
}

function writeItems(
  type: number,
  items: readonly unknown[],
  into: ValueWriter,
  nesting: number,
  isExact: boolean,
): void {
  const { length } = items
  if (type !== TYPES.array && hasCollisions(items, type === TYPES.map ? 2 : 1))
    throw new HearsayError('ERR_NOT_PLAIN', `${COLLISIONS}, which makes it very slow: use strings as its keys`)
  into.byte(type)
  into.integer(length)
  if (type !== TYPES.array && !isExact) return writeEntries(items, type === TYPES.map ? 2 : 1, into, nesting)
  for (let i = 0; i < length; i++) {
    if (length > MAX_SPARSE_LENGTH && !(i in items))
      throw unsupported(`a sparse array of over ${MAX_SPARSE_LENGTH} items`)
    write(items[i], into, nesting, isExact)
  }
}

/**
 * Writes the items of a Map or a Set, and refuses keys that a reader would take for the same one.
 * @param stride - 1 for keys, and 2 for keys that alternate with values.
 */
function writeEntries(items: readonly unknown[], stride: number, into: ValueWriter, nesting: number): void {
  let keys: Set<unknown> | undefined
  for (let i = 0; i < items.length; i++) {
    const item = items[i]
    const written = write(item, into, nesting, false)
    if (i % stride !== 0 || Object.is(written, item) || (typeof written === 'object' && written !== null)) continue
    keys ??= new Set(items.filter((_, index) => index % stride === 0))
    if (keys.has(written)) throw unsupported('a Map or a Set with keys that become equal through toJSON()')
    keys.add(written)
  }
}

function writeText(text: string, into: ValueWriter): void {
  if (hasLoneSurrogate(text)) return into.bytes(encodeWtf8(text))
  if (text.length < NATIVE_TEXT_LENGTH) return into.text(text)
  const start = into.length
  into.integer(text.length)
  const isAscii = encoder.encodeInto(text, into.reserve(text.length)).read === text.length
  if (!isAscii) into.clear(start).bytes(encoder.encode(text))
}

function readText(from: ByteReader): string {
  const length = from.integer('the length of a string')
  return from.shortAscii(length) ?? decodeText(from.raw('a string', length)) ?? from.fail('a string is not valid UTF-8')
}

function decodeText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes)
  } catch {
    // it may have a lone surrogate
  }
  try {
    return decodeWtf8(bytes, decoder)
  } catch {
    return undefined
  }
}

function read(from: ByteReader, nesting: number, usage: Usage): unknown {
  if (++usage.values > usage.max.values) from.fail('there are too many values')
  if (nesting > MAX_NESTING) from.fail('a value is nested too deeply')
  const type = from.byte('the type of a value')
  if (type < CONSTANTS.length) return CONSTANTS[type]
  if (type === TYPES.integer) return from.integer('a number')
  if (type === TYPES.double) return from.double('a number')
  if (type === TYPES.text) return readText(from)
  if (++usage.objects > usage.max.objects) from.fail('there are too many objects')
  return readObject(type, from, nesting + 1, usage)
}

function readObject(type: number, from: ByteReader, nesting: number, usage: Usage): unknown {
  switch (type) {
    case TYPES.bytes:
      return from.bytes('a byte array')
    case TYPES.buffer: {
      const bytes = from.bytes('a byte array')
      return NODE_BUFFER?.from(bytes.buffer, bytes.byteOffset, bytes.length) ?? bytes
    }
    case TYPES.binary:
      return readBinary(from)
    case TYPES.error:
      return toError(readProperties(from, nesting, usage))
    case TYPES.array:
      return readItems(from, nesting, usage)
    case TYPES.object:
      return readProperties(from, nesting, usage)
    case TYPES.date:
      return new Date(from.double('a date'))
    case TYPES.bigint: {
      const digits = from.text('a bigint')
      return digits.length <= MAX_BIGINT_DIGITS && /^-?\d+$/.test(digits) ? BigInt(digits) : from.fail('bad bigint')
    }
    case TYPES.map: {
      const items = readItems(from, nesting, usage)
      if (items.length % 2 === 1) from.fail('a key of a Map has no value')
      if (hasCollisions(items, 2)) from.fail(COLLISIONS)
      const map = new Map<unknown, unknown>()
      for (let i = 0; i < items.length; i += 2) map.set(items[i], items[i + 1])
      return map
    }
    case TYPES.set: {
      const items = readItems(from, nesting, usage)
      return hasCollisions(items, 1) ? from.fail(COLLISIONS) : new Set(items)
    }
    default:
      return from.fail('unknown value type')
  }
}

function readBinary(from: ByteReader): unknown {
  const type = BINARY_TYPES[from.byte('the type of a typed array')] ?? from.fail('unknown typed array')
  const { buffer } = new Uint8Array(from.raw('a typed array', from.integer('the length of a typed array')))
  if ('BYTES_PER_ELEMENT' in type && buffer.byteLength % type.BYTES_PER_ELEMENT !== 0) from.fail('bad typed array')
  return type === ArrayBuffer ? buffer : Reflect.construct(type, [buffer])
}

function toError(fields: object): Error {
  const { stackTraceLimit } = Error as { stackTraceLimit?: unknown }
  Reflect.set(Error, 'stackTraceLimit', 0) // capturing a stack is slow, and the sender's stack replaces it
  const error = new (ERROR_TYPES.find(({ name }) => name === Reflect.get(fields, 'name')) ?? Error)()
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  for (const [name, value] of Object.entries(fields))
    Object.defineProperty(error, name, {
      value,
      writable: true,
      enumerable: !ERROR_FIELDS.includes(name),
      configurable: true,
    })
  return error
}

function readItems(from: ByteReader, nesting: number, usage: Usage): unknown[] {
  const items: unknown[] = []
  for (let left = from.count('items'); left > 0; left--) items.push(read(from, nesting, usage))
  return items
}

function readProperties(from: ByteReader, nesting: number, usage: Usage): object {
  const object: Record<string, unknown> = {}
  for (let left = from.count('items'); left > 0; left--) {
    const name = readText(from)
    if ((usage.names?.add(name).size ?? 0) > usage.max.names) from.fail('there are too many property names')
    const value = read(from, nesting, usage)
    // An assignment to an inherited name would call the setter of "__proto__", or fail if the prototype is frozen.
    if (name in object)
      Object.defineProperty(object, name, { value, writable: true, enumerable: true, configurable: true })
    else object[name] = value
  }
  return object
}

function unsupported(what: string): HearsayError {
  return new HearsayError('ERR_NOT_PLAIN', `${what} cannot be sent to other members: use ${PRESERVED}, or pass a codec`)
}
