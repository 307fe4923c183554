import type { SweepPoint } from '../plan/sweep-plan.ts'
import type { Results, SweepTask } from '../tasks/task.ts'

/** The results of a batch, in the order of its points. */
export interface BatchResult {
  readonly results: readonly Results[]
  /** The time taken, in milliseconds. */
  readonly ms: number
}

/** Measures batches of points, on local threads or on other machines. */
export interface Backend {
  /** How many batches to keep in flight. May change during a run. */
  readonly maxInFlight: number
  /** The target duration of a batch, in milliseconds. Make it long enough to amortize the cost of sending the batch. */
  readonly batchMs: number
  /** Measures a batch. Batches may complete in any order. */
  measure(task: SweepTask, points: readonly SweepPoint[]): Promise<BatchResult>
  /** Releases all resources. Batches in flight are abandoned. */
  close(): Promise<void>
}
