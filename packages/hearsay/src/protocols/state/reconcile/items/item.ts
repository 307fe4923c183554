/** Bytes of an item's id. */
export const ID_BYTES = 32

/**
 * What two sides compare: a hash, such as SHA-256, of a key with its version, so that a new value is another item.
 * Items are ordered by time, and among equal times by id.
 */
export interface Item {
  /** An integer in [0, 2^53), the same on all sides; 0 where only the id matters. */
  readonly time: number
  /** 32 bytes. */
  readonly id: Uint8Array
}

/** A place in the order of items: before the first whose time is greater, or equal with an id that is not less. */
export interface Bound {
  /** Infinity is behind everything. */
  readonly time: number
  /** The first bytes of an id; the rest counts as absent, which is less than any byte. */
  readonly id: Uint8Array
}
