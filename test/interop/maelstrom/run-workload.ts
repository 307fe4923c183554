import { setTimeout as sleep } from 'node:timers/promises'
import { Rng } from 'hearsay-common'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import type { WorkloadName } from '../../../packages/lab/src/maelstrom/index.ts'
import { CallError, EmulatedNetwork, type EmulatedNetworkOptions } from './emulated-network.ts'
import { applyLoad, type Load } from './load.ts'
import type { WorkloadTest } from './workload-test.ts'
import { broadcastTest, WORKLOAD_TESTS } from './workload-tests.ts'

/** The parameters of one workload test with real processes. */
export interface WorkloadRun extends Omit<EmulatedNetworkOptions, 'workload'>, Load {
  readonly workload: WorkloadName
  readonly seed: number
  /** The quiet period after the load and before the final reads, in milliseconds. Maelstrom uses 10 s. */
  readonly restMs: number
}

/** The outcome of a workload test. */
export interface WorkloadOutcome {
  /** The number of operations, including the final reads. */
  readonly operations: number
  readonly messagesPerOperation: number
  /** The time from the end of the quiet period until all nodes agreed, in milliseconds. */
  readonly agreedAfterMs: number
  /** The 99th percentile of client response times, in milliseconds. A few on an idle machine. */
  readonly responseMs: number
  readonly failures: readonly string[]
  /** The median stable latency of broadcasts, in milliseconds. */
  readonly medianMs: number
  readonly maxMs: number
}

/** Maelstrom waits a fixed time for recovery. This test polls instead, and allows slow machines longer. */
const RECOVERY_TIMEOUT_MS = 60_000
const POLL_MS = 250

/** Runs a workload test and checks the result. */
export async function runWorkload(run: WorkloadRun, signal: AbortSignal): Promise<WorkloadOutcome> {
  const { test, stable } = testOf(run.workload)
  const network = await EmulatedNetwork.start(run)
  try {
    await test.setUp?.(network)
    const random = new Rng(run.seed)
    const done = await applyLoad(network, run, random, (node) => test.operate(network, node, random))
    const operations = done + network.nodes.length
    await sleep(run.restMs, undefined, { signal })
    const agreedAfterMs = await agreement(network, test, signal)
    const problems = Number.isFinite(agreedAfterMs) ? [] : ['the nodes did not converge']
    const { messages } = network
    const latencies = stable.latencies()
    return {
      operations,
      messagesPerOperation: messages / operations,
      agreedAfterMs,
      responseMs: quantile(network.responseMs.slice(2 * network.nodes.length), 0.99), // skip the slow startup requests
      medianMs: latencies.length === 0 ? 0 : quantile(latencies, 0.5),
      maxMs: Math.max(0, ...latencies),
      failures: [...problems, ...test.verdict(), ...(await network.stop())].map((text) => `${run.workload}: ${text}`),
    }
  } finally {
    await network.stop()
  }
}

function testOf(workload: WorkloadName): ReturnType<typeof broadcastTest> {
  const broadcast = broadcastTest()
  return workload === 'broadcast' ? broadcast : { ...broadcast, test: WORKLOAD_TESTS[workload]() }
}

/** Polls every node until all agree. Returns the time taken in milliseconds, or `Infinity` on timeout. */
async function agreement(network: EmulatedNetwork, test: WorkloadTest, signal: AbortSignal): Promise<number> {
  const { readState } = test
  if (readState === undefined) return 0
  const startedAt = performance.now()
  while (performance.now() - startedAt < RECOVERY_TIMEOUT_MS) {
    const states = await Promise.all(network.nodes.map((_, node) => readState(network, node).catch(ignoreCallError)))
    if (states[0] !== undefined && new Set(states).size === 1) return performance.now() - startedAt
    await sleep(POLL_MS, undefined, { signal })
  }
  return Number.POSITIVE_INFINITY
}

/** Ignores a failed read, because a CPU-starved node may respond to the next poll. */
function ignoreCallError(error: unknown): undefined {
  if (!(error instanceof CallError)) throw error
}
