import { copyValue, type PlainValue } from '../encoding/plain-value.ts'
import type { ReplicaContext } from './crdt.ts'
import { normalizeText } from './names.ts'
import { LwwState } from './lww-state.ts'

/**
 * A last-writer-wins map, ordered by hybrid logical clocks. A deletion leaves a permanent tombstone (the key and a
 * 12-byte timestamp); use `OrMap` if keys are deleted often.
 *
 * @example
 * const flags = node.crdt('flags', LwwMap).value
 * flags.set('checkout', { on: true })
 * flags.get('checkout') // { on: true }
 */
export class LwwMap {
  static readonly kind = 'lww-map'
  static readonly State: typeof LwwState = LwwState
  readonly #context: ReplicaContext<LwwState>

  constructor(context: ReplicaContext<LwwState>) {
    this.#context = context
  }

  /** Returns the value of a key, or undefined if the key is absent. */
  get(key: string): PlainValue | undefined {
    return this.#context.state.get(normalizeText(key))?.value
  }

  /** Sets a key to a copy of `value`. @throws {PlainValueError} If it is not a plain value. */
  set(key: string, value: PlainValue): void {
    this.#write(normalizeText(key), copyValue(value))
  }

  /** Deletes a key. Returns whether it existed. */
  delete(key: string): boolean {
    const exists = this.get(key) !== undefined
    if (exists) this.#write(normalizeText(key), undefined)
    return exists
  }

  *entries(): Generator<readonly [key: string, value: PlainValue]> {
    for (const [key, { value }] of this.#context.state.entries()) if (value !== undefined) yield [key, value]
  }

  #write(key: string, value: PlainValue | undefined): void {
    const { state, clock } = this.#context
    const delta = new LwwState()
    delta.set(key, { stamp: clock.next(state.latest), value })
    this.#context.apply(delta)
  }
}
