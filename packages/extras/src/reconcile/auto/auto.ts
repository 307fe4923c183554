import { FRAME_BYTES } from '../any-responder.ts'
import { type Difference, type Initiator, ReconcileError } from '../protocol.ts'
import { ID_BYTES } from '../items/item.ts'
import { ListInitiator } from '../list/list.ts'
import { RangeInitiator } from '../ranges/negentropy.ts'
import type { CodedSet } from '../rateless/coded-set.ts'
import { RatelessInitiator } from '../rateless/rateless.ts'

/** The reconciliation method that an {@link AutoInitiator} has selected. */
export interface MethodChoice {
  readonly method: 'list' | 'ranges' | 'rateless'
  /** A human-readable explanation. */
  readonly reason: string
}

/** Approximate wire size of a coded symbol: id, hash and count. */
const SYMBOL_BYTES = ID_BYTES + 9

/**
 * Selects the cheapest reconciliation method.
 *
 * The initiator starts with rateless coded symbols. From the count in each symbol, it estimates how many items differ.
 * Coded symbols are cheapest if less than half of the items differ. The initiator switches to a full list or to ranges
 * if that would be cheaper. A switch wastes at most 5 kB of symbols.
 *
 * @example
 * const reconciler = new Reconciler(new AutoInitiator(new CodedSet(items, key)))
 */
export class AutoInitiator implements Initiator {
  readonly #coded: CodedSet
  readonly #rateless: RatelessInitiator
  #chosen: Initiator
  #choice: MethodChoice = { method: 'rateless', reason: 'a small difference is found in one round trip' }

  constructor(coded: CodedSet) {
    this.#coded = coded
    this.#rateless = new RatelessInitiator(coded)
    this.#chosen = this.#rateless
    if (coded.set.size === 0)
      this.#choose(new ListInitiator(coded.set), 'list', 'the local set is empty, so every item is missing')
  }

  /** The method currently in use. */
  get choice(): MethodChoice {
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
    if (message !== undefined) this.#reconsider()
    return this.#chosen === this.#rateless ? message : this.#chosen.first()
  }

  /**
   * Decodes a reply that contains coded symbols. Switches to range-based reconciliation if decoding would exceed a
   * limit.
   */
  #decode(reply: Uint8Array): Uint8Array | undefined {
    try {
      return this.#rateless.next(reply)
    } catch (error) {
      if (!(error instanceof ReconcileError && error.code === 'ERR_TOO_LARGE')) throw error
      this.#choose(new RangeInitiator(this.#coded.set, FRAME_BYTES), 'ranges', error.message)
      return undefined
    }
  }

  /** Switches from coded symbols to another method if the symbols would be too costly. */
  #reconsider(): void {
    const { estimate, received, target, theirSize } = this.#rateless
    const { set, maxSymbols } = this.#coded
    const about = `about ${Math.round(estimate.value)} items differ (± ${Math.round(100 * estimate.error)} %)`
    if (theirSize * ID_BYTES < (target - received) * SYMBOL_BYTES)
      this.#choose(
        new ListInitiator(set),
        'list',
        `${about}, of ${theirSize}: a full list is smaller than coded symbols`,
      )
    else if (target > maxSymbols)
      this.#choose(new RangeInitiator(set, FRAME_BYTES), 'ranges', `${about}: too many for the coded symbol limit`)
    else
      this.#choice = {
        method: 'rateless',
        reason: `${about}: coded symbols are smaller than a list of all ${theirSize}`,
      }
  }

  #choose(initiator: Initiator, method: MethodChoice['method'], reason: string): void {
    this.#chosen = initiator
    this.#choice = { method, reason }
  }
}
