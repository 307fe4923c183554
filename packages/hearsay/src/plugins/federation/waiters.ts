import type { Host } from '../../host/host.ts'

/** Callers that wait for a change, each with a time limit. */
export class Waiters {
  readonly #host: Host
  readonly #waiting = new Set<() => void>()

  constructor(host: Host) {
    this.#host = host
  }

  /** Resolves on {@link notify}, after `ms`, or when the signal aborts. */
  wait(ms: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve()
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel()
        signal.removeEventListener('abort', wake)
        this.#waiting.delete(wake)
        resolve()
      }
      const cancel = this.#host.schedule(Math.ceil(ms), wake)
      signal.addEventListener('abort', wake)
      this.#waiting.add(wake)
    })
  }

  notify(): void {
    for (const wake of this.#waiting) wake()
  }
}
