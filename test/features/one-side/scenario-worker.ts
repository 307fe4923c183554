import type { WorkerTask } from '../../../packages/lab/src/workers/worker-pool.ts'
import { SCENARIOS } from './scenarios.ts'
import { runScenario, type Scenario } from './trial.ts'

/** The slow tests run each scenario with one worker per machine. */
const WORKERS = 2

/** Runs one scenario in a worker thread. Returns the number of checked answers, or the failure. */
export default function run({ input: [name, seed] }: WorkerTask<[string, number]>): Promise<number | string> {
  return runScenario(new Map(SCENARIOS).get(name) as Scenario, seed, WORKERS).catch(String)
}
