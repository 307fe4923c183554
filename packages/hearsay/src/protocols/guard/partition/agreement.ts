import type { Configuration, Life, Row } from './messages.ts'

/** What the agreement asks of the roster. */
export interface Processes {
  row(life: Life): Row | undefined
  hasEnded(life: Life): boolean
}

/** Configurations that are voted on at most, at one time. Our choice: there is more than one only if proposals cross. */
export const MAX_PROPOSED = 8

/**
 * Which configuration the cluster has agreed on. A new one needs the vote of all its members, more than half of those of
 * the last one among them; and who has voted for one that may have been agreed on elsewhere needs more than half of that
 * one too (Yeger Lotem, Keidar, Dolev, "Dynamic Voting for Consistent Primary Components", PODC 1997). So there are never
 * two sides that both have a majority.
 */
export class Agreement {
  readonly #self: Life
  readonly #expected: number
  readonly #processes: Processes
  #agreed: Configuration = { id: 0, number: 0, members: [] }
  readonly #proposed = new Map<number, Configuration>()
  readonly #votes = new Set<number>()
  #highest = 0

  constructor(self: Life, expected: number, processes: Processes) {
    this.#self = self
    this.#expected = expected
    this.#processes = processes
  }

  /** The last configuration that is known to be agreed on; its number is 0 if there is none. */
  get agreed(): Configuration {
    return this.#agreed
  }

  /** Those that may still be agreed on. */
  get proposed(): readonly Configuration[] {
    return [...this.#proposed.values()]
  }

  /** What others must know of this node's votes. */
  get vote(): Pick<Row, 'agreed' | 'highest' | 'votes'> {
    return { agreed: this.#agreed.number, highest: this.#highest, votes: [...this.#votes] }
  }

  /** Whether so many may speak for the cluster: more than half of the last configuration, and of any that may follow it. */
  isMajority(present: ReadonlySet<Life>): boolean {
    return [this.#agreed, ...this.#proposed.values()].every((one) => this.#isMajorityOf(one, present))
  }

  /** Takes in what others know. */
  learn(agreed: Configuration, proposed: readonly Configuration[]): void {
    if (agreed.number > this.#agreed.number) this.#agree(agreed)
    for (const one of proposed) this.#hearOf(one)
  }

  /** Proposes who is present. */
  propose(id: number, present: ReadonlySet<Life>): void {
    this.#hearOf({ id, number: this.#numberAfter(present), members: [...present] })
  }

  /** An operator's word: who is present is the cluster, whatever became of the others. */
  impose(id: number, present: ReadonlySet<Life>): void {
    this.#agree({ id, number: this.#numberAfter(present), members: [...present] })
  }

  /** Votes, counts votes, and drops what cannot be agreed on any more. */
  step(): void {
    for (const one of this.#proposed.values()) if (this.#hasFailed(one)) this.#drop(one.id)
    for (const one of this.#proposed.values()) if (this.#mayVoteFor(one)) this.#voteFor(one)
    const chosen = this.proposed.find((one) => one.members.every((life) => this.#hasVote(life, one.id)))
    if (chosen !== undefined) this.#agree(chosen)
  }

  /** A number that none of them has voted for, nor heard of. */
  #numberAfter(present: ReadonlySet<Life>): number {
    const voted = Array.from(present, (life) => this.#processes.row(life)?.highest ?? 0)
    return 1 + Math.max(this.#agreed.number, this.#highest, ...voted, ...this.proposed.map(({ number }) => number))
  }

  #hearOf(one: Configuration): void {
    const isOpen = one.number > this.#agreed.number && !this.#hasFailed(one)
    if (isOpen && this.#proposed.size < MAX_PROPOSED) this.#proposed.set(one.id, one)
  }

  #agree(agreed: Configuration): void {
    this.#agreed = agreed
    for (const { id, number } of this.proposed) if (number <= agreed.number) this.#drop(id)
  }

  #drop(id: number): void {
    this.#proposed.delete(id)
    this.#votes.delete(id)
  }

  #mayVoteFor(one: Configuration): boolean {
    if (one.number <= this.#highest || !one.members.includes(this.#self)) return false
    const members = new Set(one.members)
    const own = this.proposed.filter(({ id }) => this.#votes.has(id))
    return [this.#agreed, ...own].every((other) => this.#isMajorityOf(other, members))
  }

  #voteFor({ id, number }: Configuration): void {
    this.#votes.add(id)
    this.#highest = number
  }

  #hasVote(life: Life, id: number): boolean {
    if (life === this.#self) return this.#votes.has(id)
    return this.#processes.row(life)?.votes.includes(id) === true
  }

  /** Who has voted for as great a number, and not for this one, never will. */
  #hasFailed({ id, number, members }: Configuration): boolean {
    return members.some((life) => {
      const { highest, votes, agreed } = life === this.#self ? this.vote : (this.#processes.row(life) ?? UNKNOWN)
      return highest >= number && agreed < number && !votes.includes(id)
    })
  }

  /** Who has ended supports nobody. Where nobody is left, or ever was, all nodes that are expected must be there. */
  #isMajorityOf({ members }: Configuration, present: ReadonlySet<Life>): boolean {
    const left = members.filter((life) => !this.#processes.hasEnded(life))
    if (left.length === 0) return present.size >= this.#expected
    return 2 * left.filter((life) => present.has(life)).length > left.length
  }
}

const UNKNOWN: Pick<Row, 'agreed' | 'highest' | 'votes'> = { agreed: 0, highest: 0, votes: [] }
