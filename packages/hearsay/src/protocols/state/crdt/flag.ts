import type { Cell } from './crdt.ts'
import { DotStore } from './dot-store.ts'
import type { Path } from './path-tree.ts'

/** On or off. Who switches it off does so for what it has seen: a concurrent `enable` wins. */
export class Flag {
  static readonly kind = 'flag'
  static readonly State: typeof DotStore = DotStore
  readonly #cell: Cell<DotStore>
  readonly #path: Path

  constructor(cell: Cell<DotStore>, path: Path = []) {
    this.#cell = cell
    this.#path = path
  }

  get value(): boolean {
    return this.#cell.state.at(this.#path).length > 0
  }

  enable(): void {
    const { state, replica } = this.#cell
    this.#cell.apply(state.putting(replica, this.#path, null, state.dotsUnder(this.#path)))
  }

  disable(): void {
    const { state } = this.#cell
    this.#cell.apply(state.removing(state.dotsUnder(this.#path)))
  }
}
