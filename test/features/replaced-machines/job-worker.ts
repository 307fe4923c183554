import type { WorkerTask } from '../../../packages/lab/src/workers/worker-pool.ts'
import { PLANTED_BUGS } from './planted-bugs.ts'
import { runRow } from './rows.ts'
import { type Outcome, runSeed } from './run.ts'

/** A random schedule, or else a row. */
export interface Job {
  readonly seed: number
  readonly row?: string
  /** Whether the site of a random schedule has a record, which then has faults too. */
  readonly hasRecord?: boolean
  /** The name of a bug to plant for this run. */
  readonly bug?: string
}

/** Runs a job. An error in a node, such as a violated invariant, counts as its failure. */
async function runJob({ seed, row, bug, hasRecord }: Job): Promise<Outcome> {
  const removeBug = bug === undefined ? undefined : PLANTED_BUGS[bug]?.plant()
  try {
    return await (row === undefined ? runSeed(seed, hasRecord) : runRow(row, seed))
  } catch (error) {
    const failures = [error instanceof Error ? String(error.stack) : String(error)]
    return { failures, excuses: [], answers: 0, requests: 0, failedRequests: 0, lostKeys: 0, virtualMs: 0 }
  } finally {
    removeBug?.()
  }
}

/** Runs a job in a worker thread. */
export default function run({ input }: WorkerTask<Job>): Promise<Outcome> {
  return runJob(input)
}
