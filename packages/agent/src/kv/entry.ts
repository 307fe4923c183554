import type { StrongRange } from 'hearsay/unstable/admin'
import { stringify } from '../consul/response-body.ts'
import { consulIndex } from './consul-index.ts'

/** A key's value and its metadata. */
export interface KvValue {
  readonly value: Buffer
  /** An unsigned 64-bit number for the client's own use. */
  readonly flags: bigint
  readonly lockIndex: number
  /** The id of the session that holds the key's lock, or `''`. */
  readonly session: string
  readonly createIndex: number
}

/** A key and its value. */
export interface KvEntry extends KvValue {
  readonly key: string
  readonly modifyIndex: number
  /** The result of {@link entryText}, if the entry remembers it. */
  readonly text?: string
}

/** The entries in a key range, with the range's blocking query index (`X-Consul-Index`). */
export interface Listing<T> {
  readonly entries: readonly T[]
  readonly index: number
}

/** Data that supports blocking queries. */
export interface Watchable<T> {
  readonly read: (range: StrongRange) => Promise<Listing<T>>
  /** Calls a listener when the range may have changed. Returns a function that removes the listener. */
  subscribe(range: StrongRange, listener: () => void): () => void
  /** The highest index of any key. Undefined if indexes are local to each agent, as with the gossip store. */
  readonly newestIndex?: number
}

/**
 * The first byte of an encoded value. This byte never occurs in UTF-8, so plain text from another program is never
 * mistaken for an encoded value.
 */
const MAGIC = 0xc1
/**
 * The size of a value's fixed header: the magic byte, the flags, the lock index, the create index and the length of the
 * session id.
 */
const HEADER_BYTES = 26

/** Encodes a value for the gossip store or the strong store. */
export function encodeValue({ value, flags, lockIndex, createIndex, session }: KvValue): Buffer {
  const header = Buffer.alloc(HEADER_BYTES, MAGIC)
  header.writeBigUInt64BE(flags, 1)
  header.writeDoubleBE(lockIndex, 9)
  header.writeDoubleBE(createIndex, 17)
  header.writeUInt8(session.length, 25)
  return Buffer.concat([header, Buffer.from(session, 'latin1'), value])
}

/** Reverses {@link encodeValue}. If `stored` has no header, all of it is taken as the value. */
export function decodeValue(stored: Uint8Array): KvValue {
  const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length)
  if (bytes[0] !== MAGIC || bytes.length < HEADER_BYTES)
    return { value: bytes, flags: 0n, lockIndex: 0, createIndex: 1, session: '' }
  const valueStart = HEADER_BYTES + bytes.readUInt8(25)
  return {
    value: bytes.subarray(valueStart),
    flags: bytes.readBigUInt64BE(1),
    lockIndex: bytes.readDoubleBE(9),
    createIndex: bytes.readDoubleBE(17),
    session: bytes.toString('latin1', HEADER_BYTES, valueStart),
  }
}

/** Returns an entry in Consul's format. */
export function entryJson({ lockIndex, key, flags, value, session, createIndex, modifyIndex }: KvEntry): object {
  return {
    LockIndex: lockIndex,
    Key: key,
    Flags: flags <= Number.MAX_SAFE_INTEGER ? Number(flags) : flags, // a bigint is slow to serialize
    Value: value.length === 0 ? null : value.toString('base64'),
    ...(session === '' ? {} : { Session: session }),
    CreateIndex: Math.min(consulIndex(createIndex), consulIndex(modifyIndex)),
    ModifyIndex: consulIndex(modifyIndex),
  }
}

/** Returns an entry as JSON text, in Consul's format. */
export function entryText(entry: KvEntry): string {
  return stringify(entryJson(entry))
}

/**
 * The maximum key size. It is below the strong store's limit of 4,096 bytes, to leave room for a folder prefix and a
 * session id.
 */
const MAX_KEY_BYTES = 4000

/** Returns why a key cannot be written, or undefined if it can. */
export function keyProblem(key: string): string | undefined {
  if (key.startsWith('/')) return 'a key must not start with "/"'
  if (/[\p{Cc}\p{Cs}]/u.test(key)) return 'a key must be valid UTF-8 without control characters'
  return Buffer.byteLength(key) > MAX_KEY_BYTES ? `a key must have at most ${MAX_KEY_BYTES} bytes` : undefined
}
