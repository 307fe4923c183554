import { describe, expect, it } from 'vitest'
import { accuseEveryone, falseNotices, POISON, publishPoison } from './reputation.ts'
import { GCounter, type TopicGap } from '../../../packages/hearsay/src/index.ts'
import { cache, catalog, ring, singleton } from '../../../packages/hearsay/src/plugins.ts'
import { cluster, codes, type Options, quarantinedAt, reject, type Three } from '../../support/quarantine.ts'
import { topicAttacker, withText } from './topics.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../support/data-node.ts'

/** Subscribes to a topic, and reports each message, as an application would. */
function judge(node: DataNode): { values: string[]; gaps: TopicGap[] } {
  const seen = { values: [] as string[], gaps: [] as TopicGap[] }
  const topic = node.topic('orders', { codec: 'text' })
  topic.on('gap', (gap) => seen.gaps.push(gap))
  topic.on('message', ({ from, value }) => {
    seen.values.push(value)
    node.reputation.report(from, 'orders', value === POISON ? 'reject' : 'accept')
  })
  return seen
}

const orders = (node: DataNode) => node.topic('orders', { codec: 'text' })
const isSpotless = (node: DataNode): boolean =>
  Object.values(node.stats().reputation).every((count) => count === 0) && node.reputation.list().scores.length === 0

describe('a member that behaves well, and then sends 5% invalid messages', () => {
  async function attack(options: Options): Promise<{ victim: DataNode; delivered: number; gaps: TopicGap[] }> {
    const { net, nodes } = await cluster(3, options)
    const { values, gaps } = judge(nodes[0])
    const topic = orders(nodes[1])
    publishPoison(topic, 2000, Number.POSITIVE_INFINITY)
    await net.until(() => values.length === 2000)
    publishPoison(topic, 1000, 20)
    await net.advance(10_000)
    return { victim: nodes[0], delivered: values.length - 2000, gaps }
  }

  it('is quarantined within 500 messages, and stays alive', async () => {
    const { victim, delivered, gaps } = await attack({})
    expect(delivered).toBe(200)
    expect(new Set(gaps.map(({ reason, from }) => `${reason} ${from}`))).toEqual(new Set(['quarantined n1']))
    const reason = '10 of 181 messages rejected in scope "orders"'
    expect(victim.reputation.list().quarantined).toMatchObject([{ name: 'n1', cause: 'score', reason, offenses: 1 }])
    expect(victim.diagnosis.history('n1').entries.at(-1)).toMatchObject({ type: 'quarantine', reason })
    expect(codes(victim)).toEqual(['ERR_MEMBER_QUARANTINED'])
    expect(victim.member('n1')?.status).toBe('alive')
  })

  it('gets all of them delivered with reputation: false', async () => {
    expect((await attack({ reputation: false })).delivered).toBe(1000)
  })
})

describe('a member that forges invalid messages in the name of another', () => {
  /** Returns the members that the victim has quarantined after each of five bursts. */
  async function frame(strict: boolean): Promise<string[]> {
    const net = dataNetwork({ strict })
    const nodes = await net.createCluster(3, (i) => ({ name: `n${i}`, plugins: [topicAttacker] as const }))
    const [victim, publisher, { topicAttack }] = nodes as Three<(typeof nodes)[number]>
    nodes.forEach(judge)
    await net.settle(orders(publisher).publish('valid'))
    await net.until(() => topicAttack.last('orders') !== undefined)
    const forged = withText(topicAttack.last('orders') as NonNullable<ReturnType<typeof topicAttack.last>>, POISON)
    const states: string[] = []
    for (let burst = 0; burst < 5; burst++) {
      for (let i = 0; i < 10; i++) topicAttack.send({ ...forged, first: 2 + 10 * burst + i, hops: 2 }, ['n0'])
      await net.advance(1500)
      states.push(quarantinedAt(victim).join())
    }
    return states
  }

  it('is quarantined in strict mode, at its fifth burst', async () => {
    expect(await frame(true)).toEqual(['', '', '', '', 'n2'])
  })

  it('gets the other member quarantined without strict mode', async () => {
    expect((await frame(false)).at(-1)).toBe('n1')
  })
})

describe('a quarantine', () => {
  it("survives the member's restart", async () => {
    const { net, nodes } = await cluster()
    const [a, b] = nodes
    const { values } = judge(a)
    reject(a, 'n1')
    const restarted = await net.restart(b, { join: a.address })
    await net.until(() => codes(restarted).includes('ERR_MEMBER_QUARANTINED'))
    await net.settle(orders(restarted).publish('again'))
    await net.advance(5000)
    expect(values).toEqual([])
  })

  it('fails requests at once, in both directions', async () => {
    const { net, nodes } = await cluster()
    const [a, b] = nodes
    for (const node of nodes) node.handle('hang', () => new Promise(() => {}))
    const both = () => Promise.all([a.request('n1', 'hang'), b.request('n0', 'hang')].map((call) => call.catch(String)))
    const pending = both()
    await net.advance(100)
    reject(a, 'n1')
    const refused = [expect.stringMatching(/quarantine/), expect.stringMatching(/quarantine/)]
    expect(await net.settle(pending, 100)).toEqual(refused)
    expect(await net.settle(both(), 1)).toEqual(refused)
  })

  it('drops and counts the traffic of a member that carries on', async () => {
    const { net, nodes } = await cluster()
    const [a, b] = nodes
    a.handle('echo', (payload) => payload)
    a.reputation.convict('n1', 'equivocated')
    await expect(net.settle(b.request('n0', 'echo', '', { timeoutMs: 1000 }))).rejects.toThrow(/no response/)
    expect(a.stats().dropped['ERR_MEMBER_QUARANTINED']).toBeGreaterThan(0)
    expect(a.stats().rpc.handled).toBe(0)
  })

  it('withholds messages that other members relay', async () => {
    const { net, nodes } = await cluster(30) // so many subscribers that some get their messages from others
    const [publisher, ...subscribers] = nodes
    const judges = subscribers.map(judge)
    const topic = orders(publisher)
    await net.settle(topic.publish('first'))
    await net.until(() => judges.every(({ values }) => values.length === 1))
    for (const node of subscribers.filter((_, i) => i % 2 === 0)) node.reputation.convict('n0', 'equivocated')
    await net.settle(topic.publish('second'))
    await net.advance(2000)
    const withheld = judges.filter((_, i) => i % 2 === 0)
    expect(withheld.flatMap(({ values }) => values)).not.toContain('second')
    const gap = { topic: 'orders', reason: 'quarantined', from: 'n0', sequence: 2, missed: 1 }
    expect(withheld.flatMap(({ gaps }) => gaps)).toContainEqual(gap)
  })

  it('reports a gap for messages that expire meanwhile', async () => {
    const { net, nodes } = await cluster()
    const { gaps } = judge(nodes[0])
    await net.settle(orders(nodes[1]).publish('first'))
    await net.advance(1000)
    nodes[0].reputation.quarantine('n1')
    await net.until(() => gaps.length > 0, 65_000, 1000)
    expect(gaps).toMatchObject([{ reason: 'quarantined', from: 'n1', sequence: undefined }])
  })

  it("does not close the publisher's window for its other subscribers", async () => {
    const { net, nodes } = await cluster()
    const [a, b, c] = nodes
    judge(a)
    const { values } = judge(c)
    const topic = orders(b)
    await net.settle(topic.publish('first'))
    await net.until(() => values.length === 1)
    reject(a, 'n1')
    const publishAll = async (): Promise<void> => {
      for (let i = 0; i < 300; i++) await topic.publish('x'.repeat(30_000))
    }
    await net.settle(publishAll(), 500)
    await net.until(() => values.length === 301, 500)
  })

  it('keeps the quorum, the owners of keys, a singleton and cache invalidation', async () => {
    const net = dataNetwork()
    const plugins = [ring(), singleton(), cache()] as const
    const nodes = await net.createCluster(3, (i) => ({ name: `n${i}`, partition: { expected: 3 }, plugins }))
    const rings = nodes.map((node) => node.ring('jobs'))
    const caches = nodes.map((node) => node.cache<string>('users'))
    let starts = 0
    for (const node of nodes) node.singleton('task', () => void starts++)
    await net.advance(10_000)
    const keys = Array.from({ length: 50 }, (_, i) => `key ${i}`)
    const owners = () => keys.map((key) => rings.flatMap((one, i) => (one.owns(key) ? [i] : [])))
    const before = owners()
    const startsBefore = starts
    for (const node of nodes) accuseEveryone(node)
    await net.advance(60_000)
    expect(before.every((list) => list.length === 1)).toBe(true)
    expect([owners(), starts]).toEqual([before, startsBefore])
    expect(nodes.map((node) => node.partition?.view.missing)).toEqual([[], [], []])
    await net.settle(Promise.all(caches.map((one) => one.wrap('user', () => 'old'))))
    expect(caches[1]?.get('user')).toBe('old')
    await net.settle(Promise.resolve(caches[0]?.invalidate('user')))
    await net.advance(100)
    expect(caches[1]?.get('user')).toBeUndefined()
  })

  it.each(['operator', 'proof'])(
    'by %s separates all state but the catalog, which converges after the release',
    async (cause) => {
      const net = dataNetwork()
      const nodes = await net.createCluster(2, (i) => ({ name: `n${i}`, plugins: [catalog()] as const }))
      const stores = await net.settle(Promise.all(nodes.map((node) => node.store('config'))))
      const counters = nodes.map((node) => node.crdt('hits', GCounter).value)
      const seen = nodes.map(judge)
      const write = async (text: string): Promise<void> => {
        for (const [i, node] of nodes.entries()) {
          counters[i]?.add(1)
          node.catalog.register({ name: `${text}-${i}` })
          await net.settle(Promise.all([stores[i]?.set(`${text} ${i}`, text), orders(node).publish(text)]))
        }
      }
      const sizes = (): unknown[] =>
        nodes.flatMap((node, i) => [
          [...(stores[i]?.entries() ?? [])].length,
          counters[i]?.value,
          node.stats().catalog.services,
          seen[i]?.values.length,
        ])
      await write('before')
      await net.until(() => sizes().every((size) => size === 2), 60_000, 100)
      if (cause === 'proof') nodes[0]?.reputation.convict('n1', 'equivocated')
      else nodes[0]?.reputation.quarantine('n1')
      await write('during')
      await net.advance(30_000)
      expect(sizes()).toEqual([3, 3, 4, 3, 3, 3, 4, 3])
      expect(nodes[0]?.reputation.release('n1')).toBe(true)
      await net.until(() => sizes().every((size) => size === 4), 15_000, 100)
      await write('after')
      await net.until(() => sizes().every((size) => size === 6), 3000, 100)
    },
  )
})

describe('no member is blamed', () => {
  it('when congestion makes probes and requests time out', async () => {
    const { net, nodes } = await cluster(5)
    const [a] = nodes
    nodes.forEach(judge)
    net.addLoss(0.5)
    net.addLatency(2000)
    for (let second = 0; second < 60; second++) {
      for (const node of nodes) {
        publishPoison(orders(node), 1, 2)
        a.request(node.name, 'any', '', { timeoutMs: 100 }).catch(() => a.reputation.report(node.name, 'rpc', 'ignore'))
      }
      await net.advance(1000)
    }
    expect(a.stats().failedProbes).toBeGreaterThan(0)
    expect(nodes.every(isSpotless)).toBe(true)
  })

  it("when this node's disk fails", async () => {
    const { net, nodes } = await cluster()
    const stores = await net.settle(Promise.all(nodes.map((node) => node.store('config', { durable: '/data' }))))
    net.disk(nodes[0]).fill()
    for (let i = 0; i < 100; i++) await net.settle(Promise.resolve(stores[1]?.set(`key ${i}`, 'value')))
    await net.advance(60_000)
    await expect(stores[0]?.ready()).rejects.toMatchObject({ code: 'ERR_FILE' })
    expect(nodes.every(isSpotless)).toBe(true)
  })

  it('for an idle day', async () => {
    const { net, nodes } = await cluster()
    const seen = nodes.map(judge)
    await net.settle(orders(nodes[1]).publish('morning'))
    await net.advance(1000)
    await net.fastForward(86_400_000)
    await net.settle(orders(nodes[1]).publish('next morning'))
    await net.until(() => seen.every(({ values }) => values.length === 2))
    expect(nodes.every(isSpotless)).toBe(true)
  })

  it('because another member has quarantined everyone', async () => {
    const { net, nodes } = await cluster(5)
    const [sick, ...healthy] = nodes
    const seen = healthy.map(judge)
    accuseEveryone(sick)
    await net.advance(60_000)
    for (const node of healthy) await net.settle(orders(node).publish('valid'))
    await net.until(() => seen.every(({ values }) => values.length === 4), 1000)
    expect(healthy.flatMap(quarantinedAt)).toEqual([])
    expect(nodes.map((node) => node.stats().liveMembers)).toEqual([5, 5, 5, 5, 5])
  })
})

describe('members are reunited without a restart', () => {
  async function expectReachable(net: DataNetwork, from: DataNode, to: DataNode): Promise<void> {
    to.handle('echo', (payload) => payload)
    await net.settle(from.request(to.name, 'echo'))
  }

  it('after they have quarantined each other across a partition', async () => {
    const { net, nodes } = await cluster()
    const [a, b] = nodes
    reject(a, 'n1')
    reject(b, 'n0')
    await net.advance(50_000)
    const heal = net.partition([a], nodes.slice(1))
    await net.advance(20_000)
    heal()
    await net.until(
      () => nodes.every((node) => codes(node).length === 0 && node.stats().liveMembers === 3),
      90_000,
      100,
    )
    await expectReachable(net, a, b)
    await expectReachable(net, b, a)
  })

  it('if a release is never announced', async () => {
    const { net, nodes } = await cluster(2)
    const accuser = await net.createNode({ name: 'accuser', join: nodes[0].address, plugins: [falseNotices()] })
    await net.advance(3000)
    accuser.notify()
    await net.until(() => nodes[0].reputation.list().quarantinedBy.includes('accuser'))
    await net.until(() => nodes[0].reputation.list().quarantinedBy.length === 0, 17_000, 100)
    await expectReachable(net, nodes[0], accuser)
  })
})

describe("a quarantined publisher's retained messages", () => {
  it('arrive after the release, although another subscriber had them all along', async () => {
    const net = dataNetwork()
    const [publisher, a, other] = (await net.createCluster(3)) as [DataNode, DataNode, DataNode]
    const received: string[] = []
    a.topic('t').on('message', ({ text }) => received.push(text))
    other.topic('t').on('message', () => {})
    void publisher.topic('t').publish('before')
    await net.advance(5000)
    a.reputation.quarantine(publisher.name, { durationMs: 3000 })
    await net.advance(500)
    void publisher.topic('t').publish('during')
    await net.advance(30_000)
    expect(received).toEqual(['before', 'during'])
  })
})
