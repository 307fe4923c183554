import { randomFloat } from 'hearsay-common'
import type { Env, UndeliverableEvent } from 'hearsay/core'

/**
 * Retries messages whose stream failed. It uses exponential backoff with "equal jitter" (Brooker, "Exponential Backoff
 * And Jitter", 2015).
 */
export class StreamRetry {
  readonly #env: Env
  readonly #timerKind: number
  readonly #waiting = new Map<number, UndeliverableEvent>()
  readonly #tries = new WeakMap<object, number>()
  #lastKey = 0

  /** @param timerKind - The timer kind to use. The owner must pass timers of this kind to `onTimer`. */
  constructor(env: Env, timerKind: number) {
    this.#env = env
    this.#timerKind = timerKind
  }

  /** The number of messages waiting for a retry. */
  get size(): number {
    return this.#waiting.size
  }

  /** Handles a failed stream. Returns whether the message will be retried. */
  onUndeliverable(event: UndeliverableEvent): boolean {
    const tries = this.#tries.get(event.message) ?? 0
    if (tries >= MAX_TRIES || this.#waiting.size >= MAX_WAITING) return false
    const maxDelayMs = FIRST_MS * (1 << tries)
    const key = ++this.#lastKey
    this.#waiting.set(key, event)
    this.#tries.set(event.message, tries + 1)
    this.#env.setTimer((maxDelayMs / 2) * (1 + randomFloat(() => this.#env.random())), this.#timerKind, key)
    return true
  }

  onTimer(key: number): void {
    const { to, message } = this.#waiting.get(key) as UndeliverableEvent
    this.#waiting.delete(key)
    this.#env.send(to, message, 'stream')
  }
}

/** Maximum delay before the first retry, in milliseconds. */
const FIRST_MS = 200
/** The maximum number of retries. Four retries take up to 3 seconds, and later retries would rarely be useful. */
const MAX_TRIES = 4
const MAX_WAITING = 64
