import { encodeState, type State, type StateClass } from '../crdt/crdt.ts'

/** Changes of one value that wait to be sent, merged into one. */
export class Outbox<S extends State<S>> {
  readonly #type: { readonly State: StateClass<S> }
  #waiting: S | undefined

  constructor(type: { readonly State: StateClass<S> }) {
    this.#type = type
  }

  add(delta: S): void {
    this.#waiting ??= new this.#type.State()
    this.#waiting.merge(delta)
  }

  /** What waits, in bytes; then nothing does. */
  take(): Uint8Array | undefined {
    const waiting = this.#waiting
    this.#waiting = undefined
    return waiting && encodeState(waiting)
  }
}
