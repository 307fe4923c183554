import { describe, expect, it } from 'vitest'
import { RollingCluster } from '../../../../../test/features/partition/rolling-cluster.ts'

describe('a rolling restart', () => {
  // regression: rolling-restart-read-only
  it.each([0, 5000])('keeps every node writable with pauses of %i ms', async (pauseMs) => {
    const cluster = await RollingCluster.form(1)
    for (let i = 0; i < 10; i++) await cluster.replace({ count: 1, pauseMs })
    expect(await cluster.finish()).toEqual([])
    expect(cluster.slowestStartMs).toBeLessThan(1000)
  })

  it('keeps every node writable when all are replaced at once', async () => {
    const cluster = await RollingCluster.form(1)
    for (let i = 0; i < 3; i++) await cluster.replace({ count: 5, pauseMs: 0, isSurge: true })
    expect(await cluster.finish()).toEqual([])
  })

  it('does not send more with each replacement', async () => {
    const cluster = await RollingCluster.form(1)
    const countDatagrams = async (): Promise<number> => {
      expect(await cluster.finish()).toEqual([])
      const before = cluster.net.counters.datagramsSent
      await cluster.net.advance(10_000)
      return cluster.net.counters.datagramsSent - before
    }
    const atFirst = await countDatagrams()
    for (let i = 0; i < 20; i++) await cluster.replace({ count: 2, pauseMs: 0, keepsName: true, keepsAddress: true })
    expect(await countDatagrams()).toBeLessThan(1.1 * atFirst)
  })

  it('keeps its majority if two members have just crashed', async () => {
    const cluster = await RollingCluster.form(1)
    for (const node of cluster.nodes.splice(3)) cluster.net.cutPower(node)
    for (let i = 0; i < 6; i++) await cluster.replace({ count: 1, pauseMs: 0 })
    expect(await cluster.finish()).toEqual([])
  })
})

describe('a voter that leaves', () => {
  it.each([
    { afterMs: 0, reason: 'timeout' },
    { afterMs: 20_000, reason: 'no-peer' },
  ])('reports $reason if it has been cut off for $afterMs ms', async ({ afterMs, reason }) => {
    const { net, nodes } = await RollingCluster.form(1)
    net.partition(nodes.slice(0, 1), nodes.slice(1))
    await net.advance(afterMs)
    const results = await net.settle(Promise.all(nodes.slice(0, 1).map((node) => node.leave())))
    expect(results).toMatchObject([{ unconfirmed: [{ kind: 'vote', name: nodes[0]?.name, reason }] }])
  })

  it('reports nothing if the whole cluster shuts down', async () => {
    const { net, nodes } = await RollingCluster.form(1)
    const results = await net.settle(Promise.all(nodes.map((node) => node.leave())))
    expect(results.flatMap(({ unconfirmed }) => unconfirmed)).toEqual([])
  })

  it('is not counted as missing even without time for a handover', async () => {
    const { net, nodes } = await RollingCluster.form(1)
    await net.settle(Promise.all(nodes.splice(2).map((node) => node.leave({ signal: AbortSignal.abort() }))))
    await net.advance(15_000)
    expect(nodes[0]?.partition?.view).toMatchObject({ quorumStatus: 'majority', members: 2, missing: [] })
  })
})
