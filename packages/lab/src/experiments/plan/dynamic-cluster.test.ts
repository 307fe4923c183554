import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import type { Dead } from '../../../../hearsay/src/protocols/membership/swim/messages.ts'
import { SWIM_TAGS } from '../../../../hearsay/src/core/tags.ts'
import { type NodeStack, nodeName } from '../../../../hearsay/src/protocols/membership/serf/node-stack.ts'
import type { SimNode } from '../../../../hearsay/src/sim/index.ts'
import { DynamicCluster } from './dynamic-cluster.ts'

function cluster(refute = false): DynamicCluster {
  const network = { latency: 1 }
  const dynamic = new DynamicCluster({ seed: 1, size: 6, spare: 0, swim: { refute }, network })
  dynamic.sim.run(2000)
  return dynamic
}

/** Delivers a `dead` message about the member in `slot` to node `at`. */
function reportDead({ sim }: DynamicCluster, at: number, slot: number, incarnation = 1): void {
  const dead: Dead = { tag: SWIM_TAGS.dead, incarnation, node: nodeName(slot), from: nodeName(0) }
  const { layer } = sim.nodes[at] as SimNode
  ;(layer as NodeStack).swim.onMessage(0 as PeerId, dead)
}

describe('a reported death', () => {
  it('counts as false if the member is live', () => {
    const dynamic = cluster()
    reportDead(dynamic, 1, 3)
    expect(dynamic.falseDeaths).toBe(1)
  })

  it('counts once, however many members report it', () => {
    const dynamic = cluster()
    reportDead(dynamic, 1, 3)
    reportDead(dynamic, 2, 3)
    dynamic.sim.run(2000)
    expect(dynamic.falseDeaths).toBe(1)
  })

  it('counts again after a refutation', () => {
    const dynamic = cluster(true)
    reportDead(dynamic, 1, 3)
    dynamic.sim.run(2000)
    const { layer } = dynamic.sim.nodes[3] as SimNode
    reportDead(dynamic, 1, 3, (layer as NodeStack).swim.incarnation)
    expect(dynamic.falseDeaths).toBe(2)
  })

  it('does not count for a member that has just restarted', () => {
    const dynamic = cluster()
    dynamic.crash(3, 'process')
    dynamic.rejoin(3, 0)
    reportDead(dynamic, 1, 3)
    expect(dynamic.falseDeaths).toBe(0)
  })
})
