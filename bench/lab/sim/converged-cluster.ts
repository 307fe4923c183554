import type { PeerId } from '../../../packages/hearsay/src/core/env.ts'
import { MemberBase } from '../../../packages/lab/src/sim/member-base.ts'
import { type MemberRecord, SWIM_TAGS } from '../../../packages/hearsay/src/membership/swim/messages.ts'
import { type SwimOptions, swimOptions } from '../../../packages/hearsay/src/membership/swim/options.ts'
import { SharedMemberTable } from '../../../packages/lab/src/sim/shared-member-table.ts'
import { Swim } from '../../../packages/hearsay/src/membership/swim/swim.ts'
import { SERF_VERSIONS } from '../../../packages/hearsay/src/membership/swim/versions.ts'
import type { Simulation, TraceMode } from '../../../packages/hearsay/src/sim/index.ts'
import { LayerCluster } from '../../../packages/lab/src/layers/layer-cluster.ts'
import { nodeName } from '../../../packages/lab/src/layers/membership.ts'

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
  const options = { ...swimOptions('lan'), ...settings }
  const bases = Array.from({ length: Math.ceil(nodes / groupSize) }, (_none, group) => {
    const first = group * groupSize
    return new MemberBase(Array.from({ length: Math.min(groupSize, nodes - first) }, (_, i) => record(first + i)))
  })
  const network = { latency: LATENCY, loss }
  return new LayerCluster({ seed: 1, nodes, network, sizes: 'real', trace }, (stack, { self }) => {
    const base = bases[Math.floor(self / groupSize)] as MemberBase
    const identity = { node: base.name(self % groupSize), members: new SharedMemberTable(base) }
    return stack.add(SWIM_TAGS, (own) => new Swim(own, options, identity))
  }).start().sim
}

function record(node: number): MemberRecord {
  const meta = new Uint8Array(0)
  return { node: nodeName(node), peer: node as PeerId, meta, incarnation: 1, state: 'alive', versions: SERF_VERSIONS }
}
