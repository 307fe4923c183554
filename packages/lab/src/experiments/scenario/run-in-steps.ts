import { yieldToEventLoop } from '../measure.ts'

/** The number of simulation events per step. A step takes about 10 ms, so an interrupt is handled promptly. */
const STEP_EVENTS = 10_000

/**
 * Runs the simulation for approximately `max` events, yielding to the event loop between steps.
 *
 * @param advance - Runs approximately the given number of events, and returns how many it ran.
 * @throws The signal's reason if it aborts.
 */
export async function runInSteps(
  advance: (events: number) => Promise<number>,
  signal: AbortSignal,
  max: number = Number.POSITIVE_INFINITY,
): Promise<void> {
  for (let left = max; left > 0; ) {
    const step = Math.min(STEP_EVENTS, left)
    const done = await advance(step)
    await yieldToEventLoop(signal)
    if (done < step) return
    left -= done
  }
}
