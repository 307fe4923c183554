import { type Acceptor, STORED } from './acceptor.ts'
import type { Attendance } from './attendance.ts'
import { Claim } from './claim.ts'
import type { QuorumContext } from './context.ts'
import type { Grounds } from './grounds.ts'
import { type Holder, MAX_LEASE_MS } from './holders.ts'
import type { Lease } from './lease.ts'
import { type Answer, ROLES, type Vote } from './messages.ts'
import type { KnownPeer, Peer } from './peers.ts'
import type { Proposer } from './proposer.ts'
import type { RecordNeed } from './record-voter.ts'
import { Round } from './round.ts'
import { Rounds } from './rounds.ts'

/** The need of a node's open rings: none, to know whether there is a quorum, or a lease. */
export type Need = 'none' | 'quorum' | 'lease'

/** The services that a {@link Requester} needs from its layer. */
export interface RequesterOwner {
  readonly lease: Lease
  readonly proposer: Proposer
  readonly acceptor: Acceptor
  readonly attendance: Attendance
  readonly grounds: Grounds
  /** Returns whether this process's answers count for its machine. */
  votes(): boolean
  /** @param isRenewal - Whether this is the first try of a round without the ledger. */
  send(targets: Iterable<Peer>, round: Round, isRenewal: boolean): void
  /** Called when this process has decided a roster. */
  onDecided(): void
  /** Runs the layer's step now. */
  step(): void
  /** Runs the layer's step after the current callback. */
  wake(): void
}

/** Runs this process's rounds, and turns their answers into its lease, its census and its writes to the register. */
export class Requester {
  readonly claim: Claim = new Claim()
  readonly rounds: Rounds = new Rounds()
  /** For each unfinished write to the register: the first round that carries it. */
  readonly writes: Map<string, number> = new Map()
  /** While it is `lease`, the claim is `wanted` or `retired`. */
  need: Need = 'none'
  /** Whether the latest round has asked for a lease without an end. Only then can the lease stand. */
  isEndless = false
  /** Whether this process has answered its own round since {@link advance} last counted the answers. */
  hasNewVote = false
  readonly #context: QuorumContext
  readonly #layer: RequesterOwner
  /** The process that has last answered first for each machine. */
  readonly #preferred = new Map<number, number>()
  /** The value of `Holders.exits` for which a full round has been made due. */
  #sharedExits = 0

  constructor(context: QuorumContext, layer: RequesterOwner) {
    this.#context = context
    this.#layer = layer
  }

  /** When {@link advance} has work to do. */
  get dueAt(): number {
    const { lease, proposer } = this.#layer
    const { rounds } = this
    const now = this.#context.env.now()
    if (rounds.isDue || this.hasNewVote) return now
    if (lease.state === 'standing') return proposer.dueAt
    const { remainingMs } = lease
    const endsAt = remainingMs > 0 ? now + remainingMs : Number.POSITIVE_INFINITY
    return Math.min(proposer.dueAt, rounds.renewAt, rounds.retryAt, endsAt)
  }

  /** The record is asked last: if its vote completes a majority, and the machines' answers are overdue or cannot come. */
  get recordNeed(): RecordNeed {
    const { env, owner } = this.#context
    const { attendance, grounds, proposer } = this.#layer
    const { open, answered, unansweredSince } = this.rounds
    const isDecisive = (round: Round): boolean =>
      round.number > answered && grounds.decisiveRecord(round.machines(this.#machine)) !== undefined
    if (!open.some(isDecisive)) return 'none'
    const machines = attendance.present.difference(new Set([this.#context.self().record]))
    const isOverdue = env.now() - unansweredSince >= owner.renewMs / 2
    if (!isOverdue && grounds.isMajority(machines)) return 'none'
    return proposer.phase === 'idle' ? 'lease' : 'change'
  }

  setNeed(need: Need): void {
    this.need = need
    if (need === 'lease') this.claim.want()
    else {
      this.claim.release()
      this.#layer.lease.release()
    }
    this.requireFullRound()
  }

  /** @param after - No new round is needed if one with the whole ledger has begun since this one. */
  requireFullRound(after?: number): void {
    if (this.rounds.requireFull(after)) this.#layer.wake()
  }

  /** Ends the lease for good, and returns the request that says so. @param lengthMs - How long work may still run. */
  retire(lengthMs: number): Holder {
    this.#layer.lease.release()
    this.claim.retire()
    return this.#holder(this.rounds.finish(), lengthMs)
  }

  /** Counts the answers, and starts or repeats a round if that is due. */
  advance(): void {
    const { lease, proposer, attendance } = this.#layer
    const { holders } = this.#context.ledger
    const hasLostRounds = this.#dropOutdatedRounds()
    this.hasNewVote = false
    if (lease.state !== 'none') holders.confirmExits()
    for (const round of this.rounds.open) this.#evaluate(round)
    if (lease.remainingMs > 0 && attendance.recordSelf()) this.requireFullRound()
    if (holders.exits !== this.#sharedExits) this.requireFullRound() // the other members may lack the proof
    this.#sharedExits = holders.exits
    if (proposer.step(this.rounds.next)) this.requireFullRound()
    const isQuiet = !this.#awaitsAnswers && !this.rounds.isDue && lease.knowsAllHolders
    if (isQuiet && this.isEndless && this.#mayStand) return lease.stand()
    lease.run()
    this.#sendIfDue(hasLostRounds)
  }

  /** Handles the answer to a round. @param isMerged - Whether this process has merged the answer's ledger. */
  onAnswer(peer: KnownPeer, { round: number, state, vote }: Answer, isMerged: boolean): void {
    const round = this.rounds.open.find((one) => one.number === number)
    if (round === undefined) return
    round.responders.add(peer.instance)
    const hasOtherLedger = !round.isFull && state !== undefined && isMerged
    if (hasOtherLedger) return this.requireFullRound(round.number)
    if (vote === undefined || !isMerged) return
    const machine = peer.status.machine.id
    if (!round.machines(this.#machine).has(machine)) this.#preferred.set(machine, peer.instance)
    this.#onVote(round, peer.instance, machine, vote, state?.holders)
  }

  /** Counts the record as an answer to all rounds up to a number. */
  onRecordVote(id: number, last: number): void {
    const { all } = this.#context.ledger.holders
    for (const round of this.rounds.open) if (round.number <= last) this.#onVote(round, id, id, STORED, all)
  }

  get #machine(): number {
    return this.#context.self().machine.id
  }

  get #awaitsAnswers(): boolean {
    return this.rounds.isUnanswered || this.#layer.proposer.phase !== 'idle'
  }

  /** The other processes of this machine that may still be running. */
  get #siblings(): Holder[] {
    const { ledger, owner } = this.#context
    return ledger.holders.on(this.#machine).filter(({ instance }) => instance !== owner.instance)
  }

  /** Whether this process is the only member, and a later process of its machine could prove its exit. */
  get #mayStand(): boolean {
    const { ledger, owner, peers } = this.#context
    const isSoleVoter = ledger.roster.voters.length === 1 && ledger.mayVote(this.#machine)
    const isAlone = peers.byId.size === 0 && this.#siblings.length === 0 && owner.isAlone()
    const isExitProvable = this.#layer.acceptor.store?.hasLock !== false
    const { attendance } = this.#layer
    const isQuiet = (): boolean => !attendance.awaitsVerdict && !attendance.hasVerdicts
    return this.claim.state === 'wanted' && isSoleVoter && isAlone && isExitProvable && isQuiet()
  }

  /** Drops the rounds of an earlier roster, and those that are too old for a lease. Returns whether that was all of them. */
  #dropOutdatedRounds(): boolean {
    const { rounds } = this
    const { roster } = this.#context.ledger
    const hadRounds = rounds.open.length > 0
    const hasNewRoster = rounds.open.some((round) => round.roster !== roster)
    if (hasNewRoster && this.#layer.votes()) this.requireFullRound()
    rounds.isDue ||= hasNewRoster
    rounds.open = rounds.open.filter((round) => round.roster === roster && this.#layer.lease.remainingOf(round) > 0)
    return hadRounds && rounds.open.length === 0
  }

  #sendIfDue(hasLostRounds: boolean): void {
    const { rounds, need } = this
    const { lease, proposer, attendance } = this.#layer
    const now = this.#context.env.now()
    const latest = rounds.open.at(-1)
    const awaitsAnswers = this.#awaitsAnswers
    const needsCensus = this.claim.state === 'wanted' && !lease.knowsAllHolders
    const onlyAnswers = need === 'none' && this.#context.self().role === ROLES.member // it has closed its rings
    if (onlyAnswers && !awaitsAnswers) rounds.renewAt = Number.POSITIVE_INFINITY

    const hasLapsed = hasLostRounds && lease.remainingMs <= 0 && need !== 'none'
    const isRenewalDue = now >= rounds.renewAt || hasLapsed
    const isRetryDue = now >= rounds.retryAt && (awaitsAnswers || needsCensus)
    const canRepeat = awaitsAnswers && latest !== undefined
    if (rounds.isDue || isRenewalDue || (isRetryDue && !canRepeat)) {
      if (rounds.isDue || !isRetryDue) rounds.resetBackoff()
      const hasVerdicts = lease.state !== 'none' && attendance.hasVerdicts
      this.#startRound(needsCensus || hasVerdicts || proposer.phase !== 'idle' || !rounds.isInSync)
      rounds.backOff(now)
    } else if (isRetryDue) {
      this.#ask(latest as Round, true)
      rounds.backOff(now)
    } else if (!awaitsAnswers && !needsCensus) rounds.retryAt = Number.POSITIVE_INFINITY
  }

  #startRound(isFull: boolean): void {
    const { env, ledger, owner, peers } = this.#context
    const { rounds } = this
    const hasSilentSibling = this.#siblings.some(({ instance, hasLock }) => hasLock && !peers.isLive(instance))
    if (hasSilentSibling) env.emit({ type: 'check-locks' })
    this.isEndless = this.#mayStand
    const request = this.claim.state === 'none' ? undefined : this.#holder(rounds.next, this.#wantedMs)
    const round = new Round(rounds.next, ledger, request, isFull, owner)
    const isRetry = !rounds.isDue && rounds.isUnanswered
    rounds.start(round, env.now(), owner.renewMs)
    if (request !== undefined && ledger.roster.id !== 0) ledger.holders.merge(request)
    this.#ask(round, isRetry)
    if (this.#layer.votes()) this.#askSelf(round)
    else round.responders.add(owner.instance)
  }

  #askSelf(round: Round): void {
    const { ledger, owner } = this.#context
    let isWithinStep = true
    this.#layer.acceptor.afterStored((vote) => {
      this.#onVote(round, owner.instance, this.#machine, vote, ledger.holders.all)
      this.hasNewVote = true
      if (!isWithinStep) this.#layer.step()
    })
    isWithinStep = false
  }

  /** Sends a round to one process of each voter, or in a retry to all that have not answered. A renewal asks only a quorum. */
  #ask(round: Round, isRetry: boolean): void {
    const { ledger, owner, peers } = this.#context
    const { proposer, grounds } = this.#layer
    const { voters } = ledger.roster
    const own = this.#machine
    const answered = round.machines(own)
    const hasOwnVote = this.#layer.votes() && !isRetry
    const asked = voters
      .filter(({ id }) => !answered.has(id) && !(id === own && hasOwnVote))
      .map(({ id }) => peers.on(id))
      .filter((processes) => processes.length > 0)
    const needed = grounds.breaksTies ? 0 : (voters.length >> 1) + Number(!hasOwnVote)
    const isRenewal = !round.isFull && !isRetry
    const max = isRenewal ? needed : asked.length
    while (asked.length > max) asked.splice(owner.instance % asked.length, 1)
    const targets = new Set<Peer>(proposer.awaited)
    for (const processes of asked) {
      const fastest = processes.find(({ instance, status }) => instance === this.#preferred.get(status.machine.id))
      const chosen = fastest ?? processes[owner.instance % processes.length]
      for (const peer of processes) if (isRetry || peer === chosen) targets.add(peer)
    }
    this.#layer.send(targets, round, isRenewal)
  }

  #onVote(round: Round, instance: number, machine: number, vote: Vote, holders: readonly Holder[] | undefined): void {
    const ageMs = this.#context.owner.elapsed() - round.sentAt
    const wasActive = ({ lengthMs, remainingMs }: Holder): boolean => lengthMs > 0 && remainingMs > -ageMs
    const active = holders?.filter(wasActive).map((holder) => holder.instance)
    if (!round.isFull && !vote.isDurable) this.requireFullRound(round.number)
    round.responders.add(instance)
    round.onVote(instance, { ...vote, machine, active })
  }

  #evaluate(round: Round): void {
    const { ledger } = this.#context
    if (round.roster !== ledger.roster) return
    if (this.#layer.proposer.onAnswers(round, this.rounds.next)) {
      if (round.roster !== ledger.roster) this.#layer.onDecided()
      return this.requireFullRound()
    }
    const machines = round.machines(this.#machine)
    const isChangeOpen = ledger.accepted !== undefined
    if (!isChangeOpen && this.#layer.grounds.isQuorum(machines)) this.#onQuorum(round, machines)
  }

  #onQuorum(round: Round, machines: ReadonlySet<number>): void {
    const { claim, rounds } = this
    const { lease, grounds, attendance } = this.#layer
    const isWanted = claim.state === 'wanted'
    const isHeld = isWanted && (round.lease?.lengthMs ?? 0) > 0
    if (lease.grant(round, isHeld)) {
      rounds.unansweredSince = Number.POSITIVE_INFINITY
      rounds.isDue ||= isWanted && !isHeld
    }
    if (!lease.knowsAllHolders && this.#isCensusComplete(round)) lease.onCensus(round)
    const hasMajority = grounds.isMajority(machines)
    // In a full round, the tie-breaker keeps asking the other voter, whose answer it needs for views.
    if (round.isFull && !hasMajority) return
    if (isHeld && hasMajority) lease.grantedIn = round.roster.number
    if (round.isFull) for (const [ring, from] of this.writes) if (round.number >= from) this.writes.delete(ring)
    const isFresh = round.isFull && round.number > rounds.answered
    rounds.onAnswered(round)
    if (isFresh && lease.knowsAllHolders && attendance.recordMissing()) this.requireFullRound()
    if (round.lease?.lengthMs === 0) claim.confirmRelease()
  }

  /** Returns whether a quorum has listed only the leases of processes that are live, or have exited. */
  #isCensusComplete(round: Round): boolean {
    const { ledger, owner, peers } = this.#context
    const isAccountedFor = (instance: number): boolean =>
      instance === owner.instance || peers.isLive(instance) || ledger.holders.hasExited(instance)
    return this.#layer.grounds.isQuorum(
      round.machines(this.#machine, ({ active }) => active?.every(isAccountedFor) === true),
    )
  }

  /** For how long the next round asks the voters to respect this process's lease. */
  get #wantedMs(): number {
    const { env, owner } = this.#context
    // If the answers do not arrive, further requests would only make the others wait for a lease that is never held.
    const isUnanswered = env.now() - this.rounds.unansweredSince >= owner.leaseMs - owner.renewMs
    const isFutile = isUnanswered && this.#layer.lease.remainingMs <= 0
    if (this.claim.state !== 'wanted' || isFutile) return 0
    return this.isEndless ? MAX_LEASE_MS : Math.ceil(owner.leaseMs + owner.renewMs / 2)
  }

  #holder(round: number, lengthMs: number): Holder {
    return {
      instance: this.#context.owner.instance,
      machine: this.#machine,
      round,
      lengthMs,
      remainingMs: lengthMs,
      hasLock: this.#layer.acceptor.store?.hasLock === true,
      hasExited: this.claim.state === 'retired',
      isExitInTime: false,
    }
  }
}
