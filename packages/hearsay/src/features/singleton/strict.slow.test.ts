import { once } from 'node:events'
import { describe, expect, it } from 'vitest'
import { list, put, write } from '../../../../../test/support/strong-store-contract.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { embeddedStore, singleton } from '../../plugins.ts'

/** A store and three candidates, whose task takes 500 ms to stop. */
async function createCluster(seed = 1) {
  const net = virtualNetwork({ seed })
  const plugins = [embeddedStore({ server: 'store', path: '/strong' }), singleton()] as const
  const server = await net.createNode({ name: 'store', plugins })
  const runs: { name: string; token: number; isWorking: boolean; overlaps: boolean }[] = []
  const add = async (name: string) => {
    const node = await net.createNode({ name, join: ['store'], plugins })
    const task = async ({ signal, fencingToken }: { signal: AbortSignal; fencingToken: number }): Promise<void> => {
      const run = { name, token: fencingToken, isWorking: true, overlaps: runs.some(({ isWorking }) => isWorking) }
      runs.push(run)
      await once(signal, 'abort')
      await net.sleep(500)
      run.isWorking = false
    }
    return { node, job: node.singleton('job', task, { store: node.strongStore }) }
  }
  const all = [await add('a'), await add('b'), await add('c')]
  const owner = () => all.find(({ job }) => job.isRunning) as (typeof all)[number]
  const expectExclusive = (): void => {
    expect(runs.filter(({ overlaps }) => overlaps)).toEqual([])
    expect(runs.filter(({ token }, at) => token <= (runs[at - 1]?.token ?? 0))).toEqual([])
  }
  await net.advance(2000)
  expect(runs).toHaveLength(1)
  return { net, server, all, runs, owner, expectExclusive }
}

describe('a strict singleton', () => {
  it('stays on its owner, and moves as soon as the task has stopped on a leave or close', async () => {
    const { net, server, all, runs, owner, expectExclusive } = await createCluster()
    await net.advance(30_000)
    expect(all.map(({ job }) => job.owner()?.name)).toEqual(all.map(() => runs[0]?.name))
    await net.settle(owner().node.leave())
    await net.until(() => runs.length === 2, 100)
    await net.settle(owner().job.close(), 600)
    await net.until(() => runs.length === 3, 100)
    await net.settle(owner().job.close())
    expect(await net.settle(list(server.strongStore))).toEqual([])
    expectExclusive()
  })

  it('stops on an isolated owner before it starts on another, whenever the partition begins', async () => {
    for (let seed = 1; seed <= 8; seed++) {
      const { net, server, all, runs, owner, expectExclusive } = await createCluster(seed)
      const { node } = owner()
      const warnings: string[] = []
      node.on('warning', ({ code }) => warnings.push(code))
      net.addLatency(seed * 100, [server], [node]) // the responses to renewals are late
      await net.advance(5000 + seed * 330)
      net.partition([node], [server, ...all.map((other) => other.node).filter((other) => other !== node)])
      await net.until(() => runs.length === 2, 15_000, 50)
      expect(warnings).toContain('ERR_STRONG_STORE')
      expectExclusive()
    }
  })

  it('has the write of an owner that was paused past its lease refused by the fencing token', async () => {
    const { net, server, runs, owner } = await createCluster()
    const paused = owner()
    const fenced = (token = 0) => ({
      guards: [{ key: 'singleton/job', createRevision: token }],
      operations: [put('data', String(token))],
    })
    expect((await net.settle(paused.node.strongStore.transact(fenced(runs[0]?.token)))).succeeded).toBe(true)
    net.pause(paused.node)
    await net.until(() => runs.length === 2, 15_000, 50)
    await net.settle(server.strongStore.transact(fenced(runs[1]?.token)))
    net.partition(
      [paused.node],
      net.nodes.filter((node) => node !== paused.node),
    )
    expect(paused.job.isRunning).toBe(true) // it cannot know yet
    net.resume(paused.node)
    await net.advance(1)
    expect(paused.job.isRunning).toBe(false) // from its own clock
    net.heal()
    await net.advance(40_000)
    expect((await net.settle(paused.node.strongStore.transact(fenced(runs[0]?.token)))).succeeded).toBe(false)
    expect(await net.settle(list(server.strongStore, 'data'))).toEqual([`data=${runs[1]?.token}`])
  })

  it('survives a short restart of the store, stops during a long one, and starts again', async () => {
    const { net, server, runs, owner, expectExclusive } = await createCluster()
    const restarted = await net.restart(server, { join: ['a'] })
    await net.advance(20_000)
    expect(runs).toMatchObject([{ isWorking: true }])
    net.crash(restarted)
    await net.advance(20_000)
    expect(owner()).toBeUndefined()
    await net.restart(restarted)
    await net.until(() => runs.length === 2, 20_000, 50)
    expectExclusive()
  })

  it('stops when its key is deleted', async () => {
    const { net, server, runs } = await createCluster()
    await net.settle(write(server.strongStore, { type: 'delete', key: 'singleton/job' }))
    await net.advance(1000)
    expect(runs).toMatchObject([{ isWorking: false }, { isWorking: true }])
  })

  it('refuses options that would silently weaken it', async () => {
    const { server } = await createCluster()
    const store = server.strongStore
    for (const options of [{ store: undefined }, { leaseTtlMs: 5000 }, { store, tags: {} }, { store, leaseTtlMs: 10 }])
      expect(() => server.singleton('other', () => {}, options as never)).toThrow(
        expect.objectContaining({ code: 'ERR_BAD_OPTION' }),
      )
  })
})
