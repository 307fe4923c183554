import { availableParallelism } from 'node:os'
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads'
import { Piscina } from 'piscina'

/** The maximum number of worker threads. A request for more is probably a typo. */
export const MAX_THREADS = 1024

/** The argument that a worker module's default export receives. */
export interface WorkerTask<Input> {
  readonly input: Input
  /**
   * The port on which the worker reports its progress, from 0 to 1. The port is present only if the caller wants
   * progress reports.
   */
  readonly progressPort?: MessagePort
}

/** Options of a {@link WorkerPool}. */
export interface WorkerPoolOptions {
  /** Defaults to one per CPU core. */
  readonly threads?: number | undefined
  /**
   * The maximum number of tasks assigned to a thread at once. Defaults to 1, so that no task waits behind a long one.
   */
  readonly tasksPerThread?: number
  /** Aborting this signal terminates the threads. All tasks then reject with the signal's reason. */
  readonly signal?: AbortSignal
}

/** A fixed-size Piscina pool with per-task progress reports and pool-wide cancellation. */
export class WorkerPool<Input, Output> implements AsyncDisposable {
  readonly threads: number
  readonly #pool: Piscina<WorkerTask<Input>, Output>
  readonly #signal: AbortSignal | undefined
  #closed: { readonly reason: unknown; readonly terminated: Promise<void> } | undefined

  /**
   * @param workerUrl - A compiled module whose default export takes a {@link WorkerTask}.
   * @throws RangeError if the number of threads is out of range.
   */
  constructor(
    workerUrl: URL,
    { threads = availableParallelism(), tasksPerThread = 1, signal }: WorkerPoolOptions = {},
  ) {
    if (!(Number.isInteger(threads) && threads >= 1 && threads <= MAX_THREADS)) {
      throw new RangeError(`cannot run ${threads} threads: the number must be from 1 to ${MAX_THREADS}`)
    }
    this.threads = threads
    this.#signal = signal
    this.#pool = new Piscina({
      filename: workerUrl.href,
      minThreads: threads,
      maxThreads: threads,
      concurrentTasksPerWorker: tasksPerThread,
      stricterFIFO: true, // by default, Piscina moves a task to the back of the queue if no thread is free
      recordTiming: false,
    })
    // An error outside any task, such as a module that fails to load, would otherwise leave queued tasks pending.
    this.#pool.on('error', (error) => void this.#terminate(error))
    signal?.addEventListener('abort', this.#onAbort)
  }

  /**
   * Runs a task on the next free thread. A thread that dies is replaced, and only its own tasks fail.
   *
   * @param onProgress - Receives the completed fraction, from 0 to 1.
   * @throws The worker's error, the signal's reason, or an Error if the thread exits or the pool is closed.
   */
  readonly run = async (input: Input, onProgress?: (fraction: number) => void): Promise<Output> => {
    this.#signal?.throwIfAborted()
    if (this.#closed !== undefined) throw this.#closed.reason
    try {
      return await (onProgress === undefined ? this.#pool.run({ input }) : this.#runWithProgress(input, onProgress))
    } catch (error) {
      throw this.#closeReason() ?? error
    }
  }

  /** Terminates the threads immediately and rejects all pending tasks. */
  close(): Promise<void> {
    return this.#terminate(new Error('the worker pool is closed'))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #runWithProgress(input: Input, onProgress: (fraction: number) => void): Promise<Output> {
    const { port1: receiver, port2: progressPort } = new MessageChannel()
    receiver.on('message', onProgress)
    try {
      const output = await this.#pool.run({ input, progressPort }, { transferList: [progressPort] as never }) // mistyped by piscina
      // The result travels on another port, and can overtake the last progress reports.
      for (let late; (late = receiveMessageOnPort(receiver)) !== undefined; ) onProgress(late.message as number)
      return output
    } finally {
      receiver.off('message', onProgress).close()
    }
  }

  #closeReason(): unknown {
    return this.#closed?.reason
  }

  #terminate(reason: unknown): Promise<void> {
    this.#signal?.removeEventListener('abort', this.#onAbort)
    this.#closed ??= { reason, terminated: this.#pool.destroy() }
    return this.#closed.terminated
  }

  readonly #onAbort = (): void => void this.#terminate(this.#signal?.reason)
}
