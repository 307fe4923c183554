import { hashText } from 'hearsay-common'
import { invariant } from '../../../core/invariant.ts'
import type { Configuration, InstanceId, InstanceRecord } from './messages.ts'

/** The information about other instances that {@link ConfigurationAgreement} needs. */
export interface InstanceDirectory {
  record(instanceId: InstanceId): InstanceRecord | undefined
  hasEnded(instanceId: InstanceId): boolean
  /** Returns whether an instance has left gracefully. */
  hasLeft(instanceId: InstanceId): boolean
}

/** The maximum number of configuration proposals that can await votes at once. */
export const MAX_PROPOSED = 8

/**
 * Agrees on the cluster's configuration by dynamic voting (Yeger Lotem, Keidar and Dolev, "Dynamic Voting for
 * Consistent Primary Components", PODC 1997).
 *
 * A configuration is the list of voting members. Every member of a new configuration must vote for it. The new
 * configuration must also include a majority of the previous configuration's members. It must likewise include a
 * majority of the members of each proposal that other nodes may have adopted. As a result, two sides of a partition
 * never both have a majority.
 */
export class ConfigurationAgreement {
  /** Whether this node may form a new cluster. False while it might be cut off from an existing cluster. */
  mayBootstrap = true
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

  /** The latest configuration that this node knows to be adopted. Its `number` is 0 before the first adoption. */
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

  /** The members of the adopted configuration and of the open proposals. */
  get voters(): Set<InstanceId> {
    return new Set([this.#agreed, ...this.#proposed.values()].flatMap(({ members }) => members))
  }

  /** Whether the adopted configuration has a member that may still be running. If not, a new cluster must form. */
  get hasVoters(): boolean {
    return this.#agreed.members.some((instanceId) => !this.#instances.hasEnded(instanceId))
  }

  /** Returns whether this node knows all the configurations that a record mentions. */
  knowsAllOf({ agreed, highest, votes }: InstanceRecord): boolean {
    const { number } = this.#agreed
    return agreed <= number && (highest <= number || votes.every((id) => this.#proposed.has(id)))
  }

  /** Returns whether `present` is a majority in the adopted configuration, and also in each open proposal. */
  isMajority(present: ReadonlySet<InstanceId>): boolean {
    return this.withoutMajority(present) === undefined
  }

  /**
   * Returns a configuration in which the `present` members are not a majority, or undefined if there is none. Checks
   * the adopted configuration first, and then the open proposals.
   */
  withoutMajority(present: ReadonlySet<InstanceId>): Configuration | undefined {
    return [this.#agreed, ...this.#proposed.values()].find((proposal) => !this.#isMajorityOf(proposal, present))
  }

  /**
   * Returns whether at least half of the adopted voters may be running outside of `instances`, where they could act
   * alone. Every kind of majority must rule that out.
   */
  isOutnumbered(instances: ReadonlySet<InstanceId>): boolean {
    let inside = 0
    let outside = 0
    for (const id of this.#agreed.members) {
      if (instances.has(id)) inside++
      else if (!this.#instances.hasEnded(id)) outside++
    }
    return outside > 0 && outside >= inside
  }

  checkInvariants(): void {
    invariant(this.#proposed.size <= MAX_PROPOSED, 'the number of open proposals is bounded')
    for (const { number } of this.#proposed.values())
      invariant(number > this.#agreed.number, 'an open proposal is newer than the adopted configuration')
    const numbers = new Set<number>()
    for (const id of this.#votes) {
      const proposal = this.#proposed.get(id)
      invariant(proposal?.members.includes(this.#self) === true, 'a vote is for an open proposal that has this node')
      invariant(proposal.number <= this.#highest, 'the highest ballot covers every vote')
      invariant(!numbers.has(proposal.number), 'a node has at most one vote per ballot')
      numbers.add(proposal.number)
    }
  }

  /**
   * Merges configurations received from a peer. Returns false if a proposal was dropped, because `MAX_PROPOSED` was
   * reached or another proposal has its id.
   */
  learn(agreed: Configuration, proposed: readonly Configuration[]): boolean {
    if (supersedes(agreed, this.#agreed)) this.#agree(agreed)
    return proposed.filter((proposal) => !this.#addProposal(proposal)).length === 0
  }

  /**
   * Proposes the reachable instances as the next configuration. Identical proposals from different nodes get the same
   * id, so they do not compete.
   */
  propose(present: ReadonlySet<InstanceId>): void {
    const number = this.#numberAfter(present)
    const members = [...present].sort((a, b) => a - b)
    this.#addProposal({ id: hashText(`${number}:${members.join()}`) >>> 0, number, members })
  }

  /** Like {@link propose}, unless the `running` instances can complete an open proposal. */
  proposeUnlessVoting(running: ReadonlySet<InstanceId>): void {
    const isVoting = this.proposed.some(({ members }) => members.every((id) => running.has(id)))
    // Proposals that cannot complete stay open, and must leave room for one that can.
    if (!isVoting && this.#proposed.size < MAX_PROPOSED / 2) this.propose(running)
  }

  /** Makes the reachable instances the new configuration, without a vote. Used when an operator requests it. */
  force(id: number, present: ReadonlySet<InstanceId>): void {
    this.#agree({ id, number: this.#numberAfter(present), members: [...present] })
  }

  /** Drops failed proposals, casts votes, and adopts a proposal once it has all the required votes. */
  step(): void {
    for (const proposal of this.#proposed.values()) if (this.#hasFailed(proposal)) this.#drop(proposal.id)
    for (const proposal of this.#proposed.values()) if (this.#mayVoteFor(proposal)) this.#voteFor(proposal)
    const chosen = this.proposed.find((proposal) =>
      proposal.members.every((instanceId) => this.#hasVote(instanceId, proposal.id)),
    )
    if (chosen !== undefined) this.#agree(chosen)
  }

  /** Returns a configuration number that is higher than all known ones. */
  #numberAfter(present: ReadonlySet<InstanceId>): number {
    const voted = Array.from(present, (instanceId) => this.#instances.record(instanceId)?.highest ?? 0)
    return 1 + Math.max(this.#agreed.number, this.#highest, ...voted, ...this.proposed.map(({ number }) => number))
  }

  /**
   * Stores a proposal, unless it is outdated or has failed. Returns false if there is no room for the proposal. A
   * proposal never replaces another one with its id, because it would inherit the votes.
   */
  #addProposal(proposal: Configuration): boolean {
    if (proposal.number <= this.#agreed.number || this.#hasFailed(proposal)) return true
    const known = this.#proposed.get(proposal.id)
    if (known !== undefined) return known.number === proposal.number && known.members.join() === proposal.members.join()
    if (this.#proposed.size < MAX_PROPOSED) this.#proposed.set(proposal.id, proposal)
    return this.#proposed.has(proposal.id)
  }

  #agree(agreed: Configuration): void {
    invariant(supersedes(agreed, this.#agreed), 'an adopted configuration supersedes the previous one')
    this.#agreed = agreed
    for (const { id, number } of this.proposed) if (number <= agreed.number) this.#drop(id)
  }

  #drop(id: number): void {
    this.#proposed.delete(id)
    this.#votes.delete(id)
  }

  #mayVoteFor(proposal: Configuration): boolean {
    if (proposal.number <= this.#highest || !proposal.members.includes(this.#self)) return false
    if (this.#instances.hasEnded(this.#self)) return false
    const members = new Set(proposal.members)
    // A voter that has left cannot refuse a conflicting proposal, so the others take over its possible votes.
    const binding = this.proposed.filter(
      (other) => this.#votes.has(other.id) || other.members.some((instanceId) => this.#instances.hasEnded(instanceId)),
    )
    return [this.#agreed, ...binding].every((other) => other === proposal || this.#isMajorityOf(other, members))
  }

  #voteFor({ id, number, members }: Configuration): void {
    invariant(number > Math.max(this.#highest, this.#agreed.number), 'a node votes only in a new ballot')
    invariant(!this.isOutnumbered(new Set(members)), 'a node votes only for a majority of the adopted voters')
    this.#votes.add(id)
    this.#highest = number
  }

  #hasVote(instanceId: InstanceId, id: number): boolean {
    if (instanceId === this.#self) return this.#votes.has(id)
    return this.#instances.record(instanceId)?.votes.includes(id) === true
  }

  /**
   * Returns whether a proposal has failed. A proposal needs every member's vote, so it fails as soon as one member
   * votes for another proposal instead.
   */
  #hasFailed({ id, number, members }: Configuration): boolean {
    return members.some((instanceId) => {
      const { highest, votes, agreed } =
        instanceId === this.#self ? this.vote : (this.#instances.record(instanceId) ?? UNKNOWN)
      return highest >= number && agreed < number && !votes.includes(id)
    })
  }

  /**
   * Returns whether `present` contains either a majority of a configuration's members, or all of those that are still
   * running. Members that left gracefully do not count toward the total. Members that restarted do count, because they
   * may have adopted a newer configuration before the restart.
   */
  #isMajorityOf({ members }: Configuration, present: ReadonlySet<InstanceId>): boolean {
    const remaining = members.filter((instanceId) => !this.#instances.hasEnded(instanceId))
    if (remaining.length === 0) return this.mayBootstrap && present.size >= this.#expected
    const count = remaining.filter((instanceId) => present.has(instanceId)).length
    return count === remaining.length || 2 * count > members.filter((id) => !this.#instances.hasLeft(id)).length
  }
}

/** Orders adopted configurations. Two can have the same number only if they come from separate clusters, or by force. */
function supersedes(a: Configuration, b: Configuration): boolean {
  return (a.number - b.number || a.members.length - b.members.length || a.id - b.id) > 0
}

const UNKNOWN: Pick<InstanceRecord, 'agreed' | 'highest' | 'votes'> = { agreed: 0, highest: 0, votes: [] }
