import type { HybridClock } from '../clocks/hybrid-clock.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { type Attentive, type Cell, type Crdt, decodeState, encodeOutline, encodeState, type State } from './crdt.ts'
import { checkedReplica } from './names.ts'

/** What a {@link Replica} needs. */
export interface ReplicaOptions<S> {
  /** See {@link Cell.replica}. */
  readonly replica: string
  readonly clock: HybridClock
  /** Gets each change that is made here, to send it on; several may be merged into one before. */
  readonly onDelta?: (delta: S) => void
}

/** One copy of a replicated value, in memory. */
export class Replica<S extends State<S>, Api> implements Cell<S> {
  readonly replica: string
  readonly clock: HybridClock
  readonly state: S
  /** What the application reads and changes. */
  readonly value: Api
  /** The same, as who sees to the replica needs it. */
  readonly attentive: Attentive<S>
  readonly #type: Crdt<S, Api>
  readonly #onDelta: ((delta: S) => void) | undefined

  /** @throws OptionError if the replica's name is no name */
  constructor(type: Crdt<S, Api>, { replica, clock, onDelta }: ReplicaOptions<S>) {
    this.replica = checkedReplica('Replica', replica)
    this.clock = clock
    this.state = new type.State()
    this.value = new type(this)
    this.attentive = this.value as Attentive<S>
    this.#type = type
    this.#onDelta = onDelta
  }

  apply(delta: S): void {
    this.state.merge(delta)
    this.#onDelta?.(delta)
  }

  /** Takes in a delta or a whole state of another copy. @returns whether anything was new. @throws DecodeError */
  receive(bytes: Uint8Array): boolean {
    const delta = decodeState(this.#type, bytes, this.clock.latestMs)
    const isNew = this.state.merge(delta)
    if (isNew) this.attentive.onNews?.(delta)
    return isNew
  }

  /** What another copy must know to send exactly what this one lacks. */
  outline(): Uint8Array {
    return encodeOutline(this.state)
  }

  /** What a copy lacks that sent its outline, to be received there; undefined if nothing. @throws DecodeError */
  since(outline: Uint8Array): Uint8Array | undefined {
    const reader = new ByteReader(outline)
    const delta = this.state.since(reader)
    reader.end()
    return new this.#type.State().merge(delta) ? encodeState(delta) : undefined
  }

  /** All that is known here, to send or to store. */
  encode(): Uint8Array {
    return encodeState(this.state)
  }
}
