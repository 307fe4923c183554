import { FRAME_BYTES } from '../any-answerer.ts'
import type { Asker, Difference } from '../dialogue.ts'
import { ID_BYTES } from '../items/item.ts'
import { ListAsker } from '../list/list.ts'
import { RangeAsker } from '../ranges/negentropy.ts'
import type { CodedSet } from '../rateless/coded-set.ts'
import { RatelessAsker } from '../rateless/rateless.ts'
import { ReconcileError } from '../reconcile-error.ts'

/** A method, and why it was chosen. */
export interface Choice {
  readonly method: 'list' | 'ranges' | 'rateless'
  /** A sentence for people. */
  readonly reason: string
}

/** Bytes of a coded symbol on the wire, about: id, hash, count. */
const SYMBOL_BYTES = ID_BYTES + 9

/**
 * Chooses what costs least. It begins with coded symbols, whose counts tell how large the difference is, and goes over
 * to another method if that will be cheaper: so the estimate costs nothing where coded symbols are best, which is
 * wherever less than half is different, and 5 kB at most elsewhere.
 */
export class AutoAsker implements Asker {
  readonly #coded: CodedSet
  readonly #rateless: RatelessAsker
  #chosen: Asker
  #choice: Choice = { method: 'rateless', reason: 'it finds a small difference at once' }

  constructor(coded: CodedSet) {
    this.#coded = coded
    this.#rateless = new RatelessAsker(coded)
    this.#chosen = this.#rateless
    if (coded.set.size === 0) this.#choose(new ListAsker(coded.set), 'list', 'there is nothing here, so all is missing')
  }

  /** What it does now. */
  get choice(): Choice {
    return this.#choice
  }

  get difference(): Difference {
    return this.#chosen.difference
  }

  first(): Uint8Array {
    return this.#chosen.first()
  }

  next(reply: Uint8Array): Uint8Array | undefined {
    if (this.#chosen !== this.#rateless) return this.#chosen.next(reply)
    const message = this.#decode(reply)
    if (message !== undefined) this.#judge()
    return this.#chosen === this.#rateless ? message : this.#chosen.first()
  }

  /** Ranges need neither so many coded symbols nor a set that stands still. */
  #decode(reply: Uint8Array): Uint8Array | undefined {
    try {
      return this.#rateless.next(reply)
    } catch (error) {
      if (!(error instanceof ReconcileError && error.code === 'ERR_TOO_LARGE')) throw error
      this.#choose(new RangeAsker(this.#coded.set, FRAME_BYTES), 'ranges', error.message)
      return undefined
    }
  }

  /** Coded symbols go on unless a list is shorter than those that are wanted next, or more are wanted than may be. */
  #judge(): void {
    const { estimate, received, wanted, theirSize } = this.#rateless
    const { set, maxSymbols } = this.#coded
    const about = `about ${Math.round(estimate.value)} items differ (± ${Math.round(100 * estimate.error)} %)`
    if (theirSize * ID_BYTES < (wanted - received) * SYMBOL_BYTES)
      this.#choose(new ListAsker(set), 'list', `${about}, of ${theirSize}: a list of all is shorter than a code`)
    else if (wanted > maxSymbols)
      this.#choose(new RangeAsker(set, FRAME_BYTES), 'ranges', `${about}: more than coded symbols may be used for`)
    else this.#choice = { method: 'rateless', reason: `${about}: a code is shorter than a list of all ${theirSize}` }
  }

  #choose(asker: Asker, method: Choice['method'], reason: string): void {
    this.#chosen = asker
    this.#choice = { method, reason }
  }
}
