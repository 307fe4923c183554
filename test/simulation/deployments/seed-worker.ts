import type { WorkerTask } from '../../../packages/lab/src/workers/worker-pool.ts'
import { layoutOf } from './layout.ts'
import { type Outcome, runLayout } from './run.ts'

/** Runs one seed in a worker thread. */
export default function runSeed({ input: seed }: WorkerTask<number>): Promise<Outcome> {
  return runLayout(layoutOf(seed))
}
