import { describe, expect, it } from 'vitest'
import type { ObservedCluster } from '../../packages/lab/src/experiments/scenario/agreement.ts'
import { UndrainedQueues } from './properties.ts'

/** Creates a fake simulation with the given queue lengths. */
function nodesOf(...queued: readonly number[]): { cluster: ObservedCluster; queued: number[]; down: Set<number> } {
  const now = [...queued]
  const down = new Set<number>()
  const nodes = now.map((_, index) => ({
    index,
    get state() {
      return down.has(index) ? 'crashed' : 'up'
    },
  }))
  const layers = now.map((_, index) => ({
    swim: {
      get queuedBroadcasts() {
        return now[index]
      },
    },
  }))
  return { cluster: { sim: { nodes }, layers } as unknown as ObservedCluster, queued: now, down }
}

describe('UndrainedQueues', () => {
  it('names a node until its queue has been seen empty', () => {
    const { cluster, queued } = nodesOf(0, 3, 1)
    const queues = new UndrainedQueues(cluster)
    expect(queues.poll()).toBe('n1 has not drained its broadcast queue since the faults ended (3 queued)')
    queued[1] = 0
    expect(queues.poll()).toMatch(/^n2 /)
    queued[1] = 5 // new broadcasts after draining are allowed
    expect(queues.poll()).toMatch(/^n2 /)
    queued[2] = 0
    expect(queues.poll()).toBeUndefined()
  })

  it('ignores nodes that are down or alone', () => {
    const { cluster, down } = nodesOf(2, 2)
    const queues = new UndrainedQueues(cluster)
    expect(queues.poll()).toMatch(/^n0 /)
    down.add(0)
    expect(queues.poll()).toBeUndefined()
  })
})
