import { ByteWriter } from 'hearsay-common'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { AVAILABLE, KEYS, type Member, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { useOneHost } from '../../../../../test/support/one-host.ts'
import { SessionStore } from '../../adapters/express-session/index.ts'
import { candidate } from '../../core/placement.ts'
import { VirtualSocket } from '../../testing/virtual-tcp.ts'
import { witness } from '../quorum/index.ts'
import { Ledger } from '../quorum/protocol/ledger.ts'
import { Ownership } from '../ring/protocol/ownership.ts'
import { Connections } from './connections.ts'
import { shardedMap } from './index.ts'
import { History } from './protocol/history.ts'
import { Link } from './protocol/link.ts'
import { Primary } from './protocol/primary.ts'
import { writeRecord } from './protocol/records.ts'
import { Replication } from './protocol/replication.ts'
import type { Participant } from './protocol/link.ts'
import type { Shard } from './protocol/shard.ts'
import { shardOf } from './protocol/shards.ts'
import { View } from './protocol/view.ts'
import { WAIT } from './protocol/work.ts'

const QUORUM = { requireQuorum: true }
const nodesOf = (members: readonly Member[]) => members.map(({ node }) => node)
const codeOfError = ({ code }: { code: string }): string => code

afterEach(() => void vi.restoreAllMocks())

it('tests its connection to a busy member every two seconds, and not at every tick', async () => {
  const { net, members, all } = await start(2)
  const checkConnection = vi.spyOn(Ownership.prototype, 'checkConnection')
  net.block(members[1].node, 3500)
  await all((key) => members[0].map.set(key, 1))
  expect(checkConnection).toHaveBeenCalledTimes(1)
})

describe('a sharded map with requireQuorum', () => {
  // regression: quorum-map-serves-keys-as-empty-when-a-partition-heals
  it('never serves a key as empty while its holders return', async () => {
    const { net, members, all } = await start(5, QUORUM)
    const [{ map }] = members
    await all((key) => map.set(key, 1000))
    net.partition(nodesOf(members.slice(0, 3)), nodesOf(members.slice(3)))
    await net.advance(25_000)
    expect(new Set(await all((key) => map.get(key).catch(codeOfError)))).toEqual(new Set([1000, 'ERR_UNAVAILABLE']))
    net.heal()
    const increment = async (key: string): Promise<unknown> => {
      const outcome = await map.increment(key).then(({ value }) => value, codeOfError)
      return outcome === 'ERR_UNAVAILABLE' ? net.sleep(10).then(() => increment(key)) : outcome
    }
    expect(new Set(await all(increment))).toEqual(new Set([1001]))
  })

  it('loses no key to a firewall that refuses connections', async () => {
    const { net, members, all } = await start(5, QUORUM)
    const [{ map }] = members
    await all((key) => map.set(key, 1))
    net.partition(nodesOf(members.slice(0, 3)), nodesOf(members.slice(3)))
    const connect = VirtualSocket.connect.bind(VirtualSocket)
    const firewall = vi.spyOn(VirtualSocket, 'connect').mockImplementation((tcp, from, to, ...rest) => {
      const sides = new Set([from, to].map((machine) => (machine?.simNode.index ?? 0) < 3))
      return connect(tcp, from, sides.size === 1 ? to : undefined, ...rest)
    })
    await net.advance(30_000)
    const during = new Set(await all((key) => map.get(key).catch(codeOfError)))
    firewall.mockRestore()
    net.heal()
    await net.advance(30_000)
    expect(new Set(await all((key) => map.get(key)))).toEqual(new Set([1]))
    expect(during).toEqual(new Set([1, 'ERR_UNAVAILABLE']))
  })

  it.each(['share a host with a member', 'restart', 'are removed'])(
    'gives up the keys of crashed holders that %s',
    async (proof) => {
      if (proof === 'share a host with a member') useOneHost()
      const { net, members, all } = await start(5, QUORUM)
      const [{ map, node, warnings }] = members
      await all((key) => map.set(key, 1))
      const victims = nodesOf(members.slice(3))
      for (const victim of victims) net.crash(victim)
      await net.advance(10_000)
      for (const victim of victims) {
        if (proof === 'restart') await net.restart(victim)
        if (proof === 'are removed') await net.settle(node.remove(victim.name, { prune: true }))
      }
      await net.advance(10_000)
      expect(new Set(await all((key) => map.get(key)))).toEqual(new Set([1, undefined]))
      expect(warnings).toContain('ERR_KEYS_LOST')
    },
  )

  // regression: quorum-map-loses-writes-with-a-tie-breaker
  it.each(['has weight 0', 'is a witness'])('keeps its writes through two partitions, if a voter %s', async (kind) => {
    const { net, add, all } = await start(0)
    const voter = { partition: { expected: 3 } }
    const a = await add(QUORUM, voter)
    const b = await add(QUORUM, voter)
    const third =
      kind === 'has weight 0'
        ? (await add({ ...QUORUM, weight: 0 }, voter)).node
        : await net.createNode({ ...voter, join: 'n0', plugins: [witness()] })
    await net.settle(Promise.all([a.map.ready(), b.map.ready()]))
    await all((key) => a.map.increment(key))
    net.partition([a.node], [b.node, third])
    await net.advance(10_000)
    await all((key) => b.map.increment(key))
    net.heal()
    net.partition([b.node], [a.node, third])
    await net.advance(15_000)
    expect(new Set(await all((key) => a.map.increment(key).catch(codeOfError)))).toEqual(new Set(['ERR_EMPTY_RING']))
    net.heal()
    await net.advance(15_000)
    expect(new Set(await all((key) => a.map.get(key)))).toEqual(new Set([2]))
  })

  it('keeps serving while a member crashes again and again just after its start', async () => {
    const { net, members, add } = await start(3, QUORUM)
    const writes: Promise<unknown>[] = []
    const write = (): Promise<unknown> => members[0].map.set(`k${writes.length}`, 1, { timeoutMs: 6000 })
    const stop = net.setInterval(() => void writes.push(write().catch(codeOfError)), 200)
    for (let i = 0; i < 8; i++) {
      const { node } = await add()
      await net.advance(500)
      net.crash(node)
      await net.advance(1000)
    }
    stop()
    expect(new Set(await net.settle(Promise.all(writes)))).toEqual(new Set([true]))
  })

  it('starts again as empty after all its members have left, while the voters stay', async () => {
    const { net, add } = await start(0)
    const voter = { partition: { expected: 3 }, join: 'v0' }
    for (const name of ['v0', 'v1', 'v2']) await net.createNode({ ...voter, name, plugins: [witness()] })
    const old = await add(QUORUM, voter)
    await net.settle(
      old.map
        .ready()
        .then(() => old.map.set('k', 1))
        .then(() => old.node.leave()),
    )
    const next = await add(QUORUM, voter)
    expect(await net.settle(next.map.ready().then(() => next.map.get('k')))).toBeUndefined()
    expect(next.warnings).toContain('ERR_KEYS_LOST')
  })
})

describe.each([AVAILABLE, QUORUM])('a sharded map with %o', (options) => {
  // regression: member-without-tcp-blocks-the-map-forever
  it('goes on without a member that has lost TCP, and takes it back', async () => {
    const { net, members, all } = await start(3, options)
    const [{ map }, , blocked] = members
    await all((key) => map.set(key, 1))
    const repairs = [net.drop('tcp', [blocked.node]), net.drop('tcp', undefined, [blocked.node])]
    await all((key) => map.increment(key, 1, { timeoutMs: 40_000 }))
    for (const repair of repairs) repair()
    await net.advance(40_000)
    expect(new Set(await all((key) => blocked.map.get(key)))).toEqual(new Set([2]))
  })

  it('reports a loss on a member that keeps no keys', async () => {
    if (options === QUORUM) useOneHost()
    const { net, members, add } = await start(5, options)
    const client = await add({ ...options, weight: 0 })
    await net.advance(8000)
    for (const { node } of members.slice(0, 2)) net.crash(node)
    await net.advance(options === QUORUM ? 15_000 : 35_000) // only on one host is a refusal proof of an exit
    expect(client.warnings).toContain('ERR_KEYS_LOST')
  })

  // regression: read-overtakes-own-write
  it("keeps one member's operations on a key in order, also through a crash", async () => {
    const { net, members, all } = await start(3, options)
    const [{ map }, { node }] = members
    void net.sleep(5).then(() => net.crash(node))
    const results = await all((key) =>
      Promise.all([map.set(key, 1), map.get(key), map.increment(key), map.get(key), map.delete(key), map.get(key)]),
    )
    expect(results).toEqual(KEYS.map(() => [true, 1, { value: 2, ttlMs: Infinity }, 2, true, undefined]))
  })
})

describe('a sharded map', () => {
  // regression: one-busy-key-takes-one-write-per-round-trip
  it('takes 30,000 increments of one key per second at a round trip of 2 ms', async () => {
    const { net, members } = await start(3, {}, 1, { latency: 0.9 })
    const sums: number[] = []
    const stop = net.setInterval(() => {
      for (const { map } of members)
        for (let i = 0; i < 10; i++) void map.increment('k').then(({ value }) => sums.push(value))
    }, 1)
    await net.advance(300.5)
    stop()
    await net.advance(10)
    expect(sums.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 9000 }, (_, i) => i + 1))
  })

  describe.each(['an old member', 'a member that has started meanwhile'])('with %s as its only client', (client) => {
    it.each([1, 2, 3])('reads no old value and loses no write while a partition heals, seed %i', async (seed) => {
      const { net, members, add, all } = await start(4, {}, seed, { latency: 2 })
      const [cutOff, other] = members
      await all((key) => other.map.set(key, 0))
      net.partition([cutOff.node], nodesOf(members.slice(1)))
      await net.advance(20_000)
      const { map, node } = client === 'an old member' ? other : await add({}, { join: other.node.address })
      net.partition([cutOff.node], [node])
      await all((key) => map.increment(key))
      const stop = new AbortController()
      const wrongKeys = KEYS.slice(0, 20).map(async (key) => {
        for (let count = 1; !stop.signal.aborted; await net.sleep(5))
          if ((await map.get(key)) !== count || (await map.increment(key)).value !== ++count) return key
        return []
      })
      net.heal()
      await net.until(() => cutOff.node.member(node.name)?.status === 'alive')
      await net.advance(3000)
      stop.abort()
      expect((await net.settle(Promise.all(wrongKeys))).flat()).toEqual([])
    })
  })

  it.each([1, 2, 3])('neither undoes a logout nor misses a login while a partition heals, seed %i', async (seed) => {
    const { net, members, add, all } = await start(3, AVAILABLE, seed, { latency: 5 })
    const client = await add({ ...AVAILABLE, weight: 0 })
    const store = new SessionStore(client.map)
    const session = { user: 'asha' }
    await all((key) => store.set(`old-${key}`, session))
    net.partition(nodesOf([members[0], client]), nodesOf(members.slice(1, 3)))
    await net.advance(20_000)
    await all((key) => Promise.all([store.destroy(`old-${key}`), store.set(`new-${key}`, session)]))
    const stop = new AbortController()
    const wrongKeys = KEYS.slice(0, 40).map(async (key) => {
      for (; !stop.signal.aborted; await net.sleep(2))
        if ((await store.get(`old-${key}`)) || !(await store.get(`new-${key}`))) return key
      return []
    })
    net.heal()
    await net.until(() => client.node.member(members[1].node.name)?.status === 'alive')
    await net.advance(1000)
    stop.abort()
    expect((await net.settle(Promise.all(wrongKeys))).flat()).toEqual([])
  })

  it('serves a new member after a crash, although a member without keys is slow', async () => {
    const { net, members, add, all } = await start(3)
    const slow = await add({ weight: 0 })
    await all((key) => members[0].map.set(key, 1))
    net.crash(members[2].node)
    await net.advance(30_000)
    const node = await net.createNode({ join: members[0].node.address, plugins: [shardedMap()] })
    await net.advance(2000)
    net.block(slow.node, 3500)
    const startedAt = net.now
    const map = node.shardedMap('m', { weight: 0 })
    expect(new Set(await all(async (key) => (await map.increment(key), map.get(key))))).toEqual(new Set([2]))
    expect(net.now - startedAt).toBeLessThan(500)
  })

  it('serves two thirds of the reads of three members without a message', async () => {
    const { net, members, all } = await start(3)
    await all((key) => members[0].map.set(key, 1))
    await net.advance(200)
    net.addLatency(100)
    let served = 0
    for (const { map } of members) for (const key of KEYS) void map.get(key).then((value) => (served += Number(value)))
    await net.advance(50)
    expect(served).toBe(2 * KEYS.length)
  })

  it('fetches a requested key ahead of the others, on a slow link', async () => {
    const { net, members, add, all } = await start(1, {}, 1, { bandwidth: { bytesPerSecond: 1e6 } })
    const [{ map }] = members
    await all((key) => map.set(`large-${key}`, new Uint8Array(100_000)))
    await all((key) => map.set(key, 1))
    await add()
    await net.advance(2000)
    expect(new Set(await all((key) => map.get(key, { timeoutMs: 4000 })))).toEqual(new Set([1]))
  })

  it('counts and clears the keys of earlier writes that were not awaited', async () => {
    const { net, members } = await start(3)
    const [{ map }] = members
    for (const key of KEYS) void map.set(key, 1)
    expect(await net.settle(map.size())).toBe(KEYS.length)
    for (const key of [...KEYS, ...KEYS]) void map.set(key, 2)
    await net.settle(map.clear())
    await net.advance(100)
    expect(await net.settle(map.size())).toBe(0)
  })

  it('fails only the bad operation of a batch, and returns values that are too large for one', async () => {
    const { net, members } = await start(2)
    const [{ map }] = members
    const large = 'x'.repeat(100_000)
    const calls = [
      map.get('k'),
      map.set('k', large),
      map.increment('k').catch(codeOfError),
      map.get('k'),
      map.delete('k'),
    ]
    expect(await net.settle(Promise.all(calls))).toEqual([undefined, true, 'ERR_BAD_OPTION', large, true])
  })

  it.each(['leave', 'close'])('finishes the queued writes at %s()', async (how) => {
    const { net, members, add } = await start(2)
    const { map, node } = await add({ weight: 0 })
    await net.settle(map.ready())
    const writes = Array.from({ length: 5000 }, () => map.increment('k'))
    await net.settle(Promise.all([how === 'leave' ? node.leave() : map.close(), ...writes]))
    expect(await net.settle(members[0].map.get('k'))).toBe(5000)
  })

  // regression: empty-map-stays-full-for-an-hour
  it('has room again after clear(), although deletions leave tombstones', async () => {
    const { net, members, all } = await start(1, { ...AVAILABLE, maxBytes: 20_000 })
    const [{ map }] = members
    const fill = (prefix: string): Promise<unknown[]> => all((key) => map.set(prefix + key, 1).catch(codeOfError))
    const before = await fill('old')
    await net.settle(map.clear())
    expect(new Set(before)).toEqual(new Set([true, 'ERR_STORE_FULL']))
    expect((await fill('new')).map(String).sort()).toEqual(before.map(String).sort())
  })

  it('hands its keys to a member that has just returned, and has no quorum yet', async () => {
    const { net, members, all } = await start(3, QUORUM)
    const [a, b, c] = members
    const heal = net.partition([c.node], [a.node, b.node])
    await net.advance(25_000)
    await all((key) => a.map.set(key, 2))
    heal()
    await net.until(() => [a, b].every(({ node }) => node.member('n2')?.status === 'alive'))
    for (const { node } of [a, b]) expect((await net.settle(node.leave())).unconfirmed).toEqual([])
    expect(new Set(await all((key) => c.map.get(key)))).toEqual(new Set([2]))
  })

  it('reports no loss if a successor dies just as it becomes ready', async () => {
    const { net, members, add, all } = await start(2, {}, 1, { latency: 2 })
    const [{ map, warnings }, crashed] = members
    await all((key) => map.set(key, 1))
    net.crash(crashed.node)
    const successor = await add()
    await net.settle(successor.map.ready().then(() => net.crash(successor.node)))
    await net.advance(8000)
    expect(new Set(await all((key) => map.get(key)))).toEqual(new Set([1]))
    expect(warnings).not.toContain('ERR_KEYS_LOST')
  })

  it('commits a write that waits for a former holder, if that member crashes after it was asked to drop its copy', async () => {
    const { net, members, add, all } = await start(2)
    const writes: Promise<unknown>[] = []
    await all((key) => members[0].map.set(key, 1))
    const drop = Reflect.get(Primary.prototype, 'dropSpareCopies')
    vi.spyOn(Primary.prototype, 'dropSpareCopies').mockImplementation(function* (this: Primary) {
      if (this.view?.members[0]?.name === 'n0' && !members[1].node.isClosed) {
        void net.sleep(0).then(() => net.crash(members[1].node))
        void net.sleep(1).then(() => writes.push(...KEYS.map((key) => members[0].map.increment(key))))
        for (const resumeAt = net.now + 20; net.now < resumeAt; ) yield WAIT
      }
      yield* drop.call(this)
    })
    await add()
    await net.advance(1000)
    expect(await net.settle(Promise.all(writes))).toEqual(KEYS.map(() => ({ value: 2, ttlMs: Infinity })))
  })

  it('serves again within 15 seconds after all other members of its host have died', async () => {
    useOneHost()
    const { net, members, all } = await start(4)
    for (const { node } of members.slice(1)) net.crash(node)
    expect(new Set(await all((key) => members[0].map.set(key, 1, { timeoutMs: 15_000 })))).toEqual(new Set([true]))
  })

  it('opens at once although a seed is silent that has left long ago', async () => {
    const { net, members, add } = await start(2)
    await net.settle(members[1].node.leave())
    net.cutPower(members[1].node)
    await net.advance(300_000)
    const { node } = await add({}, { join: ['n0', 'n1'] })
    await net.settle(node.shardedMap('new').ready({ timeoutMs: 2000 }))
  })

  it('opens without a long wait just after a process has crashed on another host', async () => {
    const { net, members } = await start(3)
    net.crash(members[2].node)
    await net.advance(4000)
    expect(await net.settle(members[0].node.shardedMap('new').set('key', 1, { timeoutMs: 1000 }))).toBe(true)
  })

  it('serves all keys 30 seconds after all other hosts have lost power', async () => {
    const { net, members, all } = await start(4, AVAILABLE)
    const startedAt = net.now
    for (const { node } of members.slice(1)) net.cutPower(node)
    await all((key) => members[0].map.set(key, 1, { timeoutMs: 35_000 }))
    expect(net.now - startedAt).toBeGreaterThan(30_000)
    expect(members[0].warnings).toContain('ERR_KEYS_LOST')
  })
})

describe.each([AVAILABLE, QUORUM])('a sharded map with %o', (options) => {
  /** A member without a quorum fails the reads instead of waiting. */
  const hasNoWrongRead = (outcomes: Set<unknown>): boolean =>
    [...outcomes].every((outcome) => outcome === 1 || (options === QUORUM && outcome === 'ERR_EMPTY_RING'))

  it.each([1, 2, 3])('reads no key as empty while two separate clusters meet, seed %i', async (seed) => {
    const { net, members, add, all } = await start(3, options, seed, { latency: 2 })
    const [{ node, map }] = members
    await all((key) => map.set(key, 1))
    await net.advance(1000) // the age of a cluster counts in seconds
    const other = await add(options, { join: [] })
    await net.settle(other.map.ready())
    const stop = new AbortController()
    const wrongKeys = KEYS.slice(0, 20).map(async (key) => {
      for (; !stop.signal.aborted; await net.sleep(2)) if ((await map.get(key)) !== 1) return key
      return []
    })
    await net.settle(other.node.join([node.address]))
    await net.advance(3000)
    stop.abort()
    expect((await net.settle(Promise.all(wrongKeys))).flat()).toEqual([])
  })

  it.for([
    [500, 'pause'],
    [8000, 'pause'],
    [1000, 'partition'],
  ] as const)('is not served empty by a member that opens it %i ms into a %s', async ([delayMs, fault]) => {
    const { net, members, add, all } = await start(0, options, 1, { latency: 40 })
    for (let i = 0; i < 2; i++) await net.settle((await add(options, { zone: 'holders' })).map.ready())
    await all((key) => members[0].map.set(key, 1))
    const late = await net.createNode({ join: 'n0', zone: 'other', plugins: [shardedMap()] })
    await net.settle(late.ready())
    await net.advance(2000)
    const holders = members.map(({ node }) => node)
    if (fault === 'pause') for (const node of holders) net.block(node, 15_000)
    else net.setTimeout(net.partition([late], holders), 12_000)
    await net.advance(delayMs)
    expect(new Set(await all((key) => late.shardedMap('m', options).get(key).catch(codeOfError)))).toSatisfy(
      hasNoWrongRead,
    )
  })

  it('is not served empty by workers that restart one by one on a host that is cut off', async () => {
    const { net, members, add, all } = await start(0, options)
    for (const zone of ['a', 'a', 'b', 'b']) await net.settle((await add(options, { zone })).map.ready())
    await all((key) => members[0].map.set(key, 1))
    const nodes = members.map(({ node }) => node)
    net.setTimeout(net.partition(nodes.slice(0, 2), nodes.slice(2)), 15_000)
    await net.advance(500)
    net.crash(members[1].node)
    const map = (await net.restart(members[1].node)).shardedMap('m', options)
    await net.advance(1500)
    net.crash(members[0].node)
    await net.restart(members[0].node)
    expect(new Set(await all((key) => map.get(key).catch(codeOfError)))).toSatisfy(hasNoWrongRead)
  })

  it.for([3000, 9000, 18_000])('is not served empty by a process that joins %i ms into an outage', async (delayMs) => {
    const { net, members, all } = await start(1, options)
    await all((key) => members[0].map.set(key, 1))
    const seed = await net.createNode({ join: 'n0' })
    await net.advance(2000)
    net.block(members[0].node, 24_000)
    await net.advance(delayMs)
    const worker = await net.createNode({ join: seed.address, plugins: [shardedMap()] })
    expect(new Set(await all((key) => worker.shardedMap('m', options).get(key).catch(codeOfError)))).toSatisfy(
      hasNoWrongRead,
    )
  })
})

describe('the copies of a sharded map', () => {
  const valuesOn = async ({ map }: Member): Promise<Set<unknown>> =>
    new Set(await Promise.all(KEYS.map((key) => map.get(key))))

  it('move to a new member, although another crashes in a loop that is faster than a handover', async () => {
    const { net, members, add, all } = await start(3, {}, 1, { latency: 0.5, bandwidth: { bytesPerSecond: 500_000 } })
    await all((key) => members[0].map.set(key, 'x'.repeat(30_000), { timeoutMs: 60_000 }))
    const stop = net.setInterval(() => void add().then(({ node }) => net.setTimeout(() => net.crash(node), 1000)), 1200)
    await net.advance(5000)
    await net.settle((await add()).map.ready({ timeoutMs: 30_000 }))
    expect((await net.settle(members[1].node.leave({ timeoutMs: 30_000 }))).unconfirmed).toEqual([])
    stop()
  })

  it('wait for a successor that a silent member keeps out of the map, and so do the requests', async () => {
    const { net, members, add, all } = await start(1)
    const [old] = members
    await all((key) => old.map.set(key, 1))
    const other = await net.createNode({ join: old.node.address, plugins: [shardedMap()] })
    await net.advance(2000)
    net.setTimeout(net.drop('tcp', undefined, [other]), 25_000)
    const next = await add()
    await net.advance(1000)
    const leaving = old.node.leave({ timeoutMs: 120_000 })
    await net.advance(1000)
    expect(await net.settle(old.map.get('key-0', { timeoutMs: 60_000 }))).toBe(1)
    expect([(await net.settle(leaving)).unconfirmed, await net.settle(valuesOn(next))]).toEqual([[], new Set([1])])
  })

  // regression: failed-start-destroys-ring-state
  it('survive a release that crashes as soon as it is ready', async () => {
    const { net, members, add, all } = await start(1)
    await all((key) => members[0].map.set(key, 1))
    const broken = await add()
    await net.settle(broken.map.ready())
    net.crash(broken.node)
    await net.advance(10_000)
    expect(await net.settle(valuesOn(members[0]))).toEqual(new Set([1]))
  })

  it('make writes wait for a frozen backup while their keys move', async () => {
    const { net, members, add, all } = await start(3)
    await all((key) => members[0].map.set(key, 1))
    await add()
    await net.advance(1)
    net.cutPower(members[1].node)
    await net.advance(1)
    await all((key) => members[0].map.set(key, 2))
    expect(await net.settle(valuesOn(members[0]))).toEqual(new Set([2]))
  })

  it.each([
    [2, 1],
    [1, 2],
  ])('survive a deploy from %i to %i backups', async (from, to) => {
    const { net, members, add, all } = await start(3, { backups: from })
    let newest = members[0]
    for (const [i, { node }] of [...members].entries()) {
      const { map } = newest
      await all((key) => map.set(key, i))
      newest = await add({ backups: to })
      await net.settle(newest.map.ready())
      expect(await net.settle(node.leave())).toEqual({ unconfirmed: [] })
      expect(await net.settle(valuesOn(newest))).toEqual(new Set([i]))
    }
  })

  it.each([
    ['pause', 'deletes the keys'],
    ['pause', 'crashes'],
    ['partition', 'leaves'],
  ])('are not served by a member that returns from a %s, if meanwhile another one %s', async (fault, then) => {
    const { net, members, all } = await start(5, QUORUM)
    const [away, next, client] = members
    await all((key) => client.map.set(key, 100))
    if (fault === 'pause') net.pause(away.node)
    else net.partition([away.node], nodesOf(members.slice(1)))
    await net.advance(10_000)
    await all((key) => (then === 'deletes the keys' ? next.map.delete(key) : next.map.set(key, 30)))
    if (then === 'crashes') net.crash(next.node)
    if (then === 'leaves') await net.settle(next.node.leave())
    await net.advance(3000)
    if (fault === 'pause') net.resume(away.node)
    else net.heal()
    await net.advance(30_000)
    for (const member of [away, client])
      expect(await net.settle(valuesOn(member))).toEqual(new Set([then === 'deletes the keys' ? undefined : 30]))
  })

  it('survive an outage in which no member has a majority', async () => {
    const { net, members, all } = await start(3, QUORUM)
    const [a, b, c] = members
    await all((key) => a.map.set(key, 1))
    net.partition([a.node], [b.node, c.node])
    net.partition([b.node], [c.node])
    await net.advance(6000)
    net.heal()
    await net.advance(30_000)
    expect(await net.settle(valuesOn(a))).toEqual(new Set([1]))
  })

  it('ignore a request that has waited in a socket while its owner was paused', async () => {
    const { net, members, all } = await start(3)
    const [a, b] = members
    const send = vi.spyOn(Connections.prototype, 'send')
    await all((key) => b.map.set(key, 'old'))
    const connections = send.mock.contexts[0] as Connections
    const delayed = send.mock.calls.filter(([, , , { member }]) => member === a.node.name)
    net.block(a.node, 9000)
    await net.advance(8000)
    await all((key) => b.map.set(key, 'new'))
    await net.advance(5000)
    const onReply = vi.fn()
    for (const [map, request] of delayed) connections.send(map, request, false, { member: a.node.name, onReply })
    await net.advance(1000)
    expect([onReply.mock.calls.length > 0, await net.settle(valuesOn(b))]).toEqual([true, new Set(['new'])])
  })
})

describe('a faulty member of a sharded map', () => {
  // regression: one-members-clock-stops-a-map-for-good
  it('does no lasting harm with a clock in the year 2096', async () => {
    const { net, members, add, all } = await start(3)
    const { node, map } = await add()
    await net.settle(map.close())
    const now = (await net.settle(members[0].map.set('k', 1).then(() => members[0].map.getEntry('k'))))?.version ?? 0
    net.jumpClock(node, 4e12 - 3000 - now / 1000)
    const wrong = node.shardedMap('m')
    await all((key) => wrong.set(key, 1))
    await net.advance(5000)
    net.crash(node)
    const next = await add()
    expect(new Set(await all(async (key) => (await next.map.increment(key)).value))).toEqual(new Set([2]))
  })

  it.each([2 ** 32, 2 ** 45, Number.MAX_SAFE_INTEGER])(
    'does no lasting harm by having the voters promise view %i',
    async (number) => {
      const { net, members, add, all } = await start(3, QUORUM)
      await all((key) => members[0].map.set(key, 1))
      const forged = { ring: 'map:m', promised: { number, digest: 1 }, accepted: { number: 0, digest: 0 }, members: [] }
      const stateOf = Reflect.get(
        Object.getOwnPropertyDescriptor(Ledger.prototype, 'state') as object,
        'get',
      ) as () => Ledger['state']
      const forging = vi.spyOn(Ledger.prototype, 'state', 'get').mockImplementation(function (this: Ledger) {
        return { ...stateOf.call(this), views: [forged] }
      })
      await add()
      await net.advance(3000)
      forging.mockRestore()
      const { map } = await add()
      await net.settle(map.ready())
      expect(new Set(await all((key) => map.get(key)))).toEqual(new Set([1]))
    },
  )

  // regression: one-message-freezes-a-quorum-map
  it('cannot make one step examine every shard of an invented view', async () => {
    const { net, add } = await start(3, QUORUM)
    await net.advance(30_000) // a new member then proposes a much higher number, which leaves room for the view
    const owners = Array.from({ length: 1024 }, (_, id) => ({
      ...candidate(`o${id}`, id < 2 ? 1e-9 : 1),
      id,
      instance: id,
      host: '',
      backups: 1,
      group: '',
      hasDisk: false,
      cluster: 0,
      machine: id,
    }))
    const send = Reflect.get(Link.prototype, 'send')
    vi.spyOn(Link.prototype, 'send').mockImplementation(function (this: Link, record, write) {
      if (record.type !== 'proposal') return send.call(this, record, write)
      const history = new History()
      history.add(new View({ number: record.number - 1, digest: 1 }, owners))
      history.exited.add(0).add(1)
      send.call(this, { ...record, history })
    })
    const examined = vi.spyOn(View.prototype, 'isOnlyOn').mockImplementation((shard) => shard >= 200) // ends the search
    const flush = Reflect.get(Replication.prototype, 'flush')
    let most = 0
    vi.spyOn(Replication.prototype, 'flush').mockImplementation(function (this: Replication) {
      examined.mockClear()
      flush.call(this)
      most = Math.max(most, (examined.mock.contexts as View[]).filter(({ members }) => members.length === 1024).length)
    })
    await add()
    await net.advance(4000)
    expect(most).toBeGreaterThan(0)
    expect(most).toBeLessThan(10)
  })

  // regression: one-member-fills-the-others-memory
  it.each([0, 1])('bounds the copies that a member with weight %i can send', async (weight) => {
    const { net, members, add } = await start(1, { maxBytes: 1e6 })
    const holderOf = ({ map }: Member) => Reflect.get(map, 'holder')
    holderOf(members[0]).context.host.maxHeapBytes = 5e6
    const liar = await add({ weight })
    await net.settle(liar.map.ready().then(() => liar.map.set('sample', new Uint8Array(100_000))))
    await net.advance(1000)
    const honest = holderOf(members[0]).shards as Replication
    const { copy } = honest.local.get(shardOf('sample')) as Shard
    const { shards, context } = holderOf(liar)
    const third = weight === 0 ? await add({}) : liar // so that some shards are not the honest member's own
    await net.settle(third.map.ready())
    const { link } = shards.change.participants.find((one: Participant) => one.link.name === 'n0')
    for (let shard = 0; shard < 400; shard++) {
      if (honest.availabilityOf(shard) === 'foreign') context.run(() => link.send({ type: 'copy', shard, copy }))
      await net.advance(10)
    }
    expect(honest.local.bytes).toBeLessThan(weight === 0 ? 1e6 : 5e6)
  })

  it('changes nothing with a batch whose last record is malformed', async () => {
    const onBatch = vi.spyOn(Replication.prototype, 'onBatch')
    const { net, members, all } = await start(2)
    await all((key) => members[0].map.set(key, 1))
    const last = onBatch.mock.calls.findLastIndex(([, { records }]) => records.length > 0)
    const [peer, batch] = onBatch.mock.calls[last] as Parameters<Replication['onBatch']>
    const receiver = onBatch.mock.contexts[last] as Replication
    const records = new ByteWriter()
    for (const shard of KEYS.map(shardOf))
      if (receiver.availabilityOf(shard) === 'foreign') writeRecord(records, { type: 'drop', shard }, 0)
    records.byte(99)
    const header = { ...batch.header, sequence: batch.header.sequence + 1 }
    receiver.onBatch(peer, { ...batch, header, records: records.toBytes() })
    await net.advance(100)
    expect(receiver.local.keys).toBe(KEYS.length)
    expect(members.map(({ node }) => node.stats().dropped['ERR_OUT_OF_RANGE'])).toContain(1)
  })
})

it.each([
  [1, ['1']],
  [11, ['1', 'ERR_MEMBER_LOST']],
])('applies a write once if its client pauses for %i minutes before the reply', async (minutes, outcomes) => {
  const { net, members, all } = await start(3, { requireQuorum: true }, 1, { latency: 10 })
  const [client, other] = members
  const results = KEYS.map((key) =>
    client.map.increment(key).then(
      ({ value }) => String(value),
      (error: { code: string }) => error.code,
    ),
  )
  await net.advance(5)
  net.pause(client.node)
  await net.advance(minutes * 60_000)
  net.resume(client.node)
  const seen = await net.settle(Promise.all(results))
  expect(await all((key) => other.map.get(key))).not.toContain(2)
  expect(outcomes).toEqual(expect.arrayContaining([...new Set(seen)]))
})
