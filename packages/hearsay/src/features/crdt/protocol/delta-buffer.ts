import { encodeState, type CrdtState, type CrdtStateClass } from './types/crdt.ts'

/** Merges the unsent deltas of one value. */
export class DeltaBuffer<S extends CrdtState<S>> {
  readonly #type: { readonly State: CrdtStateClass<S> }
  #waiting: S | undefined

  constructor(type: { readonly State: CrdtStateClass<S> }) {
    this.#type = type
  }

  add(delta: S): void {
    this.#waiting ??= new this.#type.State()
    this.#waiting.merge(delta)
  }

  /** Returns the encoded pending delta, if any, and clears the buffer. */
  take(): Uint8Array | undefined {
    const waiting = this.#waiting
    this.#waiting = undefined
    return waiting && encodeState(waiting)
  }
}
