import { describe, expect, it } from 'vitest'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'
import type { HearsayNode } from '../../index.ts'
import type { QueryAnswer, QueryOptions } from './query-api.ts'
import type { ReceivedQuery } from './received-query.ts'
import type { RunningQuery } from './running-query.ts'

async function startCluster(net: VirtualNetwork, size: number): Promise<[HearsayNode, ...HearsayNode[]]> {
  const first = await net.createNode({ name: 'n0', tags: { role: 'db' } })
  const nodes: [HearsayNode, ...HearsayNode[]] = [first]
  for (let i = 1; i < size; i++) {
    nodes.push(await net.createNode({ name: `n${i}`, join: 'n0', tags: { role: `web-${i}` } }))
  }
  await net.until(() => nodes.every((node) => node.members().length === size))
  return nodes
}

/** Makes every node respond with its name. */
function addResponders(nodes: readonly HearsayNode[]): void {
  for (const node of nodes) node.on('query', (query) => query.respond(`${node.name} ${query.name}`))
}

async function collect(query: RunningQuery): Promise<QueryAnswer[]> {
  const answers: QueryAnswer[] = []
  for await (const answer of query) answers.push(answer)
  return answers
}

const text = ({ payload }: QueryAnswer): string => Buffer.from(payload).toString()

describe('node.query', () => {
  it('collects a response from every member, including the sender, and ends after the last', async () => {
    const net = virtualNetwork()
    const nodes = await startCluster(net, 5)
    addResponders(nodes)
    const before = net.now
    const query = nodes[2]?.query('up', 'now') as RunningQuery
    const answers = await net.settle(collect(query))
    const responses = answers.filter(({ type }) => type === 'response')
    expect(responses.map(text).toSorted()).toEqual(['n0 up', 'n1 up', 'n2 up', 'n3 up', 'n4 up'])
    expect(net.now - before).toBeLessThan(100) // ends without waiting for the timeout
    const all = ['n0', 'n1', 'n2', 'n3', 'n4']
    expect(await query.summary).toEqual({ asked: all, responded: all, acked: [], silent: [] })
    expect(answers.every(({ afterMs }) => afterMs >= 0 && afterMs < 100)).toBe(true)
  })

  it('ignores the end of a burst of expensive filters with a warning, and still delivers a cheap one', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ name: 'n0', tags: { role: 'a'.repeat(400) } })
    const seen: string[] = []
    node.on('query', ({ name }) => seen.push(name))
    node.on('warning', ({ code }) => seen.push(code))
    for (let i = 0; i < 30; i++) node.query(`slow-${i}`, '', { tags: { role: '.{0,480}$' } })
    await net.settle(node.query('cheap', '', { tags: { role: '^a' } }).summary)
    expect(seen).toEqual(expect.arrayContaining(['slow-0', 'ERR_TOO_LARGE', 'cheap']))
    expect(seen).not.toContain('slow-29')
  })

  it('distinguishes members that only acknowledge from silent members', async () => {
    const net = virtualNetwork()
    const nodes = await startCluster(net, 4)
    const [sender, answers, , paused] = nodes as unknown as [HearsayNode, HearsayNode, HearsayNode, HearsayNode]
    addResponders([answers])
    net.pause(paused)
    const query = sender.query('up', '', { timeoutMs: 500 })
    expect(await net.settle(query.summary)).toEqual({
      asked: ['n0', 'n1', 'n2', 'n3'],
      responded: ['n1'],
      acked: ['n0', 'n2'],
      silent: ['n3'],
    })
  })

  it('filters recipients by name and tag', async () => {
    const net = virtualNetwork()
    const nodes = await startCluster(net, 4)
    addResponders(nodes)
    const recipientsFor = async (options: QueryOptions): Promise<readonly string[]> => {
      const query = nodes[0].query('up', '', options)
      const from = (await net.settle(collect(query))).map((answer) => answer.from)
      const { asked, responded } = await query.summary
      expect(responded).toEqual(asked)
      expect([...new Set(from)].toSorted()).toEqual(asked)
      return asked
    }
    expect(await recipientsFor({ nodes: ['n1', 'n3', 'unknown'] })).toEqual(['n1', 'n3'])
    expect(await recipientsFor({ tags: { role: '^web-[12]$' } })).toEqual(['n1', 'n2'])
    expect(await recipientsFor({ tags: { role: 'web' }, nodes: ['n0', 'n3'] })).toEqual(['n3'])
    expect(await recipientsFor({ tags: { other: '^$' } })).toHaveLength(4)
    expect(await recipientsFor({ nodes: ['unknown'] })).toEqual([])
  })

  it('accepts one response per member, up to the deadline', async () => {
    const net = virtualNetwork()
    const [a, b] = (await startCluster(net, 2)) as [HearsayNode, HearsayNode]
    const open: ReceivedQuery[] = []
    b.on('query', (query) => open.push(query))
    const running = a.query('up', '', { timeoutMs: 1000, nodes: ['n1'] })
    await net.advance(500)
    const [query] = open as [ReceivedQuery]
    expect(query).toMatchObject({ name: 'up', from: 'n0' })
    expect(query.remainingMs).toBeGreaterThan(400)
    expect(() => query.respond('x'.repeat(1000))).toThrow(/response to query "up" is 10\d\d bytes, the limit is 1024/)
    query.respond('at last')
    expect(() => query.respond('again')).toThrow(expect.objectContaining({ code: 'ERR_QUERY_ENDED' }))
    expect((await net.settle(running.summary)).responded).toEqual(['n1'])
    a.query('up', '', { timeoutMs: 100 })
    await net.advance(200)
    expect(open[1]?.remainingMs).toBe(0)
    expect(() => open[1]?.respond()).toThrow(expect.objectContaining({ code: 'ERR_QUERY_ENDED' }))
  })

  it('ends when the loop exits, the signal is aborted or the node closes', async () => {
    const net = virtualNetwork()
    const nodes = await startCluster(net, 3)
    const abort = new AbortController()
    const aborted = nodes[0].query('up', '', { signal: abort.signal })
    const closed = nodes[0].query('up')
    for await (const _ of nodes[0].query('up')) break
    abort.abort()
    expect((await aborted.summary).acked).toEqual(['n0'])
    await nodes[0].close()
    expect((await closed.summary).silent).toEqual(['n1', 'n2'])
    expect(() => nodes[0].query('up')).toThrow(expect.objectContaining({ code: 'ERR_CLOSED' }))
  })

  it('rejects invalid queries before sending', async () => {
    const net = virtualNetwork()
    const node = await net.createNode()
    const cases: [name: string, payload: string, options: QueryOptions, code: string, pattern: RegExp][] = [
      [
        'up',
        '',
        { tags: { role: '(' } },
        'ERR_BAD_OPTION',
        /tags\.role: "\(" is not a valid RE2 expression: .*missing closing/,
      ],
      ['up', 'x'.repeat(1000), {}, 'ERR_TOO_LARGE', /query "up" is 1\d\d\d bytes, the limit is 1024: send a reference/],
      ['up', '', { relay: 256 }, 'ERR_BAD_OPTION', /relay is 256/],
      ['up', '', { timeoutMs: 0 }, 'ERR_BAD_OPTION', /timeoutMs is 0/],
      ['up', '', { signal: AbortSignal.abort() }, 'ERR_ABORTED', /aborted before it was sent/],
      ['_serf_conflict', 'x', {}, 'ERR_BAD_OPTION', /are reserved/],
    ]
    for (const [name, payload, options, code, pattern] of cases) {
      const assertion = expect(() => node.query(name, payload, options))
      assertion.toThrow(expect.objectContaining({ code, message: expect.stringMatching(pattern) }))
    }
    const bare = await net.createNode({ dialect: 'memberlist' })
    expect(() => bare.query('up')).toThrow(expect.objectContaining({ code: 'ERR_UNSUPPORTED' }))
  })

  it('receives more responses on a lossy network with relays', async () => {
    const responded = { direct: 0, relayed: 0 }
    for (let seed = 1; seed <= 10; seed++) {
      const net = virtualNetwork({ seed })
      const nodes = await startCluster(net, 8)
      addResponders(nodes)
      const undo = net.addLoss(0.3)
      const direct = await net.settle(nodes[0].query('up', '', { ack: false }).summary)
      const relayed = await net.settle(nodes[0].query('up', '', { ack: false, relay: 6 }).summary)
      undo()
      responded.direct += direct.responded.length
      responded.relayed += relayed.responded.length
    }
    expect(responded.relayed).toBeGreaterThan(responded.direct)
    expect(responded.relayed).toBeGreaterThanOrEqual(78)
  })
})

describe('_serf_ping', () => {
  it('is acknowledged by reachable members, ends early and is hidden from applications', async () => {
    const net = virtualNetwork()
    const nodes = await startCluster(net, 4)
    const seen: string[] = []
    for (const node of nodes) node.on('query', ({ name }) => seen.push(name))
    const before = net.now
    expect((await net.settle(nodes[1]?.query('_serf_ping').summary as RunningQuery['summary'])).acked).toHaveLength(4)
    expect(net.now - before).toBeLessThan(100)
    expect(seen).toEqual([])
  })
})

describe('a node that has not joined', () => {
  it('does not send a query after it has ended', async () => {
    const net = virtualNetwork()
    const nodes = await startCluster(net, 2)
    const received: string[] = []
    for (const node of nodes) node.on('query', ({ name }) => received.push(name))
    const late = await net.createNode({ join: 'n0' })
    net.partition([late], nodes)
    await net.settle(late.query('restart', '', { timeoutMs: 500 }).summary)
    net.heal()
    await net.advance(60_000)
    expect([late.members().length, received]).toEqual([3, []])
  })

  it('removes a member by force once it has', async () => {
    const net = virtualNetwork()
    const [first, , failed] = await startCluster(net, 3)
    net.crash(failed as HearsayNode)
    await net.advance(20_000)
    await net.settle((await net.createNode({ join: 'n0' })).remove('n2', { force: true }))
    await net.advance(5000)
    expect(first.member('n2')?.status).toBe('left')
  })
})
