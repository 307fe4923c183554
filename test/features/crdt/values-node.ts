import { CrdtReplicator } from '../../../packages/hearsay/src/features/crdt/protocol/crdt-replicator.ts'
import { CRDT_PROTOCOL } from '../../../packages/hearsay/src/features/crdt/protocol/protocol.ts'
import { HybridClock } from '../../../packages/hearsay/src/replication/clocks/hybrid-clock.ts'
import { HyParView } from '../../../packages/hearsay/src/replication/overlay/protocol/hyparview/hyparview.ts'
import { HYPARVIEW_PROTOCOL } from '../../../packages/hearsay/src/replication/overlay/protocol/hyparview/protocol.ts'
import { Participants } from '../../support/participants.ts'
import { Plumtree } from '../../../packages/hearsay/src/replication/overlay/protocol/plumtree/plumtree.ts'
import { PLUMTREE_PROTOCOL } from '../../../packages/hearsay/src/replication/overlay/protocol/plumtree/protocol.ts'
import { RENDEZVOUS_PROTOCOL } from '../../../packages/hearsay/src/replication/rendezvous/protocol/protocol.ts'
import { Rendezvous } from '../../../packages/hearsay/src/replication/rendezvous/protocol/rendezvous.ts'
import { LayerCluster } from '../../../packages/lab/src/layers/layer-cluster.ts'
import { mountMembership, nodeName } from '../../../packages/lab/src/layers/membership.ts'
import type { Plan } from '../../support/fault-plan.ts'

/**
 * Creates a cluster of full nodes with a CRDT replicator, on a network that loses, duplicates and reorders messages.
 * `open` is called each time a node starts.
 */
export function valuesCluster<L>(
  seed: number,
  { nodes, loss, wire }: Pick<Plan, 'nodes' | 'loss' | 'wire'>,
  open: (values: CrdtReplicator) => L,
): LayerCluster<L> {
  const latency = { kind: 'uniform', minMs: 0.2, maxMs: 5 } as const
  const network = { latency, jitterMs: 2, loss, duplication: 0.02, reordering: { probability: 0.02, maxMs: 2000 } }
  return new LayerCluster({ seed, nodes, network, sizes: 'real', encodes: wire }, (stack, env, sim) => {
    mountMembership(stack)
    const members = stack.add({}, (own) => new Participants(own))
    const overlay = stack.mount(HYPARVIEW_PROTOCOL, (own) => new HyParView(own, {}, members))
    const broadcasts = stack.mount(PLUMTREE_PROTOCOL, (own) => new Plumtree(own, overlay, { announces: 'few' }))
    const rendezvous = stack.mount(RENDEZVOUS_PROTOCOL, (own) => new Rendezvous(own, nodeName(env.self), members))
    const clock = new HybridClock(() => sim.now, { node: env.random() })
    const ports = { broadcasts, rendezvous, members }
    return open(stack.mount(CRDT_PROTOCOL, (own) => new CrdtReplicator(own, nodeName(env.self), clock, ports)))
  }).start()
}
