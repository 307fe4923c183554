import { unit } from '../../../base/rng.ts'
import type { Env } from '../../../core/env.ts'
import type { UndeliverableEvent } from '../../../core/event.ts'

/**
 * Sends again what a stream did not bring, after a time that doubles and of which up to half is left to chance: those who
 * lost the same peer at once do not come back at once ("equal jitter"; Brooker, "Exponential Backoff And Jitter", 2015).
 */
export class StreamRetry {
  readonly #env: Env
  readonly #timerKind: number
  readonly #waiting = new Map<number, UndeliverableEvent>()
  /** How often a message, which has one receiver, has been sent again. */
  readonly #tries = new WeakMap<object, number>()
  #lastKey = 0

  /** @param timerKind of its timers; give them to `onTimer` */
  constructor(env: Env, timerKind: number) {
    this.#env = env
    this.#timerKind = timerKind
  }

  /** Messages that wait. */
  get size(): number {
    return this.#waiting.size
  }

  /** A stream has failed. @returns whether its message will be sent again */
  onUndeliverable(fact: UndeliverableEvent): boolean {
    const tries = this.#tries.get(fact.message) ?? 0
    if (tries >= MAX_TRIES || this.#waiting.size >= MAX_WAITING) return false
    const longest = FIRST_MS * (1 << tries)
    const key = ++this.#lastKey
    this.#waiting.set(key, fact)
    this.#tries.set(fact.message, tries + 1)
    this.#env.setTimer((longest / 2) * (1 + unit(() => this.#env.random())), this.#timerKind, key)
    return true
  }

  onTimer(key: number): void {
    const { to, message } = this.#waiting.get(key) as UndeliverableEvent
    this.#waiting.delete(key)
    this.#env.send(to, message, 'stream')
  }
}

/** The first wait at most, ms. */
const FIRST_MS = 200
/** After the fourth, 3 s have passed at most, and the message has come by another way or is no news any more. */
const MAX_TRIES = 4
const MAX_WAITING = 64
