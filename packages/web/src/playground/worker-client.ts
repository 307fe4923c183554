import type { Reply, Request, Result, Task, Viewpoint } from './messages.ts'

/** A task times out if the worker sends no message for this long. */
const TIMEOUT_MS = 120_000

/** The callbacks of a {@link WorkerClient}. None is called after `close()`. */
export interface WorkerListener {
  viewpoint(task: Task): Viewpoint
  onTask(task: Task): void
  onProgress(done: number): void
  onResult(task: Task, result: Result): void
  onError(message: string): void
}

/**
 * Runs one simulation in a Web Worker. The client sends the worker one task at a time, so at most one frame is ever in
 * flight.
 */
export class WorkerClient {
  readonly #worker = new Worker(new URL('simulation-worker.js', import.meta.url), { type: 'module' })
  readonly #listener: WorkerListener
  /** The queued tasks. The first task is in progress. */
  readonly #queue: { task: Task; readonly resolve: () => void }[] = []
  #timer: ReturnType<typeof setTimeout> | undefined
  #isClosed = false

  constructor(listener: WorkerListener) {
    this.#listener = listener
    this.#worker.addEventListener('message', ({ data }: MessageEvent<Reply>) => this.#receive(data))
    this.#worker.addEventListener('error', (event) => {
      event.preventDefault()
      this.#fail(event.message || 'its script could not be loaded')
    })
  }

  get isIdle(): boolean {
    return this.#queue.length === 0
  }

  /**
   * Queues a task, and resolves when the task ends for any reason. A seek that is queued directly after another seek
   * cancels all earlier seeks.
   */
  perform(task: Task): Promise<void> {
    if (this.#isClosed) return Promise.resolve()
    const last = this.#queue.at(-1)
    if (task.kind === 'seek' && last?.task.kind === 'seek') this.cancelSeeks()
    return new Promise((resolve) => {
      if (this.#queue.push({ task, resolve }) === 1) this.#sendNext()
    })
  }

  /** Aborts the current seek, and drops the queued seeks. */
  cancelSeeks(): void {
    for (const entry of this.#queue.slice(1)) if (entry.task.kind === 'seek') entry.task = { kind: 'look' }
    if (this.#queue[0]?.task.kind === 'seek') this.#send({ kind: 'cancel' })
  }

  /** Stops the worker at once, even in the middle of a task. */
  close(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
    this.#worker.terminate()
    for (const { resolve } of this.#queue.splice(0)) resolve()
  }

  #sendNext(): void {
    const task = this.#queue[0]?.task
    if (task === undefined) return clearTimeout(this.#timer)
    this.#restartTimer()
    this.#listener.onTask(task)
    this.#send({ ...task, ...this.#listener.viewpoint(task) })
  }

  #send(request: Request): void {
    this.#worker.postMessage(request)
  }

  #receive(reply: Reply): void {
    if (this.#isClosed) return
    if (reply.kind === 'error') return this.#fail(reply.message)
    this.#restartTimer()
    if (reply.kind === 'progress') return this.#listener.onProgress(reply.done)
    // The task stays in the queue meanwhile, because the listener may add another.
    const current = this.#queue[0]
    if (current !== undefined) this.#listener.onResult(current.task, reply)
    this.#queue.shift()?.resolve()
    this.#sendNext()
  }

  #restartTimer(): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#fail(`it did not respond for ${TIMEOUT_MS / 1000} s`), TIMEOUT_MS)
  }

  #fail(message: string): void {
    if (this.#isClosed) return
    this.close()
    this.#listener.onError(message)
  }
}
