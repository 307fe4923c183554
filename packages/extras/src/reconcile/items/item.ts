/** The length of an item's id in bytes. */
export const ID_BYTES = 32

/**
 * An element of a reconciled set. Items are ordered by time, then by id. The id is a hash (such as SHA-256) of a key
 * and its version. Updating a value therefore creates a different item.
 */
export interface Item {
  /**
   * The item's timestamp, an integer in [0, 2^53). Both peers must use the same timestamp for an item. Use 0 if only
   * the id matters.
   */
  readonly time: number
  /** A 32-byte hash. */
  readonly id: Uint8Array
}

/** A position in the item order. Items less than (`time`, `id`) lie before it, and all others lie after it. */
export interface Bound {
  /** The bound's timestamp. A bound with the time `Infinity` sorts after every item. */
  readonly time: number
  /** An id prefix. It sorts before every longer id that starts with it. */
  readonly id: Uint8Array
}
