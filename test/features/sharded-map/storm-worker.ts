import type { WorkerTask } from '../../../packages/lab/src/workers/worker-pool.ts'
import { type Outcome, runStorm } from './run.ts'

/** Runs one storm in a worker thread. */
export default function run({ input: seed }: WorkerTask<number>): Promise<Outcome> {
  return runStorm(seed)
}
