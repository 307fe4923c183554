import type { CausalContext } from '../clocks/causal-context.ts'
import { compareValues, copyValue, type PlainValue } from '../encoding/plain-value.ts'
import type { Cell } from './crdt.ts'
import { contextOf, DotStore } from './dot-store.ts'
import type { Path } from './path-tree.ts'

/**
 * A value that loses no write: of concurrent ones all are kept, for the application to choose from. It is also what
 * dotted version vectors are for (Almeida, Baquero, Gonçalves, Preguiça, Fonte, "Scalable and accurate causality tracking
 * for eventually consistent stores", DAIS 2014): a client reads `values` and `seen`, and writes with them later, elsewhere.
 */
export class MvRegister {
  static readonly kind = 'mv-register'
  static readonly State: typeof DotStore = DotStore
  readonly #cell: Cell<DotStore>
  readonly #path: Path

  constructor(cell: Cell<DotStore>, path: Path = []) {
    this.#cell = cell
    this.#path = path
  }

  /** None before the first write, several after concurrent ones; in the same order everywhere. */
  get values(): PlainValue[] {
    return this.#cell.state
      .at(this.#path)
      .map(({ value }) => value)
      .sort(compareValues)
  }

  /**
   * What a reader of `values` has seen by that. A register that stands alone can say all that ever was in it; in a map only
   * what is there now, since the rest speaks of other keys too.
   */
  get seen(): CausalContext {
    const { state } = this.#cell
    return this.#path.length === 0 ? state.removing(state.context).context : state.dotsUnder(this.#path)
  }

  /** Writes a value in place of those that were seen; by default, of all that are here. @throws PlainValueError */
  set(value: PlainValue, seen: CausalContext = this.#cell.state.dotsUnder(this.#path)): void {
    this.#cell.apply(this.#cell.state.putting(this.#cell.replica, this.#path, copyValue(value), seen))
  }

  /**
   * Keeps the greatest of the concurrent values. That is no new write: replicas that settle it at the same time agree, and
   * have nothing to tell one another.
   * @param compare a total order, the same everywhere
   */
  settle(compare: (a: PlainValue, b: PlainValue) => number = compareValues): void {
    const losers = [...this.#cell.state.at(this.#path)].sort((a, b) => compare(a.value, b.value)).slice(0, -1)
    if (losers.length > 0) this.#cell.apply(this.#cell.state.removing(contextOf(losers)))
  }
}
