import { randomInt, randomFloat } from '../../packages/hearsay/src/base/rng.ts'
import { simWire } from '../../packages/hearsay/src/codec/index.ts'
import type { Env } from '../../packages/hearsay/src/core/env.ts'
import { SCUTTLEBUTT_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import { fullNodeFactory, type SimStack } from '../../packages/lab/src/experiments/cluster/full-node.ts'
import { findDisagreement } from '../../packages/lab/src/experiments/scuttlebutt/agreement.ts'
import { scuttlebuttSize } from '../../packages/lab/src/experiments/scuttlebutt/size-of.ts'
import { UniformSampler } from '../../packages/hearsay/src/protocols/sampling/index.ts'
import { applySchedule, Simulation } from '../../packages/hearsay/src/sim/index.ts'
import { Scuttlebutt, type ScuttlebuttOptions } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { endFaults } from '../swarm/heal.ts'
import { type Plan, planOf, SETTLE_MS } from '../swarm/plan.ts'

/** The outcome of one seed. */
export interface ScuttlebuttOutcome extends RunOutcome {
  /** The number of updates that the workload attempted. */
  readonly updates: number
  /** The number of truncated exchanges. */
  readonly truncations: number
  /** Seconds from the end of the faults until all live nodes converged, or Infinity if they never did. */
  readonly agreedAfterS: number
}

/** The time limit for convergence after the faults, including membership recovery. */
const HEAL_TIMEOUT_MS = 900_000
const POLL_MS = 1000

/** Runs a write workload on a random cluster under random faults, then checks that all live nodes converge. */
export function runScuttlebuttSeed(seed: number): ScuttlebuttOutcome {
  const plan = planOf(seed)
  const cluster = new WritingCluster(seed, plan)
  applySchedule(cluster.sim, plan.schedule, { restart: cluster.make })
  cluster.sim.run(SETTLE_MS + plan.durationMs)
  cluster.isWriting = false
  endFaults(cluster.sim)
  const healedAt = cluster.sim.now
  const hasAgreed = cluster.sim.runUntil(() => cluster.problem() === undefined, HEAL_TIMEOUT_MS, POLL_MS)
  const agreedAfterS = hasAgreed ? (cluster.sim.now - healedAt) / 1000 : Number.POSITIVE_INFINITY
  const problem = hasAgreed ? undefined : cluster.problem()
  return {
    nodes: plan.nodes,
    faults: plan.schedule.length,
    updates: cluster.updates,
    truncations: cluster.truncations,
    agreedAfterS,
    traceHash: cluster.sim.traceHash,
    failure: problem,
  }
}

/** Full nodes running Scuttlebutt, each with a random write workload. */
class WritingCluster {
  readonly sim: Simulation
  isWriting = true
  updates = 0
  readonly #layers: Scuttlebutt[] = []
  readonly #starts: number[] = []
  readonly #settings: Partial<ScuttlebuttOptions>
  readonly #countsStarts: boolean
  readonly #makeNode = fullNodeFactory()

  constructor(seed: number, { nodes, loss }: Plan) {
    const { sizeOf, packetBudget } = simWire(nodes)
    const size: typeof sizeOf = (message) =>
      message.tag >= SCUTTLEBUTT_TAGS.digest ? scuttlebuttSize(message) : sizeOf(message)
    const latency = { kind: 'uniform', minMs: 0.2, maxMs: 5 } as const
    const reordering = { probability: 0.02, maxMs: 2000 }
    const network = { latency, jitterMs: 2, loss, duplication: 0.02, reordering }
    this.sim = new Simulation({ seed, network, sizeOf: size, packetBudget })
    this.#settings = {
      ordering: seed % 2 === 0 ? 'depth' : 'breadth',
      flowControl: seed % 5 !== 0,
      exchangeBytes: seed % 3 === 0 ? 150 : 65_535,
    }
    this.#countsStarts = seed % 4 < 2
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.make)
    for (let i = 0; i < nodes; i++) this.#writeLater(i)
  }

  readonly make = (env: Env): SimStack => {
    const stack = this.#makeNode(env) as SimStack
    const sampler = new UniformSampler(stack.swim)
    const starts = (this.#starts[env.self] ?? 0) + 1
    this.#starts[env.self] = starts
    const generation = this.#countsStarts ? starts : 0
    this.#layers[env.self] = stack.add(
      SCUTTLEBUTT_TAGS,
      (own) => new Scuttlebutt(own, sampler, this.#settings, generation),
    )
    return stack
  }

  get truncations(): number {
    return this.#layers.reduce((sum, { counters }) => sum + counters.truncations, 0)
  }

  /** Describes why the live nodes have not converged, or returns undefined if they have. */
  problem(): string | undefined {
    const live = this.sim.nodes.filter(({ state }) => state === 'up').map(({ index }) => index)
    const waiting = live.find((node) => (this.#layers[node] as Scuttlebutt).waiting > 0)
    if (waiting !== undefined) return `node ${waiting} still has queued updates`
    return findDisagreement(live.map((node) => this.#layers[node] as Scuttlebutt))
  }

  #writeLater(node: number): void {
    const random = (): number => this.sim.workload.next()
    this.sim.at(this.sim.now + randomFloat(random) * MAX_OPERATION_GAP_MS, () => {
      if (!this.isWriting) return
      const key = `key-${randomInt(random, KEYS)}`
      const value = new Uint8Array(randomInt(random, MAX_VALUE_BYTES)).fill(random() & 255)
      if (this.sim.nodes[node]?.state === 'up') this.#write(node, key, value)
      this.#writeLater(node)
    })
  }

  #write(node: number, key: string, value: Uint8Array): void {
    this.updates++
    this.#layers[node]?.set(key, value)
  }
}

const KEYS = 20
const MAX_OPERATION_GAP_MS = 2000
const MAX_VALUE_BYTES = 40
