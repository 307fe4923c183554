import { randomInt } from 'hearsay-common'
import type { Channel, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'
import { WrappedEnv } from '../../../packages/hearsay/src/core/wrapped-env.ts'
import { STORE_TAGS } from '../../../packages/hearsay/src/features/store/protocol/replica/messages.ts'

/** One in this many pushes is dropped. */
const ONE_IN = 10

/** Drops pushes, as a full window or an empty bandwidth budget does, so that records arrive out of order. */
export class PushDroppingEnv extends WrappedEnv {
  override send(to: PeerId, message: Message, channel: Channel): void {
    if (message.tag !== STORE_TAGS.push || randomInt(() => this.random(), ONE_IN) > 0) super.send(to, message, channel)
  }
}
