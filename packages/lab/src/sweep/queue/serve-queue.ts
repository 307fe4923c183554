import type { Worker } from 'bullmq'
import type { BatchResult } from '../run/backend.ts'
import { ThreadBackend } from '../run/thread-backend.ts'
import type { QueueOptions } from './queue-backend.ts'
import { queueName, readJob } from './queue-job.ts'
import { importOptional, RedisConnections } from './redis-connections.ts'

/** Options of {@link serveQueue}. */
export interface ServeOptions extends QueueOptions {
  /** Defaults to one per CPU core. */
  readonly threads?: number
  /** When this signal is aborted, the worker finishes its running jobs and stops. */
  readonly signal: AbortSignal
  /** Stops the worker after this many milliseconds without a job. */
  readonly idleMs?: number
  /** Called when the worker is ready, and when each job starts and ends. */
  readonly onEvent?: (step: QueueWorkerEvent) => void
}

/** A worker's lifecycle event. */
export interface QueueWorkerEvent {
  readonly type: 'ready' | 'started' | 'done' | 'failed'
  /** The number of points in the job. */
  readonly points: number
}

/** Totals over all jobs that a worker has completed. */
export interface WorkerTotals {
  readonly jobs: number
  readonly points: number
}

/**
 * How long a job's lock lasts. The time is short because a killed worker's jobs are reassigned only when their locks
 * expire. This is safe: measurements run on other threads, so they cannot delay lock renewal.
 */
const LOCK_MS = 3000
const STALLED_CHECK_MS = 1000
/** If this many workers die while running the same job, the job is assumed to be the cause. */
const MAX_STALLS = 5
const WORKER_OPTIONS = {
  lockDuration: LOCK_MS,
  stalledInterval: STALLED_CHECK_MS,
  maxStalledCount: MAX_STALLS,
  drainDelay: 1,
}
const IDLE_POLL_MS = 100

/**
 * Processes jobs from a queue until the signal aborts or the idle timeout expires.
 *
 * @throws QueueUnreachableError if Redis is unreachable; RangeError for an invalid thread count; SweepError for an
 *   invalid name or URL.
 */
export async function serveQueue(options: ServeOptions): Promise<WorkerTotals> {
  const redisName = queueName(options.name)
  const bullmq = await importOptional(() => import('bullmq'))
  const redis = await RedisConnections.open(options.url)
  try {
    return await withThreads(options.threads, async (pool) => {
      const processor = new JobProcessor(options, pool)
      const connection = redis.connect()
      const workerOptions = { ...WORKER_OPTIONS, connection, concurrency: pool.threads }
      const worker = new bullmq.Worker<unknown, BatchResult>(
        redisName,
        ({ data }) => processor.process(data),
        workerOptions,
      )
      await workUntilEnd(worker, processor, redis, options)
      return processor.totals
    })
  } finally {
    redis.close()
  }
}

async function withThreads<T>(threads: number | undefined, run: (pool: ThreadBackend) => Promise<T>): Promise<T> {
  const pool = new ThreadBackend(threads)
  try {
    return await run(pool)
  } finally {
    await pool.close()
  }
}

async function workUntilEnd(
  worker: Worker,
  processor: JobProcessor,
  redis: RedisConnections,
  { onEvent }: ServeOptions,
): Promise<void> {
  worker.on('error', () => {}) // `RedisConnections` handles connection failures
  let isLost = true
  try {
    await Promise.race([worker.waitUntilReady(), redis.lost])
    onEvent?.({ type: 'ready', points: 0 })
    await Promise.race([processor.untilEnd(), redis.lost])
    isLost = false
  } finally {
    processor.close()
    await close(worker, isLost)
  }
}

/**
 * Closes a worker. If the Redis connection is lost, the close is forced, because a graceful close would never finish.
 */
async function close(worker: Worker, isLost: boolean): Promise<void> {
  if (isLost) void worker.close(true).catch(() => {})
  else await worker.close()
}

/** Runs jobs and keeps their totals. */
class JobProcessor {
  totals: WorkerTotals = { jobs: 0, points: 0 }
  readonly #options: ServeOptions
  readonly #pool: ThreadBackend
  #open = 0
  #timer: NodeJS.Timeout | undefined
  #idleSince = performance.now()

  constructor(options: ServeOptions, pool: ThreadBackend) {
    this.#options = options
    this.#pool = pool
  }

  async process(data: unknown): Promise<BatchResult> {
    this.#open++
    let count = 0
    try {
      const { task, points } = readJob(data, this.#options.version)
      count = points.length
      this.#options.onEvent?.({ type: 'started', points: count })
      const measured = await this.#pool.measure(task, points)
      this.totals = { jobs: this.totals.jobs + 1, points: this.totals.points + count }
      this.#options.onEvent?.({ type: 'done', points: count })
      return measured
    } catch (error) {
      this.#options.onEvent?.({ type: 'failed', points: count })
      throw error
    } finally {
      this.#open--
      this.#idleSince = performance.now()
    }
  }

  /** Resolves when the signal aborts or the idle timeout expires. */
  untilEnd(): Promise<void> {
    const { signal, idleMs = Number.POSITIVE_INFINITY } = this.#options
    this.#idleSince = performance.now()
    return new Promise((resolve) => {
      const isIdle = (): boolean => this.#open === 0 && performance.now() - this.#idleSince >= idleMs
      this.#timer = setInterval(() => {
        if (signal.aborted || isIdle()) resolve()
      }, IDLE_POLL_MS)
    })
  }

  close(): void {
    clearInterval(this.#timer)
  }
}
