import { Cron } from 'croner'
import type { HearsayNode } from 'hearsay'
import type { ring, singleton } from 'hearsay/plugins'

/** The longest single wait. Timers drift from the wall clock, and overflow after 24 days. */
const MAX_SLEEP_MS = 60_000

/**
 * Runs a job on one member, at the times of a cron pattern in UTC. A graceful deploy neither skips nor repeats a run: the
 * next member starts after the current run has finished, and catches up from the time of the last one. A job that throws
 * is retried. A crash can repeat the run in progress, or skip those that were due before it was detected.
 */
export function schedule(
  node: HearsayNode<[ReturnType<typeof ring>, ReturnType<typeof singleton>]>,
  name: string,
  pattern: string,
  job: (scheduledAt: Date) => Promise<void>,
): void {
  const cron = new Cron(pattern, { timezone: 'UTC' })
  // The time of the last run is in a ring, because the next member might read an older time from a replicated store.
  const state = new Map<string, number>()
  const lastRun = node.ring(`schedule:${name}`, {
    state,
    handle(key, ranAt: number | undefined) {
      const time = ranAt ?? state.get(key) ?? Date.now()
      state.set(key, time)
      return time
    },
    merge: (local, received) => Math.max(local, received),
  })

  node.singleton(name, async ({ signal }) => {
    let time = await lastRun.request(name, undefined, { idempotent: true })
    while (!signal.aborted) {
      const next = cron.nextRun(new Date(time))
      if (next === null) return
      if (Date.now() < next.getTime()) {
        await sleep(Math.min(next.getTime() - Date.now(), MAX_SLEEP_MS), signal)
      } else {
        await job(next)
        time = await lastRun.request(name, next.getTime(), { idempotent: true })
      }
    }
  })
}

/** Resolves early if the signal is aborted. It uses the global `setTimeout`, which the tests replace. */
function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const wake = (): void => {
      clearTimeout(timer)
      signal.removeEventListener('abort', wake)
      resolve()
    }
    const timer = setTimeout(wake, ms)
    signal.addEventListener('abort', wake)
  })
}
