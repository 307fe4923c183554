import type { SweepPoint } from '../plan/sweep-plan.ts'
import type { SweepTask } from '../tasks/task.ts'
import type { Backend, BatchResult } from './backend.ts'
import type { PointBatch } from './point-worker.ts'
import { WorkerPool } from '../../workers/worker-pool.ts'

/** The number of batches in flight per thread. The second batch is queued so that the thread never idles. */
const BATCHES_PER_THREAD = 2
/**
 * The target duration of a batch. It is about a hundred times the round trip to a thread, which takes tens of
 * microseconds.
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
