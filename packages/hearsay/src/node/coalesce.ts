import type { NodeEvent } from './api.ts'
import { COALESCE_DEFAULTS, type CoalescedEvent, type CoalescePeriods, Coalescer, type Later } from './coalescer.ts'

/**
 * Merges the events of a stream for a handler that is expensive to call: `for await (const event of
 * coalesce(node.events()))`. It ends with the stream. What a slow reader misses is told by the stream itself.
 * @param periods for how long events wait for others like them: Serf's 3 s at most, 1 s of quiet
 * @param later the clock; default that of this process
 */
export async function* coalesce(
  events: AsyncIterable<NodeEvent>,
  periods: CoalescePeriods = COALESCE_DEFAULTS,
  later: Later = afterAll,
): AsyncGenerator<CoalescedEvent, void> {
  const ready: CoalescedEvent[] = []
  let wake = (): void => {}
  const deliver = (event: CoalescedEvent): void => {
    ready.push(event)
    wake()
  }
  const coalescer = new Coalescer(deliver, later, periods)
  const source = events[Symbol.asyncIterator]()
  try {
    let next = source.next()
    for (;;) {
      while (ready.length > 0) yield* ready.splice(0)
      const woken = new Promise<undefined>((resolve) => (wake = () => resolve(undefined)))
      const result = await Promise.race([next, woken])
      if (result === undefined) continue
      if (result.done === true) break
      coalescer.take(result.value)
      next = source.next()
    }
    coalescer.end()
    yield* ready
  } finally {
    coalescer.end()
    await source.return?.()
  }
}

function afterAll(delayMs: number, action: () => void): () => void {
  const timer = setTimeout(action, delayMs)
  return () => clearTimeout(timer)
}
