import type { Env, PeerId } from '../../../core/env.ts'
import type { StoreMessage } from './messages.ts'

/** Maximum burst size: half of what a connection buffers before it drops messages. */
const MAX_BURST_BYTES = 524_288

/**
 * Sends a store's messages and charges them to a token bucket that holds one second of bandwidth, at most 512 KiB.
 * Comparisons are never delayed and may overdraw the bucket; records are sent only while it has tokens.
 */
export class RateLimitedSender {
  readonly #env: Env<StoreMessage>
  readonly #bytesPerMs: number
  readonly #capacity: number
  #bytes: number
  #filledAt: number

  constructor(env: Env<StoreMessage>, bytesPerSecond: number) {
    this.#env = env
    this.#bytesPerMs = bytesPerSecond / 1000
    this.#capacity = Math.min(bytesPerSecond, MAX_BURST_BYTES)
    this.#bytes = this.#capacity
    this.#filledAt = env.now()
  }

  /** The time until records may be sent, in milliseconds, or 0 if they may be sent now. */
  get waitMs(): number {
    const now = this.#env.now()
    this.#bytes = Math.min(this.#capacity, this.#bytes + (now - this.#filledAt) * this.#bytesPerMs)
    this.#filledAt = now
    return this.#bytes > 0 ? 0 : Math.ceil(1 - this.#bytes / this.#bytesPerMs)
  }

  /** Sends a message and returns its size in bytes. */
  send(to: PeerId, message: StoreMessage): number {
    const size = this.#env.sizeOf(message)
    this.#bytes -= size
    this.#env.send(to, message, size <= this.#env.packetBudget ? 'datagram' : 'stream')
    return size
  }
}
