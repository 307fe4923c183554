import { Threads } from './threads.ts'

interface Waiting<Order, Answer> {
  readonly order: Order
  readonly tellDone: (done: number) => void
  readonly resolve: (answer: Answer) => void
  readonly reject: (error: unknown) => void
}

/** Worker threads for long orders, each thread one after the other: none waits behind a long one while a thread is free. */
export class BusyThreads<Order, Answer> implements AsyncDisposable {
  readonly #threads: Threads<Order, Answer>
  readonly #signal: AbortSignal
  readonly #waiting: Waiting<Order, Answer>[] = []
  #running = 0

  /**
   * @param body the compiled program, which calls `answerOrders`
   * @param signal ends every order at once
   * @param workers default one a core
   */
  constructor(body: URL, signal: AbortSignal, workers?: number) {
    this.#signal = signal
    this.#threads = new Threads(body, workers)
    signal.addEventListener('abort', this.#onAbort)
  }

  /**
   * Has an order answered in its turn. It may be asked for many at once.
   * @throws the signal's reason; Error with the message of what the program threw
   */
  readonly ask = (order: Order, tellDone: (done: number) => void): Promise<Answer> =>
    new Promise((resolve, reject) => {
      if (this.#signal.aborted) return reject(this.#signal.reason)
      this.#waiting.push({ order, tellDone, resolve, reject })
      this.#handOut()
    })

  async [Symbol.asyncDispose](): Promise<void> {
    this.#signal.removeEventListener('abort', this.#onAbort)
    await this.#threads.close()
  }

  #handOut(): void {
    while (this.#running < this.#threads.count) {
      const next = this.#waiting.shift()
      if (next === undefined) return
      this.#running++
      void this.#ask(next)
    }
  }

  async #ask({ order, tellDone, resolve, reject }: Waiting<Order, Answer>): Promise<void> {
    try {
      resolve(await this.#threads.ask(order, tellDone))
    } catch (error) {
      reject(this.#signal.aborted ? this.#signal.reason : error)
    }
    this.#running--
    this.#handOut()
  }

  readonly #onAbort = (): void => {
    for (const { reject } of this.#waiting.splice(0)) reject(this.#signal.reason)
    void this.#threads.close()
  }
}
