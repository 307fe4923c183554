import { HearsayError } from 'hearsay-common'
import type { Host } from '../../host/host.ts'

/** An asynchronous operation that can be canceled by an abort signal, by its owner, or by an idle timeout. */
export class Operation {
  readonly #host: Host
  readonly #signal: AbortSignal | undefined
  readonly #failure: Promise<never>
  readonly #onAbort = (): void => this.fail(new HearsayError('ERR_ABORTED', 'the operation was aborted'))
  #error: HearsayError | undefined
  #reject: (error: HearsayError) => void = () => {}
  #progressAt = 0
  /** The number of local I/O tasks in progress. */
  #busy = 0
  #clearTimer: () => void = () => {}

  constructor(host: Host, signal: AbortSignal | undefined) {
    this.#host = host
    this.#signal = signal
    this.#failure = new Promise((_, reject) => {
      this.#reject = reject
    })
    this.#failure.catch(() => {}) // avoids an unhandled rejection if nothing awaits it
    if (signal?.aborted === true) this.#onAbort()
    else signal?.addEventListener('abort', this.#onAbort, { once: true })
  }

  /** Fails the operation with `error` if it stays idle for `timeoutMs` milliseconds. */
  setIdleTimeout(timeoutMs: number, error: HearsayError): void {
    this.#progressAt = this.#host.now()
    const schedule = (ms: number): void => {
      this.#clearTimer = this.#host.schedule(ms, () => {
        const remainingMs = this.#busy > 0 ? timeoutMs : this.#progressAt + timeoutMs - this.#host.now()
        if (remainingMs > 0) schedule(remainingMs)
        else this.fail(error)
      })
    }
    schedule(timeoutMs)
  }

  /** Suspends the idle timeout while `work` is pending, so that a slow disk does not cause a timeout. */
  async track<T>(work: Promise<T>): Promise<T> {
    this.#busy++
    try {
      return await work
    } finally {
      this.#busy--
      this.#progressAt = this.#host.now()
    }
  }

  /** Throws the error that the operation failed with, if any. */
  throwIfFailed(): void {
    if (this.#error !== undefined) throw this.#error
  }

  fail(error: HearsayError): void {
    this.#error ??= error
    this.#reject(error)
  }

  /** Waits for a promise, or rejects as soon as the operation fails. */
  race<T>(promise: T | Promise<T>): Promise<T> {
    return Promise.race([this.#failure, promise])
  }

  /** Clears the timer and removes the abort listener. */
  dispose(): void {
    this.#clearTimer()
    this.#signal?.removeEventListener('abort', this.#onAbort)
  }
}
