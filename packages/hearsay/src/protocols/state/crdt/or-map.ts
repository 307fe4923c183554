import type { CausalType } from './causal-type.ts'
import type { Cell } from './crdt.ts'
import { DotStore } from './dot-store.ts'
import type { Path } from './path-tree.ts'

/**
 * A map whose values are replicated values themselves, other maps too. A key is there as long as anything is under it;
 * deleting it removes what was seen there, and leaves what others change at the same time.
 */
export class OrMap {
  static readonly kind = 'or-map'
  static readonly State: typeof DotStore = DotStore
  readonly #cell: Cell<DotStore>
  readonly #path: Path

  constructor(cell: Cell<DotStore>, path: Path = []) {
    this.#cell = cell
    this.#path = path
  }

  /** The keys, in no particular order. */
  keys(): string[] {
    return this.#cell.state.names(this.#path).filter((name) => typeof name === 'string')
  }

  has(key: string): boolean {
    return this.#cell.state.names([...this.#path, key]).length > 0
  }

  /** The value of a key, to read and to change: `map.at('likes', PnCounter).add(1)`. Another type is another value. */
  at<Api>(key: string, type: CausalType<Api>): Api {
    return new type(this.#cell, [...this.#path, key, type.kind])
  }

  /** @returns whether it was there */
  delete(key: string): boolean {
    const isThere = this.has(key)
    const { state } = this.#cell
    if (isThere) this.#cell.apply(state.removing(state.dotsUnder([...this.#path, key])))
    return isThere
  }
}
