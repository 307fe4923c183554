import type { WorkerTask } from '../../../packages/lab/src/workers/worker-pool.ts'
import { type Outcome, runOutage } from './short-outage.ts'

/** Runs one seed in a worker thread. */
export default function run({ input: seed }: WorkerTask<number>): Promise<Outcome> {
  return runOutage(seed)
}
