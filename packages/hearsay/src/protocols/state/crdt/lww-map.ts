import { copyValue, type PlainValue } from '../encoding/plain-value.ts'
import type { Cell } from './crdt.ts'
import { textAsRead } from './names.ts'
import { StampedValues } from './stamped-values.ts'

/**
 * A map in which the last write of each key wins, by hybrid clocks. A deletion is a write too: it wins over everything
 * earlier, and its key and stamp (12 bytes) stay for ever. Where that is too much, see `OrMap`.
 */
export class LwwMap {
  static readonly kind = 'lww-map'
  static readonly State: typeof StampedValues = StampedValues
  readonly #cell: Cell<StampedValues>

  constructor(cell: Cell<StampedValues>) {
    this.#cell = cell
  }

  get(key: string): PlainValue | undefined {
    return this.#cell.state.get(textAsRead(key))?.value
  }

  /** @throws PlainValueError */
  set(key: string, value: PlainValue): void {
    this.#write(textAsRead(key), copyValue(value))
  }

  /** @returns whether it was there */
  delete(key: string): boolean {
    const isThere = this.get(key) !== undefined
    if (isThere) this.#write(textAsRead(key), undefined)
    return isThere
  }

  *entries(): Generator<readonly [key: string, value: PlainValue]> {
    for (const [key, { value }] of this.#cell.state.entries()) if (value !== undefined) yield [key, value]
  }

  #write(key: string, value: PlainValue | undefined): void {
    const { state, clock } = this.#cell
    const delta = new StampedValues()
    delta.set(key, { stamp: clock.next(state.latest), value })
    this.#cell.apply(delta)
  }
}
