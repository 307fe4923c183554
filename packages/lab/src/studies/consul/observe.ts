import type { StudyNetwork } from '../study.ts'

/** The timeout for every wait. It is long enough for a busy machine and for the slowest parameters. */
export const TIMEOUT_MS = 180_000

/** Measures how long observers take to see a change, and counts the observers that miss it. */
export class Observations {
  /** The number of times that an observer saw a change. */
  seen = 0
  /** The number of times that an observer timed out before it saw a change. */
  missed = 0
  readonly #net: StudyNetwork
  readonly #timeoutMs: number

  constructor(net: StudyNetwork, timeoutMs: number = TIMEOUT_MS) {
    this.#net = net
    this.#timeoutMs = timeoutMs
  }

  /** Waits until every observer has seen a change, or until the timeout. Returns the elapsed seconds. */
  async until<T>(observers: readonly T[], hasSeen: (observer: T) => boolean, everyMs = 2): Promise<number> {
    let waiting = observers
    const isDone = (): boolean => (waiting = waiting.filter((observer) => !hasSeen(observer))).length === 0
    const ms = await this.#net.until(isDone, this.#timeoutMs, everyMs)
    this.seen += observers.length - waiting.length
    this.missed += waiting.length
    return (ms ?? this.#timeoutMs) / 1000
  }
}
