import { copyValue, type PlainValue } from '../encoding/plain-value.ts'
import type { Cell } from './crdt.ts'
import { StampedValues } from './stamped-values.ts'

/** The one key of its state. */
const KEY = ''

/** One value, of which the last written wins, by hybrid clocks (RR-7506, specification 8). */
export class LwwRegister {
  static readonly kind = 'lww-register'
  static readonly State: typeof StampedValues = StampedValues
  readonly #cell: Cell<StampedValues>

  constructor(cell: Cell<StampedValues>) {
    this.#cell = cell
  }

  /** Undefined before the first write. */
  get value(): PlainValue | undefined {
    return this.#cell.state.get(KEY)?.value
  }

  /** @throws PlainValueError */
  set(value: PlainValue): void {
    const { state, clock } = this.#cell
    const delta = new StampedValues()
    delta.set(KEY, { value: copyValue(value), stamp: clock.next(state.latest) })
    this.#cell.apply(delta)
  }
}
