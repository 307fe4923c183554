import { setTimeout as sleep } from 'node:timers/promises'

/**
 * Polls until the predicate is true.
 *
 * @returns The elapsed milliseconds.
 * @throws {Error} On timeout, with the description and the last value of `seen`.
 */
export async function waitUntil(
  description: string,
  predicate: () => boolean | Promise<boolean>,
  { timeoutMs = 90_000, everyMs = 20, seen }: { timeoutMs?: number; everyMs?: number; seen?: () => unknown } = {},
): Promise<number> {
  const started = performance.now()
  for (;;) {
    if (await predicate()) return performance.now() - started
    if (performance.now() - started > timeoutMs) {
      const last = seen === undefined ? '' : `; last seen: ${JSON.stringify(await seen())}`
      throw new Error(`timed out after ${timeoutMs} ms waiting until: ${description}${last}`)
    }
    await sleep(everyMs)
  }
}
