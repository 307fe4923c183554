import type { RumorMessage } from 'hearsay-extras/unstable'
import { type Channel, type Env, type PeerId, WrappedEnv } from 'hearsay/core'

/** Inspects an outgoing rumor message and returns whether to send it. */
export type Tap = (message: RumorMessage) => boolean

/** An environment that passes each outgoing message through a {@link Tap}. */
export class TappedEnv extends WrappedEnv {
  readonly #tap: Tap

  constructor(outer: Env, tap: Tap) {
    super(outer)
    this.#tap = tap
  }

  override send(to: PeerId, message: RumorMessage, channel: Channel): void {
    if (this.#tap(message)) super.send(to, message, channel)
  }
}
