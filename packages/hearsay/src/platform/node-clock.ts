import type { Host } from '../host/host.ts'

/** The clock and timers of Node.js, for code that runs without a node. */
export const NODE_CLOCK: Pick<Host, 'schedule' | 'elapsed'> = {
  elapsed: () => performance.now(),
  schedule(delayMs, action) {
    const timer = setTimeout(action, delayMs)
    return () => clearTimeout(timer)
  },
}
