import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { GCounter } from '../../index.ts'
import { VirtualHost } from '../../testing/virtual-host.ts'
import type { Plugin } from '../plugin.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

/** The default pause tolerance and one probe interval. */
const GRACE_MS = 5000

const aliveCount = (node: DataNode): number => node.members().filter(({ status }) => status === 'alive').length

function watch(node: DataNode): { isReady: boolean; readonly warnings: string[] } {
  const seen = { isReady: false, warnings: [] as string[] }
  node.ready({ timeoutMs: Infinity }).then(
    () => (seen.isReady = true),
    () => {},
  )
  node.on('warning', ({ code, message }) => seen.warnings.push(`${code}: ${message}`))
  return seen
}

/** Creates a machine on which no node runs. If it is on, it refuses connections. */
async function createIdleMachine(net: DataNetwork, name: string, isOn: boolean): Promise<DataNode> {
  const node = await net.createNode({ name })
  if (isOn) net.crash(node)
  else net.cutPower(node)
  return node
}

describe('a first node', () => {
  // regression: ready-never-alone
  it('is ready after the grace period if it is its own only seed, and so are its stores and CRDTs', async () => {
    const net = dataNetwork()
    const node = await net.createNode({ name: 'only', join: 'only' })
    const seen = watch(node)
    const replicas = [(await node.store('flags')).ready(), node.crdt('hits', GCounter).ready()]
    await net.settle(node.ready())
    expect(net.now).toBeCloseTo(GRACE_MS, -1)
    await net.settle(Promise.all(replicas), 3000)
    await net.advance(120_000)
    expect(seen.warnings).toEqual([])
  })

  it('is ready, and says why, if its other seeds refuse connections or do not exist yet', async () => {
    const net = dataNetwork()
    const b = await createIdleMachine(net, 'b', true)
    const a = await net.createNode({ name: 'a', join: ['a', 'b', 'c'] })
    const seen = watch(a)
    await net.settle(a.ready(), GRACE_MS + 100)
    await net.advance(5000)
    expect(seen.warnings.at(-1)).toMatch(
      `ERR_NO_SEED: no seed could be joined: ${b.address} (connect ECONNREFUSED), c:`,
    )
  })

  it('has no quorum by being ready', async () => {
    const net = dataNetwork()
    const partition = { expected: 3, policy: 'read-only-minority' } as const
    const node = await net.createNode({ name: 'a', join: ['a', 'b', 'c'], partition })
    await net.settle(node.ready())
    await net.advance(120_000)
    expect([node.partition?.view.quorumStatus, node.partition?.mayWrite]).toEqual(['forming', false])
  })

  it('does not start a cluster while another seed is behind a partition, if it needs a quorum', async () => {
    const net = dataNetwork()
    const b = await net.createNode({ name: 'b' })
    const a = await net.createNode({ name: 'a', join: ['a', 'b'], partition: { expected: 2 } })
    const heal = net.partition([a], [b])
    const seen = watch(a)
    await net.advance(300_000)
    expect(seen.isReady).toBe(false)
    expect(seen.warnings[0]).toMatch(/^ERR_NO_SEED: .*check that a seed is running/)
    heal()
    await net.settle(a.ready())
    expect(aliveCount(a)).toBe(2)
  })

  it.for([
    { cause: 'a slow name server', lookupMs: 6000, blockMs: 0, warnings: 1 },
    { cause: 'its own blocked event loop', lookupMs: 5500, blockMs: 6000, warnings: 0 },
  ])('gives $warnings warnings about DNS for $cause', async ({ lookupMs, blockMs, warnings }) => {
    const net = dataNetwork()
    const resolve = vi.spyOn(VirtualHost.prototype, 'resolve').mockImplementation(function (this: VirtualHost) {
      return new Promise((done) => this.schedule(lookupMs, () => done([this.network.self])))
    })
    onTestFinished(() => resolve.mockRestore())
    const node = await net.createNode({ join: 'seed' })
    const seen = watch(node)
    await net.advance(10)
    net.block(node, blockMs)
    await net.advance(7000)
    expect(seen.warnings.filter((warning) => warning.includes('DNS'))).toHaveLength(warnings)
  })

  it('does not blame DNS if it is slow to list the processes of its data directory', async () => {
    const net = dataNetwork()
    const track = vi.spyOn(VirtualHost.prototype, 'track').mockImplementation((work) => work) // lets virtual time pass
    onTestFinished(() => track.mockRestore())
    const slowDisk: Plugin = {
      name: 'slow-disk',
      setup({ host, membership }) {
        membership.addSeeds({ text: '/data', find: () => new Promise((done) => host.schedule(6000, () => done([]))) })
        return {}
      },
    }
    const seen = watch(await net.createNode({ plugins: [slowDisk] }))
    await net.advance(7000)
    expect(seen.warnings.filter((warning) => warning.startsWith('ERR_DISCOVERY'))).toEqual([])
  })

  it('does not start a cluster if it is not one of its seeds', async () => {
    const net = dataNetwork()
    await createIdleMachine(net, 'seed', true)
    const seen = watch(await net.createNode({ join: ['seed', 'misspelled'] }))
    await net.advance(300_000)
    expect(seen.isReady).toBe(false)
    expect(new Set(seen.warnings.map((warning) => warning.split(':')[0]))).toEqual(
      new Set(['ERR_DISCOVERY', 'ERR_NO_SEED']),
    )
  })

  it.each([
    [new Uint8Array(16), new Uint8Array(16).fill(1), 'the peer probably has a different key'],
    [new Uint8Array(16), undefined, 'the peer has a key, but this node has none'],
    [undefined, new Uint8Array(16), 'this node has a key, but the peer has none'],
  ])('names the key as the reason why it cannot join (%#)', async (seedKey, key, reason) => {
    const net = dataNetwork()
    await net.createNode({ name: 'seed', key: seedKey })
    const seen = watch(await net.createNode({ join: 'seed', key }))
    await net.advance(5000)
    expect(seen.warnings.find((warning) => warning.startsWith('ERR_NO_SEED'))).toContain(reason)
  })

  it('does not start a cluster if another seed has a different key', async () => {
    const net = dataNetwork()
    const b = await net.createNode({ name: 'b', key: new Uint8Array(16) })
    const seen = watch(await net.createNode({ name: 'a', join: ['a', 'b'], key: new Uint8Array(16).fill(1) }))
    await net.advance(60_000)
    net.crash(b)
    await net.advance(60_000)
    expect(seen.isReady).toBe(false)
  })

  it('finds its cluster before it is ready, when the only seed restarts', async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const net = dataNetwork({ seed })
      const [first] = await net.createCluster(3, (i) => ({ name: `n${i}`, join: 'n0' }))
      await net.advance(40_000)
      net.crash(first as DataNode)
      const restarted = await net.restart(first as DataNode)
      await net.settle(restarted.ready())
      expect(aliveCount(restarted), `seed ${seed}`).toBe(3)
    }
  })
})

describe('replicas with the same seeds', () => {
  it('all become ready and form one cluster, whenever each starts', async () => {
    const names = ['a', 'b', 'c', 'd', 'e']
    for (const spacingMs of [0, 1, 300, 1999, 5000]) {
      const net = dataNetwork({ seed: spacingMs + 1, loss: 0.05 })
      for (const name of names) {
        await net.createNode({ name, join: names })
        if (spacingMs > 0) await net.advance(spacingMs)
      }
      await net.settle(Promise.all(net.nodes.map((node) => node.ready())), GRACE_MS + 500)
      await net.until(() => net.nodes.every((node) => aliveCount(node) === 5), 1500)
    }
  })

  it('merge within seconds if they formed two clusters at first', async () => {
    const net = dataNetwork()
    await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b', join: ['a', 'c'] })
    await net.advance(1000)
    await net.createNode({ name: 'c' })
    await net.createNode({ name: 'd', join: 'c' })
    await net.until(() => aliveCount(b) === 4, 4000)
  })
})

describe('a seed that does not respond', () => {
  it('does not delay the seeds that do', async () => {
    const net = dataNetwork()
    await createIdleMachine(net, 'off', false)
    await net.createNode({ name: 'a' })
    const b = await net.createNode({ join: ['off', 'a'] })
    await net.settle(Promise.all([b.ready(), b.seedsTried]), 100)
  })

  it('does not delay the retries of a seed that starts later', async () => {
    const net = dataNetwork()
    await createIdleMachine(net, 'off', false)
    const a = await createIdleMachine(net, 'a', true)
    const b = await net.createNode({ join: ['off', 'a'] })
    await net.advance(1000)
    await net.restart(a)
    await net.until(() => aliveCount(b) === 2, 1000)
  })

  it('does not delay a node that a ready member joins', async () => {
    const net = dataNetwork()
    await createIdleMachine(net, 'off', false)
    const a = await net.createNode({ name: 'a', join: 'off' })
    void (await net.createNode()).join(a.address)
    await net.settle(a.ready(), 600)
  })
})

describe('new nodes that find only each other', () => {
  it.each([
    ['a chain', [['old'], ['n0'], ['n1'], ['n2']]],
    ['mostly silent seeds', Array.from({ length: 3 }, (_, i) => ['old', 'older', i === 0 ? 'n1' : 'n0'])],
    ['a cycle', [['old', 'older', 'n2'], ['n0'], ['n1']]],
  ])('are not ready, say why, and are all ready as soon as one reaches the cluster: %s', async (_, seeds) => {
    const net = dataNetwork()
    const old = await net.createCluster(2, (i) => ({ name: i === 0 ? 'old' : 'older' }))
    const nodes: DataNode[] = []
    for (const [i, join] of seeds.entries()) nodes.push(await net.createNode({ name: `n${i}`, join }))
    const heal = net.partition(old, nodes)
    const seen = nodes.map(watch)
    await net.advance(90_000)
    expect(nodes.map(aliveCount)).toEqual(nodes.map(() => nodes.length))
    expect(seen.filter(({ isReady }) => isReady)).toEqual([])
    for (const node of nodes) expect(node.findings()).toMatchObject([{ code: 'ERR_NO_SEED' }])
    heal()
    await net.until(() => seen.some(({ isReady }) => isReady), 3000)
    await net.settle(Promise.all(nodes.map((node) => node.ready())), 100)
    for (const node of nodes) expect([node.member('old')?.status, node.findings()]).toEqual(['alive', []])
  })

  it.each([2, 3, 8])('start a cluster within seconds if %i of them list all the others', async (size) => {
    const net = dataNetwork()
    const names = Array.from({ length: size }, (_, i) => `n${i}`)
    const starting = names.map((name) => net.createNode({ name, join: names.filter((other) => other !== name) }))
    await net.settle(Promise.all((await Promise.all(starting)).map((node) => node.ready())))
    expect(net.now).toBeLessThan(GRACE_MS + 3000)
  })

  it.each([2, 3, 12])('start a cluster if %i of them have only each other as seeds', async (size) => {
    const net = dataNetwork()
    for (let i = 0; i < size; i++) await net.createNode({ name: `n${i}`, join: `n${(i + 1) % size}` })
    await net.settle(Promise.all(net.nodes.map((node) => node.ready())), size < 4 ? GRACE_MS + 3000 : 20_000)
  })

  it('start a cluster without a storm of exchanges if each lists all the others', async () => {
    const net = dataNetwork()
    const names = Array.from({ length: 20 }, (_, i) => `n${i}`)
    for (const name of names) await net.createNode({ name, join: names.filter((other) => other !== name) })
    const received = (): number =>
      net.nodes.flatMap((node) => Object.values(node.stats().messagesReceived.stream ?? {})).reduce((a, b) => a + b, 0)
    const watched = net.nodes.map(watch)
    const areReady = (): boolean => watched.every(({ isReady }) => isReady)
    const perSecond: number[] = []
    while (!areReady() && net.now < 20_000) {
      const before = received()
      await net.advance(1000)
      perSecond.push((received() - before) / names.length)
    }
    expect(areReady()).toBe(true)
    expect(Math.max(...perSecond)).toBeLessThan(8 * names.length)
    await net.advance(10_000)
    const intents = net.nodes.map((node) => node.stats().messagesReceived.datagram?.['serf_join_intent'] ?? 0)
    expect(Math.max(...intents)).toBeLessThan(50 * names.length)
  })

  it('start the cluster again without one seed, if most seeds return with a snapshot', async () => {
    const net = dataNetwork()
    const nodes = await net.createCluster(3, (i) => ({ name: `n${i}`, join: ['n0', 'n1', 'n2'], snapshot: 'snapshot' }))
    await net.advance(5000)
    for (const node of nodes) net.crash(node)
    net.cutPower(await net.restart(nodes[2] as DataNode))
    const first = watch(await net.restart(nodes[0] as DataNode))
    await net.advance(30_000)
    expect(first.isReady).toBe(false)
    await net.restart(nodes[1] as DataNode)
    await net.until(() => first.isReady, 15_000)
  })
})

it('a node without seeds tries all members of its snapshot before it is ready alone', async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const net = dataNetwork({ seed })
    const [first, survivor, ...others] = await net.createCluster(12, (i) => ({
      join: [],
      ...(i === 0 && { snapshot: 'snapshot' }),
    }))
    await net.advance(2000)
    for (const node of [first, ...others]) net.crash(node as DataNode)
    const restarted = await net.restart(first as DataNode)
    await net.settle(restarted.ready())
    expect(restarted.member(survivor?.name ?? '')?.status).toBe('alive')
  }
})

it('does not report a seed as refusing if it started while another seed was timing out', async () => {
  const net = dataNetwork()
  const late = await createIdleMachine(net, 'late', true)
  await createIdleMachine(net, 'off', false)
  const node = await net.createNode({ name: 'first', join: ['first', 'late', 'off'] })
  const { warnings } = watch(node)
  await net.advance(2000)
  await net.restart(late, { join: ['first', 'late', 'off'] })
  await net.advance(60_000)
  expect(warnings.join()).toContain('ERR_NO_SEED')
  expect(warnings.join()).not.toContain('ECONNREFUSED')
})
