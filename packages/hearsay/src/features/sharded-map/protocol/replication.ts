import { DecodeError, randomUint48 } from 'hearsay-common'
import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import { invariant } from '../../../core/invariant.ts'
import type { Placement } from '../../../core/placement.ts'
import type { Ballot, ShardOwnership } from '../../../core/ports.ts'
import { Account } from './budget.ts'
import { type Directory, Disk } from './disk.ts'
import { DiskFailover } from './disk-failover.ts'
import { Eviction } from './eviction.ts'
import { History } from './history.ts'
import { Link, type LinkOwner, type Participant, type WriteMode } from './link.ts'
import { type Availability, Primary } from './primary.ts'
import {
  type Answer,
  BATCH_KINDS,
  type BatchHeader,
  type Origin,
  REPLICATION_TAGS,
  type ReplicationBatch,
  type ReplicationEvent,
} from './protocol.ts'
import { type LinkRecord, PHASES, readRecords } from './records.ts'
import { Recovery } from './recovery.ts'
import type { PlainEvent, ReplicaContext, ReplicationOwner } from './replica-context.ts'
import { ReplicaStatus } from './replica-status.ts'
import type { ReplicatedShards } from './replicated-shards.ts'
import { join, type Pieces } from './rope.ts'
import { type Change, MAX_TIME_US, type Stamp } from './change.ts'
import { type Entry, SEGMENTS } from './entry.ts'
import type { ShardCopy } from './shard-copy.ts'
import type { OnCommit, Shard } from './shard.ts'
import { ShardTable } from './shard-table.ts'
import type { StoredCopy } from './stored-copy.ts'
import { removeExpired } from './sweep.ts'
import { afterCleanup } from './tombstones.ts'
import { isSameHost, type Replica, type View, type ViewMember } from './view.ts'
import type { ViewChange } from './view-change.ts'
import { ViewChanger } from './view-changer.ts'
import { advance, type Work } from './work.ts'

const TIMERS = { tick: 0, step: 1, sweep: 2, reads: 3, shrink: 4, disk: 5, groupCommit: 6 } as const
/**
 * The interval between ticks. Writes that are answered before they are replicated are sent at the next tick, so a
 * backup has them within 100 ms.
 */
const TICK_MS = 80
/** The bounds of the time between two sweeps. A pause of the process delays timers, but not the expiry of keys. */
const SWEEP_MS = { min: 1000, max: 60_000 } as const
/** With this many pending writes, a small batch grows for as long as the one before it is on its way. */
const BUSY_WRITES = 8
/** While a map is not nearly full, a read is reported to the key's other holders within this time. */
const READS_MS = 5000
/**
 * A map that a view change has overfilled keeps its entries for `graceMs`, because a missing member often returns after a
 * reboot. It then shrinks in steps.
 */
const SHRINK = { graceMs: 300_000, stepMs: 100 } as const
/**
 * Multiples of the memory budget. In the middle of a handover or a load, a member starts to evict at `shedFrom`, and
 * stops at `shedTo`. Beyond `fatal`, it accepts no entries from other members, because the process would not survive.
 */
const CEILINGS = {
  shedTo: { ofMaxBytes: 2, ofBudget: 1.5 },
  shedFrom: { ofMaxBytes: 3, ofBudget: 1.8 },
  fatal: { ofMaxBytes: 4, ofBudget: 2.4 },
} as const
/** A map is nearly full from this share of its budget, and until it has shrunk below the second. */
const NEARLY_FULL = { from: 0.8, until: 0.75 } as const
/** A member that has kept this node waiting for this many ticks may be unreachable. */
const STALLED_TICKS = 25
/** Another member's clock is ignored if it is more than this far ahead of this node's: a year, in microseconds. */
const MAX_SKEW_US = 365 * 86_400e6

/**
 * Replicates the shards of one map. This is Vertical Paxos (Lamport, Malkhi and Zhou, 2009): writes need all holders of
 * a view, and only a change of the view needs a majority. See README.md.
 */
export class Replication implements ReplicatedShards, ReplicaContext {
  readonly local: ShardTable
  readonly primary: Primary
  readonly account: Account
  readonly eviction: Eviction
  readonly failover: DiskFailover
  readonly timerKey: number
  readonly env: Env<ReplicationBatch, ReplicationEvent>
  readonly ownership: ShardOwnership
  readonly owner: ReplicationOwner
  readonly links: Map<PeerId, Link> = new Map()
  readonly history: History = new History()
  readonly status: Readonly<ReplicaStatus> = new ReplicaStatus()
  readonly recovery: Recovery = new Recovery(this)
  readonly viewChanger: ViewChanger
  self: Replica
  disk: Disk | undefined
  isClosed = false
  #wasNearlyFull = false
  readonly #nextId: () => number
  readonly #linkOwner: LinkOwner
  readonly #timers = new Map<number, TimerId>()
  readonly #maxClockOffsetUs: number
  /**
   * The map's clock minus this member's clock. All members adopt the clock that is furthest ahead. The map's clock gives
   * the versions of the writes.
   */
  #clockOffsetUs: number
  #sweep: Work | undefined
  /** When the timer of the next sweep is due. */
  #sweepAt = 0
  #placement: Placement | undefined
  #resets: number
  /** The memory that was left after the last shedding. It is high if the entries cannot be evicted. */
  #bytesAfterShed = 0
  #mustShed = false
  #isFull = false
  #hadDiskFailed = false
  #isFlushDue = false
  /** During a {@link batch}: its time, and whether the lease holds, once an operation has asked. */
  #batch: { readonly now: number; isInTerm: boolean | undefined } | undefined

  /**
   * @param accounts - Those of the node's open maps.
   * @param nextId - Returns a number that is higher than any that it has returned on this node.
   */
  constructor(
    env: Env<ReplicationBatch, ReplicationEvent>,
    ownership: ShardOwnership,
    owner: ReplicationOwner,
    accounts: Set<Account>,
    nextId: () => number,
  ) {
    const random = (): number => env.random()
    const elapsed = (): number => this.now
    // A write's version is a reading of the map's clock. The clock starts at 4 or more, because an operation's
    // `condition` is either a version or one of the constants 0 to 3.
    const openedAtUs = Math.min(Math.max(4, 1000 * owner.wallClock()), MAX_TIME_US)
    this.env = env
    this.ownership = ownership
    this.#nextId = nextId
    this.timerKey = nextId()
    this.owner = owner
    const { host, backups } = owner
    this.self = { id: randomUint48(random), host, group: '', cluster: 0, machine: 0, backups, hasDisk: false }
    this.#resets = ownership.resets
    this.#clockOffsetUs = openedAtUs - 1000 * elapsed()
    this.#maxClockOffsetUs = this.#clockOffsetUs + MAX_SKEW_US
    // Any first view number is safe. The time in seconds is used so that a restarted cluster has higher view numbers
    // than a member that is left over from before the restart.
    this.viewChanger = new ViewChanger(this, Math.floor(openedAtUs / 1e6), {
      load: () => this.#load(),
      onSettled: () => this.#onSettled(),
    })
    this.local = new ShardTable(elapsed, () => this.#scheduleSweep())
    this.primary = new Primary(this.local, {
      name: ownership.self.name,
      isOrdered: () => this.isOrdered,
      random,
      time: () => this.time,
      onDiverged: (member) => env.emit({ type: 'diverged', ring: ownership.ring, member }),
      onProgress: () => this.emit('progress'),
    })
    this.account = new Account(accounts, this.local, owner, (growth) => this.eviction.onPressure(growth))
    this.eviction = new Eviction(this.local, {
      account: this.account,
      elapsed,
      open: (id) => this.open(id),
      remove: (shard, keys) => this.remove(shard, keys),
      holdersOf: (id) => this.#linksTo(this.view?.holdersOf(id) ?? []),
      ownerOf: (id) => [...this.links.values()].find(({ name }) => name === ownership.placement.owner(id)?.name),
      onEvicted: (segment) => {
        if (segment === SEGMENTS.sessions) this.emit('evicted-session')
        if (segment === SEGMENTS.counts) this.emit('evicted-count')
      },
    })
    this.failover = new DiskFailover({
      canFailOver: () => this.canFailOver(),
      hasOtherOwners: () => ownership.members.some(({ candidate: member }) => member.weight > 0),
      hasOtherDisks: () =>
        [...this.links.values()].some(
          (link) => !link.hasDiskFailed && this.#storesElsewhere(link.participant?.replica),
        ),
      now: () => env.now(),
    })
    this.#linkOwner = {
      elapsed,
      wake: () => this.wake(),
      isBusy: () => this.primary.pending.writes >= BUSY_WRITES && this.change.phase === 'settled',
      wakeLater: () => {
        this.#setTimer(TIMERS.tick, TICK_MS)
        return this.change.phase === 'settled'
      },
      send: (to, header, records) => this.#send(to, header, records),
      // An aborted write counts as final once the view change has passed `reading`. Writes are aborted only in a view
      // change, and by that phase every backup knows that its copy may contain aborted writes.
      isFinal: ({ state }) =>
        state === 'committed' || (state === 'aborted' && PHASES.indexOf(this.change.phase) > PHASES.indexOf('reading')),
    }
    ownership.onChange = () => this.#onOwnershipChange()
    this.#onOwnershipChange()
  }

  get change(): Readonly<ViewChange> {
    return this.viewChanger.change
  }

  get awaited(): readonly ViewMember[] {
    return this.recovery.awaited
  }

  get pending(): Primary['pending'] {
    return this.primary.pending
  }

  get view(): View | undefined {
    return this.primary.view
  }

  /** The current view change, once this node has taken over each of its shards that has a reachable copy. */
  get restoredIn(): Ballot | undefined {
    return this.change.isRestored || this.change.isBlocked ? this.change : undefined
  }

  get isAlone(): boolean {
    return this.links.size === 0
  }

  /**
   * Whether the latest view change has finished, so that every shard is on all of its holders. Also true if this node
   * has a weight of 0 and no copies to hand over.
   */
  get isSettled(): boolean {
    return this.change.phase === 'settled' || (!this.status.isHolder && this.ownership.self.weight === 0)
  }

  /** Whether this node serves a read-only view whose members are all on this host, and so lacks no handover. */
  get servesOwnDisk(): boolean {
    const { isReadOnly, isRestored, participants } = this.change
    return isReadOnly && isRestored && participants.every(({ replica }) => isSameHost(replica, this.self))
  }

  /** Whether this node has served before, and is now in a view change that can finish without a further member. */
  get isMovingKeys(): boolean {
    const needsDisk = this.isWaitingForDisks || this.hasDiskFailed || this.change.isReadOnly
    const canFinish = this.ownership.placement.candidates.length > 0 && !needsDisk
    return this.status.settled !== undefined && this.change.phase !== 'settled' && canFinish
  }

  /** The names of the members on other hosts whose disks have failed. */
  get sickMembers(): string[] {
    const isSick = (link: Link): boolean => link.hasDiskFailed && this.#storesElsewhere(link.participant?.replica)
    return [...this.links.values()].filter(isSick).map(({ name }) => name)
  }

  /** Whether the entries that a user would miss fill most of the budget. */
  get isNearlyFull(): boolean {
    const { account } = this
    const share = this.#wasNearlyFull ? NEARLY_FULL.until : NEARLY_FULL.from
    return !account.fits(0, share) && account.usedBytes >= share * account.maxBytes
  }

  get hasUnavailable(): boolean {
    return this.recovery.hasUnavailable
  }

  get isOverdue(): boolean {
    return this.recovery.isOverdue
  }

  get isOrdered(): boolean {
    return this.viewChanger.isOrdered
  }

  get hasDiskFailed(): boolean {
    return this.disk?.hasFailed === true
  }

  get isWaitingForDisks(): boolean {
    return this.recovery.isWaitingForDisks
  }

  get now(): number {
    return this.#batch?.now ?? this.owner.elapsed()
  }

  get isInBatch(): boolean {
    return this.#batch !== undefined
  }

  get time(): number {
    return Math.floor(1000 * this.now + this.#clockOffsetUs)
  }

  batch<T>(action: () => T): T {
    const isNested = this.isInBatch
    this.#batch = { now: this.owner.elapsed(), isInTerm: undefined } // even if it is nested, so that no time runs backward
    try {
      return action()
    } finally {
      if (!isNested) this.#batch = undefined
    }
  }

  #isInTerm(): boolean {
    const batch = this.#batch
    return batch === undefined ? this.ownership.isInTerm : (batch.isInTerm ??= this.ownership.isInTerm)
  }

  availabilityOf(id: number): Availability {
    if (!this.ownership.isOwner(id) || !this.ownership.serves(id, this.#isInTerm())) return 'foreign'
    return this.change.isBlocked ? 'unavailable' : this.primary.availabilityOf(id)
  }

  canFailOver(sick: Replica = this.self): boolean {
    const { self, members } = this.ownership
    if (self.weight > 0 && !this.hasDiskFailed && this.#storesElsewhere(this.self, sick)) return true
    return members.some(({ peer, candidate: { weight } }) => {
      const link = this.links.get(peer)
      return weight > 0 && link?.hasDiskFailed === false && this.#storesElsewhere(link.participant?.replica, sick)
    })
  }

  #storesElsewhere(replica: Replica | undefined, sick: Replica = this.self): boolean {
    return replica?.hasDisk === true && !isSameHost(replica, sick)
  }

  failedDiskOf({ backups }: Shard): string | undefined {
    if (this.hasDiskFailed && !this.canFailOver()) return this.ownership.self.name
    for (const link of this.primary.isReadOnly ? [...this.links.values()] : backups) {
      const isStuck =
        link.hasDiskFailed && !this.primary.isExcused(link) && !this.canFailOver(link.participant?.replica)
      if (isStuck) return link.name
    }
    return undefined
  }

  hasRunWithout(member: string): boolean {
    return this.owner.register === undefined && this.viewChanger.hasRunWithout(member)
  }

  hasMergedWith(member: string, id: number): boolean {
    const progress = this.viewChanger.progressWith(member)
    return progress === 'settled' || (progress === 'collected' && this.#prepare(id))
  }

  read(id: number, key: string, allowsPending: boolean): Entry | undefined | false {
    const isOwner = this.#prepare(id)
    if (!isOwner && !this.isReadable(id, allowsPending)) return false
    const shard = this.local.get(id)
    if (allowsPending || shard === undefined) return shard?.get(key)
    const mayBeAnswered = shard.relayed > 0 && shard.lastWrite(key) !== undefined
    return mayBeAnswered || (isOwner && this.#isUnconfirmed(shard)) ? false : shard.acknowledged(key)
  }

  readShard(id: number): Shard | undefined | false {
    if (!this.#prepare(id)) return false
    const shard = this.local.get(id)
    return shard !== undefined && this.#isUnconfirmed(shard) ? false : shard
  }

  /**
   * After a takeover, reads wait until all holders have stored the copy. They do not wait if a holder's disk has failed
   * and no other host can take over, because that would block them until the disk is repaired.
   */
  #isUnconfirmed(shard: Shard): boolean {
    return !shard.isCommitted && this.failedDiskOf(shard) === undefined
  }

  onRead(id: number, key: string): void {
    if (this.local.get(id)?.get(key)?.tracksReads !== true) return
    const isFirst = this.#markUsed({ type: 'used', shard: id, key })
    if (this.isAlone) return
    this.eviction.onRead(id, key, isFirst)
    if (this.eviction.isUrgent) this.#setTimer(TIMERS.tick, TICK_MS)
    else this.#setTimer(TIMERS.reads, READS_MS)
  }

  open(id: number): Shard | undefined {
    return this.#prepare(id) ? this.primary.open(id) : undefined
  }

  nextStamp(shard: Shard): Stamp {
    return this.primary.nextStamp(shard)
  }

  mayRelay({ backups, isCommitted }: Shard, caller: PeerId): boolean {
    const backup = backups[0]
    if (backup === undefined || backups.length > 1 || this.disk !== undefined || !isCommitted) return false
    const isSteady = this.change.phase === 'settled' && this.status.state === 'normal' && this.links.has(caller)
    return isSteady && backup.participant?.replica.hasDisk === false && backup.suitsRelay
  }

  write(shard: Shard, change: Change, onCommit?: OnCommit, mode?: WriteMode, origin?: Origin): void {
    const mayHaveRival = shard.latest.version === 0 && !this.isOrdered
    const startsAfter = mayHaveRival ? this.recovery.givenUpView : 0
    this.primary.write(shard, startsAfter > 0 ? { ...change, startsAfter } : change, onCommit, mode, origin)
    if (this.local.growth > 0) this.#onGrowth() // without backups or a disk, no flush follows
  }

  remove(shard: Shard, keys: readonly string[], mode?: WriteMode): void {
    const { view, writer, version } = this.nextStamp(shard)
    const { now } = this
    const entries = keys.map((key) => ({ key, entry: afterCleanup(shard.get(key), version, now) }))
    this.write(shard, { view, writer, version, kind: 'cleanup', entries }, undefined, mode)
  }

  #onGrowth(): void {
    const { isNearlyFull } = this
    if (isNearlyFull && !this.#wasNearlyFull) this.emit('nearly-full')
    this.#wasNearlyFull = isNearlyFull
    this.eviction.makeRoom()
  }

  /**
   * Returns whether this node serves a shard as its owner. If the shard is still waiting for its takeover, starts that
   * now, ahead of the other shards.
   */
  #prepare(id: number): boolean {
    const availability = this.availabilityOf(id)
    if (availability !== 'collected') return availability === 'serving'
    this.primary.prepare(id)
    return this.primary.availabilityOf(id) === 'serving'
  }

  /**
   * Returns whether this node may serve reads of a shard as a backup. Its copy must have all committed writes, and by
   * default no others (Terrace and Freedman, "Object Storage on CRAQ", 2009).
   *
   * A backup keeps serving during a view change, which a slow member can delay. That is safe as long as no write can
   * commit without this node's acknowledgment. The backup therefore stops serving in two cases: it may have been
   * declared failed, or it has agreed to a new view in which it no longer holds the shard.
   * @param allowsPending - Whether the backup may also have writes that have not committed yet.
   */
  isReadable(id: number, allowsPending: boolean): boolean {
    const { state, settled, activeViews: views } = this.status
    if (settled === undefined) return false
    for (const view of views) if (!view.isHolder(id, this.self.id)) return false
    if (!this.#isInTerm()) return false
    const { outages, participants } = settled
    const shard = this.local.get(id)
    const owner = views[0]?.holdersOf(id)[0]?.instance
    const link = linkTo(participants, owner) // none if this node was the owner
    const isClean = state === 'normal' && (link === undefined || link.committed >= (shard?.changedIn ?? 0))
    return (allowsPending || isClean) && outages?.isAwaited(id, shard?.copy) === false
  }

  #markUsed(record: Extract<LinkRecord, { readonly type: 'used' }>): boolean {
    const shard = this.local.get(record.shard)
    const isFirst = shard !== undefined && this.local.markUsed(shard, record.key)
    if (isFirst) this.disk?.onChange(record.shard, true, record)
    return isFirst
  }

  #linksTo(members: readonly ViewMember[]): Link[] {
    return [...this.links.values()].filter((link) => members.some(({ instance }) => instance === link.instance))
  }

  /**
   * Stops serving, as an owner and as a backup, because the other members may have changed the view without this node.
   */
  #resign(): void {
    this.status.onResigned()
    this.primary.resign()
  }

  #onOwnershipChange(): void {
    if (this.isClosed) return
    const { placement, resets, members } = this.ownership
    const digest = this.ownership.digest(this.owner.instance)
    this.wake()
    // At once, so that the last owner hears of this successor before it concludes that it has none.
    if (this.disk !== undefined && this.failover.onMembers(this.disk)) this.emit('failover')
    if (resets !== this.#resets) {
      this.status.onPaused()
      this.primary.resign()
    }
    this.#resets = resets
    this.#followQuorum()
    // After a takeover, no write may be in a view that comes before those of the other side.
    const isSuperseded = this.change.number <= (this.owner.register?.floor ?? -1)
    if (isSuperseded) this.#resign()
    if (placement !== this.#placement) this.primary.onPlacement(placement)
    else if (!isSuperseded && digest === this.change.digest && members.length === this.links.size) return
    this.#placement = placement
    if (this.#timers.has(TIMERS.sweep)) this.local.expireAt(0) // this node may now own keys that are about to expire
    const instances = new Set(members.map(({ instance }) => instance))
    for (const link of this.links.values()) {
      // A blocked link starts again, because the new view may need less memory.
      if (!instances.has(link.instance) || link.isBlocked) this.#closeLink(link)
    }
    for (const { peer, instance, candidate: member } of members)
      if (!this.links.has(peer)) this.#openLink({ peer, instance, name: member.name })
    this.viewChanger.restart(0, digest)
  }

  /** Adopts the cluster of the voters. If this node has moved to another, its copies are lost, unless they are on a disk. */
  #followQuorum(): void {
    const { register, instance } = this.owner
    const { cluster, hasDisk } = this.self
    if (register === undefined) return
    this.self = { ...this.self, cluster: register.cluster, machine: hasDisk ? register.machine : instance }
    if (cluster === 0 || cluster === register.cluster || (hasDisk && register.hasDisk)) return
    if (this.local.keys > 0)
      this.env.emit({ type: 'loss', ring: this.ownership.ring, members: [this.ownership.self.name] })
    this.#resign()
    for (const shard of this.local) this.drop(shard)
    this.history.clear()
    this.recovery.losses.clear()
  }

  drop(shard: Shard): void {
    this.primary.demote(shard)
    this.local.drop(shard)
    this.disk?.onChange(shard.id)
  }

  /**
   * Gives this member its storage: from now on, it writes its shards to the on-disk `copy`. Call it while the member's
   * weight is still 0, so that the member owns no shard before it can store one.
   */
  attach(copy: StoredCopy, directory: Directory): void {
    const clocks = { wallClock: () => this.owner.wallClock(), time: () => this.time }
    const wakeAfter = (delayMs: number): void => this.#setTimer(TIMERS.disk, delayMs)
    const wakeShortly = (delayMs: number): void => this.#setTimer(TIMERS.groupCommit, Math.ceil(delayMs))
    const owner = {
      ...this.#linkOwner,
      ...clocks,
      wakeAfter,
      wakeShortly,
      id: this.self.id,
      readOlder: this.owner.readOlder,
    }
    this.disk = this.primary.disk = new Disk(copy, directory, this.local, owner)
    this.self = { ...this.self, group: directory.group(), hasDisk: true }
    this.#followQuorum()
    this.#learn(copy)
  }

  /**
   * Takes over the on-disk copy of a process that has ended. A new view change then merges that copy's data, as if this
   * member were returning from a partition.
   */
  adopt(copy: StoredCopy): void {
    this.disk?.adopt(copy)
    if (this.status.isHolder) for (const link of [...this.links.values()]) this.#replaceLink(link)
    this.#resign()
    this.#learn(copy)
  }

  /** Call it when the disk could not store a batch. The disk counts as failed until a retry has stored that batch. */
  onDiskFailure(): void {
    ;(this.disk as Disk).hasFailed = true
    this.wake()
  }

  /**
   * Continues from a copy on the disk: adopts its clock, and merges its history of views (numbered member lists). Then
   * starts a view change whose number is higher than that of every stored view.
   */
  #learn({ history, clockOffsetUs }: StoredCopy): void {
    this.adoptTime(1000 * this.owner.wallClock() + clockOffsetUs)
    this.history.merge(history, this.self.cluster)
    this.viewChanger.restartAfter(history.latest)
  }

  /** Merges a stored copy into the table. Returns whether that has changed anything. */
  #restore(id: number, copy: ShardCopy): boolean {
    const own = this.local.get(id)
    if (own === undefined ? copy.version === 0 : !this.primary.lacks(own, copy)) return false
    const shard = this.local.open(id)
    if (!this.isOrdered) copy.view = 0
    this.status.onLoaded()
    this.adoptTime(copy.version)
    this.local.replace(shard, this.primary.merge(shard, copy, this.ownership.self.name))
    shard.receivedIn = this.change.number
    this.primary.demote(shard)
    return true
  }

  /** Records that a missing member, whose copies the map was waiting for, will not return. */
  onExited(id: number): void {
    this.recovery.onExited(id)
  }

  onBatch(peer: PeerId, batch: ReplicationBatch): void {
    this.batch(() => this.#onBatch(peer, batch))
  }

  #onBatch(peer: PeerId, { header, records: bytes, time, isFull, hasDiskFailed }: ReplicationBatch): void {
    let link = this.links.get(peer)
    if (link === undefined || header.from < link.remoteId) return
    if (link.remoteId === 0 && header.to !== 0 && header.to !== link.id) return link.notify()
    // If the sender's end of the link has a new, higher id, the sender has declared this node failed. Start over with a
    // new link, because another member may have served this node's shards meanwhile.
    if (link.remoteId !== 0 && header.from > link.remoteId) link = this.#replaceLink(link, link.id)
    const { now } = this
    const isNext = link.isNext(header)
    let records: LinkRecord[]
    try {
      const clock = { now, maxVersion: MAX_TIME_US + this.time, maxView: this.change.number, ownsInput: true }
      records = isNext ? readRecords(join(bytes), clock) : []
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      return this.emit('rejected')
    }
    if (isNext) link.isBlocked = this.#isOverfull() && records.some(addsEntries)
    if (isNext && link.isBlocked) return this.emit('overfull')
    this.adoptTime(time)
    link.remoteId = header.from
    link.isFull = isFull
    link.hasDiskFailed = hasDiskFailed
    link.onHeader(header)
    if (header.kind !== BATCH_KINDS.lazy || link.backlog > 0 || this.change.phase !== 'settled') this.wake()
    // If a record contradicts this node's state, the link is replaced. The batch then stays unacknowledged, and both
    // members compare their copies again.
    const isLazy = header.kind === BATCH_KINDS.lazy
    for (const record of records) if (!this.#onRecord(link, record, isLazy)) return void this.#replaceLink(link)
    const hasWrites = records.some(isChange)
    if (hasWrites) this.#answerRelayed(records)
    if (hasWrites && this.disk !== undefined) this.disk.afterStored(link.acknowledge.bind(link, header, true), isLazy)
    else if (isNext) link.acknowledge(header, hasWrites)
    if (hasWrites && this.hasDiskFailed) link.notify() // the owner may wait only for the receipt
    if (!this.#mustShed && this.#isNearlyFatal()) this.#startShedding()
  }

  /** Answers the callers of the relayed writes among some records, which are now on both of their holders. */
  #answerRelayed(records: readonly LinkRecord[]): void {
    const answers: Answer[] = []
    let link: Link | undefined
    for (const record of records) {
      if (record.type !== 'change' || record.origin === undefined || record.change.result === undefined) continue
      const { caller, requestId } = record.origin
      const isOwn = caller === this.owner.instance
      if (!isOwn && link?.instance !== caller) link = linkTo(this.change.participants, caller)
      if (isOwn || link !== undefined)
        answers.push({
          caller,
          requestId,
          peer: isOwn ? undefined : link?.peer,
          response: record.change.result.response,
        })
    }
    if (answers.length > 0) this.env.emit({ type: 'answers', ring: this.ownership.ring, answers })
  }

  onTimer(kind: number): void {
    this.#timers.delete(kind)
    if (kind === TIMERS.tick) this.#tick()
    if (kind === TIMERS.reads || this.eviction.isUrgent) this.eviction.sendReads()
    if (kind === TIMERS.sweep) this.#advanceSweep()
    if (kind === TIMERS.shrink) this.#shrink()
    this.flush()
  }

  /** Continues the view change, and sends all that is waiting. Call it after a `send-due` event. */
  flush(): void {
    if (this.isClosed) return
    const { viewChanger } = this
    const { work } = viewChanger
    this.#isFlushDue = true
    for (const link of this.links.values()) if (link.wanted.size > 0) this.#sendWanted(link) // first, because a request may wait for those
    if (work !== undefined && !this.#timers.has(TIMERS.step))
      if (advance(work, () => work === viewChanger.work) || work !== viewChanger.work) this.#setTimer(TIMERS.step, 0)
    if (this.local.growth > 0) this.#onGrowth()
    this.disk?.flush()
    const wasFull = this.#isFull
    const hadDiskFailed = this.#hadDiskFailed
    this.#hadDiskFailed = this.hasDiskFailed
    // The owners that are waiting for this node's disk must learn in a new view change that they need not.
    if (this.hasDiskFailed && !hadDiskFailed && this.status.isHolder && this.ownership.self.weight === 0)
      this.viewChanger.restart()
    let isActive = this.change.phase !== 'settled' || this.awaited.length > 0
    isActive ||= this.failover.isActive || this.failover.isHung || this.disk?.isWriting === true
    this.#isFull = this.account.exceeds('kept')
    for (const link of this.links.values()) {
      if (wasFull !== this.#isFull || hadDiskFailed !== this.#hadDiskFailed) link.notify()
      link.flush()
      isActive ||= link.isActive
    }
    if (isActive) this.#setTimer(TIMERS.tick, TICK_MS)
    this.#isFlushDue = false
  }

  close(): void {
    this.eviction.sendReads()
    for (const link of this.links.values()) {
      link.onTick() // for the lazy writes
      link.flush()
      link.close()
    }
    this.isClosed = true
    this.account.close()
    this.links.clear()
    this.#resign()
    this.disk?.close()
    for (const timer of this.#timers.values()) this.env.clearTimer(timer)
  }

  checkInvariants(): void {
    invariant(this.#placement === this.ownership.placement, 'the backups follow the current owners')
    const isActive = this.change.phase !== 'settled' || [...this.links.values()].some((link) => link.isActive)
    invariant(!isActive || this.#isFlushDue || this.#timers.has(TIMERS.tick), 'a wait for a member has a timer')
    this.status.checkInvariants(({ id, instance }) => id === this.self.id && instance === this.owner.instance)
    this.history.checkInvariants()
    this.primary.checkInvariants()
    this.local.checkInvariants(this.#timers.has(TIMERS.sweep))
  }

  *#load(): Work {
    for (const cost of this.disk?.load(this.history, (id, copy) => this.#restore(id, copy)) ?? []) {
      yield* this.#shed()
      yield cost
    }
    yield* this.#shed()
  }

  #onSettled(): void {
    this.#bytesAfterShed = 0
    this.#onGrowth()
    this.#clearTimer(TIMERS.shrink)
    if (!this.account.fits()) this.#setTimer(TIMERS.shrink, SHRINK.graceMs)
  }

  /** Evicts a little, unless the evictions could not commit. The next view change then tries again. */
  #shrink(): void {
    if (this.change.phase !== 'settled' || (this.hasDiskFailed && this.status.isHolder)) return
    const isStuck = [...this.links.values()].some((link) => link.hasDiskFailed && !this.primary.isExcused(link))
    if (!isStuck && this.eviction.shrink()) this.#setTimer(TIMERS.shrink, SHRINK.stepMs)
  }

  /** Whether this node must evict at once. */
  #isNearlyFatal(): boolean {
    if (this.account.fits()) return false
    const ceiling = this.account.ceiling(CEILINGS.shedFrom)
    return this.local.bytes > Math.max(ceiling, this.#bytesAfterShed + ceiling / 6)
  }

  /** Whether this node must refuse further entries. Copies that it is about to drop do not count, within a bound. */
  #isOverfull(): boolean {
    const { account } = this
    if (account.fits(account.totalBytes - this.local.bytes)) return false
    const ceiling = account.ceiling(CEILINGS.fatal)
    return account.totalBytes - Math.min(this.viewChanger.spareBytes, ceiling / 4) > ceiling
  }

  /** Interrupts a handover that does not fit. The next view change first makes room, and then continues it. */
  #startShedding(): void {
    this.#mustShed = true
    for (const link of [...this.links.values()]) this.#replaceLink(link)
  }

  /** Evicts without asking the other holders, whose replies may be queued behind the copies that do not fit. */
  *#shed(): Work {
    if (!(this.#mustShed ||= this.#isNearlyFatal())) return
    yield* this.eviction.shed(this.account.ceiling(CEILINGS.shedTo), (shard, key) => this.primary.discard(shard, key))
    this.#bytesAfterShed = this.local.bytes
    this.#mustShed = false
  }

  /** Handles a record from another member. Returns false if the record contradicts this node's state. */
  #onRecord(link: Link, record: LinkRecord, isLazy: boolean): boolean {
    const { participant } = link
    if (record.type === 'proposal') {
      link.participant = { ...record, link, offers: new Map(), done: 'proposing', hasSearched: false }
      this.viewChanger.followProposals()
    } else if (record.type === 'used') this.#markUsed(record)
    else if (record.type === 'evict') this.eviction.onRequest(link, record)
    else if (participant === undefined) return false
    else if (record.type === 'done') participant.done = record.phase
    else if (record.type === 'searched') participant.hasSearched = true
    else if (record.type === 'offer') participant.offers.set(record.shard, record.offer)
    else if (record.type === 'slot') this.local.learnSlot(record)
    else if (record.type === 'fetch') link.wanted.add(record.shard)
    else if (record.type === 'fetched') this.primary.onFetched(link, record.shard, record.copy)
    else return this.#store(link, record, isLazy)
    return true
  }

  /**
   * Applies a record from a shard's owner to this node's backup copy. The backup copy cannot be newer than the owner's
   * copy, so no check is needed. The owner has either seen the backup copy during the view change, or has supplied it.
   */
  #store(link: Link, record: Extract<LinkRecord, { readonly shard: number }>, isLazy: boolean): boolean {
    const { local, primary } = this
    if (primary.availabilityOf(record.shard) !== 'foreign' || !this.status.mayWrite(link.instance, record.shard))
      return false
    const shard = local.open(record.shard)
    if (shard.state !== 'backup') primary.demote(shard)
    if (record.type === 'change' && !shard.copy.isAt(record.base)) return false
    const isCommitted = record.type === 'change' && record.origin !== undefined
    if (!isCommitted) shard.changedIn = link.received
    if (record.type !== 'change') this.disk?.onChange(shard.id, isLazy)
    else this.disk?.onWrite(record, isLazy)
    if (record.type === 'change') local.apply(shard, record.change)
    else if (record.type === 'copy') local.replace(shard, record.copy)
    else local.drop(shard)
    return true
  }

  #sendWanted(link: Link): void {
    for (const shard of link.wanted) {
      if (!link.hasRoom) break
      const copy = this.local.get(shard)?.copy
      link.wanted.delete(shard)
      if (copy !== undefined) link.send({ type: 'fetched', shard, copy })
    }
  }

  #openLink(member: Pick<Link, 'peer' | 'name' | 'instance'>, id: number = this.#nextId()): Link {
    const link = new Link(this.#linkOwner, id, member)
    this.links.set(link.peer, link)
    return link
  }

  #closeLink(link: Link): void {
    link.close()
    this.links.delete(link.peer)
    this.viewChanger.onLinkClosed(link)
  }

  #replaceLink(old: Link, id?: number): Link {
    this.#closeLink(old)
    const link = this.#openLink(old, id)
    this.#resign()
    this.viewChanger.restart()
    return link
  }

  #send(to: PeerId, header: BatchHeader, records: Pieces): void {
    const { ring } = this.ownership
    const { time, hasDiskFailed } = this
    const batch = { tag: REPLICATION_TAGS.batch, ring, header, time, isFull: this.#isFull, hasDiskFailed, records }
    this.env.send(to, batch, 'connection')
  }

  #tick(): void {
    this.viewChanger.onTick()
    for (const link of this.links.values()) {
      const stalledTicks = link.onTick()
      if (stalledTicks > 0 && stalledTicks % STALLED_TICKS === 0) this.ownership.checkConnection(link.peer)
    }
    this.disk?.onTick()
    if (this.disk !== undefined && this.failover.onTick(this.disk)) this.emit('failover')
    this.recovery.onTick()
  }

  #advanceSweep(): void {
    const isRunning = advance((this.#sweep ??= removeExpired(this)), () => true)
    if (isRunning) return this.#setTimer(TIMERS.sweep, 0)
    this.#sweep = undefined
    this.#scheduleSweep()
  }

  #scheduleSweep(): void {
    const { nextExpiry } = this.local
    if (this.#sweep !== undefined || nextExpiry === Number.POSITIVE_INFINITY) return
    const now = this.owner.elapsed()
    const delayMs = Math.min(Math.max(SWEEP_MS.min, Math.ceil(nextExpiry - now)), SWEEP_MS.max)
    if (this.#timers.has(TIMERS.sweep) && this.#sweepAt <= now + delayMs) return
    this.#sweepAt = now + delayMs
    this.#clearTimer(TIMERS.sweep)
    this.#setTimer(TIMERS.sweep, delayMs)
  }

  adoptTime(time: number): void {
    if (time - 1000 * this.now <= this.#maxClockOffsetUs) this.#clockOffsetUs += Math.max(0, time - this.time)
  }

  wake(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    this.emit('send-due')
  }

  #setTimer(kind: number, delayMs: number): void {
    if (!this.#timers.has(kind)) this.#timers.set(kind, this.env.setTimer(delayMs, kind, this.timerKey))
  }

  #clearTimer(kind: number): void {
    const timer = this.#timers.get(kind)
    if (timer !== undefined) this.env.clearTimer(timer)
    this.#timers.delete(kind)
  }

  emit(type: PlainEvent): void {
    this.env.emit({ type, ring: this.ownership.ring })
  }
}

function addsEntries(record: LinkRecord): boolean {
  return 'copy' in record || (record.type === 'change' && record.change.entries.some(({ entry }) => entry))
}

function isChange({ type }: LinkRecord): boolean {
  return type === 'change'
}

function linkTo(participants: readonly Participant[], instance: number | undefined): Link | undefined {
  for (const { link } of participants) if (link.instance === instance) return link
  return undefined
}
