/**
 * Helpers that make `@bufbuild/protobuf/wire` safe for network input. They limit the item count, throw {@link
 * WireError} on malformed data, and preserve invalid UTF-8.
 */
import { BinaryReader, type BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { WireError } from './error-classes.ts'
import { flatString } from './flat-string.ts'
import { decodeUtf8, encodeUtf8 } from './utf8.ts'

/** The number of items that a message may still contain. A message and its nested messages share one budget. */
export interface ItemBudget {
  items: number
}

/**
 * Reads the fields of an untrusted protobuf message. Lengths and item counts are checked before anything is allocated,
 * and every method throws {@link WireError} on malformed input.
 */
export class ProtobufFields {
  readonly #bytes: Uint8Array
  readonly #reader: BinaryReader
  readonly #budget: ItemBudget
  #field = 0
  #wireType: WireType = WireType.Varint

  constructor(bytes: Uint8Array, budget: ItemBudget) {
    this.#bytes = bytes
    this.#reader = new BinaryReader(bytes)
    this.#budget = budget
  }

  get isAtEnd(): boolean {
    return this.#reader.pos >= this.#reader.len
  }

  /** The wire type of the field that {@link next} returned. */
  get wireType(): WireType {
    return this.#wireType
  }

  /** Returns the next field's number, or 0 at the end. Read or skip its value before calling this again. */
  next(): number {
    if (this.isAtEnd) return 0
    const [field, wireType] = orWireError(() => this.#reader.tag())
    this.#field = field
    this.#wireType = wireType
    return field
  }

  /** Reads an unsigned varint, clamped to 2^53 − 1. */
  varint(): number {
    return Math.min(Number(orWireError(() => this.#reader.uint64())), Number.MAX_SAFE_INTEGER)
  }

  /** Reads an int32 or int64, clamped to at most 2^53 − 1. */
  signed(): number {
    return Math.min(Number(orWireError(() => this.#reader.int64())), Number.MAX_SAFE_INTEGER)
  }

  /** Reads a byte string. Returns a copy, because a view would keep the whole input buffer in memory. */
  bytes(): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.#delimited())
  }

  /** Reads a byte string as a string with one character per byte. */
  binary(): string {
    return flatString(this.#delimited())
  }

  text(): string {
    return decodeUtf8(this.#delimited())
  }

  /** Reads a nested message, and counts it against the item limit. */
  message(): ProtobufFields {
    this.count()
    return new ProtobufFields(this.#delimited(), this.#budget)
  }

  /** Counts one item against the message's item limit. */
  count(): void {
    if (--this.#budget.items < 0) throw new WireError('ERR_TOO_LARGE', 'too many items in one message')
  }

  /** Skips the current field's value. */
  skip(): void {
    if (this.#wireType === WireType.Varint) this.varint()
    else if (this.#wireType === WireType.LengthDelimited) this.#delimited()
    else orWireError(() => this.#reader.skip(this.#wireType, this.#field))
  }

  /**
   * Reads a length-delimited value. Avoids `BinaryReader.bytes`, which ignores the high bits of a length and would
   * accept 2^32 + 1 as 1.
   */
  #delimited(): Uint8Array {
    const length = this.varint()
    const start = this.#reader.pos
    if (length > this.#reader.len - start) throw new WireError('ERR_MALFORMED', `field of ${length} bytes is truncated`)
    this.#reader.pos += length
    return this.#bytes.subarray(start, start + length)
  }
}

/** Writes an unsigned integer field, unless the value is `undefined`. */
export function writeVarintField(writer: BinaryWriter, field: number, value: number | undefined): void {
  if (value !== undefined) writer.tag(field, WireType.Varint).uint64(Math.trunc(value))
}

/** Writes a bytes field, unless the value is `undefined`. */
export function writeBytesField(writer: BinaryWriter, field: number, value: Uint8Array | undefined): void {
  if (value !== undefined) writer.tag(field, WireType.LengthDelimited).bytes(value)
}

/** Writes a string field, unless the value is `undefined`. */
export function writeTextField(writer: BinaryWriter, field: number, value: string | undefined): void {
  if (value !== undefined) writeBytesField(writer, field, encodeUtf8(value))
}

/** Writes a bytes field. Each character of `value` is one byte. */
export function writeBinaryField(writer: BinaryWriter, field: number, value: string): void {
  const bytes = new Uint8Array(value.length)
  for (let i = 0; i < value.length; i++) bytes[i] = value.charCodeAt(i)
  writeBytesField(writer, field, bytes)
}

/** Writes a nested message. The `write` callback supplies its fields. */
export function writeMessageField(writer: BinaryWriter, field: number, write: () => void): void {
  writer.tag(field, WireType.LengthDelimited).fork()
  write()
  writer.join()
}

/**
 * Calls `read`, and converts its errors to `WireError`. `BinaryReader` throws a `RangeError` if its input ends too
 * soon, and a plain `Error` for other problems.
 */
function orWireError<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new WireError('ERR_MALFORMED', `malformed protobuf: ${(error as Error).message}`)
  }
}
