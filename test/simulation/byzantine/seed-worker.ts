import type { WorkerTask } from '../../../packages/lab/src/workers/worker-pool.ts'
import { type Outcome, planOf, runPlan } from './run.ts'

/** Runs one seed in a worker thread. */
export default function runSeed({ input: seed }: WorkerTask<number>): Promise<Outcome> {
  return runPlan(planOf(seed))
}
