import { decodeUtf8 } from '../../../base/utf8.ts'
import { VarintReader } from '../../../base/varint.ts'
import { DecodeError } from './decode-error.ts'

/** Reads what a ByteWriter wrote. Each `what` names the thing in the error that is thrown if it is not there. */
export class ByteReader {
  /** Times after this one are refused, ms since 1970: somebody's clock is wrong. */
  readonly latestMs: number
  readonly #reader: VarintReader
  readonly #length: number

  constructor(bytes: Uint8Array, latestMs: number = Number.POSITIVE_INFINITY) {
    this.#reader = new VarintReader(bytes)
    this.#length = bytes.length
    this.latestMs = latestMs
  }

  /** Whether everything has been read. */
  get isAtEnd(): boolean {
    return this.#reader.isAtEnd
  }

  /** An integer from `least` to `most`. @throws DecodeError */
  integer(what: string, least = 0, most: number = Number.MAX_SAFE_INTEGER): number {
    const { at } = this.#reader
    const value = this.#reader.next()
    if (Number.isNaN(value)) throw new DecodeError(`${what} is cut off or too large`, at)
    if (value < least || value > most) throw new DecodeError(`${what} is ${value}, not in ${least}…${most}`, at)
    return value
  }

  /**
   * How many things follow. As each takes a byte or more, a claim beyond what is left is refused before anybody makes
   * room for it. @throws DecodeError
   */
  count(what: string, least = 0): number {
    return this.integer(`the number of ${what}`, least, this.#length - this.#reader.at)
  }

  /** So many bytes, not copied. @throws DecodeError */
  raw(what: string, length: number): Uint8Array {
    const { at } = this.#reader
    const bytes = this.#reader.take(length)
    if (bytes === undefined) throw new DecodeError(`${what} is cut off`, at)
    return bytes
  }

  /** One byte. @throws DecodeError */
  byte(what: string): number {
    return this.raw(what, 1)[0] as number
  }

  /** @throws DecodeError */
  double(what: string): number {
    const { buffer, byteOffset } = this.raw(what, 8)
    return new DataView(buffer, byteOffset).getFloat64(0)
  }

  /** Bytes behind their length, copied. @throws DecodeError */
  bytes(what: string): Uint8Array {
    return this.raw(what, this.integer(`the length of ${what}`)).slice()
  }

  /** @throws DecodeError */
  text(what: string): string {
    return decodeUtf8(this.raw(what, this.integer(`the length of ${what}`)))
  }

  /** A list of names has each once, in order: so one state has one encoding. @throws DecodeError */
  nextText(what: string, previous: string | undefined): string {
    const { at } = this.#reader
    const text = this.text(what)
    if (previous !== undefined && text <= previous) throw new DecodeError(`${what} is out of order`, at)
    return text
  }

  /** @throws DecodeError saying where what was read last ended */
  refuse(wrong: string): never {
    throw new DecodeError(wrong, this.#reader.at)
  }

  /** @throws DecodeError if there is more */
  end(): void {
    if (!this.#reader.isAtEnd) this.refuse('something follows the end')
  }
}
