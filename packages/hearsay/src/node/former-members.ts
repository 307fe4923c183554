import { shuffle } from 'hearsay-common'

/** The number of addresses that a node tries at a time, while it is alone or not ready. */
const BATCH_SIZE = 3

/**
 * The members that a node knew before it restarted. They lead the node back to its cluster, and after a restart of the
 * whole cluster they show whether enough of it has returned.
 */
export class FormerMembers {
  /** The addresses by name. */
  readonly #members: ReadonlyMap<string, string>
  /** The names of the former members that are live now. */
  readonly #returned = new Set<string>()
  /** The addresses in the order in which they will be tried. */
  #queue: readonly string[]

  /** @param random - Returns 32 random bits. */
  constructor(members: ReadonlyMap<string, string>, random: () => number) {
    const addresses = [...new Set(members.values())]
    shuffle(addresses, random) // so that nodes restarting together do not all contact the same members
    this.#members = members
    this.#queue = addresses
  }

  get isEmpty(): boolean {
    return this.#members.size === 0
  }

  /** Whether this node and the members that have returned are more than half of the former cluster. */
  get hasMajority(): boolean {
    return !this.isEmpty && 2 * (this.#returned.size + 1) > this.#members.size + 1
  }

  onMember(name: string, isLive: boolean): void {
    if (isLive && this.#members.has(name)) this.#returned.add(name)
    else this.#returned.delete(name)
  }

  /** Returns all addresses that are not among the `live` ones. */
  missing(live: ReadonlySet<string>): readonly string[] {
    return this.#queue.filter((address) => !live.has(address))
  }

  /**
   * Returns the addresses to try next. A node that has found a cluster tries each missing member only once more,
   * because the restarted cluster may have formed separate groups.
   */
  next(live: ReadonlySet<string>, hasCluster: boolean): readonly string[] {
    const missing = this.missing(live)
    const batch = missing.slice(0, hasCluster ? 1 : BATCH_SIZE)
    this.#queue = hasCluster ? missing.slice(1) : [...this.#queue.filter((each) => !batch.includes(each)), ...batch]
    return batch
  }
}
