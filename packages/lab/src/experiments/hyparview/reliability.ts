import { deriveSeed } from 'hearsay-common'
import type { Measurement, RunContext } from '../experiment.ts'
import { yieldToEventLoop, meanOf } from '../measure.ts'
import { restoreOverlay, MESSAGE_MS, type Protocol } from './runs.ts'
import type { SettledOverlays } from './setup.ts'

/** The parameters for one data point in figure 2 of the HyParView paper. */
export interface FailureRun {
  readonly protocol: Protocol
  readonly failedPercent: number
  readonly messages: number
  /** Whether nodes are notified of broken connections to their neighbors. Default: true for HyParView. */
  readonly keepsConnections?: boolean
  /** If set, the result is extrapolated to this many messages. See `extrapolatedMean`. */
  readonly extrapolateTo?: number
}

/**
 * Crashes many nodes at once. Then, before the next shuffle cycle, sends messages from random live nodes. Returns the
 * percentage of live nodes that receive the messages.
 *
 * @throws The signal's reason if it is aborted.
 */
export async function reliabilityAfter(
  settled: SettledOverlays,
  failure: FailureRun,
  { seed, signal }: RunContext,
): Promise<Measurement> {
  const { protocol, failedPercent, messages, keepsConnections = protocol === 'hyparview' } = failure
  const run = restoreOverlay(protocol, settled, { seed: deriveSeed(seed, 3, failedPercent), cycles: false })
  run.crash(Math.round((run.nodes.length * failedPercent) / 100))
  if (keepsConnections) {
    run.breakLinks()
    run.sim.run(MESSAGE_MS)
  }
  const shares: number[] = []
  for (let i = 0; i < messages; i++) {
    if (i % 10 === 0) await yieldToEventLoop(signal)
    shares.push(run.reliability(run.broadcast(MESSAGE_MS)))
  }
  return failure.extrapolateTo === undefined ? meanOf(shares) : extrapolatedMean(shares, failure.extrapolateTo)
}

/**
 * Estimates the mean result of a run with `messages` messages. `shares` holds results for only the first part of the
 * run. Each missing result is assumed to be the mean of the last third of `shares`.
 */
export function extrapolatedMean(shares: readonly number[], messages: number): Measurement {
  const last = meanOf(shares.slice(-Math.ceil(shares.length / 3)))
  const unsent = Math.max(0, messages - shares.length)
  const sum = shares.reduce((all, share) => all + share, 0)
  const value = (sum + unsent * last.value) / (shares.length + unsent)
  const half = ((last.high ?? last.value) - last.value) * (unsent / (shares.length + unsent))
  return { value, low: value - half, high: value + half, n: shares.length }
}
