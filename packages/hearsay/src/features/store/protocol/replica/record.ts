import {
  ByteReader,
  ByteWriter,
  DecodeError,
  decodeUtf8,
  utf8Length,
  varintLength,
  VarintReader,
  writeUtf8,
  writeVarint,
} from 'hearsay-common'
import {
  type HybridTimestamp,
  putTimestamp,
  TIMESTAMP_BYTES,
  timestampAt,
} from '../../../../replication/clocks/timestamp.ts'
import { CHECKSUM_BYTES, checksumOf, hasChecksum, writeChecksum } from '../../../../core/record-checksum.ts'
import { type CausalDependency, readDependencies, writeDependencies } from './dependencies.ts'
import { decodeProof, encodeProof } from './proof.ts'
import { compareVersions, includesWrite, latestByClock, type SignedVersion, type Version } from './version.ts'

/** The replicated state of one key. */
export interface StoreRecord {
  readonly key: string
  /** The concurrent versions, newest first. There is at least one. */
  readonly versions: readonly Version[]
  /**
   * The causal context, sorted by clock id. It holds the latest timestamp of each clock that has ever written this key.
   * Replaced writes count too.
   */
  readonly seen: readonly HybridTimestamp[]
  /**
   * Whether merging keeps all concurrent versions. The writer sets this flag, so that all replicas merge the record the
   * same way.
   */
  readonly keepsAll: boolean
  /**
   * The record must be kept until this time, so that another replica cannot bring back a replaced version. It is the
   * latest expiry time among the replaced versions, or 0 if none of them outlives `versions`.
   */
  readonly replacedUntilMs: number
}

/** A record together with its encoding and id. Each version's value shares memory with `bytes`. */
export interface EncodedRecord extends StoreRecord {
  /** The record as it is stored and transmitted. It ends with a checksum. */
  readonly bytes: Uint8Array
  /** A 52-bit hash of `bytes`. Equal records have equal ids on every node. */
  readonly id: number
}

/** The maximum number of concurrent versions of a key. */
export const MAX_VERSIONS = 4096

/**
 * The format number, stored in the high three bits of a record's first byte. Any change to the encoding needs a new
 * number.
 */
const FORMAT = { plain: 1, signed: 2 } as const
/** The flags in the low five bits of a record's first byte. */
const FLAGS = { keepsAll: 1, hasDependencies: 2, hasReplaced: 4, hasLists: 8, hasOrigins: 16 } as const

/** Returns whether any version of a record carries a dependency list. */
export function hasDependencies({ versions }: Pick<StoreRecord, 'versions'>): boolean {
  for (const { dependencies } of versions) if (dependencies !== undefined) return true
  return false
}

/**
 * Returns whether every version of a record has a signature proof. If any version lacks one, the record is encoded
 * without proofs.
 */
export function isSigned({ versions }: Pick<StoreRecord, 'versions'>): boolean {
  for (const { proof } of versions) if (proof === undefined) return false
  return true
}

/** Returns whether any version has a value. A record with no value is a tombstone. */
export function hasValue({ versions }: Pick<StoreRecord, 'versions'>): boolean {
  for (const { value } of versions) if (value !== undefined) return true
  return false
}

/** Returns the timestamp of a record's newest version. */
export function latestStamp({ versions }: Pick<StoreRecord, 'versions'>): HybridTimestamp {
  return (versions[0] as Version).stamp
}

/** Encodes a record. The values are copied. See "Records" in docs/internals/wire.md for the format. */
export function encodeRecord(record: StoreRecord): EncodedRecord {
  const { key, versions, seen, keepsAll, replacedUntilMs } = record
  const isSingle = versions.length === 1 && seen.length === 1
  const others = isSingle ? [] : seen.filter((stamp) => !includesWrite(versions, stamp))
  const lists = hasDependencies(record) ? versions.map(encodeDependencies) : undefined
  const proofs = isSigned(record) ? versions.map((one) => encodeProof((one as SignedVersion).proof)) : undefined
  const hasLists = versions.length > 1 || others.length > 0
  const hasOrigins = versions.some(({ origin }) => origin !== undefined)
  const keyBytes = utf8Length(key)
  let size = 1 + varintLength(keyBytes) + keyBytes + CHECKSUM_BYTES
  if (replacedUntilMs > 0) size += varintLength(timeToWire(replacedUntilMs))
  if (hasLists) size += varintLength(versions.length) + varintLength(others.length) + TIMESTAMP_BYTES * others.length
  for (const version of versions) size += versionBytes(version) + Number(hasOrigins)
  for (const list of lists ?? []) size += varintLength(list.length) + list.length
  if (proofs !== undefined) for (const proof of proofs) size += varintLength(proof.length) + proof.length

  const bytes = allocate(size)
  const format = proofs === undefined ? FORMAT.plain : FORMAT.signed
  bytes[0] = (format << 5) | flagsOf(record, lists !== undefined, hasLists) | (hasOrigins ? FLAGS.hasOrigins : 0)
  let at = writeUtf8(key, bytes, writeVarint(keyBytes, bytes, 1))
  if (replacedUntilMs > 0) at = writeVarint(timeToWire(replacedUntilMs), bytes, at)
  if (hasLists) at = writeVarint(others.length, bytes, writeVarint(versions.length, bytes, at))
  for (const stamp of others) at = putTimestamp(stamp, bytes, at)
  const copies = versions.map((version, i): Version => {
    const { stamp, untilMs, value, origin } = version
    at = writeVarint(timeToWire(untilMs), bytes, putTimestamp(stamp, bytes, at))
    at = writeVarint(value === undefined ? 0 : value.length + 1, bytes, at)
    const copy = value && bytes.subarray(at, at + value.length)
    if (value !== undefined) at = put(value, bytes, at)
    if (hasOrigins) bytes[at++] = origin === undefined ? 0 : 1
    if (origin !== undefined) at = putTimestamp(origin, bytes, at)
    const list = lists?.[i]
    if (list !== undefined) at = put(list, bytes, writeVarint(list.length, bytes, at))
    const proof = proofs?.[i]
    if (proof === undefined) return { stamp, untilMs, value: copy, origin, dependencies: version.dependencies }
    at = put(proof, bytes, writeVarint(proof.length, bytes, at))
    return { ...version, value: copy }
  })
  writeChecksum(bytes)
  return { key, versions: copies, seen, keepsAll, replacedUntilMs, bytes, id: checksumOf(bytes) }
}

/**
 * Decodes and verifies the output of {@link encodeRecord}.
 * @param expectedKey - The key under which the record is stored, if known.
 * @throws {DecodeError} If the record is malformed, belongs to another key, or its checksum does not match.
 */
export function decodeRecord(bytes: Uint8Array, expectedKey?: string): EncodedRecord {
  if (!hasChecksum(bytes)) throw new DecodeError('record checksum mismatch', bytes.length)
  const from = new VarintReader(bytes, 1, bytes.length - CHECKSUM_BYTES)
  const flags = bytes[0] as number
  if (flags >> 5 !== FORMAT.plain && flags >> 5 !== FORMAT.signed)
    throw new DecodeError(`unknown record format ${flags >> 5}`, 0)
  const key = readKey(bytes, from, expectedKey)
  const replacedUntilMs = flags & FLAGS.hasReplaced ? timeFromWire(from.next()) : 0
  const count = flags & FLAGS.hasLists ? from.next() : 1
  const otherCount = flags & FLAGS.hasLists ? from.next() : 0
  if (!(count >= 1 && count <= MAX_VERSIONS)) throw new DecodeError(`a record cannot have ${count} versions`, 0)
  const keepsAll = (flags & FLAGS.keepsAll) !== 0
  const others = otherCount === 0 ? undefined : readStamps(bytes, from, otherCount)
  const versions = readVersions(bytes, from, count, flags)
  if (!from.isAtEnd) throw new DecodeError('the record is truncated or has trailing bytes', bytes.length)
  const stamps = count === 1 ? [(versions[0] as Version).stamp] : versions.map(({ stamp }) => stamp)
  const seen = latestByClock(others === undefined ? stamps : [...others, ...stamps])
  return { key, versions, seen, keepsAll, replacedUntilMs, bytes, id: checksumOf(bytes) }
}

/** Like {@link decodeRecord}, but returns undefined if the record is corrupt. */
export function decodeIfIntact(bytes: Uint8Array, key: string): EncodedRecord | undefined {
  try {
    return decodeRecord(bytes, key)
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

/** Returns the key of a record that may be corrupt. Returns undefined if the key is unreadable. */
export function peekKey(bytes: Uint8Array): string | undefined {
  const from = new VarintReader(bytes, 1)
  const key = from.take(from.next())
  return key && decodeUtf8(key)
}

/**
 * Reads the expiry time from an encoded record without verifying the record. Returns 0 if the record has no value or
 * several values.
 */
export function peekExpiry(bytes: Uint8Array): number {
  if (((bytes[0] as number) & (FLAGS.hasLists | FLAGS.hasReplaced)) !== 0) return 0
  const from = new VarintReader(bytes, 1)
  from.skip(from.next() + TIMESTAMP_BYTES)
  const untilMs = timeFromWire(from.next())
  return from.next() > 0 ? untilMs : 0
}

function flagsOf({ keepsAll, replacedUntilMs }: StoreRecord, hasDependencyLists: boolean, hasLists: boolean): number {
  return (
    (keepsAll ? FLAGS.keepsAll : 0) |
    (hasDependencyLists ? FLAGS.hasDependencies : 0) |
    (replacedUntilMs > 0 ? FLAGS.hasReplaced : 0) |
    (hasLists ? FLAGS.hasLists : 0)
  )
}

function versionBytes({ untilMs, value, origin }: Version): number {
  const head = (origin === undefined ? 1 : 2) * TIMESTAMP_BYTES + varintLength(timeToWire(untilMs))
  return head + (value === undefined ? 1 : varintLength(value.length + 1) + value.length)
}

/** Encodes a version's dependencies. The result is empty if the version was not written through a session. */
function encodeDependencies({ dependencies }: Version): Uint8Array {
  const out = new ByteWriter()
  if (dependencies !== undefined) writeDependencies(dependencies, out)
  return out.toBytes()
}

function decodeDependencies(list: Uint8Array | undefined): readonly CausalDependency[] | undefined {
  if (list === undefined || list.length === 0) return undefined
  const reader = new ByteReader(list)
  const dependencies = readDependencies(reader)
  reader.end()
  return dependencies
}

/** Reads a record's key. Skips UTF-8 decoding if `expected` is ASCII and matches the bytes. */
function readKey(bytes: Uint8Array, from: VarintReader, expected: string | undefined): string {
  const length = from.next()
  const start = from.at
  from.skip(length)
  if (Number.isNaN(from.at)) throw new DecodeError('the key is truncated', 1)
  if (expected?.length === length && startsWithAscii(bytes, start, expected)) return expected
  const key = decodeUtf8(bytes, start, from.at)
  if (expected !== undefined && key !== expected) throw new DecodeError('the record belongs to another key', 1)
  return key
}

function startsWithAscii(bytes: Uint8Array, start: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit >= 0x80 || bytes[start + i] !== unit) return false
  }
  return true
}

function readStamp(bytes: Uint8Array, from: VarintReader): HybridTimestamp {
  const { at } = from
  from.skip(TIMESTAMP_BYTES)
  if (Number.isNaN(from.at)) throw new DecodeError('a timestamp is truncated', bytes.length)
  return timestampAt(bytes, at)
}

function readStamps(bytes: Uint8Array, from: VarintReader, count: number): HybridTimestamp[] {
  const stamps: HybridTimestamp[] = []
  while (stamps.length < count) stamps.push(readStamp(bytes, from))
  return stamps
}

function readVersions(bytes: Uint8Array, from: VarintReader, count: number, flags: number): Version[] {
  const versions = [readVersion(bytes, from, flags)] // an empty array would grow by 17 slots
  while (versions.length < count) {
    const version = readVersion(bytes, from, flags)
    if (compareVersions(versions.at(-1) as Version, version) <= 0)
      throw new DecodeError('a version is out of order', from.at)
    versions.push(version)
  }
  return versions
}

/** Reads a version. A truncated field leaves the reader in its failed state, which the caller checks. */
function readVersion(bytes: Uint8Array, from: VarintReader, flags: number): Version {
  const stamp = readStamp(bytes, from)
  const untilMs = timeFromWire(from.next())
  const length = from.next()
  const start = from.at
  if (length > 0) from.skip(length - 1)
  const value = length > 0 ? bytes.subarray(start, from.at) : undefined
  const origin = flags & FLAGS.hasOrigins && from.byte() > 0 ? readStamp(bytes, from) : undefined
  const dependencies = flags & FLAGS.hasDependencies ? decodeDependencies(from.take(from.next())) : undefined
  if (flags >> 5 === FORMAT.plain) return { stamp, untilMs, value, origin, dependencies }
  return { stamp, untilMs, value, origin, dependencies, proof: decodeProof(from.take(from.next())) }
}

function timeToWire(ms: number): number {
  return ms === Number.POSITIVE_INFINITY ? 0 : ms
}

function timeFromWire(value: number): number {
  return value === 0 ? Number.POSITIVE_INFINITY : value
}

function put(source: Uint8Array, into: Uint8Array, at: number): number {
  into.set(source, at)
  return at + source.length
}

const POOL_BYTES = 32_768
let pool = new Uint8Array(0)
let poolUsed = 0

/**
 * Allocates memory for a record. Small records share a buffer, because allocating a buffer takes longer than encoding a
 * record.
 */
function allocate(size: number): Uint8Array {
  if (size > POOL_BYTES / 8) return new Uint8Array(size)
  if (poolUsed + size > pool.length) {
    pool = new Uint8Array(POOL_BYTES)
    poolUsed = 0
  }
  poolUsed += size
  return pool.subarray(poolUsed - size, poolUsed)
}
