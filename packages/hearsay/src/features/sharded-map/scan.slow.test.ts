import { describe, expect, it, vi } from 'vitest'
import { AVAILABLE, type MapCluster, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { sample } from '../../../../../test/support/size.ts'
import { findMap, readMapKey, scanMap, writeMapKey } from './inspect.ts'
import { shardOf } from './protocol/shards.ts'
import type { OpenShardedMap } from './sharded-map.ts'

/** Enough for several pages from each of three owners. */
const ENTRIES = new Map(Array.from({ length: 1500 }, (_, i) => [`k${i}`, String(i).padEnd(1500, '.')]))

async function filled(...options: Parameters<typeof start>): Promise<MapCluster> {
  const cluster = await start(...options)
  const [{ map }] = cluster.members
  await cluster.net.settle(Promise.all(Array.from(ENTRIES, ([key, value]) => map.set(key, value))))
  return cluster
}

/** Collects an iterator's items, and calls `onFirst` after the first one. */
async function collect<T>(items: AsyncIterable<T>, onFirst: () => unknown): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) if (all.push(item) === 1) await onFirst()
  return all
}

describe('reading many keys of a sharded map', () => {
  it('selects by prefix, leaves out deleted and expired keys, and includes writes that were not awaited', async () => {
    const { net, members } = await start(3, AVAILABLE)
    const [{ map }, other] = members
    await net.settle(Promise.all([map.set('a:old', 1, { ttlMs: 50 }), map.set('a:gone', 1), map.set('b:1', 'b')]))
    await net.advance(60)
    void map.delete('a:gone')
    void map.set('a:', null)
    void map.set('a:é', { at: new Date(7) })
    const entries = await net.settle(Array.fromAsync(map.entries({ prefix: 'a:' })))
    expect(Object.fromEntries(entries)).toEqual({ 'a:': null, 'a:é': { at: new Date(7) } })
    expect(await net.settle(Array.fromAsync(other.map.keys({ prefix: 'b' })))).toEqual(['b:1'])
    expect(await net.settle(Promise.all([map.size({ prefix: 'a:' }), map.size()]))).toEqual([2, 3])
    expect(await net.settle(map.getMany(['b:1', 'a:old', 'a:', 'b:1']))).toEqual(['b', undefined, null, 'b'])
    await net.settle(map.clear({ prefix: 'a:' }))
    expect(await net.settle(Array.fromAsync(map.keys()))).toEqual(['b:1'])
  })

  it.for([1, 3])(
    'reads many keys after the earlier writes, and before the later ones, on %i members',
    async (count) => {
      const { net, members } = await start(count)
      const [{ map }] = members
      const keys = Array.from({ length: 1000 }, (_, i) => `key-${i}`)
      await net.settle(Promise.all(keys.map((key) => map.set(key, 'old'))))
      const earlier = map.set('key-999', 'earlier')
      const values = map.getMany(keys)
      await net.settle(Promise.all([earlier, values, ...keys.map((key) => map.set(key, 'later'))]))
      expect(await values).toEqual([...Array(999).fill('old'), 'earlier'])
    },
  )

  it('rejects bad input, and an undecodable value', async () => {
    const { net, members, add, codeOf } = await start(1, { codec: 'text' })
    const [{ map }] = members
    for (const prefix of [7, '\ud83d', 'x'.repeat(1025)] as string[]) {
      expect(() => map.entries({ prefix })).toThrow(/prefix|surrogate|limit/)
      expect(await codeOf(map.clear({ prefix }))).toMatch(/ERR_BAD_OPTION|ERR_TOO_LARGE/)
    }
    for (const keys of ['ab', [1], Array(1)]) expect(await codeOf(map.getMany(keys as never))).toBe('ERR_BAD_OPTION')
    expect(await codeOf(map.getMany(Array(100_001).fill('k')))).toBe('ERR_TOO_LARGE')
    expect(await codeOf(map.entries({ signal: AbortSignal.abort() }).next())).toBe('ERR_ABORTED')
    await net.settle(map.set('k', 'no JSON'))
    const other = await add({ codec: 'json' })
    expect(await codeOf(Array.fromAsync(other.map.entries()))).toBe('ERR_UNDECODABLE')
  })

  it.for(sample([1, 2, 3, 4, 5, 6], 2))(
    'lists each entry once while members crash and join (seed %i)',
    async (seed) => {
      const { net, members, add } = await filled(4, {}, seed)
      const disturb = async (): Promise<void> => {
        net.crash(members[2].node)
        await add()
        await net.sleep(37 * seed)
      }
      const entries = await net.settle(collect(members[0].map.entries(), disturb))
      expect([entries.length, new Map(entries)]).toEqual([ENTRIES.size, ENTRIES])
    },
  )

  it('does so for a node that has not opened the map', async () => {
    const { net, members, add } = await filled(3, { codec: 'text' })
    const node = await net.createNode({ name: 'outside', join: members[0].node.address })
    await net.settle(node.ready())
    const disturb = async (): Promise<void> => {
      await net.settle((await add()).map.ready())
      net.crash(members[1].node)
    }
    const entries = (await net.settle(collect(scanMap(node, 'm', { values: true }), disturb))).flat()
    const texts = new Map(entries.map(({ key, value }) => [key, new TextDecoder().decode(value)]))
    expect([entries.length, texts]).toEqual([ENTRIES.size, ENTRIES])
    expect(entries[0]).toMatchObject({ size: 1500, ttlMs: Infinity, label: { class: 'own' } })
  })

  it('lets such a node write and read keys whose owner has just crashed', async () => {
    const { net, members } = await start(3)
    const node = await net.createNode({ name: 'outside', join: members[0].node.address })
    await net.settle(node.ready())
    const ring = await net.settle(findMap(node, 'm'))
    const key = [...ENTRIES.keys()].find((one) => ring.placement.owner(shardOf(one))?.name === 'n1') as string
    net.crash(members[1].node)
    expect(await net.settle(writeMapKey(node, ring, key, Uint8Array.of(0x37), { if: 'absent' }))).toBe(true)
    expect(await net.settle(readMapKey(node, ring, key))).toMatchObject({ json: '7', codec: 'structured' })
  })

  it('cuts a large shard into pages, and continues it on the next owner', async () => {
    const { net, members } = await start(3, { codec: 'text' })
    const keys: string[] = []
    for (let i = 0; keys.length < 30; i++) if (shardOf(`k${i}`) === 7) keys.push(`k${i}`)
    const owns = ({ map }: (typeof members)[0]): boolean =>
      (map as OpenShardedMap<unknown>).holder.context.ownership.isOwner(7)
    const map = members.find((member) => !owns(member))?.map as OpenShardedMap<unknown>
    await net.settle(Promise.all(keys.map((key) => map.set(key, 'x'.repeat(100_000)))))
    const pages: string[][] = []
    const read = async (): Promise<void> => {
      for await (const page of map.scan({ values: true }))
        if (page.length > 0 && pages.push(page.map(({ key }) => key)) === 2) await members.find(owns)?.node.leave()
    }
    await net.settle(read())
    expect(pages.flat()).toEqual(keys.sort())
    expect(pages.map(({ length }) => length)).toEqual(Array(10).fill(3))
  })

  it('fails instead of ending early when its node loses the quorum', async () => {
    const { net, members, codeOf } = await filled(3)
    const [first, ...others] = members
    const cutOff = (): unknown =>
      net.partition(
        [first.node],
        others.map(({ node }) => node),
      )
    expect(await codeOf(collect(first.map.entries(), cutOff))).toMatch(/^ERR_(EMPTY_RING|TIMEOUT)$/)
  })

  it('does not show a write that its backup lacks', async () => {
    const { net, members } = await start(2)
    const map = members[0].map as OpenShardedMap<unknown>
    const key = [...ENTRIES.keys()].find((one) => map.holder.context.ownership.isOwner(shardOf(one))) as string
    await net.settle(map.set(key, 'old'))
    const [backup] = map.holder.shards.local.get(shardOf(key))?.backups ?? []
    vi.spyOn(backup as unknown as { send(): void }, 'send').mockImplementation(() => {})
    map.set(key, 'new').catch(() => {})
    expect(await net.settle(Array.fromAsync(members[1].map.entries()))).toEqual([[key, 'old']])
    expect(map.holder.shards.local.get(shardOf(key))?.hasPending).toBe(true)
  })
})

it('refuses a pattern or a list in place of the options of clear(), and deletes nothing', async () => {
  const { net, members, codeOf } = await start(1)
  const [{ map }] = members
  await net.settle(map.set('kept', 1))
  for (const given of [/^user:/, new Set(['user:asha']), new Map([['prefix', 'user:']]), map.keys({ prefix: 'user:' })])
    expect(await codeOf(map.clear(given as object))).toBe('ERR_BAD_OPTION')
  expect(await codeOf(map.clear(Promise.resolve({ prefix: 'user:' }) as object))).toBe('ERR_BAD_OPTION')
  await net.settle(map.clear(Object.create({ prefix: 'user:' }) as object))
  expect(await net.settle(map.size())).toBe(1)
})
