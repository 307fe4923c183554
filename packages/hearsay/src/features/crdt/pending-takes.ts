import { HearsayError } from 'hearsay-common'
import type { Host } from '../../host/host.ts'
import type { EscrowResult } from './protocol/types/escrow.ts'

/** How often to retry if the value does not change, so that a request goes to another holder when it is overdue. */
const RETRY_MS = 250

/** The calls of `ReplicatedValue.take()` that wait for rights, oldest first. */
export class PendingTakes {
  readonly #host: Host
  /** For each call, the function that tries it again. */
  readonly #attempts = new Set<() => void>()
  #cancelRetry: (() => void) | undefined
  #isRetryQueued = false

  constructor(host: Host) {
    this.#host = host
  }

  /** Repeats `take` until its result is final or it throws. The promise settles in the same tick, so no grant is lost. */
  run(take: () => EscrowResult, timeoutMs: number, signal: AbortSignal | undefined): Promise<EscrowResult> {
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        this.#attempts.delete(attempt)
        cancelTimeout()
        signal?.removeEventListener('abort', onAbort)
        this.#updateTimer()
      }
      const fail = (error: unknown): void => {
        finish()
        reject(error)
      }
      const attempt = (): void => {
        try {
          const result = take()
          if (!result.granted && result.reason === 'pending') return
          finish()
          resolve(result)
        } catch (error) {
          fail(error)
        }
      }
      const onAbort = (): void => fail(new HearsayError('ERR_ABORTED', 'take() was aborted, and nothing was taken'))
      const cancelTimeout = this.#host.schedule(timeoutMs, () => fail(timeoutError(timeoutMs)))
      if (signal?.aborted === true) return onAbort()
      signal?.addEventListener('abort', onAbort)
      this.#attempts.add(attempt)
      attempt()
      this.#updateTimer()
    })
  }

  /** Tries all calls again in a microtask, because an attempt can itself change the value. */
  retry(): void {
    if (this.#isRetryQueued || this.#attempts.size === 0) return
    this.#isRetryQueued = true
    void Promise.resolve().then(() => this.#attemptAll())
  }

  #attemptAll(): void {
    this.#isRetryQueued = false
    for (const attempt of this.#attempts) attempt()
    this.#updateTimer()
  }

  #updateTimer(): void {
    if (this.#attempts.size === 0) {
      this.#cancelRetry?.()
      this.#cancelRetry = undefined
      return
    }
    this.#cancelRetry ??= this.#host.schedule(RETRY_MS, () => {
      this.#cancelRetry = undefined
      this.retry()
    })
  }
}

function timeoutError(timeoutMs: number): HearsayError {
  const problem = `take() did not get the rights within ${timeoutMs} ms, and nothing was taken`
  return new HearsayError('ERR_TIMEOUT', `${problem}: try again, and check the connections to the value's other nodes`)
}
