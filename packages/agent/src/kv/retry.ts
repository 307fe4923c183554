import { setTimeout as sleep } from 'node:timers/promises'
import { ConsulError } from '../consul/route.ts'

const CONFLICT_TIMEOUT_MS = 10_000

/**
 * Repeats an optimistic transaction, with a random backoff, until it returns a result.
 * @param startedAt - The request's arrival time, from `performance.now()`.
 * @throws {ConsulError} 503 after 10 seconds.
 */
export async function retryConflicts<T>(
  attempt: () => Promise<T | undefined>,
  startedAt: number = performance.now(),
): Promise<T> {
  for (let failures = 0; performance.now() - startedAt < CONFLICT_TIMEOUT_MS; failures++) {
    const result = await attempt()
    if (result !== undefined) return result
    if (failures > 0) await sleep(Math.random() * Math.min(2 ** failures, 100))
  }
  throw new ConsulError(503, 'the request was not applied: the strong store is slow, or its keys keep changing')
}
