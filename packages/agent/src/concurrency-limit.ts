/** Runs a limited number of actions at a time, in the order of the calls. */
export class ConcurrencyLimit {
  readonly #max: number
  readonly #deadline: { readonly ms: number; error(): Error } | undefined
  /** One function per waiting action, oldest first. Calling a function starts its action. */
  readonly #waiting = new Set<() => void>()
  #running = 0

  /** @param deadline - How long an action may wait for its turn. Without one, every action must have its own. */
  constructor(max: number, deadline?: { readonly ms: number; error(): Error }) {
    this.#max = max
    this.#deadline = deadline
  }

  async run<T>(action: () => Promise<T>): Promise<T> {
    if (this.#running < this.#max) this.#running++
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
    const deadline = this.#deadline
    return new Promise((resolve, reject) => {
      const expire = (): void => {
        this.#waiting.delete(start)
        reject(deadline?.error())
      }
      const timer = deadline && setTimeout(expire, deadline.ms)
      const start = (): void => {
        this.#waiting.delete(start)
        clearTimeout(timer)
        resolve()
      }
      this.#waiting.add(start)
    })
  }
}
