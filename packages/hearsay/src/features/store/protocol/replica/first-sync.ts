import { ByteWriter } from 'hearsay-common'
import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import { readChecked, withChecksum } from './checksum.ts'
import { METADATA_KEYS } from './keys.ts'

/**
 * Remembers, across restarts, that a replica's first sync is incomplete. Until that sync completes, the replica must
 * not apply new entries of its deletion history. Otherwise, old records that have not been fetched yet would look
 * deleted.
 */
export class FirstSync {
  readonly #tombstoneMs: number
  #partialUntilMs: number
  /** Whether {@link onComplete} has been called since the replica was opened. */
  #isDone = false
  #isDirty = false

  constructor(storage: RecordStorage, tombstoneMs: number) {
    const row = storage.get(METADATA_KEYS.partial)
    this.#tombstoneMs = tombstoneMs
    this.#partialUntilMs = (row && readChecked(row, (from) => from.integer('a time'))) ?? 0
  }

  /**
   * The deadline for completing a partial first sync, or 0 if there is no partial sync. {@link onPartial} sets the
   * deadline, at most `tombstoneMs` into the future.
   */
  get partialUntilMs(): number {
    return this.#partialUntilMs
  }

  /** Records that the first sync is incomplete: more pages are coming, or the peer itself lacks records. */
  onPartial(nowMs: number, untilMs: number = Number.POSITIVE_INFINITY): void {
    if (!this.#isDone && this.#partialUntilMs <= nowMs) this.#set(Math.min(untilMs, nowMs + this.#tombstoneMs))
  }

  /**
   * Records that the first sync is complete. Call it after fetching all records from a non-empty, fully synced peer.
   */
  onComplete(): void {
    this.#isDone = true
    this.#set(0)
  }

  /** Adds this object's state to a batch of storage writes, if the state has changed since the last call. */
  save(batch: StorageWrite[]): void {
    if (!this.#isDirty) return
    const out = new ByteWriter()
    out.integer(this.#partialUntilMs)
    batch.push([METADATA_KEYS.partial, this.#partialUntilMs === 0 ? undefined : withChecksum(out)])
    this.#isDirty = false
  }

  #set(untilMs: number): void {
    this.#isDirty ||= untilMs !== this.#partialUntilMs
    this.#partialUntilMs = untilMs
  }
}
