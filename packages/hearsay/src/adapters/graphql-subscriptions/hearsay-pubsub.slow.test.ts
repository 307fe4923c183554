import { buildSchema, type ExecutionResult, parse, subscribe } from 'graphql'
import { type PubSubEngine, withFilter } from 'graphql-subscriptions'
import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import { HearsayPubSub, type HearsayPubSubOptions } from './index.ts'

const schema = buildSchema('type Query { unused: Int } type Subscription { count: Int }')
const MISSED = { code: 'ERR_MISSED_MESSAGES' }

/** Returns engines on two nodes. The options apply to `local`. */
async function twoEngines(options: HearsayPubSubOptions = {}) {
  const net = virtualNetwork()
  const a = await net.createNode({ name: 'a', broadcasts: { retentionMs: 2000 } })
  const b = await net.createNode({ name: 'b', join: 'a' })
  await net.advance(1000)
  return { net, a, b, remote: new HearsayPubSub(a), local: new HearsayPubSub(b, options) }
}

async function subscribeToCount(count: () => unknown): Promise<AsyncGenerator<ExecutionResult>> {
  const result = await subscribe({ schema, document: parse('subscription { count }'), rootValue: { count } })
  return result as AsyncGenerator<ExecutionResult>
}

async function take<T>(iterator: AsyncIterator<T>, count: number): Promise<T[]> {
  const values: T[] = []
  while (values.length < count) values.push((await iterator.next()).value)
  return values
}

describe('HearsayPubSub', () => {
  it('feeds a filtered GraphQL subscription from another member, in order across triggers', async () => {
    const { net, remote, local } = await twoEngines()
    const engine: PubSubEngine = local
    const isEven = (payload?: { count: number }): boolean => (payload?.count ?? 1) % 2 === 0
    const results = take(await subscribeToCount(withFilter(() => engine.asyncIterableIterator(['x', 'y']), isEven)), 4)
    for (const [count, trigger] of 'xxyyzzxxyy'.split('').entries()) await remote.publish(trigger, { count })
    expect((await net.settle(results)).map(({ data }) => data?.['count'])).toEqual([0, 2, 6, 8])
  })

  it.each(['local', 'remote'] as const)('delivers a %s burst that is larger than the buffer', async (side) => {
    const { net, ...engines } = await twoEngines()
    const results = take(await subscribeToCount(() => engines.local.asyncIterableIterator('x')), 5000)
    const publishing = Promise.all(Array.from({ length: 5000 }, (_, count) => engines[side].publish('x', { count })))
    const [received] = await net.settle(Promise.all([results, publishing]))
    expect(received.every(({ data }, i) => data?.['count'] === i)).toBe(true)
  })

  it('gives local and remote subscribers equal values, and rejects unsupported ones at publish', async () => {
    const { net, b, remote, local } = await twoEngines()
    const received = Promise.all([local, remote].map((engine) => take(engine.asyncIterableIterator('x'), 2)))
    const strict = new HearsayPubSub(b, { codec: 'structured' })
    await expect(strict.publish('x', { save() {} })).rejects.toMatchObject({ code: 'ERR_NOT_PLAIN' })
    await expect(local.publish('x', new Uint8Array(17e6))).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    const endless = { toJSON: (): unknown => [{ ...endless }] }
    await expect(local.publish('x', endless)).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    const payload = { at: new Date(5), id: 7n, seen: new Set(['a']) }
    const expected = [structuredClone(payload), undefined]
    await local.publish('x', payload)
    payload.seen.clear()
    await local.publish('x', undefined)
    expect(await net.settle(received)).toStrictEqual([expected, expected])
  })

  it('holds nothing for an iterator that is never read', async () => {
    const { b, local } = await twoEngines()
    await subscribeToCount(() => local.asyncIterableIterator('x'))
    expect([local.triggerCount, b.stats().broadcasts?.subscriptions]).toEqual([0, 0])
  })

  it('unsubscribes on return() while next() is pending, also through withFilter', async () => {
    const { net, b, local } = await twoEngines()
    const results = await subscribeToCount(
      withFilter(
        () => local.asyncIterableIterator('x'),
        () => false,
      ),
    )
    const pending = results.next()
    expect(local.triggerCount).toBe(1)
    await results.return(undefined)
    expect(local.triggerCount).toBe(0)
    expect(await net.settle(pending)).toEqual({ done: true, value: undefined })
    await net.until(() => b.stats().broadcasts?.subscriptions === 0)
  })

  it('unsubscribes on throw()', async () => {
    const { local } = await twoEngines()
    const iterator = local.asyncIterableIterator('x')
    const pending = iterator.next()
    await expect(iterator.throw(new Error('stop'))).rejects.toThrow('stop')
    expect([(await pending).done, (await iterator.next()).done, local.triggerCount]).toEqual([true, true, 0])
  })

  it('fails only the iterator that overflows, after its buffered payloads', async () => {
    const { net, remote, local } = await twoEngines({ limit: 2 })
    const slow = local.asyncIterableIterator('x')
    const first = slow.next()
    const fast = take(local.asyncIterableIterator('x'), 6)
    for (let i = 0; i < 6; i++) await net.settle(remote.publish('x', i).then(() => net.sleep(50)))
    expect(await fast).toEqual([0, 1, 2, 3, 4, 5])
    expect([(await first).value, ...(await take(slow, 2))]).toEqual([0, 1, 2])
    await expect(slow.next()).rejects.toMatchObject({ ...MISSED, cause: { reason: 'slow' } })
    expect((await slow.next()).done).toBe(true)
  })

  it.each([
    ['has not been read for 10 seconds', 1100, 1, 10_000],
    ['is 64 MiB behind', 9, 8 << 20, 0],
  ])('fails an iterator that %s', async (_, count, bytes, pauseMs) => {
    const { net, local } = await twoEngines()
    const iterator = local.asyncIterableIterator('x')
    void iterator.next()
    for (let i = 0; i < count; i++) await net.settle(local.publish('x', new Uint8Array(bytes)))
    await net.advance(pauseMs + 1)
    expect(local.triggerCount).toBe(1)
    await net.settle(local.publish('x', 'too much'))
    await net.advance(1)
    expect(local.triggerCount).toBe(0)
    for (let i = 1; i < count; i++) await iterator.next()
    await expect(iterator.next()).rejects.toMatchObject({ code: 'ERR_MISSED_MESSAGES' })
  })

  it('drops the oldest payloads and emits gaps with onGap: continue', async () => {
    const { net, remote, local } = await twoEngines({ limit: 2, onGap: 'continue' })
    const gaps: unknown[] = []
    local.on('gap', ({ reason }, trigger) => gaps.push([reason, trigger]))
    const slow = local.asyncIterableIterator('x')
    void slow.next()
    for (let i = 0; i < 4; i++) await remote.publish('x', i)
    await net.until(() => gaps.length > 0)
    expect([await take(slow, 2), gaps]).toEqual([[2, 3], [['slow', 'x']]])
  })

  it('fails a GraphQL subscription that lost events in a partition, with onGap: throw', async () => {
    const { net, a, b, remote, local } = await twoEngines({ onGap: 'throw' })
    const results = await subscribeToCount(() => local.asyncIterableIterator('x'))
    const failure = results.next().catch((error: unknown) => error)
    await net.advance(1000)
    net.partition([a], [b])
    await remote.publish('x', { count: 1 })
    await net.advance(20_000)
    net.heal()
    expect(await net.settle(failure)).toMatchObject(MISSED)
    const next = local.asyncIterableIterator('x').next()
    await remote.publish('x', 2)
    expect((await net.settle(next)).value).toBe(2)
  })

  it('reports an undecodable payload to the subscribers of its trigger only', async () => {
    const { net, a, local } = await twoEngines({ codec: 'json', onGap: 'throw' })
    const failure = local
      .asyncIterableIterator('x')
      .next()
      .catch((error: unknown) => error)
    const other = local.asyncIterableIterator('y').next()
    const text = new HearsayPubSub(a, { codec: 'text' })
    await Promise.all([text.publish('x', '{'), text.publish('y', '1')])
    expect(await net.settle(failure)).toMatchObject({ ...MISSED, cause: { reason: 'undecodable', from: 'a' } })
    expect((await net.settle(other)).value).toBe(1)
  })

  it('has no limit on the number or length of triggers', async () => {
    const { net, b, remote, local } = await twoEngines()
    const received: unknown[] = []
    const ids: number[] = []
    for (let i = 0; i < 110_000; i++) ids.push(await local.subscribe(`user:${i}`, (value) => received.push(value)))
    ids.push(await local.subscribe('x'.repeat(1000), (value) => received.push(value)))
    await Promise.all([remote.publish('user:109999', 1), remote.publish('x'.repeat(1000), 2)])
    await net.until(() => received.length === 2)
    for (const id of [...ids, -1]) local.unsubscribe(id)
    expect([received, local.triggerCount]).toEqual([[1, 2], 0])
    await net.until(() => b.stats().broadcasts?.subscriptions === 0)
  })

  it('ends its iterators when the node closes', async () => {
    const { net, b, local } = await twoEngines()
    const pending = local.asyncIterableIterator('x').next()
    await net.settle(b.close())
    expect([(await net.settle(pending)).done, local.triggerCount]).toEqual([true, 0])
    await expect(local.publish('x', 1)).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await expect(local.asyncIterableIterator('x').next()).rejects.toMatchObject({ code: 'ERR_CLOSED' })
  })

  it('rejects invalid arguments', async () => {
    const { a, local } = await twoEngines()
    const options = [null, { limit: 0 }, { onGap: 'drop' }, { codec: 'xml' }, { topic: '' }, { prefix: 'a' }]
    const calls = [
      ...options.map((each) => () => new HearsayPubSub(a, each as never)),
      () => new HearsayPubSub(Promise.resolve(a) as never),
      () => local.publish({} as never, 1),
      () => local.subscribe('x', undefined as never),
      () => local.subscribe(undefined as never, () => {}),
      () => local.asyncIterableIterator([null] as never),
    ]
    for (const call of calls) await expect(async () => call()).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })
})

describe('a member that is cut off before its first event', () => {
  it('causes a gap when it crashes', async () => {
    const net = virtualNetwork()
    const a = await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b', join: 'a' })
    const publisher = new HearsayPubSub(a)
    const subscriber = new HearsayPubSub(b, { onGap: 'throw' })
    const next = subscriber.asyncIterableIterator('t').next()
    await net.advance(2000)
    net.partition([a], [b])
    await publisher.publish('t', 1)
    net.cutPower(a)
    await expect(net.settle(next, 120_000)).rejects.toMatchObject({ code: 'ERR_MISSED_MESSAGES' })
  })
})
