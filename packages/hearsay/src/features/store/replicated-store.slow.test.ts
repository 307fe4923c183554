import { runInNewContext } from 'node:vm'
import type { NodeWarning } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { SlowStorage } from '../../../../../test/support/slow-storage.ts'
import { createJoinedCluster } from '../../../../../test/support/virtual-cluster.ts'
import { GCounter } from '../../index.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { writeChecksum } from '../../core/record-checksum.ts'
import { MemoryStorage } from './protocol/replica/storage.ts'
import type { ReplicatedStore } from './replicated-store.ts'
import type { OpenStoreOptions, StoredChange, StoreInfo } from './store-api.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

type Pair = [DataNode, DataNode]

function openAll(nodes: readonly DataNode[], options?: OpenStoreOptions): Promise<ReplicatedStore[]> {
  return Promise.all(nodes.map((node) => node.store('inventory', options)))
}

function everywhere(stores: readonly ReplicatedStore[], key: string): (string | undefined)[] {
  return stores.map((store) => store.get(key)?.text)
}

describe('ReplicatedStore', () => {
  it('converges on all nodes and syncs to a late joiner', async () => {
    const net = dataNetwork({ seed: 3, loss: 0.05 })
    const nodes = await createJoinedCluster(net, 5)
    const stores = await openAll(nodes)
    await Promise.all(stores.map((store, i) => store.set(`key-${i}`, `value ${i}`)))
    expect(await net.until(() => new Set(stores.map(({ digest }) => digest)).size === 1)).toBeLessThan(10_000)
    expect(everywhere(stores, 'key-3')).toEqual(stores.map(() => 'value 3'))
    const late = await (await net.createNode({ name: 'late', join: 'n0' })).store('inventory')
    expect([late.size, late.syncedAt]).toEqual([0, undefined])
    await net.settle(late.ready())
    expect([late.size, late.get('key-4')?.text]).toEqual([5, 'value 4'])
    expect(late.get('key-4')?.syncedAt).toBeGreaterThan(0)
    expect([...late.entries('key-')].map(([key]) => key)).toEqual([0, 1, 2, 3, 4].map((i) => `key-${i}`))
  })

  it('replicates only to nodes that have the same store open', async () => {
    const net = dataNetwork()
    const nodes = await createJoinedCluster(net, 4)
    const [a, b, c, d] = nodes as [DataNode, DataNode, DataNode, DataNode]
    const [one, two, other] = await Promise.all([a.store('x'), b.store('x'), c.store('y')])
    await one.set('key', 'of x')
    await other.set('key', 'of y')
    await net.advance(10_000)
    expect([two.get('key')?.text, other.get('key')?.text]).toEqual(['of x', 'of y'])
    expect([a, b, c, d].map((node) => node.stores().map(({ name, peers }) => [name, ...peers]))).toEqual([
      [['x', 'n1']],
      [['x', 'n0']],
      [['y']],
      [],
    ])
    await net.settle(two.close())
    await net.advance(5000)
    expect(a.stores()[0]?.peers).toEqual([])
  })

  it('accepts a Uint8Array from another realm', async () => {
    const node = await dataNetwork().createNode()
    const store = await node.store('x')
    await store.set('key', runInNewContext('Uint8Array.of(1, 2)') as Uint8Array)
    expect(store.get('key')?.value).toEqual(Uint8Array.of(1, 2))
  })

  it('replicates values much larger than a packet, and large batches', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const one = await a.store('x')
    const large = new Uint8Array(1_000_000).fill(7)
    await one.set('large', large)
    await one.batch(Array.from({ length: 3000 }, (_, i) => ({ key: `key-${i}`, value: `${i}`.repeat(50) })))
    const two = await b.store('x')
    await net.settle(two.ready())
    expect(two.digest).toBe(one.digest)
    expect(Buffer.compare(two.get('large')?.value ?? new Uint8Array(0), large)).toBe(0)
    expect(b.stores()).toMatchObject([{ size: 3001, comparison: { with: 'n0', missingRemotely: 0 } }])
  })

  it('syncs a large backlog over a slow link with little overhead', { timeout: 60_000 }, async () => {
    const net = dataNetwork({ latency: { kind: 'uniform', minMs: 200, maxMs: 210 } })
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const one = await a.store('x')
    await one.batch(Array.from({ length: 8000 }, (_, i) => ({ key: `key-${i}`, value: `${i}`.padEnd(200) })))
    const two = await b.store('x')
    await net.until(() => two.digest === one.digest, 60_000)
    const { records, bytes, movedBytes } = (b.stores()[0] as StoreInfo).fetched
    expect(records).toBe(8000)
    expect(bytes).toBeGreaterThan(8000 * 200)
    expect(movedBytes / bytes).toBeLessThan(2)
  })

  it('reports changes from now or from a version, coalesced per key', async () => {
    const net = dataNetwork()
    const [one, two] = (await openAll(await createJoinedCluster(net, 2))) as [ReplicatedStore, ReplicatedStore]
    await one.set('a/1', 'old')
    const watch = one.watch('a/')
    const next = watch.next()
    await two.set('b', 'elsewhere')
    await two.set('a/2', 'first')
    expect(await net.settle(next)).toMatchObject({ value: { key: 'a/2', entry: { text: 'first' } } })
    const { version } = (await next).value as StoredChange
    for (const value of ['second', 'third']) await one.set('a/2', value)
    await one.delete('a/1')
    const seen = [await watch.next(), await watch.next()].map(({ value }) => value as StoredChange)
    expect(seen.map(({ key, entry }) => [key, entry?.text])).toEqual([
      ['a/2', 'third'],
      ['a/1', undefined],
    ])
    const again = one.watch('a/', { since: version })
    expect([(await again.next()).value, (await again.next()).value]).toMatchObject([{ key: 'a/2' }, { key: 'a/1' }])
    const everything = one.watch('', { since: 0 })
    const waiting = [everything.next(), everything.next(), everything.next(), everything.next()]
    await net.settle(one.close())
    expect((await Promise.all(waiting)).map(({ done }) => done)).toEqual([false, false, false, true])
  })

  it.each(['before', 'after'])('does not count a node that has begun to leave, with a store from %s', async (when) => {
    const net = dataNetwork()
    const slow = { name: 'slow', setup: (context: PluginContext) => (context.hook('leave', () => net.sleep(2000)), {}) }
    const a = await net.createNode()
    const b = await net.createNode({ join: a.name, plugins: [slow] })
    const one = await a.store('x')
    if (when === 'before') await b.store('x')
    await net.advance(10_000)
    void b.leave()
    if (when === 'after') await net.settle(b.store('x'))
    await net.advance(100)
    const writing = one.set('key', 'value', { replicas: 2, timeoutMs: 1000 })
    await expect(net.settle(writing)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
  })

  it('waits until the write is durable on the requested number of replicas', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const disk = new SlowStorage()
    const [one] = [await a.store('x'), await b.store('x', { durable: disk })]
    const done: string[] = []
    const writing = Promise.all([
      one.set('here', '1').then(() => done.push('here')),
      one.set('there', '2', { replicas: 2 }).then(() => done.push('there')),
    ])
    await net.advance(5000)
    expect(done).toEqual(['here'])
    const flushes = setInterval(() => disk.flush())
    await net.settle(writing)
    expect(done).toEqual(['here', 'there'])
    clearInterval(flushes)
    const stop = new AbortController()
    const alone = one.delete('there', { replicas: 3, signal: stop.signal })
    stop.abort()
    await expect(alone).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    expect(one.get('there')).toBeUndefined()
    const tooMany = net.settle(one.session().set('x', 'y', { replicas: 3, timeoutMs: 2000 }), 2001)
    await expect(tooMany).rejects.toThrow('did not reach 3 replicas within 2000 ms (1 other nodes')
    await expect(one.set('x', 'y', { replicas: 0 })).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })

  it('acknowledges and replicates a write only after it is durable', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const disk = new SlowStorage()
    const one = await a.store('x', { durable: disk })
    const two = await b.store('x')
    let isDurable = false
    const write = async (): Promise<void> => {
      await one.set('key', 'value')
      isDurable = true
    }
    const writing = write()
    await net.advance(5000)
    expect([one.get('key')?.text, two.get('key'), isDurable]).toEqual(['value', undefined, false])
    disk.flush()
    await writing
    await net.advance(100)
    expect(two.get('key')?.text).toBe('value')
    const last = one.set('key', 'last')
    disk.flush()
    await net.settle(one.close({ timeoutMs: 1000 }))
    await last
    await net.advance(100)
    expect([disk.isClosed, two.get('key')?.text]).toEqual([true, 'last'])
    const reopened = await a.store('x', { durable: disk })
    expect(reopened.get('key')?.text).toBe('last')
  })

  it('rejects pending and new writes after a storage failure', async () => {
    const net = dataNetwork()
    const node = await net.createNode()
    const store = await node.store('x', { durable: '/x' })
    net.disk(node).fill()
    await expect(net.settle(store.set('key', 'value'))).rejects.toMatchObject({ code: 'ERR_FILE' })
    await expect(store.set('key', 'again')).rejects.toThrow('store "x" cannot be written')
  })

  it('does not hold up its peers after a storage failure, and still receives their writes', async () => {
    const net = dataNetwork()
    const nodes = await net.createCluster(3, { partition: { expected: 3 } })
    const [a, b, c] = nodes as [DataNode, DataNode, DataNode]
    await net.until(() => nodes.every(({ partition }) => partition?.view.quorumStatus === 'majority'))
    const failed = await a.store('x', { durable: '/x' })
    await net.settle(failed.ready())
    net.disk(a).fill()
    await expect(net.settle(failed.set('key', 'value'))).rejects.toMatchObject({ code: 'ERR_FILE' })
    const one = await b.store('x')
    const two = await c.store('x')
    await net.settle(Promise.all([one.ready(), two.ready()]), 10_000)
    await one.set('pushed', 'value')
    await net.until(() => failed.get('pushed') !== undefined, 1000)
    await expect(failed.ready()).rejects.toMatchObject({ code: 'ERR_FILE' })
    const outcomes: boolean[] = []
    b.on('healed', ({ isComplete }) => outcomes.push(isComplete))
    net.setTimeout(net.partition([a, b], [c]), 20_000)
    await net.until(() => outcomes.length > 0, 120_000)
    expect(outcomes).toEqual([true])
  })

  it('keeps concurrent values under the policy "all" until a write replaces them', async () => {
    const net = dataNetwork()
    const nodes = (await createJoinedCluster(net, 2)) as Pair
    const [one, two] = (await openAll(nodes, { conflicts: { 'carts/': 'all' } })) as [ReplicatedStore, ReplicatedStore]
    const heal = net.partition([nodes[0]], [nodes[1]])
    await Promise.all([one.set('carts/7', 'tea'), two.set('carts/7', 'milk')])
    heal()
    await net.until(() => one.digest === two.digest)
    const cart = two.get('carts/7')
    const texts = cart?.values.map((value) => Buffer.from(value).toString()).sort()
    expect(texts).toEqual(['milk', 'tea'])
    await two.set('carts/7', 'tea, milk', { seen: cart?.seen ?? [] })
    await net.advance(1000)
    expect(one.get('carts/7')?.values).toHaveLength(1)
  })
})

/** Returns two replicas that sync only on an explicit `compare`. */
async function quietPair(net: DataNetwork): Promise<readonly [Pair, ReplicatedStore, ReplicatedStore]> {
  const nodes = (await createJoinedCluster(net, 2)) as Pair
  const [one, two] = (await openAll(nodes, { periodMs: 86_400_000, fanout: 0 })) as [ReplicatedStore, ReplicatedStore]
  await net.settle(Promise.all([one.ready(), two.ready()]))
  await net.advance(5000)
  return [nodes, one, two]
}

describe('ReplicatedStore.compare', () => {
  it('lists the keys that differed and fetches the missing records', async () => {
    const net = dataNetwork()
    const [[a], one, two] = await quietPair(net)
    for (const key of ['both', 'here']) await one.set(key, '1')
    await net.advance(10)
    await two.set('both', '2')
    await two.delete('there')
    const [local, remote] = [one, two].map((store) => ({ writtenAt: store.get('both')?.writtenAt, isDeletion: false }))
    const difference = await net.settle(one.compare('n1'))
    expect(difference).toMatchObject({ with: 'n1', missingLocally: 2, missingRemotely: 2 })
    expect(difference.keys).toEqual([
      { key: 'both', local, remote },
      { key: 'here', local: { writtenAt: expect.any(Number) as number, isDeletion: false }, remote: undefined },
      { key: 'there', local: undefined, remote: { writtenAt: expect.any(Number) as number, isDeletion: true } },
    ])
    expect(one.get('both')?.text).toBe('2')
    expect(a.stores()[0]?.divergent).toEqual([{ ...a.stores()[0]?.comparison, since: difference.at }])
    await net.advance(10)
    expect(await net.settle(one.compare('n1'))).toMatchObject({ missingRemotely: 1, keys: [{ key: 'here' }] })
    expect(a.stores()[0]?.divergent).toMatchObject([{ missingRemotely: 1, since: difference.at }])
    const answers = await net.settle(Promise.all([two.compare('n0'), two.compare('n0'), one.compare('n1')]))
    expect(answers.map(({ keys }) => keys.length)).toEqual([1, 0, expect.any(Number)])
    expect(await net.settle(one.compare('n1'))).toMatchObject({ missingLocally: 0, missingRemotely: 0, keys: [] })
    expect([one.digest, a.stores()[0]?.divergent]).toEqual([two.digest, []])
  })

  it('rejects if the member is unknown or does not respond', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const store = await a.store('x')
    for (const member of ['unknown', 'n0'])
      await expect(store.compare(member)).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
    const asking = expect(store.compare('n1')).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
    await net.advance(5000)
    await asking
    await b.store('x')
    expect(await net.settle(store.compare('n1'))).toMatchObject({ with: 'n1', keys: [] })
  })
})

describe('StoreSession', () => {
  it('resumes on another node once that node has caught up', async () => {
    const net = dataNetwork()
    const [, one, two] = await quietPair(net)
    const session = one.session()
    await session.set('question', 'why?')
    await session.delete('doubt')
    const schedule = two.session(session.token)
    expect(() => schedule.get('question')).toThrow('this node is missing')
    await expect(schedule.set('answer', 'because')).rejects.toMatchObject({ code: 'ERR_NOT_CAUGHT_UP' })
    await expect(schedule.ready({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    const waiting = schedule.ready()
    await net.settle(two.compare('n0'))
    await waiting
    expect([schedule.get('question')?.text, schedule.get('doubt')]).toEqual(['why?', undefined])
    await schedule.batch([{ key: 'answer', value: 'because' }])
    expect(schedule.entries().map(([key, { text }]) => [key, text])).toEqual([
      ['answer', 'because'],
      ['question', 'why?'],
    ])
  })

  it('rejects an invalid token and closes with its store', async () => {
    const store = await dataNetwork()
      .createNode()
      .then((node) => node.store('x'))
    const session = store.session()
    for (const token of ['', 'nonsense', `${session.token}AA`])
      expect(() => store.session(token)).toThrow('invalid session token')
    await store.close({ signal: AbortSignal.abort() })
    expect(() => session.get('a')).toThrow('store "x" is closed')
    await expect(session.set('a', '1')).rejects.toMatchObject({ code: 'ERR_CLOSED' })
  })
})

describe('the read-only-minority policy', () => {
  it('accepts writes only on the majority side', async () => {
    const net = dataNetwork()
    const nodes: DataNode[] = []
    for (const name of ['a', 'b', 'c']) {
      nodes.push(await net.createNode({ name, join: name === 'a' ? [] : 'a', partition: { expected: 3 } }))
    }
    const [one, , three] = (await openAll(nodes, { policy: 'read-only-minority' })) as [
      ReplicatedStore,
      ReplicatedStore,
      ReplicatedStore,
    ]
    await expect(one.set('x', '0')).rejects.toMatchObject({ code: 'ERR_NO_QUORUM' })
    await net.advance(20_000)
    await one.set('x', '1')
    const heal = net.partition(nodes.slice(0, 1), nodes.slice(1))
    await net.advance(20_000)
    await expect(one.set('x', '2')).rejects.toThrow('quorum status: minority, missing: b, c')
    expect(one.get('x')?.text).toBe('1')
    await three.set('x', '3')
    heal()
    await net.advance(60_000)
    expect(one.get('x')?.text).toBe('3')
    await one.set('x', '4')
  })

  it('requires partition detection', async () => {
    const node = await dataNetwork().createNode()
    await expect(node.store('x', { policy: 'read-only-minority' })).rejects.toThrow('set the node option "partition"')
  })
})

describe('store errors', () => {
  it('rejects invalid writes and options with a code, and writes nothing', async () => {
    const node = await dataNetwork().createNode()
    const store = await node.store('x', { maxValueBytes: 3, maxKeys: 1 })
    const invalid: readonly (readonly [Promise<void>, string])[] = [
      [store.set('', 'v'), 'ERR_BAD_KEY'],
      [store.set('a', 'long'), 'ERR_TOO_LARGE'],
      [store.set('a', 'v', { ttlMs: 0 }), 'ERR_BAD_OPTION'],
      [store.set('a', { stock: 3 } as unknown as string), 'ERR_BAD_OPTION'],
      [store.batch(['a', 'b'].map((key) => ({ key, value: 'v' }))), 'ERR_STORE_FULL'],
    ]
    for (const [writing, code] of invalid) await expect(writing).rejects.toMatchObject({ name: 'HearsayError', code })
    expect(store.size).toBe(0)
    for (const [options, message] of [
      [{ fanOut: 3 }, 'did you mean "fanout"'],
      [{ periodMs: 0 }, 'store.periodMs'],
      [{ conflicts: { 'a/': 'newest' } }, 'conflicts["a/"] is "newest"'],
      [{ policy: 'panic' }, 'policy is "panic"'],
      [{ signal: AbortSignal.abort() }, 'already aborted'],
    ] as const) {
      await expect(node.store('y', options as OpenStoreOptions)).rejects.toThrow(message)
    }
    expect(await node.store('x')).toBe(store)
    await expect(node.store('x', { maxKeys: 2 })).rejects.toMatchObject({ code: 'ERR_BUSY' })
    expect(node.stores().map(({ name }) => name)).toEqual(['x'])
  })

  it('rejects operations after the signal aborts or the node leaves', async () => {
    const net = dataNetwork()
    const [node] = (await createJoinedCluster(net, 2)) as Pair
    const abort = new AbortController()
    const one = await node.store('x', { signal: abort.signal })
    const two = await node.store('y')
    const waiting = expect(one.ready()).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    abort.abort()
    await waiting
    expect(() => one.get('a')).toThrow('store "x" is closed')
    await net.settle(node.leave())
    await expect(two.set('a', '1')).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await expect(node.store('x')).rejects.toMatchObject({ code: 'ERR_CLOSED' })
  })

  it('emits a warning with the store, key and peer of a rejected record', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const warnings: NodeWarning[] = []
    b.on('warning', (warning) => warning.code === 'ERR_STORE_REJECTED' && warnings.push(warning))
    const [one] = await Promise.all([a.store('x'), b.store('x', { maxKeys: 1 })])
    await one.batch(['a', 'b', 'c', 'd', 'e\n'].map((key) => ({ key, value: '' })))
    await net.advance(3000)
    expect(warnings).toMatchObject([{ peer: a.address }])
    expect(warnings[0]?.message).toContain(`store "x", key "e\\u000a", from ${a.address}`)
  })

  // regression: different conflicts settings never converged and gave no warning
  it('converges despite different settings, and reports them until they are equal', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const warnings: NodeWarning[] = []
    a.on('warning', (warning) => warnings.push(warning))
    const one = await a.store('x', { conflicts: { '': 'all' } })
    const two = await b.store('x', { maxValueBytes: 3 })
    await Promise.all([one.set('key', 'long value'), two.set('key', 'two')])
    await net.until(() => one.digest === two.digest)
    expect([one.get('key')?.values.length, two.get('key')?.values.length]).toEqual([2, 1])
    const difference = 'on n1: conflicts is {"": all} here and {} there, maxValueBytes is 1048576 here and 3 there'
    const expected = [{ code: 'ERR_STORE_SETTINGS', message: expect.stringContaining(difference) as string }]
    expect([warnings, a.findings()]).toMatchObject([expected, expected])
    await net.settle(two.close())
    await net.settle((await b.store('x', { conflicts: { '': 'all' } })).ready())
    expect(a.findings()).toEqual([])
  })

  // regression: a data folder opened under the name of another store
  it('refuses a folder that holds something else, and leaves it as it is', async () => {
    const net = dataNetwork()
    const node = await net.createNode()
    const orders = await node.store('orders', { durable: '/orders' })
    await orders.set('key', 'value')
    await net.settle(orders.close())
    await net.settle((await node.crdt('count', GCounter, { durable: '/count' })).close())
    const { usedBytes } = net.disk(node)
    await expect(node.store('users', { durable: '/orders' })).rejects.toThrow('holds store "orders", not "users"')
    await expect(node.store('count', { durable: '/count' })).rejects.toThrow('holds data that is not a store')
    expect(net.disk(node).usedBytes).toBe(usedBytes)
    expect((await node.store('orders', { durable: '/orders' })).get('key')?.text).toBe('value')
  })

  it.each([
    ['ERR_UNSUPPORTED', 0],
    ['ERR_CORRUPT', 1],
  ])('refuses a header of a newer format, or a damaged one, with %s', async (code, damage) => {
    const header = Uint8Array.of(2, ...new Uint8Array(8))
    writeChecksum(header)
    header[0] = 2 + damage
    const durable = new MemoryStorage()
    durable.write([['\0store', header]], () => {})
    await expect((await dataNetwork().createNode()).store('x', { durable })).rejects.toMatchObject({ code })
    expect([...durable.entries('')]).toHaveLength(1)
  })
})

describe('a store with a codec', () => {
  it('reads, watches and merges typed values', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const union = (carts: readonly string[][]): string[] => carts.flat().sort()
    const open = (node: DataNode) => node.store<string[]>('carts', { codec: 'json', conflicts: { '': union } })
    const one = await open(a)
    const two = await open(b)
    const changes = two.watch()
    await one.batch([
      { key: 'ann', value: ['tea'] },
      { key: 'bob', value: ['milk'] },
    ])
    await two.session().set('ann', ['jam'], { ttlMs: 60_000 })
    await net.until(() => one.digest === two.digest)
    expect([...two.entries()].map(([key, { value }]) => [key, value])).toEqual([
      ['ann', ['jam', 'tea']],
      ['bob', ['milk']],
    ])
    expect(await changes.next()).toMatchObject({ value: { key: 'ann', entry: { value: ['jam', 'tea'] } } })
    await expect(one.set('ann', [1n] as never)).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })

  it('reports a value that it cannot decode, and keeps the others readable', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const codes: string[] = []
    b.on('warning', ({ code }) => codes.push(code))
    const text = await a.store('x', { codec: 'text' })
    const json = await b.store('x', { codec: 'json' })
    await Promise.all([text.set('a', '{'), text.set('b', '1')])
    await net.settle(json.ready())
    expect([json.get('a'), json.session().get('a')]).toEqual([undefined, undefined])
    expect([...json.entries()].map(([key, { value }]) => [key, value])).toEqual([['b', 1]])
    expect(codes).toEqual(['ERR_STORE_SETTINGS', 'ERR_UNDECODABLE'])
  })

  it('does not overwrite a value that it has read as absent, because it cannot decode it', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const newer = await a.store('x', { codec: 'text' })
    const older = await b.store<number>('x', { codec: 'json' })
    await Promise.all(['a', 'b'].map((key) => newer.set(key, 'seven')))
    await net.settle(older.ready())
    const increment = (key: string): Promise<void> => older.set(key, (older.get(key)?.value ?? 0) + 1)
    for (const key of ['a', 'b']) await expect(increment(key)).rejects.toMatchObject({ code: 'ERR_UNDECODABLE' })
    await older.delete('a')
    await newer.set('b', '7')
    await net.until(() => newer.digest === older.digest)
    await Promise.all([older.set('a', 1), older.set('b', 8)])
    expect([older.get('a')?.value, older.get('b')?.value]).toEqual([1, 8])
  })

  it('skips a key of which a merge function would get a value that it cannot decode', async () => {
    const net = dataNetwork()
    const [a, b] = (await createJoinedCluster(net, 2)) as Pair
    const text = await a.store('x', { codec: 'text', conflicts: { '': 'all' } })
    const json = await b.store<number>('x', { codec: 'json', conflicts: { '': (values) => Math.max(...values) } })
    await Promise.all([text.set('a', '{'), json.set('a', 1), text.set('b', '2')])
    await net.until(() => text.digest === json.digest)
    expect([json.get('a'), json.session().get('a')]).toEqual([undefined, undefined])
    expect([...json.entries()].map(([key, { value }]) => [key, value])).toEqual([['b', 2]])
  })

  it('returns a copy of the stored bytes', async () => {
    const store = await (await dataNetwork().createNode()).store('x')
    await store.set('key', Uint8Array.of(1))
    store.get('key')?.value.fill(9)
    expect(store.get('key')?.value).toEqual(Uint8Array.of(1))
  })
})
