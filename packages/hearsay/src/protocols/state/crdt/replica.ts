import type { HybridClock } from '../clocks/hybrid-clock.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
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

/** Options for a {@link CrdtReplica}. */
export interface CrdtReplicaOptions<S> {
  /** See {@link ReplicaContext.replica}. */
  readonly replica: string
  readonly clock: HybridClock
  /** Called with each local delta, to send it to peers. Deltas may be merged before they are sent. */
  readonly onDelta?: (delta: S) => void
}

/** One in-memory replica of a CRDT. */
export class CrdtReplica<S extends CrdtState<S>, Api> implements ReplicaContext<S> {
  readonly replica: string
  readonly clock: HybridClock
  readonly state: S
  /** The CRDT object that the application reads and updates. */
  readonly value: Api
  /** The same object, typed for its lifecycle hooks. */
  readonly hooks: CrdtHooks<S>
  readonly #type: Crdt<S, Api>
  readonly #onDelta: ((delta: S) => void) | undefined

  /** @throws {OptionError} If the replica id is invalid. */
  constructor(type: Crdt<S, Api>, { replica, clock, onDelta }: CrdtReplicaOptions<S>) {
    this.replica = validateReplicaId('Replica', replica)
    this.clock = clock
    this.state = new type.State()
    this.value = new type(this)
    this.hooks = this.value as CrdtHooks<S>
    this.#type = type
    this.#onDelta = onDelta
  }

  apply(delta: S): void {
    this.state.merge(delta)
    this.#onDelta?.(delta)
  }

  /** Merges an encoded delta or full state. Returns whether the state changed. @throws {DecodeError} */
  receive(bytes: Uint8Array): boolean {
    const delta = decodeState(this.#type, bytes, this.clock.maxTimestampMs)
    const isNew = this.state.merge(delta)
    if (isNew) this.hooks.onRemoteDelta?.(delta)
    return isNew
  }

  /** Returns the summary from which a peer computes the delta that this replica lacks. */
  summary(): Uint8Array {
    return encodeSummary(this.state)
  }

  /** Returns the encoded delta for a peer's summary, or undefined if the peer lacks nothing. @throws {DecodeError} */
  since(summary: Uint8Array): Uint8Array | undefined {
    const reader = new ByteReader(summary)
    const delta = this.state.since(reader)
    reader.end()
    return new this.#type.State().merge(delta) ? encodeState(delta) : undefined
  }

  /** Encodes the full state. */
  encode(): Uint8Array {
    return encodeState(this.state)
  }
}
