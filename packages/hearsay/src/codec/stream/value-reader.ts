import { WireError } from 'hearsay-common'
import { type GoCodec, MsgpackReader, ObjectScanner } from 'hearsay-common/msgpack'
import type { StreamBuffer } from './stream-buffer.ts'

/** Far larger than any legitimate header or row. */
const MAX_OBJECT = 1_048_576

/** Reads msgpack values from a stream as each one becomes complete. Incomplete values are scanned only once. */
export class ValueReader {
  readonly #source: StreamBuffer
  readonly #reader = new MsgpackReader()
  #scanner: ObjectScanner | undefined

  constructor(source: StreamBuffer) {
    this.#source = source
  }

  /**
   * Returns the next value, or `undefined` if it is not complete yet.
   * @throws WireError if the value is malformed or larger than `limit` bytes
   */
  read<T extends object>(codec: GoCodec<T>, limit: number = MAX_OBJECT): T | undefined {
    return this.readWith((reader) => codec.read(reader), limit)
  }

  /** Like {@link read}, but decodes with a function instead of a codec. */
  readWith<T>(read: (reader: MsgpackReader) => T, limit: number = MAX_OBJECT): T | undefined {
    const source = this.#source
    this.#scanner ??= new ObjectScanner(source.at)
    const isComplete = this.#scanner.scan(source.bytes, source.length)
    if (this.#scanner.at - source.at > limit)
      throw new WireError('ERR_TOO_LARGE', `value exceeds the limit of ${limit} bytes`)
    if (!isComplete) return undefined
    const start = source.at
    source.at = this.#scanner.at
    this.#scanner = undefined
    return read(this.#reader.reset(source.bytes, start, source.at))
  }
}
