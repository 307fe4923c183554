import { once } from 'node:events'
import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { type SingletonTask, singleton } from '../../plugins.ts'

/** Three members with a task that takes 400 ms to stop. `overlaps` has the members that started during another run. */
async function startThree(seed: number) {
  const net = virtualNetwork({ seed })
  const working = new Set<HearsayNode>()
  const overlaps: string[] = []
  const add = async (name: string, join: string[]): Promise<HearsayNode> => {
    const node = await net.createNode({ name, join, plugins: [singleton()] })
    const task: SingletonTask = async ({ signal }) => {
      if (working.size > 0) overlaps.push(name)
      working.add(node)
      await once(signal, 'abort')
      await net.sleep(400)
      working.delete(node)
    }
    node.singleton('billing', task)
    return node
  }
  const nodes = [await add('a', []), await add('b', ['a']), await add('c', ['a'])]
  await net.advance(20_000 + 137 * seed)
  const [owner] = [...working] as [HearsayNode]
  const others = nodes.filter((node) => node !== owner)
  const hasMoved = (): boolean => [...working].some((node) => node !== owner)
  return { net, add, owner, others, working, overlaps, hasMoved }
}

const SEEDS = [1, 2, 3, 4, 5]

describe('singleton with requireQuorum', () => {
  it.each([4, 13, 18])('starts only once when all members gain the quorum together (seed %i)', async (seed) => {
    const net = virtualNetwork({ seed, latency: 0.2, jitterMs: 0.1 })
    const starts: string[] = []
    for (const name of ['n1', 'n2', 'n3']) {
      const join = name === 'n1' ? [] : 'n1'
      const node = await net.createNode({ name, join, plugins: [singleton()] })
      node.singleton('task', () => void starts.push(name))
    }
    await net.advance(8000)
    expect(starts).toHaveLength(1)
  })

  // regression: singleton-runs-twice-with-one-broken-link
  it.each(['d', 'f', 'g'])('runs once when the newcomer %s cannot reach the owner', async (name) => {
    const { net, add, owner, others, working, overlaps } = await startThree(1)
    const seeds = others.map((node) => node.name)
    net.partition([owner], [await add(name, seeds)])
    await net.advance(40_000)
    expect([overlaps, working.size]).toEqual([[], 1])
  })

  it.each(SEEDS)('stops in the minority before it starts in the majority (seed %i)', async (seed) => {
    const { net, owner, others, overlaps, hasMoved } = await startThree(seed)
    net.partition([owner], others)
    await net.until(hasMoved, 12_000, 10)
    expect(overlaps).toEqual([])
  })

  it.each([...SEEDS, 6, 7, 8, 9, 10, 11, 12])('fails over within 3 s of a kill (seed %i)', async (seed) => {
    const { net, owner, hasMoved } = await startThree(seed)
    net.crash(owner)
    expect(await net.until(hasMoved, 60_000, 10)).toBeLessThanOrEqual(3000)
  })

  it('is not running in the tick in which a pause beyond its lease ends', async () => {
    const net = virtualNetwork({ plugins: [singleton()] })
    const [node] = (await net.createCluster(3)) as [(typeof net.nodes)[number]]
    const job = node.singleton('billing', () => {})
    await net.until(() => job.isRunning, 60_000, 100)
    net.block(node, 6000)
    expect(job.isRunning).toBe(false)
    await net.until(() => job.isRunning, 10_000, 100)
  })

  // regression: quorum-singleton-restarts-forever
  describe('whose task blocks the event loop', () => {
    async function runBlocking(blockMs: number, options: { pauseToleranceMs?: number }, requireQuorum = true) {
      const net = virtualNetwork({ plugins: [singleton()] })
      const result = { starts: 0, finished: 0, warnings: [] as string[] }
      for (const node of await net.createCluster(3, options)) {
        node.on('warning', ({ code, message }) => code === 'ERR_SINGLETON_FAILED' && result.warnings.push(message))
        const task: SingletonTask = async ({ signal }) => {
          result.starts++
          net.block(node, blockMs)
          await net.sleep(blockMs + 1000, { signal })
          result.finished++
        }
        void net.sleep(15_000).then(() => node.singleton('import', task, { requireQuorum }))
      }
      await net.advance(200_000)
      return result
    }

    it.each([2000, 9000])('finishes after %i ms within a raised pause tolerance', async (blockMs) => {
      expect(await runBlocking(blockMs, { pauseToleranceMs: 20_000 })).toEqual({ starts: 1, finished: 1, warnings: [] })
    })

    it.each([true, false])('otherwise warns and backs off (requireQuorum: %s)', async (requireQuorum) => {
      const { starts, warnings } = await runBlocking(8000, {}, requireQuorum)
      expect(warnings[0]).toMatch(/"import".*paused.*pauseToleranceMs/)
      expect(starts).toBeLessThan(25)
    })
  })

  it.each(['close', 'leave'] as const)('lets the task stop after node.%s()', async (method) => {
    const { net, owner, overlaps, hasMoved } = await startThree(1)
    void owner[method]()
    await net.until(hasMoved, method === 'leave' ? 500 : 3000, 10)
    expect(overlaps).toEqual([])
  })
})
