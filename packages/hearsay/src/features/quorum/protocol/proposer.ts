import { randomFloat } from 'hearsay-common'
import type { Ballot } from '../../../core/ports.ts'
import type { Attendance } from './attendance.ts'
import { type Candidate, chooseVoters } from './choose-voters.ts'
import type { QuorumContext } from './context.ts'
import type { Authority, Grounds, Order } from './grounds.ts'
import { compareBallots, type Ledger } from './ledger.ts'
import { isDiskless } from './machine-records.ts'
import { type Description, ROLES, UNFITNESS } from './messages.ts'
import type { Peer } from './peers.ts'
import { CLUSTER_ID, hasVoters, isMajority, type Machine, type Roster } from './roster.ts'
import type { Round } from './round.ts'

/** The delay per process that should propose before this one, up to three, and the wait for another process's ballot. */
const DELAY = { rankMs: 100, rivalMs: 250 } as const
const MAX_RIVAL_DELAYS = 4
/** A machine becomes a voter only if it was heard within this many renewals. Another member may have seen it fail. */
const HEARD_RENEWALS = 2.5
/** A newcomer votes after this time even if its exit could not be proven, in milliseconds. */
const UNWATCHED_MS = 2000
/** How far the first view of a cluster lies above those that a map without voters can have. */
const FOUNDING_STEP = 0x4000_0000
/** A forced change skips more numbers than a machine that went on alone has used, and a step for each second of the date. */
const FORCED = { step: 0x10_0000, first: 0x2_0000_0000 } as const

/** One try to change the roster. It ends when the ledger has another roster, or a higher ballot. */
interface Attempt {
  readonly roster: Roster
  readonly ballot: Ballot
  /** The lowest round that counts for the current phase. */
  readonly fromRound: number
  /** The next roster, and the authority under which it was chosen. It is set exactly in the phase `accepting`. */
  readonly proposal?: { readonly roster: Roster; readonly authority: Authority }
}

/**
 * The phases of a change of the roster.
 *
 * - `idle`: this process has no attempt.
 * - `preparing`: it asks the voters to promise its ballot.
 * - `accepting`: it asks them to accept the next roster.
 */
export type ProposerPhase = 'idle' | 'preparing' | 'accepting'

/** The parts of the protocol on which a {@link Proposer} bases its decisions. */
export interface Advisers {
  readonly attendance: Attendance
  readonly grounds: Grounds
}

/** Changes the roster, with one instance of Paxos per change. */
export class Proposer {
  /** Set until the operator's wish is fulfilled. */
  order: Order | undefined
  /** The last roster that this process has decided. */
  decided: Roster | undefined
  readonly #context: QuorumContext
  readonly #advisers: Advisers
  readonly #zone: string
  #attempt: Attempt | undefined
  /** When the next attempt starts. It is infinite while none is wanted, or one is under way. */
  #dueAt = Number.POSITIVE_INFINITY
  /** The last known state of another process's attempt. */
  #last: Partial<Pick<Ledger, 'promised' | 'accepted'>> = {}

  constructor(context: QuorumContext, advisers: Advisers, zone: string) {
    this.#context = context
    this.#advisers = advisers
    this.#zone = zone
  }

  get phase(): ProposerPhase {
    if (this.#attempt === undefined) return 'idle'
    return this.#attempt.proposal === undefined ? 'preparing' : 'accepting'
  }

  /** When this process starts its next attempt. */
  get dueAt(): number {
    return this.#dueAt
  }

  /** The live members whose answers the current attempt needs, whether or not they vote. */
  get awaited(): Peer[] {
    const { live } = this.#context.peers
    if (this.#attempt === undefined) return []
    const isForced = this.order !== undefined || this.#authorityOf(this.#advisers.attendance.present) !== 'quorum'
    const holders = this.#awaitedHolders
    const voters = new Set(this.#context.ledger.roster.voters.map(({ id }) => id))
    const newVoters = new Set(this.phase === 'preparing' ? this.desired.map(({ id }) => id) : []).difference(voters)
    const isNewVoter = ({ status }: Peer): boolean => status !== undefined && newVoters.has(status.machine.id)
    return live.filter((peer) => isForced || holders.has(peer.instance) || isNewVoter(peer))
  }

  /** The machines that should vote. */
  get desired(): Machine[] {
    const { env, owner, ledger, peers } = this.#context
    const { voters } = ledger.roster
    const now = env.now()
    const candidates = new Map<number, Candidate>()
    const { records } = this.#advisers.attendance
    const add = (
      { machine, role, unfitness: own, isLeaseOnly }: Description,
      zone: string,
      isTrusted: boolean,
    ): void => {
      const isVoter = voters.some(({ id }) => id === machine.id)
      const unfitness = role === ROLES.idle ? UNFITNESS.gone : own
      if (role === ROLES.client || (!isVoter && (!isTrusted || unfitness === UNFITNESS.gone))) return
      const best = candidates.get(machine.id)
      const candidate = { ...machine, zone, unfitness, isLeaseOnly, record: records.get(machine.id) ?? 0 }
      if (best === undefined || byFitness(candidate, best) < 0) candidates.set(machine.id, candidate)
    }
    add(this.#context.self(), this.#zone, true)
    for (const { id, status, zone, heardAt, joinedAt } of peers.known) {
      const isWatched = owner.isWatched(id) || now - joinedAt >= UNWATCHED_MS
      add(status, zone, isWatched && status.hasHadLease && now - heardAt < HEARD_RENEWALS * owner.renewMs)
    }
    return chooseVoters(voters, [...candidates.values()])
  }

  /** Starts or abandons an attempt. Returns whether the next round, with the number `round`, is due at once. */
  step(round: number): boolean {
    const { env, ledger } = this.#context
    if (ledger.roster.id !== 0 && this.order === 'found') this.order = undefined
    const isWanted = this.#isWanted
    const hasRivalFinished = this.#last.promised !== undefined && ledger.promised.number === 0
    if (!isWanted || !this.#isCurrent(this.#attempt)) this.#attempt = undefined
    if (!isWanted || hasRivalFinished) this.#dueAt = Number.POSITIVE_INFINITY
    if (!isWanted || this.#attempt !== undefined) return false
    this.#takeTurn()
    if (env.now() < this.#dueAt) return false
    this.#prepare(round)
    return true
  }

  /** Continues the attempt with a round's answers. Returns whether the next round, `nextRound`, is due at once. */
  onAnswers(round: Round, nextRound: number): boolean {
    const attempt = this.#attempt
    if (!this.#isCurrent(attempt) || !round.isFull || round.number < attempt.fromRound) return false
    const authority = this.#authorityOf(round.machines(this.#context.self().machine.id))
    if (authority === undefined || !this.#isStored(round, authority)) return false
    if (authority === 'quorum' && !this.#awaitedHolders.isSubsetOf(round.responders)) return false
    const choosesVoters = authority === 'quorum' && this.#context.ledger.accepted === undefined
    if (choosesVoters && !this.#hasHeardNextQuorum(round)) return false
    if (attempt.proposal === undefined) return this.#propose(attempt, authority, nextRound)
    // A roster that was chosen on better grounds may keep copies that this group must give up.
    const isCovered = !isSuccession(authority) || [authority, 'loss'].includes(attempt.proposal.authority)
    if (isCovered) this.#decide(attempt.proposal.roster, authority)
    this.#attempt = undefined
    return true
  }

  get #isWanted(): boolean {
    const { ledger, peers } = this.#context
    if (this.#context.self().role !== ROLES.member) return false
    const { attendance, grounds } = this.#advisers
    const authority = this.#authorityOf(attendance.present)
    // If one lost reply of the record ended the attempt, all of its requests would have to succeed in a row.
    if (authority === undefined)
      return this.phase !== 'idle' && grounds.decisiveRecord(attendance.present) !== undefined
    if (authority !== 'quorum' || ledger.accepted !== undefined) return true
    const { desired } = this
    if (desired.length === 0 || hasVoters(ledger.roster, desired)) return false
    return this.#awaitedHolders.values().every((instance) => peers.isLive(instance))
  }

  /**
   * The other processes that must hear of a change, or lose their lease first. One that missed it could see the former
   * voters exit in time, and succeed them. The exit of a disk proves nothing, so a roster of disks waits for no process.
   */
  get #awaitedHolders(): Set<number> {
    const { ledger, owner } = this.#context
    if (!ledger.roster.voters.some(isDiskless)) return new Set()
    const others = ledger.holders.all.filter(({ instance, hasExited }) => instance !== owner.instance && !hasExited)
    return new Set(others.filter(({ remainingMs }) => remainingMs > 0).map(({ instance }) => instance))
  }

  /**
   * Returns whether most of the machines that should vote have answered a round. The failure detector takes seconds, in
   * which a machine that leaves could otherwise hand the quorum to one that has died.
   */
  #hasHeardNextQuorum({ responders }: Round): boolean {
    const { desired } = this
    const own = this.#context.self().machine.id
    const hasAnswered = ({ id }: Machine): boolean =>
      id === own || this.#context.peers.on(id).some(({ instance }) => responders.has(instance))
    return 2 * desired.filter(hasAnswered).length > desired.length
  }

  #authorityOf(machines: ReadonlySet<number>): Authority | undefined {
    return this.#advisers.grounds.authorityOf(machines, this.order, this.#attempt !== undefined)
  }

  #isCurrent(attempt: Attempt | undefined): attempt is Attempt {
    const { ledger } = this.#context
    return attempt?.roster === ledger.roster && compareBallots(attempt.ballot, ledger.promised) === 0
  }

  /** Sets the time of the next attempt, so that processes seldom interrupt each other. */
  #takeTurn(): void {
    const { env, owner, ledger, peers } = this.#context
    const { promised, accepted } = ledger
    const hasRival = promised.number > 0 && promised.digest !== owner.instance
    const hasProgressed = promised !== this.#last.promised || accepted !== this.#last.accepted
    if (hasRival && hasProgressed) {
      // The more ballots have failed, the slower the disks or the network must be.
      const delayMs = DELAY.rivalMs * Math.min(promised.number, MAX_RIVAL_DELAYS)
      this.#dueAt = env.now() + delayMs * (1 + randomFloat(() => env.random()))
    } else if (this.#dueAt === Number.POSITIVE_INFINITY) {
      const ahead = peers.known.filter((peer) => peer.status.role === ROLES.member && peer.instance < owner.instance)
      this.#dueAt = env.now() + DELAY.rankMs * Math.min(3, ahead.length)
    }
    this.#last = promised.number > 0 ? { promised, accepted } : {}
  }

  /** From `idle` to `preparing`. */
  #prepare(fromRound: number): void {
    const { ledger, owner } = this.#context
    const ballot = { number: ledger.promised.number + 1, digest: owner.instance }
    ledger.promise(ballot)
    this.#attempt = { roster: ledger.roster, ballot, fromRound }
    this.#dueAt = Number.POSITIVE_INFINITY
  }

  /** From `preparing` to `accepting`, or to `idle` if no change is needed any longer. Returns whether one is. */
  #propose(attempt: Attempt, authority: Authority, fromRound: number): boolean {
    const { ledger } = this.#context
    // Without a quorum, an accepted roster may have lost against another one. A forced roster outnumbers both.
    const adopted = isSuccession(authority) ? undefined : ledger.accepted?.roster
    const roster = adopted ?? (authority === 'quorum' ? this.#nextRoster() : this.#forcedRoster(authority))
    this.#attempt = roster && { ...attempt, fromRound, proposal: { roster, authority } }
    if (roster !== undefined) ledger.accept(attempt.ballot, roster)
    return roster !== undefined
  }

  /** From `accepting` to `idle`. */
  #decide(roster: Roster, authority: Authority): void {
    const { ledger } = this.#context
    const isTakeover = roster.takeover?.below === roster.floor && roster.floor > ledger.roster.floor
    if (authority === 'operator' && isTakeover) {
      this.order = undefined
      this.#advisers.attendance.giveUpMissing()
    }
    this.decided = roster
    ledger.decide(roster)
  }

  /** Returns whether a round's answers will outlast a restart, as far as the authority needs that. */
  #isStored(round: Round, authority: Authority): boolean {
    const { ledger, owner, peers } = this.#context
    if (authority === 'quorum') {
      const durable = round.machines(this.#context.self().machine.id, ({ isDurable }) => isDurable)
      return ledger.roster.voters.some(({ id }) => durable.has(id))
    }
    const isExcused = ({ status }: Peer): boolean =>
      status?.role === ROLES.client && status.cluster === ledger.roster.id
    const hasAgreed = (peer: Peer): boolean => round.responders.has(peer.instance) || isExcused(peer)
    return round.responders.has(owner.instance) && peers.live.every(hasAgreed)
  }

  /** Returns the roster that a quorum should have next, or undefined if it has the right one. */
  #nextRoster(): Roster | undefined {
    const { roster } = this.#context.ledger
    const { desired } = this
    return desired.length === 0 || hasVoters(roster, desired) ? undefined : this.#rosterOf(desired, roster.number + 1)
  }

  /** Returns the roster with which all live members take the place of a quorum. */
  #forcedRoster(authority: Exclude<Authority, 'quorum'>): Roster {
    const { env, owner, ledger } = this.#context
    const { attendance } = this.#advisers
    const { roster } = ledger
    const { machine } = this.#context.self()
    const seconds = Math.min(Math.max(0, Math.floor(owner.wallClock() / 1000)) + 1, 0xffff_ffff)
    const forcedFrom = ledger.accepted?.roster.number ?? roster.number
    const views = Array.from(ledger.views.values(), ({ promised }) => promised.number)
    const highest = views.reduce((max, next) => Math.max(max, next), Math.max(seconds, roster.floor, forcedFrom))
    // After forced changes on two sides, the later one prevails. One number decides that for both the rosters and the views.
    const floor =
      authority === 'founding'
        ? highest + FOUNDING_STEP
        : Math.max(highest + FORCED.step, FORCED.first + seconds * FORCED.step) + (env.random() % FORCED.step)
    // A cluster with disks prevails over one without, and otherwise the older one.
    const newId =
      (isDiskless(machine) ? CLUSTER_ID.diskless : 0) + seconds * CLUSTER_ID.second + (env.random() % CLUSTER_ID.second)
    const isOrdered = this.order === 'take over'
    if (isOrdered && authority === 'founding') this.order = 'found'
    const groups = [...new Set(attendance.processes.map(({ group }) => group))]
    const takeover = isOrdered ? { below: floor, survivors: [...attendance.present], groups } : roster.takeover
    // A takeover among live voters only gives up missing copies, and must not leave one machine with the only vote.
    const isAmongVoters = authority === 'operator' && isMajority(roster, attendance.present)
    const desired = isAmongVoters || isSuccession(authority) ? this.desired : []
    const number = authority === 'founding' ? roster.number + 1 : floor
    const next = this.#rosterOf(desired.length > 0 ? desired : [machine], number)
    const lostBelow = authority === 'loss' ? floor : roster.lostBelow
    return { ...next, id: roster.id || newId, floor, forcedFrom, takeover, lostBelow }
  }

  #rosterOf(machines: readonly Machine[], number: number): Roster {
    const { roster } = this.#context.ledger
    const sinceOf = ({ id }: Machine): number => roster.voters.find((one) => one.id === id)?.since ?? number
    return { ...roster, number, voters: machines.map((one) => ({ ...one, since: sinceOf(one) })) }
  }
}

/** Orders the processes of one machine. The first one speaks for it. */
function byFitness(a: Candidate, b: Candidate): number {
  const byRole = Number(a.isWitness) - Number(b.isWitness) || Number(a.isLeaseOnly) - Number(b.isLeaseOnly)
  return a.unfitness - b.unfitness || byRole
}

/** Returns whether a group takes the missing voters' place by itself. */
function isSuccession(authority: Authority): boolean {
  return authority === 'succession' || authority === 'loss'
}
