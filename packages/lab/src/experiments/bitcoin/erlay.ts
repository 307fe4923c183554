import { below, deriveSeed, Rng } from '../../../../hearsay/src/base/rng.ts'
import type { Message } from '../../../../hearsay/src/core/message.ts'
import type { DeliveredEvent } from '../../../../hearsay/src/core/ports.ts'
import { RELAY_TAGS } from '../../../../hearsay/src/core/tags.ts'
import { type AnnounceOptions, AnnounceRelay } from '../../../../hearsay/src/protocols/dissemination/index.ts'
import type { Simulation } from '../../../../hearsay/src/sim/index.ts'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { breathe, meanOf } from '../measure.ts'
import { neighboursOf, randomGraph } from './random-graph.ts'
import { ENVELOPE_BYTES } from './relay-bytes.ts'
import { PATIENCE_MS, relayNetwork } from './relay-network.ts'
import { rememberingSha256 } from './sha256.ts'

const NODES = 200
const CHOSEN = [8, 12] as const
/** Of all nodes together, as in Bitcoin. */
const MESSAGES_PER_SECOND = 7
const SECONDS = 60
const PAYLOAD_BYTES = 250
const SETTLE_MS = 60_000
const FLOOD: Partial<AnnounceOptions> = { trickleMs: 2000, requestTimeoutMs: PATIENCE_MS, catchUpMs: PATIENCE_MS }
const ERLAY: Partial<AnnounceOptions> = { ...FLOOD, reconcileMs: 500 }

/** What announcements cost when neighbours are told of each message, and when they find out by sketches. */
export const erlay: Experiment = {
  id: 'bitcoin-erlay',
  title: 'Erlay: announcements by reconciliation',
  source: 'Naumenko and others, "Erlay: Efficient Transaction Relay for Bitcoin", CCS 2019; BIP330; txrelaysim',
  parameters: {
    nodes: `${NODES}, each of which chooses ${CHOSEN[0]} neighbours, then ${CHOSEN[1]}`,
    messages: `${MESSAGES_PER_SECOND} a second for ${SECONDS} s`,
    flood: 'all neighbours are told, after 2 s on average',
    reconciliation: 'one neighbour is told so, the others find out: each node begins with the next one twice a second',
  },
  claims: [
    {
      id: 'saving',
      text: `Bytes of announcements that are saved with ${CHOSEN[0]} neighbours chosen`,
      measure: 'saving',
      published: 0.68,
      provenance: 'source',
      band: { least: 0.55 },
    },
    {
      id: 'growth',
      text: 'What one more chosen neighbour costs, beside what it costs a flood',
      measure: 'growth',
      published: 4 / 15,
      provenance: 'source',
      band: { most: 4 / 15 },
    },
    {
      id: 'latency',
      text: 'How many times as long it takes until 95 of 100 nodes have a message',
      measure: 'latency',
      published: 5.75 / 3.15,
      provenance: 'memory',
      band: { most: 2.5 },
    },
  ],
  run,
}

async function run(context: RunContext): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  const costs: Record<'flood' | 'erlay', number[]> = { flood: [], erlay: [] }
  const times: Record<'flood' | 'erlay', number[]> = { flood: [], erlay: [] }
  for (const [i, chosen] of CHOSEN.entries()) {
    for (const [kind, options] of [
      ['flood', FLOOD],
      ['erlay', ERLAY],
    ] as const) {
      const network = new CountedNetwork(deriveSeed(context.seed, i), sized(context), chosen, options)
      const { bytes, to95Ms } = await network.run(context)
      costs[kind].push(bytes)
      times[kind].push(to95Ms.value)
      all[`${kind}, ${chosen} chosen, bytes of announcements a node and message`] = { value: bytes }
      all[`${kind}, ${chosen} chosen, until 95 of 100 have it, ms`] = to95Ms
    }
    context.progress((i + 1) / CHOSEN.length)
  }
  const [flood, reconciled] = [costs.flood, costs.erlay] as [[number, number], [number, number]]
  return {
    ...all,
    saving: { value: 1 - reconciled[0] / flood[0] },
    growth: { value: (reconciled[1] - reconciled[0]) / (flood[1] - flood[0]) },
    latency: { value: (times.erlay[0] as number) / (times.flood[0] as number) },
  }
}

function sized({ scale }: RunContext): number {
  return Math.max(40, Math.round(NODES * Math.min(1, 4 * scale)))
}

const ANNOUNCING: ReadonlySet<number> = new Set([
  RELAY_TAGS.announce,
  RELAY_TAGS.compare,
  RELAY_TAGS.sketch,
  RELAY_TAGS.extend,
  RELAY_TAGS.settle,
])

/** Relays whose announcements are weighed, and whose messages are timed. */
class CountedNetwork {
  readonly #sim: Simulation
  readonly #relays: AnnounceRelay[] = []
  readonly #rng: Rng
  #bytes = 0
  /** By message: when it began, and how many nodes have it. */
  readonly #messages = new Map<number, { readonly at: number; reached: number }>()
  readonly #to95Ms: number[] = []

  constructor(seed: number, nodes: number, chosen: number, options: Partial<AnnounceOptions>) {
    this.#rng = new Rng(seed)
    let last: Message | undefined
    const onSize = (message: Message, bytes: number): void => {
      if (message !== last && ANNOUNCING.has(message.tag)) this.#bytes += bytes - ENVELOPE_BYTES
      last = message // its sender asks for its size, and then the network does
    }
    this.#sim = relayNetwork({ seed, latency: { kind: 'log-normal', medianMs: 50, sigma: 0.5 }, onSize })
    this.#sim.onEvent((_, event) => this.#onEvent(event as DeliveredEvent))
    const graph = randomGraph(seed, nodes, chosen)
    const hash = rememberingSha256()
    for (let i = 0; i < nodes; i++) {
      this.#sim.addNode((env) => {
        const relay = new AnnounceRelay(env, neighboursOf(graph, env.self), { hash }, options)
        this.#relays.push(relay)
        return relay
      })
    }
  }

  async run({ signal }: RunContext): Promise<{ readonly bytes: number; readonly to95Ms: Measurement }> {
    const messages = MESSAGES_PER_SECOND * SECONDS
    for (let i = 0; i < messages; i++) {
      this.#relays[below(() => this.#rng.next(), this.#relays.length)]?.broadcast(new Uint8Array(PAYLOAD_BYTES))
      this.#sim.run(1000 / MESSAGES_PER_SECOND)
      if (i % 10 === 0) await breathe(signal)
    }
    this.#sim.run(SETTLE_MS)
    if (this.#to95Ms.length < messages) throw new Error(`only ${this.#to95Ms.length} of ${messages} messages spread`)
    return { bytes: this.#bytes / messages / this.#relays.length, to95Ms: meanOf(this.#to95Ms) }
  }

  #onEvent({ type, id }: DeliveredEvent): void {
    if (type !== 'delivered') return
    const message = this.#messages.get(id) ?? { at: this.#sim.now, reached: 0 }
    this.#messages.set(id, message)
    if (++message.reached === Math.ceil(0.95 * this.#relays.length)) this.#to95Ms.push(this.#sim.now - message.at)
  }
}
