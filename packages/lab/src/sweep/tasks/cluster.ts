import type { SwimOptions } from 'hearsay'
import { simWire } from 'hearsay/internal'
import { nodeStack, type NodeStack, type PeerId, type SeedJoinOptions, swimOptions } from 'hearsay/protocols'
import { type SimNode, Simulation } from 'hearsay/sim'

/** Options of {@link formCluster}. */
export interface ClusterOptions {
  readonly nodes: number
  readonly seed: number
  readonly loss: number
  /** The median one-way latency. Latencies are uniform between 0.5 and 1.5 times this value. */
  readonly latencyMs: number
  readonly swim: Partial<SwimOptions>
}

/** Every node retries joining the first node until it succeeds. */
const JOINING: SeedJoinOptions = { seeds: [0 as PeerId], alone: [1000, 2000] }

/** The time limit for forming the cluster, in virtual milliseconds. */
const FORMATION_TIMEOUT_MS = 120_000

/**
 * Starts nodes with the production SWIM and Serf layers, waits until all know each other, then runs idle for `restMs`.
 *
 * @throws Error if the cluster does not form in time.
 */
export function formCluster(options: ClusterOptions, restMs: number): Simulation {
  const { nodes, seed, loss, latencyMs } = options
  const latency = { kind: 'uniform', minMs: latencyMs / 2, maxMs: latencyMs * 1.5 } as const
  const sim = new Simulation({ seed, network: { latency, loss }, trace: 'off', ...sizesOf(nodes) })
  const swim = swimOptions('lan', options.swim)
  for (let i = 0; i < nodes; i++) sim.addNode((env) => nodeStack(env, swim, JOINING))
  const isComplete = (): boolean => sim.nodes.every((node) => nodeLayers(node).swim.liveCount === nodes)
  if (!sim.runUntil(isComplete, FORMATION_TIMEOUT_MS, 100)) {
    throw new Error(`${nodes} nodes did not find each other within ${FORMATION_TIMEOUT_MS / 1000} virtual s`)
  }
  sim.run(restMs)
  return sim
}

/** Returns a node's protocol stack. */
export function nodeLayers(node: SimNode): NodeStack {
  return node.layer as NodeStack
}

/** Returns the virtual milliseconds between two times, rounded to the simulator's microsecond resolution. */
export function msBetween(from: number, to: number): number {
  return Math.round((to - from) * 1000) / 1000
}

/** Uses real wire sizes without encoding the messages. */
function sizesOf(nodes: number): Pick<ReturnType<typeof simWire>, 'sizeOf' | 'packetBudget'> {
  const { sizeOf, packetBudget } = simWire(nodes)
  return { sizeOf, packetBudget }
}
