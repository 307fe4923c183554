import { badOption, type ByteReader, ByteWriter, encodeUtf8, HearsayError, Slab, sameBytes } from 'hearsay-common'
import { checksumOf, readChecked, withChecksum } from '../../core/record-checksum.ts'

/** The first bytes of a backup. The format is described under "Backup files" in docs/internals/wire.md. */
const MAGIC = encodeUtf8('hearsay backup\n')
/** The format version that each kind of backup is written in. Every version above that of stores is one of maps. */
const FORMATS = { store: 1, map: 3 } as const
const FRAME = { header: 1, records: 2, trailer: 3 } as const
const LENGTH_BYTES = 4
/**
 * The maximum size of a frame. It is much larger than the size limit for one write, because a record can hold several
 * concurrent writes.
 */
const MAX_FRAME_BYTES = 0x10000000

/** A key with its value or its deletion. */
export interface BackupRecord {
  readonly key: string
}

/** The parts of the format in which the backups of stores and of maps differ. Reading throws a `DecodeError`. */
export interface BackupKind<Details, R extends BackupRecord> {
  readonly noun: keyof typeof FORMATS
  writeDetails(into: ByteWriter, details: Details): void
  readDetails(from: ByteReader, format: number): Details
  writeRecord(into: ByteWriter, record: R): void
  readRecord(from: ByteReader, previousKey: string, format: number): R
  hasValue(record: R): boolean
}

/** The start of a backup. */
export interface BackupHeader<Details> {
  /** The name of the store or the map. */
  readonly name: string
  /** Milliseconds since the Unix epoch. */
  readonly createdAt: number
  /** The number of records when the backup started. The final number may differ because of concurrent writes. */
  readonly expectedRecords: number
  readonly details: Details
}

/** Encodes a backup as chunks: the header, any number of pages, and the trailer. */
export class BackupEncoder<Details, R extends BackupRecord> {
  readonly #kind: BackupKind<Details, R>
  /**
   * The checksum of the previous frame. Each frame includes this checksum, so that a removed or reordered frame is
   * detected.
   */
  #previous = 0
  #records = 0
  /** Holds one frame at a time. With a slab, it gives its bytes without a copy. */
  readonly #out = new ByteWriter(new Slab())

  constructor(kind: BackupKind<Details, R>) {
    this.#kind = kind
  }

  header({ name, createdAt, expectedRecords, details }: BackupHeader<Details>): Uint8Array {
    const out = this.#start(FRAME.header)
    out.integer(FORMATS[this.#kind.noun])
    out.text(name)
    out.integer(createdAt)
    out.integer(expectedRecords)
    this.#kind.writeDetails(out, details)
    return this.#finish(out, MAGIC)
  }

  /** @throws {HearsayError} `ERR_TOO_LARGE` */
  page(records: readonly R[]): Uint8Array {
    const out = this.#start(FRAME.records)
    for (const record of records) this.#kind.writeRecord(out, record)
    this.#records += records.length
    return this.#finish(out)
  }

  trailer(): Uint8Array {
    const out = this.#start(FRAME.trailer)
    out.integer(this.#records)
    return this.#finish(out)
  }

  #start(kind: number): ByteWriter {
    const out = this.#out.clear()
    out.byte(kind)
    out.integer(this.#previous)
    return out
  }

  #finish(out: ByteWriter, prefix: Uint8Array = new Uint8Array(0)): Uint8Array {
    const frame = withChecksum(out)
    if (frame.length > MAX_FRAME_BYTES)
      throw new HearsayError('ERR_TOO_LARGE', `a key has more than ${MAX_FRAME_BYTES} bytes of concurrent values`)
    const chunk = new Uint8Array(prefix.length + LENGTH_BYTES + frame.length)
    chunk.set(prefix)
    new DataView(chunk.buffer).setUint32(prefix.length, frame.length)
    chunk.set(frame, prefix.length + LENGTH_BYTES)
    this.#previous = checksumOf(frame)
    return chunk
  }
}

/**
 * Decodes and verifies a backup from chunks of any size. Call {@link header} once, and then {@link page} until it returns
 * undefined. Both throw `ERR_CORRUPT` if the backup is damaged or truncated.
 */
export class BackupDecoder<Details, R extends BackupRecord> {
  /** The checksum of the last frame. Checksums are chained, so it also covers all earlier data. */
  checksum = 0
  readonly #kind: BackupKind<Details, R>
  readonly #nextChunk: () => Promise<Uint8Array | undefined>
  readonly #label: string
  #chunk: Uint8Array = new Uint8Array(0)
  #offset = 0
  #records = 0
  #lastKey = ''
  #format = 0

  /**
   * @param nextChunk - Reads the next chunk. Resolves to undefined at the end of the backup.
   * @param label - Names the backup in error messages.
   */
  constructor(kind: BackupKind<Details, R>, nextChunk: () => Promise<Uint8Array | undefined>, label: string) {
    this.#kind = kind
    this.#nextChunk = nextChunk
    this.#label = label
  }

  /** @throws {HearsayError} `ERR_BAD_OPTION` if this is not a backup of this kind; `ERR_UNSUPPORTED` if its format is newer. */
  async header(): Promise<BackupHeader<Details>> {
    const magic = await this.#take(MAGIC.length)
    if (!sameBytes(magic, MAGIC.subarray(0, magic.length))) throw badOption(`${this.#label} is not a hearsay backup`)
    return this.#frame((kind, from) => {
      if (kind !== FRAME.header) from.fail('the header is missing')
      const version = from.integer('the format version', 1)
      if (version > FORMATS.map) {
        const problem = `was written by a newer hearsay (format ${version}, supported format ${FORMATS.map})`
        throw new HearsayError('ERR_UNSUPPORTED', `${this.#label} ${problem}: upgrade hearsay`)
      }
      const noun = version === FORMATS.store ? 'store' : 'map'
      if (noun !== this.#kind.noun)
        throw badOption(`${this.#label} is the backup of a ${noun}, so it cannot be restored into a ${this.#kind.noun}`)
      this.#format = version
      return {
        name: from.text('the name'),
        createdAt: from.integer('the time'),
        expectedRecords: from.integer('the number of records'),
        details: this.#kind.readDetails(from, version),
      }
    })
  }

  /** Returns the next records, or undefined once the trailer has been verified. */
  async page(): Promise<R[] | undefined> {
    const records = await this.#frame((kind, from) => {
      if (kind === FRAME.records) return this.#readRecords(from)
      if (kind !== FRAME.trailer || from.integer('the number of records') !== this.#records) from.fail('bad trailer')
      return null
    })
    if (records !== null) return records
    if ((await this.#take(1)).length > 0) throw this.#corrupt(`has extra data at byte ${this.#offset - 1}`)
    return undefined
  }

  #readRecords(from: ByteReader): R[] {
    const records: R[] = []
    while (!from.isAtEnd) {
      const record = this.#kind.readRecord(from, this.#lastKey, this.#format)
      this.#lastKey = record.key
      records.push(record)
    }
    this.#records += records.length
    return records
  }

  async #frame<T>(read: (kind: number, from: ByteReader) => T): Promise<T> {
    const damaged = `is damaged after byte ${this.#offset}`
    const length = new DataView((await this.#takeAll(LENGTH_BYTES)).buffer).getUint32(0)
    if (length > MAX_FRAME_BYTES) throw this.#corrupt(damaged)
    const frame = await this.#takeAll(length)
    const result = readChecked(frame, (from) => {
      const kind = from.byte('the frame type')
      if (from.integer('a checksum') !== this.checksum) from.fail('a frame is out of order')
      const value = read(kind, from)
      from.end()
      return value
    })
    if (result === undefined) throw this.#corrupt(damaged)
    this.checksum = checksumOf(frame)
    return result
  }

  async #takeAll(length: number): Promise<Uint8Array> {
    const bytes = await this.#take(length)
    if (bytes.length < length) throw this.#corrupt(`is truncated: it ends after ${this.#offset} bytes`)
    return bytes
  }

  /** Reads and copies the next `length` bytes. Returns fewer bytes only at the end of the backup. */
  async #take(length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length)
    let filled = 0
    while (filled < length) {
      const chunk = this.#chunk.length > 0 ? this.#chunk : await this.#nextChunk()
      if (chunk === undefined) break
      const part = chunk.subarray(0, length - filled)
      bytes.set(part, filled)
      filled += part.length
      this.#chunk = chunk.subarray(part.length)
    }
    this.#offset += filled
    return bytes.subarray(0, filled)
  }

  #corrupt(problem: string): HearsayError {
    return new HearsayError('ERR_CORRUPT', `${this.#label} ${problem}; use another copy`)
  }
}
