import { Rng, randomInt } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { KEYS, type Member } from '../../../../../test/features/sharded-map/cluster.ts'
import { bySize } from '../../../../../test/support/size.ts'
import { KeyvStore } from '../../adapters/keyv/index.ts'
import { shardedMap } from '../../plugins.ts'
import { MemoryDisk, type VirtualNodeOptions, virtualNetwork } from '../../testing/index.ts'

const HOUR_MS = 3_600_000

/** Servers that all list each other as seeds, and have the map `m` with a folder. */
class Servers {
  readonly net
  readonly #join: string[]
  readonly #members = new Map<number, Member>()

  constructor(size: number, seed = 1) {
    this.net = virtualNetwork({ seed, checkInvariants: true, plugins: [shardedMap()] })
    this.#join = size === 1 ? [] : Array.from({ length: size }, (_, i) => `n${i}`)
  }

  at(index: number): Member {
    return this.#members.get(index) as Member
  }

  async start(indexes: readonly number[], options: VirtualNodeOptions = {}): Promise<Member> {
    const { net } = this
    for (const index of indexes) {
      const old = this.#members.get(index)?.node
      const node = await (old
        ? net.restart(old, options)
        : net.createNode({ name: `n${index}`, join: this.#join, ...options }))
      const member = { node, map: node.shardedMap('m', { folder: '/data' }), warnings: [] as string[] }
      node.on('warning', ({ code }) => member.warnings.push(code))
      this.#members.set(index, member)
    }
    await net.settle(Promise.all(indexes.map((index) => this.at(index).map.ready())))
    return this.at(indexes[0] as number)
  }

  /** Resolves with the reasons of the unconfirmed state. */
  async stop(indexes: readonly number[], delayMs = (): number => 0): Promise<string[]> {
    const leave = (index: number) => this.net.sleep(delayMs()).then(() => this.at(index).node.leave())
    const results = await this.net.settle(Promise.all(indexes.map(leave)))
    return results.flatMap(({ unconfirmed }) => unconfirmed.map(({ reason }) => reason))
  }

  fill({ map }: Member): Promise<unknown> {
    return this.net.settle(Promise.all(KEYS.map((key) => map.set(key, key))))
  }

  /** Resolves with the keys that have their value. */
  async keys({ map }: Member): Promise<string[]> {
    const values = await this.net.settle(Promise.all(KEYS.map((key) => map.get(key))))
    return KEYS.filter((key, i) => values[i] === key)
  }

  files(index: number): string[] {
    return this.net.disk(this.at(index).node).list()
  }
}

async function stoppedServer(): Promise<Servers> {
  const servers = new Servers(1)
  await servers.fill(await servers.start([0]))
  expect(await servers.stop([0])).toEqual([])
  return servers
}

describe('a map with a folder', () => {
  it('outlasts a night on a single server, and its TTLs count the time in between', async () => {
    const servers = await stoppedServer()
    const { net } = servers
    const { map } = await servers.start([0])
    await net.settle(Promise.all([1, 24].map((hours) => map.set(`${hours} h`, true, { ttlMs: hours * HOUR_MS }))))
    await servers.stop([0])
    await net.advance(10 * HOUR_MS)
    const restarted = await servers.start([0])
    expect(await servers.keys(restarted)).toEqual(KEYS)
    expect(await net.settle(restarted.map.get('1 h'))).toBeUndefined()
    expect(((await net.settle(restarted.map.getEntry('24 h')))?.ttlMs ?? 0) / HOUR_MS).toBeCloseTo(14, 1)
  })

  it('is saved when its handle closes, and loaded when it is opened again', async () => {
    const servers = new Servers(1)
    const member = await servers.start([0])
    await servers.fill(member)
    expect(await servers.net.settle(member.map.close())).toEqual({ unconfirmed: [] })
    expect(await servers.keys({ ...member, map: member.node.shardedMap('m', { folder: '/data' }) })).toEqual(KEYS)
  })

  it('never reads a file twice, even after a power cut', async () => {
    const servers = await stoppedServer()
    const member = await servers.start([0])
    await servers.net.settle(member.map.delete(KEYS[0] as string))
    servers.net.cutPower(member.node)
    expect(await servers.keys(await servers.start([0]))).toEqual([])
  })

  it('keeps its file through a start that ends before the node has joined', async () => {
    const servers = await stoppedServer()
    const node = await servers.net.restart(servers.at(0).node)
    node.shardedMap('m', { folder: '/data' })
    await servers.net.settle(node.leave())
    expect(await servers.keys(await servers.start([0]))).toEqual(KEYS)
  })

  it('writes no file while another member takes the keys', async () => {
    const servers = new Servers(2)
    await servers.fill(await servers.start([0, 1]))
    expect([await servers.stop([0]), servers.files(0)]).toEqual([[], []])
  })

  it('keeps the keys of a member that has crashed just before the others stop', async () => {
    const servers = new Servers(3)
    await servers.fill(await servers.start([0, 1, 2]))
    servers.net.crash(servers.at(2).node)
    expect(await servers.stop([0, 1])).toEqual([])
    expect(await servers.keys(await servers.start([0, 1]))).toEqual(KEYS)
  })

  it('lets workers share the folder, also if one starts while the other is stopping', async () => {
    for (let delayMs = 0; delayMs < 12; delayMs++) {
      const servers = new Servers(2)
      const disk = new MemoryDisk()
      await servers.fill(await servers.start([0], { disk }))
      const leaving = servers.net.sleep(delayMs).then(() => servers.at(0).node.leave())
      const next = await servers.start([1], { disk })
      await servers.net.settle(leaving)
      expect([await servers.keys(next), disk.list()], `${delayMs} ms`).toEqual([KEYS, []])
    }
  })

  it('keeps every key and revives none, however servers stop together and return', async () => {
    for (let seed = 1; seed <= bySize(8, 40); seed++) {
      const rng = new Rng(seed)
      const random = (bound: number): number => randomInt(() => rng.next(), bound)
      const all = [0, 1, 2, 3].slice(0, 2 + random(3))
      const servers = new Servers(all.length, seed)
      const deleted = new Set<string>()
      const spreadMs = [1, 5, 30, 300][seed % 4] as number
      await servers.fill(await servers.start(all))
      expect(await servers.stop(all, () => random(spreadMs))).toEqual([])
      for (let round = 0; round < 3; round++) {
        const running: number[] = []
        for (const index of all.filter(() => random(2) === 0)) {
          running.push(index)
          const member = await servers.start([index])
          const visible = await servers.keys(member)
          expect(
            visible.filter((key) => deleted.has(key)),
            `seed ${seed}`,
          ).toEqual([])
          for (const key of visible.filter(() => random(10) === 0)) {
            deleted.add(key)
            await servers.net.settle(member.map.delete(key))
          }
        }
        expect(await servers.stop(running, () => random(spreadMs))).toEqual([])
      }
      expect(await servers.keys(await servers.start(all)), `seed ${seed}`).toEqual(
        KEYS.filter((key) => !deleted.has(key)),
      )
    }
  })

  it('does not revive a key that was deleted while its file was away', async () => {
    const servers = new Servers(3)
    await servers.fill(await servers.start([0, 1, 2]))
    await servers.stop([0, 1, 2])
    const { map } = await servers.start([0, 1])
    await servers.net.advance(HOUR_MS / 4)
    await servers.net.settle(Promise.all(KEYS.map((key) => map.delete(key))))
    expect(await servers.keys(await servers.start([2]))).toEqual([])
  })

  it('does not revive the keys of a server that was away during a clear(), also after a further restart', async () => {
    const servers = new Servers(2)
    await servers.fill(await servers.start([0, 1]))
    await servers.stop([0, 1])
    await servers.net.settle((await servers.start([0])).map.clear())
    await servers.stop([0])
    await servers.start([0])
    expect(await servers.keys(await servers.start([1]))).toEqual([])
  })

  it('does not revive the keys of a predecessor that stops after a clear()', async () => {
    const servers = new Servers(1)
    const disk = new MemoryDisk()
    await servers.fill(await servers.start([0], { disk }))
    const next = await servers.start([1], { disk })
    await servers.net.advance(1000)
    await servers.net.settle(next.map.clear())
    await servers.net.advance(1000)
    await servers.stop([0])
    await servers.net.advance(3000)
    expect(await servers.keys(next)).toEqual([])
  })

  it.for([true, false])('clears only one Keyv namespace in a late file (evict: %s)', async (evict) => {
    const servers = new Servers(2)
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

  it('takes the file of a predecessor that stops only after this node has started', async () => {
    const servers = new Servers(1)
    const disk = new MemoryDisk()
    await servers.fill(await servers.start([0], { disk }))
    const next = await servers.start([1], { disk })
    await servers.start([2], { join: 'n1' })
    await servers.net.settle(Promise.all([next.map.delete('key-0'), next.map.set('key-1', 'newer')]))
    await servers.stop([0])
    await servers.net.advance(1000)
    expect([await servers.keys(servers.at(2)), disk.list()]).toEqual([KEYS.slice(2), []])
  })

  it('reports a save that fails', async () => {
    const servers = new Servers(1)
    await servers.fill(await servers.start([0]))
    servers.net.disk(servers.at(0).node).fill()
    expect([await servers.stop([0]), servers.files(0)]).toEqual([['disk'], []])
  })

  it('cannot have requireQuorum', async () => {
    const node = await virtualNetwork().createNode({ partition: { expected: 1 }, plugins: [shardedMap()] })
    expect(() => node.shardedMap('m', { folder: '/data', requireQuorum: true })).toThrow(/cannot be combined/)
  })
})

describe('a file is set aside with a warning, and the map starts,', () => {
  async function expectRejection(servers: Servers, options: VirtualNodeOptions = {}): Promise<void> {
    const member = await servers.start([0], options)
    expect([await servers.keys(member), member.warnings.includes('ERR_MAP_FILE')]).toEqual([[], true])
    expect(servers.files(0)).toEqual([expect.stringMatching(/\.rejected$/)])
  }

  it.for<[string, (bytes: Uint8Array) => Uint8Array]>([
    ['is empty', (bytes) => bytes.subarray(0, 0)],
    ['lacks its end', (bytes) => bytes.subarray(0, -8)],
    ['ends in zeros', (bytes) => bytes.fill(0, -8)],
    ['has a wrong byte', (bytes) => bytes.fill(0xff, 2000, 2001)],
    ['claims a huge block', (bytes) => bytes.fill(0xff, 0, 4)],
  ])('if it %s', async ([, damage]) => {
    const servers = await stoppedServer()
    const disk = servers.net.disk(servers.at(0).node)
    const [path = ''] = servers.files(0)
    disk.writeFile(path, damage(disk.readFile(path) as Uint8Array))
    await expectRejection(servers)
  })

  it('if it is older than the tombstones, and other servers may have run', async () => {
    const servers = new Servers(2)
    await servers.fill(await servers.start([0]))
    await servers.stop([0])
    await servers.net.advance(HOUR_MS)
    await expectRejection(servers)
  })

  it('if another cluster has written it', async () => {
    const servers = new Servers(1)
    await servers.net.createNode({ name: 'production' })
    await servers.net.advance(5000)
    await servers.fill(await servers.start([0]))
    await servers.stop([0])
    await expectRejection(servers, { join: 'production' })
  })
})
