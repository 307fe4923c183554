import { describe, expect, it } from 'vitest'
import { singleton } from '../../plugins.ts'
import { MemoryDisk, virtualNetwork } from '../../testing/index.ts'

describe('a singleton on the workers of one machine', () => {
  // regression: job-that-blocks-runs-twice
  it.each([2, 3])('stays with a blocked owner among %i, and moves when the owner is killed', async (count) => {
    const net = virtualNetwork({ plugins: [singleton()] })
    const disk = new MemoryDisk()
    const runs: (typeof net.nodes)[number][] = []
    for (let i = 0; i < count; i++) {
      const node = await net.createNode({ dataDir: '/data', disk })
      node.singleton('backup', ({ signal }) => {
        runs.push(node)
        return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()))
      })
      await net.settle(node.ready())
    }
    await net.advance(15_000)
    const [owner] = runs.splice(0).slice(-1)
    if (owner === undefined) throw new Error('the job has not started')

    net.block(owner, 60_000)
    await net.advance(59_000)
    expect(runs.map(({ name }) => name)).toEqual([])
    net.crash(owner)
    await net.advance(10_000)
    expect(runs).toHaveLength(1)
  })
})
