import { copyValue, type PlainValue } from '../encoding/plain-value.ts'
import type { Cell } from './crdt.ts'
import { DotStore } from './dot-store.ts'
import type { Path } from './path-tree.ts'

/**
 * A set in which a removal takes away what it has seen: an element that another adds again at the same time stays (Bieniusa
 * et al., "An optimized conflict-free replicated set", INRIA RR-8083, 2012). Elements are equal if their contents are.
 */
export class OrSet {
  static readonly kind = 'or-set'
  static readonly State: typeof DotStore = DotStore
  readonly #cell: Cell<DotStore>
  readonly #path: Path

  constructor(cell: Cell<DotStore>, path: Path = []) {
    this.#cell = cell
    this.#path = path
  }

  /** The elements, in no particular order. */
  values(): PlainValue[] {
    return this.#cell.state.names(this.#path)
  }

  has(element: PlainValue): boolean {
    return this.#cell.state.at([...this.#path, element]).length > 0
  }

  /** @throws PlainValueError */
  add(element: PlainValue): void {
    const { state, replica } = this.#cell
    const path = [...this.#path, copyValue(element)]
    this.#cell.apply(state.putting(replica, path, null, state.dotsUnder(path)))
  }

  /** @returns whether it was there */
  delete(element: PlainValue): boolean {
    const isThere = this.has(element)
    const { state } = this.#cell
    if (isThere) this.#cell.apply(state.removing(state.dotsUnder([...this.#path, element])))
    return isThere
  }
}
