import { ByteWriter } from 'hearsay-common'
import type { PeerId } from '../../../../core/env.ts'
import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import { readChecked, withChecksum } from '../../../../core/record-checksum.ts'
import { METADATA_KEYS } from './keys.ts'

/**
 * Remembers, across restarts, that a replica's first sync is incomplete. Until that sync completes, the replica is
 * not ready, and must not apply new entries of its deletion history. Otherwise, old records that have not been fetched
 * yet would look deleted.
 */
export class FirstSync {
  readonly #tombstoneMs: number
  #partialUntilMs: number
  /** Whether {@link onComplete} has been called since the replica was opened. */
  #isDone = false
  #isDirty = false
  #caughtUpAtMs = Number.POSITIVE_INFINITY
  /**
   * The peers with which a sync has begun and not ended. Undefined unless the replica was complete before those syncs.
   */
  #unfinished: Set<PeerId> | undefined

  constructor(storage: RecordStorage, tombstoneMs: number, hasRecords: boolean) {
    const row = storage.get(METADATA_KEYS.partial)
    this.#tombstoneMs = tombstoneMs
    this.#partialUntilMs = (row && readChecked(row, (from) => from.integer('a time'))) ?? 0
    if (hasRecords) this.onCaughtUp(Number.POSITIVE_INFINITY)
  }

  /**
   * The deadline for completing a partial first sync, or 0 if there is no partial sync. {@link onPartial} sets the
   * deadline, at most `tombstoneMs` into the future.
   */
  get partialUntilMs(): number {
    return this.#partialUntilMs
  }

  /** Records that the replica has caught up, which it may have done without any peer. */
  onCaughtUp(nowMs: number): void {
    if (this.#partialUntilMs > 0) return
    this.#unfinished ??= new Set()
    this.#caughtUpAtMs = Math.min(this.#caughtUpAtMs, nowMs)
  }

  /**
   * Returns whether the first sync should have brought a record of this time. Later writes are ordinary replication lag.
   * If they counted, busy replicas could keep each other incomplete.
   */
  covers(writtenAtMs: number): boolean {
    return !this.#isDone && writtenAtMs <= this.#caughtUpAtMs
  }

  /**
   * Records that a peer has more records to send.
   * @param lacksOlder - Whether this replica is empty, or has lost records.
   */
  onPartial(peer: PeerId, nowMs: number, lacksOlder: boolean): void {
    if (lacksOlder) this.#unfinished = undefined
    this.#unfinished?.add(peer)
    this.#mark(nowMs, Number.POSITIVE_INFINITY)
  }

  /**
   * Records that all records of an incomplete peer have been fetched. A replica that was complete before is complete
   * again: it may be the very replica that the peer is waiting for.
   * @param isCopy - Whether this replica lacked more of the peer's records than the peer lacked of its records.
   */
  onIncompletePeer(peer: PeerId, nowMs: number, untilMs: number, isCopy: boolean): void {
    this.#unfinished?.delete(peer)
    if (this.#unfinished?.size === 0) this.#set(0)
    else if (isCopy) this.#mark(nowMs, untilMs)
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

  #mark(nowMs: number, untilMs: number): void {
    if (!this.#isDone && this.#partialUntilMs <= nowMs) this.#set(Math.min(untilMs, nowMs + this.#tombstoneMs))
  }

  #set(untilMs: number): void {
    this.#isDirty ||= untilMs !== this.#partialUntilMs
    this.#partialUntilMs = untilMs
  }
}
