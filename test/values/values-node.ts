import { simWire } from '../../packages/hearsay/src/codec/index.ts'
import type { Env } from '../../packages/hearsay/src/core/env.ts'
import { HYPARVIEW_TAGS, PLUMTREE_TAGS, RENDEZVOUS_TAGS, VALUES_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import { Plumtree } from '../../packages/hearsay/src/protocols/dissemination/index.ts'
import { fullNodeFactory, nodeName, type SimStack } from '../../packages/lab/src/experiments/cluster/full-node.ts'
import { HyParView, Participants, Rendezvous } from '../../packages/hearsay/src/protocols/sampling/index.ts'
import { Simulation } from '../../packages/hearsay/src/sim/index.ts'
import { HybridClock, CrdtReplicator } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { Plan } from '../swarm/plan.ts'

/** Creates an empty simulation whose network loses, duplicates and reorders messages. */
export function valuesNetwork(seed: number, { nodes, loss, wire }: Pick<Plan, 'nodes' | 'loss' | 'wire'>): Simulation {
  const { sizeOf, packetBudget, ...overBytes } = simWire(nodes)
  const latency = { kind: 'uniform', minMs: 0.2, maxMs: 5 } as const
  const network = { latency, jitterMs: 2, loss, duplication: 0.02, reordering: { probability: 0.02, maxMs: 2000 } }
  return new Simulation({ seed, network, sizeOf, packetBudget, ...(wire ? overBytes : {}) })
}

/** Returns a factory of full nodes with a CRDT replicator. `onValues` is called each time a node starts. */
export function valuesNodeFactory(
  sim: Simulation,
  onValues: (env: Env, values: CrdtReplicator) => void,
): (env: Env) => SimStack {
  const makeNode = fullNodeFactory()
  return (env) => {
    const stack = makeNode(env) as SimStack
    const members = stack.add({}, (own) => new Participants(own))
    const overlay = stack.add(HYPARVIEW_TAGS, (own) => new HyParView(own, {}, members))
    const broadcasts = stack.add(PLUMTREE_TAGS, (own) => new Plumtree(own, overlay, { announces: 'few' }))
    const rendezvous = stack.add(RENDEZVOUS_TAGS, (own) => new Rendezvous(own, nodeName(env.self), members))
    const clock = new HybridClock(() => sim.now, { node: env.random() })
    const ports = { broadcasts, rendezvous, members }
    onValues(
      env,
      stack.add(VALUES_TAGS, (own) => new CrdtReplicator(own, nodeName(env.self), clock, ports)),
    )
    return stack
  }
}
