/** The longest delay that `setTimeout` supports. */
const MAX_DELAY_MS = 0x7fffffff
/** If a timer fires more than this many milliseconds late, the process is assumed to have been paused or overloaded. */
const LAG_MS = 250
const GRACE_MS = 1000

/**
 * Calls `callback` after `delayMs`. The delay can be longer than `setTimeout` allows. If the timer fires late, the
 * callback waits briefly so that the process can read pending input. Otherwise a health check could time out although
 * its response has arrived.
 *
 * @returns A function that cancels the call.
 */
export function setDeadline(delayMs: number, callback: () => void): () => void {
  const dueAt = performance.now() + delayMs
  const onTimer = (): void => {
    const leftMs = dueAt - performance.now()
    if (leftMs > 0) timer = setTimeout(onTimer, Math.min(Math.ceil(leftMs), MAX_DELAY_MS))
    else if (leftMs < -LAG_MS) timer = setTimeout(callback, GRACE_MS)
    else callback()
  }
  let timer = setTimeout(onTimer, Math.min(Math.ceil(delayMs), MAX_DELAY_MS))
  return () => clearTimeout(timer)
}
