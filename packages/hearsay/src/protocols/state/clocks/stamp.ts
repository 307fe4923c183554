import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'

/** When something happened, by a {@link HybridClock}. */
export interface Stamp {
  /** Milliseconds since 1970, below 2^48. */
  readonly wallMs: number
  /** Tells apart what happened in one millisecond; below 2^16. */
  readonly logical: number
  /** Whose clock it was, a uint32: so that no two clocks give the same stamp. */
  readonly node: number
}

/** Greatest count of one millisecond: with 48 bits of time it makes 64, as in the paper. */
export const MAX_LOGICAL = 0xffff

const HIGH = 0x100000000

/** Negative if `a` is earlier: by time, then by count, then by node. */
export function compareStamps(a: Stamp, b: Stamp): number {
  return a.wallMs - b.wallMs || a.logical - b.logical || a.node - b.node
}

/** Writes 12 bytes that sort as the stamps do. */
export function writeStamp({ wallMs, logical, node }: Stamp, into: ByteWriter): void {
  const bytes = new Uint8Array(STAMP_BYTES)
  const view = new DataView(bytes.buffer)
  view.setUint16(0, Math.floor(wallMs / HIGH))
  view.setUint32(2, wallMs % HIGH)
  view.setUint16(6, logical)
  view.setUint32(8, node)
  into.raw(bytes)
}

/** @throws DecodeError if it is cut off, or later than the reader takes */
export function readStamp(from: ByteReader): Stamp {
  const { buffer, byteOffset } = from.raw('a stamp', STAMP_BYTES)
  const view = new DataView(buffer, byteOffset)
  const stamp = {
    wallMs: view.getUint16(0) * HIGH + view.getUint32(2),
    logical: view.getUint16(6),
    node: view.getUint32(8),
  }
  const aheadMs = stamp.wallMs - from.latestMs
  if (aheadMs > 0) from.refuse(`a stamp of node ${stamp.node} is ${aheadMs} ms later than any that is taken`)
  return stamp
}

const STAMP_BYTES = 12
