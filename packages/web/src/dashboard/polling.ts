import { signal } from '@preact/signals'

/** The current time, from `Date.now()`. It is updated every second while the tab is visible. */
export const now = signal(Date.now())
/** The time at which the tab last became visible. Polling pauses while the tab is hidden. */
export const visibleSince = signal(Date.now())

setInterval(() => document.hidden || (now.value = Date.now()), 1000)
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) now.value = visibleSince.value = Date.now()
})

const BYTES_PER_SECOND = 100_000
const BURST_BYTES = 1_000_000

/** A token bucket that limits the download rate of polling. A large response delays the next request. */
export class ByteBudget {
  /** When the downloads so far would finish if they ran at `BYTES_PER_SECOND`. */
  #paidAt = 0

  readonly spend = (bytes: number): void => {
    this.#paidAt = Math.max(this.#paidAt, performance.now()) + (1000 * bytes) / BYTES_PER_SECOND
  }

  /** The time until the next request is allowed. */
  get delayMs(): number {
    return this.#paidAt - performance.now() - (1000 * BURST_BYTES) / BYTES_PER_SECOND
  }
}

/**
 * Calls `step` repeatedly until `stop` aborts, and pauses while the tab is hidden. `step` returns the delay before its
 * next call.
 */
export async function repeat(step: () => Promise<number>, budget: ByteBudget, stop: AbortSignal): Promise<void> {
  for (let isFirst = true; !stop.aborted; isFirst = false) {
    if (!isFirst && document.hidden) await pause(Infinity, stop)
    else if (!isFirst && budget.delayMs > 0) await pause(budget.delayMs, stop)
    else {
      const pauseMs = await step()
      const dueAt = performance.now() + pauseMs
      while (!stop.aborted && performance.now() < dueAt) await pause(dueAt - performance.now(), stop)
    }
  }
}

/** Resolves after `ms` milliseconds. Resolves early if the tab is shown or hidden, or if `stop` aborts. */
function pause(ms: number, stop: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = ms === Infinity ? undefined : setTimeout(end, Math.ceil(ms))
    function end(): void {
      clearTimeout(timer)
      stop.removeEventListener('abort', end)
      document.removeEventListener('visibilitychange', end)
      resolve()
    }
    stop.addEventListener('abort', end)
    document.addEventListener('visibilitychange', end)
  })
}
