import { setTimeout as sleep } from 'node:timers/promises'
import { below, Rng } from '../../packages/hearsay/src/base/rng.ts'
import { quantile } from '../../packages/lab/src/experiments/measure.ts'
import { providePromiseMethods } from '../../test/interop/gossipsub/promise-methods.ts'
import { heapInUse } from '../../test/support/heap.ts'
import { cpuSeconds, residentMiB } from '../process-cost.ts'
import type { Contestant, ContestantName, StartContestant } from './contestant.ts'
import { Flights } from './flights.ts'
import { type Load, payloadOf, publishAll, readId } from './load.ts'

/** What came of a load. A server's cost is included. */
export interface LoadFigures {
  readonly published: number
  readonly lost: number
  readonly twice: number
  /** CPU microseconds for each message at each node. */
  readonly cpuPerDelivery: number
  readonly deliveriesPerSecond: number
  /** From publishing until another node is given the message, ms. */
  readonly p50Ms: number
  readonly p99Ms: number
  /** How often a message came to a node that did not publish it; undefined where a server sends each once. */
  readonly copies?: number | undefined
  /** What each node adds to the memory that the system has given, MiB; it may be room for more. */
  readonly residentMiB: number
  /** What each node adds to the memory that is in use, MiB. */
  readonly heldMiB: number
}

/** Code is loaded before nodes are, so that their memory is theirs alone. */
const LOAD_CODE: Readonly<Record<ContestantName, () => Promise<StartContestant>>> = {
  hearsay: async () => (await import('./hearsay.ts')).startHearsay,
  async libp2p() {
    providePromiseMethods()
    return (await import('./libp2p.ts')).startLibp2p
  },
  redis: async () => (await import('./redis.ts')).startRedis,
  nats: async () => (await import('./nats.ts')).startNats,
}

/** Few nodes, as quick as they go. */
const REHEARSAL = { nodes: 3, load: { bytes: 1024, seconds: 2, pace: { inFlight: 8 } } }
/** After so long the collector has given back what it needs no more, ms. */
const REST_MS = 10_000

/** What runs is compiled, and the collector takes more room: neither is the cost of a node, so both happen before it is measured. */
export async function rehearse(name: ContestantName): Promise<void> {
  const trial = await Trial.start(name, REHEARSAL.nodes)
  await trial.run(REHEARSAL.load)
  await trial[Symbol.asyncDispose]()
  await sleep(REST_MS)
}

/** Nodes of one kind in this process, ready to be put under load. */
export class Trial implements AsyncDisposable {
  readonly #contestant: Contestant
  readonly #serverPid: number | undefined
  readonly #flights: Flights
  readonly #bare: Memory
  readonly #rng = new Rng(1)
  /** Nodes that publish. */
  #nodes: readonly number[]

  private constructor(contestant: Contestant, flights: Flights, nodes: number, bare: Memory) {
    this.#contestant = contestant
    this.#serverPid = contestant.serverPid
    this.#flights = flights
    this.#nodes = Array.from({ length: nodes }, (_, i) => i)
    this.#bare = bare
  }

  static async start(name: ContestantName, nodes: number): Promise<Trial> {
    const start = await LOAD_CODE[name]()
    const flights = new Flights(nodes)
    const bare = memoryNow()
    const contestant = await start(nodes, (node, payload) => flights.onDelivery(node, readId(payload)))
    return new Trial(contestant, flights, nodes, bare)
  }

  /** After a load with a death the dead node publishes no more. */
  async run(load: Load): Promise<LoadFigures> {
    const { dies } = load
    if (dies !== undefined) this.#retire(dies)
    const death = dies === undefined ? undefined : sleep(500 * load.seconds).then(() => this.#contestant.kill?.(dies))
    const before = this.#counts()
    await this.#flights.whileTheyCome(publishAll(load, () => this.#publish(load.bytes)))
    await death
    return this.#figures(before)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#contestant[Symbol.asyncDispose]()
  }

  #retire(node: number): void {
    this.#flights.disregard(node)
    this.#nodes = this.#nodes.filter((one) => one !== node)
  }

  async #publish(bytes: number): Promise<void> {
    const from = this.#nodes[below(() => this.#rng.next(), this.#nodes.length)] as number
    const { id, landed } = this.#flights.begin(from)
    await this.#contestant.publish(from, payloadOf(id, bytes))
    await landed
  }

  #counts(): Counts {
    const { published, deliveries, twice, underWay } = this.#flights
    const cpu = ownCpuSeconds() + (this.#serverPid === undefined ? 0 : cpuSeconds(this.#serverPid))
    return { at: performance.now(), cpu, published, deliveries, twice, underWay, copies: this.#contestant.copies?.() }
  }

  #figures(before: Counts): LoadFigures {
    const after = this.#counts()
    const [published, deliveries] = [after.published - before.published, after.deliveries - before.deliveries]
    const latencies = this.#flights.takeLatencies()
    const copies = after.copies === undefined ? undefined : after.copies - (before.copies ?? 0)
    return {
      published,
      lost: after.underWay - before.underWay,
      twice: after.twice - before.twice,
      cpuPerDelivery: (1e6 * (after.cpu - before.cpu)) / deliveries,
      deliveriesPerSecond: (1000 * deliveries) / (after.at - before.at),
      p50Ms: quantile(latencies, 0.5),
      p99Ms: quantile(latencies, 0.99),
      copies: copies && copies / (deliveries - published),
      ...this.#memoryOfEach(),
    }
  }

  #memoryOfEach(): Pick<LoadFigures, 'residentMiB' | 'heldMiB'> {
    const server = this.#serverPid === undefined ? 0 : residentMiB(this.#serverPid)
    const { resident, held } = memoryNow()
    const share = (now: number, bare: number): number => (now - bare + server) / this.#nodes.length
    return { residentMiB: share(resident, this.#bare.resident), heldMiB: share(held, this.#bare.held) }
  }
}

/** Of this process, MiB. */
interface Memory {
  readonly resident: number
  readonly held: number
}

function memoryNow(): Memory {
  const held = heapInUse() / 2 ** 20 // collects what nobody holds, hence first
  return { held, resident: residentMiB(process.pid) }
}

/** What had happened at some moment. */
interface Counts {
  /** ms */
  readonly at: number
  /** s */
  readonly cpu: number
  readonly published: number
  readonly deliveries: number
  readonly twice: number
  readonly underWay: number
  readonly copies: number | undefined
}

function ownCpuSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}
