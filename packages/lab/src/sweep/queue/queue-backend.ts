import { randomUUID } from 'node:crypto'
import type { JobsOptions, Queue, QueueEvents } from 'bullmq'
import type { SweepPoint } from '../plan/sweep-plan.ts'
import type { Backend, BatchResult } from '../run/backend.ts'
import type { SweepTask } from '../tasks/task.ts'
import { type QueueJob, queueName, readBatchResult } from './queue-job.ts'
import { importOptional, RedisConnections } from './redis-connections.ts'

/** Identifies a queue. */
export interface QueueOptions {
  /** redis://HOST:PORT */
  readonly url: string
  /** Distinguishes queues on the same Redis server. */
  readonly name: string
  /** The hearsay version. A worker that runs a different version rejects the jobs. */
  readonly version: string
}

/**
 * The target duration of a batch. It is long enough to make the overhead of each job negligible. That overhead is about
 * 0.2 ms in Redis and 1.5 ms in transit.
 */
const BATCH_MS = 100
/** The limit on jobs in flight while the duration of a batch is still unknown. */
const FIRST_JOBS = 8
const MAX_JOBS = 1024
/** The interval between checks for overdue jobs. Each check covers at most `MAX_POLLED_JOBS` jobs, oldest first. */
const POLL_MS = 1000
const MAX_POLLED_JOBS = 64
/** Redis is considered unreachable if a poll takes longer than this. */
const POLL_TIMEOUT_MS = 15_000
/** How long finished jobs stay in Redis. Redis keeps at most `count` jobs, each for at most `age` seconds. */
const RETENTION = { age: 3600, count: 10_000 }
const OPTIONS: JobsOptions = { attempts: 1, removeOnComplete: RETENTION, removeOnFail: RETENTION }

interface PendingJob {
  readonly job: QueueJob
  readonly since: number
  resolve(measured: BatchResult): void
  reject(error: Error): void
}

/**
 * Sends batches to the workers of a BullMQ queue. Ignores duplicate results, and resubmits jobs that Redis has lost.
 */
export class QueueBackend implements Backend {
  readonly batchMs: number = BATCH_MS
  /** The number of jobs that were reassigned because their worker was lost. */
  stalled = 0
  readonly #redis: RedisConnections
  readonly #queue: Queue
  readonly #events: QueueEvents
  readonly #version: string
  readonly #run = randomUUID()
  readonly #pending = new Map<string, PendingJob>()
  readonly #timer: NodeJS.Timeout
  #unsent: string[] = []
  #count = 0
  #hasMeasured = false
  #isPolling = false
  #lost: Error | undefined

  private constructor(redis: RedisConnections, queue: Queue, events: QueueEvents, version: string) {
    this.#redis = redis
    this.#queue = queue
    this.#events = events
    this.#version = version
    this.#timer = setInterval(() => void this.#pollOverdueJobs(), POLL_MS)
    queue.on('error', () => {}) // `RedisConnections` handles connection failures
    events.on('error', () => {})
    events.on('completed', ({ jobId, returnvalue }) => this.#onResult(jobId, returnvalue))
    events.on('failed', ({ jobId, failedReason }) => this.#settle(jobId)?.reject(new Error(failedReason)))
    events.on('stalled', ({ jobId }) => (this.stalled += this.#pending.has(jobId) ? 1 : 0))
    redis.lost.catch((error: Error) => this.#onLost(error))
  }

  /** @throws QueueUnreachableError, SweepError */
  static async open({ url, name, version }: QueueOptions): Promise<QueueBackend> {
    const redisName = queueName(name)
    const bullmq = await importOptional(() => import('bullmq'))
    const redis = await RedisConnections.open(url)
    const queue = new bullmq.Queue(redisName, { connection: redis.connect() })
    const events = new bullmq.QueueEvents(redisName, { connection: redis.connect() })
    const backend = new QueueBackend(redis, queue, events, version)
    try {
      await Promise.race([Promise.all([queue.waitUntilReady(), events.waitUntilReady()]), redis.lost])
    } catch (error) {
      await backend.close()
      throw error
    }
    return backend
  }

  get maxInFlight(): number {
    return this.#hasMeasured ? MAX_JOBS : FIRST_JOBS
  }

  measure(task: SweepTask, points: readonly SweepPoint[]): Promise<BatchResult> {
    if (this.#lost !== undefined) return Promise.reject(this.#lost)
    const id = `${this.#run}-${++this.#count}`
    const job = { version: this.#version, task: task.name, points }
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { job, since: performance.now(), resolve, reject })
      this.#send(id)
    })
  }

  /** Returns the number of connected workers, or `undefined` if Redis does not report it. */
  countWorkers(): Promise<number | undefined> {
    const count = this.#queue.getWorkers().then(({ length }) => length) // bullmq 5.0 lacks getWorkersCount()
    return Promise.race([count, this.#redis.lost]).catch(() => undefined)
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await Promise.race([this.#withdraw(), pause(CLOSE_TIMEOUT_MS)])
    await Promise.race([Promise.allSettled([this.#events.close(), this.#queue.close()]), pause(CLOSE_TIMEOUT_MS)])
    this.#redis.close()
  }

  /** Collects the jobs of one event-loop turn into a single bulk request. */
  #send(id: string): void {
    this.#unsent.push(id)
    if (this.#unsent.length === 1) setImmediate(() => void this.#sendAll())
  }

  async #sendAll(): Promise<void> {
    const jobs = this.#unsent.flatMap((id) => {
      const pending = this.#pending.get(id)
      return pending === undefined ? [] : [{ name: 'points', data: pending.job, opts: { ...OPTIONS, jobId: id } }]
    })
    this.#unsent = []
    try {
      await this.#queue.addBulk(jobs)
    } catch (error) {
      for (const { opts } of jobs) this.#settle(opts.jobId)?.reject(error as Error)
    }
  }

  #onResult(id: string, value: unknown): void {
    const pending = this.#settle(id)
    try {
      pending?.resolve(readBatchResult(typeof value === 'string' ? JSON.parse(value) : value))
      this.#hasMeasured = true
    } catch (error) {
      pending?.reject(error as Error)
    }
  }

  /** Removes and returns a pending job. */
  #settle(id: string): PendingJob | undefined {
    const pending = this.#pending.get(id)
    this.#pending.delete(id)
    return pending
  }

  /** Polls overdue jobs, because completion events can be missed while a connection is down. */
  async #pollOverdueJobs(): Promise<void> {
    if (this.#isPolling) return
    this.#isPolling = true
    const limit = setTimeout(() => this.#redis.markLost(), POLL_TIMEOUT_MS)
    try {
      const old = [...this.#pending]
        .filter(([, { since }]) => performance.now() - since > POLL_MS)
        .slice(0, MAX_POLLED_JOBS)
      await Promise.all(old.map(([id]) => this.#pollJob(id)))
    } catch {
      // `RedisConnections` reports the loss if Redis stays down
    } finally {
      clearTimeout(limit)
      this.#isPolling = false
    }
  }

  async #pollJob(id: string): Promise<void> {
    const job = await this.#queue.getJob(id)
    if (job === undefined) this.#send(id)
    else if (job.finishedOn === undefined) return
    else if (job.failedReason) this.#settle(id)?.reject(new Error(job.failedReason))
    else this.#onResult(id, job.returnvalue)
  }

  #onLost(error: Error): void {
    this.#lost = error
    for (const pending of this.#pending.values()) pending.reject(error)
    this.#pending.clear()
  }

  /** Removes the jobs that no worker has started. */
  async #withdraw(): Promise<void> {
    const ids = [...this.#pending.keys()]
    this.#pending.clear()
    await Promise.allSettled(ids.map((id) => this.#queue.remove(id)))
  }
}

/** The time limit for each step of closing. */
const CLOSE_TIMEOUT_MS = 2000

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms).unref())
}
