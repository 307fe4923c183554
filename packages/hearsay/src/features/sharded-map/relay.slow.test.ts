import { afterEach, describe, expect, it, vi } from 'vitest'
import { KEYS, type Member, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { Connections } from './connections.ts'
import { shardOf } from './protocol/shards.ts'
import type { OpenShardedMap } from './sharded-map.ts'

afterEach(() => void vi.restoreAllMocks())

const shardsOf = ({ map }: Member) => (map as OpenShardedMap<unknown>).holder.shards
const holdersOf = (member: Member, key: string) =>
  shardsOf(member)
    .view?.holdersOf(shardOf(key))
    .map(({ name }) => name)

/** Three members, and a key whose next write is relayed. */
async function startRelaying() {
  const cluster = await start(3)
  const [caller, owner, backup] = cluster.members
  const key = KEYS.find((one) => String(holdersOf(caller, one)) === `${owner.node.name},${backup.node.name}`) as string
  await cluster.net.settle(caller.map.set(key, 'first'))
  await cluster.net.advance(1000)
  await cluster.net.settle(caller.map.set(key, 'old'))
  const relayed = (): number | undefined => shardsOf(owner).local.get(shardOf(key))?.relayed
  expect(relayed()).toBe(0) // the link was quiet
  return { ...cluster, caller, owner, backup, key, relayed }
}

describe('a relayed write', () => {
  it('is answered before its owner knows, and is then read everywhere', async () => {
    const { net, caller, owner, backup, key, relayed } = await startRelaying()
    expect(await net.settle(caller.map.set(key, 'new'))).toBe(true)
    expect(relayed()).toBe(1)
    const startedAt = net.now
    const reads = [owner, backup, caller].map(({ map }) => map.get(key))
    expect(await net.settle(Promise.all(reads))).toEqual(['new', 'new', 'new'])
    expect(net.now - startedAt).toBeLessThan(20) // nobody waits for a tick
  })

  it('is in a scan that starts after its answer', async () => {
    const { net, caller, owner, key, relayed } = await startRelaying()
    await net.settle(caller.map.set(key, 'new'))
    expect(relayed()).toBe(1)
    expect(await net.settle(Array.fromAsync(owner.map.entries()))).toEqual([[key, 'new']])
  })

  it.each(['owner', 'backup'] as const)('survives a crash of its %s right after the answer', async (victim) => {
    const cluster = await startRelaying()
    const { net, caller, key, relayed } = cluster
    await net.settle(caller.map.set(key, 'new'))
    expect(relayed()).toBe(1)
    net.crash(cluster[victim].node)
    expect(await net.settle(caller.map.get(key))).toBe('new')
    await net.advance(20_000)
    expect(await net.settle(caller.map.get(key))).toBe('new')
  })

  it('is not undone by an owner that stops serving before the acknowledgment', async () => {
    const { net, caller, owner, backup, key, relayed } = await startRelaying()
    await net.settle(caller.map.set(key, 'new'))
    expect(relayed()).toBe(1)
    net.crash(backup.node)
    await net.settle(owner.map.close())
    expect(await net.settle(caller.map.get(key))).toBe('new')
  })

  it('is confirmed by its owner if the answer is lost, and runs once', async () => {
    const { net, caller, key } = await startRelaying()
    await net.settle(caller.map.delete(key))
    const answer = vi.spyOn(Connections.prototype, 'answer').mockImplementation(() => {})
    const startedAt = net.now
    expect(await net.settle(caller.map.increment(key))).toMatchObject({ value: 1 })
    expect(answer).toHaveBeenCalledOnce()
    expect(net.now - startedAt).toBeLessThan(1200)
    expect(await net.settle(caller.map.get(key))).toBe(1)
  })
})

describe('the requests of a busy member', () => {
  it('wait for at most one round, even if a holder of some of them is silent', async () => {
    const { net, members } = await start(4)
    const [caller, silent] = members
    const [stuck = [], free = []] = [true, false].map((isStuck) =>
      KEYS.filter((key) => holdersOf(caller, key)?.includes(silent.node.name) === isStuck),
    )
    net.block(silent.node, 2000)
    const waiting = Promise.all(stuck.map((key) => caller.map.set(key, 1)))
    await net.advance(1)
    const startedAt = net.now
    await net.settle(Promise.all(free.map((key) => caller.map.set(key, 1))))
    expect(net.now - startedAt).toBeGreaterThanOrEqual(10)
    expect(net.now - startedAt).toBeLessThan(25)
    expect(await net.settle(waiting)).not.toContain(false)
  })

  it('wait for no round if they come one by one, even after a burst', async () => {
    const { net, members, all } = await start(3, {}, 1, { latency: 10 })
    const { map } = members[0]
    await all((key) => map.get(key))
    const burst = Promise.all(KEYS.map((key) => map.get(key)))
    const times: number[] = []
    for (const key of KEYS) {
      const startedAt = net.now
      void map.get(key).then(() => times.push(net.now - startedAt))
      await net.advance(0.5)
    }
    await net.settle(burst)
    await net.advance(100)
    expect(Math.max(...times.slice(KEYS.length / 2))).toBeLessThan(22)
  })

  it('leave no delay behind for a single write', async () => {
    const { net, members, all } = await start(3)
    const { map } = members[0]
    const timeOf = async (): Promise<number> => {
      await net.advance(1000)
      const startedAt = net.now
      await net.settle(map.set('single', 1))
      return net.now - startedAt
    }
    await timeOf()
    const before = await timeOf()
    await all((key) => map.set(key, 1))
    expect(await timeOf()).toBeLessThan(before + 2)
    expect(before).toBeLessThan(10)
  })
})
