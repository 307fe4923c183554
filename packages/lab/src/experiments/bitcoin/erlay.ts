import { deriveSeed, randomInt, Rng } from 'hearsay-common'
import { ANNOUNCE_PROTOCOL, ANNOUNCE_TAGS, type AnnounceOptions, AnnounceRelay } from 'hearsay-extras/unstable'
import type { DeliveredEvent, Message } from 'hearsay/core'
import type { Simulation } from 'hearsay/unstable'
import { staticSampler, randomGraph } from '../../layers/random-graph.ts'
import { ENVELOPE_BYTES } from '../../layers/relay-bytes.ts'
import { LONG_TIMEOUT_MS, relayNetwork } from '../../layers/relay-network.ts'
import { memoizedSha256 } from '../../layers/sha256.ts'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { yieldToEventLoop, meanOf } from '../measure.ts'
import { seededRandom } from './seeded-random.ts'

const NODES = 200
const OUTBOUND = [8, 12] as const
/** The message rate of the whole network, as in Bitcoin. */
const MESSAGES_PER_SECOND = 7
const SECONDS = 60
const PAYLOAD_BYTES = 250
const SETTLE_MS = 60_000
const FLOOD: Partial<AnnounceOptions> = {
  trickleMs: 2000,
  requestTimeoutMs: LONG_TIMEOUT_MS,
  catchUpMs: LONG_TIMEOUT_MS,
}
const ERLAY: Partial<AnnounceOptions> = { ...FLOOD, reconcileMs: 500 }

/** Compares the cost of two ways to announce messages: flooding, and set reconciliation with sketches. */
export const erlay: Experiment = {
  id: 'bitcoin-erlay',
  title: 'Erlay: announcements by reconciliation',
  source: 'Naumenko et al., "Erlay: Efficient Transaction Relay for Bitcoin", CCS 2019; BIP330; txrelaysim',
  seconds: 50,
  parameters: {
    nodes: `${NODES}, with ${OUTBOUND[0]} outbound connections each, then ${OUTBOUND[1]}`,
    messages: `${MESSAGES_PER_SECOND} per second for ${SECONDS} s`,
    flood: 'announced to all neighbors, after a mean delay of 2 s',
    reconciliation:
      'announced to one neighbor and reconciled with the others: each node starts a reconciliation with its next neighbor twice per second',
  },
  claims: [
    {
      id: 'saving',
      text: `Share of announcement bytes saved with ${OUTBOUND[0]} outbound connections (txrelaysim: 0.55 to 0.68)`,
      measure: 'saving',
      published: 0.55,
      provenance: 'source',
      band: { min: 0.55 },
    },
    {
      id: 'growth',
      text: 'Cost of an additional outbound connection, relative to its cost with flooding',
      measure: 'growth',
      published: 4 / 15,
      provenance: 'pilot',
      band: { max: 4 / 15 },
    },
    {
      id: 'latency',
      text: 'Time until 95 % of the nodes have a message, relative to flooding',
      measure: 'latency',
      published: 5.75 / 3.15,
      provenance: 'memory',
      band: { max: 2.5 },
    },
  ],
  run,
}

async function run(context: RunContext): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  const costs: Record<'flood' | 'erlay', number[]> = { flood: [], erlay: [] }
  const times: Record<'flood' | 'erlay', number[]> = { flood: [], erlay: [] }
  for (const [i, outbound] of OUTBOUND.entries()) {
    for (const [kind, options] of [
      ['flood', FLOOD],
      ['erlay', ERLAY],
    ] as const) {
      const network = new MeteredNetwork(deriveSeed(context.seed, i), scaledSize(context), outbound, options)
      const { bytes, to95Ms } = await network.run(context)
      costs[kind].push(bytes)
      times[kind].push(to95Ms.value)
      all[`${kind}, ${outbound} outbound, announcement bytes per node per message`] = { value: bytes }
      all[`${kind}, ${outbound} outbound, time to reach 95 %, ms`] = to95Ms
    }
    context.progress((i + 1) / OUTBOUND.length)
  }
  const flood = costs.flood as [number, number]
  const reconciled = costs.erlay as [number, number]
  return {
    ...all,
    saving: { value: 1 - reconciled[0] / flood[0] },
    growth: { value: (reconciled[1] - reconciled[0]) / (flood[1] - flood[0]) },
    latency: { value: (times.erlay[0] as number) / (times.flood[0] as number) },
  }
}

function scaledSize({ scale }: RunContext): number {
  return Math.max(40, Math.round(NODES * Math.min(1, 4 * scale)))
}

const ANNOUNCEMENT_TAGS: ReadonlySet<number> = new Set([
  ANNOUNCE_TAGS.announce,
  ANNOUNCE_TAGS.compare,
  ANNOUNCE_TAGS.sketch,
  ANNOUNCE_TAGS.extend,
  ANNOUNCE_TAGS.settle,
])

/** A relay network that measures the bytes spent on announcements, and how long each message takes to spread. */
class MeteredNetwork {
  readonly #sim: Simulation
  readonly #relays: readonly AnnounceRelay[]
  readonly #rng: Rng
  #bytes = 0
  /** For each message, its start time and the number of nodes it has reached. */
  readonly #messages = new Map<number, { readonly at: number; reached: number }>()
  readonly #to95Ms: number[] = []

  constructor(seed: number, nodes: number, outbound: number, options: Partial<AnnounceOptions>) {
    this.#rng = new Rng(seed)
    let last: Message | undefined
    const onSize = (message: Message, bytes: number): void => {
      if (message !== last && ANNOUNCEMENT_TAGS.has(message.tag)) this.#bytes += bytes - ENVELOPE_BYTES
      last = message // a message is sized twice, by its sender and by the network
    }
    const graph = randomGraph(seededRandom(seed), nodes, outbound)
    const hash = memoizedSha256()
    const latency = { kind: 'log-normal', medianMs: 50, sigma: 0.5 } as const
    const { sim, layers } = relayNetwork({ seed, nodes, latency, onSize }, (stack) =>
      stack.mount(
        ANNOUNCE_PROTOCOL,
        (env) => new AnnounceRelay(env, staticSampler(graph, env.self), { hash }, options),
      ),
    ).start()
    this.#sim = sim
    this.#relays = layers
    sim.onEvent((_, event) => this.#onEvent(event as DeliveredEvent))
  }

  async run({ signal }: RunContext): Promise<{ readonly bytes: number; readonly to95Ms: Measurement }> {
    const messages = MESSAGES_PER_SECOND * SECONDS
    for (let i = 0; i < messages; i++) {
      this.#relays[randomInt(() => this.#rng.next(), this.#relays.length)]?.broadcast(new Uint8Array(PAYLOAD_BYTES))
      this.#sim.run(1000 / MESSAGES_PER_SECOND)
      if (i % 10 === 0) await yieldToEventLoop(signal)
    }
    this.#sim.run(SETTLE_MS)
    if (this.#to95Ms.length < messages)
      throw new Error(`only ${this.#to95Ms.length} of ${messages} messages reached 95 % of the nodes`)
    return { bytes: this.#bytes / messages / this.#relays.length, to95Ms: meanOf(this.#to95Ms) }
  }

  #onEvent({ type, id }: DeliveredEvent): void {
    if (type !== 'delivered') return
    const message = this.#messages.get(id) ?? { at: this.#sim.now, reached: 0 }
    this.#messages.set(id, message)
    if (++message.reached === Math.ceil(0.95 * this.#relays.length)) this.#to95Ms.push(this.#sim.now - message.at)
  }
}
