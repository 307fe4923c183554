import { describe, expect, it } from 'vitest'
import { AVAILABLE, KEYS, type Member, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { slowStorage } from '../../../../../test/features/sharded-map/disks.ts'
import { statsOf } from '../../../../../test/features/sharded-map/scale-downs.ts'
import { bySize } from '../../../../../test/support/size.ts'
import { RateLimitStore } from '../../adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../adapters/express-session/index.ts'
import { KeyvStore } from '../../adapters/keyv/index.ts'
import type { Plugin } from '../../node/plugin.ts'
import { type ShardedMapOptions, shardedMap } from '../../plugins.ts'
import { MemoryDisk, type VirtualNodeOptions, virtualNetwork } from '../../testing/index.ts'
import { shardOf } from './protocol/shards.ts'

const HOUR_MS = 3_600_000

/** Servers with data directories, which have the map `m` open. Unless they share a disk, they list each other as seeds. */
class Servers {
  readonly net
  losses = 0
  readonly #options: VirtualNodeOptions
  readonly #mapOptions: ShardedMapOptions
  readonly #members = new Map<number, Member>()

  constructor(size: number | 'one host', seed = 1, mapOptions: ShardedMapOptions = {}) {
    this.#mapOptions = mapOptions
    this.net = virtualNetwork({ seed, latency: 0.5, plugins: [shardedMap()] })
    this.#options =
      size === 'one host' ? { disk: new MemoryDisk() } : { join: Array.from({ length: size }, (_, i) => `n${i}`) }
  }

  at(index: number): Member {
    return this.#members.get(index) as Member
  }

  disk(index: number): MemoryDisk {
    return this.net.disk(this.at(index).node)
  }

  /** Starts a server, without waiting for it. */
  async launch(index: number, own: VirtualNodeOptions = {}, mapOptions: ShardedMapOptions = {}): Promise<Member> {
    const old = this.#members.get(index)?.node
    const options = { name: `n${index}`, dataDir: '/data', ...this.#options, ...own }
    const node = await (old ? this.net.restart(old, options) : this.net.createNode(options))
    const member = { node, map: node.shardedMap('m', { ...this.#mapOptions, ...mapOptions }), warnings: [] as string[] }
    node.on('warning', ({ code }) => member.warnings.push(code))
    member.map.on('loss', () => this.losses++)
    this.#members.set(index, member)
    return member
  }

  async start(indexes: readonly number[], options: VirtualNodeOptions = {}): Promise<Member> {
    for (const index of indexes) await this.launch(index, options)
    await this.net.settle(Promise.all(indexes.map((index) => this.at(index).map.ready())))
    return this.at(indexes[0] as number)
  }

  /** Resolves with the unconfirmed state. */
  async stop(indexes: readonly number[]): Promise<unknown[]> {
    const results = await this.net.settle(Promise.all(indexes.map((index) => this.at(index).node.leave())))
    return results.flatMap(({ unconfirmed }) => unconfirmed)
  }

  kill(indexes: readonly number[]): void {
    for (const index of indexes) this.net.crash(this.at(index).node)
  }

  write({ map }: Member): Promise<unknown> {
    return this.net.settle(Promise.all(KEYS.map((key) => map.set(key, key))))
  }

  /** Resolves with the keys that have their value. */
  async keys({ map }: Member): Promise<string[]> {
    const values = await this.net.settle(Promise.all(KEYS.map((key) => map.get(key))))
    return KEYS.filter((key, i) => values[i] === key)
  }

  codeOf(promise: Promise<unknown>): Promise<unknown> {
    return this.net.settle(promise.then(String, (error: { code: string }) => error.code))
  }
}

async function filled(size: number | 'one host', count = size === 'one host' ? 1 : size, seed = 1): Promise<Servers> {
  const servers = new Servers(size, seed)
  await servers.write(await servers.start([...Array(count).keys()]))
  return servers
}

/** Like {@link filled}, with a map that needs no quorum. */
async function available(size: number): Promise<Servers> {
  const servers = new Servers(size, 1, AVAILABLE)
  await servers.write(await servers.start([...Array(size).keys()]))
  return servers
}

const codesOf = ({ node }: Member): string[] => node.findings().map(({ code }) => code)

/** Returns a plugin that sees each record that the node writes to a storage. */
function recordObserver(onRecord: (record: Uint8Array) => unknown): Plugin {
  return {
    name: 'counter',
    setup({ host }) {
      const open = host.openStorage.bind(host)
      host.openStorage = async (...args) => {
        const storage = await open(...args)
        const write = storage.write.bind(storage)
        storage.write = (batch, onDurable) => {
          for (const [, record] of batch) if (record !== undefined) onRecord(record)
          write(batch, onDurable)
        }
        return storage
      }
      return {}
    },
  }
}

describe('a map with a data directory', () => {
  it.each(['returns', 'is removed'])(
    'waits for the copy of a restarted worker while a sibling has it open, until it %s',
    async (end) => {
      const servers = new Servers('one host', 1, { ...AVAILABLE, backups: 0 })
      const survivor = await servers.start([0, 1])
      await servers.write(survivor)
      servers.kill([1])
      const mount = servers.disk(0).mount()
      const folder = `/data/maps/${(await mount.files.list('/data/maps')).join()}`
      const paths = (await mount.files.list(folder)).map((copy) => `${folder}/${copy}`)
      const opened = await Promise.all(paths.map((path) => mount.openStorage(path, () => {}).catch(() => undefined)))
      const [held] = opened.filter((storage) => storage !== undefined)
      await servers.launch(1)
      await servers.net.advance(3000)
      expect([held !== undefined, servers.losses]).toEqual([true, 0])
      if (end === 'is removed') await held?.clear?.()
      await held?.close?.()
      await servers.net.advance(3000)
      const isWhole = (await servers.keys(survivor)).length === KEYS.length
      expect([isWhole, servers.losses]).toEqual(end === 'returns' ? [true, 0] : [false, 2])
    },
  )

  it('outlasts a power cut of a single server, and its TTLs count the time in between', async () => {
    const servers = await filled('one host')
    const { net } = servers
    const { map, node } = servers.at(0)
    await net.settle(Promise.all([1, 24].map((hours) => map.set(`${hours} h`, true, { ttlMs: hours * HOUR_MS }))))
    await net.settle(map.delete('key-0'))
    net.cutPower(node)
    await net.advance(10 * HOUR_MS)
    const restarted = await servers.start([0])
    expect([await servers.keys(restarted), restarted.warnings, codesOf(restarted)]).toEqual([KEYS.slice(1), [], []])
    expect(await net.settle(restarted.map.get('1 h'))).toBeUndefined()
    expect(((await net.settle(restarted.map.getEntry('24 h')))?.ttlMs ?? 0) / HOUR_MS).toBeCloseTo(14, 1)
  })

  it('keeps its keys when its handle is closed and opened again', async () => {
    const servers = await filled('one host')
    const member = servers.at(0)
    expect(await servers.net.settle(member.map.close())).toEqual({ unconfirmed: [] })
    expect(await servers.keys({ ...member, map: member.node.shardedMap('m') })).toEqual(KEYS)
  })

  it.for([1, 3])('keeps the keys of %i server(s) through a stop of 70 minutes', async (size) => {
    const servers = await filled(size)
    const all = [...Array(size).keys()]
    expect(await servers.stop(all)).toEqual([])
    await servers.net.fastForward(70 * 60_000)
    expect(await servers.keys(await servers.start(all))).toEqual(KEYS)
  })

  it('loses nothing if one server is killed while all stop', async () => {
    for (let killAtMs = 0.5; killAtMs <= 5; killAtMs += 0.5) {
      const servers = await filled(3)
      for (const index of [0, 1, 2]) void servers.at(index).node.leave()
      await servers.net.advance(killAtMs)
      servers.kill([2])
      await servers.stop([0, 1])
      expect(await servers.keys(await servers.start([0, 1, 2])), `${killAtMs} ms`).toEqual(KEYS)
    }
  })

  it('reports no loss if one server starts while another is still stopping', async () => {
    for (let seed = 1; seed <= bySize(10, 40); seed++) {
      const servers = await filled(3, 3, seed)
      const { net } = servers
      const restart = async (index: number): Promise<void> => {
        await net.sleep(index * 10 * seed)
        await servers.at(index).node.leave()
        await net.sleep(100)
        await (await servers.launch(index)).map.ready()
      }
      await net.settle(Promise.all([0, 1, 2].map(restart)))
      expect([await servers.keys(servers.at(0)), servers.losses], `seed ${seed}`).toEqual([KEYS, 0])
    }
  })

  it('loses nothing if two of three workers run out of time for their handover', async () => {
    const servers = await filled('one host', 3)
    const { net } = servers
    const leaves = []
    for (const index of [1, 2]) {
      const { node } = await servers.launch(index + 2)
      await net.advance(5)
      net.block(node, 1500)
      leaves.push(servers.at(index).node.leave({ timeoutMs: 1290 }))
      await net.advance(20)
    }
    const unconfirmed = (await net.settle(Promise.all(leaves))).flatMap((result) => result.unconfirmed)
    const message = expect.stringContaining('but its keys are in the data directory')
    expect(unconfirmed).toMatchObject(leaves.map(() => ({ reason: 'timeout', isOnDisk: true, message })))
    expect([servers.at(1).warnings, servers.at(2).warnings]).toEqual([[], []])
    expect([await servers.keys(servers.at(0)), servers.losses]).toEqual([KEYS, 0])
  })

  it('reports a handover that ends while the only successor is still opening the map', async () => {
    const servers = await filled('one host')
    const { net } = servers
    const slow = slowStorage(
      () => 4000,
      () => {},
    )
    const successor = await net.createNode({ dataDir: '/data', join: 'n0', plugins: [slow] })
    successor.shardedMap('m')
    await net.advance(1000)
    const { unconfirmed } = await net.settle(servers.at(0).node.leave({ timeoutMs: 500 }))
    expect(unconfirmed).toMatchObject([{ reason: 'timeout', isOnDisk: true }])
  })

  it('lets a surviving worker read the copies of those that were killed', async () => {
    const servers = await filled('one host', 4)
    servers.kill([1, 2, 3])
    expect([await servers.keys(servers.at(0)), servers.losses, codesOf(servers.at(0))]).toEqual([KEYS, 0, []])
    servers.kill([0])
    expect(await servers.keys(await servers.start([1]))).toEqual(KEYS)
  })

  it.for(['kill', 'stop'] as const)(
    'lets a worker that was paused read the copy of one that has ended since (%s)',
    async (end) => {
      const servers = await filled('one host', 2)
      const { net } = servers
      net.pause(servers.at(1).node)
      await net.settle(Promise.all(KEYS.slice(100).map((key) => servers.at(0).map.delete(key))))
      await net.advance(10_000)
      await servers[end]([0])
      net.resume(servers.at(1).node)
      await net.advance(1)
      expect(await servers.keys(servers.at(1))).toEqual(KEYS.slice(0, 100))
    },
  )

  it.for(['paused', 'unreadable'])('lets a worker that was paused wait for a newer copy that is %s', async (fault) => {
    const servers = await filled('one host', 2)
    const { net } = servers
    net.pause(servers.at(1).node)
    await net.settle(Promise.all(KEYS.slice(100).map((key) => servers.at(0).map.delete(key))))
    await net.advance(10_000)
    if (fault === 'paused') net.pause(servers.at(0).node)
    else servers.kill([0])
    const repair = fault === 'paused' ? () => servers.kill([0]) : servers.disk(0).fail()
    net.resume(servers.at(1).node)
    await net.advance(30_000)
    expect(await servers.codeOf(servers.at(1).map.get('key-199'))).toBe('ERR_UNAVAILABLE')
    repair()
    await net.advance(2000)
    expect(await servers.keys(servers.at(1))).toEqual(KEYS.slice(0, 100))
  })

  it('keeps no deleted or expired value on the disk', async () => {
    const servers = await filled('one host')
    const { net } = servers
    const { map } = servers.at(0)
    const before = servers.disk(0).usedBytes
    await net.settle(Promise.all([1000, Infinity].map((ttlMs) => map.set(`${ttlMs}`, 'x'.repeat(100_000), { ttlMs }))))
    await net.settle(map.delete('Infinity'))
    await net.advance(3000)
    expect(servers.disk(0).usedBytes - before).toBeLessThan(1000)
  })

  it('does not write a small shard again for each of its keys', async () => {
    const servers = new Servers('one host')
    let bytes = 0
    const counter = recordObserver((record) => (bytes += record.length))
    const { map } = await servers.start([0], { plugins: [counter] as never })
    const keys = Array.from({ length: 100_000 }, (_, i) => `key ${i}`).filter((key) => shardOf(key) === 0)
    bytes = 0
    for (const key of keys) await servers.net.settle(map.set(key, 'x'.repeat(100)))
    expect(bytes / keys.length).toBeGreaterThan(100)
    expect(bytes / keys.length).toBeLessThan(600)
  })

  it('writes no record and allocates no buffer for each key', async () => {
    const servers = new Servers('one host')
    const buffers: ArrayBufferLike[] = []
    const counter = recordObserver(({ buffer }) => buffers.push(buffer))
    const { map } = await servers.start([0], { plugins: [counter] as never })
    buffers.length = 0
    await servers.net.settle(Promise.all(Array.from({ length: 500 }, (_, i) => map.set(`key ${i}`, 'x'.repeat(100)))))
    expect(buffers.length).toBeGreaterThan(10)
    expect(buffers.length).toBeLessThan(50)
    expect(new Set(buffers).size).toBeLessThan(20)
  })

  it('says so if its copy is removed while it runs', async () => {
    const servers = await filled('one host')
    const { files } = servers.disk(0).mount()
    const folder = `/data/maps/${(await files.list('/data/maps')).join()}`
    servers.disk(0).remove(`${folder}/${(await files.list(folder)).join()}`)
    await servers.net.advance(10_000)
    expect([servers.at(0).warnings, codesOf(servers.at(0))]).toEqual([['ERR_MAP_FILE'], ['ERR_FILE']])
  })

  it('reports its keys as lost if its copy is removed just before it leaves', async () => {
    const servers = await filled('one host')
    const { files } = servers.disk(0).mount()
    const folder = `/data/maps/${(await files.list('/data/maps')).join()}`
    servers.disk(0).remove(`${folder}/${(await files.list(folder)).join()}`)
    expect(await servers.stop([0])).toMatchObject([{ reason: 'no-peer', isOnDisk: false }])
    expect(servers.at(0).warnings).toContain('ERR_MAP_FILE')
  })

  it('lets size() wait until the disk is open', async () => {
    const servers = await filled('one host')
    expect(await servers.net.settle((await servers.launch(0)).map.size())).toBe(KEYS.length)
  })

  it('reports a member that keeps keys without one', async () => {
    const servers = await filled(2)
    await servers.start([1], { dataDir: undefined })
    expect(servers.at(0).node.findings()).toMatchObject([{ message: expect.stringContaining('not stored on n1') }])
  })

  it('drops an obsolete copy, also after more views than the history remembers', async () => {
    const servers = await filled(2)
    const { net } = servers
    const { node } = servers.at(0)
    servers.kill([1])
    let { map } = servers.at(0)
    const deleteAll = (): Promise<unknown> => net.settle(Promise.all(KEYS.map((key) => map.delete(key))))
    await deleteAll()
    for (let i = 0; i < 1100; i++) {
      await net.settle(map.close())
      map = node.shardedMap('m')
      await net.settle(map.ready())
      if (i < 12) await servers.write({ ...servers.at(0), map }).then(deleteAll)
    }
    expect(await servers.keys(await servers.start([1]))).toEqual([])
  })
})

describe('servers that run while others are down', () => {
  it('do not get back the keys that they have cleared', async () => {
    for (const isTogether of [true, false]) {
      const servers = await available(2)
      await servers.stop([0, 1])
      await servers.net.settle((await servers.start([0])).map.clear())
      await servers.stop([0])
      if (!isTogether) await servers.start([0])
      expect(await servers.keys(await servers.start(isTogether ? [0, 1] : [1]))).toEqual([])
    }
  })

  it.for([true, false])('clear only one Keyv namespace (evict: %s)', async (evict) => {
    const servers = new Servers(2, 1, AVAILABLE)
    const open = ({ map }: Member, namespace: string) => Object.assign(new KeyvStore(map, { evict }), { namespace })
    const first = await servers.start([0, 1])
    for (const name of ['x', 'y'])
      await servers.net.settle(Promise.all(KEYS.map((key) => open(first, name).set(key, 1))))
    await servers.stop([0, 1])
    await servers.net.settle(open(await servers.start([0]), 'x').clear())
    const last = await servers.start([1])
    const count = async (name: string): Promise<number> =>
      (await servers.net.settle(Promise.all(KEYS.map((key) => open(last, name).get(key))))).filter(Boolean).length
    expect([await count('x'), await count('y')]).toEqual([0, KEYS.length])
  })

  it('say which keys are away, get them back after a year, and remember the deletions until then', async () => {
    const servers = await available(3)
    const { net } = servers
    servers.kill([0, 1, 2])
    const alone = await servers.start([0])
    const away = KEYS.length - (await servers.keys(alone)).length
    expect([away > 0, codesOf(alone), alone.warnings.includes('ERR_UNAVAILABLE')]).toEqual([
      true,
      ['ERR_UNAVAILABLE'],
      true,
    ])
    const isKept = (key: string): boolean => shardOf(key) % 2 === 0
    await net.settle(Promise.all(KEYS.filter((key) => !isKept(key)).map((key) => alone.map.delete(key))))
    await net.fastForward(365 * 24 * HOUR_MS)
    await servers.keys(alone)
    await servers.start([0])
    await net.advance(3000)
    expect(await servers.keys(await servers.start([1]))).toEqual(KEYS.filter(isKept))
    expect(await servers.keys(await servers.start([2]))).toEqual(KEYS.filter(isKept))
    expect(codesOf(servers.at(0))).toEqual([])
  })

  it('clear the keys of the missing disks too', async () => {
    const servers = await available(3)
    const { map } = servers.at(0)
    servers.kill([1, 2])
    await servers.net.settle(map.clear({ timeoutMs: 40_000 }))
    expect(await servers.keys(await servers.start([1]))).toEqual([])
  })

  it('report the loss of the missing keys once an operator gives them up', async () => {
    const servers = await available(3)
    const { map, node } = servers.at(0)
    servers.kill([1, 2])
    const left = await servers.net.settle(map.size({ timeoutMs: 40_000 }))
    for (const name of ['n1', 'n2']) await servers.net.settle(node.remove(name, { prune: true }))
    await servers.net.until(() => servers.losses > 0)
    expect(left).toBeLessThan(KEYS.length)
    expect(await servers.keys(await servers.start([1]))).toHaveLength(left)
  })

  it('serve the other keys while some wait for silent disks, and make no later worker wait again', async () => {
    const servers = await available(5)
    const { map } = servers.at(0)
    for (const index of [3, 4]) servers.net.cutPower(servers.at(index).node)
    await servers.net.advance(10_000)
    const read = (key: string) => map.get(key, { timeoutMs: 500 }).catch(() => 'waits')
    const values = await servers.net.settle(Promise.all(KEYS.map(read)))
    const served = KEYS.filter((key, i) => values[i] === key)
    expect(values.filter((value) => value === 'waits')).toHaveLength(KEYS.length - served.length)
    expect(served.length / KEYS.length).toSatisfy((share: number) => share > 0.8 && share < 1)
    await servers.net.advance(25_000)
    const startedAt = servers.net.now
    expect(await servers.keys(await servers.start([5]))).toEqual(served)
    expect(servers.net.now - startedAt).toBeLessThan(2000)
  })

  it.for([
    ['silent', 'cutPower'],
    ['refusing', 'crash'],
  ] as const)('wait 30 seconds in all for a %s host after a stop of all', async ([, end]) => {
    const servers = await available(2)
    for (const index of [0, 1]) servers.net[end](servers.at(index).node)
    const startedAt = servers.net.now
    expect(await servers.keys(await servers.start([0]))).toEqual(KEYS)
    expect(servers.net.now - startedAt).toSatisfy((ms: number) => ms >= 30_000 && ms < 33_000)
  })

  it('wait no longer for a missing host because another process starts meanwhile', async () => {
    const servers = await available(3)
    for (const index of [0, 1, 2]) servers.net.cutPower(servers.at(index).node)
    const startedAt = servers.net.now
    await servers.launch(0)
    await servers.net.advance(25_000)
    expect(await servers.keys(await servers.start([1]))).toEqual(KEYS)
    expect(servers.net.now - startedAt).toBeLessThan(35_000)
  })

  it('wait in full for a host that goes silent long after a slow start', async () => {
    const servers = await available(2)
    const { net } = servers
    servers.kill([0])
    await net.settle(servers.at(1).map.set('new', 1))
    net.block(servers.at(1).node, 25_000)
    const node = await net.restart(servers.at(0).node)
    await net.advance(120_000)
    net.block(servers.at(1).node, 15_000)
    expect(await net.settle(node.shardedMap('m', AVAILABLE).get('new'))).toBe(1)
  })

  // regression: workers-mistake-each-others-search-for-a-stranger
  it.for([1, 2, 3, 4, 5])('become ready if they open the map at the same instant (seed %i)', async (seed) => {
    const net = virtualNetwork({ seed, plugins: [shardedMap()] })
    const disk = new MemoryDisk()
    for (const size of [6, 1, 2, 3, 2]) {
      for (let i = 0; i < size; i++) await net.createNode({ dataDir: '/data', disk })
      await net.settle(Promise.all(net.nodes.map((node) => node.ready())))
      await net.settle(Promise.all(net.nodes.map((node) => node.shardedMap('m').ready({ timeoutMs: 5000 }))))
      await net.advance(2000)
      for (const node of net.nodes) net.crash(node)
    }
  })

  it('report a loss when the others return with empty disks', async () => {
    const servers = await available(3)
    servers.kill([1, 2])
    for (const index of [1, 2]) await servers.launch(index, { disk: new MemoryDisk() })
    await servers.net.until(() => servers.losses === 3)
    await servers.net.settle(servers.at(0).map.ready())
    expect(codesOf(servers.at(0))).toEqual([])
  })

  it.for([1, 2, 3, 4])(
    'wait for an operator when the other voters return with empty disks, and then report the loss (%i)',
    async (seed) => {
      const servers = await filled(3, 3, seed)
      const { net } = servers
      const { node, map } = servers.at(0)
      servers.kill([1, 2])
      for (const index of [1, 2]) await servers.launch(index, { disk: new MemoryDisk() })
      await net.advance(90_000)
      expect([await servers.codeOf(map.get('key-0')), servers.losses]).toEqual(['ERR_EMPTY_RING', 0])
      await net.settle(node.quorum.takeOver())
      await net.until(() => servers.losses === 3)
      await net.settle(map.ready())
      expect(codesOf(servers.at(0))).toEqual([])
    },
  )
})

describe('a disk', () => {
  it.for([
    [1, 'fill', 'ERR_DISK_FULL'],
    [1, 'fail', 'ERR_FILE'],
    [2, 'fill', 'ERR_DISK_FULL'],
  ] as const)(
    'of each of %i server(s) can %s: reads go on, writes fail, and the map recovers',
    async ([size, fault, code]) => {
      const servers = await filled(size)
      const { net } = servers
      const { map } = servers.at(0)
      const store = new SessionStore(servers.at(0).node.shardedMap('sessions'))
      await net.settle(store.set('id', { user: 'asha' }))
      const all = [...Array(size).keys()]
      const repairs = all.map((index) => servers.disk(index)[fault]())
      expect(await servers.codeOf(map.set('new', 'x'.repeat(1000), { timeoutMs: 1000 }))).toBe('ERR_TIMEOUT')
      expect(await servers.codeOf(map.delete('key-0'))).toBe('ERR_FILE')
      expect(await servers.keys(servers.at(0))).toEqual(KEYS)
      expect(await net.settle(store.get('id'))).toMatchObject({ user: 'asha' })
      if (fault === 'fail') expect(await servers.codeOf(store.destroy('id'))).toBe('ERR_FILE')
      expect(servers.at(size - 1).node.findings()[0]).toMatchObject({
        code,
        message: expect.stringContaining('/data/maps'),
      })
      for (const repair of repairs) repair()
      await net.until(() => all.every((index) => codesOf(servers.at(index)).length === 0))
      await net.advance(100)
      await net.settle(map.delete('key-0'))
      servers.kill(all)
      expect(await servers.keys(await servers.start(all))).toEqual(KEYS.slice(1))
    },
  )

  it.for([0, 1])('that is full hands its keys to a server that starts later, with %i backup(s)', async (backups) => {
    const servers = new Servers(1)
    const { net } = servers
    const sick = await servers.launch(0, {}, { backups })
    await servers.write(sick)
    servers.disk(0).fill()
    await servers.codeOf(sick.map.set('new', 'x'.repeat(1000), { timeoutMs: 1000 }))
    await net.settle((await servers.launch(1, {}, { backups })).map.ready())
    await net.settle(sick.map.delete('key-0'))
    expect([statsOf(sick.node).weight, new Set(codesOf(sick))]).toEqual([0, new Set(['ERR_DISK_FULL', 'ERR_FILE'])])
    servers.kill([0, 1])
    expect(await servers.keys(await servers.start([0, 1]))).toEqual(KEYS.slice(1))
  })

  it('that is full does not keep the last healthy server from stopping', async () => {
    const servers = await filled(2)
    const { net } = servers
    servers.disk(1).fill()
    await net.settle(servers.at(0).map.set('new', 'x'.repeat(1000)))
    const startedAt = net.now
    expect(await servers.stop([0])).toMatchObject([{ message: expect.stringContaining('the disk of n1 is failing') }])
    expect(net.now - startedAt).toBeLessThan(3000)
    await net.advance(5000)
    const member = await servers.start([0])
    expect([await servers.keys(servers.at(1)), member.warnings]).toEqual([KEYS, []])
  })

  it('that has just been repaired takes the keys of a server that leaves', async () => {
    const servers = await filled(2)
    const { net } = servers
    const repair = servers.disk(1).fill()
    await net.settle(servers.at(0).map.set('new', 'x'.repeat(1000)))
    repair()
    await net.until(() => !codesOf(servers.at(1)).includes('ERR_DISK_FULL'))
    await net.advance(100)
    expect([await servers.stop([0]), await servers.keys(servers.at(1))]).toEqual([[], KEYS])
  })

  it('that takes long to open keeps a server with an empty disk from serving the map empty', async () => {
    const servers = await available(2)
    servers.kill([0, 1])
    const { map } = await servers.launch(0, { disk: new MemoryDisk() })
    let delayMs = 40_000
    await servers.launch(1, {
      plugins: [
        slowStorage(
          () => delayMs,
          () => void (delayMs = 1),
        ),
      ] as never,
    })
    expect(await servers.net.settle(map.get('key-0', { timeoutMs: 50_000 }))).toBe('key-0')
  })

  it('that is full still lets its member see that a returning server is outdated', async () => {
    const servers = await filled(3)
    const { net } = servers
    const { map } = servers.at(0)
    servers.disk(0).fill()
    await net.settle(Promise.all(KEYS.map((key) => map.set(`new ${key}`, key))))
    servers.kill([2])
    await net.advance(2000)
    await net.settle(map.delete('key-0'))
    servers.kill([1])
    await servers.launch(2)
    net.setTimeout(() => void servers.launch(1), 7000)
    await net.advance(2000)
    expect(await net.settle(map.get('key-0'))).toBeUndefined()
  })

  it('that was full starts with a warning if the host that took its keys stays down', async () => {
    const servers = await available(2)
    const repair = servers.disk(1).fill()
    await servers.net.settle(servers.at(0).map.set('new', 'x'.repeat(1000)))
    servers.kill([0, 1])
    repair()
    expect((await servers.start([1])).warnings).toContain('ERR_UNAVAILABLE')
  })

  it('that is full lets its workers go on without a host that has taken their keys and crashed', async () => {
    const servers = new Servers(3, 1, AVAILABLE)
    const { net } = servers
    const disk = new MemoryDisk()
    await servers.launch(0)
    await servers.write(await servers.start([1, 2], { disk }))
    disk.fill()
    await net.settle(Promise.all(KEYS.map((key) => servers.at(0).map.set(`new ${key}`, key))))
    await net.advance(2000)
    servers.kill([0])
    expect(await servers.codeOf(servers.at(1).map.get('key-0', { timeoutMs: 40_000 }))).toBe('undefined')
  })

  it('that hangs is reported on a single server, where writes then fail and reads go on', async () => {
    const servers = new Servers('one host')
    const { net } = servers
    let hang: Promise<void> | undefined
    const plugins = [
      slowStorage(
        () => 1,
        () => hang,
      ),
    ] as never
    await servers.write(await servers.start([0, 1, 2], { plugins }))
    hang = new Promise(() => {})
    servers.kill([2])
    await net.advance(35_000)
    expect([await servers.keys(servers.at(0)), codesOf(servers.at(0))]).toEqual([KEYS, ['ERR_FILE']])
    expect(await servers.codeOf(servers.at(0).map.delete('key-0'))).toBe('ERR_FILE')
  })

  it('that was full lets no repeated renewal lengthen a session that was shortened since', async () => {
    const servers = await filled('one host')
    const { net } = servers
    const store = new SessionStore(servers.at(0).node.shardedMap('sessions'))
    await net.settle(store.set('id', { cookie: { originalMaxAge: HOUR_MS } }))
    await net.advance(120_000)
    const repair = servers.disk(0).fail()
    void store.set('other', {})
    await net.advance(10)
    await net.settle(store.get('id').then((session) => store.touch('id', session as object)))
    repair()
    await net.advance(2000)
    await net.settle(store.set('id', { cookie: { originalMaxAge: 10_000 } }))
    await net.advance(60_000)
    expect(await net.settle(store.get('id'))).toBeNull()
  })

  it('that containers share makes them one host, so each key has a copy elsewhere', async () => {
    const servers = new Servers(4)
    for (const indexes of [
      [0, 1],
      [2, 3],
    ]) {
      const disk = new MemoryDisk()
      for (const index of indexes) await servers.launch(index, { disk })
    }
    await servers.net.settle(Promise.all([0, 1, 2, 3].map((index) => servers.at(index).map.ready())))
    await servers.write(servers.at(0))
    servers.kill([2, 3])
    expect(await servers.keys(servers.at(0))).toEqual(KEYS)
  })

  it('that keeps filling up takes keys ever less often', async () => {
    const servers = await filled(2)
    const { net } = servers
    const { node, map } = servers.at(1)
    const waitsMs: number[] = []
    for (let round = 0; round < 4; round++) {
      const repair = servers.disk(1).fill()
      await net.settle(map.set(`new ${round}`, 'x'.repeat(1000)))
      repair()
      const since = net.now
      await net.until(() => statsOf(node).weight > 0, 120_000, 100)
      waitsMs.push(net.now - since)
      await net.settle(map.ready())
    }
    expect(waitsMs[3]).toBeGreaterThan(4 * (waitsMs[0] as number))
  })

  // regression: full-disk-resets-the-login-limit
  it.for([1, 3])('that is full lets %i worker(s) count exactly, and stores the counts later', async (size) => {
    const servers = new Servers('one host')
    const { net } = servers
    const all = [...Array(size).keys()]
    const open = async (): Promise<RateLimitStore[]> => {
      for (const index of all) await servers.launch(index, {}, { maxBytes: 1_000_000 })
      await net.settle(Promise.all(all.map((index) => servers.at(index).map.ready())))
      const stores = all.map((index) => new RateLimitStore(servers.at(index).map))
      for (const store of stores) store.init({ windowMs: HOUR_MS })
      return stores
    }
    let stores = await open()
    const hit = async (i: number, key: string): Promise<number | undefined> =>
      (await stores[i % size]?.increment(key))?.totalHits
    const repair = servers.disk(0).fill()
    for (let round = 1; round <= 20; round++) {
      const startedAt = net.now
      await net.settle(Promise.all(KEYS.map((key, i) => hit(i, key))))
      expect([await net.settle(hit(round, 'guesser')), net.now - startedAt < 100]).toEqual([round, true])
      await net.advance(20_000)
    }
    repair()
    await net.advance(10_000)
    servers.kill(all)
    stores = await open()
    expect(await net.settle(hit(0, 'guesser'))).toBe(21)
  })

  it('that is full counts a request once, although a paused worker sends it again', async () => {
    const servers = await filled('one host', 2)
    const { net } = servers
    const { node, map } = servers.at(1)
    const store = new RateLimitStore(map)
    store.init({ windowMs: HOUR_MS })
    servers.disk(0).fill()
    await servers.codeOf(Promise.all(KEYS.map((key) => map.set(`new ${key}`, key, { timeoutMs: 1000 }))))
    net.block(node, 9000)
    const hits = await net.settle(Promise.all(KEYS.slice(0, 20).map((key) => store.increment(`client ${key}`))))
    expect(new Set(hits.map(({ totalHits }) => totalHits))).toEqual(new Set([1]))
  })

  it('that is full lets a single server start, and serve reads', async () => {
    const servers = await filled('one host')
    servers.kill([0])
    const repair = servers.disk(0).fill(-1000)
    const member = await servers.start([0])
    expect([await servers.keys(member), await servers.codeOf(member.map.delete('key-0'))]).toEqual([KEYS, 'ERR_FILE'])
    repair()
    await servers.net.until(() => codesOf(member).length === 0)
    await servers.net.settle(member.map.delete('key-0'))
    expect(await servers.keys(await servers.start([0]))).toEqual(KEYS.slice(1))
  })

  it('that is full lets two workers become ready, serve reads, and refuse writes at once', async () => {
    const servers = await filled('one host', 2)
    servers.kill([0, 1])
    const repair = servers.disk(0).fill()
    const member = await servers.start([0, 1], { join: ['n0'] })
    const codes = new Set()
    for (const key of KEYS.slice(0, 8)) codes.add(await servers.codeOf(member.map.delete(key)))
    expect([await servers.keys(member), codes]).toEqual([KEYS, new Set(['ERR_FILE'])])
    repair()
    await servers.net.advance(30_000)
    await servers.net.settle(member.map.delete('key-0'))
  })

  it.for([false, true])(
    'that fails lets reads go on after a worker has ended (and restarted: %s)',
    async (restarts) => {
      const servers = await filled('one host', 3)
      const { map } = servers.at(0)
      servers.disk(0).fill()
      await servers.codeOf(Promise.all(KEYS.map((key) => map.set(`new ${key}`, key, { timeoutMs: 1000 }))))
      servers.kill(restarts ? [0, 1, 2] : [2])
      for (const index of restarts ? [0, 1, 2] : []) await servers.launch(index)
      await servers.net.advance(10_000)
      expect(await servers.keys(servers.at(0))).toEqual(KEYS)
    },
  )

  it.for([0, 1])('keeps the keys of a copy that an exiting process still has open (copy %i)', async (held) => {
    const servers = new Servers('one host', 1, { backups: 0 })
    await servers.write(await servers.start([0, 1]))
    servers.kill([0, 1])
    const mount = servers.disk(0).mount()
    const folder = `/data/maps/${(await mount.files.list('/data/maps')).join()}`
    const storage = await mount.openStorage(`${folder}/${(await mount.files.list(folder))[held]}`, () => {})
    for (const index of [0, 1]) await servers.launch(index)
    await servers.net.advance(20_000)
    await storage.close?.()
    await servers.net.advance(20_000)
    expect([await servers.keys(servers.at(0)), servers.losses]).toEqual([KEYS, 0])
  })

  it('with a damaged copy has that set aside, and the backups replace it', async () => {
    const servers = await filled(2)
    servers.kill([0, 1])
    const mount = servers.disk(0).mount()
    const folder = `/data/maps/${(await mount.files.list('/data/maps')).join()}`
    const [copy] = await mount.files.list(folder)
    const storage = await mount.openStorage(`${folder}/${copy}`, () => {})
    const [[key, record] = ['', new Uint8Array()]] = storage.entries('')
    await new Promise<void>((resolve) => storage.write([[key, record.slice(0, -1)]], resolve))
    await storage.close?.()
    const member = await servers.start([0, 1])
    expect([await servers.keys(member), member.warnings]).toEqual([KEYS, ['ERR_MAP_FILE']])
    expect(await mount.files.list(folder)).toContainEqual(expect.stringContaining(`${copy}.damaged`))
  })
})

it('remembers deletions for a partition, however many have expired since a crash', async () => {
  const { net, members, all } = await start(5, { ...AVAILABLE, maxBytes: 400 * 1024 })
  const [a, b, c, d, crashed] = members
  net.crash(crashed.node)
  await net.advance(20_000)
  for (let hour = 0; hour < 6; hour++) {
    await all((key) => a.map.set(`${hour} ${key}`, 1).then(() => a.map.delete(`${hour} ${key}`)))
    await all((key) => a.map.set(`${hour}+ ${key}`, 1).then(() => a.map.delete(`${hour}+ ${key}`)))
    for (let i = 0; i < 7; i++) await net.fastForward(600_000).then(() => net.advance(1500))
  }
  await all((key) => a.map.set(key, 'valid'))
  const heal = net.partition([a.node, b.node], [c.node, d.node])
  await net.advance(60_000)
  await all((key) => a.map.delete(key))
  heal()
  await net.until(() => a.node.member(d.node.name)?.status === 'alive')
  await net.advance(10_000)
  expect((await all((key) => a.map.get(key))).filter(Boolean)).toEqual([])
})
