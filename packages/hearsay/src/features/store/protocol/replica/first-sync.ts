import { ByteWriter } from 'hearsay-common'
import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import { readChecked, withChecksum } from './checksum.ts'
import { METADATA_KEYS } from './keys.ts'

/**
 * Remembers, across restarts, that a replica has received only a part of a peer's records. Its deletion history must not
 * settle then, or it would take the old records that it still lacks for deleted ones.
 */
export class FirstSync {
  readonly #tombstoneMs: number
  #partialUntilMs: number
  /** Whether this replica has had all records of a complete replica since it was opened. */
  #isDone = false
  #isDirty = false

  constructor(storage: RecordStorage, tombstoneMs: number) {
    const row = storage.get(METADATA_KEYS.partial)
    this.#tombstoneMs = tombstoneMs
    this.#partialUntilMs = (row && readChecked(row, (from) => from.integer('a time'))) ?? 0
  }

  /** Until when this replica counts as partial, or 0. It gives up on the missing records after `tombstoneMs`. */
  get partialUntilMs(): number {
    return this.#partialUntilMs
  }

  /** Notes a page that is not the last of its comparison, or a sync with a peer that is partial itself. */
  onPartial(nowMs: number, untilMs: number = Number.POSITIVE_INFINITY): void {
    if (!this.#isDone && this.#partialUntilMs <= nowMs) this.#set(Math.min(untilMs, nowMs + this.#tombstoneMs))
  }

  /** Notes that this replica has all records of a peer that is neither empty nor partial. */
  onComplete(): void {
    this.#isDone = true
    this.#set(0)
  }

  /** Adds its row to a batch, if it has changed since the last call. */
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
