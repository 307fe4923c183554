// A key that is too long for a replicated store is saved under its head and its hash, and in full before its value.
import { createHash } from 'node:crypto'
import type { ReplicatedStore } from 'hearsay'
import type { StrongRange } from 'hearsay/unstable/admin'
import { decodeValue, encodeValue, type KvValue } from './entry.ts'

const MAX_STORED_KEY_BYTES = 512
/** Matches the first 116 code points of a key. An overlong key is stored as this prefix plus a hash. */
const HEAD = /^[^]{116}/u

/**
 * Maps a KV key to its key in the gossip store. If `key` is too long or contains NUL, the result is a shortened key
 * followed by a hash.
 */
export function storedKey(key: string): string {
  if (Buffer.byteLength(key) <= MAX_STORED_KEY_BYTES && !key.includes('\0')) return key
  return `${headOf(key)}\0${createHash('sha256').update(key).digest('base64url')}`
}

/** Returns a range of stored keys that covers all keys in `range`, and possibly others. */
export function storedRange(range: StrongRange): StrongRange {
  return 'key' in range ? { key: storedKey(range.key) } : { prefix: headOf(range.prefix) }
}

/** Returns the bytes to save under {@link storedKey}. */
export function encodeRecord(key: string, value: KvValue): Buffer {
  return storedKey(key) === key ? encodeValue(value) : Buffer.concat([Buffer.from(`${key}\0`), encodeValue(value)])
}

/** Returns the value of a key, if the store has it. */
export function readRecord(store: ReplicatedStore | undefined, key: string): KvRecord | undefined {
  const bytes = store?.get(storedKey(key))?.value
  return bytes && decodeRecord(storedKey(key), bytes)
}

/** Yields the records whose keys start with `prefix`, sorted by key. If `after` is given, starts after that key. */
export function* readRecords(store: ReplicatedStore | undefined, prefix: string, after?: string): Generator<KvRecord> {
  const pending: KvRecord[] = []
  const flush = (): KvRecord[] => pending.splice(0).sort((a, b) => (a.key < b.key ? -1 : 1))
  for (const [key, { value }] of store?.entries(headOf(prefix), { after: after && headOf(after) }) ?? []) {
    if (pending[0] !== undefined && headOf(pending[0].key) !== headOf(key)) yield* flush()
    const record = decodeRecord(key, value)
    if (record.key.startsWith(prefix) && record.key > (after ?? '')) pending.push(record)
  }
  yield* flush()
}

/** A key and its value, as the gossip store has them. */
export type KvRecord = KvValue & { readonly key: string }

function decodeRecord(key: string, bytes: Uint8Array): KvRecord {
  const end = key.includes('\0') ? bytes.indexOf(0) : -1
  const fullKey = end < 0 ? key : Buffer.from(bytes.subarray(0, end)).toString()
  return Object.assign(decodeValue(bytes.subarray(end + 1)), {
    key: end >= 0 && storedKey(fullKey) === key ? fullKey : key,
  })
}

function headOf(key: string): string {
  return HEAD.exec(key)?.[0] ?? key
}
