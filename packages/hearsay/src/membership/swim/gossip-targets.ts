import { shuffle } from 'hearsay-common'
import type { SwimContext } from './context.ts'
import type { Row } from './members.ts'

/** The cluster size above which gossip targets are picked at random. */
const SMALL_CLUSTER_SIZE = 32

/**
 * Selects the targets of a gossip round. In a small cluster it picks the least recently used members, so that repeated
 * transmissions of a message go to different members. In a large cluster it picks at random.
 */
export class GossipTargets {
  readonly #context: SwimContext
  readonly #isEligible: (row: Row) => boolean
  /** The round in which each row was last selected. */
  #lastSelected: Map<Row, number> | undefined
  #round = 0

  /** @param isEligible - Whether a member should receive gossip. */
  constructor(context: SwimContext, isEligible: (row: Row) => boolean) {
    this.#context = context
    this.#isEligible = isEligible
  }

  /** Returns up to `count` distinct members. */
  next(count: number): Row[] {
    const { table, random, size } = this.#context
    if (size > SMALL_CLUSTER_SIZE) return table.sample(count, random, this.#isEligible)
    const rows = [...table.rows()].filter(this.#isEligible)
    shuffle(rows, random)
    const chosen = rows.sort((a, b) => this.#lastRound(a) - this.#lastRound(b)).slice(0, count)
    this.#round++
    this.#lastSelected ??= new Map()
    for (const row of chosen) this.#lastSelected.set(row, this.#round)
    return chosen
  }

  #lastRound(row: Row): number {
    return this.#lastSelected?.get(row) ?? 0
  }
}
