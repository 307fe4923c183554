import { errorMessage } from 'hearsay-common'
import { type CopyMerge, type Page, UnreadableCopyError } from '../../plugin-api/stored-copies/index.ts'
import { MAX_STATE_BYTES } from './protocol/types/size-limits.ts'
import { savedDeltas, type ValueIdentity } from './value-folder.ts'

/** A folder has a snapshot, and a log that is about as large at most. */
const MAX_COPY_BYTES = 3 * MAX_STATE_BYTES
/** What a row takes in memory besides its key and value. */
const ROW_BYTES = 64

/** Merges another member's closed copy of a CRDT, once all of it has arrived and is found intact. */
export class ClosedCopyMerge implements CopyMerge {
  readonly #identity: ValueIdentity
  readonly #merge: (deltas: readonly Uint8Array[]) => Promise<void>
  readonly #rows = new Map<string, Uint8Array>()
  #bytes = 0

  /** @param merge - Merges the copy's deltas, in their order. */
  constructor(identity: ValueIdentity, merge: (deltas: readonly Uint8Array[]) => Promise<void>) {
    this.#identity = identity
    this.#merge = merge
  }

  async add({ rows = [], next, unsaved }: Page): Promise<void> {
    for (const { key, value } of rows) {
      this.#bytes += ROW_BYTES + key.length + value.length
      if (this.#bytes > MAX_COPY_BYTES) throw new UnreadableCopyError(`it has more than ${MAX_COPY_BYTES} bytes`)
      this.#rows.set(key, value)
    }
    if (next === '') await this.#merge([...this.#deltas(), ...unsaved])
  }

  #deltas(): Uint8Array[] {
    try {
      return savedDeltas(this.#rows, this.#identity)
    } catch (error) {
      throw new UnreadableCopyError(errorMessage(error))
    }
  }
}
