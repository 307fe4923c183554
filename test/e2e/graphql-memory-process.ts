// Measures the memory that GraphQL subscriptions retain per published event, in bytes.
import { withFilter } from 'graphql-subscriptions'
import { HearsayPubSub } from 'hearsay/graphql-subscriptions'
import { virtualNetwork } from 'hearsay/testing'
import { heapInUse } from '../support/heap.ts'
import { respondToParent } from '../support/run-in-child.ts'

const EVENTS = 10_000

await respondToParent(async () => {
  const net = virtualNetwork({ trace: 'off' })
  const engine = new HearsayPubSub(await net.createNode({ broadcasts: { retentionMs: 1000 } }))
  const neverRead = engine.asyncIterableIterator('x')
  const abandoned = engine.asyncIterableIterator('x')
  let rejected = 0
  const filtered = await withFilter(
    () => engine.asyncIterableIterator('x'),
    () => ++rejected < 0,
  )()
  void Promise.all([abandoned.next(), filtered.next()])

  async function round(first: number): Promise<void> {
    for (let i = first; i < first + EVENTS; i++) {
      const shortLived = engine.asyncIterableIterator(`user:${i}`)
      void shortLived.next()
      engine.asyncIterableIterator(`unread:${i}`)
      await engine.publish('x', { text: `event ${i}` })
      await shortLived.return()
    }
    await net.sleep(11_000) // until the abandoned iterator counts as stalled
  }

  await net.settle(round(0))
  const before = heapInUse()
  await net.settle(round(EVENTS).then(() => round(2 * EVENTS)))
  const bytesPerEvent = (heapInUse() - before) / (2 * EVENTS)
  await Promise.all([neverRead.return(), abandoned.return(), filtered.return?.()])
  return { bytesPerEvent, rejected }
})
