import { OptionError } from '../../../base/option-error.ts'
import type { ReplicaContext } from './crdt.ts'
import { dotsOfEntries, DotStore } from './dot-store.ts'
import type { Entry, Path } from './path-tree.ts'

/**
 * A counter that can be incremented and decremented. Each replica keeps one entry with its net total.
 *
 * @example
 * const votes = node.crdt('votes', PnCounter).value
 * votes.add(5)
 * votes.add(-2)
 */
export class PnCounter {
  static readonly kind = 'pn-counter'
  static readonly State: typeof DotStore = DotStore
  readonly #context: ReplicaContext<DotStore>
  readonly #path: Path

  constructor(context: ReplicaContext<DotStore>, path: Path = []) {
    this.#context = context
    this.#path = path
  }

  get value(): number {
    let sum = 0
    for (const entry of this.#newest().values()) sum += amountOf(entry)
    return sum
  }

  /** Adds `amount`, which may be negative. @throws {OptionError} Unless it is a safe integer. */
  add(amount = 1): void {
    if (!Number.isSafeInteger(amount)) throw new OptionError('PnCounter', 'amount', amount, 'an integer below 2^53')
    const { state } = this.#context
    const replica = state.writerOf(this.#context.replica)
    const sum = amountOf(this.#newest().get(replica)) + amount
    const own = state.at(this.#path).filter((entry) => entry.replica === replica)
    this.#context.apply(state.putDelta(replica, this.#path, sum, dotsOfEntries(own)))
  }

  /**
   * Returns each replica's newest entry. After a lost delta, an older entry remains until the next anti-entropy round.
   */
  #newest(): Map<string, Entry> {
    const newest = new Map<string, Entry>()
    for (const entry of this.#context.state.at(this.#path)) {
      if (entry.n > (newest.get(entry.replica)?.n ?? 0)) newest.set(entry.replica, entry)
    }
    return newest
  }
}

/** Treats a non-numeric value from a peer as 0. */
function amountOf(entry: Entry | undefined): number {
  return typeof entry?.value === 'number' ? entry.value : 0
}
