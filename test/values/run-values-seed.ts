import { below, unit } from '../../packages/hearsay/src/base/rng.ts'
import { VALUES_TAGS } from '../../packages/hearsay/src/core/tags.ts'
import { applySchedule, type MakeLayer, type Simulation } from '../../packages/hearsay/src/sim/index.ts'
import { BoundedCounter, LwwMap, OrSet, type Replica } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { endFaults } from '../swarm/heal.ts'
import { type Plan, planOf, SETTLE_MS } from '../swarm/plan.ts'
import { valuesNetwork, valuesNodeMaker } from './values-node.ts'

/** How one seed ended. */
export interface ValuesOutcome extends RunOutcome {
  /** Changes that applications made. */
  readonly changes: number
  /** What was sold of the stock, and how often nothing was left to sell where somebody wanted to. */
  readonly sold: number
  readonly refused: number
  /** From the end of the faults until all live nodes held the same, s; infinite if that never was. */
  readonly agreedAfterS: number
}

/** How long live nodes may take to hold the same once the faults are over, their membership included. */
const HEAL_LIMIT_MS = 900_000
const LOOK_MS = 1000
/** Then nothing but digests may be sent. */
const REST_MS = 100_000

/** One random cluster that sells a stock, random faults, then peace: all replicas become equal, nothing is oversold. */
export function runValuesSeed(seed: number): ValuesOutcome {
  const plan = planOf(seed)
  const shop = new Shop(seed, plan)
  const { sim } = shop
  applySchedule(sim, plan.schedule, { restart: shop.make })
  sim.run(SETTLE_MS + plan.durationMs)
  shop.isOpen = false
  endFaults(sim)
  const healedAt = sim.now
  const hasAgreed = sim.runUntil(() => shop.hasAgreed(), HEAL_LIMIT_MS, LOOK_MS)
  const agreedAfterS = hasAgreed ? (sim.now - healedAt) / 1000 : Number.POSITIVE_INFINITY
  const { changes, sold, refused } = shop
  const wrong = shop.wrong() ?? (hasAgreed ? shop.wrongAtRest() : 'the replicas are not equal')
  return {
    ...{ nodes: plan.nodes, faults: plan.schedule.length, changes, sold, refused, agreedAfterS },
    ...{ traceHash: sim.traceHash, failure: wrong },
  }
}

/** A replica, whatever its state. */
type Copy<Api> = Pick<Replica<never, Api>, 'replica' | 'value' | 'encode'>

/** What every node has open. */
interface Replicas {
  readonly stock: Copy<BoundedCounter>
  readonly buyers: Copy<OrSet>
  readonly prices: Copy<LwwMap>
}

function replicasOf({ stock, buyers, prices }: Replicas): readonly Pick<Copy<unknown>, 'encode'>[] {
  return [stock, buyers, prices]
}

/** Whole nodes that sell from one stock. */
class Shop {
  readonly sim: Simulation
  readonly make: MakeLayer
  isOpen = true
  changes = 0
  sold = 0
  refused = 0
  #added = 0
  readonly #replicas: Replicas[] = []

  constructor(seed: number, plan: Plan) {
    this.sim = valuesNetwork(seed, plan)
    this.make = valuesNodeMaker(this.sim, ({ self }, values) => {
      this.#replicas[self] = {
        stock: values.open('stock', BoundedCounter),
        buyers: values.open('buyers', OrSet),
        prices: values.open('prices', LwwMap),
      }
    })
    for (let i = 0; i < plan.nodes; i++) this.sim.addNode(this.make)
    for (let i = 0; i < plan.nodes; i++) this.#actLater(i)
  }

  /** What must never be. */
  wrong(): string | undefined {
    return this.sold > this.#added ? `${this.sold} of ${this.#added} were sold` : undefined
  }

  /** Whether all live nodes hold the same, byte for byte. */
  hasAgreed(): boolean {
    const [first, ...others] = this.#live
    if (first === undefined) return true
    const encoded = replicasOf(first).map((replica) => replica.encode())
    return others.every((other) =>
      replicasOf(other).every((replica, i) => Buffer.compare(replica.encode(), encoded[i] as Uint8Array) === 0),
    )
  }

  /** All have agreed, so there is nothing to say but that. */
  wrongAtRest(): string | undefined {
    this.sim.run(10 * LOOK_MS) // exchanges that have begun
    const before = this.#letters
    this.sim.run(REST_MS)
    return this.#letters === before ? undefined : `${this.#letters - before} letters were sent at rest`
  }

  get #letters(): number {
    return this.sim.counters.byTag[VALUES_TAGS.part] as number
  }

  get #live(): Replicas[] {
    return this.sim.nodes.filter(({ state }) => state === 'up').map(({ index }) => this.#replicas[index] as Replicas)
  }

  #actLater(node: number): void {
    const random = (): number => this.sim.workload.next()
    this.sim.at(this.sim.now + unit(random) * MAX_BETWEEN_MS, () => {
      if (!this.isOpen) return
      if (this.sim.nodes[node]?.state === 'up') this.#act(this.#replicas[node] as Replicas, random)
      this.#actLater(node)
    })
  }

  #act({ stock, buyers, prices }: Replicas, random: () => number): void {
    const amount = 1 + below(random, 20)
    const what = below(random, 10)
    this.changes++
    if (what === 0) {
      stock.value.add(3 * amount)
      this.#added += 3 * amount
    } else if (what < 3) {
      const others = this.#live.map((replicas) => replicas.stock.replica)
      stock.value.transfer(others[below(random, others.length)] as string, amount)
    } else if (what < 7) {
      if (stock.value.take(amount).granted) this.sold += amount
      else this.refused++
    } else if (what === 7) buyers.value.add(below(random, 50))
    else if (what === 8) buyers.value.delete(below(random, 50))
    else prices.value.set(`item ${below(random, 20)}`, amount)
  }
}

const MAX_BETWEEN_MS = 4000
