import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'

/** A hybrid logical clock timestamp. */
export interface HybridTimestamp {
  /** Milliseconds since the Unix epoch, below 2^48. */
  readonly wallMs: number
  /** Orders events within one millisecond. Below 2^16. */
  readonly logical: number
  /** The uint32 id of the issuing clock, which makes the timestamp unique. */
  readonly node: number
}

/** The largest logical counter. Its 16 bits and 48 bits of time make up the 64 bits of the paper. */
export const MAX_LOGICAL = 0xffff

/**
 * How far ahead of the local clock a received timestamp may be: 100 years. A write made under a wrong clock is accepted,
 * because rejecting it would lose it. The bound only leaves room for the later writes that must be ordered after it.
 */
export const MAX_FUTURE_MS: number = 100 * 365 * 86_400_000

const HIGH = 0x100000000

/** Orders timestamps by time, then logical counter, then node. Returns a negative number if `a` is earlier. */
export function compareTimestamps(a: HybridTimestamp, b: HybridTimestamp): number {
  return a.wallMs - b.wallMs || a.logical - b.logical || a.node - b.node
}

/** Writes a timestamp as 12 bytes that sort in timestamp order. */
export function writeTimestamp({ wallMs, logical, node }: HybridTimestamp, into: ByteWriter): void {
  const bytes = new Uint8Array(TIMESTAMP_BYTES)
  const view = new DataView(bytes.buffer)
  view.setUint16(0, Math.floor(wallMs / HIGH))
  view.setUint32(2, wallMs % HIGH)
  view.setUint16(6, logical)
  view.setUint32(8, node)
  into.raw(bytes)
}

/** Reads a timestamp. @throws {DecodeError} If it is truncated or later than the reader's `maxTimestampMs`. */
export function readTimestamp(from: ByteReader): HybridTimestamp {
  const { buffer, byteOffset } = from.raw('a timestamp', TIMESTAMP_BYTES)
  const view = new DataView(buffer, byteOffset)
  const stamp = {
    wallMs: view.getUint16(0) * HIGH + view.getUint32(2),
    logical: view.getUint16(6),
    node: view.getUint32(8),
  }
  const aheadMs = stamp.wallMs - from.maxTimestampMs
  if (aheadMs > 0)
    from.fail(`a timestamp of node ${stamp.node} is ${aheadMs} ms later than the allowed clock skew permits`)
  return stamp
}

const TIMESTAMP_BYTES = 12
