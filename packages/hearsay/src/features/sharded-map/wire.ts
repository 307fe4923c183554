import type { ByteReader, ByteWriter } from 'hearsay-common'
import { writerFor } from '../ring/index.ts'

/** The ring of a map has the map's name after this prefix. */
export const RING_PREFIX = 'map:'
/** The rpc method that asks an owner for one page of its shards. */
export const SCAN_METHOD = 'hearsay.map.scan'
/** The longest TTL, which is over 300 years. */
export const MAX_TTL_MS = 1e13

/** The value of a destroyed session, and the least time for which it is kept. On every member, it wins a conflict. */
export const DESTROYED_SESSION = { value: 'hearsay:destroyed', minTtlMs: 3_600_000 } as const

/**
 * The operations on one key. `inspect` and `revoke` are an operator's `get` and `delete`: the owner converts the value to
 * text, and applies the tombstones of a session store.
 */
export const OPERATIONS = { get: 0, inspect: 1, set: 2, delete: 3, expire: 4, increment: 5, revoke: 6 } as const
/** The operations on all keys. */
export const SCANS = { keys: 0, size: 1, clear: 2 } as const
/** The conditions of a write. A higher number is a version. */
export const CONDITIONS = { always: 0, absent: 1, present: 2 } as const

/** Identifies a write, so that a second attempt can be recognized. A client has one write per slot at a time. */
export interface WriteId {
  readonly slot: number
  sequence: number
}

/**
 * Encodes an operation. A write continues with its id, its condition, its TTL and its argument. The last byte is 0, and
 * becomes 1 when the write is sent again.
 */
export function encodeOperation(
  map: string,
  key: string,
  operation: number,
  write?: {
    readonly id: WriteId
    readonly condition: number
    readonly ttlMs: number
    readonly argument?: Uint8Array | number | undefined
  },
): Uint8Array {
  const writer = writerFor(RING_PREFIX + map)
  writer.text(key)
  writer.integer(operation)
  if (write === undefined) return writer.toBytes()
  const { id, condition, ttlMs, argument } = write
  writer.integer(id.slot)
  writer.integer(id.sequence)
  writer.integer(condition)
  writeTtl(writer, ttlMs)
  if (typeof argument === 'number') writer.double(argument)
  else if (argument !== undefined) writer.bytes(argument)
  writer.byte(0)
  return writer.toBytes()
}

/** Writes a time that is above 0, or infinite. */
export function writeTtl(into: ByteWriter, ttlMs: number): void {
  into.integer(ttlMs === Number.POSITIVE_INFINITY ? 0 : Math.ceil(ttlMs))
}

/** @throws {DecodeError} */
export function readTtl(from: ByteReader): number {
  return from.integer('a TTL', 0, MAX_TTL_MS + 1) || Number.POSITIVE_INFINITY
}
