import type { Env } from '../../../packages/hearsay/src/core/env.ts'
import type { DeliveredEvent } from '../../../packages/hearsay/src/core/ports.ts'
import type { Stack } from '../../../packages/hearsay/src/core/stack.ts'
import { HyParView } from '../../../packages/hearsay/src/replication/overlay/protocol/hyparview/hyparview.ts'
import { HYPARVIEW_PROTOCOL } from '../../../packages/hearsay/src/replication/overlay/protocol/hyparview/protocol.ts'
import { Plumtree } from '../../../packages/hearsay/src/replication/overlay/protocol/plumtree/plumtree.ts'
import { PLUMTREE_PROTOCOL } from '../../../packages/hearsay/src/replication/overlay/protocol/plumtree/protocol.ts'
import { applySchedule } from '../../../packages/hearsay/src/sim/index.ts'
import { type Links, oneSidedLinks, reachedByFlood } from '../../../packages/lab/src/experiments/overlay/graph.ts'
import { LayerCluster } from '../../../packages/lab/src/layers/layer-cluster.ts'
import { type MembershipLayers, mountMembership } from '../../../packages/lab/src/layers/membership.ts'
import type { PublicationEvent } from '../../../packages/lab/src/protocols/repair/events.ts'
import { REPAIR_PROTOCOL } from '../../../packages/lab/src/protocols/repair/protocol.ts'
import { BroadcastRepair } from '../../../packages/lab/src/protocols/repair/repair.ts'
import { planOf, SETTLE_MS } from '../../support/fault-plan.ts'
import { heal } from '../../support/heal.ts'
import type { RunOutcome } from '../../support/seed.ts'

/** The outcome of one seed. */
export interface OverlayOutcome extends RunOutcome {
  /** The number of broadcasts, and of those that did not reach every live node exactly once. */
  readonly broadcasts: number
  readonly incomplete: number
  /** Publications during the faults that reached a stable node, and the deliveries that came through repair. */
  readonly publications: number
  readonly repaired: number
}

/** How long the overlay may take to recover after membership has converged. */
const RECOVERY_MS = 120_000
/** The first broadcasts also rebuild the tree. */
const BROADCASTS = 5
const BROADCAST_MS = 10_000
/** Real nodes shuffle less often while idle, so changes must wake them up. */
const RESTING = { maxShuffleIntervalMs: 600_000 }
/** The interval between publications during the faults. */
const PUBLISH_INTERVAL_MS = 2000
/** Publications are neither evicted nor declared lost during the faults, so every stable node must receive them all. */
const LONG_RETENTION = { retentionMs: 2_000_000, gapTimeoutMs: 2_000_000 }

/** Runs a random cluster with an overlay and a tree through random faults, and checks that both recover. */
export function runOverlaySeed(seed: number): OverlayOutcome {
  const { nodes, durationMs, schedule } = planOf(seed)
  const cluster = new TreeCluster(seed, nodes)
  applySchedule(cluster.sim, schedule, { restart: cluster.createLayer })
  cluster.sim.run(SETTLE_MS)
  for (let at = 0; at < durationMs; at += PUBLISH_INTERVAL_MS) {
    cluster.publish()
    cluster.sim.run(Math.min(PUBLISH_INTERVAL_MS, durationMs - at))
  }
  heal(cluster)
  cluster.sim.run(RECOVERY_MS)
  const incomplete = Array.from({ length: BROADCASTS }, () => cluster.broadcast()).filter(
    (isComplete) => !isComplete,
  ).length
  const violation =
    cluster.violation() ??
    (incomplete > 0 ? `${incomplete} of ${BROADCASTS} messages did not reach all nodes` : undefined)
  return {
    nodes,
    faults: schedule.length,
    broadcasts: BROADCASTS,
    incomplete,
    ...cluster.stats(),
    traceHash: cluster.sim.traceHash,
    failure: violation,
  }
}

/** Full nodes with HyParView, Plumtree and repair. */
class TreeCluster extends LayerCluster<MembershipLayers> {
  readonly #overlays: HyParView[] = []
  readonly #trees: Plumtree[] = []
  /** Delivery counts, by message id and node. */
  readonly #deliveries = new Map<number, number[]>()
  readonly #repairs: BroadcastRepair[] = []
  /** Delivery counts of publications, by node. `undefined` for restarted nodes. */
  readonly #publications: (Map<string, number> | undefined)[] = []

  constructor(seed: number, nodes: number) {
    const latency = { kind: 'uniform', minMs: 0.2, maxMs: 5 } as const
    super({ seed, nodes, network: { latency, jitterMs: 2 }, sizes: 'real' }, (stack, env) => this.#mount(stack, env))
    this.sim.onEvent(({ index }, event) => {
      if (event.type === 'delivered') this.#onDelivered(index, (event as DeliveredEvent).id)
      else if (event.type === 'publication') this.#onPublication(index, (event as PublicationEvent).publication)
    })
    this.start()
  }

  #mount(stack: Stack, env: Env): MembershipLayers {
    const membership = mountMembership(stack)
    const overlay = stack.mount(HYPARVIEW_PROTOCOL, (own) => new HyParView(own, RESTING, membership.swim))
    this.#overlays[env.self] = overlay
    const tree = stack.mount(PLUMTREE_PROTOCOL, (own) => new Plumtree(own, overlay))
    this.#trees[env.self] = tree
    const isFirst = this.#repairs[env.self] === undefined
    this.#repairs[env.self] = stack.mount(
      REPAIR_PROTOCOL,
      (own) => new BroadcastRepair(own, tree, overlay, LONG_RETENTION),
    )
    this.#publications[env.self] = isFirst ? new Map() : undefined
    return membership
  }

  /** Publishes from a random node. */
  publish(): void {
    const live = this.live
    if (live.length === 0) return
    this.#repairs[live[this.sim.workload.next() % live.length] as number]?.publish(new Uint8Array(20))
  }

  /** Returns the publication statistics of the stable nodes. */
  stats(): { readonly publications: number; readonly repaired: number } {
    const all = new Set(this.#stable.flatMap((node) => [...(this.#publications[node]?.keys() ?? [])]))
    const repaired = this.#stable.reduce((sum, node) => sum + (this.#repairs[node]?.counters.repaired ?? 0), 0)
    return { publications: all.size, repaired }
  }

  /** Returns the first problem with the overlay, the tree or the publications, if any. */
  violation(): string | undefined {
    return this.#linkViolation() ?? this.#publicationViolation()
  }

  /** The nodes that are up and were never restarted. */
  get #stable(): number[] {
    return this.live.filter((node) => this.#publications[node] !== undefined)
  }

  #publicationViolation(): string | undefined {
    const all = new Set(this.#stable.flatMap((node) => [...(this.#publications[node]?.keys() ?? [])]))
    for (const node of this.#stable) {
      for (const key of all) {
        const times = this.#publications[node]?.get(key) ?? 0
        if (times !== 1) return `node ${node} received publication ${key} ${times} times`
      }
    }
    return undefined
  }

  #onPublication(node: number, { origin, sequence }: PublicationEvent['publication']): void {
    const counts = this.#publications[node]
    const key = `${origin}-${sequence}`
    counts?.set(key, (counts.get(key) ?? 0) + 1)
  }

  #linkViolation(): string | undefined {
    const links: Links = new Map(this.live.map((node) => [node, (this.#overlays[node] as HyParView).neighbors]))
    const [oneSided] = oneSidedLinks(links)
    if (oneSided !== undefined) return `asymmetric link: ${oneSided}`
    const reached = reachedByFlood(links)
    if (reached < links.size) return `the overlay is partitioned: ${reached} of ${links.size} nodes are reachable`
    const lazy = this.live.find((node) => links.size > 1 && (this.#trees[node] as Plumtree).eager.size === 0)
    return lazy === undefined ? undefined : `node ${lazy} has no eager link`
  }

  /** Broadcasts from a random node. Returns whether every live node delivered the message exactly once. */
  broadcast(): boolean {
    const live = this.live
    if (live.length === 0) return true
    const id = (this.#trees[live[this.sim.workload.next() % live.length] as number] as Plumtree).broadcast(
      new Uint8Array(9),
    )
    this.sim.run(BROADCAST_MS)
    return live.every((node) => this.#deliveries.get(id)?.[node] === 1)
  }

  #onDelivered(node: number, id: number): void {
    const counts = this.#deliveries.get(id) ?? []
    counts[node] = (counts[node] ?? 0) + 1
    this.#deliveries.set(id, counts)
  }
}
