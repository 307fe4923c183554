import { shuffle } from 'hearsay-common'

/** The number of addresses that an isolated node tries at a time. */
const BATCH_SIZE = 3

/**
 * The addresses of the members that a node knew before it restarted. While the node is alone, it cycles through them a
 * few at a time. Once it has joined, it tries each missing address once more, because a cluster that restarted all at
 * once may have re-formed as separate groups.
 */
export class FormerMembers {
  #addresses: readonly string[]

  /** @param random - Returns 32 random bits. */
  constructor(addresses: Iterable<string>, random: () => number) {
    const shuffled = [...addresses]
    shuffle(shuffled, random) // so that nodes restarting together do not all contact the same members
    this.#addresses = shuffled
  }

  get isEmpty(): boolean {
    return this.#addresses.length === 0
  }

  /**
   * Returns the addresses to try next.
   * @param live - The addresses of the live members, or `undefined` if the node is alone.
   */
  next(live: ReadonlySet<string> | undefined): readonly string[] {
    const remaining = this.#addresses.filter((address) => live?.has(address) !== true)
    const batch = remaining.slice(0, live === undefined ? BATCH_SIZE : 1)
    const rest = remaining.slice(batch.length)
    this.#addresses = live === undefined ? [...rest, ...batch] : rest
    return batch
  }
}
