import { ConsulError } from '../consul/route.ts'

const MAX_RUNNING = 32
const MAX_WAIT_MS = 5000

/** Queues a burst of requests. Sent at once, they would all time out, and delay the renewal of sessions. */
export class ConcurrencyLimit {
  /** Oldest first. */
  readonly #waiting = new Set<() => void>()
  #running = 0

  /** @throws ConsulError 503 if the action could not start within 5 seconds. */
  async run<T>(action: () => Promise<T>): Promise<T> {
    if (this.#running < MAX_RUNNING) this.#running++
    else await this.#turn()
    try {
      return await action()
    } finally {
      const [next] = this.#waiting
      if (next === undefined) this.#running--
      else next()
    }
  }

  #turn(): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiting.delete(start)
        reject(new ConsulError(503, 'the request was not applied: too many are waiting for the strong store'))
      }, MAX_WAIT_MS)
      const start = (): void => {
        this.#waiting.delete(start)
        clearTimeout(timer)
        resolve()
      }
      this.#waiting.add(start)
    })
  }
}
