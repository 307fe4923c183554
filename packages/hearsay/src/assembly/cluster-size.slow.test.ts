import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../testing/index.ts'
import { ring, store } from '../plugins.ts'

const SIZE = 36

describe('a cluster of more than 33 members', () => {
  it('opens no connection for a ring, when it starts or a member joins or leaves', async () => {
    const net = virtualNetwork({ plugins: [ring()] })
    const options = { swim: { pushPullIntervalMs: 0 } }
    const rings = (await net.createCluster(SIZE, options)).map((node) => node.ring('jobs'))
    await net.settle(Promise.all(rings.map((jobs) => jobs.ready())))
    const owners = (): number[] => [...new Set(rings.map((jobs) => jobs.members().length))]
    expect(net.counters.streamsOpened).toBe(0)
    const late = await net.createNode({ ...options, join: 'node-1' })
    await net.settle(late.ready())
    await net.advance(10)
    const { streamsOpened } = net.counters // the join's push-pull, and another if a probe overtakes its response
    expect(streamsOpened).toBeLessThanOrEqual(2)
    await net.settle(late.ring('jobs').ready())
    expect(owners()).toEqual([SIZE + 1])
    const { streamBytes } = net.counters
    await net.settle(late.leave())
    expect(owners()).toEqual([SIZE])
    expect(net.counters).toMatchObject({ streamsOpened, streamBytes })
  })

  it('renews registrations with trackers in datagrams, and on a connection after a loss', async () => {
    const net = virtualNetwork({ plugins: [store()] })
    const nodes = await net.createCluster(SIZE, { swim: { probeIntervalMs: 600_000, pushPullIntervalMs: 0 } })
    const node = nodes[0] as (typeof nodes)[number]
    await net.settle((await node.store('settings')).ready())
    await net.advance(100_000)
    expect(node.stats().connections).toBe(0)
    const undo = net.drop('udp', [node])
    await net.advance(30_000)
    undo()
    await net.advance(30_000)
    expect(node.stats().connections).toBeGreaterThan(0)
  })
})
