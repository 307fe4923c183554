import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import type { LagEvent } from '../../../core/event.ts'
import { invariant } from '../../../core/invariant.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { MemberGoneEvent, MemberJoinedEvent, MemberLocation, ViewRecord } from '../../../core/ports.ts'
import { Acceptor, type VoteStore } from './acceptor.ts'
import type { QuorumContext, QuorumOwner } from './context.ts'
import { type Holder, Holders, MAX_LEASE_MS } from './holders.ts'
import { Lease } from './lease.ts'
import { compareRosters, Ledger } from './ledger.ts'
import {
  type Answer,
  type LedgerState,
  QUORUM_TAGS,
  type QuorumEvent,
  type QuorumMessage,
  type Request,
  ROLES,
  type Status,
  UNFITNESS,
  type Vote,
} from './messages.ts'
import { type KnownPeer, Peer, Peers } from './peers.ts'
import { Proposer } from './proposer.ts'
import { isMajority } from './roster.ts'
import { Round } from './round.ts'
import { isPlausible } from './validate.ts'

/** The backoff of a round that has not been answered, or whose census has failed, in milliseconds. */
const RETRY = { minMs: 100, maxMs: 500 } as const
/** The most rounds that wait for answers. */
const MAX_ROUNDS = 32

/** The live members that speak the protocol. */
export interface QuorumMembers {
  instanceOf(peer: PeerId): number | undefined
  locationOf(peer: PeerId): MemberLocation
}

/** The need of a node's open rings: none, to know whether there is a quorum, or a lease. */
export type Need = 'none' | 'quorum' | 'lease'

/** The fields of a process's status that its node decides. */
export type OwnStatus = Pick<Status, 'machine' | 'group' | 'role' | 'unfitness'>

/** Asks the voters for this process's lease, and answers for its machine. See README.md. */
export class QuorumLayer implements Layer<QuorumMessage> {
  readonly eventTypes: readonly string[] = ['member-joined', 'member-gone', 'lag']
  readonly ledger: Ledger
  readonly peers: Peers
  readonly lease: Lease
  readonly proposer: Proposer
  readonly #env: Env<QuorumMessage, QuorumEvent>
  readonly #owner: QuorumOwner
  readonly #members: QuorumMembers
  readonly #acceptor: Acceptor
  /** Undefined until this process has read its machine's ledger. It says nothing until then. */
  #own: OwnStatus | undefined
  #status: Status | undefined
  /** Whether this process wants a lease, has given it up but not notified the voters yet, or will never act again. */
  #claim: 'none' | 'wanted' | 'released' | 'retired' = 'none'
  /** The request that ends this process's lease for good. */
  #farewell: Holder | undefined
  #need: Need = 'none'
  #rounds: Round[] = []
  #lastRound = 0
  /** The last round that a quorum has answered. */
  #answeredRound = 0
  /** The lowest round that must carry the whole ledger, and be answered by a quorum. */
  #fullFrom = 1
  /** The writes to the register that a quorum has not answered, each with its first round. */
  readonly #writes = new Map<string, number>()
  #isRoundDue = false
  /** Whether the last round asked for a lease that needs no renewals. */
  #isEndless = false
  /** Whether this process has answered its own round since that was last evaluated. */
  #isAnswered = false
  /** When the first round began since a quorum last answered. */
  #unansweredSince = Number.POSITIVE_INFINITY
  #renewAt = 0
  #retryAt = Number.POSITIVE_INFINITY
  #retryMs: number = RETRY.minMs
  /** Until this time, the first round waits for every peer's status. A peer may know that this disk is out of date. */
  #greetsUntil = Number.POSITIVE_INFINITY
  /** The process that has last answered first for each machine. */
  readonly #preferred = new Map<number, number>()
  #exits = 0
  #reported = ''
  #timer: TimerId = 0
  #timerAt = Number.POSITIVE_INFINITY

  constructor(env: Env<QuorumMessage, QuorumEvent>, members: QuorumMembers, owner: QuorumOwner) {
    const holders = new Holders(
      () => owner.elapsed(),
      (instance) => instance !== owner.instance && owner.hasExited(instance) && !this.peers.isLive(instance),
    )
    this.#env = env
    this.#owner = owner
    this.#members = members
    this.ledger = new Ledger(holders)
    this.peers = new Peers(() => this.ledger.roster.id)
    this.lease = new Lease(owner)
    const context: QuorumContext = { env, owner, ledger: this.ledger, peers: this.peers, self: () => this.#self }
    this.#acceptor = new Acceptor(context, (state) => this.#merge(state))
    this.proposer = new Proposer(context, this.lease, members.locationOf(env.self).zone)
  }

  /** Whether this process has read its machine's ledger, and has heard from the other members or waited for them. */
  get isInformed(): boolean {
    if (this.#own === undefined || this.#own.role === ROLES.idle) return false
    if (this.peers.live.every(({ status }) => status !== undefined)) this.#greetsUntil = 0
    return this.#env.now() >= this.#greetsUntil
  }

  /** Whether every peer knows this process's status, and a quorum knows what has become of its lease. */
  get isHeard(): boolean {
    const isKnown = this.peers.live.every(({ seen }) => seen >= this.#self.version)
    return isKnown && (this.#answeredRound >= this.#fullFrom || this.lease.remainingMs <= 0)
  }

  /**
   * A live process that keeps this one from serving: it belongs to a cluster that prevails, or it runs on the
   * directory of which this process has a copy.
   */
  get rival(): KnownPeer | undefined {
    if (this.#own === undefined) return undefined
    const { machine, group, cluster, hasHadLease } = this.#self
    return (this.peers.live as KnownPeer[]).find(({ status: theirs }: Peer) => {
      if (theirs === undefined) return false
      if (this.peers.isForeign(theirs)) return theirs.cluster < cluster
      const isCopy = theirs.machine.id === machine.id && theirs.group !== group && theirs.group !== '' && group !== ''
      return isCopy && (hasHadLease === theirs.hasHadLease ? theirs.group < group : theirs.hasHadLease)
    })
  }

  /** Starts the protocol. @param stored - The ledgers in its data directory. */
  attach(own: OwnStatus, store: VoteStore | undefined, stored: readonly LedgerState[]): void {
    this.#own = own
    for (const state of stored) this.#merge(state)
    this.#acceptor.store = store
    this.update(own, 'none')
  }

  /** Call it when the status, the need for a lease or any answer of the owner may have changed. */
  update(own: OwnStatus, need: Need): void {
    if (this.#own === undefined || this.#claim === 'retired') return
    const wantsLease = need === 'lease'
    if (own.role !== this.#own.role || need !== this.#need) {
      this.#need = need
      if (wantsLease) this.#claim = 'wanted'
      else if (this.#claim === 'wanted') this.#claim = 'released'
      if (!wantsLease) this.lease.release()
      this.#requireFullRound()
    }
    this.#own = own
    if (own.role !== ROLES.idle) this.#greetsUntil = Math.min(this.#greetsUntil, this.#env.now() + this.#owner.renewMs)
    this.wake()
  }

  /**
   * Notifies all peers that this process will never act again.
   * @param isBusy - Whether work is still running under the lease, and needs time to stop.
   */
  retire(isBusy: boolean): void {
    if (this.#own === undefined || this.#own.role === ROLES.idle || this.#claim === 'retired') return
    this.lease.release()
    this.#claim = 'retired'
    this.#own = { ...this.#own, role: ROLES.client, unfitness: UNFITNESS.gone }
    const lengthMs = isBusy ? Math.ceil(2 * this.#owner.renewMs) : 0
    this.#farewell = { ...(this.#holder(++this.#lastRound) as Holder), lengthMs, remainingMs: lengthMs }
    this.ledger.holders.merge(this.#farewell)
    this.#fullFrom = 0
    this.#step()
  }

  /** Starts a write to the register. See `ViewRegister`. */
  write(record: ViewRecord): void {
    this.#writes.set(record.ring, this.ledger.record(record) ? this.#lastRound + 1 : Number.POSITIVE_INFINITY)
    this.#reported = '' // the write may end before the next report
    this.#requireFullRound()
  }

  read(ring: string): ViewRecord | undefined {
    return this.#writes.has(ring) ? undefined : this.ledger.views.get(ring)
  }

  /** Treats a member as if it were behind a partition, or stops doing so. */
  setReachable(id: PeerId, isReachable: boolean): void {
    const peer = this.peers.byId.get(id)
    if (peer !== undefined) peer.isIgnored = !isReachable
    if (!isReachable) this.lease.doubt(this.#lastRound + 1)
    this.#requireFullRound()
  }

  /** Call it as soon as the member list has another live node. */
  onCompany(): void {
    if (!this.#isEndless) return
    this.lease.stand(false)
    this.#requireFullRound()
    this.#step() // the next peer must get a ledger in which the lease ends
  }

  /** Makes the layer look at its state again, after the current callback. */
  wake(): void {
    if (this.#own !== undefined) this.#setTimer(this.#env.now())
  }

  start(): void {}

  onTimer(): void {
    this.#timerAt = Number.POSITIVE_INFINITY
    this.#step()
  }

  onEvent(event: MemberJoinedEvent | MemberGoneEvent | LagEvent): void {
    if (event.type === 'member-joined') {
      const { peer: id } = event.member
      const { zone } = this.#members.locationOf(id)
      this.peers.byId.set(id, new Peer(id, this.#members.instanceOf(id) ?? 0, zone, this.#env.now()))
    } else if (event.type === 'member-gone') {
      const { instance = 0 } = this.peers.byId.get(event.member.peer) ?? {}
      const hasRetired = this.ledger.holders.hasExited(instance)
      this.peers.byId.delete(event.member.peer)
      if (!hasRetired) this.lease.doubt(this.#lastRound + 1)
      if (!hasRetired || this.#votes) this.#requireFullRound()
    } else if (event.type === 'lag') {
      this.#owner.onPause(event.ms)
      this.#report()
    } else return // a message could not be delivered
    if (this.#own?.role !== ROLES.idle) this.wake()
  }

  onMessage(from: PeerId, message: QuorumMessage): void {
    const peer = this.peers.byId.get(from)
    if (peer === undefined || peer.isIgnored || this.#own === undefined) return
    if (!isPlausible(message, this.#owner.wallClock())) return this.#env.emit({ type: 'rejected' })
    const { status } = message
    const isUpdate = status.version > (peer.status?.version ?? 0)
    this.#owner.onHeard(from, peer.instance)
    peer.heardAt = this.#env.now()
    if (isUpdate) {
      // A new process of a voter's machine may be the one that an unanswered round needs.
      if (peer.status === undefined && this.#retryAt < Number.POSITIVE_INFINITY) this.#retryAt = 0
      peer.status = status
      this.peers.machines.set(status.machine.id, status.machine)
    }
    if (message.tag === QUORUM_TAGS.request) this.#onRequest(peer, message)
    else this.#onAnswer(peer, message)
    if (isUpdate || message.state !== undefined || message.tag === QUORUM_TAGS.answer) this.#step()
  }

  checkInvariants(): void {
    invariant(this.#rounds.length <= MAX_ROUNDS, 'the number of open rounds is bounded')
    const isTimed = this.lease.isStanding || this.#timerAt < Number.POSITIVE_INFINITY
    invariant(this.lease.term === 0 || (this.#claim === 'wanted' && isTimed), 'a lease is wanted, and has a timer')
    invariant(!this.lease.isStanding || this.peers.byId.size === 0, 'only the lease of the only member stands')
  }

  get #self(): Status {
    const { machine, group, role, unfitness: own } = this.#own as OwnStatus
    const unfitness = Math.max(own, this.#acceptor.isSick ? UNFITNESS.sick : UNFITNESS.none)
    const cluster = this.ledger.roster.id
    const hasHadLease = this.#answeredRound > 0
    const last = this.#status
    const isSame =
      last?.machine === machine &&
      last.group === group &&
      last.role === role &&
      last.unfitness === unfitness &&
      last.cluster === cluster &&
      last.hasHadLease === hasHadLease
    if (isSame) return last
    for (const peer of this.peers.byId.values()) peer.greetAt = peer.greetMs = 0
    return (this.#status = { version: (last?.version ?? 0) + 1, machine, group, role, unfitness, cluster, hasHadLease })
  }

  get #votes(): boolean {
    const isAsked = this.ledger.roster.id === 0 || this.ledger.mayVote(this.#self.machine.id)
    return this.#own?.role !== ROLES.client && isAsked && this.rival === undefined
  }

  /** Merges a ledger, unless it belongs to another cluster. Returns whether this ledger now has all of it. */
  #merge(state: LedgerState): boolean {
    const { ledger } = this
    const { id } = state.roster
    if (this.peers.isForeign({ cluster: id })) {
      // The views show that the directory has copies of maps, which only an operator may give up.
      if (id > ledger.roster.id || (this.#acceptor.store !== undefined && ledger.views.size > 0)) return false
      ledger.clear()
      this.lease.release()
      this.lease.grantedIn = 0
    }
    return ledger.merge(state)
  }

  #onRequest(peer: Peer, { round, digest, state, lease, status }: Request): void {
    const { ledger } = this
    const isMerged = state === undefined ? digest === ledger.digest : this.#merge(state)
    const answer = (vote: Vote | undefined): void => {
      if (this.peers.byId.get(peer.id) !== peer) return
      const isCurrent = digest === ledger.digest
      this.#send(peer, {
        tag: QUORUM_TAGS.answer,
        status: this.#self,
        round,
        digest: ledger.digest,
        state: state === undefined && isCurrent ? undefined : ledger.state,
        seen: status.version,
        vote: state !== undefined || isCurrent ? vote : undefined,
      })
    }
    const isRecorded = (isMerged || lease?.hasExited === true) && (lease === undefined || ledger.holders.merge(lease))
    if (round === 0 || !isRecorded || !this.#votes) return answer(undefined)
    this.#acceptor.afterStored(answer)
    if (state !== undefined) this.#setTimer(this.#acceptor.dueAt) // a renewal's retry notices a slow disk
  }

  #onAnswer(peer: Peer, { round: number, state, seen, vote, status }: Answer): void {
    const { ledger } = this
    const isMerged = state === undefined || this.#merge(state)
    peer.seen = Math.max(peer.seen, seen)
    if (number === 0) peer.isBehind = isMerged && state !== undefined && compareRosters(state.roster, ledger.roster) < 0
    if (number === 0 && peer.isBehind && peer.greetMs <= RETRY.minMs) peer.greetAt = 0
    const round = this.#rounds.find((one) => one.number === number)
    if (round === undefined) return
    round.responders.add(peer.instance)
    if (!round.isFull && state !== undefined && isMerged) return this.#requireFullRound(round.number)
    if (vote === undefined || !isMerged) return
    if (!round.machines(this.#self.machine.id).has(status.machine.id))
      this.#preferred.set(status.machine.id, peer.instance)
    this.#onVote(round, peer.instance, status.machine.id, vote, state?.holders)
  }

  #onVote(round: Round, instance: number, machine: number, vote: Vote, holders: readonly Holder[] | undefined): void {
    const ageMs = this.#owner.elapsed() - round.sentAt
    const isActive = ({ lengthMs, remainingMs }: Holder): boolean => lengthMs > 0 && remainingMs > -ageMs
    const active = holders?.filter(isActive).map((holder) => holder.instance)
    if (!round.isFull && !vote.isDurable) this.#requireFullRound(round.number)
    round.responders.add(instance)
    round.onVote(instance, { ...vote, machine, active })
  }

  /** @param after - No new round is needed if one with the whole ledger has begun since this one. */
  #requireFullRound(after: number = this.#lastRound): void {
    if (after < this.#lastRound && this.#fullFrom > after) return
    this.#fullFrom = this.#lastRound + 1
    this.#isRoundDue = true
    if (this.#own?.role !== ROLES.idle) this.wake()
  }

  /** Does all that is due, and sets the timer. */
  #step(): void {
    const { ledger, lease } = this
    if (this.#own === undefined) return
    const isInUse = this.#own.role !== ROLES.idle
    const now = this.#env.now()
    this.#acceptor.onTick()
    ledger.holders.sweep((machine) => ledger.mayVote(machine))
    const isActive = isInUse && this.isInformed && this.#claim !== 'retired' && this.rival === undefined
    if (isActive) this.#advance(now)
    else lease.release()
    if (isActive && this.#isAnswered) this.#advance(now) // a machine without a disk answers at once
    const greetAt = isInUse ? this.#greet(now) : Number.POSITIVE_INFINITY
    // A machine that does not vote still remembers its cluster, so that it founds no other one after a restart.
    if (this.#own.role !== ROLES.client && ledger.roster.id !== 0 && !this.#votes && this.#acceptor.isBehind)
      this.#acceptor.afterStored(() => {})
    this.#report()
    const { remainingMs } = lease
    const times = [this.#renewAt, this.#retryAt, remainingMs > 0 ? now + remainingMs : Infinity]
    const waitsUntil = isInUse && now < this.#greetsUntil ? this.#greetsUntil : Number.POSITIVE_INFINITY
    const own = isActive ? Math.min(this.proposer.dueAt, ...(lease.isStanding ? [] : times)) : Number.POSITIVE_INFINITY
    const dueAt = Math.min(greetAt, waitsUntil, this.#acceptor.dueAt, own)
    this.#setTimer(isActive && (this.#isRoundDue || this.#isAnswered) ? now : dueAt, true)
  }

  #advance(now: number): void {
    const { ledger, lease, proposer } = this
    const { machine } = this.#self
    const hasNewRoster = this.#rounds.some(({ roster }) => roster !== ledger.roster)
    if (hasNewRoster && this.#votes) this.#requireFullRound()
    this.#isRoundDue ||= hasNewRoster
    const hadRounds = this.#rounds.length > 0
    this.#rounds = this.#rounds.filter((round) => round.roster === ledger.roster && lease.remainingOf(round) > 0)
    const isEmptied = hadRounds && this.#rounds.length === 0
    this.#isAnswered = false
    for (const round of this.#rounds) this.#evaluate(round)
    if (ledger.holders.exits !== this.#exits) this.#requireFullRound() // the other members may lack the proof
    this.#exits = ledger.holders.exits
    if (proposer.step(this.#lastRound + 1)) this.#requireFullRound()
    const last = this.#rounds.at(-1)
    const needsCensus = this.#claim === 'wanted' && !lease.knowsAllHolders
    const isOpen = this.#answeredRound < this.#lastRound || proposer.fromRound !== undefined
    const others = ledger.holders.on(machine.id).filter(({ instance }) => instance !== this.#owner.instance)
    const isSole = ledger.roster.voters.length === 1 && ledger.mayVote(machine.id) && others.length === 0
    const isIdle = !isOpen && !this.#isRoundDue && lease.knowsAllHolders
    const mayStand =
      isSole &&
      this.#claim === 'wanted' &&
      this.#acceptor.store?.hasLock !== false &&
      this.peers.byId.size === 0 &&
      this.#owner.isAlone()
    if (isIdle && mayStand && this.#isEndless) return lease.stand(true)
    lease.stand(false)
    const isRetryDue = now >= this.#retryAt && (isOpen || needsCensus)
    // A member that has closed its rings only answers.
    if (this.#need === 'none' && this.#self.role === ROLES.member && !isOpen) this.#renewAt = Number.POSITIVE_INFINITY
    const isRenewalDue = now >= this.#renewAt || (isEmptied && lease.remainingMs <= 0 && this.#need !== 'none')
    if (this.#isRoundDue || isRenewalDue || (isRetryDue && (!isOpen || last === undefined))) {
      if (this.#isRoundDue || !isRetryDue) this.#retryMs = RETRY.minMs
      if (others.some(({ instance, hasLock }) => hasLock && !this.peers.isLive(instance)))
        this.#env.emit({ type: 'check-locks' })
      this.#isEndless = mayStand
      this.#startRound(now, needsCensus || proposer.fromRound !== undefined || this.#answeredRound < this.#fullFrom)
    } else if (isRetryDue) this.#ask(last as Round, true)
    else return void (isOpen || needsCensus || (this.#retryAt = Number.POSITIVE_INFINITY))
    this.#retryAt = now + this.#retryMs
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY.maxMs)
  }

  #evaluate(round: Round): void {
    const { ledger, lease, proposer, peers } = this
    const { roster } = round
    const own = this.#self.machine.id
    const machines = round.machines(own)
    if (roster !== ledger.roster) return
    if (proposer.onAnswers(round, this.#lastRound + 1)) {
      if (roster !== ledger.roster) for (const peer of peers.known) Object.assign(peer, { isBehind: true, greetAt: 0 })
      return this.#requireFullRound()
    }
    if (ledger.accepted !== undefined || !this.#owner.isListed()) return
    const isQuorum = (some: Set<number>): boolean => isMajority(roster, some) || (some.has(own) && proposer.breaksTies)
    if (!isQuorum(machines)) return
    const isHeld = this.#claim === 'wanted' && (round.lease?.lengthMs ?? 0) > 0
    if (lease.onGranted(round, isHeld)) {
      this.#unansweredSince = Number.POSITIVE_INFINITY
      this.#isRoundDue ||= this.#claim === 'wanted' && !isHeld
    }
    const isAccountedFor = (instance: number): boolean =>
      instance === this.#owner.instance || peers.isLive(instance) || ledger.holders.hasExited(instance)
    if (!lease.knowsAllHolders && isQuorum(round.machines(own, ({ active }) => active?.every(isAccountedFor) === true)))
      lease.onCensus(round)
    const hasMajority = isMajority(roster, machines)
    // In a full round, the tie-breaker keeps asking the other voter, whose answer it needs for views.
    if (!hasMajority && round.isFull) return
    if (isHeld && hasMajority) lease.grantedIn = roster.number
    if (round.isFull) for (const [ring, from] of this.#writes) if (round.number >= from) this.#writes.delete(ring)
    if (round.isFull || this.#answeredRound >= this.#fullFrom)
      this.#answeredRound = Math.max(this.#answeredRound, round.number)
    if (this.#claim === 'released' && round.lease?.lengthMs === 0) this.#claim = 'none'
  }

  #startRound(now: number, isFull: boolean): void {
    const { ledger } = this
    const number = ++this.#lastRound
    const round = new Round(number, ledger, this.#holder(number), isFull, this.#owner)
    const isFirst = this.#isRoundDue || this.#answeredRound === number - 1
    // A late answer must not grant a lease that this round gives up.
    const isNeeded = ({ number: other, lease }: Round): boolean =>
      other > this.#answeredRound && (round.lease?.lengthMs !== 0 || lease?.lengthMs === 0)
    this.#isRoundDue = false
    this.#renewAt = now + this.#owner.renewMs
    this.#unansweredSince = Math.min(this.#unansweredSince, now)
    this.#rounds = [...this.#rounds.filter(isNeeded).slice(1 - MAX_ROUNDS), round]
    if (round.lease !== undefined && ledger.roster.id !== 0) ledger.holders.merge(round.lease)
    this.#ask(round, !isFirst)
    if (!this.#votes) return void round.responders.add(this.#owner.instance)
    let isStepping = true
    this.#acceptor.afterStored((vote) => {
      this.#onVote(round, this.#owner.instance, this.#self.machine.id, vote, ledger.holders.all)
      this.#isAnswered = true
      if (!isStepping) this.#step()
    })
    isStepping = false
  }

  /** Sends a round's request to one process of each voter, or to all that have not answered. A renewal asks only a quorum. */
  #ask(round: Round, isRetry: boolean): void {
    const { ledger, peers, proposer } = this
    const { instance: self } = this.#owner
    const own = this.#self.machine.id
    const answered = round.machines(own)
    const targets = new Set<Peer>(proposer.needsAll ? peers.live : [])
    const { voters } = ledger.roster
    const isOwnVote = this.#votes && !isRetry
    const asked = voters
      .filter(({ id }) => !answered.has(id) && !(id === own && isOwnVote))
      .map(({ id }) => peers.on(id))
      .filter((processes) => processes.length > 0)
    const needed = proposer.breaksTies ? 0 : (voters.length >> 1) + Number(!isOwnVote)
    if (!round.isFull && !isRetry) while (asked.length > needed) asked.splice(self % asked.length, 1)
    for (const processes of asked) {
      const first = processes.find(({ instance, status }) => instance === this.#preferred.get(status.machine.id))
      const chosen = first ?? processes[self % processes.length]
      for (const peer of processes) if (isRetry || peer === chosen) targets.add(peer)
    }
    const request = { ...this.#request(round.isFull), round: round.number, lease: round.lease }
    for (const peer of targets) this.#send(peer, request)
  }

  /** Sends this process's status to the peers that lack it. Returns when that is next due. */
  #greet(now: number): number {
    const { version } = this.#self
    let dueAt = Number.POSITIVE_INFINITY
    for (const peer of this.peers.live) {
      if (peer.seen >= version && !peer.isBehind) continue
      if (now >= peer.greetAt) {
        this.#send(peer, this.#request(peer.isBehind))
        peer.greetMs = Math.min(Math.max(RETRY.minMs, 2 * peer.greetMs), 4 * RETRY.maxMs)
        peer.greetAt = now + peer.greetMs
      }
      dueAt = Math.min(dueAt, peer.greetAt)
    }
    return dueAt
  }

  #request(isFull: boolean): Request {
    const { digest } = this.ledger
    const state = isFull ? this.ledger.state : undefined
    return { tag: QUORUM_TAGS.request, status: this.#self, round: 0, digest, state, lease: this.#farewell }
  }

  #holder(round: number): Holder | undefined {
    const { instance, leaseMs, renewMs } = this.#owner
    if (this.#claim === 'none') return undefined
    const wantedMs = this.#isEndless ? MAX_LEASE_MS : Math.ceil(leaseMs + renewMs / 2)
    // If the answers do not arrive, further requests would only make the others wait for a lease that is never held.
    const isMute = this.#env.now() - this.#unansweredSince >= leaseMs - renewMs && this.lease.remainingMs <= 0
    const lengthMs = this.#claim === 'wanted' && !isMute ? wantedMs : 0
    const hasLock = this.#acceptor.store?.hasLock === true
    const hasExited = this.#claim === 'retired'
    return { instance, machine: this.#self.machine.id, round, lengthMs, remainingMs: lengthMs, hasLock, hasExited }
  }

  #send({ id }: Peer, message: QuorumMessage): void {
    this.#env.send(id, message, packetChannel(this.#env, message))
  }

  #report(): void {
    const { lease, ledger, peers } = this
    if (this.#own === undefined) return
    const state = [
      lease.term,
      lease.knowsAllHolders,
      lease.remainingMs > 0,
      ledger.roster.id,
      ledger.roster.number,
      [...this.#writes.values()],
      this.isInformed,
      this.isHeard,
      ledger.holders.exits,
      peers.known.map(({ status }) => status.version),
    ].join(';')
    if (state !== this.#reported) this.#env.emit({ type: 'change' })
    this.#reported = state
  }

  /** @param mayPostpone - Whether a timer that is set for an earlier time is no longer needed. */
  #setTimer(at: number, mayPostpone = false): void {
    const env = this.#env
    if (at === this.#timerAt || (at > this.#timerAt && !mayPostpone)) return
    env.clearTimer(this.#timer)
    this.#timerAt = at
    if (at < Number.POSITIVE_INFINITY) this.#timer = env.setTimer(Math.max(0, Math.ceil(at - env.now())), 0, 0)
  }
}
