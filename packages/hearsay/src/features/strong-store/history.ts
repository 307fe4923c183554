import { HearsayError } from 'hearsay-common'
import type { StrongChange, StrongRange } from './api.ts'
import type { ChangeBatch } from './client.ts'
import { sizeOf } from './key-space.ts'
import { isInRange } from './validate.ts'

/** The size limit of the history. The whole history must fit in one RPC response. */
const MAX_BYTES = 4_194_304

/** The embedded store's most recent changes, kept so that watches can read them. */
export class ChangeHistory {
  /** The revision of the last batch. */
  revision: number
  /** The changes up to this revision have been discarded. */
  #compacted: number
  #batches: (ChangeBatch & { readonly bytes: number })[] = []
  #bytes = 0

  constructor(revision: number) {
    this.revision = this.#compacted = revision
  }

  add(revision: number, changes: readonly StrongChange[]): void {
    const bytes = changes.reduce((sum, { key, entry }) => sum + sizeOf(key, entry?.value), 0)
    this.revision = revision
    if (bytes > 0) this.#batches.push({ revision, changes, bytes })
    this.#bytes += bytes
    if (this.#bytes <= MAX_BYTES) return
    this.#batches = this.#batches.filter((batch) => {
      if (this.#bytes <= 0.75 * MAX_BYTES) return true
      this.#bytes -= batch.bytes
      this.#compacted = batch.revision
      return false
    })
  }

  /** Returns whether the history has all changes after `revision`. */
  covers(revision: number): boolean {
    return revision >= this.#compacted && revision <= this.revision
  }

  /** @throws {HearsayError} `ERR_COMPACTED` */
  since(range: StrongRange, revision: number): StrongChange[] {
    if (!this.covers(revision)) throw compacted(revision)
    return this.#batches
      .slice(this.#batches.findLastIndex((batch) => batch.revision <= revision) + 1)
      .flatMap(({ changes }) => changes.filter(({ key }) => isInRange(key, range)))
  }
}

/** Creates the `ERR_COMPACTED` error, which tells a watch that the changes after `revision` are not available. */
export function compacted(revision: number): HearsayError {
  const message = `the strong store does not have the changes after revision ${revision}: read again, and watch from there`
  return new HearsayError('ERR_COMPACTED', message)
}
