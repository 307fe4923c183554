import { flatString } from 'hearsay-common'

/** The longest key, in UTF-16 code units. A code unit takes up to three bytes, and LMDB allows 1,978 bytes per key. */
export const MAX_KEY_LENGTH = 600

/** The first byte of every record's key. The prefix is needed because LMDB does not allow an empty key. */
const RECORD_PREFIX = 1
/** The first byte of the keys of the journal's rows. */
export const JOURNAL_PREFIX = 2

/**
 * Encodes a record's key as CESU-8, which is UTF-8 with each surrogate encoded separately. With this encoding, LMDB
 * sorts keys as JavaScript's `<` operator does. A key given as bytes is written unchanged.
 */
export const keyEncoder = {
  writeKey(key: string | Uint8Array, target: Uint8Array, start: number): number {
    if (typeof key !== 'string') {
      target.set(key, start)
      return start + key.length
    }
    let at = start
    target[at++] = RECORD_PREFIX
    for (let i = 0; i < key.length; i++) {
      const unit = key.charCodeAt(i)
      if (unit < 0x80) target[at++] = unit
      else {
        if (unit < 0x800) target[at++] = 0xc0 | (unit >> 6)
        else {
          target[at++] = 0xe0 | (unit >> 12)
          target[at++] = 0x80 | ((unit >> 6) & 63)
        }
        target[at++] = 0x80 | (unit & 63)
      }
    }
    return at
  },

  readKey(source: Uint8Array, start: number, end: number): string {
    const units: number[] = []
    for (let at = start + 1; at < end; ) {
      let unit = source[at++] as number
      if (unit >= 0xe0) unit = ((unit & 15) << 6) | ((source[at++] as number) & 63)
      else if (unit >= 0x80) unit &= 31
      else {
        units.push(unit)
        continue
      }
      units.push((unit << 6) | ((source[at++] as number) & 63))
    }
    return flatString(units)
  },
}

/**
 * Returns whether `bytes[start, end)` is a validly encoded key. An invalid one could decode to a string that breaks the
 * sort order.
 */
export function isRecordKey(bytes: DataView, start: number, end: number): boolean {
  let at = start + 1
  while (at + 4 <= end && (bytes.getInt32(at) & 0x80808080) === 0) at += 4
  while (at < end) {
    const lead = bytes.getUint8(at++)
    if (lead < 0x80) continue
    const next = at + (lead < 0xe0 ? 1 : 2)
    if (lead < 0xc2 || lead >= 0xf0 || next > end || (lead === 0xe0 && bytes.getUint8(at) < 0xa0)) return false
    for (; at < next; at++) if (bytes.getUint8(at) >> 6 !== 2) return false
  }
  const prefix = bytes.getUint8(start)
  return at === end && (prefix === RECORD_PREFIX || prefix === JOURNAL_PREFIX)
}

const POOL_BYTES = 32_768
let pool = new ArrayBuffer(POOL_BYTES)
let poolUsed = 0
/** Caches the `buffer` and `byteOffset` of the most recently decoded `Uint8Array`, because these getters are slow. */
let last: { readonly source?: Uint8Array; readonly buffer: ArrayBufferLike; readonly offset: number } = {
  buffer: pool,
  offset: 0,
}

/**
 * An LMDB encoder that stores records unchanged. When it reads a small record, it copies the record into a shared
 * buffer to save an allocation.
 */
export const recordEncoder = {
  encode: (record: Uint8Array): Uint8Array => record,

  /** @param source - A buffer that LMDB reuses. LMDB sets its `length` property to the length of the record. */
  decode(source: Uint8Array): Uint8Array {
    const { length } = source
    if (source !== last.source) last = { source, buffer: source.buffer, offset: source.byteOffset }
    const bytes = new Uint8Array(last.buffer, last.offset, length)
    if (length > POOL_BYTES / 8) return bytes.slice()
    if (poolUsed + length > POOL_BYTES) {
      pool = new ArrayBuffer(POOL_BYTES)
      poolUsed = 0
    }
    const copy = new Uint8Array(pool, poolUsed, length)
    poolUsed += length
    copy.set(bytes)
    return copy
  },
}
