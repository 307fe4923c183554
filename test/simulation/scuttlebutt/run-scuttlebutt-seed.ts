import { randomFloat, randomInt } from 'hearsay-common'
import type { Env } from '../../../packages/hearsay/src/core/env.ts'
import type { Stack } from '../../../packages/hearsay/src/core/stack.ts'
import { UniformSampler } from '../../../packages/lab/src/protocols/uniform-sampler.ts'
import { applySchedule } from '../../../packages/hearsay/src/sim/index.ts'
import { findDisagreement } from '../../../packages/lab/src/experiments/scuttlebutt/schedule.ts'
import { scuttlebuttSize } from '../../../packages/lab/src/experiments/scuttlebutt/size-of.ts'
import { LayerCluster } from '../../../packages/lab/src/layers/layer-cluster.ts'
import { type MembershipLayers, mountMembership } from '../../../packages/lab/src/layers/membership.ts'
import type { ScuttlebuttOptions } from '../../../packages/lab/src/protocols/scuttlebutt/options.ts'
import { SCUTTLEBUTT_PROTOCOL } from '../../../packages/lab/src/protocols/scuttlebutt/protocol.ts'
import { Scuttlebutt } from '../../../packages/lab/src/protocols/scuttlebutt/scuttlebutt.ts'
import { type Plan, planOf, SETTLE_MS } from '../../support/fault-plan.ts'
import { endFaults } from '../../support/heal.ts'
import type { RunOutcome } from '../../support/seed.ts'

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
  applySchedule(cluster.sim, plan.schedule, { restart: cluster.createLayer })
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
class WritingCluster extends LayerCluster<MembershipLayers> {
  isWriting = true
  updates = 0
  readonly #layers: Scuttlebutt[] = []
  readonly #starts: number[] = []
  readonly #settings: Partial<ScuttlebuttOptions>
  readonly #countsStarts: boolean

  constructor(seed: number, { nodes, loss }: Plan) {
    const latency = { kind: 'uniform', minMs: 0.2, maxMs: 5 } as const
    const reordering = { probability: 0.02, maxMs: 2000 }
    const network = { latency, jitterMs: 2, loss, duplication: 0.02, reordering }
    super({ seed, nodes, network, sizes: 'real', sizeOf: scuttlebuttSize }, (stack, env) => this.#mount(stack, env))
    this.#settings = {
      ordering: seed % 2 === 0 ? 'depth' : 'breadth',
      flowControl: seed % 5 !== 0,
      exchangeBytes: seed % 3 === 0 ? 150 : 65_535,
    }
    this.#countsStarts = seed % 4 < 2
    this.start()
    for (let i = 0; i < nodes; i++) this.#writeLater(i)
  }

  #mount(stack: Stack, env: Env): MembershipLayers {
    const membership = mountMembership(stack)
    const sampler = new UniformSampler(membership.swim)
    const starts = (this.#starts[env.self] ?? 0) + 1
    this.#starts[env.self] = starts
    const generation = this.#countsStarts ? starts : 0
    this.#layers[env.self] = stack.mount(
      SCUTTLEBUTT_PROTOCOL,
      (own) => new Scuttlebutt(own, sampler, this.#settings, generation),
    )
    return membership
  }

  get truncations(): number {
    return this.#layers.reduce((sum, { counters }) => sum + counters.truncations, 0)
  }

  /** Describes why the live nodes have not converged, or returns undefined if they have. */
  problem(): string | undefined {
    const { live } = this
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
