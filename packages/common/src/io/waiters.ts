import { HearsayError } from '../error-classes.ts'

/** A source of timers, in real or virtual time. */
export interface Scheduler {
  /** Returns a function that cancels the timer. */
  schedule(ms: number, callback: () => void): () => void
}

/** The limits of a wait. */
export interface WaitOptions {
  readonly signal?: AbortSignal | undefined
  readonly timeoutMs?: number | undefined
}

interface Waiter {
  check(): void
  reject(error: unknown): void
}

/** A condition variable: callers wait for a condition, which is checked again at each {@link notify}. */
export class Waiters {
  readonly #host: Scheduler
  readonly #waiters = new Set<Waiter>()
  #error: HearsayError | undefined

  constructor(host: Scheduler) {
    this.#host = host
  }

  get size(): number {
    return this.#waiters.size
  }

  /**
   * Resolves with the first truthy result of `condition`, or with `undefined` after the timeout.
   * @throws {HearsayError} `ERR_ABORTED`, or the error passed to {@link close}.
   */
  wait<T>(condition: () => T | false | undefined, { signal, timeoutMs }: WaitOptions = {}): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#error !== undefined) throw this.#error
      let cancelTimer: (() => void) | undefined
      const onAbort = (): void =>
        waiter.reject(new HearsayError('ERR_ABORTED', 'the operation was aborted', { cause: signal?.reason }))
      const finish = (settle: () => void): void => {
        this.#waiters.delete(waiter)
        signal?.removeEventListener('abort', onAbort)
        cancelTimer?.()
        settle()
      }
      const waiter: Waiter = {
        check() {
          const result = condition()
          if (result !== false && result !== undefined) finish(() => resolve(result))
        },
        reject: (error) => finish(() => reject(error)),
      }
      if (signal?.aborted === true) return onAbort()
      this.#waiters.add(waiter)
      waiter.check()
      if (!this.#waiters.has(waiter)) return
      signal?.addEventListener('abort', onAbort, { once: true })
      if (timeoutMs !== undefined)
        cancelTimer = this.#host.schedule(Math.max(0, Math.ceil(timeoutMs)), () => finish(() => resolve(undefined)))
    })
  }

  /** Resolves after a delay, which {@link notify} does not shorten. @throws {HearsayError} As {@link wait}. */
  async sleep(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    await this.wait(() => false, { timeoutMs, signal })
  }

  /** Resolves at the next {@link notify}, after the timeout, or when the wait is aborted or closed. */
  async next(options: WaitOptions): Promise<void> {
    let checks = 0
    await this.wait(() => checks++ > 0, options).catch(() => {})
  }

  /** Checks all conditions, in the order in which their waits began. */
  notify(): void {
    for (const waiter of this.#waiters) waiter.check()
  }

  /** Rejects all current and future waits. */
  close(error: HearsayError): void {
    this.#error = error
    for (const waiter of this.#waiters) waiter.reject(error)
  }
}
