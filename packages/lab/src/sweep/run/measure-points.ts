import { errorMessage } from 'hearsay/internal/base'
import type { SweepPoint } from '../plan/sweep-plan.ts'
import { measure, type SweepTask } from '../tasks/task.ts'
import type { BatchResult } from './backend.ts'

/** Measures points in this thread. @throws Error naming the point that failed */
export function measurePoints(task: SweepTask, points: readonly SweepPoint[]): BatchResult {
  const started = performance.now()
  const results = points.map((point) => {
    try {
      return measure(task, point.parameters, point.seed)
    } catch (error) {
      const { index, seed, parameters } = point
      const message = `point ${index} (seed ${seed}, ${JSON.stringify(parameters)}): ${errorMessage(error)}`
      throw new Error(message, { cause: error })
    }
  })
  return { results, ms: performance.now() - started }
}
