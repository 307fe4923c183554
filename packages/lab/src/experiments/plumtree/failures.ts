import { deriveSeed } from 'hearsay-common'
import type { Measurement, RunContext } from '../experiment.ts'
import { yieldToEventLoop, minOf, meanOf } from '../measure.ts'
import { HEALED_MESSAGES, isHealed } from '../overlay/is-healed.ts'
import { CYCLE_MS } from '../overlay/overlay-nodes.ts'
import { REPAIR_MS, MESSAGE_MS, type SettledViews, createPlumtreeRun } from './setup.ts'

/** How many messages are broadcast to build the tree, before any node fails. */
const WARM_UP_MESSAGES = 5
/** If a message reaches less than this percentage of the live nodes, it counts as having died out near its sender. */
const SPREAD_PERCENT = 10
/** Short graft timeouts, to speed up the experiment. Repairing the tree takes one timeout per hop. */
const FAST_GRAFT = { graftTimeoutMs: 40, graftRetryMs: 20 }
const FAST_REPAIR_MS = 1500
/** The number of cycles after which the measurement gives up. */
const MAX_CYCLES = 30

/**
 * Measures message delivery right after a mass failure, as the percentage of live nodes reached. Messages are sent as
 * datagrams, so nodes do not notice the failures and never replace dead neighbors. Only Plumtree's announcements repair
 * the tree.
 *
 * @throws The signal's reason if it is aborted.
 */
export async function reliabilityAfterFailure(
  views: SettledViews,
  failedPercent: number,
  messages: number,
  { seed, signal }: RunContext,
): Promise<Record<string, Measurement>> {
  const run = createPlumtreeRun(views, { seed: deriveSeed(seed, 4, failedPercent), plumtree: FAST_GRAFT })
  for (let i = 0; i < WARM_UP_MESSAGES; i++) run.broadcast(MESSAGE_MS)
  run.crash(Math.round((views.length * failedPercent) / 100))
  const shares: number[] = []
  for (let i = 0; i < messages; i++) {
    await yieldToEventLoop(signal)
    shares.push(run.reliability(run.broadcast(FAST_REPAIR_MS)))
  }
  const spread = shares.filter((share) => share > SPREAD_PERCENT)
  return {
    [`right after ${failedPercent} % fail`]: meanOf(shares),
    [`right after ${failedPercent} % fail, where it spreads`]:
      spread.length === 0 ? { value: 0, n: 0 } : meanOf(spread),
  }
}

/**
 * Returns how many cycles it takes, after a mass failure, until messages reach every node again. Messages are sent over
 * streams, and nodes are notified of broken connections.
 *
 * @throws The signal's reason if it is aborted.
 */
export async function cyclesToHeal(
  views: SettledViews,
  failedPercent: number,
  { seed, signal }: RunContext,
): Promise<number> {
  const plumtree = { channel: 'stream' } as const
  const run = createPlumtreeRun(views, { seed: deriveSeed(seed, 5, failedPercent), plumtree, cycles: true })
  for (let i = 0; i < WARM_UP_MESSAGES; i++) run.broadcast(MESSAGE_MS)
  run.crash(Math.round((views.length * failedPercent) / 100))
  run.breakLinks()
  for (let cycle = 1; cycle < MAX_CYCLES; cycle++) {
    await yieldToEventLoop(signal)
    run.sim.run(CYCLE_MS - HEALED_MESSAGES * REPAIR_MS)
    if (isHealed(run, REPAIR_MS)) return cycle
  }
  return MAX_CYCLES
}

/**
 * In each cycle, crashes some nodes and broadcasts one message.
 *
 * @returns The minimum percentage of live nodes that a message reached.
 * @throws The signal's reason if it is aborted.
 */
export async function steadyFailures(
  views: SettledViews,
  plan: { readonly cycles: number; readonly failuresPerCycle: number },
  { seed, signal }: RunContext,
  progress: (done: number) => void,
): Promise<Measurement> {
  const run = createPlumtreeRun(views, { seed: deriveSeed(seed, 6), plumtree: { channel: 'stream' }, cycles: true })
  for (let i = 0; i < WARM_UP_MESSAGES; i++) run.broadcast(MESSAGE_MS)
  const shares: number[] = []
  for (let cycle = 0; cycle < plan.cycles; cycle++) {
    run.crash(plan.failuresPerCycle)
    run.breakLinks()
    run.sim.run(CYCLE_MS - REPAIR_MS)
    shares.push(run.reliability(run.broadcast(REPAIR_MS)))
    await yieldToEventLoop(signal)
    progress((cycle + 1) / plan.cycles)
  }
  return minOf(shares)
}
