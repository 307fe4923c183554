import type { OverlayNode, OverlayRun } from './overlay-run.ts'

/**
 * The percentage of live nodes that counts as "every node". It is below 100, because a mass failure can isolate a few
 * survivors.
 */
const ALL_PERCENT = 99.5
const MESSAGES = 3

/** Sends three messages from random nodes. Returns whether at least two of the messages reach every node. */
export function isHealed(run: OverlayRun<OverlayNode>, messageMs: number): boolean {
  const complete = Array.from({ length: MESSAGES }, () => run.reliability(run.broadcast(messageMs))).filter(
    (percent) => percent >= ALL_PERCENT,
  )
  return 2 * complete.length > MESSAGES
}

/** The number of messages that {@link isHealed} sends. */
export const HEALED_MESSAGES: number = MESSAGES
