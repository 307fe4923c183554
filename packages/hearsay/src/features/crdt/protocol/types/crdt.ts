import { ByteReader, ByteWriter } from 'hearsay-common'
import type { HybridClock } from '../../../../replication/clocks/hybrid-clock.ts'
import type { HybridTimestamp } from '../../../../replication/clocks/timestamp.ts'

/**
 * The state of a delta-state CRDT. A delta is itself a state and is merged like one. Merging must be associative,
 * commutative and idempotent, so that messages may be reordered, delayed or duplicated.
 */
export interface CrdtState<Self> {
  /** Merges `other` into this state without modifying `other`. Returns whether this state changed. */
  merge(other: Self): boolean
  /**
   * Writes a summary of this state. A peer uses the summary to compute the updates that this state lacks. If your type
   * has no compact summary, write the whole state. Two states must produce the same bytes if and only if they are
   * equal.
   */
  writeSummary(into: ByteWriter): void
  /**
   * Returns the updates that a peer lacks, given the peer's summary. When the peer merges these updates, the effect
   * must be the same as merging this whole state.
   * @throws {DecodeError} If the summary is malformed.
   */
  since(summary: ByteReader): Self
  /** Encodes the state. Equal states must produce equal bytes. */
  write(into: ByteWriter): void
  /**
   * Returns how many bytes a local delta would add to the content. If the result is 0 or less, the delta is accepted
   * even when the state is at its size limit. Default: the size of the encoded delta.
   */
  growth?(delta: Self): number
  /**
   * The size of the live content, in bytes. The size limit applies to this number. Default: the size of the encoded
   * state.
   */
  readonly contentBytes?: number
  /**
   * The latest timestamp in the state, if the state has timestamps. A timestamp that is far ahead of the local clock
   * causes a warning.
   */
  readonly latest?: HybridTimestamp | undefined
  /**
   * Returns the replica ids and writer ids that made the writes in this delta. In strict mode, the delta must be signed
   * by the member that owns these ids.
   */
  writtenIds?(): Iterable<string>
  /**
   * Returns `[id, position]` pairs, where `id` is a replica id or a writer id. This delta contains or refers to updates
   * from each `id`, and `position` is the highest update number among them. In strict mode, a peer's delta is accepted
   * only after each id's owner has signed all updates up to `position`.
   */
  positions?(): Iterable<readonly [id: string, position: number]>
  /**
   * Compacts this node's updates in strict mode. The argument `own` holds all of this node's deltas, merged. The result
   * must cover every update in `own`, but omits content that later updates have removed. The method is allowed to
   * modify `own`.
   */
  compact?(own: Self): Self
  /**
   * Returns whether merging `other` would change nothing. Only strict mode uses this method. Implement it only if the
   * return value of `merge` does not reliably indicate whether the state changed.
   */
  includes?(other: Self): boolean
}

/** The class of a CRDT state. Its constructor creates the empty state. */
export interface CrdtStateClass<S> {
  new (): S
  /** Decodes a state. @throws {DecodeError} If the input is malformed. */
  read(from: ByteReader): S
}

/** The interface through which a CRDT object reads and updates its replica's state. */
export interface ReplicaContext<S> {
  /**
   * The id of this replica. It must never be reused, even by a node that has lost its state. Two replicas with the same
   * id would give different updates the same number, so one update would be lost.
   */
  readonly replica: string
  /**
   * The writer id for the next update. It may have been used before, by a replica that is now closed. Do not cache the
   * id, because it can change after the first update.
   */
  readonly writer: string
  readonly clock: HybridClock
  readonly state: S
  /** False until the first sync has finished. Until then, the state may lack most of the value. */
  readonly isSynced: boolean
  /**
   * Throws the same error as `apply` if the replica cannot be updated. Call it in update methods that sometimes skip
   * `apply`, so that they throw consistently.
   * @throws {HearsayError} `ERR_CLOSED`, or the error of a failed disk.
   */
  assertWritable(): void
  /**
   * Merges a local delta into the state and sends it to peers. When called from one of the {@link CrdtHooks}, this
   * method never refuses the delta.
   * @throws {HearsayError} `ERR_TOO_LARGE` or `ERR_CLOSED`, before anything has changed.
   */
  apply(delta: S): void
  /**
   * Stops waiting for a reusable writer id, and sends the pending updates now. The updates keep their current `writer`
   * id.
   */
  publish(): void
}

/** Optional lifecycle hooks that a replica calls on its CRDT object. */
export interface CrdtHooks<S> {
  /** Called after a remote delta has been merged. */
  onRemoteDelta?(delta: S): void
  /** Called when the replicas whose ids start with `prefix` are believed to have stopped. */
  onReplicaGone?(prefix: string): void
  /**
   * Returns the ids of the replicas that appear in the state. After a sync, `onReplicaGone` is called for each of these
   * replicas whose node is not a cluster member.
   */
  knownReplicas?(): readonly string[]
  /**
   * Called when this replica begins to close, and again whenever `successors` changes. While the replica closes, only
   * hooks can update it, and `onRemoteDelta` is still called. Closing ends once `unconfirmed` returns nothing and a
   * successor has confirmed all local updates. It also ends on a timeout.
   *
   * @param successors - The ids of the replicas that can take over. Each of them has responded since this replica began
   *   to close, and was not closing when it responded. Replicas in this node's region come first. The list is empty in
   *   the first call. A successor can close or crash at any time. Any successor may confirm the updates.
   */
  onClose?(successors: readonly string[]): void
  /**
   * Describes the work that remains in the type's own handover protocol. While work remains, a closing replica stays
   * open and exchanges updates with all peers, even those that are closing. This hook is called after `onClose`, after
   * each message, and four times a second. If closing times out or no peer can take over, the description is reported
   * to the application.
   *
   * @returns What has not been handed over yet, such as `'the rights to 40 units'`, or `undefined`.
   */
  unconfirmed?(): string | undefined
}

/** A CRDT type: a class whose instances the application reads and updates. */
export interface Crdt<S extends CrdtState<S>, Api> {
  /** The type's name on the wire. States of different kinds are never merged. */
  readonly kind: string
  readonly State: CrdtStateClass<S>
  /**
   * If true, strict mode lets a member remove only its own updates. A delta is then rejected if it refers to another
   * member's updates.
   */
  readonly removesOnlyOwn?: boolean
  /**
   * Whether the state's size depends only on the number of writers. If so, updates are exempt from the content size
   * limit.
   */
  readonly isCounter?: boolean
  new (context: ReplicaContext<S>): Api
}

/** Encodes a state. The encoding is canonical, so replicas can be compared by hash. */
export function encodeState<S extends CrdtState<S>>(state: S): Uint8Array {
  const writer = new ByteWriter()
  state.write(writer)
  return writer.toBytes()
}

/** Encodes the summary of a state. */
export function encodeSummary<S extends CrdtState<S>>(state: S): Uint8Array {
  const writer = new ByteWriter()
  state.writeSummary(writer)
  return writer.toBytes()
}

/**
 * Decodes a state. Memory use is proportional to the input size, whatever lengths the input claims.
 * @param maxTimestampMs - Later timestamps are rejected, because a write in the far future could never be overwritten.
 * @throws {DecodeError}
 */
export function decodeState<S extends CrdtState<S>>(
  type: { readonly State: CrdtStateClass<S> },
  bytes: Uint8Array,
  maxTimestampMs?: number,
): S {
  const reader = new ByteReader(bytes, maxTimestampMs)
  const state = type.State.read(reader)
  reader.end()
  return state
}
