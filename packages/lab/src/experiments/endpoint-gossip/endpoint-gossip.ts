import type { EndpointEvent } from 'hearsay-extras/unstable'
import type { NetworkOptions } from 'hearsay/unstable'
import type { Experiment, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf, quantile } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { endpointGossipClaims } from './claims.ts'
import { EndpointCluster } from './endpoint-cluster.ts'

const SPREAD_NODES = 300
const NODES = 100
const SEEDS = 3
const VALUES = 20
/**
 * A network without jitter. Jitter could stretch some heartbeat intervals past two seconds, and the failure detector
 * would ignore those intervals.
 */
const NETWORK: NetworkOptions = { latency: 1 }
/** Time for the cluster to form and for the detectors to learn the heartbeat interval. */
const FORM_MS = 20_000
const WARM_MS = 100_000

/** Measures Cassandra's gossip: message rate, dissemination time, and time to declare a crashed node down. */
export const endpointGossip: Experiment = {
  id: 'endpoint-gossip',
  title: 'Cassandra’s gossip: message rate, dissemination and conviction',
  source:
    'Apache Cassandra, Gossiper.java and FailureDetector.java; Lakshman and Malik, "Cassandra: A Decentralized Structured Storage System", LADIS 2009, section 5',
  seconds: 14,
  parameters: {
    rounds: 'one per second, each node at its own phase; latency 1 ms',
    seeds: SEEDS,
    spreading: `${VALUES} values at once, ${SPREAD_NODES} nodes`,
    conviction: `${NODES} nodes, φ 8, one crash after ${(FORM_MS + WARM_MS) / 1000} s, 4 runs`,
  },
  scalesNetwork: true,
  claims: endpointGossipClaims,
  run: measure,
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 2)
  const nodes = Math.max(NODES, Math.round(SPREAD_NODES * context.scale))
  const spreads = (await runner.run(1, 1, (_, seed) => spread(nodes, seed))).flat()
  const crashes = await runner.run(4, 1, (_, seed) => crash(seed))
  const mean = (of: (one: Crash) => number): ReturnType<typeof meanOf> => meanOf(crashes.map(of))
  return {
    'time to spread a value': meanOf(spreads),
    'time to form the cluster': maxOf(crashes.map(({ formedAfterS }) => formedAfterS)),
    'messages, per node per second': mean(({ messages }) => messages),
    'conviction, first': mean(({ convictions }) => Math.min(...convictions)),
    'conviction, median': mean(({ convictions }) => quantile(convictions, 0.5)),
    'conviction, last': mean(({ convictions }) => Math.max(...convictions)),
    'false convictions': maxOf(crashes.map(({ falseConvictions }) => falseConvictions)),
  }
}

/** Sets values on several nodes at once. Returns how many seconds each value takes to reach every node. */
function spread(nodes: number, seed: number): number[] {
  const cluster = new EndpointCluster({ seed, nodes, seeds: SEEDS, network: NETWORK })
  const { sim } = cluster
  sim.run(FORM_MS)
  const setAt = sim.now
  const knownBy = new Map<number, number>()
  const times: number[] = []
  sim.onEvent((_, event) => {
    const { type, peer } = event as EndpointEvent & { type: 'endpoint-value' }
    if (type !== 'endpoint-value') return
    const count = (knownBy.get(peer) ?? 0) + 1
    knownBy.set(peer, count)
    if (count === nodes) times.push((sim.now - setAt) / 1000)
  })
  for (let node = 0; node < VALUES; node++) cluster.layers[node]?.set('news', Uint8Array.of(1))
  sim.runUntil(() => times.length === VALUES, FORM_MS * 2, 1000)
  return times
}

interface Crash {
  readonly formedAfterS: number
  /** Messages sent per node per second. */
  readonly messages: number
  /** The time that each surviving node took to detect the crash, in seconds. */
  readonly convictions: readonly number[]
  /** How many times a live node was declared down. */
  readonly falseConvictions: number
}

/** Forms a cluster, runs it for a while, and crashes one node. */
function crash(seed: number): Crash {
  const cluster = new EndpointCluster({ seed, nodes: NODES, seeds: SEEDS, network: NETWORK })
  const { sim } = cluster
  sim.runUntil(() => cluster.disagreement() === undefined, 3 * FORM_MS, 100)
  const formedAfterS = sim.now / 1000
  const victim = NODES - 1
  const convictions: number[] = []
  let falseConvictions = 0
  let crashedAt = Number.POSITIVE_INFINITY
  sim.onEvent((_, event) => {
    const { type, peer } = event as EndpointEvent & { type: 'endpoint-down' }
    if (type !== 'endpoint-down') return
    if (peer === victim && sim.now > crashedAt) convictions.push((sim.now - crashedAt) / 1000)
    else falseConvictions++
  })
  const before = messagesSent(cluster)
  sim.run(WARM_MS)
  const messages = (messagesSent(cluster) - before) / NODES / (WARM_MS / 1000)
  crashedAt = sim.now
  sim.nodes[victim]?.crash()
  sim.runUntil(() => convictions.length === NODES - 1, 3 * FORM_MS, 1000)
  return { formedAfterS, messages, convictions, falseConvictions }
}

function messagesSent({ sim: { counters } }: EndpointCluster): number {
  return counters.datagramsSent + counters.streamsOpened
}
