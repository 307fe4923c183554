import type { WorkerTask } from '../../../packages/lab/src/workers/worker-pool.ts'
import { type Outcome, runSickness } from './isolation.ts'

/** Runs one seed in a worker thread. */
export default function run({ input: seed }: WorkerTask<number>): Promise<Outcome> {
  return runSickness(seed)
}
