import type { Env, PeerId } from '../../../core/env.ts'
import type { StoreMessage } from './messages.ts'

/** Bytes that may be sent at once: half of what a link takes before it loses some. Our choice. */
const MAX_AT_ONCE = 524_288

/**
 * All that a store sends, counted against a budget (a token bucket that holds a second's worth, or half a MiB).
 * Comparisons are never held up, and may leave it in debt; records wait until there is something in it.
 */
export class Outlet {
  readonly #env: Env<StoreMessage>
  readonly #bytesPerMs: number
  readonly #most: number
  #bytes: number
  #filledAt: number

  constructor(env: Env<StoreMessage>, bytesPerSecond: number) {
    this.#env = env
    this.#bytesPerMs = bytesPerSecond / 1000
    this.#most = Math.min(bytesPerSecond, MAX_AT_ONCE)
    this.#bytes = this.#most
    this.#filledAt = env.now()
  }

  /** Milliseconds until records may be sent; 0 if they may be now. */
  get waitMs(): number {
    const now = this.#env.now()
    this.#bytes = Math.min(this.#most, this.#bytes + (now - this.#filledAt) * this.#bytesPerMs)
    this.#filledAt = now
    return this.#bytes > 0 ? 0 : Math.ceil(1 - this.#bytes / this.#bytesPerMs)
  }

  /** @returns the bytes that it took */
  send(to: PeerId, message: StoreMessage): number {
    const size = this.#env.sizeOf(message)
    this.#bytes -= size
    this.#env.send(to, message, size <= this.#env.packetBudget ? 'datagram' : 'stream')
    return size
  }
}
