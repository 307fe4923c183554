import { Cron } from 'croner'
import type { HearsayNode } from 'hearsay'
import type { shardedMap, singleton } from 'hearsay/plugins'

/** The longest single wait. Timers drift from the wall clock, and overflow after 24 days. */
const MAX_SLEEP_MS = 60_000

/**
 * Runs a job on one member, at the times of a cron pattern in UTC. A graceful deploy neither skips nor repeats a run: the
 * next member starts after the current run has finished, and catches up from the time of the last one. A job that throws
 * is retried. A crash can repeat the run in progress.
 */
export function schedule(
  node: HearsayNode<[ReturnType<typeof shardedMap>, ReturnType<typeof singleton>]>,
  name: string,
  pattern: string,
  job: (scheduledAt: Date) => Promise<void>,
): void {
  const cron = new Cron(pattern, { timezone: 'UTC' })
  // The time of the last run is in a map, because the next member might read an older time from a replicated store.
  const runs = node.shardedMap<number>(`schedule:${name}`)

  node.singleton(name, async ({ signal }) => {
    await runs.set('last', Date.now(), { if: 'absent' })
    let time = (await runs.get('last')) ?? Date.now()
    while (!signal.aborted) {
      const next = cron.nextRun(new Date(time))
      if (next === null) return
      if (Date.now() < next.getTime()) {
        await sleep(Math.min(next.getTime() - Date.now(), MAX_SLEEP_MS), signal)
      } else {
        await job(next)
        time = next.getTime()
        await runs.set('last', time)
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
