import { randomInt, Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { catalog, type CatalogOptions, type ServiceInstance } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { CATALOG_PROTOCOL, CATALOG_TAGS, type CatalogMessage } from './protocol/protocol.ts'

async function cluster(size: number, options: CatalogOptions = {}) {
  const net = virtualNetwork()
  const start = (name: string, join = name === 'n0' ? 'n1' : 'n0') =>
    net.createNode({ name, join, plugins: [catalog(options)] })
  const nodes = [await net.createNode({ name: 'n0', plugins: [catalog(options)] })]
  for (let i = 1; i < size; i++) nodes.push(await start(`n${i}`))
  await net.until(() => nodes.every((node) => node.catalog.view.nodes().length === size))
  type Node = (typeof nodes)[number]
  return { net, start, nodes, a: nodes[0] as Node, b: nodes[1] as Node, c: nodes[2] as Node }
}

function summary(instances: readonly ServiceInstance[]): string {
  return instances.map(({ node, id, status }) => `${node.name}/${id} ${status}`).join(', ')
}

/** Records everything that a watch yields. */
function follow(watch: AsyncIterable<readonly ServiceInstance[]>): string[] {
  const seen: string[] = []
  void (async () => {
    for await (const instances of watch) seen.push(summary(instances))
  })()
  return seen
}

describe('the catalog', () => {
  it('shows a registration at once on its node, and on all others within a second', async () => {
    const { net, nodes, a } = await cluster(12)
    a.catalog.register({ name: 'Web', port: 80, tags: ['v1'], meta: { b: '2', a: '1' } })
    expect(await a.catalog.discover('web')).toMatchObject([{ id: 'Web', host: a.member('n0')?.host, port: 80 }])
    await net.advance(1000)
    for (const node of nodes) expect(await node.catalog.discover('web')).toMatchObject([{ meta: { a: '1', b: '2' } }])
    expect([a.catalog.deregister('Web'), a.catalog.deregister('Web')]).toEqual([true, false])
    await net.advance(1000)
    for (const node of nodes) expect([...node.catalog.view.services()]).toEqual([])
  })

  it.each([false, true])('lists a member that its seed suspects, from the start (strict: %s)', async (strict) => {
    const net = virtualNetwork({ strict })
    const [seed] = await net.createCluster(2, () => ({ plugins: [catalog()] as const }))
    const slow = await net.createNode({ name: 'slow', join: 'node-1', plugins: [catalog()] })
    slow.catalog.register({ name: 'db' })
    await net.advance(2000)
    net.pause(slow)
    await net.until(() => seed?.member('slow')?.status === 'suspect', 5000, 10)
    const next = await net.createNode({ join: 'node-1', plugins: [catalog()] })
    net.setTimeout(() => net.resume(slow), 500)
    expect(summary(await net.settle(next.catalog.discover('db')))).toBe('slow/db passing')
  })

  it('selects by tags and health, and sorts by round-trip time', async () => {
    const { net, a, b, c } = await cluster(3)
    net.addLatency(40, [a], [b])
    b.catalog.register({ name: 'web', tags: ['V2', 'eu'], checks: [{ id: 'disk', status: 'warning' }] })
    c.catalog.register({ name: 'web', tags: ['v2'] })
    c.catalog.register({ name: 'web', id: 'down' })
    c.catalog.setStatus('down', 'critical', 'no database')
    await net.advance(60_000)
    const discover = async (options = {}): Promise<string> => summary(await a.catalog.discover('web', options))
    expect(await discover()).toBe('n1/web warning, n2/web passing')
    expect(await discover({ passing: true })).toBe('n2/web passing')
    expect(await discover({ passing: false })).toBe('n1/web warning, n2/down critical, n2/web passing')
    expect(await discover({ tags: ['v2', 'EU'] })).toBe('n1/web warning')
    expect(await discover({ near: true })).toBe('n2/web passing, n1/web warning')
    expect(await discover({ near: 'n1' })).toBe('n1/web warning, n2/web passing')
    c.catalog.updateNode({ checks: [{ id: 'maintenance', status: 'critical' }] })
    await net.advance(1000)
    expect(await discover()).toBe('n1/web warning')
  })

  it('sends nothing for an unchanged registration, and only the change otherwise', async () => {
    const { net, a, b } = await cluster(2)
    const registerAll = (): void => {
      for (let i = 0; i < 500; i++)
        a.catalog.register({ name: 'web', id: `web-${i}`, meta: { pad: `${i}`.repeat(50) } })
    }
    registerAll()
    await net.advance(5000)
    const index = b.catalog.view.index
    const { bytesSent } = a.stats()
    registerAll()
    await net.advance(1000)
    expect(b.catalog.view.index).toBe(index)
    a.catalog.setStatus('web-7', 'critical')
    await net.advance(1000)
    expect(await b.catalog.discover('web')).toHaveLength(499)
    expect(a.stats().bytesSent - bytesSent).toBeLessThan(3000)
  })

  it('raises the index only of what has changed, including of what has disappeared', async () => {
    const { a } = await cluster(2)
    const { view } = a.catalog
    const resources = ['services', 'service:web', 'service:db', 'nodes', 'node:n0', 'node:n1', 'checks'] as const
    const changedBy = (action: () => unknown): string[] => {
      const before = resources.map((resource) => view.indexOf(resource))
      action()
      return resources.filter((resource, i) => view.indexOf(resource) > (before[i] as number))
    }
    a.catalog.register({ name: 'db' })
    expect(changedBy(() => a.catalog.register({ name: 'web' }))).toEqual(['services', 'service:web', 'node:n0'])
    expect(changedBy(() => a.catalog.register({ name: 'web', port: 1 }))).toEqual(['service:web', 'node:n0'])
    expect(changedBy(() => a.catalog.setStatus('web', 'warning'))).toEqual(['service:web', 'node:n0', 'checks'])
    expect(changedBy(() => a.catalog.deregister('web'))).toEqual(['services', 'service:web', 'node:n0', 'checks'])
    expect(changedBy(() => a.catalog.updateNode({ meta: { rack: 'a' } }))).toEqual(['service:db', 'nodes', 'node:n0'])
    expect(view.instances('db')).toBe(view.instances('db'))
  })

  it('keeps the instances of a suspect, turns them critical when it fails, and restores them when it returns', async () => {
    const { net, a, b } = await cluster(4)
    b.catalog.register({ name: 'web' })
    await net.advance(1000)
    const seen = follow(a.catalog.watch('web', { passing: false }))
    net.pause(b)
    await net.until(() => a.member('n1')?.status === 'suspect')
    expect(seen).toEqual(['n1/web passing'])
    await net.until(() => a.member('n1')?.status === 'failed')
    net.resume(b)
    await net.advance(10_000)
    expect(seen).toEqual(['n1/web passing', 'n1/web critical', 'n1/web passing'])
  })

  it('has no protection against mass failures: all instances turn critical, and go when their nodes are reaped', async () => {
    const { net, nodes, a } = await cluster(6)
    for (const node of nodes.slice(1)) node.catalog.register({ name: 'web' })
    await net.advance(1000)
    for (const node of nodes.slice(1)) net.crash(node)
    await net.until(() => a.stats().catalog.instances.critical === 5)
    await net.fastForward(25 * 3_600_000)
    await net.until(() => a.catalog.view.nodes().length === 1)
    expect(a.catalog.view.instances('web')).toEqual([])
  })

  it('removes the instances of a leaving node before the leave is over', async () => {
    const { net, a, b } = await cluster(3)
    b.catalog.register({ name: 'web' })
    await net.advance(1000)
    const leaving = b.leave()
    await net.advance(50)
    expect([b.isClosed, await a.catalog.discover('web', { passing: false })]).toEqual([false, []])
    expect(() => b.catalog.register({ name: 'web' })).toThrow(/leaving/)
    await net.settle(leaving)
    await net.until(() => a.catalog.view.node('n1') === undefined)
  })
})

describe('a restart', () => {
  async function restarting(how: 'announced' | 'crash') {
    const all = await cluster(3, { restartGraceMs: 20_000 })
    const { net, a, b } = all
    for (const id of ['kept', 'dropped']) b.catalog.register({ name: id })
    await net.advance(1000)
    const [kept = [], dropped = []] = ['kept', 'dropped'].map((name) =>
      follow(a.catalog.watch(name, { passing: false })),
    )
    if (how === 'crash') net.crash(b)
    else {
      b.catalog.announceRestart()
      await net.settle(b.leave())
    }
    return { ...all, kept, dropped }
  }

  it('wakes no watcher if it is announced, even if the services are registered late', async () => {
    const { net, a, b, kept, dropped } = await restarting('announced')
    await net.advance(5000)
    expect(a.stats().catalog.restarting).toEqual(['n1'])
    const successor = await net.restart(b)
    await net.advance(5000)
    successor.catalog.register({ name: 'kept' })
    await net.advance(15_000)
    expect([kept, dropped]).toEqual([['n1/kept passing'], ['n1/dropped passing', '']])
    expect(a.stats().catalog.restarting).toEqual([])
  })

  it('ends by itself if the node does not return', async () => {
    const { net, a, kept } = await restarting('announced')
    await net.advance(21_000)
    expect([kept, a.catalog.view.node('n1')]).toEqual([['n1/kept passing', ''], undefined])
  })

  it('wakes no watcher if it is faster than failure detection', async () => {
    const { net, b, kept } = await restarting('crash')
    const successor = await net.restart(b)
    await net.advance(3000)
    successor.catalog.register({ name: 'kept' })
    await net.advance(30_000)
    expect(kept).toEqual(['n1/kept passing'])
  })

  it('keeps the instances of a failed node critical until they are registered again', async () => {
    const { net, a, b, kept, dropped } = await restarting('crash')
    await net.until(() => a.member('n1')?.status === 'failed')
    const successor = await net.restart(b)
    await net.advance(5000)
    expect(await a.catalog.discover('kept')).toEqual([])
    successor.catalog.register({ name: 'kept' })
    await net.advance(20_000)
    expect([kept.at(-1), dropped.at(-1)]).toEqual(['n1/kept passing', ''])
    expect([kept.includes(''), dropped.lastIndexOf('n1/dropped passing')]).toEqual([false, 0])
  })

  it.each(['stays away', 'returns'])('ends on a node that was paused meanwhile, if the owner %s', async (fate) => {
    const { net, a, b, dropped } = await restarting('announced')
    if (fate === 'returns') await net.restart(b)
    await net.advance(2000)
    net.pause(a)
    await net.advance(3000)
    net.resume(a)
    await net.advance(25_000)
    expect([dropped.at(-1), a.stats().catalog.restarting]).toEqual(['', []])
  })

  it('does not make an instance healthier than its node was', async () => {
    const { net, a, b } = await cluster(3)
    b.catalog.register({ name: 'web' })
    b.catalog.updateNode({ checks: [{ id: 'maintenance', status: 'critical' }] })
    await net.advance(1000)
    const seen = follow(a.catalog.watch('web'))
    await net.restart(b)
    await net.advance(20_000)
    expect(seen).toEqual([''])
  })

  it('onto another address leaves an instance at its old one until it is registered again', async () => {
    const { net, start, a, b } = await restarting('announced')
    const hosts = (): string[] => a.catalog.view.instances('kept').map(({ host }) => host)
    const before = hosts()
    const successor = await start('n1')
    await net.advance(3000)
    expect([successor.address === b.address, hosts()]).toEqual([false, before])
    successor.catalog.register({ name: 'kept' })
    await net.advance(1000)
    expect(hosts()).toEqual([a.member('n1')?.host])
  })

  it('ends at the start of a final leave', async () => {
    const { net, b, dropped } = await restarting('announced')
    const successor = await net.restart(b)
    await net.advance(2000)
    const leaving = successor.leave()
    await net.advance(50)
    expect(dropped.at(-1)).toBe('')
    await net.settle(leaving)
  })

  it('in a loop does not keep an old instance listed for ever', async () => {
    const { net, b, dropped } = await restarting('crash')
    for (let [i, node] = [0, b]; i < 6; i++) {
      node = await net.restart(node)
      await net.advance(5000)
    }
    expect(dropped.at(-1)).toBe('')
  })
})

describe('a node that joins', () => {
  it('waits for its first copy, and reports a timeout instead of an empty result', async () => {
    const { net, start, a, b } = await cluster(2)
    b.catalog.register({ name: 'web' })
    const late = await start('late')
    const heal = net.partition([late], [a, b])
    const seen = follow(late.catalog.watch('web'))
    await expect(net.settle(late.catalog.discover('web'))).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    heal()
    expect(summary(await net.settle(late.catalog.discover('web', { timeoutMs: 50_000 })))).toBe('n1/web passing')
    await net.advance(1)
    expect(seen).toEqual(['n1/web passing'])
  })

  it('gets a catalog of more than ten times the message limit, while its owners restart in turn', async () => {
    const { net, start, nodes } = await cluster(3)
    const pad = 'x'.repeat(4000)
    const registerAll = (node: (typeof nodes)[number]): void => {
      for (let i = 0; i < 450; i++) node.catalog.register({ name: 'web', id: `web-${i}`, meta: { pad } })
    }
    for (const node of nodes) registerAll(node)
    await net.advance(2000)
    const late = await start('late')
    const counts: number[] = []
    void (async () => {
      for await (const { length } of late.catalog.watch('web')) counts.push(length)
    })()
    await net.settle(late.catalog.ready())
    for (const node of nodes.slice(1)) {
      node.catalog.announceRestart()
      await net.settle(node.leave())
      registerAll(await net.restart(node))
      await net.advance(3000)
    }
    await net.advance(20_000)
    expect(counts).toEqual([1350])
  })

  it('is not declared ready by a member that is still catching up itself', async () => {
    const { net, start, a, b } = await cluster(2)
    b.catalog.register({ name: 'web', meta: { pad: 'x'.repeat(4000) } })
    const alone = await net.createNode({ name: 'alone', plugins: [catalog()] })
    await net.advance(1000)
    await net.settle(alone.join(a.address))
    const heal = net.partition([alone], [a, b])
    const late = await start('late', 'alone')
    const healLate = net.partition([late], [a, b])
    const seen = follow(late.catalog.watch('web'))
    await net.advance(1500)
    heal()
    healLate()
    await net.advance(5000)
    expect(seen).toEqual(['n1/web passing'])
  })

  it('becomes ready although one member is reachable only by datagrams', async () => {
    const { net, start, a, b, c } = await cluster(3)
    c.catalog.register({ name: 'web', meta: { pad: 'x'.repeat(4000) } })
    net.drop('tcp', [c], undefined)
    net.drop('tcp', undefined, [c])
    b.catalog.register({ name: 'db' })
    await net.advance(1000)
    const late = await start('late', a.name)
    expect(summary(await net.settle(late.catalog.discover('db')))).toBe('n1/db passing')
  })

  it('is not declared ready by a member that has only just heard of an owner', async () => {
    const { net, start, a } = await cluster(2)
    const owner = await net.createNode({ name: 'owner', plugins: [catalog()] })
    owner.catalog.register({ name: 'web', meta: { pad: 'x'.repeat(4000) } })
    await net.settle(owner.join(a.address))
    const repairs = [net.drop('tcp', [owner], undefined), net.drop('tcp', undefined, [owner])]
    const seen = follow((await start('late', a.name)).catalog.watch('web'))
    await net.advance(8000)
    expect(seen).toEqual([])
    await net.advance(8000)
    expect(a.findings()).toContainEqual(
      expect.objectContaining({ message: expect.stringMatching(/services of owner/) }),
    )
    for (const repair of repairs) repair()
    await net.until(() => seen.at(-1) === 'owner/web passing', 60_000)
  })
})

describe('an external node', () => {
  const rds = { name: 'rds', address: 'db.example.com', services: [{ name: 'db' }, { name: 'db', id: 'replica' }] }

  it('stays healthy while any member that lists it is alive', async () => {
    const { net, a, b, c } = await cluster(4)
    for (const node of [b, c]) node.catalog.registerNode(rds)
    await net.advance(1000)
    const seen = follow(a.catalog.watch('db'))
    net.crash(b)
    await net.advance(30_000)
    c.catalog.registerNode({ ...rds, services: [{ name: 'db' }] })
    await net.advance(1000)
    net.crash(c)
    await net.advance(30_000)
    expect(seen).toEqual(['rds/db passing, rds/replica passing', 'rds/db passing', ''])
  })

  it('stays healthy when a failed member that listed it restarts', async () => {
    const { net, a, b, c } = await cluster(4)
    for (const node of [b, c]) node.catalog.registerNode(rds)
    await net.advance(1000)
    const seen = follow(a.catalog.watch('db'))
    net.crash(b)
    await net.until(() => a.member('n1')?.status === 'failed')
    await net.restart(b)
    await net.advance(20_000)
    expect(seen).toEqual(['rds/db passing, rds/replica passing'])
  })

  it('stays listed when its member starts to gossip it', async () => {
    const { a } = await cluster(2)
    a.catalog.registerNode(rds, { gossip: false })
    const counts: number[] = []
    a.catalog.view.subscribe(() => counts.push(a.catalog.view.instances('db').length))
    const { createIndex } = a.catalog.view.node('rds') ?? {}
    a.catalog.registerNode(rds)
    expect([a.catalog.view.node('rds')?.createIndex, counts]).toEqual([createIndex, [2]])
  })

  it('can be listed on one node only, and cannot replace a member', async () => {
    const { net, a, b } = await cluster(2)
    a.catalog.registerNode(rds, { gossip: false })
    a.catalog.registerNode({ ...rds, name: 'n1' })
    await net.advance(1000)
    expect([a, b].map(({ catalog: { view } }) => view.instances('db').length)).toEqual([2, 0])
    expect([a.catalog.deregisterNode('rds'), a.catalog.view.instances('db')]).toEqual([true, []])
  })
})

it('rejects entries over the limits without changing anything', async () => {
  const { a } = await cluster(2)
  const tags = (count: number): string[] => Array.from({ length: count }, () => 'x'.repeat(4000))
  expect(() => a.catalog.register({ name: 'web', tags: tags(17) })).toThrow(/"n0\/web" would take 68\d+ bytes/)
  const services = Array.from({ length: 280 }, (_, i) => ({ name: `s${i}`, tags: tags(16) }))
  expect(() => a.catalog.registerNode({ name: 'big', address: 'host', services })).toThrow(/limit is 16777216/)
  expect(a.stats().catalog).toMatchObject({ nodes: 2, services: 0 })
})

it('lists single changes exactly as a node that reads the whole table does', async () => {
  const { net, start, a, b, c } = await cluster(3)
  const rng = new Rng(1)
  const int = (bound: number): number => randomInt(() => rng.next(), bound)
  const service = (id: number) => ({ id: `i${id}`, name: `s${int(3)}`, tags: [`t${int(9)}`] })
  for (let step = 0; step < 150; step++) {
    const { catalog: owner } = int(2) === 0 ? b : c
    if (step % 50 === 25) {
      for (let id = 0; id < 600; id++) owner.register(service(id))
      for (let id = 0; id < 600; id++) owner.deregister(`i${id}`) // discards tombstones
    } else if (int(3) === 0) owner.registerNode({ name: 'rds', address: 'db', services: [service(int(3))] })
    else if (int(4) === 0) owner.deregister(`i${int(20)}`)
    else owner.register(service(int(20)))
    await net.advance(int(100))
  }
  await net.advance(2000)
  const late = await start('late')
  await net.settle(late.catalog.ready())
  const contents = ({ catalog: { view } }: typeof a): unknown => [
    [...view.services()],
    ['n1', 'n2', 'rds'].map((node) => view.instancesOn(node).map(({ id, name, tags }) => [id, name, tags])),
  ]
  for (const node of [a, b, c]) expect(contents(node)).toEqual(contents(late))
})

describe('a faulty member', () => {
  async function withFaultyMember() {
    const { net, a } = await cluster(1)
    const received: CatalogMessage[] = []
    let send = (_message: CatalogMessage): void => {}
    const setup = (context: PluginContext): object => {
      context.mount(CATALOG_PROTOCOL, (env, peers) => {
        send = (message) => context.run(() => env.send(peers.peerOf('n0') as PeerId, message, 'connection'))
        const onMessage = (_from: number, message: CatalogMessage): void => void received.push(message)
        return { eventTypes: [], start() {}, onTimer() {}, onEvent() {}, onMessage }
      })
      return {}
    }
    const faulty = await net.createNode({ join: 'n0', plugins: [{ name: 'faulty', setup }] })
    await net.advance(1000)
    const push = (owner: number, version: number, bytes: number): void => {
      const entries = [{ key: `k${version}`, version, value: new Uint8Array(bytes) }]
      send({ tag: CATALOG_TAGS.push, deltas: [{ owner, since: 0, version, latest: version, floor: 0, entries }] })
    }
    const pull = async (...owners: number[]): Promise<number[]> => {
      const cursors = owners.map((owner) => ({ owner, version: 0, floor: 0, latest: 0 }))
      send({ tag: CATALOG_TAGS.pull, cursors, isFirstSync: false })
      await net.advance(500)
      const deltas = received.splice(0).flatMap((message) => ('remaining' in message ? message.deltas : []))
      return deltas.map(({ latest }) => latest)
    }
    return {
      net,
      a,
      send: (message: CatalogMessage) => send(message),
      push,
      pull,
      own: Number.parseInt(faulty.instance, 16),
      other: Number.parseInt(a.instance, 16),
    }
  }

  it.each([
    ['a whole table', 2 ** 31],
    ['the first chunk of a table', 1],
  ])('cannot freeze another member’s entries with %s of a far version', async (_, version) => {
    const { net, a, send } = await withFaultyMember()
    const b = await net.createNode({ join: 'n0', plugins: [catalog()] })
    await net.advance(1000)
    const owner = Number.parseInt(b.instance, 16)
    for (const latest of [2 ** 52, 2 ** 31])
      send({ tag: CATALOG_TAGS.push, deltas: [{ owner, since: 0, version, latest, floor: latest, entries: [] }] })
    await net.advance(100)
    b.catalog.register({ name: 'web' })
    await net.until(() => a.catalog.view.instances('web').length === 1)
  })

  it('cannot exceed the size limits with deltas that start at version 0', async () => {
    const { push, pull, own } = await withFaultyMember()
    for (let version = 1; version <= 5; version++) push(7, version, 60_000)
    push(own, 1, 100_000)
    expect(await pull(own, 7)).toEqual([2])
  })

  it('gets a table once, however often its pull names it', async () => {
    const { pull, other } = await withFaultyMember()
    expect(await pull(other, other, other)).toHaveLength(1)
  })
})

// regression: heavy-member-catalog
it('limits the weight of a member’s entries, including those from before its restarts', async () => {
  const { net, a, b } = await cluster(2, { restartGraceMs: 600_000 })
  const tags = Array<string>(7500).fill('')
  for (let i = 0; i < 24; i++) b.catalog.register({ name: 'old', id: `old${i}`, tags })
  await net.until(() => a.catalog.view.instances('old').length === 24)
  const next = await net.restart(b, { join: 'n0' })
  for (let i = 0; i < 24; i++) next.catalog.register({ name: 'new', id: `new${i}`, tags })
  await net.until(() => a.catalog.view.instances('new').length === 24)
  expect(a.catalog.view.instances('old').length).toBe(2)
  expect(() => next.catalog.register({ name: 'more', tags })).toThrow('limit is 750000')
  next.catalog.register({ name: 'text', tags: Array<string>(10).fill('",[{'.repeat(1000)) })
})
