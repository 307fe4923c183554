import * as v from 'valibot'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { AVAILABLE, KEYS, type Member, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { useOneHost } from '../../../../../test/support/one-host.ts'
import { sample } from '../../../../../test/support/size.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { Link } from './protocol/link.ts'
import { shardedMap } from './index.ts'
import { shardOf } from './protocol/shards.ts'

const statsOf = ({ node }: Member) => (node.stats() as unknown as { rings: [Record<string, number>] }).rings[0]
const total = (members: readonly Member[], field: string): number =>
  members.reduce((sum, member) => sum + (member.node.isClosed ? 0 : (statsOf(member)[field] ?? 0)), 0)

describe('a sharded map', () => {
  it('lets timers run while a loop polls a key on its owner', async () => {
    const { net, members } = await start(1)
    const [{ map }] = members
    await net.settle(map.set('lock', 1))
    const poll = async (): Promise<boolean> => {
      void net.sleep(0).then(() => map.delete('lock'))
      for (let i = 0; i < 2000; i++) if (await map.set('lock', 2, { if: 'absent' })) return true
      return false
    }
    expect(await net.settle(poll())).toBe(true)
  })

  it('says that concurrent operations have not run if the node has not joined, and never runs them', async () => {
    const { net, members, add } = await start(1)
    const { node, map } = await add({}, { join: '10.9.9.9' })
    // The second times out in the queue, and the others at its front.
    const early = [200, 100, 300].map((timeoutMs) => map.increment('k', 1, { timeoutMs }).catch(({ code }) => code))
    const last = map.increment('k')
    expect(await net.settle(Promise.all(early))).toEqual(['ERR_EMPTY_RING', 'ERR_EMPTY_RING', 'ERR_EMPTY_RING'])
    await net.settle(node.join(members[0].node.address))
    await net.settle(last)
    expect(await net.settle(map.get('k'))).toBe(1)
  })

  it('shows every write on all members at once', async () => {
    const { net, members } = await start(3)
    const [{ map: a }, { map: b }] = members
    const steps = async (): Promise<void> => {
      expect(await a.get('k')).toBeUndefined()
      expect(await a.set('k', 1, { if: 'present' })).toBe(false)
      expect(await a.set('k', { at: new Date(5) }, { if: 'absent' })).toBe(true)
      expect(await b.set('k', 2, { if: 'absent' })).toBe(false)
      const { value, version = 0, ttlMs } = (await b.getEntry('k')) ?? {}
      expect([value, ttlMs]).toEqual([{ at: new Date(5) }, Infinity])
      expect([await a.set('k', 3, { if: version }), await a.set('k', 4, { if: version })]).toEqual([true, false])
      expect(await b.increment('k', -0.5)).toEqual({ value: 2.5, ttlMs: Infinity })
      expect([await a.delete('k', { if: version }), await a.delete('k'), await b.delete('k')]).toEqual([
        false,
        true,
        false,
      ])
      expect(await b.expire('k', 1000)).toBe(false)
    }
    await net.settle(steps())
  })

  it('expires keys on time and frees them unread, although the wall clocks differ', async () => {
    const { net, members, all } = await start(3)
    const [{ map }, second, third] = members
    net.jumpClock(second.node, 86_400_000)
    await all((key) => map.increment(key, 1, { ttlMs: 20_000 }))
    await net.advance(5000)
    expect((await net.settle(map.increment('key-0', 1, { ttlMs: 99_000 }))).ttlMs).toBeCloseTo(15_000, -3)
    await net.settle(map.expire('key-1', Infinity))
    net.crash(third.node)
    await net.advance(14_000)
    expect(await net.settle(map.size())).toBe(KEYS.length)
    await net.advance(3000)
    expect([total(members, 'keys'), total(members, 'backupKeys')]).toEqual([1, 1])
  })

  it('counts unfinished writes toward maxBytes', async () => {
    const { members, all } = await start(2, { maxBytes: 1e6 })
    await all((key) => members[0].map.set(key, new Uint8Array(100_000)).catch(() => {}))
    expect(statsOf(members[0])['bytes']).toBeLessThan(2e6)
  })

  it('keeps the deletions of a member that was alone, when it meets its cluster', async () => {
    const { net, members, add, all } = await start(1, AVAILABLE)
    await all((key) => members[0].map.set(key, 'old'))
    await net.advance(1000)
    const lone = await add(AVAILABLE, { join: [] })
    await all((key) => lone.map.delete(key))
    await net.settle(lone.node.join(members[0].node.address))
    await net.advance(20_000)
    expect(await net.settle(lone.map.size())).toBe(0)
  })

  it('lists, counts and clears its keys while members join and leave', async () => {
    const { net, members, add } = await start(3)
    const [{ map }, leaving] = members
    const keys = Array.from({ length: 5000 }, (_, i) => `k${i}`)
    await net.settle(Promise.all(keys.map((key) => map.set(key, 0))))
    const list = async (): Promise<string[]> => {
      const listed: string[] = []
      for await (const key of map.keys())
        if (listed.push(key) === 1500) await Promise.all([add(), leaving.node.leave()])
      return listed
    }
    expect((await net.settle(list())).sort()).toEqual(keys.sort())
    expect(await net.settle(map.size())).toBe(5000)
    await net.settle(map.clear())
    expect([await net.settle(map.size()), total(members, 'bytes')]).toEqual([0, 0])
  })

  it('rejects bad input with a code, and changes nothing', async () => {
    const { net, members, codeOf } = await start(2, { codec: v.union([v.string(), v.pipe(v.number(), v.maxValue(9))]) })
    const [{ map }] = members
    await net.settle(Promise.all([map.set('text', 'a'), map.set('nine', 9)]))
    expect(await codeOf(map.set('k'.repeat(1025), 1))).toBe('ERR_TOO_LARGE')
    expect(await codeOf(map.set('text', 'x'.repeat(1 << 20)))).toBe('ERR_TOO_LARGE')
    for (const call of [
      () => map.set('text', true),
      () => map.set('text', undefined),
      () => map.set('text', 'b', { ttlMs: 0 }),
      () => map.expire('text', Number.NaN),
      () => map.increment('text'),
      () => map.increment('nine'),
      () => map.increment('nine', Infinity),
      () => map.get('text', { timeoutMs: 3_600_000 }),
    ])
      expect(await codeOf(call()), String(call)).toBe('ERR_BAD_OPTION')
    expect(await net.settle(Promise.all([map.get('text'), map.get('nine')]))).toEqual(['a', 9])
  })

  it.for(['owner', 'backup'])('rejects writes while the %s is full, and evicts nothing', async (role) => {
    const { net, members, add, codeOf } = await start(1, role === 'owner' ? { maxBytes: 20_000 } : {})
    const [{ map }] = members
    await net.settle((await add({ weight: 1e-6, ...(role === 'backup' && { maxBytes: 20_000 }) })).map.ready())
    let count = 0
    while ((await codeOf(map.set(`k${count}`, 'x'.repeat(800)))) === 'true') count++
    expect(count).toBeCloseTo(20_000 / (800 + 200 + 550), -0.5) // each key has a shard to itself
    expect(await codeOf(map.set('more', 'x'.repeat(800)))).toBe('ERR_STORE_FULL')
    expect(await net.settle(map.size())).toBe(count)
    await net.settle(Promise.all([map.delete('k0'), map.delete('k1')]))
    expect(await codeOf(map.set('more', 'x'.repeat(800)))).toBe('true')
  })
})

describe.for([false, true])('a sharded map (requireQuorum: %s)', (requireQuorum) => {
  it.for(sample([1, 2, 3]))('counts each increment once while every member crashes in turn (%i)', async (seed) => {
    const { net, members, add } = await start(3, { requireQuorum }, seed)
    const { map: client } = await add({ weight: 0, requireQuorum })
    await net.settle(client.ready())
    const counts = KEYS.slice(0, 20).map(() => 0)
    const run = { isOver: false }
    const loops = counts.map(async (_, i) => {
      while (!run.isOver) {
        expect((await client.increment(`key-${i}`)).value).toBe(++(counts[i] as number))
        await net.sleep(i % 4 === 0 ? 0 : 40)
      }
    })
    for (const { node } of members.slice(0, 3)) {
      await net.advance(30 + 7.3 * seed)
      net.crash(node)
      await net.settle((await add()).map.ready())
    }
    run.isOver = true
    await net.settle(Promise.all(loops))
    await net.advance(1000)
    expect([total(members, 'keys'), total(members, 'backupKeys'), total(members, 'keysWithoutBackup')]).toEqual([
      20, 20, 0,
    ])
    expect(members.flatMap(({ warnings }) => warnings)).not.toContain('ERR_KEYS_LOST')
  })

  it('loses no write when an owner pauses, and accepts none from it that its backup has refused', async () => {
    const { net, members, all } = await start(3, { requireQuorum })
    const [paused, { map }] = members
    await all((key) => map.set(key, 1))
    const late = Promise.all(KEYS.map((key) => paused.map.increment(key, 100, { timeoutMs: 60_000 })))
    await net.advance(0.5)
    net.pause(paused.node)
    await all((key) => map.increment(key, 10))
    await net.advance(5000)
    net.resume(paused.node)
    await net.settle(late)
    expect(new Set(await all((key) => map.get(key)))).toEqual(new Set([111]))
  })

  it('reports the loss of all holders once, and then serves their keys as empty', async () => {
    if (requireQuorum) useOneHost()
    const { net, members, all } = await start(5, { requireQuorum })
    const [{ map, warnings }, , , ...victims] = members
    const losses: unknown[] = []
    map.on('loss', ({ members: names }) => losses.push([...names].sort()))
    await all((key) => map.set(key, 1))
    for (const { node } of victims) net.crash(node)
    await net.advance(20_000)
    const lost = (await all((key) => map.get(key))).filter((value) => value === undefined)
    expect(lost.length / KEYS.length).toBeCloseTo(0.1, 1)
    expect([losses, statsOf(members[0])['losses']]).toEqual([[['n3', 'n4']], 1])
    expect(warnings).toContain('ERR_KEYS_LOST')
  })
})

describe('a sharded map in a partition', () => {
  it('keeps the change of a key that only one side has changed, and drops the others', async () => {
    const { net, members, all } = await start(3, AVAILABLE)
    const [lone, { map }] = members
    await all((key) => map.set(key, 'old'))
    net.partition([lone.node], [members[1].node, members[2].node])
    await net.advance(15_000)
    /** The operations on a key by the lone side and then by the other side, and the result. */
    const cases = [
      [undefined, undefined, 'old'],
      ['set', undefined, 'first'],
      [undefined, 'set', 'second'],
      ['set', 'set', undefined],
      ['delete', undefined, undefined],
      [undefined, 'delete', undefined],
      ['set', 'delete', undefined],
      ['delete', 'set', undefined],
    ] as const
    const caseOf = (key: string) => cases[shardOf(key) % cases.length] as (typeof cases)[number]
    for (const [i, side] of [lone.map, map].entries()) {
      const change = (key: string): Promise<unknown> =>
        caseOf(key)[i] === 'set'
          ? side.set(key, ['first', 'second'][i])
          : caseOf(key)[i]
            ? side.delete(key)
            : side.get(key)
      await all(change)
      await net.advance(1000)
    }
    net.heal()
    await net.advance(30_000)
    expect(await all((key) => lone.map.get(key))).toEqual(KEYS.map((key) => caseOf(key)[2]))
  })

  it.each([false, true])('with requireQuorum, gives up the keys of removed members (prune: %s)', async (prune) => {
    const { net, members, all } = await start(5, { requireQuorum: true })
    const [{ map, node, warnings }] = members
    const nodes = members.map((member) => member.node)
    await all((key) => map.set(key, 1))
    net.partition(nodes.slice(0, 3), nodes.slice(3))
    await net.advance(30_000)
    for (const { name } of nodes.slice(3)) await net.settle(node.remove(name, { prune }))
    await net.advance(10_000)
    expect(new Set(await all((key) => map.get(key)))).toEqual(new Set([1, undefined]))
    expect(warnings).toContain('ERR_KEYS_LOST')
  })

  it('with requireQuorum, fails a key whose copies are all in the minority, even for a new member', async () => {
    const { net, members, add, all, codeOf } = await start(5, { requireQuorum: true })
    const [{ map, node }] = members
    const nodes = members.map((member) => member.node)
    await all((key) => map.set(key, 1))
    net.partition(nodes.slice(0, 3), nodes.slice(3))
    await net.advance(30_000)
    await net.settle((await add(undefined, { join: node.address })).map.ready())
    const outcomes = async (): Promise<Set<unknown>> => {
      const seen = new Set()
      for (const key of KEYS) seen.add(await codeOf(map.get(key)))
      return seen
    }
    expect(await outcomes()).toEqual(new Set(['1', 'ERR_UNAVAILABLE']))
    expect(node.findings().map(({ code }) => code)).toContain('ERR_UNAVAILABLE')
    net.heal()
    await net.advance(30_000)
    expect(await outcomes()).toEqual(new Set(['1']))
  })
})

describe('the backups of a sharded map', () => {
  it('survive as many crashes at once, while members with another number join', async () => {
    const { net, members, add, all } = await start(3, { backups: 0 })
    await all((key) => members[0].map.set(key, key))
    for (const old of members.slice(0, 3)) {
      await net.settle((await add({ backups: 2 })).map.ready())
      expect(await net.settle(old.node.leave())).toEqual({ unconfirmed: [] })
    }
    const last = await add({ backups: 2 })
    await net.settle(last.map.ready())
    for (const { node } of members.slice(3, 5)) net.crash(node)
    expect(await all((key) => last.map.get(key))).toEqual(KEYS)
  })

  it('are in another zone, so that a whole zone can fail', async () => {
    const { net, members, add, all } = await start(0)
    for (const zone of ['a', 'a', 'b', 'b']) await add({}, { zone })
    await net.settle(Promise.all(members.map(({ map }) => map.ready())))
    await all((key) => members[0].map.set(key, key))
    for (const { node } of members.slice(2)) net.cutPower(node)
    expect(await all((key) => members[0].map.get(key))).toEqual(KEYS)
  })

  it('are reported as missing on a lone member, whose leave reports the keys', async () => {
    const { net, members } = await start(1)
    const [{ node, map }] = members
    await net.settle(map.set('secret', 1))
    expect([node.findings().map(({ code }) => code), total(members, 'keysWithoutBackup')]).toEqual([
      ['ERR_NO_BACKUP'],
      1,
    ])
    const { unconfirmed } = await net.settle(node.leave())
    expect(unconfirmed).toMatchObject([{ kind: 'sharded map', name: 'm', reason: 'no-peer', keys: ['secret'] }])
    expect(unconfirmed[0]?.message).not.toContain('secret')
  })

  it('keep every increment of a map whose takeover needs many turns of the event loop', async () => {
    const { net, members, add, all } = await start(3)
    const [{ map }, b, c] = members
    for (let i = 0; i < 50; i++) await all((key) => map.set(`${key}/${i}`, i))
    const increments: Promise<unknown>[] = []
    const stop = net.setInterval(() => void increments.push(map.increment(`key-${increments.length % 200}`)), 1)
    for (const { node } of [b, c]) {
      net.crash(node)
      await net.settle((await add()).map.ready())
    }
    stop()
    await net.settle(Promise.all(increments))
    const counts = (await all((key) => map.get(key))) as number[]
    expect(counts.reduce((sum, count) => sum + count)).toBe(increments.length)
    await net.advance(1000)
    expect([await net.settle(map.size()), total(members, 'backupKeys')]).toEqual([10_200, 10_200])
  })

  it('cost no packet while nothing happens', async () => {
    const { net, members, all } = await start(3)
    await all((key) => members[0].map.set(key, 1))
    await net.advance(1000)
    const received = vi.spyOn(Link.prototype, 'onHeader')
    onTestFinished(() => received.mockRestore())
    await net.advance(60_000)
    expect(received).not.toHaveBeenCalled()
  })
})

it('accepts the version of a key that was written at the start of virtual time', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const map = (await net.createNode()).shardedMap('m')
  await net.settle(map.set('a', 1))
  const entry = await net.settle(map.getEntry('a'))
  expect(await net.settle(map.set('a', 2, { if: entry?.version ?? 'absent' }))).toBe(true)
})
