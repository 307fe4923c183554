import { encodeUtf8 } from 'hearsay-common'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { BackupEncoder } from '../../../packages/hearsay/src/features/backup/index.ts'
import { STORE_BACKUP } from '../../../packages/hearsay/src/features/store/index.ts'
import {
  decodeRecord,
  type EncodedRecord,
  encodeRecord,
} from '../../../packages/hearsay/src/features/store/protocol/replica/record.ts'
import { RecordSignatures } from '../../../packages/hearsay/src/features/store/protocol/replica/record-signatures.ts'
import { MemoryStorage } from '../../../packages/hearsay/src/features/store/protocol/replica/storage.ts'
import type { SignedVersion } from '../../../packages/hearsay/src/features/store/protocol/replica/version.ts'
import type { OpenStoreOptions, ReplicatedStore } from '../../../packages/hearsay/src/index.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { FORGED, STORE_ATTACKS, storeForger } from './stores.ts'
import { dataNetwork, type DataNode } from '../../support/data-node.ts'

const DAY_MS = 86_400_000
const OPTIONS = { conflicts: { 'all/': 'all' } } as const

/** A cluster in which every node has the store `s` open. */
function cluster(strict: boolean, seed = 1) {
  const net = dataNetwork({ strict, seed })
  let first: string | undefined
  const open = async <N extends DataNode>(node: N, options: OpenStoreOptions = {}) => {
    const warnings: string[] = []
    node.on('warning', ({ code }) => warnings.push(code))
    const store = await net.settle(node.store('s', { ...OPTIONS, ...options }))
    await net.settle(store.ready())
    return { node, store, warnings }
  }
  const optionsOf = (name: string) => {
    const join = first ?? []
    first ??= name
    return { name, join, clockOffsetMs: 20_000 * DAY_MS, reputation: false } as const
  }
  return {
    net,
    open,
    optionsOf,
    start: async (name: string, options?: OpenStoreOptions) => open(await net.createNode(optionsOf(name)), options),
    startLiar: async () => open(await net.createNode({ ...optionsOf('liar'), plugins: [storeForger()] })),
    converge: (...all: readonly { store: ReplicatedStore }[]) =>
      net.until(() => new Set(all.map(({ store }) => store.digest)).size === 1, 60_000, 100),
  }
}

async function attacked(strict: boolean) {
  const all = cluster(strict)
  const a = await all.start('a')
  const b = await all.start('b')
  return { ...all, a, b, liar: await all.startLiar() }
}

function contents({ store }: { store: ReplicatedStore }): Record<string, string> {
  const text = (value: Uint8Array): string => Buffer.from(value).toString()
  const lines = [...store.entries()].map(([key, { values, writers }]) => [
    key,
    values.map((value, i) => text(value) + (writers ? ` by ${writers[i]}` : '')).join(', '),
  ])
  return Object.fromEntries(lines) as Record<string, string>
}

function forgeries({ node }: { node: DataNode }): number {
  return node.stats().dropped['ERR_BAD_SIGNATURE'] ?? 0
}

describe.each([true, false])('a store with a lying member (strict: %s)', (strict) => {
  it.each(STORE_ATTACKS)('resists the attack "%s" only in strict mode', async (attack) => {
    const { net, a, b, liar } = await attacked(strict)
    await net.settle(b.store.set('k', 'old', { replicas: 3 }))
    await net.settle(a.store.set('k', 'new', { replicas: 3 }))
    const before = contents(b)
    liar.node.forgeRecord('s', 'k', attack, ['b'])
    await net.advance(20)
    expect(JSON.stringify(contents(b)) === JSON.stringify(before)).toBe(strict)
    if (!strict) return
    await net.advance(3000)
    expect([contents(a), contents(b)]).toEqual([{ k: 'new by a' }, { k: 'new by a' }])
    expect([forgeries(a), forgeries(b)]).toEqual([0, attack === 'rollback' || attack === 'quarantine' ? 0 : 1])
  })

  it('ignores a false deletion history only in strict mode', async () => {
    const { net, a, b, liar } = await attacked(strict)
    liar.node.poisonHistory()
    await net.settle(b.store.compare('liar'))
    await a.store.set('k', 'v')
    await net.advance(500)
    expect(contents(b)).toEqual(strict ? { k: 'v by a' } : {})
  })

  it('keeps a concurrent value that a relay omits, or covers with its writer’s clock id, only in strict mode', async () => {
    const { net, a, b, liar } = await attacked(strict)
    await net.settle(a.store.set('all/1', 'first', { replicas: 3 }))
    await net.settle(b.store.set('all/1', 'second', { seen: [], replicas: 3 }))
    await net.settle(a.store.set('all/2', 'first', { replicas: 3 }))
    const both = liar.node.receivedRecords('s', 'all/1').at(-1) as EncodedRecord
    liar.node.pushRecord('s', { ...both, versions: both.versions.slice(0, 1) })
    const single = liar.node.receivedRecords('s', 'all/2').at(-1) as EncodedRecord
    const genuine = single.versions[0] as SignedVersion
    const stamp = { ...genuine.stamp, logical: 1000 }
    const versions = [{ stamp, untilMs: genuine.untilMs, value: encodeUtf8('own') }]
    liar.node.pushRecord('s', { ...single, versions, seen: strict ? [] : [stamp] }, { writer: 'liar' })
    await net.advance(3000)
    const expected = { 'all/1': 'second by b, first by a', 'all/2': 'own by liar, first by a' }
    expect(contents(a)).toEqual(strict ? expected : { 'all/1': 'second', 'all/2': 'own' })
  })
})

describe('a store in strict mode', () => {
  it('rejects a write in which any field has changed, or that was made for another store', async () => {
    const { net, a, b, liar, converge } = await attacked(true)
    await a.store.set('all/k', 'old')
    const session = a.store.session()
    await session.set('cause', 'v')
    await net.settle(session.set('all/k', 'new', { ttlMs: DAY_MS, replicas: 3 }))
    const record = liar.node.receivedRecords('s', 'all/k').at(-1) as EncodedRecord
    const version = record.versions[0] as SignedVersion
    const { stamp, proof } = version
    const changes: Partial<SignedVersion>[] = [
      { stamp: { ...stamp, node: 1 } },
      { untilMs: version.untilMs + 1 },
      { value: encodeUtf8(FORGED) },
      { origin: undefined },
      { dependencies: [] },
      { proof: { ...proof, writer: 'b' } },
      { proof: { ...proof, keepsAll: false } },
      { proof: { ...proof, replaces: [] } },
      { value: undefined, proof: { ...proof, digest: new Uint8Array(0) } },
    ]
    for (const change of changes) liar.node.pushRecord('s', { ...record, versions: [{ ...version, ...change }] })
    const other = await b.node.store('other')
    liar.node.pushRecord('other', record, { to: ['b'] })
    await net.advance(1000)
    await converge(a, b)
    expect([forgeries(b), other.size, contents(b)['all/k']]).toEqual([changes.length + 1, 0, 'new by a'])
  })

  it.each([{}, { ttlMs: DAY_MS }])('does not take a write (%j) without its value for a deletion', async (options) => {
    const { net, a, b, liar } = await attacked(true)
    await net.settle(a.store.set('k', 'old', { replicas: 3 }))
    net.partition([a.node], [b.node])
    await net.settle(a.store.set('k', 'new', { ...options, replicas: 2 }))
    const record = liar.node.receivedRecords('s', 'k').at(-1) as EncodedRecord
    const versions = record.versions.map((version) => ({ ...version, value: undefined }))
    liar.node.pushRecord('s', { ...record, versions })
    await net.until(() => b.warnings.length > 0, 1000)
    expect([b.store.get('k') !== undefined, forgeries(b)]).toEqual([true, 'ttlMs' in options ? 0 : 1])
  })

  it('names the writer of a value and of a deletion, also to a newcomer after the writer has left', async () => {
    const { net, a, b, liar, start } = await attacked(true)
    const watch = b.store.watch()
    await a.store.batch([
      { key: 'k', value: 'v' },
      { key: 'kept', value: 'v' },
    ])
    expect((await net.settle(watch.next())).value).toMatchObject({ key: 'k', writer: 'a', entry: { writer: 'a' } })
    await watch.next()
    await net.settle(liar.store.delete('k', { replicas: 3 }))
    expect((await watch.next()).value).toMatchObject({ key: 'k', writer: 'liar', entry: undefined })
    await net.settle(liar.node.leave())
    const late = await start('late')
    expect((await late.store.watch('k', { since: 0 }).next()).value).toMatchObject({ writer: 'liar', entry: undefined })
    expect([contents(late), late.store.digest]).toEqual([{ kept: 'v by a' }, a.store.digest])
  })

  it('does not let a member replay a value that was deleted months ago', async () => {
    const { net, a, liar, start } = await attacked(true)
    await net.settle(a.store.set('k', 'v', { replicas: 3 }))
    await net.settle(a.store.delete('k', { replicas: 3 }))
    await net.fastForward(100 * DAY_MS)
    await net.advance(5000)
    const late = await start('late')
    liar.node.pushRecord('s', liar.node.receivedRecords('s', 'k')[0] as EncodedRecord)
    await net.advance(1000)
    expect([contents(a), contents(late)]).toEqual([{}, {}])
  })

  it.each([1])('reads as it does without strict mode after concurrent writes of every kind (seed %i)', async (seed) => {
    const run = async (strict: boolean): Promise<unknown> => {
      const { net, start, converge } = cluster(strict, seed)
      const a = await start('a')
      const b = await start('b')
      const c = await start('c')
      const all = [a, b, c]
      let state = seed
      const random = (bound: number): number => (state = (state * 48_271) % 0x7fffffff) % bound
      const reads: unknown[] = []
      for (let round = 0; round < 6; round++) {
        const cuts = [net.partition([a.node], [b.node, c.node]), net.partition([b.node], [c.node])]
        for (let i = 0; i < 20; i++) {
          const { store } = all[random(3)] as typeof a
          const key = `${['all/', ''][random(2)]}${random(3)}`
          const write = {
            key,
            value: random(5) === 0 ? undefined : `${round}.${i}`,
            ttlMs: [undefined, 500][random(2)],
          }
          const seen = random(4) === 0 && key.startsWith('all/') ? [] : undefined
          await (key.endsWith('0') ? store.session() : store).batch([{ ...write, seen }])
          await net.advance(2)
        }
        for (const heal of cuts) heal()
        await net.advance(600)
        await converge(...all)
        reads.push([...a.store.entries()].map(([key, { values }]) => [key, values]))
      }
      const late = await start('late')
      await converge(late, ...all)
      expect([late, ...all].flatMap(({ warnings }) => warnings.filter((code) => /STORE|SIGNATURE/.test(code)))).toEqual(
        [],
      )
      return reads
    }
    expect(await run(true)).toEqual(await run(false))
  })

  it('blames no member for an untrusted writer, and accepts its records once it is trusted', async () => {
    const { net, open, optionsOf } = cluster(true)
    const { privateKey, publicKey } = dataNetwork({ strict: true, seed: 99 }).operator
    const allow = { guest: publicKey }
    const a = await open(await net.createNode({ ...optionsOf('a'), strict: { ...net.identity('a'), allow } }))
    const operators = [net.operator.publicKey]
    const guest = await open(await net.createNode({ ...optionsOf('guest'), strict: { privateKey, allow, operators } }))
    await net.settle(guest.store.set('k', 'v', { replicas: 2 }))
    await net.settle(guest.node.leave())
    const node = await net.createNode(optionsOf('b'))
    const b = { node, store: await node.store('s', OPTIONS), warnings: [] as string[] }
    node.on('warning', ({ code }) => b.warnings.push(code))
    await expect(net.settle(b.store.ready())).rejects.toMatchObject({ code: 'ERR_NOT_CAUGHT_UP' })
    expect([contents(b), forgeries(b), b.warnings.includes('ERR_STORE_REJECTED')]).toEqual([{}, 0, true])
    expect(b.node.findings().map(({ code }) => code)).toContain('ERR_UNTRUSTED')
    const fixed = await open(await net.restart(b.node, { strict: { ...net.identity('b'), allow } }))
    expect([contents(fixed), fixed.store.digest]).toEqual([{ k: 'v by guest' }, a.store.digest])
  })
})

describe('folders and backups in strict mode', () => {
  async function backUp({ store }: { store: ReplicatedStore }, net: ReturnType<typeof virtualNetwork>) {
    const chunks: Uint8Array[] = []
    await net.settle(store.backup((chunk) => void chunks.push(chunk)))
    return () => chunks
  }

  function tampered(bytes: Uint8Array): EncodedRecord {
    const record = decodeRecord(bytes)
    return encodeRecord({ ...record, versions: record.versions.map((one) => ({ ...one, value: encodeUtf8(FORGED) })) })
  }

  it('survive the switch to strict mode and back, with concurrent values and deletions', async () => {
    const disks = { a: new MemoryStorage(), b: new MemoryStorage(), stale: new MemoryStorage() }
    const plain = cluster(false)
    const a = await plain.start('a', { durable: disks.a })
    const b = await plain.start('b', { durable: disks.b })
    const stale = await plain.start('stale', { durable: disks.stale })
    const many = Array.from({ length: 300 }, (_, i) => ({ key: `many/${i}`, value: 'v' }))
    await a.store.batch([...many, { key: 'gone', value: 'v' }, { key: 'all/k', value: 'replaced' }])
    await plain.converge(a, b, stale)
    await stale.node.close()
    await a.store.batch([
      { key: 'gone', value: undefined },
      { key: 'all/k', value: 'first' },
    ])
    await plain.converge(a, b)
    await b.store.set('all/k', 'second', { seen: [] })
    await plain.converge(a, b)
    const expected = contents(a)
    const backup = await backUp(a, plain.net)
    const withoutWriters = (replica: typeof a): unknown =>
      JSON.parse(JSON.stringify(contents(replica)).replace(/ by \w+/g, ''))

    const strict = cluster(true)
    const all = [await strict.start('new')]
    for (const [name, durable] of Object.entries(disks)) all.push(await strict.start(name, { durable }))
    await strict.converge(...all)
    expect(all.map(withoutWriters)).toEqual(all.map(() => expected))
    expect(all.map(({ warnings }) => warnings)).toEqual([
      [],
      ...Array.from({ length: 3 }, () => ['ERR_STORE_UNSIGNED']),
    ])

    const restored = cluster(true)
    const x = await restored.start('x')
    const y = await restored.start('y')
    await restored.net.settle(x.store.restore(backup))
    await restored.converge(x, y)
    expect([withoutWriters(y), contents(y)['all/k']]).toEqual([expected, 'second by x, first by x'])

    const back = cluster(false)
    const p = await back.start('p', { durable: disks.a })
    const q = await back.start('q')
    await back.net.settle(q.store.restore(await backUp(y, restored.net)))
    await back.converge(p, q)
    expect([contents(p), contents(q)]).toEqual([expected, expected])
    await q.store.set('all/k', 'last')
    await back.converge(p, q)
    expect(contents(p)['all/k']).toBe('last')
  })

  it.each(['ERR_FILE', 'ERR_CLOSED'])(
    'end their verification with %s if the disk fills up, or the node closes',
    async (code) => {
      const plain = cluster(false)
      const a = await plain.start('a', { durable: '/s' })
      await plain.net.settle(a.store.batch(Array.from({ length: 600 }, (_, i) => ({ key: `${i}`, value: 'v' }))))
      const { net, optionsOf } = cluster(true)
      const node = await net.createNode({ ...optionsOf('a'), disk: plain.net.disk(a.node).clone() })
      if (code === 'ERR_FILE') net.disk(node).fill(10_000)
      const opening = node.store('s', { durable: '/s' }).catch((error: unknown) => error)
      await net.advance(0)
      if (code === 'ERR_CLOSED') await node.close()
      expect(await net.settle(opening)).toMatchObject({ code })
    },
  )

  it('neither show nor forward a stored record that was altered, and repair it from a peer', async () => {
    const { net, start, open, converge } = cluster(true)
    const durable = new MemoryStorage()
    const a = await start('a')
    const b = await start('b', { durable })
    await net.settle(a.store.set('k', 'v', { replicas: 2 }))
    await net.settle(b.store.close())
    durable.set('k', tampered(durable.get('k') as Uint8Array).bytes)
    const store = await b.node.store('s', { ...OPTIONS, durable })
    expect(() => store.get('k')).toThrow(expect.objectContaining({ code: 'ERR_CORRUPT' }))
    await net.settle(store.ready())
    await converge(a, { store })
    expect([contents({ store }), forgeries(a), forgeries(b)]).toEqual([{ k: 'v by a' }, 0, 0])
    expect(b.warnings).toEqual(['ERR_STORE_REJECTED'])
    await net.settle(store.close())
    expect((await open(b.node, { durable })).warnings).toEqual([])
  })

  it('are verified once, and not again after later writes, merges, expiries and a crash', async () => {
    const { net, start, open, converge } = cluster(true)
    const options = { durable: '/s' }
    const a = await start('a')
    const b = await start('b', options)
    const large = { key: 'large', value: 'v'.repeat(600_000) }
    await a.store.batch([large, ...['all/k', 'gone', 'replaced'].map((key) => ({ key, value: 'v' }))])
    await a.store.set('short', 'v', { ttlMs: 5000 })
    await converge(a, b)
    await net.settle(b.store.set('all/k', 'second', { seen: [] }))
    await net.settle(b.store.session().set('replaced', 'new'))
    await a.store.delete('gone')
    await net.advance(10_000)
    const expected = contents(a)
    await a.node.close()
    const verify = vi.spyOn(RecordSignatures.prototype, 'verifyInSteps')
    onTestFinished(() => verify.mockRestore())
    net.crash(b.node)
    const restarted = await open(await net.restart(b.node, { join: [] }), options)
    expect([contents(restarted), verify.mock.calls.length]).toEqual([expected, 0])
    const other = await net.createNode({ name: 'other', disk: net.disk(restarted.node).clone() })
    await net.settle((await open(other, options)).store.close())
    expect(verify).toHaveBeenCalledTimes(4)
    await open(other, options)
    expect(verify).toHaveBeenCalledTimes(4)
  })

  it.each(['allow', 'operators'])('are verified again when a writer is removed from strict.%s', async (setting) => {
    const { net, open, optionsOf } = cluster(true)
    const { privateKey, publicKey } = net.operator
    const trust = { allow: { a: publicKey, guest: publicKey }, operators: [publicKey] }
    const durable = new MemoryStorage()
    const a = await open(await net.createNode({ ...optionsOf('a'), strict: { privateKey, ...trust } }), { durable })
    const [name, identity] = setting === 'allow' ? ['guest', { privateKey }] : ['certified', net.identity('certified')]
    const guest = await open(await net.createNode({ ...optionsOf(name), strict: { ...identity, ...trust } }))
    await net.settle(guest.store.set('k', 'v', { replicas: 2 }))
    await net.settle(guest.node.leave())
    const removal = setting === 'allow' ? { allow: { a: publicKey } } : { operators: undefined }
    const node = await net.restart(a.node, { strict: { privateKey, ...trust, ...removal } })
    for (let i = 0; i < 2; i++) {
      const { store } = await open(node, { durable })
      expect(() => store.get('k')).toThrow(expect.objectContaining({ code: 'ERR_CORRUPT' }))
      await net.settle(store.close())
    }
  })

  it('are verified again after a write outside strict mode', async () => {
    const durable = new MemoryStorage()
    const warnings: string[][] = []
    for (const [i, strict] of [true, false, true, true].entries()) {
      const a = await cluster(strict).start('a', { durable })
      await a.store.set(`${i}`, 'v')
      await a.node.close()
      warnings.push(a.warnings)
    }
    expect(warnings).toEqual([[], [], ['ERR_STORE_UNSIGNED'], []])
  })

  it('keep their writers in a restore, unless the store is another one, and are refused if altered', async () => {
    const source = cluster(true)
    const target = cluster(true)
    const durable = new MemoryStorage()
    const a = await source.start('a', { durable })
    const x = await target.start('x')
    await a.store.set('k', 'v')
    const encoder = new BackupEncoder(STORE_BACKUP)
    const history = { settled: new Uint8Array(0), recent: new Uint8Array(0) }
    const header = encoder.header({ name: 's', createdAt: 0, expectedRecords: 1, details: history })
    const forged = [header, encoder.page([tampered(durable.get('k') as Uint8Array)]), encoder.trailer()]
    await expect(target.net.settle(x.store.restore(() => forged))).rejects.toMatchObject({ code: 'ERR_CORRUPT' })
    expect(contents(x)).toEqual({})
    const backup = await backUp(a, source.net)
    const store = await x.node.store('copy')
    await target.net.settle(x.store.restore(backup))
    await target.net.settle(store.restore(backup, { fromStore: 's' }))
    expect([contents(x), contents({ store })]).toEqual([{ k: 'v by a' }, { k: 'v by x' }])
  })
})
