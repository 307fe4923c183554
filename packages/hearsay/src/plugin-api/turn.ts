import type { Steps } from 'hearsay-common'
import type { Host } from '../host/host.ts'

/** How long a loop of awaited calls may run before it yields to the event loop. */
const TURN_MS = 5
/**
 * The maximum number of steps per event loop turn. A time limit is not enough, because a simulation's clock stands
 * still while steps run.
 */
const MAX_STEPS = 256

/**
 * Runs a long computation step by step, and returns its result. Every few milliseconds it awaits `pause`, so that the
 * event loop is not blocked.
 *
 * @example
 * function* count() {
 *   for (let i = 0; i < 1000; i++) yield
 *   return 'done'
 * }
 * await runInTurns(context.host, count(), () => new Promise((resolve) => context.host.schedule(0, resolve)))
 */
export async function runInTurns<R>(host: Host, steps: Steps<R>, pause: () => Promise<void>): Promise<R> {
  for (let startedAt = host.elapsed(), count = 1; ; count++) {
    const step = steps.next()
    if (step.done === true) return step.value
    if (count % MAX_STEPS !== 0 && host.elapsed() - startedAt < TURN_MS) continue
    await pause()
    startedAt = host.elapsed()
  }
}

/** Counts the calls in one event loop turn, and tells callers when to yield to the event loop. */
export class Turn {
  readonly #host: Host
  readonly #maxCalls: number
  readonly #flush: (() => void) | undefined
  #nextTurn: Promise<void> | undefined
  #resolve: (() => void) | undefined
  #startedAt = 0
  #calls = 0

  /**
   * @param maxCalls - The maximum number of calls per turn.
   * @param flush - Sends the caller's batched messages. Called after a turn's first callback, and again when the turn
   *   ends.
   */
  constructor(host: Host, maxCalls: number, flush?: () => void) {
    this.#host = host
    this.#maxCalls = maxCalls
    this.#flush = flush
  }

  /** If the caller must yield to the event loop, this is the promise to await. Otherwise it is `undefined`. */
  get next(): Promise<void> | undefined {
    return this.#nextTurn
  }

  /** Counts a call. */
  count(): void {
    if (this.#calls++ === 0) {
      this.#startedAt = this.#host.elapsed()
      if (this.#flush !== undefined) this.#host.afterCallback(this.#flush)
      this.#host.defer(() => this.end())
    } else if (this.#calls >= this.#maxCalls || this.#host.elapsed() - this.#startedAt >= TURN_MS)
      this.#nextTurn ??= new Promise((resolve) => (this.#resolve = resolve))
  }

  /** Ends the turn, and resumes the callers that are waiting for the next turn. */
  end(): void {
    this.#resolve?.()
    this.#nextTurn = this.#resolve = undefined
    this.#calls = 0
    this.#flush?.()
  }
}
