import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'

/** Something that takes its time, and may be ended early: by its caller, its node, or since it gets nowhere. */
export class Attempt {
  readonly #runtime: Runtime
  readonly #signal: AbortSignal | undefined
  readonly #ended: Promise<never>
  readonly #onAbort = (): void => this.fail(new HearsayError('ERR_ABORTED', 'it was aborted'))
  #error: HearsayError | undefined
  #reject: (error: HearsayError) => void = () => {}
  #progressAt = 0
  /** Work of our own that is under way. */
  #busy = 0
  #forget: () => void = () => {}

  constructor(runtime: Runtime, signal: AbortSignal | undefined) {
    this.#runtime = runtime
    this.#signal = signal
    this.#ended = new Promise((_, reject) => {
      this.#reject = reject
    })
    this.#ended.catch(() => {}) // whether anybody waits or not
    if (signal?.aborted === true) this.#onAbort()
    else signal?.addEventListener('abort', this.#onAbort, { once: true })
  }

  /** From now on it fails with `error` after so long without work of our own. */
  waitNoLongerThan(patienceMs: number, error: HearsayError): void {
    this.#progressAt = this.#runtime.env.now()
    const look = (ms: number): void => {
      this.#forget = this.#runtime.later(ms, () => {
        const left = this.#busy > 0 ? patienceMs : this.#progressAt + patienceMs - this.#runtime.env.now()
        if (left > 0) look(left)
        else this.fail(error)
      })
    }
    look(patienceMs)
  }

  /** Work of our own, such as on a slow disk, may take as long as it does. @returns the same */
  async during<T>(work: Promise<T>): Promise<T> {
    this.#busy++
    try {
      return await work
    } finally {
      this.#busy--
      this.#progressAt = this.#runtime.env.now()
    }
  }

  /** @throws HearsayError with which it was ended */
  assertGoesOn(): void {
    if (this.#error !== undefined) throw this.#error
  }

  /** Ends it. */
  fail(error: HearsayError): void {
    this.#error ??= error
    this.#reject(error)
  }

  /** What is waited for, or the error with which it is ended. */
  until<T>(promise: T | Promise<T>): Promise<T> {
    return Promise.race([this.#ended, promise])
  }

  /** It is over: timer and signal may live on without it. */
  settle(): void {
    this.#forget()
    this.#signal?.removeEventListener('abort', this.#onAbort)
  }
}
