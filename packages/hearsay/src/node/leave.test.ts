import { describe, expect, it } from 'vitest'
import { virtualNetwork } from '../testing/index.ts'

describe('a leave', () => {
  it.each([2, 3, 5])('does not wait for its broadcast timeout when all %i members leave together', async (size) => {
    for (const gapMs of [0, 50, 400]) {
      const net = virtualNetwork({ seed: size })
      const nodes = await net.createCluster(size)
      await net.advance(3000)
      const durations: Promise<number>[] = []
      for (const node of nodes) {
        const startedAt = net.now
        durations.push(node.leave().then(() => net.now - startedAt))
        if (gapMs > 0) await net.advance(gapMs)
      }
      expect(Math.max(...(await net.settle(Promise.all(durations))))).toBeLessThan(3000)
    }
  })
})
