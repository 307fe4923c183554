import { describe, expect, it } from 'vitest'
import type { OpenStoreOptions, ReplicatedStore } from '../../index.ts'
import type { MemoryDisk } from '../../testing/index.ts'
import { dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

interface Replica {
  readonly node: DataNode
  readonly store: ReplicatedStore
  readonly disk: MemoryDisk
  readonly warnings: string[]
}

/** Durable replicas of one store, in virtual time. */
class Cluster {
  readonly net = dataNetwork()
  readonly #options: OpenStoreOptions
  #count = 0

  constructor(options: OpenStoreOptions = {}) {
    this.#options = options
  }

  /** Starts a replica on a new machine, with an empty disk or a copy of another. */
  async open(seed?: Replica, copyOf?: Replica): Promise<Replica> {
    const { net } = this
    const node = await net.createNode({
      name: `n${this.#count++}`,
      join: seed?.node.address ?? [],
      disk: copyOf?.disk.clone(),
      clockOffsetMs: 20_000 * DAY_MS,
    })
    const warnings: string[] = []
    node.on('warning', ({ code }) => code.startsWith('ERR_STORE') && warnings.push(code))
    const opening = node.store('s', { durable: '/s', ...this.#options })
    const store = await (copyOf === undefined ? opening : net.settle(opening)) // with another seed, it first joins
    return { node, store, disk: net.disk(node), warnings }
  }

  /** Like `open`, but waits until the replica is ready. */
  async start(seed?: Replica, copyOf?: Replica): Promise<Replica> {
    const replica = await this.open(seed, copyOf)
    await this.net.settle(replica.store.ready())
    return replica
  }

  /** Starts replicas that all have the given keys. */
  async startAll(count: number, keys: readonly string[]): Promise<[Replica, Replica, Replica, Replica]> {
    const replicas = [await this.start()]
    while (replicas.length < count) replicas.push(await this.start(replicas[0]))
    for (const key of keys) await this.net.settle((replicas[0] as Replica).store.set(key, 'old', { replicas: count }))
    return replicas as [Replica, Replica, Replica, Replica]
  }

  async replace(old: Replica): Promise<Replica> {
    const successor = await this.start(old)
    await this.net.settle(old.node.leave())
    return successor
  }

  async pass(ms: number): Promise<void> {
    await this.net.advance(70_000)
    await this.net.fastForward(ms)
    await this.net.advance(10_000)
  }

  /** Waits until the replicas are equal, and returns their keys. */
  async converge(...replicas: readonly Replica[]): Promise<string[]> {
    await this.net.advance(10_000)
    await this.net.until(() => new Set(replicas.map(({ store }) => store.digest)).size === 1, 120_000, 100)
    return keysOf((replicas[0] as Replica).store)
  }
}

function keysOf(source: Pick<ReplicatedStore, 'entries'>): string[] {
  return [...source.entries()].map(([key]) => key)
}

describe('a deleted key', () => {
  // regression: deleted-key-returns
  it.each([26 * HOUR_MS, 30 * DAY_MS])('stays deleted after %i ms and the replacement of all nodes', async (awayMs) => {
    const cluster = new Cluster()
    const [a, c] = await cluster.startAll(2, ['token'])
    await c.node.close()
    await a.store.delete('token')
    await cluster.pass(awayMs)
    const b = await cluster.replace(await cluster.replace(a))
    const back = await cluster.start(b, c)
    expect([await cluster.converge(b, back), back.warnings]).toEqual([[], []])
  })

  it.each(['last-writer', 'all'] as const)(
    'is quarantined by a replica that outlasted its tombstone (%s)',
    async (policy) => {
      const cluster = new Cluster({ conflicts: { '': policy } })
      const [a, c] = await cluster.startAll(2, ['kept', 'replaced', 'token'])
      cluster.net.partition([a.node], [c.node])
      await c.store.set('unshared', 'mine')
      await c.node.close()
      await a.store.set('replaced', 'new')
      await a.store.batch(['replaced', 'token'].map((key) => ({ key, value: undefined })))
      await cluster.pass(32 * DAY_MS)
      expect(a.node.stores()).toMatchObject([{ size: 1, tombstones: 0 }])
      const b = await cluster.replace(await cluster.replace(a))
      const back = await cluster.start(b, c)
      expect([keysOf(back.store), keysOf(back.store.quarantine)]).toEqual([
        ['kept', 'unshared'],
        ['replaced', 'token'],
      ])
      expect([await cluster.converge(b, back), back.warnings]).toEqual([['kept', 'unshared'], ['ERR_STORE_QUARANTINE']])
      expect(back.node.findings()).toMatchObject([{ code: 'ERR_STORE_QUARANTINE' }])

      const { unconfirmed } = await cluster.net.settle(back.node.leave())
      expect(unconfirmed).toMatchObject([
        { kind: 'quarantine', isOnDisk: true, message: expect.stringContaining('2 quarantined keys') as string },
      ])
      const again = await cluster.start(b, back)
      expect([await again.store.quarantine.restore('rep'), await again.store.quarantine.discard()]).toEqual([1, 1])
      expect(await cluster.converge(b, again)).toEqual(['kept', 'replaced', 'unshared'])
      expect([b.store.get('replaced')?.text, again.store.quarantine.size, again.node.findings()]).toEqual([
        'old',
        0,
        [],
      ])
    },
  )

  it('stays deleted if the returning replica had overwritten it without sharing that', async () => {
    const cluster = new Cluster()
    const [a, c] = await cluster.startAll(2, ['kept', 'token'])
    cluster.net.partition([a.node], [c.node])
    for (const key of ['kept', 'token', 'token']) await c.store.set(key, 'unshared')
    await c.node.close()
    await cluster.net.advance(1000)
    await a.store.delete('token')
    await cluster.pass(33 * DAY_MS)
    const back = await cluster.start(a, c)
    expect([await cluster.converge(a, back), keysOf(back.store.quarantine)]).toEqual([['kept'], ['token']])
    expect(a.store.get('kept')?.text).toBe('unshared')
  })

  it('stays deleted if stale replicas and a newcomer meet each other before the cluster', async () => {
    const cluster = new Cluster()
    const [a, c, d] = await cluster.startAll(3, ['kept', 'token'])
    await Promise.all([c.node.close(), d.node.close()])
    await a.store.delete('token')
    await a.store.set('meanwhile', 'new')
    await cluster.pass(40 * DAY_MS)
    const first = await cluster.start(undefined, c)
    const others = [await cluster.start(first, d), await cluster.start(first)]
    await cluster.pass(HOUR_MS)
    await cluster.net.settle(first.node.join(a.node.address))
    expect(await cluster.converge(a, first, ...others)).toEqual(['kept', 'meanwhile'])
    expect(a.store.quarantine.size).toBe(0)
  })

  it('stays deleted if the stale replica starts before the one that deleted it and then crashed', async () => {
    const cluster = new Cluster()
    const [a, c] = await cluster.startAll(2, ['kept', 'token'])
    await c.node.close()
    await a.store.delete('token')
    cluster.net.crash(a.node)
    await cluster.pass(40 * DAY_MS)
    const stale = await cluster.start(undefined, c)
    expect(await cluster.converge(stale, await cluster.start(stale, a))).toEqual(['kept'])
  })

  it('stays deleted on both sides of a partition that outlasts its tombstone, and their other writes survive', async () => {
    const cluster = new Cluster()
    const [a, b, c, d] = await cluster.startAll(4, ['kept', 'x', 'y'])
    const heal = cluster.net.partition([a.node, b.node], [c.node, d.node])
    await cluster.pass(DAY_MS)
    await Promise.all([a.store.set('left', ''), c.store.set('right', '')])
    await cluster.pass(DAY_MS)
    await Promise.all([a.store.delete('x'), c.store.delete('y')])
    await cluster.pass(40 * DAY_MS)
    heal()
    const stop = cluster.net.setInterval(() => void Promise.all([a.store.set('hot', ''), c.store.set('hot', '')]), 20)
    await cluster.net.settle(c.node.join(a.node.address))
    await cluster.net.advance(5000)
    stop()
    expect(await cluster.converge(a, b, c, d)).toEqual(['hot', 'kept', 'left', 'right'])
  })

  it('stays deleted if a wrong clock has purged the only tombstone early', async () => {
    const cluster = new Cluster()
    const [a, c] = await cluster.startAll(2, ['token'])
    await c.node.close()
    await a.store.delete('token')
    cluster.net.jumpClock(a.node, 365 * DAY_MS)
    await cluster.pass(0)
    cluster.net.jumpClock(a.node, -365 * DAY_MS)
    expect(await cluster.converge(a, await cluster.start(a, c))).toEqual([])
  })
})

describe('a write under a clock that is far ahead', () => {
  it.each([101, 5000, 60_000])('replicates, and can be overwritten and deleted (%i years)', async (years) => {
    const cluster = new Cluster()
    const { net } = cluster
    const [a, b] = await cluster.startAll(2, ['old'])
    net.jumpClock(a.node, years * 365 * DAY_MS)
    await net.settle(a.store.batch(['x', 'y', 'z'].map((key) => ({ key, value: 'ahead' }))))
    await net.advance(3000)
    net.jumpClock(a.node, -years * 365 * DAY_MS)
    expect(await cluster.converge(a, b)).toEqual(['old', 'x', 'y', 'z'])
    await net.settle(Promise.all([a.store.delete('x'), a.store.set('y', 'a'), b.store.set('z', 'b')]))
    expect(await cluster.converge(a, b)).toEqual(['old', 'y', 'z'])
    expect([b.store.get('y')?.text, a.store.get('z')?.text, b.warnings]).toEqual(['a', 'b', []])
    expect(await net.settle(a.node.leave())).toEqual({ unconfirmed: [] })
  })
})

describe('a tombstone', () => {
  it('is purged on time while other keys keep being overwritten', async () => {
    const cluster = new Cluster({ tombstoneMs: 120_000 })
    const replicas = await cluster.startAll(4, ['token'])
    let count = 0
    cluster.net.setInterval(() => void replicas[count++ % 4]?.store.set('hot', ''), 7000)
    await cluster.net.advance(30_000)
    await replicas[0].store.delete('token')
    await cluster.net.advance(300_000)
    expect(replicas.map(({ node }) => node.stores()[0]?.tombstones)).toEqual([0, 0, 0, 0])
  })

  it('is purged on time after the clock was briefly far ahead', async () => {
    const cluster = new Cluster()
    const [a] = await cluster.startAll(1, ['token'])
    await a.store.delete('token')
    cluster.net.jumpClock(a.node, 365 * DAY_MS)
    await cluster.net.advance(2000)
    cluster.net.jumpClock(a.node, -365 * DAY_MS)
    await cluster.pass(32 * DAY_MS)
    expect(a.node.stores()).toMatchObject([{ tombstones: 0 }])
  })
})

describe('a key that was never deleted', () => {
  it.each(['partition', 'restart', 'newcomer'])('survives a first sync that stalls for long (%s)', async (fault) => {
    const cluster = new Cluster({ tombstoneMs: 200_000, bytesPerSecond: 20_000 })
    const { net } = cluster
    const [a] = await cluster.startAll(1, ['gone'])
    await a.store.batch(Array.from({ length: 100 }, (_, i) => ({ key: `k${i}`, value: new Uint8Array(1000) })))
    await net.advance(1000)
    await a.store.delete('gone')
    await net.advance(190_000)
    for (const value of ['1', '2']) await a.store.set('hot', value)
    let b = await cluster.open(a)
    await net.until(() => b.store.size > 10)
    const heal = net.partition([a.node], [b.node])
    if (fault === 'restart') {
      await b.node.close()
      b = await cluster.open(undefined, b)
      await expect(net.settle(b.store.ready())).rejects.toMatchObject({ code: 'ERR_NOT_CAUGHT_UP' })
    }
    const newcomers = fault === 'newcomer' ? [await cluster.open(b)] : []
    const heals = [heal, ...newcomers.map(({ node }) => net.partition([a.node], [node]))]
    await net.advance(fault === 'restart' ? 120_000 : 150_000)
    for (const end of heals) end()
    await net.settle(b.node.join(a.node.address))
    expect([(await cluster.converge(a, b, ...newcomers)).length, a.warnings]).toEqual([101, []])
  })

  it('survives a replica whose wrong clock has expired it early', async () => {
    const cluster = new Cluster()
    const [a, b] = await cluster.startAll(2, [])
    await a.store.set('session', '', { ttlMs: HOUR_MS })
    await cluster.net.advance(1000)
    await a.store.set('gone', '')
    await cluster.net.advance(1000)
    await a.store.delete('gone')
    cluster.net.jumpClock(b.node, 365 * DAY_MS)
    await cluster.net.advance(120_000)
    cluster.net.jumpClock(b.node, -365 * DAY_MS)
    expect([await cluster.converge(a, b), a.warnings]).toEqual([['session'], []])
  })
})

describe('the quarantine', () => {
  /** Returns a replica that has deleted the keys, and one that was away and still has them on its disk. */
  async function deleteWhileAway(cluster: Cluster, keys: readonly string[]): Promise<[Replica, Replica]> {
    const [a, c] = await cluster.startAll(2, [])
    const values = keys.map((key) => ({ key, value: 'old' }))
    await cluster.net.settle(a.store.batch(values, { replicas: 2 }))
    await c.node.close()
    await a.store.batch(keys.map((key) => ({ key, value: undefined })))
    await cluster.pass(32 * DAY_MS)
    return [a, c]
  }

  it('releases each key once if calls overlap', async () => {
    const cluster = new Cluster()
    const keys = Array.from({ length: 1000 }, (_, i) => `k${i + 1000}`)
    const [a, c] = await deleteWhileAway(cluster, keys)
    const { store } = await cluster.start(a, c)
    cluster.net.jumpClock(a.node, -40 * DAY_MS)
    await a.store.set('k1000', 'older than the quarantined value')
    await cluster.net.until(() => store.size === 1)
    const counts = await cluster.net.settle(Promise.all([store.quarantine.restore(), store.quarantine.discard('k12')]))
    expect([counts[0] + counts[1], store.size, store.quarantine.size]).toEqual([999, counts[0] + 1, 1])
  })

  it('is filled when ready() resolves, even if the first peer is leaving', async () => {
    const cluster = new Cluster()
    const [a, c] = await deleteWhileAway(cluster, ['token'])
    await a.store.set('kept', '')
    const b = await cluster.start(a)
    cluster.net.addLatency(400, [b.node])
    const back = await cluster.open(a, c)
    await cluster.net.until(() => back.store.get('kept') !== undefined, 10_000, 1)
    const closing = a.store.close()
    const keys = await cluster.net.settle(back.store.ready().then(() => keysOf(back.store)))
    await cluster.net.settle(closing)
    expect(keys).toEqual(['kept'])
  })
})

describe('an old copy of a store', () => {
  // regression: old-copy-is-wiped
  it('fills empty replicas, even after they have deleted keys of their own', async () => {
    const cluster = new Cluster()
    const keys = Array.from({ length: 100 }, (_, i) => `k${i + 100}`)
    const [a, b] = await cluster.startAll(2, keys)
    await Promise.all([a.node.close(), b.node.close()])
    await cluster.pass(32 * DAY_MS)
    const [x, y] = await cluster.startAll(2, ['own'])
    await x.store.delete('own')
    await cluster.pass(32 * DAY_MS)
    a.disk.remove('/s/cluster') // adopts it, because the empty replicas have started another cluster
    const back = await cluster.start(x, a)
    expect([await cluster.converge(x, y, back), back.warnings]).toEqual([keys, []])
  })
})

describe('a replica that rejects records because it is full', () => {
  it('does not take them for deleted, and does not fetch them every second', async () => {
    const cluster = new Cluster({ maxKeys: 2 })
    const replicas = [await cluster.start()]
    while (replicas.length < 5) replicas.push(await cluster.start(replicas[0]))
    await Promise.all(replicas.flatMap(({ store }, i) => [store.set(`a${i}`, ''), store.set(`b${i}`, '')]))
    await cluster.net.advance(1000)
    for (const [i, { store }] of replicas.entries()) await store.set(`b${i}`, 'again').then(() => store.delete('other'))
    await cluster.pass(33 * DAY_MS)
    const received = (): number => replicas.reduce((sum, { node }) => sum + (node.stores()[0]?.recordsReceived ?? 0), 0)
    const before = received()
    await cluster.net.advance(60_000)
    expect(new Set(replicas.flatMap(({ store }) => keysOf(store))).size).toBe(10)
    expect(replicas.map(({ store }) => store.quarantine.size)).toEqual([0, 0, 0, 0, 0])
    expect(received() - before).toBeLessThan(150)
  })
})

describe('expired keys', () => {
  // regression: expired-keys-fill-store
  it('count toward no limit, and leave nothing behind', async () => {
    const cluster = new Cluster({ maxKeys: 100 })
    const [a, b] = await cluster.startAll(2, [])
    const emptyBytes = a.disk.usedBytes
    for (let i = 0; i < 5000; i++) {
      await a.store.set(`session/${i}`, 'x', { ttlMs: 1000 })
      if (i % 100 === 99) await cluster.net.advance(1000)
    }
    await cluster.net.advance(2000)
    expect([a.node.stores(), b.node.stores()]).toMatchObject([
      [{ size: 0, tombstones: 0 }],
      [{ size: 0, tombstones: 0 }],
    ])
    expect(a.disk.usedBytes - emptyBytes).toBeLessThan(100)
  })

  it('leave a tombstone for as long as a value that they replaced would have lived', async () => {
    const cluster = new Cluster()
    const [a, c] = await cluster.startAll(2, ['forever'])
    await cluster.net.settle(a.store.set('day', 'old', { ttlMs: DAY_MS, replicas: 2 }))
    await c.node.close()
    for (const key of ['day', 'forever']) await a.store.set(key, 'new', { ttlMs: 1000 })
    await cluster.pass(HOUR_MS)
    expect(await cluster.converge(a, await cluster.start(a, c))).toEqual([])
    const counts = [a.node.stores()[0]?.tombstones]
    for (const days of [1, 31])
      await cluster.pass(days * DAY_MS).then(() => counts.push(a.node.stores()[0]?.tombstones))
    expect(counts).toEqual([2, 1, 0])
  })
})

describe('a wrong clock', () => {
  it('keeps a replica from confirming a value that it has expired too early', async () => {
    const cluster = new Cluster()
    const [a, b] = await cluster.startAll(2, [])
    cluster.net.jumpClock(b.node, 2 * HOUR_MS)
    const writing = a.store.set('key', 'value', { ttlMs: HOUR_MS, replicas: 2, timeoutMs: 2000 })
    await expect(cluster.net.settle(writing)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    expect(await cluster.net.settle(a.node.leave())).toMatchObject({ unconfirmed: [{ name: 's' }] })
  })

  // regression: clock-jump-poisons-writes
  it.each([DAY_MS, -DAY_MS, 3650 * DAY_MS, -60 * DAY_MS])(
    'loses no write, and is harmless after a jump of %i ms',
    async (ms) => {
      const cluster = new Cluster()
      const [a, b] = await cluster.startAll(2, ['before', 'gone'])
      await b.store.set('own', '').then(() => b.store.batch(['gone', 'own'].map((key) => ({ key, value: undefined }))))
      await cluster.pass(32 * DAY_MS)
      const codes: string[] = []
      a.node.on('warning', ({ code }) => codes.push(code))
      cluster.net.jumpClock(b.node, ms)
      for (const key of ['before', 'during']) await b.store.set(key, 'wrong')
      await cluster.net.advance(35_000)
      expect([a.store.get('before')?.text, a.store.get('during')?.text, codes]).toEqual([
        'wrong',
        'wrong',
        ['ERR_CLOCK_SKEW'],
      ])
      cluster.net.jumpClock(b.node, -ms)
      await b.store.set('later', 'right')
      await a.store.set('during', 'right')
      expect(await cluster.converge(a, b)).toEqual(['before', 'during', 'later'])
      expect(b.store.get('during')?.text).toBe('right')
      expect(Math.abs((a.store.get('later')?.writtenAt as number) - (a.store.syncedAt as number))).toBeLessThan(60_000)
    },
  )
})
