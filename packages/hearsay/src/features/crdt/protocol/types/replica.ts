import { ByteReader } from 'hearsay-common'
import type { HybridClock } from '../../../../replication/clocks/hybrid-clock.ts'
import { MAX_FUTURE_MS } from '../../../../replication/clocks/timestamp.ts'
import {
  type CrdtHooks,
  type ReplicaContext,
  type Crdt,
  decodeState,
  encodeSummary,
  encodeState,
  type CrdtState,
} from './crdt.ts'
import { validateReplicaId } from './names.ts'
import { SizeLimits } from './size-limits.ts'
import { type WriterIdReuse, WriterIds } from './writer-ids.ts'

/** Options for a {@link CrdtReplica}. */
export interface CrdtReplicaOptions<S> {
  /** See {@link ReplicaContext.replica}. */
  readonly replica: string
  readonly clock: HybridClock
  /** The initial state. The replica takes ownership of the object and modifies it. Default: the empty state. */
  readonly state?: S | undefined
  /** Called with each local delta, to send it to peers. Deltas may be merged before they are sent. */
  readonly onDelta?: (delta: S) => void
  /** Called when a merged delta has a timestamp that is implausibly far ahead of the local clock. */
  readonly onClockSkew?: (aheadMs: number) => void
  /** If set, the replica reuses writer ids. Otherwise, it writes under its own id. */
  readonly reuse?: WriterIdReuse
}

/** The part of a replica that does not depend on its type. */
export type UntypedReplica = Pick<
  CrdtReplica<never, unknown>,
  'replica' | 'kind' | 'isEmpty' | 'receive' | 'summary' | 'since' | 'encode' | 'hooks'
> & { readonly writerIds: Omit<WriterIds<never>, 'apply' | 'receive' | 'shared' | 'inherit'> }

/** One in-memory replica of a CRDT. */
export class CrdtReplica<S extends CrdtState<S>, Api> implements ReplicaContext<S> {
  readonly replica: string
  readonly clock: HybridClock
  /**
   * The local state. It may hold updates under a temporary writer id, so do not send or persist it directly. Use {@link
   * encode} instead.
   */
  readonly state: S
  /** Always true, because a standalone replica has no first sync to wait for. */
  readonly isSynced = true
  readonly writerIds: WriterIds<S>
  /** The CRDT object that the application reads and updates. */
  readonly value: Api
  /** The CRDT object, with a type that exposes its lifecycle hooks. */
  readonly hooks: CrdtHooks<S>
  readonly #type: Crdt<S, Api>
  readonly #limits: SizeLimits<S>
  readonly #onClockSkew: ((aheadMs: number) => void) | undefined
  #isEmpty: boolean

  /** @throws {HearsayError} `ERR_BAD_OPTION` if the replica id is invalid. */
  constructor(type: Crdt<S, Api>, { replica, clock, state, onDelta, onClockSkew, reuse }: CrdtReplicaOptions<S>) {
    this.replica = validateReplicaId('Replica', replica)
    this.clock = clock
    this.state = state ?? new type.State()
    this.#isEmpty = state === undefined || !new type.State().merge(state)
    this.writerIds = new WriterIds({ replica, state: this.state, State: type.State, onDelta, reuse })
    this.value = new type(this)
    this.hooks = this.value as CrdtHooks<S>
    this.#type = type
    this.#limits = new SizeLimits(type.State, this.state)
    this.#onClockSkew = onClockSkew
  }

  get writer(): string {
    return this.writerIds.current
  }

  /** The type's name on the wire. */
  get kind(): string {
    return this.#type.kind
  }

  /** Whether the state has never been updated. */
  get isEmpty(): boolean {
    return this.#isEmpty
  }

  assertWritable(): void {}

  apply(delta: S): void {
    this.#isEmpty &&= !new this.#type.State().merge(delta)
    this.writerIds.apply(delta)
  }

  /** Applies an update from the application, and enforces the size limit. @throws {HearsayError} `ERR_TOO_LARGE` */
  update(delta: S): void {
    this.#limits.admitUpdate(delta, this.#type.isCounter === true)
    this.apply(delta)
  }

  /**
   * Takes over the writer ids and the unsent updates from the replica that this one replaces. See {@link
   * WriterIds.inherit}.
   */
  inherit(previous: CrdtReplica<S, Api>): void {
    this.#isEmpty &&= previous.isEmpty
    this.writerIds.inherit(previous.writerIds)
  }

  publish(): void {
    this.writerIds.publish()
  }

  /**
   * Merges an encoded delta or full state. Returns whether the state changed.
   * @param isBestEffort - If true, the size of the merged state is only estimated. Near the size limit, a delta may
   *   then be refused although it would fit.
   * @throws {DecodeError}
   * @throws {HearsayError} `ERR_TOO_LARGE` if the merged state would exceed 32 MiB.
   */
  receive(bytes: Uint8Array, isBestEffort = false): boolean {
    return this.merge(decodeState(this.#type, bytes, this.clock.wallMs + MAX_FUTURE_MS), bytes.length, isBestEffort)
  }

  /**
   * Merges this node's own saved state. Its timestamps are not checked, because the clock may have been set back.
   * @throws {HearsayError} `ERR_TOO_LARGE` if the merged state would exceed 32 MiB.
   */
  restore({ state }: { readonly state: S }): void {
    this.merge(state, encodeState(state).length, false)
  }

  /** Like {@link receive}, but takes a decoded delta. `bytes` is the delta's encoded size. */
  protected merge(delta: S, bytes: number, isBestEffort: boolean): boolean {
    this.#limits.admitMerge(delta, bytes, !isBestEffort)
    if (!this.writerIds.receive(delta)) return false
    this.#isEmpty = false
    const { wallMs, maxTimestampMs } = this.clock
    const latestMs = delta.latest?.wallMs ?? 0
    if (latestMs > maxTimestampMs) this.#onClockSkew?.(latestMs - wallMs)
    this.hooks.onRemoteDelta?.(delta)
    return true
  }

  /** Returns a summary of the state. A peer uses it to compute the updates that this replica lacks. */
  summary(): Uint8Array {
    return encodeSummary(this.writerIds.shared)
  }

  /** Returns the encoded delta for a peer's summary, or undefined if the peer lacks nothing. @throws {DecodeError} */
  since(summary: Uint8Array): Uint8Array | undefined {
    const reader = new ByteReader(summary)
    const delta = this.writerIds.shared.since(reader)
    reader.end()
    return new this.#type.State().merge(delta) ? encodeState(delta) : undefined
  }

  /**
   * Encodes the full state. Omits any updates that are waiting for a writer id. To include them, call {@link publish}
   * first.
   */
  encode(): Uint8Array {
    return encodeState(this.writerIds.shared)
  }
}
