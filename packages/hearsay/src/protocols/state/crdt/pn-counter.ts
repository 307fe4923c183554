import { OptionError } from '../../../base/option-error.ts'
import type { Cell } from './crdt.ts'
import { contextOf, DotStore } from './dot-store.ts'
import type { Entry, Path } from './path-tree.ts'

/** A counter that goes up and down. Each replica has one entry: the sum of all that it added and took off. */
export class PnCounter {
  static readonly kind = 'pn-counter'
  static readonly State: typeof DotStore = DotStore
  readonly #cell: Cell<DotStore>
  readonly #path: Path

  constructor(cell: Cell<DotStore>, path: Path = []) {
    this.#cell = cell
    this.#path = path
  }

  get value(): number {
    let sum = 0
    for (const entry of this.#newest().values()) sum += amountOf(entry)
    return sum
  }

  /** @param amount may be negative. @throws OptionError unless it is an integer below 2^53 */
  add(amount = 1): void {
    if (!Number.isSafeInteger(amount)) throw new OptionError('PnCounter', 'amount', amount, 'an integer below 2^53')
    const { state, replica } = this.#cell
    const sum = amountOf(this.#newest().get(replica)) + amount
    const own = state.at(this.#path).filter((entry) => entry.replica === replica)
    this.#cell.apply(state.putting(replica, this.#path, sum, contextOf(own)))
  }

  /** A change that went missing leaves an older sum beside the newest, until the next full exchange. */
  #newest(): Map<string, Entry> {
    const newest = new Map<string, Entry>()
    for (const entry of this.#cell.state.at(this.#path)) {
      if (entry.n > (newest.get(entry.replica)?.n ?? 0)) newest.set(entry.replica, entry)
    }
    return newest
  }
}

/** A peer may have sent anything. */
function amountOf(entry: Entry | undefined): number {
  return typeof entry?.value === 'number' ? entry.value : 0
}
