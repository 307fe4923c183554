import { checkedAmount } from './amount.ts'
import type { Cell } from './crdt.ts'
import { Tally } from './tally.ts'

/** A counter that only grows (Shapiro, Preguiça, Baquero, Zawirski, INRIA RR-7506, 2011, specification 6). */
export class GCounter {
  static readonly kind = 'g-counter'
  static readonly State: typeof Tally = Tally
  readonly #cell: Cell<Tally>

  constructor(cell: Cell<Tally>) {
    this.#cell = cell
  }

  get value(): number {
    let sum = 0
    for (const [, , count] of this.#cell.state.entries()) sum += count
    return sum
  }

  /** @throws OptionError unless the amount is an integer above 0 */
  add(amount = 1): void {
    const { state, replica } = this.#cell
    this.#cell.apply(state.adding(replica, '', checkedAmount('GCounter', amount)))
  }
}
