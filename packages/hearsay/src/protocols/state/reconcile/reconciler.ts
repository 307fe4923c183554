import { checkedNumbers } from '../../../base/checked-numbers.ts'
import type { Asker, Difference } from './dialogue.ts'
import { ReconcileError } from './reconcile-error.ts'

/** What a reconciliation may cost. */
export interface ReconcilerLimits {
  /** Messages there and back. Default 1000: our choice, far above what any honest answer needs. */
  readonly maxRoundTrips: number
  /** Bytes of all messages. Default 1 GiB: our choice. */
  readonly maxBytes: number
}

const DEFAULTS: ReconcilerLimits = { maxRoundTrips: 1000, maxBytes: 0x40000000 }
const LIMITS = {
  maxRoundTrips: { least: 1, most: 0x7fffffff, whole: true },
  maxBytes: { least: 1, most: Number.MAX_SAFE_INTEGER, whole: true },
}

/**
 * One reconciliation by any method, as a state machine: bytes in, bytes out, whatever carries them. It counts what it
 * costs and stops who would make it endless. Only the side that asks learns the difference.
 */
export class Reconciler {
  readonly #asker: Asker
  readonly #limits: ReconcilerLimits
  #roundTrips = 0
  #bytes = 0
  #isDone = false

  /** @throws OptionError */
  constructor(asker: Asker, limits: Partial<ReconcilerLimits> = {}) {
    this.#asker = asker
    this.#limits = checkedNumbers('Reconciler', DEFAULTS, LIMITS, limits)
  }

  get isDone(): boolean {
    return this.#isDone
  }

  /** Messages there and back. */
  get roundTrips(): number {
    return this.#roundTrips
  }

  /** Bytes of all messages in both directions. */
  get bytes(): number {
    return this.#bytes
  }

  /** All that is known so far; whole once it is done. */
  get difference(): Difference {
    return this.#asker.difference
  }

  /** The first message to the other side. */
  begin(): Uint8Array {
    return this.#count(this.#asker.first())
  }

  /**
   * Takes a reply.
   * @returns the next message; undefined when all is known
   * @throws DecodeError for bytes that are no reply, ReconcileError for what contradicts itself or goes beyond the limits
   */
  receive(reply: Uint8Array): Uint8Array | undefined {
    this.#roundTrips++
    this.#count(reply)
    const message = this.#asker.next(reply)
    this.#isDone = message === undefined
    if (message === undefined) return undefined
    if (this.#roundTrips >= this.#limits.maxRoundTrips)
      throw new ReconcileError('ERR_TOO_LARGE', `${this.#roundTrips} round trips were not enough`)
    return this.#count(message)
  }

  #count(message: Uint8Array): Uint8Array {
    this.#bytes += message.length
    if (this.#bytes > this.#limits.maxBytes)
      throw new ReconcileError('ERR_TOO_LARGE', `more than ${this.#limits.maxBytes} bytes would be needed`)
    return message
  }
}
