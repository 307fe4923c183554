import type { Configuration, InstanceId, InstanceRecord } from './messages.ts'

/** The view of other instances that {@link Agreement} needs. */
export interface InstanceDirectory {
  record(instanceId: InstanceId): InstanceRecord | undefined
  hasEnded(instanceId: InstanceId): boolean
}

/** The limit on concurrent proposals. There is more than one only when proposals race. */
export const MAX_PROPOSED = 8

/**
 * Agrees on the cluster's configuration by dynamic voting (Yeger Lotem, Keidar and Dolev, "Dynamic Voting for
 * Consistent Primary Components", PODC 1997).
 *
 * A new configuration needs the votes of all its members, which must include a majority of the previous configuration.
 * A node that has voted for a proposal that may have been adopted elsewhere also needs a majority of that proposal. As
 * a result, two sides of a partition never both have a majority.
 */
export class ConfigurationAgreement {
  readonly #self: InstanceId
  readonly #expected: number
  readonly #instances: InstanceDirectory
  #agreed: Configuration = { id: 0, number: 0, members: [] }
  readonly #proposed = new Map<number, Configuration>()
  readonly #votes = new Set<number>()
  #highest = 0

  constructor(self: InstanceId, expected: number, instances: InstanceDirectory) {
    this.#self = self
    this.#expected = expected
    this.#instances = instances
  }

  /** The latest configuration known to be adopted. Its number is 0 if there is none. */
  get agreed(): Configuration {
    return this.#agreed
  }

  /** The proposals that may still be adopted. */
  get proposed(): readonly Configuration[] {
    return [...this.#proposed.values()]
  }

  /** This node's voting state, as published in its record. */
  get vote(): Pick<InstanceRecord, 'agreed' | 'highest' | 'votes'> {
    return { agreed: this.#agreed.number, highest: this.#highest, votes: [...this.#votes] }
  }

  /** Returns whether `present` is a majority of the adopted configuration and of every open proposal. */
  isMajority(present: ReadonlySet<InstanceId>): boolean {
    return [this.#agreed, ...this.#proposed.values()].every((proposal) => this.#isMajorityOf(proposal, present))
  }

  /** Merges configurations received from a peer. */
  learn(agreed: Configuration, proposed: readonly Configuration[]): void {
    if (agreed.number > this.#agreed.number) this.#agree(agreed)
    for (const proposal of proposed) this.#addProposal(proposal)
  }

  /** Proposes the reachable instances as the next configuration. */
  propose(id: number, present: ReadonlySet<InstanceId>): void {
    this.#addProposal({ id, number: this.#numberAfter(present), members: [...present] })
  }

  /** Adopts the reachable instances as the configuration without a vote, on an operator's request. */
  force(id: number, present: ReadonlySet<InstanceId>): void {
    this.#agree({ id, number: this.#numberAfter(present), members: [...present] })
  }

  /** Drops failed proposals, casts votes, and adopts a proposal that has all its votes. */
  step(): void {
    for (const proposal of this.#proposed.values()) if (this.#hasFailed(proposal)) this.#drop(proposal.id)
    for (const proposal of this.#proposed.values()) if (this.#mayVoteFor(proposal)) this.#voteFor(proposal)
    const chosen = this.proposed.find((proposal) =>
      proposal.members.every((instanceId) => this.#hasVote(instanceId, proposal.id)),
    )
    if (chosen !== undefined) this.#agree(chosen)
  }

  /** Returns a configuration number higher than any that is known to be in use. */
  #numberAfter(present: ReadonlySet<InstanceId>): number {
    const voted = Array.from(present, (instanceId) => this.#instances.record(instanceId)?.highest ?? 0)
    return 1 + Math.max(this.#agreed.number, this.#highest, ...voted, ...this.proposed.map(({ number }) => number))
  }

  #addProposal(proposal: Configuration): void {
    const isOpen = proposal.number > this.#agreed.number && !this.#hasFailed(proposal)
    if (isOpen && this.#proposed.size < MAX_PROPOSED) this.#proposed.set(proposal.id, proposal)
  }

  #agree(agreed: Configuration): void {
    this.#agreed = agreed
    for (const { id, number } of this.proposed) if (number <= agreed.number) this.#drop(id)
  }

  #drop(id: number): void {
    this.#proposed.delete(id)
    this.#votes.delete(id)
  }

  #mayVoteFor(proposal: Configuration): boolean {
    if (proposal.number <= this.#highest || !proposal.members.includes(this.#self)) return false
    const members = new Set(proposal.members)
    const own = this.proposed.filter(({ id }) => this.#votes.has(id))
    return [this.#agreed, ...own].every((other) => this.#isMajorityOf(other, members))
  }

  #voteFor({ id, number }: Configuration): void {
    this.#votes.add(id)
    this.#highest = number
  }

  #hasVote(instanceId: InstanceId, id: number): boolean {
    if (instanceId === this.#self) return this.#votes.has(id)
    return this.#instances.record(instanceId)?.votes.includes(id) === true
  }

  /** A proposal has failed once one of its members has voted for an equal or higher number without voting for it. */
  #hasFailed({ id, number, members }: Configuration): boolean {
    return members.some((instanceId) => {
      const { highest, votes, agreed } =
        instanceId === this.#self ? this.vote : (this.#instances.record(instanceId) ?? UNKNOWN)
      return highest >= number && agreed < number && !votes.includes(id)
    })
  }

  /** Stopped instances are not counted. If no members remain, all expected nodes must be present. */
  #isMajorityOf({ members }: Configuration, present: ReadonlySet<InstanceId>): boolean {
    const remaining = members.filter((instanceId) => !this.#instances.hasEnded(instanceId))
    if (remaining.length === 0) return present.size >= this.#expected
    return 2 * remaining.filter((instanceId) => present.has(instanceId)).length > remaining.length
  }
}

const UNKNOWN: Pick<InstanceRecord, 'agreed' | 'highest' | 'votes'> = { agreed: 0, highest: 0, votes: [] }
