import { shuffle } from '../../base/rng.ts'

/** Whom a node asks at once that has nobody: one of them will be there. */
const AT_ONCE = 3

/**
 * Where the members were that a node knew in an earlier life. While it is alone it asks a few at a time, again and again.
 * In a cluster it asks each that is not there once more: if all were restarted at one moment, the cluster may have begun
 * anew in parts.
 */
export class FormerMembers {
  #addresses: readonly string[]

  /** @param random 32 bits */
  constructor(addresses: Iterable<string>, random: () => number) {
    const mixed = [...addresses]
    shuffle(mixed, random) // members that come back together shall not all ask the same ones
    this.#addresses = mixed
  }

  get isEmpty(): boolean {
    return this.#addresses.length === 0
  }

  /** Whom to ask now. @param live addresses of live members, if there are others than this node */
  next(live: ReadonlySet<string> | undefined): readonly string[] {
    const left = this.#addresses.filter((address) => live?.has(address) !== true)
    const now = left.slice(0, live === undefined ? AT_ONCE : 1)
    const later = left.slice(now.length)
    this.#addresses = live === undefined ? [...later, ...now] : later
    return now
  }
}
