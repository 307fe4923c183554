import { simWire } from '../../packages/hearsay/src/codec/index.ts'
import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import { Stack } from '../../packages/hearsay/src/core/stack.ts'
import { SWIM_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import { nodeName } from '../../packages/lab/src/experiments/cluster/full-node.ts'
import { MemberBase } from '../../packages/hearsay/src/protocols/membership/swim/member-base.ts'
import type { MemberRecord } from '../../packages/hearsay/src/protocols/membership/swim/messages.ts'
import { type SwimOptions, swimOptions } from '../../packages/hearsay/src/protocols/membership/swim/options.ts'
import { SharedMemberTable } from '../../packages/hearsay/src/protocols/membership/swim/shared-member-table.ts'
import { Swim } from '../../packages/hearsay/src/protocols/membership/swim/swim.ts'
import { SERF_VERSIONS } from '../../packages/hearsay/src/protocols/membership/swim/versions.ts'
import { Simulation, type TraceMode } from '../../packages/hearsay/src/sim/index.ts'

/** The one-way latency of every benchmarked cluster. */
export const LATENCY = { kind: 'uniform', minMs: 0.5, maxMs: 1.5 } as const

/** The shape of a simulated cluster. */
export interface ConvergedClusterPlan {
  readonly nodes: number
  /** The number of members that each node knows. */
  readonly groupSize: number
  /** The fraction of datagrams that are lost. */
  readonly loss: number
  readonly trace: TraceMode
  /** Overrides of the LAN profile. */
  readonly settings?: Partial<SwimOptions>
}

/** Creates groups of SWIM nodes in steady state: each node knows its whole group and has no updates to gossip. */
export function convergedCluster({ nodes, groupSize, loss, trace, settings }: ConvergedClusterPlan): Simulation {
  const { sizeOf, packetBudget } = simWire(nodes)
  const sim = new Simulation({ seed: 1, network: { latency: LATENCY, loss }, sizeOf, packetBudget, trace })
  const options = { ...swimOptions('lan'), ...settings }
  for (let first = 0; first < nodes; first += groupSize) {
    const size = Math.min(groupSize, nodes - first)
    const base = new MemberBase(Array.from({ length: size }, (_, i) => record(first + i)))
    for (let i = 0; i < size; i++) {
      const node = sim.addNode((env) => {
        const stack = new Stack(env)
        const identity = { node: base.name(i), members: new SharedMemberTable(base) }
        stack.add(SWIM_TAGS, (own) => new Swim(own, options, identity))
        return stack
      })
      if (node.index !== first + i) throw new Error(`node ${first + i} was assigned index ${node.index}`)
    }
  }
  return sim
}

function record(node: number): MemberRecord {
  const meta = new Uint8Array(0)
  return { node: nodeName(node), peer: node as PeerId, meta, incarnation: 1, state: 'alive', versions: SERF_VERSIONS }
}
