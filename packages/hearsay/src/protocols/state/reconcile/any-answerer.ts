import type { Answerer } from './dialogue.ts'
import { LIST_TAG, ListAnswerer } from './list/list.ts'
import { MERKLE_TAG, MerkleAnswerer } from './merkle/merkle.ts'
import { RangeAnswerer } from './ranges/negentropy.ts'
import type { CodedSet } from './rateless/coded-set.ts'
import { RatelessAnswerer } from './rateless/rateless.ts'
import { RATELESS_TAG } from './rateless/wire.ts'

/** Answers whatever method is asked by, also Negentropy's own programs. Keeps nothing between messages. */
export class AnyAnswerer implements Answerer {
  readonly #methods: ReadonlyMap<number, Answerer>
  readonly #ranges: Answerer

  constructor(coded: CodedSet) {
    this.#ranges = new RangeAnswerer(coded.set, FRAME_BYTES)
    this.#methods = new Map<number, Answerer>([
      [LIST_TAG, new ListAnswerer(coded.set)],
      [MERKLE_TAG, new MerkleAnswerer(coded.set, coded.key)],
      [RATELESS_TAG, new RatelessAnswerer(coded)],
    ])
  }

  answer(message: Uint8Array): Uint8Array {
    const method = this.#methods.get(message[0] ?? 0) ?? this.#ranges
    return method.answer(message)
  }
}

/**
 * Of one message by ranges. Our choice: what does not fit is asked for anew, so a set of 32 times as many bytes costs
 * half as many again; 4 MiB is little more than the largest reply with coded symbols.
 */
export const FRAME_BYTES = 4_194_304
