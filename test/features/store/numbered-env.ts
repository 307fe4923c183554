import type { Channel, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'
import { WrappedEnv } from '../../../packages/hearsay/src/core/wrapped-env.ts'

/** Adds the store header that the codec requires to outgoing messages. */
export class NumberedEnv extends WrappedEnv {
  override sizeOf(message: Message): number {
    return super.sizeOf(numbered(message))
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    super.send(to, numbered(message), channel)
  }
}

function numbered(message: Message): Message {
  return { ...message, store: 1, status: 0 } as Message
}
