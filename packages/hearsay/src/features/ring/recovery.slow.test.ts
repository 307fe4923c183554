import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import { ring as ringPlugin } from './index.ts'
import { type Counter, type CounterOptions, CounterRing, keysOf } from '../../../../../test/support/counter-ring.ts'

describe('ring: handlers that call each other', () => {
  // regression: ring-calls-between-keys-stall
  it.each([
    { calls: 'a partner', target: (i: number) => i ^ 1, keys: 60, loops: 60 },
    { calls: 'their own key', target: (i: number) => i, keys: 20, loops: 20 },
    { calls: 'a partner, on hot keys', target: (i: number) => i ^ 1, keys: 20, loops: 80 },
  ])('neither fail nor stall in a deploy if they call $calls', async ({ target, keys, loops }) => {
    const cluster = new CounterRing({ seed: 3 })
    const { net } = cluster
    const transfers = (counts: Map<string, number>): CounterOptions => ({
      concurrent: true,
      async handle(key, to) {
        await net.sleep(20)
        counts.set(key, (counts.get(key) ?? 0) + (to === undefined ? 1 : -1))
        if (to !== undefined) await cluster.all.find((member) => member.counts === counts)?.ring.request(to as string)
        expect(cluster.all.filter((member) => member.counts !== counts && member.ring.owns(key))).toEqual([])
      },
    })
    const a = await cluster.add('a', transfers)
    const b = await cluster.add('b', transfers)
    const stop = new AbortController()
    let slowestMs = 0
    const clients = Array.from({ length: loops }, async (_, loop) => {
      await net.sleep(loop % 7)
      for (let startedAt = net.now; !stop.signal.aborted; startedAt = net.now) {
        await a.ring.request(`k${loop % keys}`, `k${target(loop % keys)}`)
        slowestMs = Math.max(slowestMs, net.now - startedAt)
      }
    })
    await net.advance(130)
    await net.settle((await cluster.start('c', transfers)).ring.ready())
    await net.advance(130)
    expect(await net.settle(b.ring.drain())).toEqual({ unconfirmed: [] })
    stop.abort()
    await net.settle(Promise.all(clients))
    expect(slowestMs).toBeLessThan(2000)
    expect(cluster.all.flatMap(({ counts }) => [...counts.values()]).reduce((sum, count) => sum + count)).toBe(0)
    expect(cluster.all.flatMap(({ warnings }) => warnings)).toEqual([])
  })
})

describe('ring: starting and closing', () => {
  it('is not ready through a seed that is still joining, and has not opened the ring', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const a = await cluster.add('a')
    const seed = await net.createNode({ name: 'seed', join: 'a' })
    const late = await cluster.start('late', {}, { join: 'seed' })
    const heal = net.partition([a.node], [seed, late.node])
    expect(await cluster.codeOf(late.ring.ready({ timeoutMs: 5000 }))).toBe('ERR_TIMEOUT')
    expect(keysOf(20).filter((key) => late.ring.owns(key))).toEqual([])
    heal()
    await net.settle(late.ring.ready())
    expect(late.ring.members()).toHaveLength(2)
  })

  it('sends nothing more for a ring with a quorum that has closed', async () => {
    const cluster = new CounterRing()
    const { net } = cluster
    const countPackets = async (): Promise<number> => {
      await net.advance(5000)
      const before = net.counters.datagramsSent
      await net.advance(10_000)
      return net.counters.datagramsSent - before
    }
    for (const name of ['a', 'b', 'c']) await cluster.add(name, { requireQuorum: false })
    const idle = await countPackets()
    const rings = cluster.all.map(({ node }: Counter) => node.ring('exclusive', { requireQuorum: true }))
    expect(await countPackets()).toBeGreaterThan(idle + 40)
    await net.settle(Promise.all(rings.map((ring) => ring.close())))
    expect(await countPackets()).toBeLessThan(idle + 20)
  })

  it('is not held up by members that closed the ring before they had joined', async () => {
    const cluster = new CounterRing()
    const a = await cluster.add('a')
    for (const name of ['b', 'c']) void (await cluster.start(name)).ring.close({ signal: AbortSignal.abort() })
    await cluster.net.advance(3000)
    const d = await cluster.start('d', {}, { join: a.name })
    expect(await cluster.codeOf(d.ring.ready({ timeoutMs: 2000 }))).toBe('resolved')
  })
})

// regression: leave-just-after-a-broken-link-fails-ring-requests
it.each([1, 2, 3])('fails no request if a member leaves just after one of its links has broken (%i)', async (seed) => {
  const net = virtualNetwork({ seed, plugins: [ringPlugin()] })
  const [first, leaving, ...others] = await net.createCluster(4)
  if (first === undefined || leaving === undefined) throw new Error('the cluster has no nodes')
  const [, ...rings] = [leaving, first, ...others].map((node) => {
    const state = new Map<string, number>()
    return node.ring('r', { state, handle: (key) => void state.set(key, 1) })
  })
  await net.advance(5000)
  const errors: unknown[] = []
  let count = 0
  net.setInterval(() => {
    for (const each of rings) each.request(`k${count++ % 100}`).catch((error: unknown) => errors.push(error))
  }, 20)
  await net.advance(1000 + 137 * seed)
  net.partition([first], [leaving])
  await net.advance(300)
  await net.settle(leaving.leave())
  await net.advance(6000)
  expect(errors).toEqual([])
})

// regression: graceful-leave-fails-ring-requests-after-link-breaks
it('does not follow a redirect to a leaving member, from one that has not heard of the leave', async () => {
  const cluster = new CounterRing({ seed: 2, latency: 2 })
  const { net } = cluster
  const far = await cluster.add('far')
  const caller = await cluster.add('caller')
  const leaving = await cluster.add('leaving')
  const requests: Promise<unknown>[] = []
  net.partition([far.node], [leaving.node])
  const stop = net.setInterval(
    () => void requests.push(caller.ring.request(`k${requests.length % 50}`).then(() => 'served', String)),
    1,
  )
  await net.settle(leaving.node.leave())
  stop()
  expect(new Set(await net.settle(Promise.all(requests)))).toEqual(new Set(['served']))
})
