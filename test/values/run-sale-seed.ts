import { below, deriveSeed, Rng, shuffle, unit } from '../../packages/hearsay/src/base/rng.ts'
import {
  applySchedule,
  type Fault,
  type FaultSchedule,
  type MakeLayer,
  RANDOM_FAULTS,
  randomSchedule,
  type Simulation,
} from '../../packages/hearsay/src/sim/index.ts'
import type { Escrow } from '../../packages/hearsay/src/protocols/state/crdt/escrow.ts'
import type { Tally } from '../../packages/hearsay/src/protocols/state/crdt/tally.ts'
import type { Crdt } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { endFaults } from '../swarm/heal.ts'
import { afterSettling, SETTLE_MS } from '../swarm/plan.ts'
import { valuesNetwork, valuesNodeMaker } from './values-node.ts'

/** How one sale ended. */
export interface SaleOutcome extends RunOutcome {
  readonly wanted: number
  readonly sold: number
  /** What nobody could sell though customers went on asking everywhere. */
  readonly unsold: number
}

/** How large a sale is. */
export interface SaleSize {
  readonly nodes: number
  readonly customers: number
}

/** What a sale can be made of. */
export type SaleType = Crdt<Tally, Escrow>

const SALE_MS = 40_000
/** Nodes that bring the stock. */
const SUPPLIERS = 4
/** Between two crowds of customers at one node, on average. */
const CROWD_MS = 500
/** After the faults all who are left sell the rest; it is over when nobody has sold anything for so long. */
const LULL_MS = 10_000
const LIMIT_MS = 600_000

/** Nodes that sell a stock to so many customers, cut in three for a while, under random faults of every kind. */
export function runSaleSeed(seed: number, type: SaleType, { nodes, customers }: SaleSize = sizeOf(seed)): SaleOutcome {
  const rng = new Rng(deriveSeed(seed, 0x5a1e))
  const schedule = faultsOf(rng, nodes)
  const sale = new Sale(seed, type, { nodes, customers }, below(() => rng.next(), 4) / 100)
  const { sim } = sale
  applySchedule(sim, schedule, { restart: sale.make })
  sim.run(SETTLE_MS + SALE_MS)
  endFaults(sim)
  sim.runUntil(() => sim.now - sale.soldAt > LULL_MS, LIMIT_MS, 1000)
  const { wanted, sold, added } = sale
  const failure = sold + sale.sellable > added ? `${sold} + ${sale.sellable} of ${added} could be sold` : undefined
  const outcome = { nodes, faults: schedule.length, wanted, sold, unsold: added - sold }
  return { ...outcome, traceHash: sim.traceHash, failure }
}

function sizeOf(seed: number): SaleSize {
  return { nodes: 8 + (seed % 9), customers: 10_000 }
}

/** Two partitions that overlap make three parts; one of those who brought the stock crashes for good. */
function faultsOf(rng: Rng, nodes: number): FaultSchedule {
  const random = (): number => rng.next()
  const restarts = below(random, 2) === 0
  const wanted = { nodes, durationMs: SALE_MS, intensity: 8, restarts, kinds: RANDOM_FAULTS }
  const faults = randomSchedule(rng, { ...wanted, waiting: 0.2, repeated: 0.2 })
  const all = Array.from({ length: nodes }, (_, node) => node)
  shuffle(all, random)
  const third = Math.round(nodes / 3)
  const [a, b, c] = [all.slice(0, third), all.slice(third, 2 * third), all.slice(2 * third)]
  const span = { at: below(random, SALE_MS / 2), durationMs: SALE_MS / 2 }
  const others: Fault[] = [
    { kind: 'crash', at: below(random, SALE_MS / 2), nodes: [0] },
    { kind: 'partition', ...span, groups: [a, [...b, ...c]] },
    { kind: 'partition', ...span, groups: [b, c] },
  ]
  return [...faults, ...others].map(afterSettling)
}

/** Nodes, customers, and a count of what was promised to them. */
class Sale {
  readonly sim: Simulation
  readonly make: MakeLayer
  readonly added: number
  wanted = 0
  sold = 0
  soldAt = SETTLE_MS
  readonly #crowd: number
  readonly #stocks: Escrow[] = []
  readonly #ever: Escrow[] = []

  /** There is less than is wanted: four for five customers. */
  constructor(seed: number, type: SaleType, { nodes, customers }: SaleSize, loss: number) {
    this.sim = valuesNetwork(seed, { nodes, loss, wire: seed % 5 === 0 })
    this.#crowd = Math.ceil((customers * CROWD_MS) / (SALE_MS * nodes))
    this.make = valuesNodeMaker(this.sim, ({ self }, values) => {
      const { value } = values.open('stock', type)
      this.#stocks[self] = value
      this.#ever.push(value)
    })
    for (let i = 0; i < nodes; i++) this.sim.addNode(this.make)
    const share = Math.floor((customers * 0.8) / SUPPLIERS)
    this.added = SUPPLIERS * share
    this.sim.at(SETTLE_MS - 5000, () => {
      for (const stock of this.#stocks.slice(0, SUPPLIERS)) stock.add(share)
    })
    for (let i = 0; i < nodes; i++) this.#sellLater(i, SETTLE_MS)
  }

  /** What could still be sold if nobody who is gone were dead, but all were only cut off. */
  get sellable(): number {
    return this.#ever.reduce((sum, { available }) => sum + available, 0)
  }

  #sellLater(node: number, from: number): void {
    const random = (): number => this.sim.workload.next()
    this.sim.at(from + 2 * CROWD_MS * unit(random), () => {
      if (this.sim.nodes[node]?.state === 'up') this.#sell(this.#stocks[node] as Escrow, below(random, 2 * this.#crowd))
      this.#sellLater(node, this.sim.now)
    })
  }

  #sell(stock: Escrow, customers: number): void {
    this.wanted += customers
    for (let left = customers; left > 0; left--) {
      if (!stock.take().granted) continue
      this.sold++
      this.soldAt = this.sim.now
    }
  }
}
