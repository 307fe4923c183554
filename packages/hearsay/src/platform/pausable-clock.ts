import { performance } from 'node:perf_hooks'

/**
 * A monotonic clock that excludes the time during which the process could not run: a blocked event loop, SIGSTOP or a
 * suspended machine. This keeps the node from timing out on responses that it had no opportunity to read.
 */
export class PausableClock {
  readonly #read: () => number
  #skippedMs = 0
  #pausedAt: number | undefined

  /** @param read - The underlying monotonic clock, in milliseconds. */
  constructor(read: () => number = () => performance.now()) {
    this.#read = read
    this.#skippedMs = read()
  }

  now(): number {
    return this.#pausedAt ?? this.#read() - this.#skippedMs
  }

  get isPaused(): boolean {
    return this.#pausedAt !== undefined
  }

  /** Pauses the clock at a recent time. Returns the milliseconds that have been skipped since then. */
  pauseAt(time: number): number {
    this.#pausedAt ??= time
    return this.#read() - this.#skippedMs - time
  }

  /** Resumes from the time at which the clock was paused. */
  resume(): void {
    if (this.#pausedAt === undefined) return
    this.#skippedMs = this.#read() - this.#pausedAt
    this.#pausedAt = undefined
  }
}
