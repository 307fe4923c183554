import { errorMessage } from 'hearsay-common'
import type { SweepPoint } from '../plan/sweep-plan.ts'
import { measure, type Results, type SweepTask } from '../tasks/task.ts'
import type { BatchResult } from './backend.ts'

/** Measures sweep points on the current thread. @throws An error that identifies the failed point. */
export async function measurePoints(task: SweepTask, points: readonly SweepPoint[]): Promise<BatchResult> {
  const started = performance.now()
  const results: Results[] = []
  for (const point of points) {
    try {
      results.push(await measure(task, point.parameters, point.seed))
    } catch (error) {
      const { index, seed, parameters } = point
      const message = `point ${index} (seed ${seed}, ${JSON.stringify(parameters)}): ${errorMessage(error)}`
      throw new Error(message, { cause: error })
    }
  }
  return { results, ms: performance.now() - started }
}
