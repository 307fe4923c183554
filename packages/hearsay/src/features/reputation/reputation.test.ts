import { describe, expect, it } from 'vitest'
import { cluster, codes, quarantinedAt, reject } from '../../../../../test/support/quarantine.ts'
import { ring, shardedMap } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'

describe('a quarantine', () => {
  it('expires, doubles with each repeat up to a maximum, and starts over after a clean period', async () => {
    const { net, nodes } = await cluster(3, { reputation: { durationMs: 5000, maxDurationMs: 30_000 } })
    const [a] = nodes
    const events: unknown[] = []
    a.on('quarantine', ({ offenses }) => events.push(offenses))
    a.on('release', ({ isExpired }) => events.push(isExpired))
    const seconds: number[] = []
    for (const cleanMs of [0, 0, 0, 0, 31_000]) {
      await net.advance(cleanMs)
      reject(a, 'n1')
      seconds.push(Math.round((await net.until(() => !a.reputation.isQuarantined('n1'), 60_000, 100)) / 1000))
    }
    expect(seconds).toEqual([5, 10, 20, 30, 5])
    expect(events).toEqual([1, true, 2, true, 3, true, 4, true, 1, true])
  })
})

describe('the limit', () => {
  it.each([
    [2, 0],
    [3, 1],
    [10, 2],
  ])('lets a broken validator among %i members quarantine %i, and is reported', async (size, limit) => {
    const { net, nodes } = await cluster(size)
    const [sick] = nodes
    for (const { name } of nodes) reject(sick, name)
    expect(quarantinedAt(sick)).toHaveLength(limit)
    expect(sick.stats().reputation.prevented).toBe(size - 1 - limit)
    const message = expect.stringContaining('is not quarantined')
    expect(sick.findings()).toContainEqual(expect.objectContaining({ code: 'ERR_MEMBER_QUARANTINED', message }))
    await net.advance(62_000)
    expect(nodes.flatMap(codes)).toEqual([])
  })

  it('neither applies to proofs nor is used up by them', async () => {
    const { nodes } = await cluster(10)
    for (const name of ['n1', 'n2', 'n3', 'n4']) nodes[0].reputation.convict(name, 'equivocated')
    for (const name of ['n5', 'n6', 'n7']) reject(nodes[0], name)
    expect(quarantinedAt(nodes[0])).toEqual(['n1', 'n2', 'n3', 'n4', 'n5', 'n6'])
  })
})

describe('an exempt member', () => {
  it('is released, and quarantined by neither scores nor proofs', async () => {
    const [a] = (await cluster()).nodes
    reject(a, 'n1')
    a.reputation.exempt('n1')
    reject(a, 'n1')
    a.reputation.convict('n1', 'equivocated')
    expect(a.reputation.list()).toMatchObject({ quarantined: [], scores: [], exempt: ['n1'] })
    a.reputation.exempt('n1', false)
    reject(a, 'n1')
    expect(quarantinedAt(a)).toEqual(['n1'])
  })
})

it.each(['crash', 'leave'])("an operator's decisions outlast a %s of a node with a snapshot", async (end) => {
  const { net, nodes } = await cluster(4, { snapshot: '/snapshot' })
  const [a] = nodes
  a.reputation.quarantine('n1', { durationMs: 60_000, reason: 'bad deploy' })
  a.reputation.exempt('n2')
  a.reputation.quarantine('n3')
  a.reputation.release('n3')
  await net.advance(1000)
  if (end === 'leave') await net.settle(a.leave())
  const next = await net.restart(a, { join: 'n2' })
  await net.advance(10_000)
  expect(next.reputation.list()).toMatchObject({ quarantined: [{ name: 'n1', reason: 'bad deploy' }], exempt: ['n2'] })
  await expect(net.settle(next.request('n1', 'order'))).rejects.toThrow(/quarantine/)
  await net.advance(51_000)
  expect(quarantinedAt(next)).toEqual([])
})

it('a quarantined member serves its keys, and hands their state over', async () => {
  const net = virtualNetwork({ plugins: [ring(), shardedMap()] })
  const nodes = await net.createCluster(2, (i) => ({ name: `n${i}` }))
  const [a, b] = nodes as [(typeof nodes)[number], (typeof nodes)[number]]
  const open = (node: typeof a) => {
    const state = new Map<string, number>()
    const handle = (key: string): number => state.set(key, (state.get(key) ?? 0) + 1).get(key) as number
    return { counters: node.ring('counters', { state, handle }), map: node.shardedMap<number>('map') }
  }
  const [{ counters, map }] = [open(a), open(b)]
  const keys = Array.from({ length: 20 }, (_, i) => `key ${i}`)
  const count = async (): Promise<unknown> =>
    new Set(
      await net.settle(
        Promise.all(keys.flatMap((key) => [counters.request(key, 0), map.increment(key).then(({ value }) => value)])),
      ),
    )
  await net.advance(5000)
  expect(await count()).toEqual(new Set([1]))
  a.reputation.quarantine('n1')
  await net.advance(1000)
  expect(await count()).toEqual(new Set([2]))
  await net.settle(b.leave())
  expect(await count()).toEqual(new Set([3]))
})

it("a proof does not shorten an operator's quarantine", async () => {
  const [a] = (await cluster()).nodes
  a.reputation.quarantine('n1', { durationMs: 86_400_000 })
  a.reputation.convict('n1', 'equivocated')
  expect(a.reputation.list().quarantined).toMatchObject([{ cause: 'operator' }])
})
