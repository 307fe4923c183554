import { CassandraPhiAccrual } from 'hearsay'
import { ENDPOINT_PROTOCOL, ENDPOINT_TAGS, EndpointGossip, type EndpointValueEvent } from 'hearsay-extras/unstable'
import type { PeerId } from 'hearsay/core'
import type { NetworkOptions, Simulation } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { createDetector } from './app.ts'

/** The phi thresholds to compare. The last is Cassandra's default. */
const THRESHOLDS: readonly number[] = [1, 2, 3, 4, 6, 8]
const WARM_UP_ROUNDS = 16
const HEALTHY_ROUNDS = 14
const MAX_ROUNDS = 200
/**
 * The time window of the baseline's partition detector. The detector counts the peers that a node has heard
 * from within this window.
 */
const SKETCH_WINDOW_MS = 10_000
const NO_DETECTOR = { heartbeat() {}, isAvailable: () => true, resume() {} }

/** A cluster of endpoint gossip layers. */
export interface LayerSetup {
  readonly seed: number
  readonly nodes: number
  readonly network: NetworkOptions
  readonly checkpoint: () => Promise<void>
}

/** The failure reports (convictions) at one phi threshold. */
export interface Convictions {
  readonly phi: number
  /** How long each survivor took to report each crash, in seconds. */
  readonly seconds: number[]
  ofLiveNodes: number
}

/** The result of {@link measureDetection}. */
export interface Detection {
  readonly byThreshold: readonly Convictions[]
  /** The total hours of monitoring, summed over all (node, live peer) pairs. */
  readonly pairHours: number
  /** The number of missed crashes at the highest phi threshold, summed over all survivors. */
  readonly undetected: number
  /**
   * The fraction of nodes that would wrongly become read-only if a healthy cluster used the partition detector from the
   * baseline.
   */
  readonly readOnlyShare: number
}

/**
 * Measures how long it takes to detect a crash. The cluster monitors only its first `watched` nodes. Half of those
 * nodes crash after their heartbeats have spread through the cluster.
 *
 * To save memory, nodes store only the state of the watched nodes. One run measures all phi thresholds, because the
 * threshold does not affect gossip.
 */
export async function measureDetection(setup: LayerSetup, periodMs: number, watched: number): Promise<Detection> {
  const { seed, nodes, network } = setup
  const victims = Math.ceil(watched / 2)
  const countFrom = WARM_UP_ROUNDS * periodMs
  const crashAt = (WARM_UP_ROUNDS + HEALTHY_ROUNDS) * periodMs
  const byThreshold = THRESHOLDS.map((phi): Convictions => ({ phi, seconds: [], ofLiveNodes: 0 }))
  const views = Array.from({ length: nodes }, () =>
    Array.from({ length: watched }, () => ({ detector: createDetector(8, periodMs), exceeded: 0 })),
  )
  const convictedAt = THRESHOLDS.map(() => new Map<number, number>())
  const heardFrom = views.map((_, self) => new Set([self]))

  const checkPeers = (self: number, now: number): void => {
    for (const [peer, view] of (views[self] ?? []).entries()) {
      for (; view.detector.phi(now) > (THRESHOLDS[view.exceeded] ?? Number.POSITIVE_INFINITY); view.exceeded++) {
        if (peer < victims && self >= victims) convictedAt[view.exceeded]?.set(self * watched + peer, now)
        if (now >= countFrom && (peer >= victims || now < crashAt))
          (byThreshold[view.exceeded] as Convictions).ofLiveNodes++
      }
    }
  }
  const { sim } = new LayerCluster({ seed, nodes, network, trace: 'off' }, (stack, { self }, simulation) =>
    stack.mount(ENDPOINT_PROTOCOL, (env) => {
      // The layer asks for a peer at the start of each round, which is when Cassandra beats and checks its peers.
      const sample = (): PeerId[] => {
        if (self < watched) layer.set('heartbeat', new Uint8Array(0))
        checkPeers(self, simulation.now)
        const peer = (self + 1 + (env.random() % (nodes - 1))) % nodes
        if (simulation.now < SKETCH_WINDOW_MS) for (const node of [self, peer]) heardFrom[node]?.add(self + peer - node)
        return [peer as PeerId]
      }
      const members = { sample, generationOf: (peer: PeerId) => (peer < watched ? 1 : undefined) }
      const layer: EndpointGossip = new EndpointGossip(env, [], () => NO_DETECTOR, { periodMs }, 1, members)
      return layer
    }),
  ).start()
  sim.onEvent(({ index }, event) => {
    const { peer } = event as EndpointValueEvent
    const view = event.type === 'endpoint-value' && peer !== index ? views[index]?.[peer] : undefined
    if (view === undefined) return
    view.detector.heartbeat(sim.now)
    view.exceeded = 0
    if (peer < victims) for (const times of convictedAt) times.delete(index * watched + peer)
  })

  const undetected = (): number => victims * (nodes - victims) - (convictedAt.at(-1)?.size ?? 0)
  await runRounds(sim, setup, periodMs, () => sim.now >= crashAt)
  for (const victim of sim.nodes.slice(0, victims)) victim.crash()
  await runRounds(sim, setup, periodMs, () => undetected() === 0)
  for (const [i, { seconds }] of byThreshold.entries())
    for (const at of convictedAt[i]?.values() ?? []) seconds.push(Math.max(0, at - crashAt) / 1000)
  const watchedMs = victims * (crashAt - countFrom) + (watched - victims) * (sim.now - countFrom)
  return {
    byThreshold,
    pairHours: ((nodes - 1) * watchedMs) / 3_600_000,
    undetected: undetected(),
    readOnlyShare: heardFrom.filter(({ size }) => size / nodes < 0.5).length / nodes,
  }
}

/**
 * Measures one node's traffic per second. The cluster uses full endpoint tables, Cassandra's peer selection and three
 * seeds.
 */
export async function measureTraffic(setup: LayerSetup): Promise<{ bytesPerEndpoint: number; messages: number }> {
  const { seed, nodes, network } = setup
  const seeds = [0, 1, 2] as PeerId[]
  const { sim } = new LayerCluster({ seed, nodes, network, trace: 'off', sizes: 'real' }, (stack) =>
    stack.mount(ENDPOINT_PROTOCOL, (env) => new EndpointGossip(env, seeds, () => new CassandraPhiAccrual())),
  ).start()
  const messages = (): number => sim.counters.sent(ENDPOINT_PROTOCOL, ...Object.values(ENDPOINT_TAGS))
  await runRounds(sim, setup, 1000, () => sim.now >= 12_000)
  const before = { bytes: sim.counters.bytes, messages: messages() }
  sim.run(5000)
  return {
    bytesPerEndpoint: (sim.counters.bytes - before.bytes) / 5 / nodes / nodes,
    messages: (messages() - before.messages) / 5 / nodes,
  }
}

async function runRounds(sim: Simulation, setup: LayerSetup, periodMs: number, isDone: () => boolean): Promise<void> {
  for (let round = 0; round < MAX_ROUNDS && !isDone(); round++) {
    sim.run(periodMs)
    await setup.checkpoint()
  }
}
