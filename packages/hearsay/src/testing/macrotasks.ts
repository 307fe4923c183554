import { Fifo } from 'hearsay-common'

/**
 * The part of Node's `process` global that this file uses. Browsers have no `process`, and Node.js before 20.16 has no
 * `getBuiltinModule`.
 */
interface Globals {
  readonly process?: { getBuiltinModule?(id: 'timers/promises'): { scheduler: { yield(): Promise<void> } } }
}

/** Node's `scheduler`. Its `yield()` works like `setImmediate`, even while fake timers are installed. */
const scheduler = (globalThis as Globals).process?.getBuiltinModule?.('timers/promises').scheduler

/** How many macrotasks are scheduled at once. Batching saves turns of the event loop. */
const BATCH_SIZE = 64

/** Waits for macrotasks, even while a test framework's fake timers are installed. */
export class Macrotasks {
  readonly #waiters = new Fifo<() => void>()
  #requested = 0

  /** Resolves in a later macrotask, once no promise callbacks are left to run. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiters.push(resolve)
      if (this.#waiters.length > this.#requested) this.#requestBatch()
    })
  }

  readonly #onTask = (): void => {
    this.#requested--
    this.#waiters.shift()?.()
  }

  #requestBatch(): void {
    this.#requested += BATCH_SIZE
    if (scheduler !== undefined) {
      for (let i = 0; i < BATCH_SIZE; i++) void scheduler.yield().then(this.#onTask)
      return
    }
    const { port1, port2 } = new MessageChannel()
    let left = BATCH_SIZE
    port1.addEventListener('message', () => {
      if (--left === 0) port1.close() // an open port would keep the process alive
      this.#onTask()
    })
    port1.start()
    for (let i = 0; i < BATCH_SIZE; i++) port2.postMessage(0)
  }
}
