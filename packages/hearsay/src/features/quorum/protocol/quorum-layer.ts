import type { Env, PeerId } from '../../../core/env.ts'
import type { LagEvent } from '../../../core/event.ts'
import { invariant } from '../../../core/invariant.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { MemberGoneEvent, MemberJoinedEvent, MemberLocation, ViewRecord } from '../../../core/ports.ts'
import { Acceptor, type VoteStore } from './acceptor.ts'
import { Alarm } from './alarm.ts'
import { Attendance } from './attendance.ts'
import type { QuorumContext, QuorumOwner } from './context.ts'
import { Greeter } from './greeter.ts'
import { Grounds } from './grounds.ts'
import { type Holder, Holders } from './holders.ts'
import { Inheritance } from './inheritance.ts'
import { withoutTwinExits } from './kinship.ts'
import { Lease } from './lease.ts'
import { Ledger } from './ledger.ts'
import { isDiskless } from './machine-records.ts'
import {
  type Answer,
  type Description,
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
import type { RecordStore } from './record-content.ts'
import { RecordVoter } from './record-voter.ts'
import { Regrowth } from './regrowth.ts'
import { type Need, Requester } from './requester.ts'
import { Rivals } from './rivals.ts'
import { Silences } from './silences.ts'
import { isPlausible } from './validate.ts'

/** The live members that speak the protocol. */
export interface QuorumMembers {
  instanceOf(peer: PeerId): number | undefined
  locationOf(peer: PeerId): MemberLocation
}

/** The fields of a process's status that its node decides. */
export type OwnStatus = Omit<
  Description,
  'cluster' | 'branch' | 'hasHadLease' | 'isStranded' | 'isCopy' | 'awaitsSeeds' | 'usedSeconds' | 'record'
>

/**
 * The phases of a process. Only an `active` one starts rounds.
 *
 * - `detached`: it has not read its machine's ledger, and says nothing.
 * - `idle`: it has opened nothing that needs a quorum, and only answers.
 * - `greeting`: it waits for the statuses of the other members.
 * - `active`
 * - `yielding`: it stands back for a rival, and does not vote.
 * - `retired`: it has closed.
 */
export type Phase = 'detached' | 'idle' | 'greeting' | 'active' | 'yielding' | 'retired'

/** Answers for this process's machine, and connects the parts of the protocol to the node. See README.md. */
export class QuorumLayer implements Layer<QuorumMessage> {
  readonly eventTypes: readonly string[] = ['member-joined', 'member-gone', 'lag']
  readonly ledger: Ledger
  readonly peers: Peers
  readonly lease: Lease
  readonly attendance: Attendance
  readonly regrowth: Regrowth
  readonly grounds: Grounds
  readonly proposer: Proposer
  readonly requester: Requester
  /** Undefined if the node has no record. */
  readonly record: RecordVoter | undefined
  readonly #env: Env<QuorumMessage, QuorumEvent>
  readonly #owner: QuorumOwner
  readonly #members: QuorumMembers
  readonly #acceptor: Acceptor
  readonly #greeter: Greeter
  readonly #inheritance: Inheritance
  readonly #rivals: Rivals
  readonly #alarm: Alarm
  /** It is undefined exactly in the phase `detached`. */
  #own: OwnStatus | undefined
  /** The request that ends this process's lease for good. It is set exactly in the phase `retired`. */
  #farewell: Holder | undefined
  /** Whether this process's machine has been a voter while the process ran. It is never cleared. */
  #hasVoted = false
  /** A summary of all that the node can observe, as of the last `change` event. */
  #reported = ''

  constructor(env: Env<QuorumMessage, QuorumEvent>, members: QuorumMembers, owner: QuorumOwner, record?: RecordStore) {
    const holders = new Holders(
      () => owner.elapsed(),
      (instance) => instance !== owner.instance && owner.hasExited(instance) && !this.peers.isLive(instance),
    )
    this.#env = env
    this.#owner = owner
    this.#members = members
    this.#alarm = new Alarm(env)
    this.ledger = new Ledger(holders, new Silences(() => env.now()))
    this.peers = new Peers(() => this.ledger.roster.id)
    this.lease = new Lease(owner)
    const context: QuorumContext = { env, owner, ledger: this.ledger, peers: this.peers, self: () => this.#self }
    this.#acceptor = new Acceptor(context, (state) => this.#merge(state))
    this.#greeter = new Greeter(context)
    this.#inheritance = new Inheritance(context)
    this.#rivals = new Rivals(context)
    this.attendance = new Attendance(context)
    this.regrowth = new Regrowth(context, this.attendance)
    this.record =
      record &&
      new RecordVoter(context, record, {
        lease: this.lease,
        attendance: this.attendance,
        wantsLease: () => this.requester.claim.state === 'wanted',
        need: () => this.requester.recordNeed,
        lastRound: () => this.requester.rounds.last,
        merge: (state) => this.#mergeRecord(state),
        onVote: (id, round) => this.requester.onRecordVote(id, round),
        step: () => this.#step(),
      })
    this.grounds = new Grounds(context, this.lease, this.attendance, this.regrowth, this.record)
    const advisers = { lease: this.lease, attendance: this.attendance, grounds: this.grounds }
    this.proposer = new Proposer(context, advisers, zoneOf(members.locationOf(env.self)))
    this.requester = new Requester(context, {
      ...advisers,
      proposer: this.proposer,
      acceptor: this.#acceptor,
      votes: () => this.#votes,
      send: (targets, { number, lease, isFull }, isRenewal) => {
        const request = { ...this.#request(isFull), round: number, lease }
        for (const peer of targets) this.#send(peer, isRenewal ? withoutKnownStatus(request, peer) : request)
      },
      onDecided: () => {
        this.#greeter.announceRoster()
        this.record?.onDecided()
      },
      step: () => this.#step(),
      wake: () => this.#wakeIfInUse(),
    })
  }

  get phase(): Phase {
    if (this.#own === undefined) return 'detached'
    if (this.requester.claim.state === 'retired') return 'retired'
    if (this.#own.role === ROLES.idle) return 'idle'
    if (!this.#greeter.isInformed) return 'greeting'
    return this.rival === undefined ? 'active' : 'yielding'
  }

  /** Whether this process has read its machine's ledger, and has heard from the other members or waited for them. */
  get isInformed(): boolean {
    return this.#isInUse && this.#greeter.isInformed
  }

  /** Whether every live peer has sent its status. */
  get knowsAllPeers(): boolean {
    return this.#greeter.knowsAll
  }

  /** Whether every peer knows this process's status, and a quorum knows what has become of its lease. */
  get isHeard(): boolean {
    return this.#greeter.isKnown && (this.requester.rounds.isInSync || this.lease.remainingMs <= 0)
  }

  /**
   * A process that keeps this one from serving: it is live and belongs to a cluster that prevails, or it has run on the
   * directory of which this process has a copy.
   */
  get rival(): KnownPeer | undefined {
    return this.#rivals.first
  }

  /** See `Rivals.awaitsTwin`. */
  get awaitsTwin(): boolean {
    return this.#rivals.awaitsTwin
  }

  /** Starts the protocol. @param stored - The ledgers in its data directory. */
  attach(own: OwnStatus, store: VoteStore | undefined, stored: readonly LedgerState[]): void {
    this.#own = own
    for (const state of stored) this.#merge(state)
    this.#acceptor.open(store)
    this.update(own, 'none')
  }

  /** Forgets the ledger, because it was another machine's. Call {@link attach} with the new identity next. */
  detach(): void {
    this.#forgetCluster()
    this.ledger.holders.clear()
    this.requester.rounds.forget()
    this.#acceptor.open(undefined)
    this.#own = this.#rivals.original = undefined
    this.#inheritance.clear()
  }

  /** Call it when the status, the need for a lease or any answer of the owner may have changed. */
  update(own: OwnStatus, need: Need): void {
    if (this.#own === undefined || this.requester.claim.state === 'retired') return
    if (own.role !== this.#own.role || need !== this.requester.need) this.requester.setNeed(need)
    this.#own = own
    this.#rivals.review()
    if (this.#isInUse) this.#greeter.startWaiting()
    this.wake()
  }

  /**
   * Notifies all peers that this process will never act again.
   * @param isBusy - Whether work is still running under the lease, and needs time to stop.
   */
  retire(isBusy: boolean): void {
    if (!this.#isInUse || this.requester.claim.state === 'retired') return
    this.#own = { ...(this.#own as OwnStatus), role: ROLES.client, unfitness: UNFITNESS.gone }
    this.#farewell = this.requester.retire(isBusy ? Math.ceil(2 * this.#owner.renewMs) : 0)
    this.ledger.holders.merge(this.#farewell)
    // A peer that missed the handover of this vote would take this exit for that of a voter, and succeed it.
    if (this.#hasVoted && isDiskless(this.#own.machine)) this.#greeter.announceRoster()
    this.#step()
  }

  /** Starts a write to the register. See `ViewRegister`. */
  write(record: ViewRecord): void {
    const { rounds, writes } = this.requester
    const hasRoom = this.ledger.record(record)
    writes.set(record.ring, hasRoom ? rounds.next : Number.POSITIVE_INFINITY)
    this.#reported = '' // the write may end before the next report
    this.requester.requireFullRound()
  }

  read(ring: string): ViewRecord | undefined {
    return this.requester.writes.has(ring) ? undefined : this.ledger.views.get(ring)
  }

  /** Treats a member as if it were behind a partition, or stops doing so. */
  setReachable(id: PeerId, isReachable: boolean): void {
    const peer = this.peers.byId.get(id)
    if (peer !== undefined) peer.isIgnored = !isReachable
    if (!isReachable) this.lease.doubt(this.requester.rounds.next)
    this.requester.requireFullRound()
  }

  /** Call it as soon as the member list has another live node. */
  onCompany(): void {
    if (!this.requester.isEndless) return
    this.lease.run()
    this.requester.requireFullRound()
    this.#step() // the next peer must get a ledger in which the lease ends
  }

  /** Makes the layer look at its state again, after the current callback. */
  wake(): void {
    if (this.#own !== undefined) this.#alarm.advance(this.#env.now())
  }

  start(): void {}

  onTimer(): void {
    this.#alarm.onFired()
    this.#step()
  }

  onEvent(event: MemberJoinedEvent | MemberGoneEvent | LagEvent): void {
    if (event.type === 'member-joined') this.#onMemberJoined(event.member.peer)
    else if (event.type === 'member-gone') this.#onMemberGone(event.member.peer, event.member.state === 'left')
    else if (event.type === 'lag') this.#report()
    else return // a message could not be delivered
    this.#wakeIfInUse()
  }

  onMessage(from: PeerId, message: QuorumMessage): void {
    const peer = this.peers.byId.get(from)
    if (peer === undefined || peer.isIgnored || this.#own === undefined) return
    if (!isPlausible(message, this.#owner.wallClock())) return this.#env.emit({ type: 'rejected' })
    const status = message.status ?? peer.status
    if (status === undefined) return // the retry has it
    const hasNewStatus = status.version > (peer.status?.version ?? 0)
    this.#owner.onHeard(from, peer.instance)
    peer.heardAt = this.#env.now()
    if (hasNewStatus) this.#onStatus(peer, status)
    if (message.state !== undefined) peer.takeover = message.state.roster.takeover
    if (hasNewStatus || status.branch !== this.#self.branch) this.#rivals.review()
    if (message.tag === QUORUM_TAGS.request) this.#onRequest(peer, message)
    else this.#onAnswer(peer as KnownPeer, message)
    const isMereRenewal = message.tag === QUORUM_TAGS.request && message.state === undefined && !hasNewStatus
    if (!isMereRenewal) this.#step()
  }

  checkInvariants(): void {
    const { state } = this.lease
    const isTimed = state === 'standing' || this.#alarm.isSet
    const isWanted = this.requester.claim.state === 'wanted'
    this.requester.rounds.checkInvariants()
    invariant(state === 'none' || (isWanted && isTimed), 'a lease is wanted, and has a timer')
    invariant(state !== 'standing' || this.peers.byId.size === 0, 'only the lease of the only member stands')
  }

  get #isInUse(): boolean {
    return this.#own !== undefined && this.#own.role !== ROLES.idle
  }

  get #self(): Description {
    const { machine, group, isOpen, role, unfitness, isLeaseOnly } = this.#own as OwnStatus
    return {
      machine,
      group,
      usedSeconds: this.#rivals.usedSeconds,
      isOpen,
      role,
      unfitness: Math.max(unfitness, this.#acceptor.isSick ? UNFITNESS.sick : UNFITNESS.none),
      isLeaseOnly,
      cluster: this.ledger.roster.id,
      branch: this.ledger.roster.takeover?.below ?? 0,
      hasHadLease: this.requester.rounds.answered > 0 || this.#inheritance.isHeir,
      isStranded: this.#rivals.isStranded,
      isCopy: isOpen && this.#rivals.original !== undefined,
      awaitsSeeds: this.ledger.roster.id === 0 && this.#owner.awaitsSeeds(),
      record: this.record === undefined ? 0 : this.record.usableId,
    }
  }

  /** Whether this process's answers count for its machine. Before the founding, every machine is asked. */
  get #votes(): boolean {
    const own = this.#own
    if (own === undefined || own.role === ROLES.client) return false
    const isAsked = this.ledger.roster.id === 0 || this.ledger.mayVote(own.machine.id)
    return isAsked && this.rival === undefined
  }

  #wakeIfInUse(): void {
    if (this.#isInUse) this.wake()
  }

  #onMemberJoined(id: PeerId): void {
    const zone = zoneOf(this.#members.locationOf(id))
    this.peers.byId.set(id, new Peer(id, this.#members.instanceOf(id) ?? 0, zone, this.#env.now()))
  }

  #onMemberGone(id: PeerId, hasLeft: boolean): void {
    const peer = this.peers.byId.get(id)
    const mayHoldLease = !this.ledger.holders.hasExited(peer?.instance ?? 0)
    if (peer !== undefined) this.#inheritance.onGone(peer, hasLeft)
    this.peers.byId.delete(id)
    if (this.#own !== undefined) this.#rivals.review()
    if (mayHoldLease) this.lease.doubt(this.requester.rounds.next)
    if (mayHoldLease || this.#votes) this.requester.requireFullRound()
  }

  #onStatus(peer: Peer, status: Status): void {
    const { rounds } = this.requester
    // A new process of a voter's machine may be the one that an unanswered round needs.
    if (peer.status === undefined && rounds.retryAt < Number.POSITIVE_INFINITY) rounds.retryAt = 0
    peer.status = status
    this.peers.machines.set(status.machine.id, status.machine)
    const { holders } = this.ledger
    const hasResumed = isDiskless(status.machine) && holders.exitOf(status.machine.id) !== undefined
    if (hasResumed && status.role !== ROLES.client) holders.add(peer.instance, status.machine.id)
  }

  /** Asks for the ledger of a cluster that prevails, unless this process must keep its own. */
  #followRival(): void {
    const { rival } = this
    if (rival !== undefined && this.peers.isForeign(rival.status) && this.#mayLeaveCluster) rival.isBehind = true
  }

  get #hasDisk(): boolean {
    return this.#acceptor.store !== undefined && !isDiskless((this.#own as OwnStatus).machine)
  }

  /** The views show that a disk has copies of maps, which only an operator may give up. */
  get #mayLeaveCluster(): boolean {
    return !this.#hasDisk || this.ledger.views.size === 0
  }

  /** Merges a peer's ledger, if it has sent one. Returns false if this process must not count the message. */
  #mergeFrom(peer: Peer, state: LedgerState | undefined): boolean {
    if (peer.kinship !== 'together') return false
    if (state === undefined) return true
    const { ledger } = this
    const { id, takeover } = state.roster
    // A disk cannot leave the first cluster that it joins.
    if (ledger.roster.id === 0 && this.#hasDisk && this.#rivals.isOutranked(id)) return false
    const isNewBranch = id === ledger.roster.id && (takeover?.below ?? 0) > this.#self.branch
    // A peer whose status is still missing may be the one that shows this takeover to be a copy's.
    const isUnheard = ({ status, joinedAt }: Peer): boolean =>
      status === undefined && this.#env.now() - joinedAt < this.#owner.renewMs
    if (isNewBranch && this.peers.live.some(isUnheard)) return false
    const sender = peer as KnownPeer
    const prevails = this.#rivals.prevails(sender) && id === sender.status.cluster
    const isMerged = this.#merge(withoutTwinExits(state, sender.status, this.peers.heard), prevails)
    if (isNewBranch) this.#rivals.review()
    return isMerged
  }

  /**
   * Merges a ledger, unless it belongs to another cluster. Returns whether this ledger now has all of it.
   * @param prevails - Whether this process would join that other cluster.
   */
  #merge(state: LedgerState, prevails = state.roster.id < this.ledger.roster.id): boolean {
    if (this.peers.isForeign({ cluster: state.roster.id })) {
      if (!prevails || !this.#mayLeaveCluster) return false
      this.#forgetCluster()
    }
    return this.ledger.merge(state)
  }

  /** As after an answer with another ledger, the machines must hear of anything that only the record had. */
  #mergeRecord(state: LedgerState): void {
    const { digest, roster } = this.ledger
    // A later roster has come with all leases of the earlier ones. Those in the record would seem to begin again.
    const isOutdated = state.roster.number < roster.number
    this.ledger.merge(isOutdated ? { ...state, holders: [] } : state)
    if (this.ledger.digest !== digest) this.requester.requireFullRound()
  }

  #forgetCluster(): void {
    this.record?.forget()
    this.ledger.clear()
    this.lease.forget()
  }

  #onRequest(peer: Peer, request: Request): void {
    const { ledger } = this
    const { round, digest, state, lease } = request
    const isMerged = this.#mergeFrom(peer, state) && (state !== undefined || digest === ledger.digest)
    const isFarewell = lease?.hasExited === true
    const isRecorded = (isMerged || isFarewell) && (lease === undefined || ledger.holders.merge(lease))
    if (isFarewell && isMerged) this.#inheritance.onFarewell(peer, request)
    const isGreeting = round === 0
    if (isGreeting || !isRecorded || !this.#votes) return this.#answer(peer, request, undefined)
    this.#acceptor.afterStored((vote) => this.#answer(peer, request, vote))
    if (state !== undefined) this.#alarm.advance(this.#acceptor.dueAt) // a renewal's retry notices a slow disk
  }

  #answer(peer: Peer, { round, digest, state, status }: Request, vote: Vote | undefined): void {
    const { ledger } = this
    if (this.peers.byId.get(peer.id) !== peer) return
    const isFull = state !== undefined
    const hasSameLedger = digest === ledger.digest
    const answer: Answer = {
      tag: QUORUM_TAGS.answer,
      status: this.#greeter.publish(),
      round,
      digest: ledger.digest,
      state: isFull || !hasSameLedger ? ledger.state : undefined,
      seen: status?.version ?? 0,
      vote: isFull || hasSameLedger ? vote : undefined,
    }
    const isRenewal = status === undefined && hasSameLedger
    this.#send(peer, isRenewal ? withoutKnownStatus(answer, peer) : answer)
  }

  #onAnswer(peer: KnownPeer, answer: Answer): void {
    const isMerged = this.#mergeFrom(peer, answer.state)
    peer.seen = Math.max(peer.seen, answer.seen)
    if (answer.round === 0) this.#greeter.onAnswer(peer, answer, isMerged)
    else this.requester.onAnswer(peer, answer, isMerged)
  }

  /** Does all that is due, and sets the timer. */
  #step(): void {
    const { ledger, lease, requester } = this
    if (this.#own === undefined) return
    this.#acceptor.onTick()
    ledger.holders.sweep((machine) => ledger.mayVote(machine))
    lease.expire()
    this.record?.review()
    this.attendance.updateSilences()
    this.#rivals.setStranded(!this.#hasDisk && this.#isInUse && this.grounds.mayBeOutdated)
    this.#followRival()
    this.#hasVoted ||= ledger.mayVote(this.#own.machine.id)
    if (this.#isInUse) this.#greeter.stopWaitingIfInformed()
    const isActive = this.phase === 'active'
    if (isActive) requester.advance()
    else lease.release()
    if (isActive && requester.hasNewVote) requester.advance() // a machine without a disk answers at once
    if (isActive) this.record?.step()
    const greetAt = this.#isInUse ? this.#greet() : Number.POSITIVE_INFINITY
    this.#rememberCluster()
    this.#report()
    const roundsAt = Math.min(requester.dueAt, this.record?.dueAt ?? Number.POSITIVE_INFINITY)
    this.#alarm.set(Math.min(greetAt, this.#acceptor.dueAt, isActive ? roundsAt : Number.POSITIVE_INFINITY))
  }

  /** Sends the greetings that are due. Returns when the greeter has work again. */
  #greet(): number {
    const dueAt = this.#greeter.greet((peer) => this.#send(peer, this.#request(peer.isBehind)))
    return Math.min(dueAt, this.#greeter.waitsUntil)
  }

  /** A machine that does not vote still stores its ledger, so that it founds no other cluster after a restart. */
  #rememberCluster(): void {
    const isBystander = this.#own?.role !== ROLES.client && this.ledger.roster.id !== 0 && !this.#votes
    if (isBystander && this.#rivals.original === undefined && this.#acceptor.isBehind)
      this.#acceptor.afterStored(() => {})
  }

  #request(isFull: boolean): Request {
    const { digest } = this.ledger
    const state = isFull ? this.ledger.state : undefined
    const status = this.#greeter.publish()
    return { tag: QUORUM_TAGS.request, status, round: 0, digest, state, lease: this.#farewell }
  }

  #send({ id }: Peer, message: QuorumMessage): void {
    this.#env.send(id, message, packetChannel(this.#env, message))
  }

  #report(): void {
    const { lease, ledger, peers } = this
    if (this.#own === undefined) return
    const summary = [
      lease.term,
      lease.knowsAllHolders,
      lease.remainingMs > 0,
      ledger.roster.id,
      ledger.roster.number,
      [...this.requester.writes.values()],
      this.isInformed,
      this.isHeard,
      ledger.holders.exits,
      peers.heard.map(({ status, kinship }) => `${status.version} ${kinship}`),
      ledger.machines.remaining.length,
      this.attendance.missingWitnesses,
      this.knowsAllPeers,
      this.record?.summary,
    ].join(';')
    if (summary !== this.#reported) this.#env.emit({ type: 'change' })
    this.#reported = summary
  }
}

/** Two regions are two zones, even if their members name none, or the same. */
function zoneOf({ region, zone }: MemberLocation): string {
  return `${region}/${zone}`
}

/** A status is most of a renewal's bytes. */
function withoutKnownStatus(message: QuorumMessage, { seen }: Peer): QuorumMessage {
  return seen === message.status?.version ? { ...message, status: undefined } : message
}
