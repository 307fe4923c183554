import { HearsayError } from '../../../base/errors.ts'
import { copyValue, type PlainValue } from '../encoding/plain-value.ts'
import type { ReplicaContext } from './crdt.ts'
import { checkKey } from './names.ts'
import { LwwState } from './lww-state.ts'
import { MAX_CONTENT_BYTES } from './size-limits.ts'

/**
 * A last-writer-wins map, ordered by hybrid logical clocks. A deletion leaves a permanent tombstone (the key and 14
 * bytes), and a map with 8 MiB of tombstones accepts no further keys. Use `OrMap` or a store if keys come and go.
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
    return this.#context.state.get(checkKey(key))?.value
  }

  /**
   * Sets a key to a copy of `value`.
   * @throws {PlainValueError} If it is not a plain value.
   * @throws {HearsayError} `ERR_TOO_LARGE` if the entries would exceed 8 MiB, or the key has never been set and the
   *   tombstones exceed 8 MiB; `ERR_BAD_KEY` if the key has a lone surrogate.
   */
  set(key: string, value: PlainValue): void {
    this.#write(checkKey(key), copyValue(value))
  }

  /** Deletes a key. Returns whether it existed. */
  delete(key: string): boolean {
    this.#context.assertWritable()
    const exists = this.get(key) !== undefined
    if (exists) this.#write(key, undefined)
    return exists
  }

  *entries(): Generator<readonly [key: string, value: PlainValue]> {
    for (const [key, { value }] of this.#context.state.entries()) if (value !== undefined) yield [key, value]
  }

  #write(key: string, value: PlainValue | undefined): void {
    const { state, clock } = this.#context
    const current = state.get(key)
    if (current === undefined && state.tombstoneBytes > MAX_CONTENT_BYTES) throw tombstonesError(state.tombstoneBytes)
    const delta = new LwwState()
    delta.set(key, { stamp: clock.next(current?.stamp), value })
    this.#context.apply(delta)
  }
}

/** Dropping a tombstone would let any older replica or backup bring its key back. */
function tombstonesError(bytes: number): HearsayError {
  const problem = `the map has ${bytes} bytes of tombstones for deleted keys, but the limit is ${MAX_CONTENT_BYTES} (8 MiB)`
  const advice = 'it accepts only keys that it has had before; use an OrMap or a store for keys that come and go'
  return new HearsayError('ERR_TOO_LARGE', `${problem}: ${advice}`)
}
