/** What the side that asks has learnt: ids of 32 bytes. */
export interface Difference {
  /** What only it has. */
  readonly have: readonly Uint8Array[]
  /** What only the other has. */
  readonly need: readonly Uint8Array[]
}

/** One method, as the side that wants to know speaks it. */
export interface Asker {
  /** The first message. */
  first(): Uint8Array
  /** The next message; undefined when the difference is known. @throws DecodeError, ReconcileError for what cannot be a reply */
  next(reply: Uint8Array): Uint8Array | undefined
  readonly difference: Difference
}

/** One method, as the other side speaks it: one reply to each message. */
export interface Answerer {
  /** @throws DecodeError for what cannot be a message */
  answer(message: Uint8Array): Uint8Array
}
