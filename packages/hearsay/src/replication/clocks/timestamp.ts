import type { ByteReader, ByteWriter } from 'hearsay-common'

/** A hybrid logical clock timestamp. */
export interface HybridTimestamp {
  /** Milliseconds since the Unix epoch, below 2^48. */
  readonly wallMs: number
  /** Orders events within one millisecond. Below 2^16. */
  readonly logical: number
  /** The uint32 id of the clock that issued the timestamp. This id makes the timestamp unique. */
  readonly node: number
}

/** The largest logical counter. As in the paper, a 64-bit timestamp has 48 bits of time and a 16-bit counter. */
export const MAX_LOGICAL = 0xffff

/**
 * The maximum wall-clock time in a timestamp: 2^46 ms, which is in the year 4199. Later clock readings are capped at
 * this value.
 */
export const MAX_CLOCK_MS = 0x4000_0000_0000

/**
 * How far ahead of the local clock a received timestamp may be: about 4,460 years. Without a limit, a write with the
 * highest possible timestamp could never be overwritten. The limit must exceed {@link MAX_CLOCK_MS}, so that writes
 * from a node with a wrong clock are still accepted.
 */
export const MAX_FUTURE_MS: number = 2 * MAX_CLOCK_MS

/** Orders timestamps by time, then logical counter, then node. Returns a negative number if `a` is earlier. */
export function compareTimestamps(a: HybridTimestamp, b: HybridTimestamp): number {
  return a.wallMs - b.wallMs || a.logical - b.logical || a.node - b.node
}

/** The size of an encoded timestamp. */
export const TIMESTAMP_BYTES = 12

/** Writes a timestamp as 12 bytes that sort in timestamp order. */
export function writeTimestamp(stamp: HybridTimestamp, into: ByteWriter): void {
  const bytes = new Uint8Array(TIMESTAMP_BYTES)
  putTimestamp(stamp, bytes, 0)
  into.raw(bytes)
}

/** Like {@link writeTimestamp}, but writes at an offset. Returns the offset just past the timestamp. */
export function putTimestamp({ wallMs, logical, node }: HybridTimestamp, into: Uint8Array, at: number): number {
  putWord(Math.floor(wallMs / 0x10000), into, at)
  putWord(((wallMs % 0x10000) << 16) | logical, into, at + 4)
  putWord(node, into, at + 8)
  return at + TIMESTAMP_BYTES
}

/** Reads the output of {@link putTimestamp}. The caller must check the input length. */
export function timestampAt(bytes: Uint8Array, at: number): HybridTimestamp {
  const middle = getWord(bytes, at + 4)
  return {
    wallMs: getWord(bytes, at) * 0x10000 + (middle >>> 16),
    logical: middle & 0xffff,
    node: getWord(bytes, at + 8),
  }
}

/** Reads a timestamp. @throws {DecodeError} If it is truncated or later than the reader's `maxTimestampMs`. */
export function readTimestamp(from: ByteReader): HybridTimestamp {
  const stamp = timestampAt(from.raw('a timestamp', TIMESTAMP_BYTES), 0)
  const aheadMs = stamp.wallMs - from.maxTimestampMs
  if (aheadMs > 0)
    from.fail(`a timestamp of node ${stamp.node} is ${aheadMs} ms later than the allowed clock skew permits`)
  return stamp
}

function putWord(word: number, into: Uint8Array, at: number): void {
  for (let i = 0; i < 4; i++) into[at + i] = word >>> (24 - 8 * i)
}

function getWord(bytes: Uint8Array, at: number): number {
  let word = 0
  for (let i = 0; i < 4; i++) word = (word << 8) | (bytes[at + i] as number)
  return word >>> 0
}
