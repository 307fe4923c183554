import type { Interest } from './stopping/interest.ts'

/** A rumor that a node is spreading (a "hot" rumor in Demers et al.). */
export interface ActiveRumor {
  readonly id: number
  readonly hops: number
  /** The cycle in which this node received the rumor. */
  readonly receivedIn: number
  /** The cycle in which the rumor was first broadcast. The cycle number is local to this node. */
  readonly createdIn: number
  readonly interest: Interest
}

/**
 * The rumors that a node is spreading, oldest first. The collection has a size limit. A stopping rule decides when to
 * remove each rumor.
 */
export class ActiveRumors {
  readonly #limit: number
  readonly #cutOff: number
  readonly #rumors = new Map<number, ActiveRumor>()
  /** The number of cycles that this node missed while it was paused. They count toward the age of rumors. */
  #skipped = 0

  /** @param cutOff - The age limit, in cycles. */
  constructor(limit: number, cutOff: number) {
    this.#limit = limit
    this.#cutOff = cutOff
  }

  get size(): number {
    return this.#rumors.size
  }

  get(id: number): ActiveRumor | undefined {
    return this.#rumors.get(id)
  }

  /** Returns a rumor's age, in cycles. */
  age({ createdIn }: ActiveRumor, cycle: number): number {
    return cycle + this.#skipped - createdIn
  }

  /** Adds a rumor that is already `age` cycles old. Returns the rumor evicted to make room, if any. */
  add(rumor: Pick<ActiveRumor, 'id' | 'hops' | 'receivedIn' | 'interest'>, age: number): ActiveRumor | undefined {
    const { id, hops, receivedIn, interest } = rumor
    this.#rumors.set(id, { id, hops, receivedIn, interest, createdIn: receivedIn + this.#skipped - age })
    if (this.#rumors.size <= this.#limit) return undefined
    const [oldest] = this.#rumors.values()
    if (oldest !== undefined) this.#rumors.delete(oldest.id)
    return oldest
  }

  /** Returns up to `limit` rumors. If there are more rumors than that, the selection rotates with `cycle`. */
  select(limit: number, cycle: number): ActiveRumor[] {
    const all = [...this.#rumors.values()]
    if (all.length <= limit) return all
    const first = ((cycle % all.length) * limit) % all.length
    return [...all.slice(first, first + limit), ...all.slice(0, Math.max(0, first + limit - all.length))]
  }

  /** Records cycles that passed while this node was paused. */
  skipCycles(cycles: number): void {
    this.#skipped += cycles
  }

  /** Starts a cycle. Removes and returns the rumors that are too old or have met the stopping rule. */
  startCycle(cycle: number): ActiveRumor[] {
    const removed: ActiveRumor[] = []
    for (const rumor of this.#rumors.values()) {
      const isActive = rumor.receivedIn >= cycle - 1 || rumor.interest.shouldContinue() // spreading starts a cycle later
      if (!isActive || this.age(rumor, cycle) >= this.#cutOff) removed.push(rumor)
    }
    for (const { id } of removed) this.#rumors.delete(id)
    return removed
  }
}
