import { deriveSeed } from 'hearsay-common'
import type { RunContext } from '../experiment.ts'
import { yieldToEventLoop } from '../measure.ts'
import { deadShare } from '../overlay/graph.ts'
import { HEALED_MESSAGES, isHealed } from '../overlay/is-healed.ts'
import { CYCLE_MS, type HyParViewNode } from '../overlay/overlay-nodes.ts'
import type { OverlayRun } from '../overlay/overlay-run.ts'
import { restoreOverlay, MESSAGE_MS } from './runs.ts'
import type { SettledOverlays } from './setup.ts'

/** Each estimate of reliability is an average over this many messages. */
const MESSAGES = 10
const MESSAGES_BEFORE = 40
/** If more than this fraction of links is dead, the overlay counts as not healed and its reliability is not tested. */
const MAX_DEAD_LINKS = 0.005
/**
 * A tolerance, in percentage points. Each cycle's first test message is compared with the baseline from before the
 * failure. If its reliability is lower by this much, the overlay has not healed.
 */
const MAX_SHORTFALL = 0.5
/**
 * The standard deviation of the reliability, in percent, is this value divided by √n. This holds for n nodes and a
 * fan-out of 4.
 */
const RELIABILITY_DEVIATION = 15
/** The number of cycles after which the measurement gives up. */
const MAX_CYCLES = 250
/** The maximum number of attempts per run. A run is retried if its overlay never heals. */
const MAX_ATTEMPTS = 4

/** Returns Cyclon's reliability before any failure, in percent. */
export function cyclonBaseline(settled: SettledOverlays, { seed }: RunContext): number {
  return meanReliability(
    restoreOverlay('cyclon', settled, { seed: deriveSeed(seed, 4), cycles: false }),
    MESSAGES_BEFORE,
  )
}

/**
 * Returns how many cycles Cyclon needs to regain its reliability after a mass failure. To allow for noise, the
 * reliability only has to come within one standard error of `before`.
 *
 * @param before - The reliability before the failure, in percent.
 * @throws The signal's reason if it is aborted.
 */
export async function cyclonCyclesToHeal(
  settled: SettledOverlays,
  failedPercent: number,
  before: number,
  { seed, signal }: RunContext,
): Promise<number> {
  let cycles = MAX_CYCLES
  for (let i = 0; i < MAX_ATTEMPTS && cycles === MAX_CYCLES; i++) {
    const run = restoreOverlay('cyclon', settled, { seed: deriveSeed(seed, 4, failedPercent, i), cycles: true })
    cycles = await cyclesToRecover(run, failedPercent, before, signal)
  }
  return cycles
}

async function cyclesToRecover(
  run: ReturnType<typeof restoreOverlay>,
  failedPercent: number,
  before: number,
  signal: AbortSignal,
): Promise<number> {
  const failed = Math.round((run.nodes.length * failedPercent) / 100)
  const target = before - RELIABILITY_DEVIATION / Math.sqrt(MESSAGES * (run.nodes.length - failed))
  run.crash(failed)
  for (let cycle = 1; cycle < MAX_CYCLES; cycle++) {
    await yieldToEventLoop(signal)
    run.sim.run(CYCLE_MS - MESSAGES * MESSAGE_MS)
    const mayHaveHealed = deadShare(run.links) <= MAX_DEAD_LINKS && meanReliability(run, 1) > before - MAX_SHORTFALL
    if (mayHaveHealed && meanReliability(run, MESSAGES - 1) >= target) return cycle
    if (!mayHaveHealed) run.sim.run(MESSAGES * MESSAGE_MS)
  }
  return MAX_CYCLES
}

/**
 * Returns the number of the first cycle in which messages reach every node again after a mass failure.
 *
 * @throws The signal's reason if it is aborted.
 */
export async function hyParViewCyclesToHeal(
  settled: SettledOverlays,
  failedPercent: number,
  { seed, signal }: RunContext,
): Promise<number> {
  const run = restoreOverlay('hyparview', settled, { seed: deriveSeed(seed, 5, failedPercent), cycles: true })
  run.crash(Math.round((run.nodes.length * failedPercent) / 100))
  run.breakLinks()
  for (let cycle = 1; cycle < MAX_CYCLES; cycle++) {
    await yieldToEventLoop(signal)
    run.sim.run(CYCLE_MS - HEALED_MESSAGES * MESSAGE_MS)
    if (isHealed(run, MESSAGE_MS)) return cycle
  }
  return MAX_CYCLES
}

function meanReliability(run: Pick<OverlayRun<HyParViewNode>, 'broadcast' | 'reliability'>, messages: number): number {
  let sum = 0
  for (let i = 0; i < messages; i++) sum += run.reliability(run.broadcast(MESSAGE_MS))
  return sum / messages
}
