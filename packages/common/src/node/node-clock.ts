import type { Scheduler } from '../io/waiters.ts'

/** Node.js's clock and timers, for code that runs outside a hearsay node. */
export const NODE_CLOCK: Scheduler & { elapsed(): number } = {
  elapsed: () => performance.now(),
  schedule(delayMs, action) {
    const timer = setTimeout(action, delayMs)
    return () => clearTimeout(timer)
  },
}
