import type { SwimOptions } from 'hearsay'
import type { PeerId } from 'hearsay/core'
import { swimOptions } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { type MembershipLayers, mountMembership } from '../../layers/membership.ts'
import type { SeedJoinOptions } from '../../protocols/seed-joiner.ts'

/** Options of {@link formCluster}. */
export interface ClusterOptions {
  readonly nodes: number
  readonly seed: number
  readonly loss: number
  /** The median one-way latency. Latencies are uniform between 0.5 and 1.5 times this value. */
  readonly latencyMs: number
  readonly swim: Partial<SwimOptions>
}

/** Every node joins through the first node, and retries until the join succeeds. */
const JOINING: SeedJoinOptions = { seeds: [0 as PeerId], alone: [1000, 2000] }

/** The time limit for forming the cluster, in virtual milliseconds. */
const FORMATION_TIMEOUT_MS = 120_000

/**
 * Starts nodes with the production SWIM and Serf layers, and waits until they all know each other. The cluster then
 * idles for `restMs`.
 *
 * @throws Error if the cluster does not form in time.
 */
export function formCluster(options: ClusterOptions, restMs: number): LayerCluster<MembershipLayers> {
  const { nodes, seed, loss, latencyMs } = options
  const latency = { kind: 'uniform', minMs: latencyMs / 2, maxMs: latencyMs * 1.5 } as const
  const setup = { swim: swimOptions('lan', options.swim), joining: JOINING }
  const cluster = new LayerCluster(
    { seed, nodes, network: { latency, loss }, trace: 'off', sizes: 'real' },
    (stack, _, clock) => mountMembership(stack, { ...setup, wallClock: () => clock.now }),
  ).start()
  const { sim, layers } = cluster
  if (!sim.runUntil(() => layers.every(({ swim }) => swim.liveCount === nodes), FORMATION_TIMEOUT_MS, 100)) {
    throw new Error(`${nodes} nodes did not find each other within ${FORMATION_TIMEOUT_MS / 1000} virtual s`)
  }
  sim.run(restMs)
  return cluster
}

/** Returns the virtual milliseconds between two times, rounded to the simulator's microsecond resolution. */
export function msBetween(from: number, to: number): number {
  return Math.round((to - from) * 1000) / 1000
}
