/** How long a request waits for the strong store to confirm a write, or for the local copy to catch up. */
export const CONFIRM_TIMEOUT_MS = 5000

/** Node.js timers, for `Waiters`. */
export const TIMERS = {
  schedule(delayMs: number, action: () => void): () => void {
    const timer = setTimeout(action, delayMs)
    return () => clearTimeout(timer)
  },
}
