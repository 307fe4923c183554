import { deriveSeed, Rng } from 'hearsay-common'
import { ANNOUNCE_PROTOCOL, AnnounceRelay } from 'hearsay-extras/unstable'
import type { DeliveredEvent } from 'hearsay/core'
import { staticSampler, randomGraph } from '../../layers/random-graph.ts'
import { LONG_TIMEOUT_MS, relayNetwork } from '../../layers/relay-network.ts'
import { sha256 } from '../../layers/sha256.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { yieldToEventLoop, meanOf } from '../measure.ts'
import { seededRandom } from './seeded-random.ts'

const NODES = 100
const OUTBOUND = 3
const SMALL = 200
const LARGE = 1_000_000
/** The bandwidth of a link: 10 Mbit/s. */
const BYTES_PER_SECOND = 1_250_000
const ONE_WAY_MS = 50
const RUNS = 20

/** Shows that latency limits how fast small messages propagate, while bandwidth limits large ones. */
export const largeMessages: Experiment = {
  id: 'large-messages',
  title: 'Small messages are latency-bound, large messages are bandwidth-bound',
  source: 'Decker, Wattenhofer, "Information Propagation in the Bitcoin Network", P2P 2013, section 4 (figure 3)',
  seconds: 6,
  parameters: {
    nodes: `${NODES}, with ${OUTBOUND} outbound connections each; announcements are sent immediately`,
    messages: `${SMALL} and ${LARGE} bytes`,
    network: `${BYTES_PER_SECOND} bytes per second of uplink, ${ONE_WAY_MS} ms one-way latency; then a quarter of the bandwidth, or twice the latency`,
    runs: RUNS,
  },
  claims: [
    slowdownClaim('small-by-latency', 'Small message: slowdown with twice the latency', 2),
    slowdownClaim('small-by-bandwidth', 'Small message: slowdown with a quarter of the bandwidth', 1),
    slowdownClaim('large-by-latency', 'Large message: slowdown with twice the latency', 1),
    slowdownClaim('large-by-bandwidth', 'Large message: slowdown with a quarter of the bandwidth', 4),
  ],
  run,
}

/** Creates a claim that propagation slows down by a factor of `published`, with a tolerance of ±10%. */
function slowdownClaim(id: string, text: string, published: number): Claim {
  const band = { min: 0.9 * published, max: 1.1 * published }
  return { id, text, measure: id, published, provenance: 'formula', band, unit: 'times' }
}

interface Conditions {
  readonly bytes: number
  readonly bandwidth: number
  readonly oneWayMs: number
}

async function run(context: RunContext): Promise<Measurements> {
  const runs = Math.max(2, Math.round(RUNS * context.scale))
  const base = { bandwidth: BYTES_PER_SECOND, oneWayMs: ONE_WAY_MS }
  const all: Record<string, Measurement> = {}
  for (const [i, [name, bytes]] of (
    [
      ['small', SMALL],
      ['large', LARGE],
    ] as const
  ).entries()) {
    const baseline: number[] = []
    const highLatency: number[] = []
    const lowBandwidth: number[] = []
    for (let at = 0; at < runs; at++) {
      const seed = deriveSeed(context.seed, at)
      baseline.push(timeToAll(seed, { ...base, bytes }))
      highLatency.push(timeToAll(seed, { ...base, bytes, oneWayMs: 2 * ONE_WAY_MS }))
      lowBandwidth.push(timeToAll(seed, { ...base, bytes, bandwidth: BYTES_PER_SECOND / 4 }))
      await yieldToEventLoop(context.signal)
      context.progress((i + (at + 1) / runs) / 2)
    }
    const times = (slower: readonly number[]): Measurement =>
      meanOf(slower.map((ms, at) => ms / (baseline[at] as number)))
    all[`${name}-by-latency`] = times(highLatency)
    all[`${name}-by-bandwidth`] = times(lowBandwidth)
    all[`${name}, ms`] = meanOf(baseline)
  }
  return all
}

/** Returns the time for a message to reach every node, in milliseconds. */
function timeToAll(seed: number, { bytes, bandwidth, oneWayMs }: Conditions): number {
  const graph = randomGraph(seededRandom(seed), NODES, OUTBOUND)
  const options = { trickleMs: 0, requestTimeoutMs: LONG_TIMEOUT_MS, catchUpMs: LONG_TIMEOUT_MS }
  const network = {
    seed,
    nodes: NODES,
    latency: oneWayMs,
    bandwidth: { bytesPerSecond: bandwidth, queueBytes: 2 ** 40 },
  }
  const { sim, layers: relays } = relayNetwork(network, (stack) =>
    stack.mount(
      ANNOUNCE_PROTOCOL,
      (env) => new AnnounceRelay(env, staticSampler(graph, env.self), { hash: sha256, schedule: 'fixed' }, options),
    ),
  ).start()
  let reached = 0
  sim.onEvent((_, event) => {
    if ((event as DeliveredEvent).type === 'delivered') reached++
  })
  relays[new Rng(seed).next() % NODES]?.broadcast(new Uint8Array(bytes))
  if (!sim.runUntil(() => reached === NODES, LONG_TIMEOUT_MS)) throw new Error('the message did not reach every node')
  return sim.now
}
