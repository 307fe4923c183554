import { deriveSeed, ln, randomFloat, randomInt } from 'hearsay/internal/base'
import {
  ANNOUNCE_PROTOCOL,
  AnnounceRelay,
  type BatchCounters,
  BATCH_PROTOCOL,
  BatchRelay,
  type DeliveredEvent,
  type Env,
  type LayerEvent,
  type Stack,
} from 'hearsay/protocols'
import type { Simulation } from 'hearsay/sim'
import { type Graph, randomGraph, staticSampler } from './random-graph.ts'
import { LONG_TIMEOUT_MS, relayNetwork } from './relay-network.ts'
import { memoizedSha256 } from './sha256.ts'

/** Options for {@link BlockNetwork}. */
export interface BlockNetworkOptions {
  readonly seed: number
  readonly nodes: number
  /** The number of outbound connections per node. */
  readonly outbound: number
  readonly transactionsPerSecond: number
  readonly blockEveryMs: number
  /** The maximum age of a miner's block template (its selection of transactions), in milliseconds. */
  readonly templateMs: number
}

/** A transaction in a node's mempool. */
interface MempoolEntry {
  readonly at: number
  readonly payload: Uint8Array
}

/** A network of miners that relay transactions by announcement and blocks as compact blocks. */
export class BlockNetwork {
  readonly #options: BlockNetworkOptions
  readonly #hash = memoizedSha256()
  readonly #sim: Simulation
  readonly #announce: AnnounceRelay[] = []
  readonly #batches: BatchRelay[] = []
  /** Each node's mempool: received transactions that are not yet in a block, keyed by their bytes. */
  readonly #pools: Map<string, MempoolEntry>[] = []
  #sent = 0

  constructor(options: BlockNetworkOptions) {
    this.#options = options
    const { seed, nodes, outbound } = options
    const graph = randomGraph(deriveSeed(seed, 1), nodes, outbound)
    const latency = { kind: 'log-normal', medianMs: 50, sigma: 0.5 } as const // half of a typical internet round trip
    this.#sim = relayNetwork({ seed, nodes, latency }, (stack, env) => this.#mount(stack, env, graph)).start().sim
    this.#sim.onEvent(({ index }, event) => this.#onEvent(index, event))
  }

  /** Mines `blocks` blocks while transactions keep arriving. */
  run(blocks: number): void {
    const { blockEveryMs } = this.#options
    this.#sim.at(this.#sim.now + this.#pauseMs(), () => this.#sendTransaction())
    for (let i = 0; i < blocks; i++) {
      this.#sim.run(blockEveryMs)
      this.#findBlock()
    }
    this.#sim.run(SETTLE_MS)
  }

  /** Counters summed over all nodes. */
  get counters(): Pick<BatchCounters, 'reconstructed' | 'withMissing' | 'fallbacks'> {
    const sum = (key: 'reconstructed' | 'withMissing' | 'fallbacks'): number =>
      this.#batches.reduce((all, { counters }) => all + counters[key], 0)
    return { reconstructed: sum('reconstructed'), withMissing: sum('withMissing'), fallbacks: sum('fallbacks') }
  }

  #mount(stack: Stack, env: Env, graph: Graph): void {
    this.#pools[env.self] = new Map()
    const sampler = staticSampler(graph, env.self)
    const timeouts = { catchUpMs: LONG_TIMEOUT_MS }
    const setup = { hash: this.#hash }
    this.#announce[env.self] = stack.mount(ANNOUNCE_PROTOCOL, (own) => new AnnounceRelay(own, sampler, setup, timeouts))
    this.#batches[env.self] = stack.mount(BATCH_PROTOCOL, (own) => new BatchRelay(own, sampler, setup, timeouts))
  }

  #random = (): number => this.#sim.workload.next()

  #pauseMs(): number {
    return (-ln((this.#random() + 0.5) / 0x100000000) * 1000) / this.#options.transactionsPerSecond
  }

  #sendTransaction(): void {
    const payload = new Uint8Array(TRANSACTION_BYTES)
    new DataView(payload.buffer).setUint32(0, ++this.#sent)
    this.#announce[randomInt(this.#random, this.#options.nodes)]?.broadcast(payload)
    this.#sim.at(this.#sim.now + this.#pauseMs(), () => this.#sendTransaction())
  }

  /** Mines a block at a random node: a coinbase transaction plus the transactions it had when it built its template. */
  #findBlock(): void {
    const miner = randomInt(this.#random, this.#options.nodes)
    const until = this.#sim.now - randomFloat(this.#random) * this.#options.templateMs
    const known = [...(this.#pools[miner] as Map<string, MempoolEntry>).values()].filter(({ at }) => at <= until)
    const reward = Uint8Array.from({ length: TRANSACTION_BYTES }, () => randomInt(this.#random, 256))
    const header = Uint8Array.from({ length: 48 }, () => randomInt(this.#random, 256))
    this.#batches[miner]?.broadcast(header, [reward, ...known.map(({ payload }) => payload)])
  }

  #onEvent(node: number, event: LayerEvent): void {
    const pool = this.#pools[node] as Map<string, MempoolEntry>
    const { type, payload } = event as DeliveredEvent
    if (type === 'delivered') pool.set(payload.join(), { at: this.#sim.now, payload })
    else for (const item of (event as unknown as { items: readonly Uint8Array[] }).items) pool.delete(item.join())
  }
}

const TRANSACTION_BYTES = 250
const SETTLE_MS = 10_000
