import { deriveSeed, hashText, Rng, randomFloat, shuffle } from 'hearsay-common'
import type { SwimContext } from './context.ts'
import type { Row } from './members.ts'

/**
 * The sizes to which a small probe ring is padded. With a prime size, each period's probes (A probes B, B probes C, and
 * so on) form one cycle through all members. With several cycles, the members on one machine could probe only each
 * other, and would not notice that another machine is silent.
 */
const PRIMES = [2, 3, 5, 7, 11, 13, 17]
/** Each node delays its probes by a random offset of up to this fraction of the probe interval. */
const SPREAD = 0.1
/**
 * The maximum adjustment of a probe period, as a fraction of the probe interval. Periods are lengthened or shortened to
 * align them with the wall clock.
 */
const MAX_SLEW = 0.1

/**
 * The probe order of a cluster in which all members are hearsay nodes. All nodes sort the live members into the same
 * ring. In each period, every node probes the member k positions ahead of itself. All nodes derive the same k from the
 * wall clock, so each member is probed exactly once per period (see docs/internals/design.md#observers-decide-after-the-pause-tolerance).
 */
export class ProbeSchedule {
  readonly #context: SwimContext
  readonly #isHearsay: (meta: Uint8Array) => boolean
  readonly #phaseMs: number
  /** The live members in ring order. Undefined if any member is not a hearsay node. */
  #order: readonly Row[] | undefined = []
  /** This node's index in that order. */
  #position = 0
  #revision = -1
  /**
   * The current round, in which this node probes each member once. `distances` has one entry per period: how far that
   * period's target is from this node on the ring.
   */
  #round = { number: -1, distances: [] as number[] }

  constructor(context: SwimContext, isHearsay: (meta: Uint8Array) => boolean) {
    this.#context = context
    this.#isHearsay = isHearsay
    this.#phaseMs = randomFloat(context.random) * SPREAD * context.options.probeIntervalMs
  }

  /** Whether all live members were hearsay nodes at the start of this period. */
  get isShared(): boolean {
    return this.#order !== undefined
  }

  /** Starts a period, and returns its length in milliseconds. */
  beginPeriod(): number {
    const { probeIntervalMs } = this.#context.options
    if (this.#revision !== this.#context.revision) this.#order = this.#sort()
    this.#revision = this.#context.revision
    if (this.#order === undefined) return probeIntervalMs
    const periods = this.#periods()
    return probeIntervalMs * (1 + Math.max(-MAX_SLEW, Math.min(MAX_SLEW, Math.round(periods) - periods)))
  }

  /** Returns the member to probe in this period. Returns undefined if the nodes do not share a probe order. */
  target(): Row | undefined {
    if (this.#order === undefined || this.#order.length < 2) return undefined
    const { length } = this.#order
    const size = PRIMES.find((prime) => prime >= length) ?? length
    const distance = this.#distance(Math.abs(Math.round(this.#periods())), size - 1)
    let index = this.#position
    do index = (index + distance) % size
    while (index >= length)
    const row = this.#order[index] as Row
    return this.#context.isExcluded(row) ? undefined : row
  }

  /**
   * Returns this period's probe target, as an offset from this node on the ring. The offsets are shuffled, because a
   * fixed order would make network coordinates oscillate. All nodes use the same shuffle.
   */
  #distance(period: number, others: number): number {
    const number = Math.floor(period / others)
    if (number !== this.#round.number || others !== this.#round.distances.length) {
      const rng = new Rng(number >>> 0)
      this.#round = { number, distances: Array.from({ length: others }, (_, i) => i + 1) }
      shuffle(this.#round.distances, () => rng.next())
    }
    return this.#round.distances[period % others] as number
  }

  #periods(): number {
    return (this.#context.wallClock() - this.#phaseMs) / this.#context.options.probeIntervalMs
  }

  /** Returns the live members, sorted by the hash of their names. */
  #sort(): Row[] | undefined {
    const { table, selfRow } = this.#context
    const rows = [...table.rows()].filter((row) => row !== selfRow && table.isLive(row))
    if (!rows.every((row) => this.#isHearsay(table.meta(row)))) return undefined
    const ranked = [selfRow, ...rows].map((row) => ({ row, rank: rankOf(table.node(row)) }))
    const order = ranked.sort((a, b) => a.rank - b.rank).map(({ row }) => row)
    this.#position = order.indexOf(selfRow)
    return order
  }
}

function rankOf(node: string): number {
  return deriveSeed(0, hashText(node) >>> 0) >>> 0
}
