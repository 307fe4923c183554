import { ByteReader } from '../../encoding/byte-reader.ts'
import { type Bound, ID_BYTES } from '../items/item.ts'
import { FINGERPRINT_BYTES } from './fingerprint.ts'
import { END, Mode } from './range-writer.ts'

/** A range as a message has it: it goes on from where the last one ended. */
export interface Range {
  /** Where it ends. */
  readonly bound: Bound
  readonly mode: (typeof Mode)[keyof typeof Mode]
  /** A fingerprint, or ids one behind the other. */
  readonly content: Uint8Array
}

/** Reads a message of Negentropy. Each method throws a DecodeError for what is none. */
export class RangeReader {
  readonly #reader: ByteReader
  #lastTime = 0

  constructor(bytes: Uint8Array) {
    this.#reader = new ByteReader(bytes)
  }

  /** The first byte. */
  version(): number {
    const version = this.#reader.byte('the version')
    if (version < 0x60 || version > 0x6f) this.#reader.refuse(`0x${version.toString(16)} is no version of Negentropy`)
    return version
  }

  /** The next range; undefined at the end. */
  next(): Range | undefined {
    if (this.#reader.isAtEnd) return undefined
    const bound = this.#bound()
    const mode = this.#varint('a mode')
    if (mode === Mode.skip) return { bound, mode, content: new Uint8Array(0) }
    if (mode === Mode.fingerprint) return { bound, mode, content: this.#reader.raw('a fingerprint', FINGERPRINT_BYTES) }
    if (mode !== Mode.ids) return this.#reader.refuse(`${mode} is no mode of a range`)
    return { bound, mode, content: this.#reader.raw('a list of ids', this.#varint('a number of ids') * ID_BYTES) }
  }

  #bound(): Bound {
    const time = this.#time()
    const length = this.#varint('the length of a bound')
    if (length > ID_BYTES) this.#reader.refuse(`a bound has ${length} bytes of an id, which has ${ID_BYTES}`)
    return { time, id: this.#reader.raw('a bound', length) }
  }

  /** Times are written as differences; 0 is the end. */
  #time(): number {
    const difference = this.#varint('a time')
    const time = difference === 0 ? END.time : this.#lastTime + difference - 1
    if (time > Number.MAX_SAFE_INTEGER && time !== END.time) this.#reader.refuse('a time is 2^53 or more')
    this.#lastTime = time
    return time
  }

  #varint(what: string): number {
    let value = 0
    for (;;) {
      const byte = this.#reader.byte(what)
      value = value * 0x80 + (byte & 0x7f)
      if (value > Number.MAX_SAFE_INTEGER) this.#reader.refuse(`${what} is 2^53 or more`)
      if (byte < 0x80) return value
    }
  }
}
