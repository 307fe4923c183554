import { sha256 } from '../../../base/sha256.ts'
import { compareTimestamps, readTimestamp, type HybridTimestamp, writeTimestamp } from '../clocks/timestamp.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { areEqual } from '../reconcile/words.ts'
import { readDependencies, writeDependencies } from './dependencies.ts'
import type { LastWrite } from './comparison.ts'
import { compareVersions, latestByClock, type Version } from './version.ts'

/** The replicated state of one key. */
export interface StoreRecord {
  readonly key: string
  /** The concurrent versions, newest first. There is at least one. */
  readonly versions: readonly Version[]
  /** The causal context: the latest observed write of each clock, including replaced writes, sorted by clock id. */
  readonly seen: readonly HybridTimestamp[]
}

/** A record together with its encoding and id. */
export interface EncodedRecord extends StoreRecord {
  /** The stored and transmitted form, which ends with a checksum. */
  readonly bytes: Uint8Array
  /** The SHA-256 of the encoding without the checksum. Equal records have equal ids on every node. */
  readonly id: Uint8Array
}

/** The first byte of an encoded record. Any change to the encoding needs a new format number. */
const FORMAT = { plain: 1, dependentKeys: 2 } as const
/** The checksum is a prefix of the id. Eight bytes miss one corruption in 10^19. */
const CHECKSUM_BYTES = 8

/** Returns whether any version of a record carries a dependency list. */
export function hasDependencies({ versions }: Pick<StoreRecord, 'versions'>): boolean {
  return versions.some(({ dependencies }) => dependencies !== undefined)
}

/** Encodes a record and computes its id and checksum. */
export function encodeRecord(record: StoreRecord): EncodedRecord {
  const out = new ByteWriter()
  writeRecord(record, out)
  const id = sha256(out.toBytes())
  out.raw(id.subarray(0, CHECKSUM_BYTES))
  return { ...record, bytes: out.toBytes(), id }
}

/**
 * Decodes and verifies the output of {@link encodeRecord}.
 * @param maxTimestampMs - Rejects a later timestamp, which would win every conflict.
 * @throws {DecodeError} If the record is malformed or its checksum does not match.
 */
export function decodeRecord(bytes: Uint8Array, maxTimestampMs?: number): EncodedRecord {
  const end = Math.max(0, bytes.length - CHECKSUM_BYTES)
  const id = sha256(bytes.subarray(0, end))
  if (end === 0 || !areEqual(bytes.subarray(end), id)) throw new DecodeError('record checksum mismatch', end)
  const reader = new ByteReader(bytes.subarray(0, end), maxTimestampMs)
  const record = readRecord(reader)
  reader.end()
  return { ...record, bytes, id }
}

/** Returns the key of a possibly corrupt record, if it is readable. */
export function peekKey(bytes: Uint8Array): string | undefined {
  return tryRead(bytes, (reader) => readHead(reader).key)
}

/**
 * Returns the key and last write of a record, if they are readable. Skips the checksum, which is slow for large values.
 */
export function peekLastWrite(bytes: Uint8Array): (LastWrite & Pick<StoreRecord, 'key'>) | undefined {
  return tryRead(bytes, (reader) => {
    const { key } = readHead(reader)
    reader.count('versions', 1)
    const { stamp, length } = readVersionHead(reader)
    return { key, writtenAt: stamp.wallMs, isDeletion: length === 0 }
  })
}

/** Reads the start of a possibly corrupt record. Returns undefined if it cannot be decoded. */
function tryRead<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): T | undefined {
  try {
    return read(new ByteReader(bytes))
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

function writeRecord({ key, versions, seen }: StoreRecord, out: ByteWriter): void {
  const format = hasDependencies({ versions }) ? FORMAT.dependentKeys : FORMAT.plain
  out.byte(format)
  out.text(key)
  out.integer(versions.length)
  for (const version of versions) {
    writeVersion(version, out)
    if (format === FORMAT.dependentKeys) writeDependencyList(version, out)
  }
  const others = seen.filter((stamp) => !versions.some((version) => compareTimestamps(version.stamp, stamp) === 0))
  out.integer(others.length)
  for (const stamp of others) writeTimestamp(stamp, out)
}

function writeVersion({ stamp, untilMs, value }: Version, out: ByteWriter): void {
  writeTimestamp(stamp, out)
  out.integer(untilMs === Number.POSITIVE_INFINITY ? 0 : untilMs - stamp.wallMs)
  out.integer(value === undefined ? 0 : value.length + 1)
  if (value !== undefined) out.raw(value)
}

function writeDependencyList({ dependencies }: Version, out: ByteWriter): void {
  out.byte(dependencies === undefined ? 0 : 1)
  if (dependencies !== undefined) writeDependencies(dependencies, out)
}

function readHead(from: ByteReader): { readonly format: number; readonly key: string } {
  const format = from.byte('the format of a record')
  if (format !== FORMAT.plain && format !== FORMAT.dependentKeys) from.fail(`unknown record format ${format}`)
  return { format, key: from.text('a key') }
}

function readRecord(from: ByteReader): StoreRecord {
  const { format, key } = readHead(from)
  const versions: Version[] = []
  for (let left = from.count('versions', 1); left > 0; left--) {
    const version = readVersion(from, versions.at(-1))
    versions.push(format === FORMAT.dependentKeys ? readDependencyList(version, from) : version)
  }
  if (format === FORMAT.dependentKeys && !hasDependencies({ versions }))
    from.fail('the record format requires dependencies, but no version has any')
  const others: HybridTimestamp[] = []
  for (let left = from.count('timestamps'); left > 0; left--) others.push(readTimestamp(from))
  return { key, versions, seen: latestByClock([...versions.map(({ stamp }) => stamp), ...others]) }
}

function readDependencyList(version: Version, from: ByteReader): Version {
  const flag = from.byte('the dependency flag')
  if (flag > 1) from.fail(`invalid dependency flag ${flag}`)
  return flag === 0 ? version : { ...version, dependencies: readDependencies(from) }
}

/** Reads a version up to its value. `length` is the value's length plus one, or 0 for a tombstone. */
function readVersionHead(from: ByteReader): {
  readonly stamp: HybridTimestamp
  readonly lifetimeMs: number
  readonly length: number
} {
  const stamp = readTimestamp(from)
  const lifetimeMs = from.integer('the lifetime of a version')
  return { stamp, lifetimeMs, length: from.integer('the length of a value') }
}

function readVersion(from: ByteReader, previous: Version | undefined): Version {
  const { stamp, lifetimeMs, length } = readVersionHead(from)
  if (!Number.isSafeInteger(stamp.wallMs + lifetimeMs)) from.fail('a version expires after 2^53')
  const value = length === 0 ? undefined : from.raw('a value', length - 1).slice()
  const version = { stamp, untilMs: lifetimeMs === 0 ? Number.POSITIVE_INFINITY : stamp.wallMs + lifetimeMs, value }
  if (previous !== undefined && compareVersions(previous, version) <= 0) from.fail('a version is out of order')
  return version
}
