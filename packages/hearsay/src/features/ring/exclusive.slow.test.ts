import { describe, expect, it } from 'vitest'
import { type Counter, CounterRing, keyOwnedBy, keysOf } from '../../../../../test/support/counter-ring.ts'
import { sample } from '../../../../../test/support/size.ts'

const KEYS = keysOf(200)

async function startThree(seed = 1, requireQuorum = true) {
  const cluster = new CounterRing({ seed })
  const start = (name: string, join = cluster.live.map(({ node }) => node.address)): Promise<Counter> =>
    cluster.start(name, { requireQuorum }, { join })
  const a = await start('a')
  const b = await start('b')
  const c = await start('c')
  await cluster.net.advance(20_000)
  return { cluster, net: cluster.net, start, a, b, c }
}

function servedTwice(members: readonly Counter[], keys = KEYS): string[] {
  return keys.filter((key) => members.filter(({ ring }) => ring.owns(key)).length > 1)
}

describe('ring: exclusive ownership', () => {
  // regression: ring-splits-with-one-broken-link
  it.each([true, false])('loses no increment with one broken link (requireQuorum: %s)', async (requireQuorum) => {
    const { cluster, net, start, a, b } = await startThree(1, requireQuorum)
    let acknowledged = 0
    const increment = ({ ring }: Counter): Promise<unknown> =>
      net.settle(
        Promise.allSettled(KEYS.map((key) => ring.request(key, 0, { timeoutMs: 2000 }).then(() => acknowledged++))),
      )
    await increment(b)
    const d = await start('d', ['b'])
    const heal = net.partition([a.node], [d.node])
    await net.advance(25_000)
    expect(servedTwice(cluster.all)).toEqual([])
    for (const member of cluster.all) await increment(member)
    heal()
    await net.until(() => KEYS.every((key) => cluster.all.some(({ ring }) => ring.owns(key))), 60_000, 500)
    const total = cluster.all.flatMap(({ counts }) => [...counts.values()]).reduce((sum, count) => sum + count)
    expect(total).toBeGreaterThanOrEqual(acknowledged)
    expect(cluster.all.map(({ ring }) => ring.members().length)).toEqual([4, 4, 4, 4])
  })

  it.each(['both ways', 'inbound', 'outbound'])(
    'stops an owner that is cut off %s before another starts',
    async (way) => {
      const { cluster, net, a, b, c } = await startThree()
      const key = keyOwnedBy(a, 'c')
      const hold = await net.settle(c.ring.acquire(key))
      if (way !== 'inbound') net.partitionOneWay([c.node], [a.node, b.node])
      if (way !== 'outbound') net.partitionOneWay([a.node, b.node], [c.node])
      await net.until(() => a.ring.owns(key) || b.ring.owns(key), 60_000, 10)
      expect(servedTwice(cluster.all)).toEqual([])
      expect(hold?.signal.reason).toMatchObject({ code: 'ERR_NO_QUORUM' })
    },
  )

  it('sends a request again that was still waiting for a connection when its owner was declared failed', async () => {
    const { net, a, c } = await startThree()
    const key = keyOwnedBy(a, 'c')
    net.crash(c.node)
    const requests: Promise<unknown>[] = []
    for (let i = 0; i < 40; i++) {
      await net.advance(100)
      requests.push(a.ring.request(key).catch(({ code }) => code))
    }
    expect(new Set(await net.settle(Promise.all(requests)))).toEqual(new Set(requests.map((_, i) => i + 1)))
  })

  it('keeps the requests of a member without a lease, until it has a quorum again or knows no owner', async () => {
    const { net, a, b, c } = await startThree()
    const keys = [keyOwnedBy(a, 'a'), keyOwnedBy(a, 'c')]
    const request = (): Promise<unknown>[] => keys.map((key) => c.ring.request(key).catch((error: unknown) => error))
    const cutOff = async (): Promise<void> => {
      net.partition([a.node, b.node], [c.node])
      await net.until(() => !c.ring.owns(keys[1] as string), 5100, 100)
    }
    await cutOff()
    const delayed = request()
    await net.advance(500)
    net.heal()
    expect(await net.settle(Promise.all(delayed))).toEqual([1, 1])
    await net.advance(20_000)

    await cutOff()
    const refused: Promise<unknown>[] = []
    for (let i = 0; i < 25; i++) {
      refused.push(...request())
      await net.advance(1000)
    }
    for (const error of await net.settle(Promise.all(refused)))
      expect(error).toMatchObject({ code: 'ERR_EMPTY_RING', message: expect.stringContaining('has no quorum') })
  })

  it('reports a member that owns keys without requireQuorum', async () => {
    const { cluster, net, a } = await startThree()
    expect(a.node.findings()).toEqual([])
    await cluster.start('plain', { requireQuorum: false }, { join: 'a' })
    await net.advance(5000)
    expect(a.node.findings()).toMatchObject([{ code: 'ERR_BAD_OPTION', message: expect.stringContaining('plain') }])
  })

  it.each([
    { others: ['b', 'c'], result: 'ERR_NO_QUORUM' },
    { others: [], result: 'resolved' }, // the lease of the only member has no end
  ])('has the result $result for a handler that was paused for longer than a lease', async ({ others, result }) => {
    const cluster = new CounterRing()
    const { net } = cluster
    const a: Counter = await cluster.add('a', { handle: () => net.block(a.node, 6000) })
    for (const name of others) await cluster.add(name)
    const key = keyOwnedBy(a, 'a')
    expect(await cluster.codeOf(a.ring.request(key))).toBe(result)
    await net.until(() => a.ring.owns(key), 10_000)
  })

  it.each(sample([1, 2, 3, 4, 5, 6]))(
    'serves no key twice under random faults, and recovers (seed %i)',
    async (seed) => {
      const { cluster, net, start } = await startThree(seed)
      const keys = keysOf(24)
      let state = seed
      const below = (limit: number): number => (state = (state * 48_271) % 0x7fff_ffff) % limit
      const some = () => net.nodes.filter(() => below(2) === 0)
      const paused = new Set<Counter>()
      const running = (): Counter[] => cluster.live.filter((member) => !paused.has(member))
      for (let step = 0; step < 14; step++) {
        const member = running()[below(running().length)] as Counter
        const fault = below(8)
        const side = some()
        const rest = net.nodes.filter((node) => !side.includes(node))
        if (fault === 0) net.partition(side, rest)
        else if (fault === 1) net.partition([member.node], some())
        else if (fault === 2) net.partitionOneWay(side, rest)
        else if (fault === 3) net.heal()
        else if (fault === 4)
          net.partition(
            [(await start(`n${step}`, [member.name])).node],
            side.filter((node) => node !== member.node),
          )
        else if (fault === 5 && cluster.live.length > 3) void member.node.leave()
        else if (fault === 6 && paused.size === 0) {
          paused.add(member)
          net.pause(member.node)
          net.setTimeout(() => paused.delete(member) && net.resume(member.node), below(12_000))
        }
        for (let ticks = below(100); ticks > 0; ticks--) {
          await net.advance(100)
          expect(servedTwice(running(), keys)).toEqual([])
        }
      }
      net.heal()
      await net.until(() => keys.every((key) => running().some(({ ring }) => ring.owns(key))), 120_000, 500)
      expect(servedTwice(running(), keys)).toEqual([])
    },
  )
})
