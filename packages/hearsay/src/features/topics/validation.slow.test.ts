import { describe, expect, it } from 'vitest'
import { logOf } from '../../../../../test/support/topic-log.ts'
import { createJoinedCluster } from '../../../../../test/support/virtual-cluster.ts'
import type { HearsayNode, TopicMessage, TopicOptions, Verdict } from '../../index.ts'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'

/** Each message is its own verdict. */
const byText = ({ text }: TopicMessage): Verdict => text as Verdict
const never = (): Promise<Verdict> => new Promise(() => {})
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i + 1}`)
const quarantinedBy = (node: HearsayNode): string[] => node.reputation.list().quarantined.map(({ name }) => name)

async function cluster(): Promise<[VirtualNetwork, HearsayNode, HearsayNode, HearsayNode]> {
  const net = virtualNetwork({ seed: 1 })
  return [net, ...((await createJoinedCluster(net, 3)) as [HearsayNode, HearsayNode, HearsayNode])]
}

function publish(
  node: HearsayNode,
  texts: readonly string[],
  name = 'orders',
  options: Omit<TopicOptions, 'codec'> = {},
): void {
  const topic = node.topic(name, options)
  for (const text of texts) void topic.publish(text)
}

describe('a topic validator', () => {
  it.each(['repaired', 'best-effort'] as const)('replaces each skipped %s message by a gap', async (delivery) => {
    const [net, a, b] = await cluster()
    const log = logOf(b.topic('orders', { validate: byText }))
    await net.settle(a.topic('orders').ready())
    const texts = ['accept', 'reject', 'ignore', 'nonsense', 'accept']
    publish(a, texts, 'orders', { delivery })
    await net.until(() => log.length === 5)
    expect(log).toEqual(['accept', 'rejected:2', 'ignored:3', 'unvalidated:4', 'accept'])
    expect(b.stats().validation).toEqual({ accepted: 2, rejected: 1, ignored: 1, unvalidated: 1, noQuorum: 0 })
  })

  it("checks its own node's messages, and does not blame that node", async () => {
    const [net, , b] = await cluster()
    const log = logOf(b.topic('orders', { validate: byText }))
    publish(b, ['ignore', ...Array<string>(50).fill('reject'), 'accept'])
    await net.until(() => log.length === 52)
    expect([log[0], log[1], log[51]]).toEqual(['ignored:1', 'rejected:2', 'accept'])
    expect(b.reputation.list()).toMatchObject({ quarantined: [] })
  })

  it('gets decoded values, and no undecodable messages', async () => {
    const [net, a, b] = await cluster()
    const seen: number[] = []
    const validate = ({ value }: TopicMessage<number>): Promise<Verdict> => {
      seen.push(value)
      return net.sleep(100).then(() => 'accept')
    }
    const log = logOf(b.topic<number>('orders', { codec: 'json', validate }))
    publish(b, ['0'])
    publish(a, ['1', '{', '3'])
    await net.until(() => log.length === 4)
    expect(log).toEqual(['0', '1', 'undecodable:2', '3'])
    expect(seen).toEqual([0, 1, 3])
  })

  it('runs 64 calls at once, and keeps the order without overflowing an iterator', async () => {
    const [net, a, b] = await cluster()
    let running = 0
    let maxRunning = 0
    const validate = async ({ sequence }: TopicMessage): Promise<Verdict> => {
      maxRunning = Math.max(maxRunning, ++running)
      await net.sleep(sequence === 1 ? 3000 : 1 + (sequence % 7))
      running--
      return 'accept'
    }
    const texts: string[] = []
    void (async () => {
      for await (const { text } of b.topic('orders', { validate })) texts.push(text)
    })()
    publish(a, numbers(2000))
    await net.until(() => texts.at(-1) === '2000')
    expect(texts).toEqual(numbers(2000))
    expect(maxRunning).toBe(64)
  })

  it.each([
    ['sender', ['reply', 'question']],
    ['causal', ['question', 'reply']],
  ] as const)('with order %s delivers %j if the question is slow to validate', async (order, expected) => {
    const [net, a, b, c] = await cluster()
    const validate = ({ from }: TopicMessage): Promise<Verdict> =>
      net.sleep(from === a.name ? 3000 : 1).then(() => 'accept')
    const log = logOf(c.topic('orders', { order, validate }))
    const replies = b.topic('orders', { order, includeOwn: false })
    replies.on('message', () => void replies.publish('reply'))
    publish(a, ['question'], 'orders', { order })
    await net.until(() => log.length === 2)
    expect(log).toEqual(expected)
  })

  it('slows the publisher down to its own pace', async () => {
    const [net, a, b] = await cluster()
    const validate = (): Promise<Verdict> => net.sleep(100).then(() => 'accept')
    let delivered = 0
    let maxBacklog = 0
    b.topic('orders', { validate }).on('message', () => delivered++)
    const topic = a.topic('orders')
    await net.settle(topic.ready())
    void (async () => {
      for (let sent = 1; sent <= 1500; sent++) {
        await topic.publish(new Uint8Array(4096))
        maxBacklog = Math.max(maxBacklog, sent - delivered)
      }
    })()
    await net.until(() => delivered === 1500)
    expect(maxBacklog).toBeLessThan(300) // the window of 1 MiB holds 240
  })

  it('releases its backlog, and the topic, when its handle closes', async () => {
    const [net, a, b] = await cluster()
    const stuck = b.topic('orders', { validate: never, validationTimeoutMs: 60_000 })
    const stuckLog = logOf(stuck)
    const next = b.topic('orders', { validate: byText })
    for (const other of [next, b.topic('orders')])
      expect(() => logOf(other)).toThrow(expect.objectContaining({ code: 'ERR_BUSY' }))
    const large = 'x'.repeat(1024 * 1024)
    publish(a, Array(40).fill(large))
    await net.advance(10_000)
    void stuck.close()
    const unchecked = b.topic('orders')
    const plain = logOf(unchecked)
    expect(() => logOf(next)).toThrow(expect.objectContaining({ code: 'ERR_BUSY' }))
    publish(a, ['unchecked'])
    await net.until(() => plain.includes('unchecked')) // the full backlog has held up the publisher
    void unchecked.close()
    const log = logOf(next)
    publish(a, ['accept'])
    await net.advance(61_000)
    expect([stuckLog, log]).toEqual([[], ['accept']])
  })

  it.each([
    { validate: 'accept' },
    { validationTimeoutMs: 0 },
    { validationTimeoutMs: Number.NaN },
    { confirm: {} },
    { confirm: { quorum: 1.5 } },
    { confirm: { quorum: 3, members: 2 } },
    { confirm: { quorum: 2, names: ['a', 'a'] } },
    { confirm: { quorum: 1, tags: { role: 1 } } },
    { confirm: { quorum: 1, timeoutMs: 60_001 } },
    { confirm: { quorum: 1, of: 3 } },
  ])('rejects the options %j', async (options) => {
    const node = await virtualNetwork().createNode()
    expect(() => node.topic('orders', options as object)).toThrow(expect.objectContaining({ code: 'ERR_BAD_OPTION' }))
  })
})

describe('blame', () => {
  const fail = (): never => {
    throw new Error('the database is down')
  }

  // sigp/lighthouse#3390, lodestar#9754
  it.each<[string, () => unknown, string]>([
    ['throws', fail, 'the database is down'],
    ['rejects', async () => fail(), 'the database is down'],
    ['hangs', never, 'did not finish within 50 ms'],
    ['returns false', () => false, 'returned false'],
    ['returns nothing', async () => {}, 'returned undefined'],
  ])('falls on no member while our own validator %s', async (_, broken, problem) => {
    const [net, a, b] = await cluster()
    let current = broken
    const topic = b.topic('orders', { validate: () => current() as Verdict, validationTimeoutMs: 50 })
    const log = logOf(topic)
    const reports: string[] = []
    b.on('warning', ({ code, message }) => code === 'ERR_CALLBACK' && reports.push(message))
    topic.once('gap', ({ error }) => reports.push(String(error)))
    publish(a, numbers(200))
    await net.until(() => log.length === 200)
    expect(log).toEqual(numbers(200).map((sequence) => `unvalidated:${sequence}`))
    expect(reports).toEqual([expect.stringContaining(problem), expect.stringContaining(problem)])
    expect(b.reputation.list()).toMatchObject({ quarantined: [], scores: [] })
    current = () => 'accept'
    publish(a, ['recovered'])
    await net.until(() => log.at(-1) === 'recovered')
  })

  it('does not follow from ignored messages', async () => {
    const [net, a, b] = await cluster()
    const log = logOf(b.topic('orders', { validate: byText }))
    publish(a, Array(200).fill('ignore'))
    await net.until(() => log.length === 200)
    expect(b.reputation.list()).toMatchObject({ quarantined: [], scores: [] })
  })

  it.each([false, true])('falls on the publisher and never on a relay (strict: %s)', async (strict) => {
    const net = virtualNetwork({ seed: 2, strict })
    const [publisher, ...subscribers] = (await createJoinedCluster(net, 28)) as [HearsayNode, ...HearsayNode[]]
    const relayed = new Set<HearsayNode>()
    for (const node of subscribers) {
      const validate = ({ hops }: TopicMessage): Verdict => (hops === 2 && relayed.add(node), 'reject')
      logOf(node.topic('orders', { validate }))
    }
    await net.settle(publisher.topic('orders').ready())
    publish(publisher, numbers(100))
    await net.until(() => subscribers.every((node) => quarantinedBy(node).length > 0))
    expect(relayed.size).toBeGreaterThan(0)
    for (const node of subscribers) {
      expect(quarantinedBy(node)).toEqual([publisher.name])
      expect(node.reputation.list().scores.filter(({ name }) => name !== publisher.name)).toEqual([])
    }
  })

  it('also withholds the messages that were waiting when their publisher was quarantined', async () => {
    const [net, a, b] = await cluster()
    const validate = (message: TopicMessage): Promise<Verdict> =>
      net.sleep(message.sequence === 1 ? 1000 : 1).then(() => byText(message))
    const log = logOf(b.topic('orders', { validate }))
    publish(a, ['accept', ...Array(50).fill('reject')])
    await net.until(() => log.length >= 51)
    expect(log[0]).toBe('quarantined:1')
  })

  it('is offset by valid messages on the same topic only', async () => {
    const [net, a, b, c] = await cluster()
    for (const name of ['orders', 'prices']) logOf(c.topic(name, { validate: byText }))
    for (let round = 0; round < 20; round++) {
      publish(a, [...Array(300).fill('accept'), 'reject'])
      publish(b, Array(300).fill('accept'), 'prices')
      publish(b, ['reject'])
      await net.advance(100)
    }
    await net.advance(2000)
    expect(quarantinedBy(c)).toEqual([b.name])
  })
})
