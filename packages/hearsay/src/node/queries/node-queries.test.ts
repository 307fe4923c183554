import { describe, expect, it } from 'vitest'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'
import type { HearsayNode } from '../hearsay-node.ts'
import type { QueryAnswer, QueryOptions } from './query-api.ts'
import type { ReceivedQuery } from './received-query.ts'
import type { RunningQuery } from './running-query.ts'

async function clusterOf(net: VirtualNetwork, size: number): Promise<[HearsayNode, ...HearsayNode[]]> {
  const first = await net.createNode({ name: 'n0', tags: { role: 'db' } })
  const nodes: [HearsayNode, ...HearsayNode[]] = [first]
  for (let i = 1; i < size; i++) {
    nodes.push(await net.createNode({ name: `n${i}`, join: 'n0', tags: { role: `web-${i}` } }))
  }
  await net.until(() => nodes.every((node) => node.members().length === size))
  return nodes
}

/** Every node says its name. */
function answering(nodes: readonly HearsayNode[]): void {
  for (const node of nodes) node.on('query', (query) => query.respond(`${node.name} ${query.name}`))
}

async function collect(query: RunningQuery): Promise<QueryAnswer[]> {
  const answers: QueryAnswer[] = []
  for await (const answer of query) answers.push(answer)
  return answers
}

const text = ({ payload }: QueryAnswer): string => Buffer.from(payload).toString()

describe('node.query', () => {
  it('brings an answer of every member, this one too, and ends with the last', async () => {
    const net = virtualNetwork()
    const nodes = await clusterOf(net, 5)
    answering(nodes)
    const before = net.now
    const query = nodes[2]?.query('up', 'now') as RunningQuery
    const answers = await net.settle(collect(query))
    const responses = answers.filter(({ type }) => type === 'response')
    expect(responses.map(text).toSorted()).toEqual(['n0 up', 'n1 up', 'n2 up', 'n3 up', 'n4 up'])
    expect(net.now - before).toBeLessThan(100) // no need to wait until the time is over
    const all = ['n0', 'n1', 'n2', 'n3', 'n4']
    expect(await query.summary).toEqual({ asked: all, responded: all, acked: [], silent: [] })
    expect(answers.every(({ afterMs }) => afterMs >= 0 && afterMs < 100)).toBe(true)
  })

  it('tells who has nothing to say from whom nothing came', async () => {
    const net = virtualNetwork()
    const nodes = await clusterOf(net, 4)
    const [asking, answers, , mute] = nodes as unknown as [HearsayNode, HearsayNode, HearsayNode, HearsayNode]
    answering([answers])
    net.pause(mute)
    const query = asking.query('up', '', { timeoutMs: 500 })
    expect(await net.settle(query.summary)).toEqual({
      asked: ['n0', 'n1', 'n2', 'n3'],
      responded: ['n1'],
      acked: ['n0', 'n2'],
      silent: ['n3'],
    })
  })

  it('asks only members of these names and tags', async () => {
    const net = virtualNetwork()
    const nodes = await clusterOf(net, 4)
    answering(nodes)
    const askedBy = async (options: QueryOptions): Promise<readonly string[]> => {
      const query = nodes[0].query('up', '', options)
      const from = (await net.settle(collect(query))).map((answer) => answer.from)
      const { asked, responded } = await query.summary
      expect(responded).toEqual(asked)
      expect([...new Set(from)].toSorted()).toEqual(asked)
      return asked
    }
    expect(await askedBy({ nodes: ['n1', 'n3', 'nobody'] })).toEqual(['n1', 'n3'])
    expect(await askedBy({ tags: { role: '^web-[12]$' } })).toEqual(['n1', 'n2'])
    expect(await askedBy({ tags: { role: 'web' }, nodes: ['n0', 'n3'] })).toEqual(['n3'])
    expect(await askedBy({ tags: { other: '^$' } })).toHaveLength(4)
    expect(await askedBy({ nodes: ['nobody'] })).toEqual([])
  })

  it('lets a member answer later, but not too late, and once', async () => {
    const net = virtualNetwork()
    const [a, b] = (await clusterOf(net, 2)) as [HearsayNode, HearsayNode]
    const open: ReceivedQuery[] = []
    b.on('query', (query) => open.push(query))
    const running = a.query('up', '', { timeoutMs: 1000, nodes: ['n1'] })
    await net.advance(500)
    const [query] = open as [ReceivedQuery]
    expect(query).toMatchObject({ name: 'up', from: 'n0' })
    expect(query.remainingMs).toBeGreaterThan(400)
    expect(() => query.respond('x'.repeat(1000))).toThrow(/answer to query "up" takes 10\d\d bytes, the limit is 1024/)
    query.respond('at last')
    expect(() => query.respond('again')).toThrow(expect.objectContaining({ code: 'ERR_ANSWERED' }))
    expect((await net.settle(running.summary)).responded).toEqual(['n1'])
    a.query('up', '', { timeoutMs: 100 })
    await net.advance(200)
    expect(open[1]?.remainingMs).toBe(0)
    expect(() => open[1]?.respond()).toThrow(expect.objectContaining({ code: 'ERR_TOO_LATE' }))
  })

  it('ends when the loop is left, by its signal, or with the node', async () => {
    const net = virtualNetwork()
    const nodes = await clusterOf(net, 3)
    const abort = new AbortController()
    const [aborted, closed] = [nodes[0].query('up', '', { signal: abort.signal }), nodes[0].query('up')]
    for await (const _ of nodes[0].query('up')) break
    abort.abort()
    expect((await aborted.summary).acked).toEqual(['n0'])
    await nodes[0].close()
    expect((await closed.summary).silent).toEqual(['n1', 'n2'])
    expect(() => nodes[0].query('up')).toThrow(expect.objectContaining({ code: 'ERR_CLOSED' }))
  })

  it('refuses what cannot be asked, before anything is sent', async () => {
    const net = virtualNetwork()
    const node = await net.createNode()
    const cases: [name: string, payload: string, options: QueryOptions, code: string, says: RegExp][] = [
      [
        'up',
        '',
        { tags: { role: '(' } },
        'ERR_BAD_OPTION',
        /tags\.role: "\(" is no expression of RE2: .*missing closing/,
      ],
      [
        'up',
        'x'.repeat(1000),
        {},
        'ERR_TOO_LARGE',
        /query "up" takes 1\d\d\d bytes, the limit is 1024: send a reference/,
      ],
      ['up', '', { relay: 256 }, 'ERR_BAD_OPTION', /relay is 256/],
      ['up', '', { timeoutMs: 0 }, 'ERR_BAD_OPTION', /timeoutMs is 0/],
      ['up', '', { signal: AbortSignal.abort() }, 'ERR_ABORTED', /aborted before it began/],
      ['_serf_conflict', 'x', {}, 'ERR_BAD_OPTION', /Serf's own/],
    ]
    for (const [name, payload, options, code, says] of cases) {
      const refused = expect(() => node.query(name, payload, options))
      refused.toThrow(expect.objectContaining({ code, message: expect.stringMatching(says) }))
    }
    const bare = await net.createNode({ dialect: 'memberlist' })
    expect(() => bare.query('up')).toThrow(expect.objectContaining({ code: 'ERR_UNSUPPORTED' }))
  })

  it('gets more answers through a network that loses much if others hand them on', async () => {
    const heard = { direct: 0, relayed: 0 }
    for (let seed = 1; seed <= 10; seed++) {
      const net = virtualNetwork({ seed })
      const nodes = await clusterOf(net, 8)
      answering(nodes)
      const undo = net.addLoss(0.3)
      const direct = await net.settle(nodes[0].query('up', '', { ack: false }).summary)
      const relayed = await net.settle(nodes[0].query('up', '', { ack: false, relay: 4 }).summary)
      undo()
      heard.direct += direct.responded.length
      heard.relayed += relayed.responded.length
    }
    expect(heard.relayed).toBeGreaterThan(heard.direct)
    expect(heard.relayed).toBeGreaterThanOrEqual(78)
  })
})

describe('_serf_ping', () => {
  it('shows who can be reached, and ends with the last; applications do not see it', async () => {
    const net = virtualNetwork()
    const nodes = await clusterOf(net, 4)
    const seen: string[] = []
    for (const node of nodes) node.on('query', ({ name }) => seen.push(name))
    const before = net.now
    expect((await net.settle(nodes[1]?.query('_serf_ping').summary as RunningQuery['summary'])).acked).toHaveLength(4)
    expect(net.now - before).toBeLessThan(100)
    expect(seen).toEqual([])
  })
})
