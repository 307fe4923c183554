import { ANNOUNCE_TAGS, BATCH_TAGS, STEM_TAGS } from 'hearsay-extras/unstable'
import type { Channel, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'
import { WrappedEnv } from '../../../packages/hearsay/src/core/wrapped-env.ts'

/** How a node responds to requests: correctly, never, or with different content for the same id. */
export type RelayBehavior = 'honest' | 'mute' | 'liar'

/** The environment of a faulty relay. It still announces normally. */
export class FaultyRelayEnv extends WrappedEnv {
  readonly #behavior: RelayBehavior
  readonly #responses: readonly number[]

  constructor(
    outer: ConstructorParameters<typeof WrappedEnv>[0],
    behavior: RelayBehavior,
    responses: readonly number[],
  ) {
    super(outer)
    this.#behavior = behavior
    this.#responses = responses
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    if (this.#behavior === 'honest' || !this.#responses.includes(message.tag)) super.send(to, message, channel)
    else if (this.#behavior === 'liar') super.send(to, forged(message), channel)
  }
}

/** The tags of the responses in the announce and stem protocols, and in the batch protocol. */
export const ITEM_RESPONSES: readonly number[] = [ANNOUNCE_TAGS.item, ANNOUNCE_TAGS.notFound, STEM_TAGS.stem]
export const BATCH_RESPONSES: readonly number[] = [BATCH_TAGS.compact, BATCH_TAGS.items, BATCH_TAGS.batch]

/** Returns the same response with corrupted content. */
function forged(message: Message): Message {
  const { body, items, shortIds } = message as Partial<Record<'body' | 'shortIds', Uint8Array>> & {
    readonly items?: readonly Uint8Array[]
  }
  return {
    ...message,
    ...(body && { body: corrupt(body) }),
    ...(items && { items: items.map(corrupt) }),
    ...(shortIds && { shortIds: corrupt(shortIds) }),
  }
}

function corrupt(bytes: Uint8Array): Uint8Array {
  return bytes.map((byte, i) => (i === bytes.length - 1 ? byte ^ 1 : byte))
}
