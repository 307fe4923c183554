/**
 * The reason why a store operation failed.
 *
 * - `ERR_BAD_KEY`: the key is not a well-formed string of 1 to 512 bytes, or starts with U+0000.
 * - `ERR_TOO_LARGE`: the value exceeds `maxValueBytes`.
 * - `ERR_STORE_FULL`: the store has reached `maxKeys`.
 * - `ERR_CORRUPT`: the key's stored record is corrupt and is being fetched from peers.
 * - `ERR_NOT_CAUGHT_UP`: the session saw writes on another node that this node does not have yet.
 * - `ERR_TOO_MANY_DEPENDENCIES`: a session's write depends on so many recent writes that one record cannot list them
 *   all.
 */
export type StoreErrorCode =
  | 'ERR_BAD_KEY'
  | 'ERR_TOO_LARGE'
  | 'ERR_STORE_FULL'
  | 'ERR_CORRUPT'
  | 'ERR_NOT_CAUGHT_UP'
  | 'ERR_TOO_MANY_DEPENDENCIES'

/** Thrown when a store operation fails. The store is left unchanged. */
export class StoreError extends Error {
  readonly code: StoreErrorCode

  constructor(code: StoreErrorCode, message: string) {
    super(message)
    this.name = 'StoreError'
    this.code = code
  }
}
