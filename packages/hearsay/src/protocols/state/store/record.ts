import { sha256 } from '../../../base/sha256.ts'
import { compareStamps, readStamp, type Stamp, writeStamp } from '../clocks/stamp.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { areEqual } from '../reconcile/words.ts'
import { readCauses, writeCauses } from './causes.ts'
import type { LastWrite } from './comparison.ts'
import { compareVersions, latestByClock, type Version } from './version.ts'

/** All that is known of a key. */
export interface StoreRecord {
  readonly key: string
  /** At least one; several if they did not know of each other. The latest comes first. */
  readonly versions: readonly Version[]
  /** Which writes are known, those that were replaced too: up to the latest one of each clock, by its number. */
  readonly seen: readonly Stamp[]
}

/** A record as it is stored and sent. */
export interface Sealed extends StoreRecord {
  /** With a checksum at the end. */
  readonly bytes: Uint8Array
  /** SHA-256 of all but the checksum: equal records have equal ids, on every node. */
  readonly id: Uint8Array
}

/** The first byte of a record. Who changes what follows it takes another number. */
const FORMAT = { plain: 1, linked: 2 } as const
/** Of the id, which is needed anyway. Eight bytes miss one damage in 10^19. */
const CHECKSUM_BYTES = 8

/** Whether a record says of any of its versions what it follows from. */
export function isLinked({ versions }: Pick<StoreRecord, 'versions'>): boolean {
  return versions.some(({ causes }) => causes !== undefined)
}

/** Turns a record into bytes. */
export function seal(record: StoreRecord): Sealed {
  const out = new ByteWriter()
  writeRecord(record, out)
  const id = sha256(out.written())
  out.raw(id.subarray(0, CHECKSUM_BYTES))
  return { ...record, bytes: out.written(), id }
}

/**
 * Reads what {@link seal} has made.
 * @param latestMs a later stamp is refused, since it would win for ever
 * @throws DecodeError also if a single bit is not as it was
 */
export function unseal(bytes: Uint8Array, latestMs?: number): Sealed {
  const end = Math.max(0, bytes.length - CHECKSUM_BYTES)
  const id = sha256(bytes.subarray(0, end))
  if (end === 0 || !areEqual(bytes.subarray(end), id)) throw new DecodeError('the checksum of a record is wrong', end)
  const reader = new ByteReader(bytes.subarray(0, end), latestMs)
  const record = readRecord(reader)
  reader.end()
  return { ...record, bytes, id }
}

/** The key of a record that is refused, if that much can be read. */
export function keyIn(bytes: Uint8Array): string | undefined {
  return beginning(bytes, (reader) => readHead(reader).key)
}

/** The last write of a record, if that much can be read. No checksum is looked at: that takes long where values are large. */
export function lastWriteIn(bytes: Uint8Array): (LastWrite & Pick<StoreRecord, 'key'>) | undefined {
  return beginning(bytes, (reader) => {
    const { key } = readHead(reader)
    reader.count('versions', 1)
    const { stamp, length } = readVersionHead(reader)
    return { key, writtenAt: stamp.wallMs, isDeletion: length === 0 }
  })
}

/** What can be read of bytes that may be no record. */
function beginning<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): T | undefined {
  try {
    return read(new ByteReader(bytes))
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

function writeRecord({ key, versions, seen }: StoreRecord, out: ByteWriter): void {
  const format = isLinked({ versions }) ? FORMAT.linked : FORMAT.plain
  out.byte(format)
  out.text(key)
  out.integer(versions.length)
  for (const version of versions) {
    writeVersion(version, out)
    if (format === FORMAT.linked) writeLinks(version, out)
  }
  const others = seen.filter((stamp) => !versions.some((version) => compareStamps(version.stamp, stamp) === 0))
  out.integer(others.length)
  for (const stamp of others) writeStamp(stamp, out)
}

function writeVersion({ stamp, untilMs, value }: Version, out: ByteWriter): void {
  writeStamp(stamp, out)
  out.integer(untilMs === Number.POSITIVE_INFINITY ? 0 : untilMs - stamp.wallMs)
  out.integer(value === undefined ? 0 : value.length + 1)
  if (value !== undefined) out.raw(value)
}

function writeLinks({ causes }: Version, out: ByteWriter): void {
  out.byte(causes === undefined ? 0 : 1)
  if (causes !== undefined) writeCauses(causes, out)
}

function readHead(from: ByteReader): { readonly format: number; readonly key: string } {
  const format = from.byte('the format of a record')
  if (format !== FORMAT.plain && format !== FORMAT.linked) from.refuse(`records of format ${format} are not known here`)
  return { format, key: from.text('a key') }
}

function readRecord(from: ByteReader): StoreRecord {
  const { format, key } = readHead(from)
  const versions: Version[] = []
  for (let left = from.count('versions', 1); left > 0; left--) {
    const version = readVersion(from, versions.at(-1))
    versions.push(format === FORMAT.linked ? withLinks(version, from) : version)
  }
  if (format === FORMAT.linked && !isLinked({ versions })) from.refuse('no version has causes')
  const others: Stamp[] = []
  for (let left = from.count('stamps'); left > 0; left--) others.push(readStamp(from))
  return { key, versions, seen: latestByClock([...versions.map(({ stamp }) => stamp), ...others]) }
}

function withLinks(version: Version, from: ByteReader): Version {
  const isOne = from.byte('whether there are causes')
  if (isOne > 1) from.refuse(`${isOne} does not say whether there are causes`)
  return isOne === 0 ? version : { ...version, causes: readCauses(from) }
}

/** All but the value; the length is 0 if there is none, else one more than that of the value. */
function readVersionHead(from: ByteReader): {
  readonly stamp: Stamp
  readonly lifeMs: number
  readonly length: number
} {
  const stamp = readStamp(from)
  const lifeMs = from.integer('the life of a version')
  return { stamp, lifeMs, length: from.integer('the length of a value') }
}

function readVersion(from: ByteReader, previous: Version | undefined): Version {
  const { stamp, lifeMs, length } = readVersionHead(from)
  const value = length === 0 ? undefined : from.raw('a value', length - 1).slice()
  const version = { stamp, untilMs: lifeMs === 0 ? Number.POSITIVE_INFINITY : stamp.wallMs + lifeMs, value }
  if (previous !== undefined && compareVersions(previous, version) <= 0) from.refuse('a version is out of order')
  return version
}
