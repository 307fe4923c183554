import type { PeerId } from '../../../core/env.ts'
import { invariant } from '../../../core/invariant.ts'
import type { QuorumLease } from '../../../core/ports.ts'
import type { InstanceId, LeaseRecord } from './messages.ts'
import type { PartitionOptions } from './options.ts'

/**
 * The duration of a lease, in periods. The holder renews the lease every `RENEW_PERIODS`. Other nodes treat the lease
 * as valid for `MARGIN_PERIODS` after it expires.
 */
const LEASE_PERIODS = 2
const MARGIN_PERIODS = 0.5
const RENEW_PERIODS = 0.5
/**
 * The longest lease, with its margin. Each holder chooses the length of its own lease, and every voter grants up to this
 * length, so that the members' settings may differ.
 */
const MAX_LEASE_MS = 60_000

/** The node services that {@link Leases} needs. */
export interface LeaseHolder {
  /** The node's instance id, which also identifies it in hash rings. */
  readonly instance: number
  /** Whether strict mode is on. If so, data relayed by other members is not trusted. */
  readonly isStrict?: boolean
  /** The longest pause that the lease should outlast, in milliseconds. Default: none. */
  readonly pauseToleranceMs?: number
  /** Returns a monotonic time in milliseconds that keeps advancing while the process is paused. */
  elapsed(): number
  /** Returns the wall-clock time. Unlike `elapsed`, it keeps advancing while the machine is suspended. */
  wallClock(): number
  /** Returns the instance ids of the other live members. */
  liveInstances(): ReadonlySet<number | undefined>
  /** Returns whether two nodes are on one host, so that no firewall can be between them. Default: all are. */
  isSameHost?(a: PeerId, b: PeerId): boolean
}

/** One request for a lease, and the voters that have granted it. */
interface Round {
  readonly number: number
  readonly sentAt: number
  readonly wallSentAt: number
  /** Whether this round is a census. In a census, each voter's grant includes a list of the other lease holders. */
  readonly isCensus: boolean
  readonly voters: Set<InstanceId>
}

/**
 * Tracks the leases of all nodes (Gray and Cheriton, "Leases", SOSP 1989). Many members can hold a lease at once. Each
 * lease is granted by a majority of the voters. Any two majorities overlap, so the majority that grants a new lease
 * knows about all earlier holders. See README.md.
 */
export class Leases implements QuorumLease {
  readonly #holder: LeaseHolder
  readonly #options: PartitionOptions<PeerId>
  readonly #periodMs: number
  readonly #leaseMs: number
  /** How long the other nodes respect this node's lease. */
  readonly #respectMs: number
  #longestMs: number
  /** The latest known lease request of each instance. `endsAt` includes the safety margin. */
  readonly #known = new Map<number, { readonly round: number; readonly endsAt: number }>()
  readonly #pending = new Map<number, Round>()
  /** The latest lease request that a majority has granted. Cleared when the lease expires. */
  #granted: Round | undefined
  #round = 0
  #term = 0
  /**
   * A census is a lease request that also asks the voters to list all lease holders. This field is the lowest request
   * number that counts as a census. Undefined if this node needs no census.
   */
  #censusFrom: number | undefined = 0

  constructor(holder: LeaseHolder, options: PartitionOptions<PeerId>) {
    this.#holder = holder
    this.#options = options
    const periodMs = (this.#periodMs = Math.min(options.periodMs, MAX_LEASE_MS / (LEASE_PERIODS + MARGIN_PERIODS)))
    // A node that pauses for `missingAfterMs` loses its majority, so a longer lease would only delay failovers.
    const maxMs = Math.min(options.missingAfterMs, MAX_LEASE_MS) - MARGIN_PERIODS * periodMs
    const tolerantMs = Math.min((holder.pauseToleranceMs ?? 0) + periodMs, maxMs)
    this.#leaseMs = Math.max(LEASE_PERIODS * periodMs, tolerantMs)
    this.#longestMs = this.#respectMs = this.#leaseMs + MARGIN_PERIODS * periodMs
  }

  /** The length of the longest lease that this node has heard of, with its margin, in milliseconds. */
  get longestMs(): number {
    return this.#longestMs
  }

  /** How often to check whether the lease is due, in milliseconds. */
  get tickMs(): number {
    return (RENEW_PERIODS * this.#periodMs) / 2
  }

  get term(): number {
    if (this.#granted !== undefined && this.#remainingMs(this.#granted) <= 0) this.#end()
    return this.#granted === undefined ? 0 : this.#term
  }

  get knowsAllHolders(): boolean {
    return this.term > 0 && this.#censusFrom === undefined
  }

  /** The milliseconds until the lease expires. Infinite if this node has no lease. */
  get expiresInMs(): number {
    return this.#granted === undefined ? Number.POSITIVE_INFINITY : this.#remainingMs(this.#granted)
  }

  /** Whether it is time to request or renew the lease. */
  get isDue(): boolean {
    return !this.knowsAllHolders || this.expiresInMs <= this.#leaseMs - RENEW_PERIODS * this.#periodMs
  }

  hasRequested(instance: number): boolean {
    return this.#known.has(instance)
  }

  /** Returns whether a request, or a later one of its holder, is recorded. */
  hasRecorded({ instance, round }: LeaseRecord): boolean {
    return round <= (this.#known.get(instance)?.round ?? 0)
  }

  /** Starts a new lease request round, and returns the request to send to the voters. */
  request(): { readonly lease: LeaseRecord; readonly isCensus: boolean } {
    const isCensus = !this.knowsAllHolders
    for (const [number, round] of this.#pending) if (this.#remainingMs(round) <= 0) this.#pending.delete(number)
    const sentAt = this.#holder.elapsed()
    const wallSentAt = this.#holder.wallClock()
    const number = this.#round + 1
    this.#pending.set(number, { number, sentAt, wallSentAt, isCensus, voters: new Set() })
    return { lease: this.#announce(this.#respectMs), isCensus }
  }

  /**
   * Releases the lease. Returns a record to send to the other nodes, so that they do not wait for the lease to expire.
   */
  release(): LeaseRecord {
    this.#end()
    this.#pending.clear()
    return this.#announce(0)
  }

  /**
   * Handles a member's departure. The member might still hold a lease, so this node asks the voters again who holds
   * leases.
   */
  onMemberGone(): void {
    this.#censusFrom = this.#round + 1
  }

  /**
   * Records a grant from a voter. Returns true if this node has just acquired the lease, or has just learned who all
   * the other holders are.
   */
  onGrant(voter: InstanceId, number: number, isMajority: (voters: ReadonlySet<InstanceId>) => boolean): boolean {
    const round = this.#pending.get(number)
    if (round === undefined || this.#remainingMs(round) <= 0 || !isMajority(round.voters.add(voter))) return false
    invariant(number > (this.#granted?.number ?? 0), 'a lease is renewed only by a later request')
    const isNewTerm = this.term === 0
    if (isNewTerm) this.#term++
    this.#granted = round
    for (const older of this.#pending.keys()) if (older <= number) this.#pending.delete(older)
    if (!round.isCensus || number < (this.#censusFrom ?? Number.POSITIVE_INFINITY)) return isNewTerm
    const live = this.#holder.liveInstances()
    for (const [instance, { endsAt }] of this.#known)
      if (endsAt > round.sentAt && instance !== this.#holder.instance && !live.has(instance)) return isNewTerm
    this.#censusFrom = undefined
    return true
  }

  /**
   * Merges received lease records. In strict mode, only the holder of a lease can shorten it. Returns false if a record
   * was dropped for lack of room, or if a record's duration was capped.
   */
  merge(records: readonly LeaseRecord[], isFromHolder = false): boolean {
    const { maxMembers } = this.#options
    const now = this.#holder.elapsed()
    let isComplete = true
    for (const { instance, round, remainingMs } of records) {
      const known = this.#known.get(instance)
      const hasRoom = known !== undefined || this.#known.size < maxMembers
      const isNewer = round > (known?.round ?? 0)
      const endsAt = now + Math.min(remainingMs, MAX_LEASE_MS)
      this.#longestMs = Math.max(this.#longestMs, endsAt - now)
      if (this.#holder.isStrict && known !== undefined && isNewer !== isFromHolder)
        this.#known.set(instance, { round: Math.max(round, known.round), endsAt: Math.max(endsAt, known.endsAt) })
      else if (hasRoom && isNewer) this.#known.set(instance, { round, endsAt })
      isComplete &&= hasRoom && remainingMs <= MAX_LEASE_MS + 1 // for rounding errors
    }
    return isComplete
  }

  /** Returns the known leases, including recently ended ones. */
  records(): LeaseRecord[] {
    const now = this.#holder.elapsed()
    return Array.from(this.#known, ([instance, { round, endsAt }]) => ({ instance, round, remainingMs: endsAt - now }))
  }

  /**
   * Returns the lease holders that became overdue in the last `sinceMs` milliseconds. A holder is overdue once it has
   * missed two renewals in a row.
   */
  overdue(sinceMs: number): number[] {
    const at = this.#holder.elapsed() + this.#respectMs - 2.5 * RENEW_PERIODS * this.#periodMs
    return [...this.#known].flatMap(([instance, { endsAt }]) => (endsAt <= at && endsAt > at - sinceMs ? instance : []))
  }

  /** Forgets the leases that ended long ago. */
  sweep(): void {
    const before = this.#holder.elapsed() - this.#options.missingAfterMs
    for (const [instance, { endsAt }] of this.#known) if (endsAt < before) this.#known.delete(instance)
  }

  /** @param isKept - Whether a timer renews the lease, and reports its expiry. */
  checkInvariants(isKept: boolean): void {
    const isHeld = this.#granted !== undefined
    invariant(isKept || (!isHeld && this.#pending.size === 0), 'a lease that is held or requested has a timer')
    invariant(isHeld || this.#censusFrom !== undefined, 'a census ends with its lease')
    invariant(this.#known.size <= this.#options.maxMembers + 1, 'the table of leases is bounded')
    const latest = this.#holder.elapsed() + this.#longestMs + 1 // for rounding errors
    for (const { endsAt } of this.#known.values())
      invariant(endsAt <= latest, "the wait for a crashed voter's grants outlasts every recorded lease")
  }

  #announce(remainingMs: number): LeaseRecord {
    const { instance } = this.#holder
    this.#known.set(instance, { round: ++this.#round, endsAt: this.#holder.elapsed() + remainingMs })
    return { instance, round: this.#round, remainingMs }
  }

  #end(): void {
    this.#granted = undefined
    this.#censusFrom ??= 0
  }

  #remainingMs({ sentAt, wallSentAt }: Round): number {
    const ageMs = Math.max(this.#holder.elapsed() - sentAt, this.#holder.wallClock() - wallSentAt)
    return this.#leaseMs - ageMs
  }
}
