import { describe, expect, it } from 'vitest'
import { SwimCluster } from './swim-cluster.ts'

describe('introduce', () => {
  it('fills the member table of every node and queues no broadcasts', () => {
    const cluster = new SwimCluster({ seed: 1, size: 5 })
    const swims = Array.from({ length: 5 }, (_, i) => cluster.swim(i))
    expect(swims.map(({ liveCount }) => liveCount)).toEqual([5, 5, 5, 5, 5])
    expect(swims.map(({ queuedBroadcasts }) => queuedBroadcasts)).toEqual([0, 0, 0, 0, 0])
  })
})
