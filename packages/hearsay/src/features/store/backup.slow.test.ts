import { ByteWriter } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'
import type { OpenStoreOptions, ReplicatedStore } from '../../index.ts'
import type { MemoryDisk } from '../../testing/index.ts'
import type { RestoreChange, RestoreOptions, RestoreResult } from '../backup/index.ts'
import { withChecksum } from '../../core/record-checksum.ts'

const DAY_MS = 86_400_000
const NOTHING = { restored: 0, deleted: 0, quarantined: 0, skipped: 0 }

interface Replica {
  readonly node: DataNode
  readonly store: ReplicatedStore
  readonly disk: MemoryDisk
}

class Cluster {
  readonly net = dataNetwork()
  #count = 0

  /** Starts a replica, in a new cluster unless it has a seed. */
  async start(seed?: Replica, options: OpenStoreOptions & { name?: string; disk?: MemoryDisk } = {}): Promise<Replica> {
    const { name = 's', disk, ...storeOptions } = options
    const join = seed?.node.address ?? []
    const node = await this.net.createNode({ name: `n${this.#count++}`, join, disk, clockOffsetMs: 20_000 * DAY_MS })
    const store = await node.store(name, { durable: '/s', ...storeOptions })
    await this.net.settle(store.ready())
    return { node, store, disk: this.net.disk(node) }
  }

  async write({ store }: Replica, values: Record<string, string | undefined>): Promise<void> {
    await this.net.advance(10)
    await this.net.settle(store.batch(Object.entries(values).map(([key, value]) => ({ key, value }))))
  }

  async backUp({ store, disk }: Replica): Promise<Uint8Array> {
    await this.net.settle(store.backup('/backup'))
    return disk.readFile('/backup') as Uint8Array
  }

  restore({ store, disk }: Replica, backup: Uint8Array, options?: RestoreOptions): Promise<RestoreResult> {
    disk.writeFile('/restore', backup)
    return this.net.settle(store.restore('/restore', options))
  }

  async passDays(days: number): Promise<void> {
    await this.net.advance(70_000)
    await this.net.fastForward(days * DAY_MS)
    await this.net.advance(10_000)
  }

  async converge(a: Replica, b: Replica): Promise<Record<string, string>> {
    await this.net.advance(10_000)
    await this.net.until(() => a.store.digest === b.store.digest, 120_000, 100)
    return contents(b.store)
  }
}

function contents(source: Pick<ReplicatedStore, 'entries'>): Record<string, string> {
  return Object.fromEntries([...source.entries()].map(([key, { text }]) => [key, text]))
}

function many(count: number, value: string | undefined): Record<string, string | undefined> {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [`key/${String(i).padStart(4, '0')}`, value]))
}

function withCode(code: string, message = /./): unknown {
  return expect.objectContaining({ code, message: expect.stringMatching(message) as string })
}

describe('store.backup()', () => {
  it.each([undefined, '/s'])('has every earlier write while the store is written (durable: %s)', async (durable) => {
    const cluster = new Cluster()
    const a = await cluster.start(undefined, { durable })
    await cluster.write(a, { ...many(2500, 'old'), gone: undefined })
    let steps = 0
    const onProgress = (): void => {
      const changes = { [`a/${++steps}`]: 'behind', 'key/0000': 'new', 'key/2498': undefined, 'key/2499': 'new' }
      void a.store.batch(Object.entries(changes).map(([key, value]) => ({ key, value })))
    }
    const result = await cluster.net.settle(a.store.backup('/backup', { onProgress }))
    a.disk.cutPower()
    const backup = a.disk.readFile('/backup') as Uint8Array
    expect([result, steps, a.disk.list()]).toEqual([
      { keys: 2499, tombstones: 2, bytes: backup.length },
      3,
      durable === undefined ? ['/backup'] : ['/backup', '/s/cluster', '/s/reserve'],
    ])

    const b = await cluster.start()
    const c = await cluster.start(b)
    expect(await cluster.restore(b, backup)).toMatchObject({ ...NOTHING, restored: 2499, skipped: 2 })
    expect(await cluster.converge(b, c)).toEqual({ ...many(2498, 'old'), 'key/2499': 'new' })
    expect(c.node.stores()).toMatchObject([{ tombstones: 2 }])
  })

  it('keeps the previous file if the disk is full, the signal aborts or the store closes', async () => {
    const cluster = new Cluster()
    const a = await cluster.start()
    const previous = await cluster.backUp(a)
    await cluster.write(a, many(2500, 'value'))
    const attempt = async (error: unknown, options = {}): Promise<void> => {
      await expect(cluster.net.settle(a.store.backup('/backup', options))).rejects.toEqual(error)
      expect([a.disk.list(), a.disk.readFile('/backup')]).toEqual([['/backup', '/s/cluster', '/s/reserve'], previous])
    }
    const free = a.disk.fill(60_000)
    await attempt(withCode('ERR_DISK_FULL'))
    free()
    const abort = new AbortController()
    await attempt(withCode('ERR_ABORTED'), { signal: abort.signal, onProgress: () => abort.abort() })
    await attempt(withCode('ERR_CLOSED'), { onProgress: () => void a.store.close() })
  })

  it('refuses a replica that has not caught up, unless forced', async () => {
    const cluster = new Cluster()
    const a = await cluster.start()
    await cluster.write(a, { key: 'value' })
    const node = await cluster.net.createNode({ name: 'alone', join: '10.9.9.9:7946' })
    const store = await node.store('s')
    await store.set('local', 'value')
    await cluster.net.advance(10_000)
    for (const target of ['/backup', () => {}])
      await expect(cluster.net.settle(store.backup(target))).rejects.toEqual(withCode('ERR_NOT_CAUGHT_UP'))
    expect(await cluster.net.settle(store.backup('/backup', { force: true }))).toMatchObject({ keys: 1 })
    await cluster.net.settle(node.join(a.node.address))
    await cluster.net.settle(store.ready())
    expect(await cluster.net.settle(store.backup('/backup'))).toMatchObject({ keys: 2 })
  })

  it('refuses a replica whose first sync was interrupted, until a whole backup has been merged', async () => {
    const cluster = new Cluster()
    const { net } = cluster
    const source = await cluster.start()
    await cluster.write(source, many(40, 'x'.repeat(100_000)))
    const backup = await cluster.backUp(source)
    const node = await net.createNode({ name: 'new', join: source.node.address, clockOffsetMs: 20_000 * DAY_MS })
    const store = await node.store('s')
    await net.until(() => store.size > 0)
    net.pause(source.node)
    await net.until(() => node.member(source.node.name)?.status === 'failed', 60_000, 100)
    await net.settle(node.remove(source.node.name))
    await expect(net.settle(store.ready())).rejects.toEqual(withCode('ERR_NOT_CAUGHT_UP'))
    const replica = { node, store, disk: net.disk(node) }
    await cluster.restore(replica, backup, { prefix: 'key/000' })
    await expect(net.settle(store.backup('/backup'))).rejects.toEqual(withCode('ERR_NOT_CAUGHT_UP'))
    await cluster.restore(replica, backup)
    await net.settle(store.ready())
    expect(await net.settle(store.backup('/backup'))).toMatchObject({ keys: 40 })
  })

  it('replaces a file that may have keys with a backup that has none only if forced', async () => {
    const cluster = new Cluster()
    const a = await cluster.start()
    await cluster.write(a, { ...many(1100, undefined), last: 'value' })
    const good = await cluster.backUp(a)
    await cluster.write(a, { last: undefined })
    for (const existing of [good, good.subarray(0, 100)]) {
      a.disk.writeFile('/backup', existing)
      await expect(cluster.backUp(a)).rejects.toEqual(withCode('ERR_REFUSED'))
      expect([a.disk.list(), a.disk.readFile('/backup')]).toEqual([['/backup', '/s/cluster', '/s/reserve'], existing])
    }
    a.disk.writeFile('/placeholder', new Uint8Array(0))
    for (const [path, force] of [
      ['/backup', true],
      ['/backup', false],
      ['/placeholder', false],
    ] as const)
      expect(await cluster.net.settle(a.store.backup(path, { force }))).toMatchObject({ keys: 0 })
  })
})

describe('store.restore()', () => {
  it('restores exact keys, and rejects a selection that the backup lacks', async () => {
    const cluster = new Cluster()
    const a = await cluster.start()
    const empty = await cluster.backUp(a)
    await cluster.write(a, { 'order/1': 'pending', 'order/10': 'pending', gone: undefined })
    const backup = await cluster.backUp(a)
    await cluster.write(a, { 'order/1': undefined, 'order/10': 'paid' })
    for (const [file, options, message] of [
      [empty, {}, /is empty/],
      [backup, { prefix: 'ordr' }, /no key that starts with "ordr"/],
      [backup, { keys: ['order/1', 'order/', 'gone'] }, /no value for "gone", "order\/",/],
      [backup, { keys: [] }, /empty list/],
    ] as const) {
      const restoring = cluster.restore(a, file, { mode: 'overwrite', ...options })
      await expect(restoring).rejects.toEqual(withCode('ERR_NO_SUCH_KEY', message))
    }
    expect(contents(a.store)).toEqual({ 'order/10': 'paid' })
    await cluster.restore(a, backup, { mode: 'overwrite', keys: ['order/1'] })
    expect(contents(a.store)).toEqual({ 'order/1': 'pending', 'order/10': 'paid' })
  })

  it.each([
    ['merge', { restored: 2, deleted: 1, skipped: 3, superseded: 2 }, 'added a, deleted d, replaced r'],
    ['overwrite', { restored: 5, skipped: 1, superseded: 0 }, 'added a, added gone, replaced newer, replaced r'],
  ] as const)('predicts its changes in a dry run: %s', async (mode, counts, listed) => {
    const cluster = new Cluster()
    const source = await cluster.start()
    const a = await cluster.start()
    await cluster.write(a, { r: 'live', d: 'live' })
    await cluster.write(source, { a: 'old', r: 'old', d: undefined, gone: 'old', newer: 'old', same: 'old' })
    await cluster.write(a, { gone: undefined, newer: 'live', same: 'old' })
    const backup = await cluster.backUp(source)
    const { digest } = a.store
    for (const dryRun of [true, false]) {
      const changes: string[] = []
      const onChange = ({ key, change }: RestoreChange): unknown => changes.push(`${change} ${key}`)
      expect(await cluster.restore(a, backup, { mode, dryRun, onChange })).toMatchObject({ ...NOTHING, ...counts })
      expect([changes.join(', '), a.store.digest === digest]).toEqual([listed, dryRun])
    }
  })

  it('fills the quarantine only in a real run, from which exact keys can be taken', async () => {
    const cluster = new Cluster()
    const a = await cluster.start()
    const { quarantine } = a.store
    await cluster.write(a, { k1: 'old', k10: 'old', k2: 'old', k20: 'old' })
    const backup = await cluster.backUp(a)
    await cluster.write(a, { k1: undefined, k10: undefined, k2: undefined, k20: undefined })
    await cluster.passDays(40)
    expect([(await cluster.restore(a, backup, { dryRun: true })).quarantined, quarantine.size]).toEqual([4, 0])
    await cluster.restore(a, backup)
    expect(await cluster.net.settle(quarantine.restore({ keys: ['k1', 'k', 'k1'] }))).toBe(1)
    expect(await cluster.net.settle(quarantine.discard({ keys: ['k2', 'k1'] }))).toBe(1)
    expect([contents(a.store), contents(quarantine)]).toEqual([{ k1: 'old' }, { k10: 'old', k20: 'old' }])
  })

  it('merges into a live cluster, where the newer write or deletion wins', async () => {
    const cluster = new Cluster()
    const source = await cluster.start()
    const a = await cluster.start()
    const b = await cluster.start(a)
    await cluster.write(a, { older: 'live', deletedBefore: 'live' })
    await cluster.write(source, { older: 'backup', deletedBefore: undefined, newer: 'backup', deletedAfter: 'backup' })
    await cluster.write(a, { newer: 'live', deletedAfter: undefined, other: 'live' })
    const backup = await cluster.backUp(source)
    expect(await cluster.restore(a, backup)).toMatchObject({ restored: 1, deleted: 1, quarantined: 0, skipped: 2 })
    expect(await cluster.converge(a, b)).toEqual({ older: 'backup', newer: 'live', other: 'live' })
    expect(await cluster.restore(b, backup)).toMatchObject({ ...NOTHING, skipped: 4 })
  })

  it('overwrites later changes under a prefix, and keeps expiry times and concurrent values', async () => {
    const cluster = new Cluster()
    const options = { conflicts: { 'p/cart': 'all' as const } }
    const a = await cluster.start(undefined, options)
    const b = await cluster.start(a, options)
    await cluster.write(a, { 'p/changed': 'old', 'p/deleted': 'old', 'p/created': undefined, outside: 'old' })
    const ttls = [a.store.set('p/long', 'old', { ttlMs: 600_000 }), a.store.set('p/short', 'old', { ttlMs: 15_000 })]
    await cluster.net.settle(Promise.all([...ttls, a.store.set('p/cart', 'tea'), b.store.set('p/cart', 'milk')]))
    await cluster.converge(a, b)
    const before = { expiresAt: a.store.get('p/long')?.expiresAt, cart: a.store.get('p/cart')?.values }
    const backup = await cluster.backUp(a)
    await cluster.write(b, { 'p/changed': 'new', 'p/deleted': undefined, 'p/created': 'new', outside: 'new' })
    await cluster.write(b, { 'p/long': 'new', 'p/cart': 'new' })
    await cluster.converge(a, b)
    const result = await cluster.restore(a, backup, { mode: 'overwrite', prefix: 'p/' })
    expect(result).toMatchObject({ ...NOTHING, restored: 4, skipped: 2 })
    const { 'p/cart': _, ...others } = await cluster.converge(a, b)
    expect(others).toEqual({
      'p/changed': 'old',
      'p/deleted': 'old',
      'p/created': 'new',
      'p/long': 'old',
      outside: 'new',
    })
    expect({ expiresAt: b.store.get('p/long')?.expiresAt, cart: b.store.get('p/cart')?.values }).toEqual(before)
    expect(before.cart).toHaveLength(2)
  })

  it('quarantines what may have been deleted in the 40 days since the backup', async () => {
    const cluster = new Cluster()
    const a = await cluster.start()
    const b = await cluster.start(a)
    await cluster.write(a, { kept: 'old', deleted: 'old' })
    const backup = await cluster.backUp(a)
    await cluster.write(a, { deleted: undefined })
    await cluster.passDays(40)
    expect(await cluster.restore(b, backup)).toMatchObject({ ...NOTHING, quarantined: 1, skipped: 1 })
    expect([await cluster.converge(a, b), contents(b.store.quarantine)]).toEqual([{ kept: 'old' }, { deleted: 'old' }])
    await cluster.restore(b, backup, { mode: 'overwrite' })
    expect([await cluster.converge(b, a), b.store.quarantine.size]).toEqual([{ kept: 'old', deleted: 'old' }, 0])
  })

  it.each([
    [{}, { deleted: 'old' }],
    [{ prefix: 'a' }, {}],
  ])('adopts the deletion history only after a complete merge: %j', async (options, quarantined) => {
    const cluster = new Cluster()
    const source = await cluster.start()
    await cluster.write(source, { a: 'old', b: 'old' })
    await cluster.write(source, { deleted: 'old' })
    const disk = source.disk.clone()
    await cluster.write(source, { deleted: undefined })
    await cluster.passDays(40)
    const backup = await cluster.backUp(source)
    await cluster.passDays(40)
    const a = await cluster.start()
    const b = await cluster.start(a)
    await cluster.restore(a, backup, options)
    disk.remove('/s/cluster') // it was written with other seeds, in the cluster that has been lost
    const returned = await cluster.start(a, { disk })
    await cluster.converge(a, returned)
    expect(await cluster.converge(a, b)).toMatchObject({ a: 'old', b: 'old' })
    expect(contents(returned.store.quarantine)).toEqual(quarantined)
  })

  it('does not quarantine the rest of a slow merge because an earlier record has lost', async () => {
    const cluster = new Cluster()
    const source = await cluster.start()
    const a = await cluster.start()
    await cluster.write(source, many(1500, 'backup'))
    await cluster.write(source, { first: 'backup' })
    const chunks: Uint8Array[] = []
    await cluster.net.settle(source.store.backup((chunk) => chunks.push(chunk)))
    await cluster.write(a, { first: 'live', purged: undefined })
    await cluster.passDays(40)
    let pauses = 0
    let resume = (): void => {}
    const restoring = a.store.restore(async function* () {
      yield* chunks.slice(0, 2)
      if (pauses++ > 0) await new Promise<void>((resolve) => (resume = resolve))
      yield* chunks.slice(2)
    })
    await cluster.net.advance(100_000)
    resume()
    expect(await cluster.net.settle(restoring)).toMatchObject({ ...NOTHING, restored: 1500, skipped: 1 })
  })

  it('rejects a backup in which any byte is changed or missing, and changes nothing', async () => {
    const cluster = new Cluster()
    const source = await cluster.start()
    const a = await cluster.start()
    await cluster.write(source, { key: 'value' })
    const backup = await cluster.backUp(source)
    for (const [i, byte] of backup.entries()) {
      await expect(cluster.restore(a, backup.subarray(0, i))).rejects.toEqual(withCode('ERR_CORRUPT', /truncated/))
      const error = i < 15 ? withCode('ERR_BAD_OPTION', /not a hearsay backup/) : withCode('ERR_CORRUPT')
      await expect(cluster.restore(a, backup.with(i, byte ^ 1))).rejects.toEqual(error)
    }
    await expect(cluster.restore(a, Uint8Array.of(...backup, 0))).rejects.toEqual(withCode('ERR_CORRUPT', /extra/))
    await expect(cluster.net.settle(a.store.restore('/missing'))).rejects.toEqual(withCode('ERR_NO_SUCH_FILE'))
    const header = new ByteWriter()
    header.raw(Uint8Array.of(1, 0, 3))
    const newer = Uint8Array.of(...backup.subarray(0, 15), 0, 0, 0, 11, ...withChecksum(header))
    await expect(cluster.restore(a, newer)).rejects.toEqual(withCode('ERR_UNSUPPORTED', /format 3/))
    expect(a.store.size).toBe(0)
  })

  it('reads chunks, and rejects them if they are reordered or change after the verification', async () => {
    const cluster = new Cluster()
    const source = await cluster.start()
    const a = await cluster.start()
    await cluster.write(source, many(2500, 'value'))
    const chunks: Uint8Array[] = []
    await cluster.net.settle(source.store.backup((chunk) => chunks.push(chunk)))
    await cluster.write(source, { later: 'value' })
    const versions = [chunks, [await cluster.backUp(source)]]
    const restore = (read: () => Uint8Array[]): Promise<unknown> => cluster.net.settle(a.store.restore(read))
    await expect(restore(() => chunks.toSpliced(2, 1))).rejects.toEqual(withCode('ERR_CORRUPT', /damaged/))
    await expect(restore(() => versions.shift() ?? [])).rejects.toEqual(withCode('ERR_CORRUPT', /has changed/))
    expect(a.store.size).toBe(0)
    expect(await restore(() => chunks)).toMatchObject({ restored: 2500 })
  })

  it('needs fromStore for the backup of another store', async () => {
    const cluster = new Cluster()
    const source = await cluster.start()
    const a = await cluster.start(undefined, { name: 'copy' })
    await cluster.write(source, { key: 'value' })
    const backup = await cluster.backUp(source)
    await expect(cluster.restore(a, backup)).rejects.toEqual(withCode('ERR_BAD_OPTION', /from store "s", not "copy"/))
    expect(await cluster.restore(a, backup, { fromStore: 's' })).toMatchObject({ restored: 1 })
  })

  it.each(['merge', 'overwrite'] as const)('checks the limits before it writes anything: %s', async (mode) => {
    const cluster = new Cluster()
    const source = await cluster.start()
    await cluster.write(source, { ...many(1500, 'v'), last: 'four' })
    const backup = await cluster.backUp(source)
    for (const [options, code] of [
      [{ maxKeys: 1500 }, 'ERR_STORE_FULL'],
      [{ maxValueBytes: 3 }, 'ERR_TOO_LARGE'],
    ] as const) {
      const a = await cluster.start(undefined, options)
      await expect(cluster.restore(a, backup, { mode })).rejects.toEqual(withCode(code))
      expect(a.store.size).toBe(0)
    }
    const exact = await cluster.start(undefined, { maxKeys: 1501, maxValueBytes: 4 })
    for (const _ of [1, 2]) await cluster.restore(exact, backup, { mode })
    expect(exact.store.size).toBe(1501)
  })

  it('respects the partition policy', async () => {
    const cluster = new Cluster()
    const backup = await cluster.backUp(await cluster.start())
    const node = await cluster.net.createNode({ name: 'alone', partition: { expected: 3 } })
    const store = await node.store('s', { policy: 'read-only-minority' })
    const restoring = cluster.net.settle(store.restore(() => [backup]))
    await expect(restoring).rejects.toEqual(withCode('ERR_NO_QUORUM'))
  })

  it('can be repeated after an abort, and fails if the disk is full', async () => {
    const cluster = new Cluster()
    const source = await cluster.start()
    const a = await cluster.start()
    const full = await cluster.start()
    await cluster.write(source, many(2500, 'value'))
    const backup = await cluster.backUp(source)
    const abort = new AbortController()
    const onProgress: RestoreOptions['onProgress'] = ({ phase }) => phase === 'restore' && abort.abort()
    await expect(cluster.restore(a, backup, { signal: abort.signal, onProgress })).rejects.toEqual(
      withCode('ERR_ABORTED'),
    )
    expect(await cluster.restore(a, backup)).toMatchObject({ restored: 1476, skipped: 1024 })
    expect(a.store.digest).toBe(source.store.digest)
    full.disk.fill()
    await expect(cluster.restore(full, backup)).rejects.toEqual(withCode('ERR_FILE', /disk is full/))
  })
})

// regression: interrupted-restore-cannot-be-run-again
describe('a restore that is completed later', () => {
  it.each(['prefix', 'abort', 'crash'])('loses no key if the store is written meanwhile (%s)', async (how) => {
    const cluster = new Cluster()
    const { net } = cluster
    const lost = await cluster.start()
    await cluster.write(lost, many(3000, 'v'))
    await cluster.write(lost, { 'config/hot': '1', 'config/gone': '1', 'config/old': '1' })
    await cluster.write(lost, { 'config/gone': undefined })
    await net.advance(60_000)
    await cluster.write(lost, { 'config/old': undefined })
    await cluster.passDays(30.5)
    const backup = await cluster.backUp(lost)
    net.crash(lost.node)
    await net.fastForward(DAY_MS)

    const a = await cluster.start()
    const b = await cluster.start(a)
    await cluster.write(a, { 'z/new': '1' })
    await net.advance(5000)
    const stop = new AbortController()
    const onProgress: RestoreOptions['onProgress'] = ({ phase }) => phase === 'restore' && stop.abort()
    await cluster
      .restore(a, backup, how === 'prefix' ? { prefix: 'config/' } : { signal: stop.signal, onProgress })
      .catch((error: unknown) => expect(error).toEqual(withCode('ERR_ABORTED')))
    await net.until(() => b.store.get('config/hot') !== undefined)
    if (how === 'crash') net.crash(a.node)
    await cluster.write(b, { 'config/hot': '2' })
    const c = await cluster.start(b)
    await cluster.write(c, { 'config/hot': '3' })
    await net.advance(180_000)

    expect(await cluster.restore(c, backup)).toMatchObject({ quarantined: 0 })
    expect(await cluster.converge(c, b)).toEqual({ ...many(3000, 'v'), 'config/hot': '3', 'z/new': '1' })
  })

  it('still forgets tombstones in time, and remembers those deletions', async () => {
    const cluster = new Cluster()
    const lost = await cluster.start()
    await cluster.write(lost, { kept: '1', deleted: '1' })
    const backup = await cluster.backUp(lost)
    const a = await cluster.start()
    await cluster.restore(a, backup)
    await cluster.write(a, { deleted: undefined })
    for (const days of [16, 16]) await cluster.passDays(days)
    expect(a.node.stores()[0]?.tombstones).toBe(0)
    expect(await cluster.restore(a, backup)).toMatchObject({ restored: 0, quarantined: 1 })
  })
})
