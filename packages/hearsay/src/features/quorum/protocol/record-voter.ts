import type { Env } from '../../../core/env.ts'
import type { Attendance } from './attendance.ts'
import type { QuorumContext } from './context.ts'
import type { Lease } from './lease.ts'
import { EMPTY_LEDGER } from './ledger.ts'
import { type LedgerState, ROLES, UNFITNESS } from './messages.ts'
import type { RecordContent, RecordStore } from './record-content.ts'
import { absentVotersOf, hasNoDisks, isOutweighed, replacesAll } from './record-rivals.ts'
import { hasTurn, msToNextSlot, SLOT_MS } from './record-turns.ts'
import { RecordWatch } from './record-watch.ts'
import { isRecord, type Voter } from './roster.ts'

/** A content that is older than this has probably been replaced, so a write begins with a read. In milliseconds. */
const CACHE_MS = 1.5 * SLOT_MS

/**
 * The purposes of an exchange with the record. All but `read` end with a write, if the record's standing allows it.
 *
 * - `read`
 * - `refresh`: stores the ledger with a new stamp. If the record is vacant, this cluster takes it.
 * - `vote`: stores the ledger, which then counts as the record's answer to the open rounds.
 * - `claim`: renews the stamp of a cluster that has vanished, so that only this group founds its successor.
 * - `clear`: empties the record, so that the next cluster need not wait.
 */
type Purpose = 'read' | 'refresh' | 'vote' | 'claim' | 'clear'

/** Whether a round needs the record's answer: not at all, for a lease, or for a change of the roster. */
export type RecordNeed = 'none' | 'lease' | 'change'

/** The services that a {@link RecordVoter} needs from its layer. */
export interface RecordVoterOwner {
  readonly lease: Lease
  readonly attendance: Attendance
  /** Returns whether this process wants a lease. */
  wantsLease(): boolean
  need(): RecordNeed
  /** Returns the number of the latest round. */
  lastRound(): number
  merge(state: LedgerState): void
  /** Called when the record has stored all rounds up to a number. */
  onVote(id: number, round: number): void
  /** Runs the layer's step now. */
  step(): void
}

/** Lets the record vote: this process does for it what an acceptor does for a machine. See README.md. */
export class RecordVoter {
  readonly watch: RecordWatch
  readonly #context: QuorumContext
  readonly #store: RecordStore
  readonly #layer: RecordVoterOwner
  /** The purpose of the exchange that is on its way. There is at most one. */
  #purpose: Purpose | undefined
  /** Whether the store knows the record's value as of the last request. A failure or a conflict ends that. */
  #isCached = false
  /** The last content that the ledger includes. */
  #merged: RecordContent | undefined
  /** When the next periodic exchange is considered, by `env.now()`. */
  #tickAt = 0
  /** When the last exchange has ended, by `env.now()`. */
  #endedAt = Number.NEGATIVE_INFINITY
  /** Whether this process has decided a roster that the record lacks. */
  #hasNews = false
  /** The last id that a peer has reported, and for which this process has read the record again. */
  #checkedId = 0
  /** Whether this process has begun to clear the record. It then makes no further exchange. */
  #isFinished = false

  constructor(context: QuorumContext, store: RecordStore, layer: RecordVoterOwner) {
    this.watch = new RecordWatch(context, store)
    this.#context = context
    this.#store = store
    this.#layer = layer
  }

  /** See `Status.record`. */
  get usableId(): number | undefined {
    const { contact, standing, content } = this.watch
    if (contact === 'pending' || this.#context.ledger.roster.id === 0) return undefined
    return contact === 'working' && standing === 'own' ? (content as RecordContent).id : 0
  }

  /** The voters of another group that has recently served. While there are any, this group must not take their place. */
  get servingElsewhere(): Voter[] {
    const { content, isKin, isFresh, hasStamped, msUntilLapse } = this.watch
    const mayFound = this.#context.ledger.roster.id === 0 && msUntilLapse <= 0
    if (content === undefined || !isKin || !isFresh || mayFound) return []
    const isStampedHere = hasStamped || this.#context.peers.isLive(content.stamp.instance)
    return isStampedHere ? [] : absentVotersOf(content.state, this.#layer.attendance)
  }

  /** Whether this process may found a cluster in the place of one that has vanished. */
  get hasClaim(): boolean {
    return this.watch.hasStamped && this.watch.isFresh
  }

  /** Changes whenever the node may have something to report. */
  get summary(): string {
    const { contact, standing, hasSeenRenewal } = this.watch
    return `${contact} ${standing} ${hasSeenRenewal} ${this.isBusy}`
  }

  /** Returns whether the record works, and no longer has the ledger with which it has voted under an id. */
  hasLost(id: number): boolean {
    return this.watch.contact === 'working' && this.watch.content?.id !== id
  }

  get isBusy(): boolean {
    return this.#purpose !== undefined
  }

  /** When {@link step} has work to do, apart from votes. The retries of a round bring those about. */
  get dueAt(): number {
    const isIdle = this.isBusy || this.#isFinished || !this.#layer.wantsLease()
    return isIdle ? Number.POSITIVE_INFINITY : this.#tickAt
  }

  /** Call it when this process has decided a roster. */
  onDecided(): void {
    this.#hasNews = true
  }

  /** Merges the record's ledger as soon as the record is this cluster's own. Call it before any decision. */
  review(): void {
    const { content, standing } = this.watch
    if (content === undefined || standing !== 'own') return
    this.watch.trust(content)
    if (content !== this.#merged) this.#layer.merge(content.state)
    this.#merged = content
  }

  /** Call it when this process forgets its ledger. */
  forget(): void {
    this.watch.distrust()
    this.#merged = undefined
  }

  /** Starts an exchange, if one is due. */
  step(): void {
    if (this.isBusy || this.#isFinished) return
    const purpose = this.#isVoteDue ? 'vote' : this.#takeChore()
    if (purpose !== undefined) this.#begin(purpose)
  }

  /** Empties the record, unless a machine may return to its cluster. Call it when the last member leaves, and is not busy. */
  clear(): void {
    this.#isFinished = true
    if ((this.usableId ?? 0) !== 0 && this.#isLastGroup) this.#begin('clear')
  }

  get #hasQuorum(): boolean {
    return this.#layer.lease.remainingMs > 0 && this.#context.self().role === ROLES.member
  }

  get #isVoteDue(): boolean {
    const { env, owner } = this.#context
    const need = this.#layer.need()
    if (need === 'none') return false
    const isUrgent = need === 'change' && this.#mayVote(this.usableId ?? 0)
    return isUrgent || env.now() - this.#endedAt >= owner.renewMs / 2
  }

  get #mayTake(): boolean {
    const isStaying = this.#context.self().unfitness < UNFITNESS.leaving
    return this.watch.standing === 'vacant' && this.#hasQuorum && isStaying
  }

  get #mayClaim(): boolean {
    const { ledger, owner } = this.#context
    const { content, isKin, isAbandoned } = this.watch
    if (ledger.roster.id !== 0 || content === undefined || content.id === 0 || !isKin || !isAbandoned) return false
    return replacesAll(content.state, this.#layer.attendance) && owner.mayFound(true) && !owner.mayFound(false)
  }

  /** The id under which a peer uses a record, if this process has seen another. */
  get #otherId(): number | undefined {
    const ids = this.#context.peers.known.map(({ status }) => status.record ?? 0)
    return ids.find((id) => id !== 0 && id !== this.watch.content?.id)
  }

  /** Returns the exchange that is due although no round needs the record, and does not return it again. */
  #takeChore(): Purpose | undefined {
    const { env } = this.#context
    if (!this.#layer.wantsLease()) return undefined
    if (env.now() >= this.#tickAt) return this.#tick()
    if (this.watch.contact !== 'working') return undefined
    const otherId = this.#otherId ?? this.#checkedId
    if (otherId !== this.#checkedId) {
      this.#checkedId = otherId
      return 'read'
    }
    if (this.#mayClaim) return 'claim'
    const mustShare = this.#hasNews && this.watch.standing === 'own' && this.#hasQuorum
    return this.#mayTake || mustShare ? 'refresh' : undefined
  }

  #tick(): Purpose | undefined {
    const { env, owner } = this.#context
    const id = this.usableId ?? 0
    const isHealthy = id !== 0 && this.#hasQuorum && this.#otherId === undefined
    this.#tickAt = env.now() + (isHealthy ? msToNextSlot(owner.wallClock()) : SLOT_MS)
    if (!isHealthy) return this.#hasQuorum ? 'refresh' : 'read'
    if (!hasTurn(this.#context, id)) return undefined
    return this.#hasRecentValue ? 'refresh' : 'read'
  }

  get #hasRecentValue(): boolean {
    return this.#isCached && this.#context.env.now() - this.watch.seenAt < CACHE_MS
  }

  #begin(purpose: Purpose): void {
    this.#purpose = purpose
    this.review()
    const next = this.#hasRecentValue ? this.#contentFor(purpose) : undefined
    if (next === undefined) this.#read(purpose)
    else this.#write(purpose, next)
  }

  #read(purpose: Purpose): void {
    const { watch } = this
    this.#store.read((result) => {
      if (result === 'failed') return this.#end(false)
      this.#isCached = true
      watch.onRead(result === 'empty' ? undefined : result)
      this.review()
      const next = this.#contentFor(purpose)
      if (next === undefined) this.#end(true)
      else this.#write(purpose, next)
    })
  }

  #write(purpose: Purpose, next: RecordContent): void {
    const round = this.#layer.lastRound()
    this.#hasNews = false
    this.#store.replace(next, (result) => {
      this.#isCached = result === 'written'
      if (result === 'conflict') return this.#read(purpose)
      if (result === 'failed') return this.#end(false)
      this.#merged = next
      this.watch.onWritten(next)
      if (purpose === 'vote') this.#layer.onVote(next.id, round)
      this.#end(true)
    })
  }

  #end(hasSucceeded: boolean): void {
    this.#purpose = undefined
    this.#endedAt = this.#context.env.now()
    this.#isCached &&= hasSucceeded
    if (hasSucceeded) this.watch.contact = 'working'
    else this.watch.onFailed()
    const awaitsLapse = hasSucceeded && this.#context.ledger.roster.id === 0 && this.servingElsewhere.length > 0
    if (awaitsLapse) this.#tickAt = Math.min(this.#tickAt, this.#endedAt + this.watch.msUntilLapse)
    this.#layer.step()
  }

  /** Returns what an exchange writes, or undefined if it must not write. The ledger includes an own record by then. */
  #contentFor(purpose: Purpose): RecordContent | undefined {
    const { env, ledger } = this.#context
    const { content, standing } = this.watch
    const own = standing === 'own' ? content : undefined
    switch (purpose) {
      case 'read':
        return undefined
      case 'refresh':
        if (this.#mayTake) return this.#stamped(newId(env), ledger.lastingState)
        return own && this.#hasQuorum ? this.#stamped(own.id, ledger.lastingState) : undefined
      case 'vote':
        if (own === undefined || !this.#mayVote(own.id)) return undefined
        return this.#hasQuorum ? this.#stamped(own.id, ledger.lastingState) : { ...own, state: ledger.lastingState }
      case 'claim':
        return content && this.#mayClaim ? this.#stamped(content.id, content.state) : undefined
      case 'clear':
        return own && this.#isLastGroup ? this.#stamped(0, EMPTY_LEDGER) : undefined
    }
  }

  #mayVote(id: number): boolean {
    const isVoter = this.#context.ledger.roster.voters.some((voter) => isRecord(voter) && voter.id === id)
    return isVoter && !isOutweighed(this.#context, this.#layer.attendance)
  }

  get #isLastGroup(): boolean {
    const { state } = this.#context.ledger
    return hasNoDisks(state) && absentVotersOf(state, this.#layer.attendance).length === 0
  }

  #stamped(id: number, state: LedgerState): RecordContent {
    const { owner } = this.#context
    const stamp = { at: Math.max(0, Math.floor(owner.wallClock())), instance: owner.instance }
    return { id, origin: this.#store.origin, stamp, state }
  }
}

/** Returns a random id of 52 bits that is not 0. */
function newId(env: Pick<Env, 'random'>): number {
  return 1 + env.random() * 0x10_0000 + (env.random() % 0x10_0000)
}
