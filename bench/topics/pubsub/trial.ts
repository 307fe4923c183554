import { setTimeout as sleep } from 'node:timers/promises'
import { randomInt, Rng } from 'hearsay-common'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import { heapInUse } from '../../../test/support/heap.ts'
import { residentMiB } from '../../support/process-cost.ts'
import type { Contestant, ContestantName, StartContestant } from './contestant.ts'
import { DeliveryTracker } from './delivery-tracker.ts'
import { type Load, createPayload, publishAll, readId } from './load.ts'

/** The results of one load. */
export interface LoadStats {
  readonly published: number
  readonly lost: number
  readonly duplicates: number
  /** CPU time per delivery, in microseconds. */
  readonly cpuPerDelivery: number
  readonly deliveriesPerSecond: number
  /** Time from publishing until delivery to another node, in milliseconds. */
  readonly p50Ms: number
  readonly p99Ms: number
  /** Copies received per delivery to a node other than the publisher. */
  readonly copies?: number | undefined
  /** Resident memory added per node, in MiB. This may include unused capacity. */
  readonly residentMiB: number
  /** Memory in use added per node, in MiB. */
  readonly heldMiB: number
}

/** Loads a contestant's modules before its nodes start, so that code does not count toward memory per node. */
const IMPORTERS: Readonly<Record<ContestantName, () => Promise<StartContestant>>> = {
  hearsay: async () => (await import('./hearsay.ts')).startHearsay,
  async libp2p() {
    return (await import('./libp2p.ts')).startLibp2p
  },
  'hearsay-strict': async () => signing((await import('./hearsay.ts')).startHearsay),
  'libp2p-signed': async () => signing(await IMPORTERS.libp2p()),
}

function signing(
  start: (...args: [...Parameters<StartContestant>, isSigned: boolean]) => Promise<Contestant>,
): StartContestant {
  return (nodes, onDelivery) => start(nodes, onDelivery, true)
}

/** The warm-up workload: a few nodes at full speed. */
const WARM_UP = { nodes: 3, load: { bytes: 1024, seconds: 2, pace: { inFlight: 8 } } }
/** Time for the garbage collector to release unused memory, in milliseconds. */
const REST_MS = 10_000

/**
 * Runs a short load before measuring, so that JIT compilation and heap growth do not count toward the cost per node.
 */
export async function warmUp(name: ContestantName): Promise<void> {
  const trial = await Trial.start(name, WARM_UP.nodes)
  await trial.run(WARM_UP.load)
  await trial[Symbol.asyncDispose]()
  await sleep(REST_MS)
}

/** The running nodes of one contestant in this process. */
export class Trial implements AsyncDisposable {
  readonly #contestant: Contestant
  readonly #tracker: DeliveryTracker
  readonly #baseline: Memory
  readonly #rng = new Rng(1)
  /** The nodes that publish. */
  #nodes: readonly number[]

  private constructor(contestant: Contestant, tracker: DeliveryTracker, nodes: number, baseline: Memory) {
    this.#contestant = contestant
    this.#tracker = tracker
    this.#nodes = Array.from({ length: nodes }, (_, i) => i)
    this.#baseline = baseline
  }

  static async start(name: ContestantName, nodes: number): Promise<Trial> {
    const start = await IMPORTERS[name]()
    const tracker = new DeliveryTracker(nodes)
    const baseline = memoryNow()
    const contestant = await start(nodes, (node, payload) => tracker.onDelivery(node, readId(payload)))
    const trial = new Trial(contestant, tracker, nodes, baseline)
    // A hearsay node connects to its subscribers when it first publishes. The others have connected by now.
    for (const node of trial.#nodes) await tracker.waitWhileActive(trial.#publish(WARM_UP.load.bytes, node))
    tracker.takeLatencies()
    return trial
  }

  /** Runs a load. A node that the load crashes does not publish in later loads either. */
  async run(load: Load): Promise<LoadStats> {
    const { crashNode } = load
    if (crashNode !== undefined) this.#retire(crashNode)
    const crash =
      crashNode === undefined ? undefined : sleep(500 * load.seconds).then(() => this.#contestant.kill?.(crashNode))
    const before = this.#counts()
    await this.#tracker.waitWhileActive(publishAll(load, () => this.#publish(load.bytes, load.publisher)))
    await crash
    return this.#figures(before)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#contestant[Symbol.asyncDispose]()
  }

  #retire(node: number): void {
    this.#tracker.ignoreNode(node)
    this.#nodes = this.#nodes.filter((one) => one !== node)
  }

  #randomNode(): number {
    return this.#nodes[randomInt(() => this.#rng.next(), this.#nodes.length)] as number
  }

  async #publish(bytes: number, from: number = this.#randomNode()): Promise<void> {
    const { id, delivered } = this.#tracker.begin(from)
    await this.#contestant.publish(from, createPayload(id, bytes))
    await delivered
  }

  #counts(): Counts {
    const { published, deliveries, duplicates, inFlight } = this.#tracker
    return {
      at: performance.now(),
      cpu: ownCpuSeconds(),
      published,
      deliveries,
      duplicates,
      inFlight,
      copies: this.#contestant.copies?.(),
    }
  }

  #figures(before: Counts): LoadStats {
    const after = this.#counts()
    const published = after.published - before.published
    const deliveries = after.deliveries - before.deliveries
    const latencies = this.#tracker.takeLatencies()
    const copies = after.copies === undefined ? undefined : after.copies - (before.copies ?? 0)
    return {
      published,
      lost: after.inFlight - before.inFlight,
      duplicates: after.duplicates - before.duplicates,
      cpuPerDelivery: (1e6 * (after.cpu - before.cpu)) / deliveries,
      deliveriesPerSecond: (1000 * deliveries) / (after.at - before.at),
      p50Ms: quantile(latencies, 0.5),
      p99Ms: quantile(latencies, 0.99),
      copies: copies && copies / (deliveries - published),
      ...this.#memoryPerNode(),
    }
  }

  #memoryPerNode(): Pick<LoadStats, 'residentMiB' | 'heldMiB'> {
    const { resident, held } = memoryNow()
    const share = (now: number, baseline: number): number => (now - baseline) / this.#nodes.length
    return { residentMiB: share(resident, this.#baseline.resident), heldMiB: share(held, this.#baseline.held) }
  }
}

/** The memory of this process, in MiB. */
interface Memory {
  readonly resident: number
  readonly held: number
}

function memoryNow(): Memory {
  const held = heapInUse() / 2 ** 20 // runs first because it collects garbage
  return { held, resident: residentMiB(process.pid) }
}

/** A snapshot of the counters. */
interface Counts {
  /** In milliseconds. */
  readonly at: number
  /** In seconds. */
  readonly cpu: number
  readonly published: number
  readonly deliveries: number
  readonly duplicates: number
  readonly inFlight: number
  readonly copies: number | undefined
}

function ownCpuSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}
