import type { Scheduler } from '../io/waiters.ts'

/** The clock and timers of Node.js, for code that runs without a node. */
export const NODE_CLOCK: Scheduler & { elapsed(): number } = {
  elapsed: () => performance.now(),
  schedule(delayMs, action) {
    const timer = setTimeout(action, delayMs)
    return () => clearTimeout(timer)
  },
}
