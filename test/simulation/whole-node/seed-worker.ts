import type { WorkerTask } from '../../../packages/lab/src/workers/worker-pool.ts'
import { planOf } from './plan.ts'
import { type Outcome, runPlan } from './run.ts'

/** Runs one seed in a worker thread. */
export default function runSeed({ input: seed }: WorkerTask<number>): Promise<Outcome> {
  return runPlan(planOf(seed))
}
