/**
 * Why a store did not do what it was asked to.
 *
 * - `ERR_BAD_KEY`: a key is text of 1 to 512 bytes, of whole characters.
 * - `ERR_TOO_LARGE`: the value has more bytes than are allowed.
 * - `ERR_STORE_FULL`: there are as many records as are allowed.
 * - `ERR_DAMAGED`: what is stored of the key is not as it was written. It is being fetched from others.
 * - `ERR_NOT_CAUGHT_UP`: a session has come from another node, and this one has not yet heard of all that it saw there.
 * - `ERR_TOO_MANY_CAUSES`: what a session writes follows from more recent writes than a record can name.
 */
export type StoreErrorCode =
  | 'ERR_BAD_KEY'
  | 'ERR_TOO_LARGE'
  | 'ERR_STORE_FULL'
  | 'ERR_DAMAGED'
  | 'ERR_NOT_CAUGHT_UP'
  | 'ERR_TOO_MANY_CAUSES'

/** The store is as it was before. */
export class StoreError extends Error {
  readonly code: StoreErrorCode

  constructor(code: StoreErrorCode, message: string) {
    super(message)
    this.name = 'StoreError'
    this.code = code
  }
}
