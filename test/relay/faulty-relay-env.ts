import type { Channel, PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../packages/hearsay/src/core/message.ts'
import { RELAY_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import { WrappedEnv } from '../../packages/hearsay/src/core/wrapped-env.ts'

/** How a node responds to requests: correctly, never, or with different content for the same id. */
export type RelayBehavior = 'honest' | 'mute' | 'liar'

/** The environment of a faulty relay. It still announces normally. */
export class FaultyRelayEnv extends WrappedEnv {
  readonly #behavior: RelayBehavior

  constructor(outer: ConstructorParameters<typeof WrappedEnv>[0], behavior: RelayBehavior) {
    super(outer)
    this.#behavior = behavior
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    if (this.#behavior === 'honest' || !RESPONSE_TAGS.has(message.tag)) super.send(to, message, channel)
    else if (this.#behavior === 'liar') super.send(to, forged(message), channel)
  }
}

const RESPONSE_TAGS: ReadonlySet<number> = new Set([
  RELAY_TAGS.item,
  RELAY_TAGS.notFound,
  RELAY_TAGS.compact,
  RELAY_TAGS.items,
  RELAY_TAGS.batch,
  RELAY_TAGS.stem,
])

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
