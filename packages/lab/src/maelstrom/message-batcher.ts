import { type Env, type Message, type PeerId, WrappedEnv } from 'hearsay/core'
import { packet } from 'hearsay/unstable'
import { MAX_PARTS } from './peer-wire.ts'

/** The batcher's timer kind. The number is high, so that it cannot collide with a layer's timer kinds. */
export const BATCH_TIMER = 0xff00

/** Batches the messages for each peer into one packet, because Maelstrom counts packets, not bytes. */
export class MessageBatcher extends WrappedEnv {
  readonly #env: Env
  readonly #waitMs: number
  readonly #onSent: (to: PeerId) => void
  readonly #waiting = new Map<PeerId, Message[]>()

  /**
   * @param waitMs - How long to collect messages for a peer before sending them as one batch. A value of 0 disables
   *   batching.
   * @param onSent - Called for every packet sent.
   */
  constructor(env: Env, waitMs: number, onSent: (to: PeerId) => void) {
    super(env)
    this.#env = env
    this.#waitMs = waitMs
    this.#onSent = onSent
  }

  /** Packets have no size limit, because Maelstrom sends them as lines of text. */
  override get packetBudget(): number {
    return Number.MAX_SAFE_INTEGER
  }

  override send(to: PeerId, message: Message): void {
    if (this.#waitMs === 0) return this.#sendNow(to, message)
    const waiting = this.#waiting.get(to)
    if (waiting === undefined) {
      this.#waiting.set(to, [message])
      this.#env.setTimer(this.#waitMs, BATCH_TIMER, to)
    } else if (waiting.push(message) >= MAX_PARTS) this.#flush(to)
  }

  /** Handles a timer of the kind {@link BATCH_TIMER}. */
  onTimer(key: number): void {
    this.#flush(key as PeerId)
  }

  #flush(to: PeerId): void {
    const [first, ...others] = this.#waiting.get(to) ?? []
    this.#waiting.delete(to)
    if (first !== undefined) this.#sendNow(to, others.length === 0 ? first : packet([first, ...others]))
  }

  #sendNow(to: PeerId, message: Message): void {
    this.#env.send(to, message, 'datagram')
    this.#onSent(to)
  }
}
