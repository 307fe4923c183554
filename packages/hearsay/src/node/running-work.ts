/** A call of the application's code that has not ended. */
export interface Task {
  /** Names the task in a report, such as `a "message" listener of topic "orders"`. */
  readonly description: string
  /** Whether the task is only waiting for input, as a `for await` loop does between two messages. */
  isIdle?(): boolean
}

/** The application's listeners and handlers that are running. A shutdown waits for them. */
export class RunningWork {
  readonly #tasks = new Set<Task>()

  /** Adds a task, and returns the function that ends it. */
  begin(task: Task): () => void {
    this.#tasks.add(task)
    return () => void this.#tasks.delete(task)
  }

  /**
   * Tracks the result of a listener, if the result is a promise. Returns a promise that settles in the same way, so a
   * rejection stays unhandled.
   */
  track(description: string, result: unknown): unknown {
    return isPromise(result) ? result.finally(this.begin({ description })) : result
  }

  /** Returns the tasks that are busy. With `among`, tasks that are not in that list are left out. */
  busy(among: Iterable<Task> = this.#tasks): Task[] {
    return [...among].filter((task) => this.#tasks.has(task) && task.isIdle?.() !== true)
  }
}

/** Returns whether a value is a promise, including one from another realm. Other thenables may start work in `then()`. */
export function isPromise(value: unknown): value is Promise<unknown> {
  return value !== undefined && Object.prototype.toString.call(value) === '[object Promise]'
}
