import type { SweepPoint } from '../plan/sweep-plan.ts'
import type { SweepTask } from '../tasks/task.ts'
import type { Backend, BatchResult } from './backend.ts'
import type { PointBatch } from './point-worker.ts'
import { WorkerPool } from '../../workers/worker-pool.ts'

/** The number of batches in flight per thread. One batch runs while another is queued, so the thread never idles. */
const BATCHES_PER_THREAD = 2
/**
 * The target duration of a batch. A round trip to a thread takes tens of microseconds, which is only about 1% of this
 * duration.
 */
const BATCH_MS = 2

/** Measures points on worker threads of this process. */
export class ThreadBackend implements Backend {
  readonly batchMs: number = BATCH_MS
  readonly #pool: WorkerPool<PointBatch, BatchResult>

  /** @param threads - Defaults to one per CPU core. */
  constructor(threads?: number) {
    const options = { threads, tasksPerThread: BATCHES_PER_THREAD }
    this.#pool = new WorkerPool(new URL('./point-worker.js', import.meta.url), options)
  }

  get threads(): number {
    return this.#pool.threads
  }

  get maxInFlight(): number {
    return this.threads * BATCHES_PER_THREAD
  }

  measure(task: SweepTask, points: readonly SweepPoint[]): Promise<BatchResult> {
    return this.#pool.run({ task: task.name, points })
  }

  close(): Promise<void> {
    return this.#pool.close()
  }
}
