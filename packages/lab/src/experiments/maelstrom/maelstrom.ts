import { deriveSeed, ln } from 'hearsay-common'
import type { PeerId } from 'hearsay/core'
import type { Latency, Simulation } from 'hearsay/unstable'
import type { Experiment, Measurement, RunContext } from '../experiment.ts'
import { yieldToEventLoop, maxOf, meanOf, quantile } from '../measure.ts'
import { type BroadcastOutcome, type BroadcastPlan, runBroadcast } from './broadcast-run.ts'
import { maelstromClaims, measureName } from './claims.ts'
import { FloodNode } from './flood-node.ts'
import { ProductionNode } from './production-node.ts'

/** Returns the neighbors of a node in one of the topologies that Maelstrom suggests. */
export type Topology = (self: number, size: number) => readonly PeerId[]

/** A full mesh. */
export const total: Topology = (self, size) => inRange(allNodes(size), size).filter((peer) => peer !== self)

/** A chain. */
export const line: Topology = (self, size) => inRange([self - 1, self + 1], size)

/** A square grid, filled row by row. */
export const grid: Topology = (self, size) => {
  const side = Math.ceil(Math.sqrt(size))
  const sameRow = [self - 1, self + 1].filter((peer) => Math.floor(peer / side) === Math.floor(self / side))
  return inRange([...sameRow, self - side, self + side], size)
}

/** A tree with four children per node. */
export const tree4: Topology = (self, size) => {
  const children = [1, 2, 3, 4].map((child) => 4 * self + child)
  return inRange(self === 0 ? children : [Math.floor((self - 1) / 4), ...children], size)
}

function allNodes(size: number): number[] {
  return Array.from({ length: size }, (_, peer) => peer)
}

function inRange(peers: readonly number[], size: number): PeerId[] {
  return peers.filter((peer) => peer >= 0 && peer < size) as PeerId[]
}

const NODES = 25
const LATENCY_MS = 100
const RATE = 100
const SECONDS = 20
const MIN_SECONDS = 12
const RUNS = 3
const BATCH_MS = 100
/** The times at which the partition starts and heals. */
const PARTITION_MS = [5000, 10_000] as const

type Subject = Pick<BroadcastPlan, 'createNode' | 'injectFaults'> & Partial<Pick<BroadcastPlan, 'latency'>>

/** An exponential latency distribution, approximated by 2000 evenly spaced quantiles. */
const EXPONENTIAL: Latency = {
  kind: 'samples',
  samplesMs: Array.from({ length: 2000 }, (_, i) => -LATENCY_MS * ln(1 - (i + 0.5) / 2000)),
}

/** The configurations to measure, by name. */
const SUBJECTS: Readonly<Record<string, Subject>> = {
  grid: flooding(grid),
  line: flooding(line),
  tree4: flooding(tree4),
  total: flooding(total),
  'grid, exponential': { ...flooding(grid), latency: EXPONENTIAL },
  default: production(),
  [`batch ${BATCH_MS}`]: production({ batchMs: BATCH_MS }),
  'hub on the larger side': production({}, range(1, 12)),
  'hub on the smaller side': production({}, range(0, 11)),
  'hub alone': production({}, [0]),
}

/**
 * Runs Maelstrom's broadcast workload with the Gossip Glomers settings. It measures both hearsay and a baseline: the
 * flooding algorithm from Maelstrom's guide.
 */
export const maelstrom: Experiment = {
  id: 'maelstrom',
  title: 'Maelstrom broadcast: messages per operation and stable latencies',
  source:
    'Kingsbury, Maelstrom, doc/03-broadcast; Fly.io, Gossip Glomers, challenges 3c to 3e. Run in our simulator, not under Maelstrom',
  seconds: 8,
  parameters: {
    nodes: NODES,
    'one-way latency': `${LATENCY_MS} ms`,
    operations: `${RATE} per second for ${SECONDS} s, half of them broadcasts; after another 10 s, a final read on every node`,
    runs: RUNS,
  },
  claims: maelstromClaims,
  run: measure,
}

async function measure({ seed, scale, signal, progress }: RunContext): Promise<Record<string, Measurement>> {
  const measured: Record<string, Measurement> = {}
  const runs = Math.max(1, Math.round(RUNS * scale))
  const seconds = Math.max(MIN_SECONDS, SECONDS * scale)
  const subjects = Object.entries(SUBJECTS)
  for (const [i, [name, subject]] of subjects.entries()) {
    const outcomes: BroadcastOutcome[] = []
    for (let run = 0; run < runs; run++) {
      await yieldToEventLoop(signal)
      const runSeed = deriveSeed(seed, i, run)
      outcomes.push(runBroadcast({ seed: runSeed, nodes: NODES, latency: LATENCY_MS, rate: RATE, seconds, ...subject }))
    }
    Object.assign(measured, figuresOf(name, outcomes))
    progress((i + 1) / subjects.length)
  }
  return measured
}

function figuresOf(name: string, outcomes: readonly BroadcastOutcome[]): Record<string, Measurement> {
  const all = outcomes.flatMap(({ latencies }) => latencies)
  const spread = outcomes.flatMap(({ spreadMs }) => spreadMs)
  return {
    [measureName(name, 'messages/op')]: meanOf(outcomes.map(({ messagesPerOperation }) => messagesPerOperation)),
    [measureName(name, 'messages/broadcast, halved')]: meanOf(outcomes.map(normalizedMessages)),
    [measureName(name, 'median')]: { value: quantile(all, 0.5), n: all.length },
    [measureName(name, '95 %')]: { value: quantile(all, 0.95), n: all.length },
    [measureName(name, '99 %')]: { value: quantile(all, 0.99), n: all.length },
    [measureName(name, 'max')]: maxOf(all),
    ...(spread.length > 0 && { [measureName(name, 'longest spread')]: maxOf(spread) }),
    [measureName(name, 'missing')]: maxOf(outcomes.map(({ missing }) => missing)),
  }
}

/** Returns the messages per operation, adjusted as if exactly half of the operations had been broadcasts. */
function normalizedMessages({ messagesPerOperation, operations, latencies }: BroadcastOutcome): number {
  return (messagesPerOperation * operations) / (2 * latencies.length)
}

function flooding(topology: Topology): Subject {
  return { createNode: (env) => new FloodNode(env, topology(env.self, NODES)) }
}

/**
 * Configures hearsay's Maelstrom node.
 *
 * @param side - The nodes to cut off from the others during a temporary partition.
 */
function production(options: { readonly batchMs?: number } = {}, side: readonly number[] = []): Subject {
  const createNode: Subject['createNode'] = (env) => new ProductionNode(env, NODES, options)
  return side.length === 0 ? { createNode } : { createNode, injectFaults: (sim) => schedulePartition(sim, side) }
}

function schedulePartition(sim: Simulation, side: readonly number[]): void {
  const others = range(0, NODES - 1).filter((node) => !side.includes(node))
  sim.at(PARTITION_MS[0], () => {
    const heal = sim.network.partition(side, others)
    sim.at(PARTITION_MS[1], heal)
  })
}

function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i)
}
