import { below, deriveSeed, Rng } from '../../packages/hearsay/src/base/rng.ts'
import type { Undo } from '../../packages/hearsay/src/sim/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { GuardedCluster } from './guarded-cluster.ts'

/** How one seed ended. */
export interface PartitionOutcome extends RunOutcome {
  /** Seconds in which a majority was split from others. */
  readonly splitS: number
  /** Seconds in which no side had a majority. */
  readonly leaderlessS: number
  /** From the end of the faults until all might write again, s. */
  readonly wholeAfterS: number
}

const FORM_LIMIT_MS = 120_000
const HEAL_LIMIT_MS = 180_000
/** Until everybody has noticed a split: no sign for 12 s, and a period or two until that counts. */
const NOTICED_AFTER_MS = 14_500
const STEP_MS = 1000

/** A cluster that is cut into parts again and again while nodes start anew: there are never two majorities. */
export function runPartitionSeed(seed: number): PartitionOutcome {
  const rng = new Rng(deriveSeed(seed, 0x9a47))
  const random = (): number => rng.next()
  const nodes = 3 + below(random, 8)
  const cluster = new GuardedCluster({ seed, nodes, network: { loss: below(random, 3) / 20 } })
  const hasFormed = cluster.sim.runUntil(() => cluster.writers().length === nodes, FORM_LIMIT_MS, STEP_MS)
  const parts = new ChangingParts(cluster, random)
  const cuts = 3 + below(random, 6)
  // every second cut ends about when a new configuration is voted on
  for (let i = 0; i < cuts; i++) parts.cutFor(STEP_MS * (16 + below(random, i % 2 === 0 ? 10 : 40)))
  parts.end()
  const healedAt = cluster.sim.now
  const isWhole = cluster.sim.runUntil(() => isAgreed(cluster), HEAL_LIMIT_MS, STEP_MS)
  const notWhole = isWhole ? undefined : `only nodes ${cluster.writers().join()} write in peace`
  return {
    ...{ nodes, faults: cuts + parts.restarts, splitS: parts.splitS, leaderlessS: parts.leaderlessS },
    ...{ wholeAfterS: (cluster.sim.now - healedAt) / 1000, traceHash: cluster.sim.traceHash },
    failure: hasFormed ? (parts.violation ?? notWhole) : 'the cluster has not formed',
  }
}

function isAgreed(cluster: GuardedCluster): boolean {
  const count = cluster.live.length
  return cluster.live.every((node) => {
    const { mayWrite, view } = cluster.guards[node] as (typeof cluster.guards)[number]
    return mayWrite && view.members === count && view.missing.length === 0
  })
}

/** Cuts the nodes into parts that change, and watches who may write. */
class ChangingParts {
  splitS = 0
  leaderlessS = 0
  restarts = 0
  violation: string | undefined
  readonly #cluster: GuardedCluster
  readonly #random: () => number
  #undo: Undo = () => {}
  /** By node, the part that it is in. */
  #parts: number[] = []

  constructor(cluster: GuardedCluster, random: () => number) {
    this.#cluster = cluster
    this.#random = random
  }

  /** Another cut, for a while; the old one is over at the same moment. */
  cutFor(ms: number): void {
    const { sim } = this.#cluster
    this.#heal()
    this.#startAgain(() => below(this.#random, 2) === 0)
    this.#parts = sim.nodes.map(() => below(this.#random, 3) >> 1) // a third apart, as a rule
    const apart = (part: number): number[] =>
      sim.nodes.flatMap(({ index }) => (this.#parts[index] === part ? index : []))
    this.#undo = sim.network.partition(apart(0), apart(1))
    const crashAt = STEP_MS * below(this.#random, (2 * ms) / STEP_MS) // every second time
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      if (passed === crashAt) this.#crash()
      sim.run(STEP_MS)
      if (passed >= NOTICED_AFTER_MS) this.#watch()
    }
  }

  /** Ends it all: everybody runs, and reaches everybody. */
  end(): void {
    this.#heal()
    this.#startAgain(() => true)
  }

  #heal(): void {
    this.#undo()
    this.#undo = () => {}
  }

  #crash(): void {
    const { nodes } = this.#cluster.sim
    for (let i = 0; i <= below(this.#random, 3); i++) nodes[below(this.#random, nodes.length)]?.crash()
  }

  /** Processes that have crashed start anew, without a memory. */
  #startAgain(isDrawn: () => boolean): void {
    for (const node of this.#cluster.sim.nodes) {
      if (node.state === 'up' || !isDrawn()) continue
      node.restart(this.#cluster.make)
      this.restarts++
    }
  }

  #watch(): void {
    const parts = new Set(this.#cluster.writers().map((node) => this.#parts[node]))
    if (parts.size === 0) this.leaderlessS++
    else if (new Set(this.#parts).size > 1) this.splitS++
    if (parts.size > 1) this.violation ??= `two sides write at ${this.#cluster.sim.now} ms: ${this.#parts.join('')}`
  }
}
