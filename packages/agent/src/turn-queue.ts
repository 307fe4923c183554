/** Runs only a few tasks per turn of the event loop, so that a burst of tasks does not block the process. */
export class TurnQueue {
  readonly #tasksPerTurn: number
  readonly #delayMs: number | undefined
  readonly #tasks = new Set<() => void>()
  #isScheduled = false

  /**
   * @param delayMs - How long an idle queue waits before it runs a new task. By default, it waits for the next turn of
   *   the event loop.
   */
  constructor(tasksPerTurn: number, delayMs?: number) {
    this.#tasksPerTurn = tasksPerTurn
    this.#delayMs = delayMs
  }

  /** Queues a task. A task that is already queued keeps its position, and runs only once. */
  add(task: () => void): void {
    this.#tasks.add(task)
    if (this.#isScheduled) return
    this.#isScheduled = true
    if (this.#delayMs === undefined) setImmediate(() => this.#turn())
    else setTimeout(() => this.#turn(), this.#delayMs)
  }

  delete(task: () => void): void {
    this.#tasks.delete(task)
  }

  #turn(): void {
    let count = 0
    for (const task of this.#tasks) {
      if (count++ === this.#tasksPerTurn) return void setImmediate(() => this.#turn())
      this.#tasks.delete(task)
      task()
    }
    this.#isScheduled = false
  }
}
