import { below, unit } from '../../packages/hearsay/src/base/rng.ts'
import type { Stamp } from '../../packages/hearsay/src/protocols/state/index.ts'
import { unseal } from '../../packages/hearsay/src/protocols/state/store/record.ts'
import { Ledger } from './ledger.ts'
import type { StoreCluster } from './store-cluster.ts'

/** Keys that nodes write; every third one keeps all values. */
const KEYS = 12
const MAX_BETWEEN_MS = 400
const MAX_TTL_MS = 15_000

/** Nodes that set and delete keys, and wall clocks that are set now and then. */
export class Writers {
  readonly ledger: Ledger = new Ledger()
  isOver = false
  writes = 0
  readonly #cluster: StoreCluster
  readonly #random: () => number

  constructor(cluster: StoreCluster) {
    this.#cluster = cluster
    this.#random = () => cluster.sim.workload.next()
    this.#goOn()
  }

  #goOn(): void {
    const { sim } = this.#cluster
    sim.at(sim.now + unit(this.#random) * MAX_BETWEEN_MS, () => {
      if (this.isOver) return
      const node = below(this.#random, sim.nodes.length)
      if (below(this.#random, 50) === 0) this.#setClock(node)
      if (sim.nodes[node]?.state === 'up') this.#write(node)
      this.#goOn()
    })
  }

  /** Mostly by less than others bear with, seldom an hour back. */
  #setClock(node: number): void {
    this.#cluster.skewMs[node] = below(this.#random, 10) === 0 ? -3_600_000 : below(this.#random, 40_000) - 20_000
  }

  #write(node: number): void {
    const [store, disk] = [this.#cluster.stores[node], this.#cluster.disks[node]]
    if (store === undefined || disk === undefined) return
    const number = below(this.#random, KEYS)
    const key = `${number % 3 === 0 ? 'all' : 'last'}/${number}`
    const kind = below(this.#random, 8)
    const value = kind < 2 ? undefined : `write ${++this.writes}`
    const ttlMs = kind === 2 ? 1 + below(this.#random, MAX_TTL_MS) : Number.POSITIVE_INFINITY
    const versionsOf = (): readonly { readonly stamp: Stamp }[] => {
      const bytes = disk.get(key)
      return bytes === undefined ? [] : unseal(bytes).versions
    }
    const replaced = number % 3 === 0 ? versionsOf().map(({ stamp }) => stamp) : 'earlier'
    const fate = { isDurable: false }
    store.batch([{ key, value: value === undefined ? undefined : Buffer.from(value), ttlMs }], () => {
      fate.isDurable = true
    })
    const [{ stamp }] = versionsOf() as [{ readonly stamp: Stamp }]
    this.ledger.add({ key, node, stamp, value, expires: kind === 2, replaced, fate })
  }
}
