import type { Responder } from './protocol.ts'
import { LIST_TAG, ListResponder } from './list/list.ts'
import { MERKLE_TAG, MerkleResponder } from './merkle/merkle.ts'
import { RangeResponder } from './ranges/negentropy.ts'
import type { CodedSet } from './rateless/coded-set.ts'
import { RatelessResponder } from './rateless/rateless.ts'
import { RATELESS_TAG } from './rateless/wire.ts'

/**
 * Responds to any initiator, including other Negentropy implementations. It keeps no state between messages.
 *
 * @example
 * const responder = new AnyResponder(new CodedSet(items, key))
 * const reply = responder.respond(request)
 */
export class AnyResponder implements Responder {
  readonly #methods: ReadonlyMap<number, Responder>
  readonly #ranges: Responder

  constructor(coded: CodedSet) {
    this.#ranges = new RangeResponder(coded.set, FRAME_BYTES)
    this.#methods = new Map<number, Responder>([
      [LIST_TAG, new ListResponder(coded.set)],
      [MERKLE_TAG, new MerkleResponder(coded.set, coded.key)],
      [RATELESS_TAG, new RatelessResponder(coded)],
    ])
  }

  respond(message: Uint8Array): Uint8Array {
    const method = this.#methods.get(message[0] ?? 0) ?? this.#ranges
    return method.respond(message)
  }
}

/** The maximum size of a message in range-based reconciliation: 4 MiB. */
export const FRAME_BYTES = 4_194_304
