import { buildSchema, type ExecutionResult, parse, subscribe } from 'graphql'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import { HearsayPubSub } from './index.ts'

async function start() {
  const net = virtualNetwork()
  const a = await net.createNode({ name: 'a', broadcasts: { retentionMs: 2000 } })
  const b = await net.createNode({ name: 'b', join: 'a' })
  await net.advance(1000)
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => emitWarning.mockRestore())
  const warnings = (): unknown[] =>
    emitWarning.mock.calls.filter(([text]) => String(text).startsWith('GraphQL')).map((call) => call.at(-1))
  return { net, a, b, remote: new HearsayPubSub(a), local: new HearsayPubSub(b), warnings }
}

/** Returns what a subscriber on another member gets. */
async function send(payload: unknown): Promise<unknown> {
  const { net, remote, local } = await start()
  const next = local.asyncIterableIterator('x').next()
  await net.advance(100)
  await remote.publish('x', payload)
  return (await net.settle(next)).value
}

describe('with default options, a subscription', () => {
  // regression: one-crash-ends-graphql-subscriptions-on-healthy-servers
  it.each([0, 1])('outlives a crashed server that has published %i events', async (count) => {
    const { net, a, remote, local } = await start()
    const gaps: string[] = []
    local.on('gap', ({ reason }) => gaps.push(reason))
    const next = local.asyncIterableIterator('x').next()
    next.catch(() => {})
    if (count > 0) await remote.publish('y', 'before')
    await net.advance(2000)
    net.cutPower(a)
    await net.until(() => gaps.length > 0, 120_000, 1000)
    await local.publish('x', 'after')
    expect([gaps, (await net.settle(next)).value]).toEqual([['unconfirmed'], 'after'])
  })

  it('outlives a partition, with a warning for the events that it has lost', async () => {
    const { net, a, b, remote, local, warnings } = await start()
    const next = local.asyncIterableIterator('x').next()
    next.catch(() => {})
    await net.advance(1000)
    net.partition([a], [b])
    await remote.publish('x', 'lost')
    await net.advance(20_000)
    net.heal()
    await net.until(() => b.stats().broadcasts?.lost === 1, 60_000, 100)
    await remote.publish('x', 'after')
    expect([(await net.settle(next)).value, warnings()]).toEqual(['after', ['ERR_MISSED_MESSAGES']])
  })

  it('gets a whole burst, although it waits for its socket after each event', async () => {
    const { net, local } = await start()
    const received: unknown[] = []
    const reading = (async () => {
      for await (const value of local.asyncIterator('x')) {
        if (received.push(value) === 1500) return
        if (received.length % 100 === 1) await net.sleep(1000)
      }
    })()
    const sent = Array.from({ length: 1500 }, (_, i) => i)
    await net.settle(Promise.all([reading, ...sent.map((i) => local.publish('x', i))]))
    expect(received).toEqual(sent)
  })
})

describe('with default options, publish()', () => {
  // regression: publishing-an-entity-stops-the-graphql-server
  it('takes an entity with a getter, an id with toJSON(), and a reference back to itself', async () => {
    class Key {
      toJSON(): string {
        return 'k7'
      }
    }
    class Author {
      readonly id = new Key()
      readonly books = [{ author: this }]
      readonly #name = 'Ada'
      get name(): string {
        return this.#name
      }
    }
    const { net, remote, local } = await start()
    const results = (await subscribe({
      schema: buildSchema(`type Author { id: ID!, name: String!, books: [Book] } type Book { author: Author! }
        type Query { unused: Int } type Subscription { author: Author }`),
      document: parse('subscription { author { id books { author { name } } } }'),
      rootValue: { author: () => local.asyncIterableIterator('x') },
    })) as AsyncGenerator<ExecutionResult>
    const next = results.next()
    await net.advance(100)
    await remote.publish('x', { author: new Author() })
    expect((await net.settle(next)).value).toEqual({
      data: { author: { id: 'k7', books: [{ author: { name: 'Ada' } }] } },
    })
  })

  it('keeps the built-in types inside an entity, and leaves out what cannot travel', async () => {
    const kept = { at: new Date(5), id: 7n, tags: new Set(['a']), by: new Map([[1, null]]), raw: Buffer.from([1]) }
    const error = Object.assign(new Error('denied'), { code: 403 })
    const payload = { ...kept, error, list: [() => {}, 1], save() {}, [Symbol('meta')]: 1, later: Promise.resolve(1) }
    expect(await send(payload)).toEqual({ ...kept, error, list: [undefined, 1] })
  })

  it('calls no accessor that an ORM has added, and survives getters that throw or never end', async () => {
    class Day {
      get next(): Day {
        return new Day()
      }
      get broken(): never {
        throw new Error('not loaded')
      }
    }
    const load = vi.fn()
    Object.defineProperty(Day.prototype, 'relation', { get: () => load() })
    expect(await send(new Day())).toEqual({ next: { next: { next: {} } } })
    expect(load).not.toHaveBeenCalled()
  })

  it('does not let a payload set a prototype', async () => {
    const received = await send({ own: JSON.parse('{"__proto__":{"isAdmin":true}}'), save() {} })
    expect(JSON.stringify(received)).toBe('{"own":{"__proto__":{"isAdmin":true}}}')
  })

  it('warns instead of ending the process if it fails and is not awaited', async () => {
    const { net, b, local, warnings } = await start()
    const onUnhandled = vi.fn()
    process.on('unhandledRejection', onUnhandled)
    onTestFinished(() => void process.off('unhandledRejection', onUnhandled))
    void local.publish('x', new Uint8Array(17e6))
    await net.settle(b.close())
    void local.publish('x', 1)
    await new Promise((resolve) => setImmediate(resolve))
    expect([onUnhandled.mock.calls, warnings()]).toEqual([[], ['ERR_TOO_LARGE', 'ERR_CLOSED']])
  })
})
