import { randomFloat, randomInt } from 'hearsay-common'
import type { Env, Layer } from 'hearsay/core'
import type { Latency, Simulation } from 'hearsay/unstable'
import { createSimulation } from '../../layers/layer-cluster.ts'
import type { PublicationEvent } from '../../protocols/repair/events.ts'
import { StableLatency } from './stable-latency.ts'

/** A node that serves Maelstrom's `broadcast` workload. */
export interface BroadcastNode extends Layer {
  broadcast(value: number): void
  read(): ReadonlySet<number>
}

/** The parameters of a test, mirroring Maelstrom's command line. */
export interface BroadcastPlan {
  readonly seed: number
  readonly nodes: number
  readonly latency: Latency
  /** Operations per second. Half of them are broadcasts. */
  readonly rate: number
  /**
   * The duration of the workload. As in Maelstrom, the workload is followed by a 10 s wait and a final read on every
   * node.
   */
  readonly seconds: number
  readonly createNode: (env: Env) => BroadcastNode
  /** Schedules faults before the run. */
  readonly injectFaults?: (sim: Simulation) => void
}

/** The results of a test. */
export interface BroadcastOutcome {
  readonly operations: number
  readonly messagesPerOperation: number
  /**
   * Each value's "stable latency", as Maelstrom defines it: the milliseconds until the value appears in every later
   * read.
   */
  readonly latencies: readonly number[]
  /**
   * For each message, how long it took to reach every node, in milliseconds. Empty if the nodes emit no publication
   * events.
   */
  readonly spreadMs: readonly number[]
  /** The number of values that at least one node lacks when the run ends. */
  readonly missing: number
}

const FINAL_READ_DELAY_MS = 10_000

/** Runs a test in virtual time. As in Maelstrom, there is no latency between clients and nodes. */
export function runBroadcast(plan: BroadcastPlan): BroadcastOutcome {
  const sim = createSimulation({ seed: plan.seed, nodes: plan.nodes, network: { latency: plan.latency } })
  const nodes: BroadcastNode[] = []
  const spread = new SpreadTracker(sim, plan.nodes)
  for (let i = 0; i < plan.nodes; i++) sim.addNode((env) => (nodes[i] = plan.createNode(env)))
  plan.injectFaults?.(sim)
  const stable = new StableLatency()
  const operations = schedule(sim, plan, nodes, stable)
  sim.run(1000 * plan.seconds + FINAL_READ_DELAY_MS)
  const lastReads = nodes.map((node) => node.read())
  for (const values of lastReads) stable.read(values, sim.now, sim.now)
  return {
    operations: operations + nodes.length,
    messagesPerOperation: sim.counters.datagramsSent / (operations + nodes.length),
    latencies: stable.latencies(),
    spreadMs: spread.times,
    missing: stable.lost(lastReads).length,
  }
}

/**
 * Schedules operations on random nodes. Consecutive operations are 0 to 2/rate seconds apart. Returns the number of
 * operations.
 */
function schedule(
  sim: Simulation,
  plan: BroadcastPlan,
  nodes: readonly BroadcastNode[],
  stable: StableLatency,
): number {
  const random = (): number => sim.workload.next()
  const step = (): number => (2000 * randomFloat(random)) / plan.rate
  let count = 0
  for (let at = step(); at < 1000 * plan.seconds; at += step()) {
    const node = randomInt(random, plan.nodes)
    const isRead = randomInt(random, 2) === 0
    const value = count++
    sim.at(at, () => {
      const target = nodes[node] as BroadcastNode
      if (isRead) return stable.read(target.read(), sim.now, sim.now)
      stable.invoke(value)
      target.broadcast(value)
      stable.acknowledge(value, sim.now)
    })
  }
  return count
}

/** Records how long each publication takes to reach every node. */
class SpreadTracker {
  readonly times: number[] = []
  readonly #publications = new Map<string, { readonly at: number; reached: number }>()

  constructor(sim: Simulation, nodes: number) {
    sim.onEvent((_node, event) => {
      if (event.type === 'publication') this.#onPublication((event as PublicationEvent).publication, sim.now, nodes)
    })
  }

  #onPublication({ origin, sequence }: PublicationEvent['publication'], now: number, nodes: number): void {
    const id = `${origin} ${sequence}`
    const entry = this.#publications.get(id) ?? { at: now, reached: 0 }
    this.#publications.set(id, entry)
    entry.reached++
    if (entry.reached === nodes) this.times.push(Math.round(1000 * (now - entry.at)) / 1000) // rounds to whole microseconds
  }
}
