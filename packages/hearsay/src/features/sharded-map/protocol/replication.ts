import { DecodeError, randomUint48 } from 'hearsay-common'
import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import { invariant } from '../../../core/invariant.ts'
import { candidate, type Placement } from '../../../core/placement.ts'
import type { Ballot, ShardOwnership, ViewRecord, ViewRegister } from '../../../core/ports.ts'
import { type Directory, Disk, type StoredCopy } from './disk.ts'
import { DiskFailover } from './disk-failover.ts'
import { Eviction, type EvictionOwner } from './eviction.ts'
import { awaitedIn, History, type Outages } from './history.ts'
import { Link, type LinkOwner, type Participant, type WriteMode } from './link.ts'
import { type Availability, Primary, type PrimaryOwner } from './primary.ts'
import {
  BATCH_KINDS,
  type BatchHeader,
  REPLICATION_TAGS,
  type ReplicationBatch,
  type ReplicationEvent,
} from './protocol.ts'
import { type LinkRecord, PHASES, type Phase, readRecords } from './records.ts'
import type { ReplicatedShards } from './replicated-shards.ts'
import { type Change, Entry, isMark, MAX_TIME_US, type ShardCopy, type Stamp, USES, withIndex } from './shard-copy.ts'
import { type OnCommit, type Shard, ShardTable } from './shard-table.ts'
import { isSameHost, type Replica, View, type ViewMember } from './view.ts'
import { advance, TUNING, until, type Work } from './work.ts'

/** How long a tombstone is kept. It is also how long deletions keep leaving tombstones after a member has failed. */
export const TOMBSTONE_MS = 3_600_000
/**
 * Without `requireQuorum`, a shard that has no reachable copy waits until its holders have been silent for this long.
 * Most outages are shorter, and an empty shard would log users out and let clients overwrite their keys.
 */
export const SILENCE_MS = 30_000
const TIMERS = { tick: 0, step: 1, sweep: 2, reads: 3, shrink: 4 } as const
const MINUTE_MS = 60_000
/**
 * The interval between ticks. Writes that are answered before they are replicated are sent at the next tick, so a
 * backup has them within 100 ms.
 */
const TICK_MS = 80
const SWEEP_MS = 1000
/** While a map is not nearly full, a read is reported to the key's other holders within this time. */
const READS_MS = 5000
/**
 * A map that a view change has overfilled keeps its entries for `graceMs`, because a missing member often returns after a
 * reboot. It then shrinks in steps.
 */
const SHRINK = { graceMs: 300_000, stepMs: 100 } as const
/** The shares of `fatalBytes` at which a member starts and stops to evict in the middle of a handover or a load. */
const SHED = { from: 3 / 4, to: 1 / 2 } as const
/** The approximate memory of a tombstone, in bytes. */
const TOMBSTONE_BYTES = 256
/** A member that has kept this node waiting for this many ticks may be unreachable. */
const STALLED_TICKS = 25
/** The ticks between two searches of the data directory: while a view change waits, while a shard does, and afterward. */
const SEARCH_TICKS = { waiting: 2, unavailable: 10, later: 60 } as const
/** How far other members can raise the view number per tick. Without a limit, one message could use up all numbers. */
const MAX_NUMBER_STEP = 0x4000_0000
/** Another member's clock is ignored if it is more than this far ahead of this node's: a year, in microseconds. */
const MAX_SKEW_US = 365 * 86_400e6

/** The services that {@link Replication} needs from its plugin. */
export interface ReplicationOwner
  extends Omit<Replica, 'id' | 'group' | 'hasDisk'>,
    Pick<PrimaryOwner, 'resolve'>,
    Pick<EvictionOwner, 'maxBytes' | 'favorsUsed'> {
  readonly instance: number
  /** The memory beyond which this node accepts nothing from other members, because the process would not survive it. */
  fatalBytes(): number
  wallClock(): number
  /** Set with `requireQuorum`. */
  readonly register: ViewRegister | undefined
  /** Returns a monotonic time in milliseconds that keeps advancing while the process is paused. */
  elapsed(): number
  hasQuorum(): boolean
  /** Returns for how long this node has suspected a member that has not answered since, in milliseconds. */
  silentMs(instance: number): number
  /** Returns whether a member of the cluster has gone silent less than {@link SILENCE_MS} ago, and may return. */
  hasSilentMembers(): boolean
  /** Returns how long this node has waited for its seeds, in milliseconds. */
  seedWaitMs(): number
  /** Returns the number of live members of the cluster, whether or not they have the map open. */
  liveCount(): number
  /** How long a view change waits for a member that may be about to open its disk, in milliseconds. */
  readonly graceMs: number
}

/** One attempt to move the map to a new view. Any change of the members abandons it, and starts the next. */
export class ViewChange implements Ballot {
  readonly number: number
  readonly digest: number
  phase: Phase = 'proposing'
  participants: readonly Participant[] = []
  /**
   * The ids that count as present: those of the members, of the stored copies that the members have open, and of the
   * earlier processes that wrote those copies.
   */
  present: ReadonlySet<number> = new Set()
  outages: Outages | undefined
  /** Whether every member of the last view that the voters recorded is missing. All shards are then unavailable. */
  isBlocked = false
  /** Whether this node has taken all of its shards over. */
  isRestored = false

  constructor(number: number, digest: number) {
    this.number = number
    this.digest = digest
  }

  /** Reports this node's part of the phase as done, and enters the next phase when all members have done so. */
  *finishPhase(): Work {
    const { phase, participants } = this
    const index = PHASES.indexOf(phase)
    if (index > 0) for (const { link } of participants) link.send({ type: 'done', phase })
    yield* until(() => participants.every(({ done }) => PHASES.indexOf(done) >= index))
    this.phase = PHASES[index + 1] as Phase
  }
}

/**
 * Replicates the shards of one map. This is Vertical Paxos (Lamport, Malkhi and Zhou, 2009): writes need all holders of
 * a view, and only a change of the view needs a majority. See README.md.
 */
export class Replication implements ReplicatedShards {
  readonly local: ShardTable
  readonly primary: Primary
  readonly eviction: Eviction
  readonly failover: DiskFailover
  readonly timerKey: number
  awaited: readonly ViewMember[] = []
  readonly #env: Env<ReplicationBatch, ReplicationEvent>
  readonly #ownership: ShardOwnership
  readonly #owner: ReplicationOwner
  readonly #nextId: () => number
  readonly #links = new Map<PeerId, Link>()
  readonly #linkOwner: LinkOwner
  readonly #history = new History()
  readonly #timers = new Map<number, TimerId>()
  readonly #maxClockOffsetUs: number
  /**
   * The map's clock minus this member's clock. All members adopt the clock that is furthest ahead. The map's clock
   * decides which write is later when the sides of a partition merge.
   */
  #clockOffsetUs: number
  #self: Replica
  #disk: Disk | undefined
  /** The time at which this node began to wait for members that are down, and whose disks may have newer copies. */
  #waitingSince: number | undefined
  /** For each awaited member that keeps shards unavailable: when this node gives up on it. */
  #deadlines = new Map<number, number>()
  /**
   * Whether the other members may have changed the view without this member since its last completed view change. That
   * happens when this process is paused for long.
   */
  #mayHaveMissedViews = false
  /**
   * The views (numbered member lists) under which an owner may still be writing: the view of the last change that has
   * finished on this node, and each later view that has reached the `collecting` phase.
   */
  #activeViews: readonly View[] = []
  /**
   * The last view change that has finished. Undefined if the other members may have changed the view without this node
   * since then.
   */
  #settled: ViewChange | undefined
  /**
   * Whether a view change has passed `proposing` since the last settled view. If so, this node's backups may contain
   * writes that their owner has aborted.
   */
  #mayHaveAborted = false
  /**
   * The names of the members of this node's first view whose links have never ended. Undefined until this node has
   * collected the copies in a view.
   */
  #inEveryView: Set<string> | undefined
  /** By member name, the furthest that a view change with that member has come since its link was opened. */
  readonly #merges = new Map<string, 'collected' | 'settled'>()
  #change: ViewChange
  #work: Work | undefined
  #sweep: Work | undefined
  #maxNumber: number
  #placement: Placement | undefined
  #resets: number
  /** The ids of the members whose loss was last reported. */
  #reported: ReadonlySet<number> = new Set()
  #tombstonesUntil = 0
  #ticks = 0
  /** The memory of the copies that this node will drop when the view has settled. */
  #spareBytes = 0
  /** The memory that was left after the last shedding. It is high if the entries cannot be evicted. */
  #bytesAfterShed = 0
  #mustShed = false
  /** Whether the others count on this node as a holder. */
  #isHolder = false
  #isFull = false
  #hadDiskFailed = false
  #isFlushDue = false
  #isClosed = false

  /** @param nextId - Returns a number that is higher than any that it has returned on this node. */
  constructor(
    env: Env<ReplicationBatch, ReplicationEvent>,
    ownership: ShardOwnership,
    owner: ReplicationOwner,
    nextId: () => number,
  ) {
    const random = (): number => env.random()
    const elapsed = (): number => owner.elapsed()
    // A write's version is a reading of the map's clock. The clock starts at 4 or more, because an operation's
    // `condition` is either a version or one of the constants 0 to 3.
    const openedAtUs = Math.min(Math.max(4, 1000 * owner.wallClock()), MAX_TIME_US)
    this.#env = env
    this.#ownership = ownership
    this.#nextId = nextId
    this.timerKey = nextId()
    this.#owner = owner
    this.#self = { id: randomUint48(random), host: owner.host, group: '', backups: owner.backups, hasDisk: false }
    this.#resets = ownership.resets
    this.#clockOffsetUs = openedAtUs - 1000 * elapsed()
    this.#maxClockOffsetUs = this.#clockOffsetUs + MAX_SKEW_US
    // Any first view number is safe. The time in seconds is used so that a restarted cluster has higher view numbers
    // than a member that is left over from before the restart.
    this.#change = new ViewChange(Math.floor(openedAtUs / 1e6), 0)
    this.#maxNumber = this.#change.number + MAX_NUMBER_STEP
    this.local = new ShardTable(elapsed, () => this.#setTimer(TIMERS.sweep, SWEEP_MS))
    this.primary = new Primary(this.local, {
      name: ownership.self.name,
      isExclusive: owner.register !== undefined,
      random,
      time: () => this.time,
      resolve: (...conflict) => owner.resolve(...conflict),
      onProgress: () => this.#emit('progress'),
    })
    this.eviction = new Eviction(this.local, {
      maxBytes: () => owner.maxBytes(),
      favorsUsed: () => owner.favorsUsed(),
      elapsed,
      open: (id) => this.open(id),
      remove: (shard, keys) => this.remove(shard, keys),
      holdersOf: (id) => this.#linksTo(this.view?.holdersOf(id) ?? []),
      ownerOf: (id) => [...this.#links.values()].find(({ name }) => name === ownership.placement.owner(id)?.name),
      onUsedEvicted: () => this.#emit('evicted'),
    })
    this.failover = new DiskFailover({
      canFailOver: () => this.canFailOver(),
      hasOtherOwners: () => ownership.members.some(({ candidate: member }) => member.weight > 0),
      hasOtherDisks: () =>
        [...this.#links.values()].some(
          (link) => !link.hasDiskFailed && this.#storesElsewhere(link.participant?.replica),
        ),
      now: () => env.now(),
    })
    this.#linkOwner = {
      elapsed,
      wake: () => this.#wake(),
      wakeLater: () => {
        this.#setTimer(TIMERS.tick, TICK_MS)
        return this.#change.phase === 'settled'
      },
      send: (to, header, records) => this.#send(to, header, records),
      // An aborted write counts as final once the view change has passed `reading`. Writes are aborted only in a view
      // change, and by that phase every backup knows that its copy may contain aborted writes.
      isFinal: ({ state }) =>
        state === 'committed' ||
        (state === 'aborted' && PHASES.indexOf(this.#change.phase) > PHASES.indexOf('reading')),
    }
    ownership.onChange = () => this.#onOwnershipChange()
    this.#onOwnershipChange()
  }

  get change(): Readonly<ViewChange> {
    return this.#change
  }

  get pending(): Primary['pending'] {
    return this.primary.pending
  }

  get lazy(): Shard[] {
    return [...this.primary.busy].filter(({ pending }) => pending?.some(({ mode }) => mode === 'lazy'))
  }

  get view(): View | undefined {
    return this.primary.view
  }

  get restoredIn(): Ballot | undefined {
    return this.#change.isRestored || this.#change.isBlocked ? this.#change : undefined
  }

  get isAlone(): boolean {
    return this.#links.size === 0
  }

  /**
   * Whether the latest view change has finished, so that every shard is on all of its holders. Also true if this node
   * has a weight of 0 and no copies to hand over.
   */
  get isSettled(): boolean {
    return this.#change.phase === 'settled' || (!this.#isHolder && this.#ownership.self.weight === 0)
  }

  /** Whether this node has served before, and is now in a view change that can finish without a further member. */
  get isMovingKeys(): boolean {
    const canFinish = this.#ownership.placement.candidates.length > 0 && !this.isWaitingForDisks && !this.hasDiskFailed
    return this.#settled !== undefined && this.#change.phase !== 'settled' && canFinish
  }

  /** The names of the members on other hosts whose disks have failed. */
  get sickMembers(): string[] {
    const isSick = (link: Link): boolean => link.hasDiskFailed && this.#storesElsewhere(link.participant?.replica)
    return [...this.#links.values()].filter(isSick).map(({ name }) => name)
  }

  get mayBeSplit(): boolean {
    return this.#owner.elapsed() < this.#tombstonesUntil || (this.awaited.length > 0 && !this.#owner.register)
  }

  get hasUnavailable(): boolean {
    return this.#deadlines.size > 0
  }

  get hasDiskFailed(): boolean {
    return this.#disk?.hasFailed === true
  }

  get isWaitingForDisks(): boolean {
    return this.#waitingSince !== undefined
  }

  /**
   * Whether removals must leave tombstones, because a view change among members with disks is in progress. A disk may
   * still return with a write that was never acknowledged, and that write would bring a removed key back.
   */
  get #isMerging(): boolean {
    return this.#change.phase !== 'settled' && this.primary.view?.hasDisks === true
  }

  get time(): number {
    return Math.floor(1000 * this.#owner.elapsed() + this.#clockOffsetUs)
  }

  /** Makes all members' deletions leave tombstones for some time. */
  keepTombstones(forMs: number): void {
    if (this.#owner.register === undefined)
      this.#tombstonesUntil = Math.max(this.#tombstonesUntil, this.#owner.elapsed() + forMs)
  }

  availabilityOf(id: number): Availability {
    if (!this.#ownership.serves(id)) return 'foreign'
    return this.#change.isBlocked ? 'unavailable' : this.primary.availabilityOf(id)
  }

  /** Returns whether a member on another host than `sick` keeps keys, and has a disk that works. */
  canFailOver(sick: Replica = this.#self): boolean {
    const { self, members } = this.#ownership
    if (self.weight > 0 && !this.hasDiskFailed && this.#storesElsewhere(this.#self, sick)) return true
    return members.some(({ peer, candidate: { weight } }) => {
      const link = this.#links.get(peer)
      return weight > 0 && link?.hasDiskFailed === false && this.#storesElsewhere(link.participant?.replica, sick)
    })
  }

  #storesElsewhere(replica: Replica | undefined, sick: Replica = this.#self): boolean {
    return replica?.hasDisk === true && !isSameHost(replica, sick)
  }

  failedDiskOf({ backups }: Shard): string | undefined {
    if (this.hasDiskFailed && !this.canFailOver()) return this.#ownership.self.name
    return backups.find(
      (link) => link.hasDiskFailed && !this.primary.isExcused(link) && !this.canFailOver(link.participant?.replica),
    )?.name
  }

  hasRunWithout(member: string): boolean {
    return this.#owner.register === undefined && this.#inEveryView?.has(member) === false
  }

  hasMergedWith(member: string, id: number): boolean {
    const progress = this.#merges.get(member)
    return progress === 'settled' || (progress === 'collected' && this.#prepare(id))
  }

  read(id: number, key: string, allowsPending: boolean): Entry | undefined | false {
    const isOwner = this.#prepare(id)
    if (!isOwner && !this.isReadable(id, allowsPending)) return false
    const shard = this.local.get(id)
    if (allowsPending || shard === undefined) return shard?.get(key)
    // After a takeover, reads wait until all holders have stored the copy. They do not wait if a holder's disk has
    // failed and no other host can take over, because that would block them until the disk is repaired.
    if (isOwner && !shard.isCommitted && this.failedDiskOf(shard) === undefined) return false
    // Read the committed copy, so that the read does not wait for a slow backup. That is safe because no client has
    // seen a pending write. The exception is a lazy write, whose client already has its response.
    return shard.lastWrite(key)?.mode === 'lazy' ? shard.get(key) : shard.copy.get(key)
  }

  onRead(id: number, key: string): void {
    if ((this.local.get(id)?.get(key)?.use ?? USES.kept) === USES.kept) return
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

  write(shard: Shard, change: Change, onCommit?: OnCommit, mode?: WriteMode): void {
    const tombstone = this.#isMerging ? new Entry(change, undefined, this.#owner.elapsed()) : undefined
    const entries = tombstone && change.entries.map(([key, entry]) => [key, entry ?? tombstone] as const)
    this.primary.write(shard, entries ? { ...change, entries } : change, onCommit, mode)
    if (this.local.growth > 0) this.eviction.makeRoom() // without backups or a disk, no flush follows
  }

  remove(shard: Shard, keys: readonly string[]): void {
    this.write(shard, { ...this.nextStamp(shard), entries: keys.map((key) => [key, undefined]), result: undefined })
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
    const views = this.#activeViews
    const isHolder = (view: View): boolean => view.holdersOf(id).some((holder) => holder.id === this.#self.id)
    if (this.#settled === undefined || !this.#ownership.isInTerm || !views.every(isHolder)) return false
    const { outages, participants } = this.#settled
    const shard = this.local.get(id)
    const owner = views[0]?.holdersOf(id)[0]?.instance
    const link = participants.find((other) => other.link.instance === owner)?.link // none if this node was the owner
    const isClean = !this.#mayHaveAborted && (link === undefined || link.committed >= (shard?.changedIn ?? 0))
    return (allowsPending || isClean) && outages?.isAwaited(id, shard?.copy) === false
  }

  #markUsed(record: Extract<LinkRecord, { readonly type: 'used' }>): boolean {
    const shard = this.local.get(record.shard)
    const isFirst = shard !== undefined && this.local.markUsed(shard, record.key)
    if (isFirst) this.#disk?.onChange(record.shard, true, record)
    return isFirst
  }

  #linksTo(members: readonly ViewMember[]): Link[] {
    return [...this.#links.values()].filter((link) => members.some(({ instance }) => instance === link.instance))
  }

  /**
   * Stops serving, as an owner and as a backup, because the other members may have changed the view without this node.
   */
  #resign(): void {
    this.#settled = undefined
    this.primary.resign()
  }

  #onOwnershipChange(): void {
    if (this.#isClosed) return
    const { placement, resets, members } = this.#ownership
    const digest = this.#ownership.digest(this.#owner.instance)
    this.#wake()
    // At once, so that the last owner hears of this successor before it concludes that it has none.
    if (this.#disk !== undefined && this.failover.onMembers(this.#disk)) this.#emit('failover')
    if (resets !== this.#resets) this.#resign()
    this.#mayHaveMissedViews ||= resets !== this.#resets
    this.#resets = resets
    if (placement !== this.#placement) this.primary.onPlacement(placement)
    else if (digest === this.#change.digest && members.length === this.#links.size) return
    this.#placement = placement
    const instances = new Set(members.map(({ instance }) => instance))
    for (const link of this.#links.values()) {
      const { name, instance } = link
      if (instances.has(instance) && !link.isBlocked) continue
      this.#closeLink(link) // a blocked link starts again, because the new view may need less memory
      if (this.#ownership.hasFailed(instance))
        this.#env.emit({ type: 'failed', ring: this.#ownership.ring, name, instance })
    }
    for (const { peer, instance, candidate: member } of members)
      if (!this.#links.has(peer)) this.#openLink({ peer, instance, name: member.name })
    this.#restart(digest)
  }

  /**
   * Gives this member its storage: from now on, it writes its shards to the on-disk `copy`. Call it while the member's
   * weight is still 0, so that the member owns no shard before it can store one.
   */
  attach(copy: StoredCopy, directory: Directory): void {
    const clocks = { wallClock: () => this.#owner.wallClock(), time: () => this.time }
    const owner = { ...this.#linkOwner, ...clocks, id: this.#self.id }
    this.#disk = this.primary.disk = new Disk(copy, directory, this.local, owner)
    this.#self = { ...this.#self, group: directory.group(), hasDisk: true }
    this.#learn(copy)
  }

  /**
   * Takes over the on-disk copy of a process that has ended. A new view change then merges that copy's data, as if this
   * member were returning from a partition.
   */
  adopt(copy: StoredCopy): void {
    this.#disk?.adopt(copy)
    if (this.#isHolder) for (const link of [...this.#links.values()]) this.#replaceLink(link)
    this.#resign()
    this.#learn(copy)
  }

  /** Call it when the disk could not store a batch. The disk counts as failed until a retry has stored that batch. */
  onDiskFailure(): void {
    ;(this.#disk as Disk).hasFailed = true
    this.#wake()
  }

  /**
   * Continues from a copy on the disk: adopts its clock, and merges its history of views (numbered member lists). Then
   * starts a view change whose number is higher than that of every stored view.
   */
  #learn({ history, clockOffsetUs }: StoredCopy): void {
    this.adoptTime(1000 * this.#owner.wallClock() + clockOffsetUs)
    this.#history.merge(history)
    this.#maxNumber = Math.max(this.#maxNumber, history.latest + MAX_NUMBER_STEP)
    this.#restart(this.#change.digest, history.latest + 1)
  }

  /** Merges a stored copy into the table. Returns whether that has changed anything. */
  #restore(id: number, copy: ShardCopy): boolean {
    if (this.local.get(id)?.copy.covers(copy) ?? copy.version === 0) return false
    const shard = this.local.open(id)
    copy.view = 0
    this.#isHolder = true
    this.adoptTime(copy.version)
    this.local.replace(shard, this.primary.merge(shard, copy))
    this.primary.demote(shard)
    return true
  }

  /**
   * Records that a missing member, whose copies the map was waiting for, will not return. Starts a view change, which
   * tells the other members.
   */
  onExited(id: number): void {
    if (this.#isClosed || this.#history.exited.has(id) || !this.awaited.some((member) => member.id === id)) return
    this.#history.exited.add(id)
    this.#restart()
  }

  onBatch(peer: PeerId, batch: ReplicationBatch): void {
    const { header, records: bytes, time, isFull, hasDiskFailed, tombstoneMinutes } = batch
    let link = this.#links.get(peer)
    if (link === undefined || header.from < link.remoteId) return
    if (link.remoteId === 0 && header.to !== 0 && header.to !== link.id) return link.notify()
    // If the sender's end of the link has a new, higher id, the sender has declared this node failed. Start over with a
    // new link, because another member may have served this node's shards meanwhile.
    if (link.remoteId !== 0 && header.from > link.remoteId) link = this.#replaceLink(link, link.id)
    const now = this.#owner.elapsed()
    const isNext = link.isNext(header)
    let records: LinkRecord[]
    try {
      const clock = { now, maxVersion: MAX_TIME_US + this.time, maxView: this.#change.number }
      records = isNext ? readRecords(bytes, clock) : []
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      return this.#emit('rejected')
    }
    const fatalBytes = this.#owner.fatalBytes()
    const usedBytes = this.local.bytes + TOMBSTONE_BYTES * this.local.tombstones
    const isOverfull = usedBytes - Math.min(this.#spareBytes, fatalBytes / 4) > fatalBytes
    if (isNext) link.isBlocked = isOverfull && records.some(addsEntries)
    if (isNext && link.isBlocked) return this.#emit('overfull')
    this.adoptTime(time)
    this.keepTombstones(Math.min(tombstoneMinutes * MINUTE_MS, TOMBSTONE_MS))
    link.remoteId = header.from
    link.isFull = isFull
    link.hasDiskFailed = hasDiskFailed
    link.onHeader(header)
    if (header.kind !== BATCH_KINDS.lazy || link.backlog > 0 || this.#change.phase !== 'settled') this.#wake()
    // If a record contradicts this node's state, the link is replaced. The batch then stays unacknowledged, and both
    // members compare their copies again.
    const isLazy = header.kind === BATCH_KINDS.lazy
    for (const record of records) if (!this.#onRecord(link, record, isLazy)) return void this.#replaceLink(link)
    const hasWrites = records.some(({ type }) => type === 'change')
    if (hasWrites && this.#disk !== undefined) this.#disk.afterStored(() => link.acknowledge(header, true), isLazy)
    else if (isNext) link.acknowledge(header, hasWrites)
    if (hasWrites && this.hasDiskFailed) link.notify() // the owner may wait only for the receipt
    if (!this.#mustShed && this.#isNearlyFatal) this.#startShedding()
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
    if (this.#isClosed) return
    const work = this.#work
    this.#isFlushDue = true
    for (const link of this.#links.values()) this.#sendWanted(link) // first, because a request may wait for those
    if (work !== undefined && !this.#timers.has(TIMERS.step))
      if (advance(work, () => work === this.#work) || work !== this.#work) this.#setTimer(TIMERS.step, 0)
    if (this.local.growth > 0) this.eviction.makeRoom()
    this.#disk?.flush()
    const wasFull = this.#isFull
    const hadDiskFailed = this.#hadDiskFailed
    this.#hadDiskFailed = this.hasDiskFailed
    // The owners that are waiting for this node's disk must learn in a new view change that they need not.
    if (this.hasDiskFailed && !hadDiskFailed && this.#isHolder && this.#ownership.self.weight === 0) this.#restart()
    let isActive = this.#change.phase !== 'settled' || this.awaited.length > 0
    isActive ||= this.failover.isActive || this.failover.isHung || this.#disk?.isWriting === true
    this.#isFull = this.local.bytes >= this.#owner.maxBytes()
    for (const link of this.#links.values()) {
      if (wasFull !== this.#isFull || hadDiskFailed !== this.#hadDiskFailed) link.notify()
      link.flush()
      isActive ||= link.isActive
    }
    if (isActive) this.#setTimer(TIMERS.tick, TICK_MS)
    this.#isFlushDue = false
  }

  close(): void {
    this.eviction.sendReads()
    for (const link of this.#links.values()) {
      link.onTick() // for the lazy writes
      link.flush()
      link.close()
    }
    this.#isClosed = true
    this.#links.clear()
    this.#resign()
    this.#disk?.close()
    for (const timer of this.#timers.values()) this.#env.clearTimer(timer)
  }

  checkInvariants(): void {
    invariant(this.#placement === this.#ownership.placement, 'the backups follow the current owners')
    const isActive = this.#change.phase !== 'settled' || [...this.#links.values()].some((link) => link.isActive)
    invariant(!isActive || this.#isFlushDue || this.#timers.has(TIMERS.tick), 'a wait for a member has a timer')
    this.#history.checkInvariants()
    this.primary.checkInvariants()
    this.local.checkInvariants(this.#timers.has(TIMERS.sweep))
  }

  /**
   * Starts the next view change under a new number. If another member has proposed a higher number for the same
   * members, this node adopts that number.
   */
  #restart(digest: number = this.#change.digest, minNumber = 0): void {
    const wanted = Math.min(Math.max(minNumber, this.#highestProposal(digest)), this.#maxNumber)
    this.#change = new ViewChange(Math.max(this.#change.number + 1, wanted), digest)
    this.#work = this.#changeView(this.#change)
    this.#wake()
  }

  #highestProposal(digest: number): number {
    let highest = 0
    for (const { participant } of this.#links.values())
      if (participant?.digest === digest) highest = Math.max(highest, participant.number)
    return highest
  }

  #followProposals(): void {
    const { number, digest } = this.#change
    if (Math.min(this.#highestProposal(digest), this.#maxNumber) > number) this.#restart()
  }

  *#changeView(change: ViewChange): Work {
    const history = this.#history
    const disk = this.#disk
    const view = yield* this.#propose(change)
    let outages = (change.outages = history.outagesIn(change.present, this.#owner.register !== undefined))
    const isOwner = this.#ownership.self.weight > 0
    const register = isOwner ? this.#owner.register : undefined
    if (view.placement.candidates.length === 0) {
      this.#settled = undefined
      yield* until(() => this.#owner.hasQuorum()) // a minority's history may be outdated
      return void (yield* this.#report(outages))
    }
    this.#mayHaveAborted = true
    yield* change.finishPhase()

    if (this.#owner.register === undefined) outages = change.outages = yield* this.#awaitDisks(change, view, outages)
    for (const cost of disk?.load(history, (id, copy) => this.#restore(id, copy)) ?? []) {
      yield* this.#shed()
      yield cost
    }
    yield* this.#shed()
    if (view.hasDisks) history.add(view)
    if (disk !== undefined) yield* disk.record(history)
    if (register !== undefined && !(yield* this.#readRegister(change, register))) return
    yield* change.finishPhase()

    history.add(view)
    disk?.enter(view)
    this.#activate(view)
    this.local.view = view.number
    this.#isHolder ||= isOwner
    yield* this.#offerCopies(change, view, outages)
    yield* change.finishPhase()

    const members = view.members.map(({ name, instance }) => ({ name, instance, hasExited: false }))
    if (register !== undefined && (yield* this.#writeRegister(change, register, members)) === undefined) return
    const names = change.participants.map(({ link }) => link.name)
    this.#inEveryView ??= new Set(names)
    for (const name of names) if (!this.#merges.has(name)) this.#merges.set(name, 'collected')
    this.primary.takeOver(view, change.participants, outages)
    const awaited = yield* this.#report(outages)
    yield* this.primary.restoreAll(history.cost)
    change.isRestored = true
    this.#emit('progress')
    // A member that is alone does not wait for a full disk, so that it can still serve reads. If the history could not
    // be stored, the member must keep the earlier views, because their writes may not be on its disk. A member that holds
    // no shard need do neither.
    const maySettle = disk === undefined || (yield* disk.record(history, this.isAlone || !isOwner)) || !isOwner
    yield* change.finishPhase()

    if (maySettle) history.settle(view, awaited)
    const isRecorded = disk !== undefined && maySettle && (yield* disk.record(history))
    yield* this.primary.dropSpareCopies()
    yield* change.finishPhase()

    if (isRecorded) disk.release(history)
    this.#mayHaveMissedViews = this.#mayHaveAborted = false
    this.#activeViews = [view]
    this.#settled = change
    for (const name of names) this.#merges.set(name, 'settled')
    this.#isHolder = isOwner
    this.#spareBytes = this.#bytesAfterShed = 0
    this.#clearTimer(TIMERS.shrink)
    if (this.local.bytes > this.#owner.maxBytes()) this.#setTimer(TIMERS.shrink, SHRINK.graceMs)
    this.#emit('progress')
  }

  /** Evicts a little, unless the evictions could not commit. The next view change then tries again. */
  #shrink(): void {
    if (this.#change.phase !== 'settled' || (this.hasDiskFailed && this.#isHolder)) return
    const isStuck = [...this.#links.values()].some((link) => link.hasDiskFailed && !this.primary.isExcused(link))
    if (!isStuck && this.eviction.shrink()) this.#setTimer(TIMERS.shrink, SHRINK.stepMs)
  }

  /** Whether this node must evict at once. With `requireQuorum` it cannot, because its copies must not diverge. */
  get #isNearlyFatal(): boolean {
    const fatalBytes = this.#owner.fatalBytes()
    const limit = Math.max(SHED.from * fatalBytes, this.#bytesAfterShed + fatalBytes / 8)
    return this.local.bytes > limit && this.#owner.register === undefined
  }

  /** Interrupts a handover that does not fit. The next view change first makes room, and then continues it. */
  #startShedding(): void {
    this.#mustShed = true
    for (const link of [...this.#links.values()]) this.#replaceLink(link)
  }

  /** Evicts without asking the other holders, whose replies may be queued behind the copies that do not fit. */
  *#shed(): Work {
    if (!(this.#mustShed ||= this.#isNearlyFatal)) return
    yield* this.eviction.shed(SHED.to * this.#owner.fatalBytes(), (shard, key) => this.primary.discard(shard, key))
    this.#bytesAfterShed = this.local.bytes
    this.#mustShed = false
  }

  /**
   * Adds a view under which owners may be writing. Old views are dropped, because an owner stops using a view after
   * `TUNING.tenure` later ones.
   */
  #activate(view: View): void {
    const views = this.#activeViews
    if (!views.some(({ digest }) => digest === view.digest))
      this.#activeViews = [...views.slice(-2 * TUNING.tenure), view]
    if (views.length > 2 * TUNING.tenure) this.#settled = undefined
  }

  /**
   * Proposes a view, and waits until all members have proposed the same one, and have received this node's earlier
   * writes.
   */
  *#propose(change: ViewChange): Work<View> {
    const ownership = this.#ownership
    const { number, digest } = change
    const links = [...this.#links.values()]
    // Store this member's id before announcing it. Otherwise, after a crash, the other members could wait forever for
    // an id that no disk has.
    if (this.#disk !== undefined && this.#disk.view === undefined) yield* this.#disk.record(this.#history)
    yield* until(() => ownership.isConfirmed)
    const storedIds = this.#disk?.ids ?? []
    for (const link of links)
      link.send({ type: 'proposal', number, digest, replica: this.#self, history: this.#history, storedIds })
    const sent = links.map(({ sequence }) => sequence)
    const agrees = ({ participant, acknowledged }: Link, i: number): boolean =>
      participant?.number === number && participant.digest === digest && acknowledged >= (sent[i] as number)
    yield* until(() => ownership.isConfirmed && links.every(agrees))
    change.participants = links.map(({ participant }) => participant as Participant)
    const others = ownership.members.map(({ peer, instance, candidate: member }) => {
      const { replica } = (this.#links.get(peer) as Link).participant as Participant
      return { ...member, ...replica, instance }
    })
    const theirIds = change.participants.flatMap((participant) => [participant.replica.id, ...participant.storedIds])
    change.present = new Set([this.#self.id, ...storedIds, ...theirIds])
    for (const { history } of change.participants) {
      this.#history.merge(history)
      yield history.cost
    }
    return new View(change, [{ ...ownership.self, ...this.#self, instance: this.#owner.instance }, ...others])
  }

  /**
   * Looks for the copies of missing members in the data directory. Returns the outages that remain.
   *
   * It also waits while the history itself may be incomplete. After a pause, or after all members have stopped, any
   * missing owner may have run last (Skeen, "Determining the Last Process to Fail", 1985). If the map is new to all
   * members of the view, a silent member may have had it open.
   */
  *#awaitDisks({ present }: ViewChange, view: View, outages: Outages): Work<Outages> {
    const history = this.#history
    const owner = this.#owner
    const isColdStart = !history.isUnbrokenIn(view)
    const away = yield* outages.findAwaited()
    const missing = isColdStart || this.#mayHaveMissedViews ? history.missingOwners(present) : []
    const mayBeOutdated = missing.length > 0
    const withDisks = view.members.filter(({ hasDisk }) => hasDisk)
    const hasReturned = ({ name }: ViewMember): boolean => withDisks.some((member) => member.name === name)
    const down = isColdStart ? missing.filter((one) => !hasReturned(one) && !history.timedOut.has(one.id)) : []
    const waitMs = (): number =>
      Math.max(
        down.length > 0 ? SILENCE_MS - owner.seedWaitMs() : 0,
        mayBeOutdated && (!isColdStart || withDisks.length < owner.liveCount()) ? owner.graceMs : 0,
        (history.latest === 0 || down.length > 0) && owner.hasSilentMembers() ? SILENCE_MS : 0,
      )
    const known = new Set(present)
    for (let isDone = !isColdStart && !mayBeOutdated && away.length === 0; !isDone; ) {
      const since = (this.#waitingSince ??= this.#env.now())
      let isBusy = this.#disk === undefined ? false : undefined
      this.#disk?.directory.search(known, (result) => ((isBusy = result), this.#wake()))
      yield* until(() => isBusy !== undefined)
      const retryAt = this.#ticks + SEARCH_TICKS.waiting
      // Keep waiting for as long as a process that is not a member has a copy open on this host, if that copy may have
      // the newest data.
      isDone = this.#env.now() >= since + waitMs() && !(isBusy && (isColdStart || mayBeOutdated))
      if (!isDone) yield* until(() => this.#ticks >= retryAt)
    }
    // A member that has just returned may have the map open. One that is about to enter may have the only copy on its disk.
    yield* until(() => this.#ownership.isConfirmed && !(isColdStart && this.#ownership.hasWaitingPeer))
    if (down.length > 0) {
      this.#env.emit({
        type: 'gave-up',
        ring: this.#ownership.ring,
        members: [...new Set(down.map(({ name }) => name))],
      })
      this.#giveUp(down.map(({ id }) => id)) // so that the members which started later stop waiting too
      yield 0 // that has abandoned this view change
    }
    this.#waitingSince = undefined
    // Make deletions leave tombstones, because a stopped member may return with deleted keys on its disk. The same
    // applies if the history is empty, because the members then cannot know whether such a disk exists.
    const mayReturn = away.some((one) => one.view.hasDisks && !history.hasCollected(one.view))
    if (mayBeOutdated || mayReturn || (view.hasDisks && history.latest === 0)) this.keepTombstones(TOMBSTONE_MS)
    // If a member has returned under the same name but without its stored copy, that copy is lost.
    for (const member of away.flatMap(awaitedIn))
      if (member.hasDisk && hasReturned(member)) history.exited.add(member.id)
    return away.length === 0 ? outages : history.outagesIn(present, false)
  }

  /**
   * Reads the last recorded view from a majority of the voters. Returns whether the view change may continue.
   *
   * Every member of that view had the whole history. If one of them is present, this node has received the history from
   * it. If none is present, no holder is present either, and all shards are unavailable.
   */
  *#readRegister(change: ViewChange, register: ViewRegister): Work<boolean> {
    for (;;) {
      const record = yield* this.#writeRegister(change, register, [])
      if (record === undefined) return false
      const { accepted, members } = record
      change.isBlocked = members.length > 0 && !this.#history.includes(accepted)
      if (!change.isBlocked) return true
      const unknown = members.map(({ name, instance, hasExited }) => {
        if (hasExited || this.#hasClosed({ instance, hasDisk: false })) this.#history.exited.add(instance)
        return { ...candidate(name), id: instance, instance, host: '', group: '', backups: 0, hasDisk: false }
      })
      this.#setAwaited(unknown.filter(({ id }) => !this.#history.exited.has(id)))
      if (this.awaited.length === 0) {
        this.#history.add(new View(accepted, unknown)) // so that every member reports the loss
        this.#restart()
        return false
      }
      const retryAt = this.#ticks + STALLED_TICKS
      yield* until(() => this.#ticks >= retryAt)
    }
  }

  /**
   * Runs one phase of Paxos with the voters: the promise phase if `members` is empty, and otherwise the accept phase.
   * Returns what a majority has recorded. If another view has taken the number, starts the next view change instead.
   */
  *#writeRegister(
    change: ViewChange,
    register: ViewRegister,
    members: ViewRecord['members'],
  ): Work<ViewRecord | undefined> {
    const { ring } = this.#ownership
    const ballot = { number: change.number, digest: change.digest }
    register.write({
      ring,
      promised: ballot,
      accepted: members.length > 0 ? ballot : { number: 0, digest: 0 },
      members,
    })
    yield* until(() => register.read(ring) !== undefined)
    const record = register.read(ring) as ViewRecord
    const isRival = ({ number, digest }: Ballot): boolean =>
      number > ballot.number || (number === ballot.number && digest !== ballot.digest)
    if (!isRival(record.promised) && !isRival(record.accepted)) return record
    this.#restart(change.digest, Math.max(record.promised.number, record.accepted.number) + 1)
    return undefined
  }

  *#offerCopies({ participants }: ViewChange, view: View, outages: Outages): Work {
    const { local, primary } = this
    const { cost } = this.#history
    const self = this.#self.id
    const links = new Map(participants.map(({ link }) => [link.instance, link]))
    this.#spareBytes = 0
    for (const shard of local) {
      if (!view.holdersOf(shard.id).some(({ id }) => id === self)) this.#spareBytes += withIndex(0, shard.copy.bytes)
      const owner = links.get(view.placement.owner(shard.id)?.instance ?? -1)
      const isOutdated =
        this.#owner.register !== undefined &&
        (this.#history.hasReplaced(shard, self) || outages.isOutdated(shard, self))
      // If this node is no longer the shard's owner and one of the shard's backups has failed, this node aborts its
      // pending writes. They would never commit, because only the new owner can replace that backup.
      if (isOutdated || (owner !== undefined && shard.backups.some(({ isClosed }) => isClosed))) primary.demote(shard)
      if (isOutdated) local.drop(shard)
      else owner?.send({ type: 'offer', shard: shard.id, offer: shard.copy })
      yield cost
    }
    // Send every owner the highest request number that this node has seen in each client slot. A new owner needs these
    // numbers to reject an old request that arrives late, instead of running it.
    for (const slot of local.slots()) {
      for (const { instance } of view.placement.candidates) links.get(instance)?.send({ type: 'slot', ...slot })
      yield cost
    }
  }

  /**
   * Emits a `loss` event if the last copies of some keys are gone for good. Returns the outages whose missing members
   * may still return with keys.
   */
  *#report(outages: Outages): ReturnType<Outages['findAwaited']> {
    const lost = yield* outages.findLost()
    const members = [...new Set(lost.map(({ name }) => name))]
    if (lost.some(({ id }) => !this.#reported.has(id)))
      this.#env.emit({ type: 'loss', ring: this.#ownership.ring, members })
    this.#reported = new Set(lost.map(({ id }) => id))
    const awaited = yield* outages.findAwaited()
    this.#setAwaited([...new Map(awaited.flatMap(awaitedIn).map((member) => [member.id, member])).values()])
    for (const member of this.awaited) if (this.#hasClosed(member)) this.onExited(member.id)
    yield 0 // that may have abandoned this view change
    return awaited
  }

  #setAwaited(members: readonly ViewMember[]): void {
    const now = this.#env.now()
    const deadlineOf = ({ id, instance }: ViewMember): number =>
      this.#deadlines.get(id) ?? (this.#owner.register ? Infinity : now + SILENCE_MS - this.#owner.silentMs(instance))
    const silent = members.filter(({ id }) => !this.#history.timedOut.has(id))
    this.#deadlines = new Map(silent.map((member) => [member.id, deadlineOf(member)]))
    this.awaited = members
    this.#emit('awaiting')
  }

  /**
   * Returns whether a member that is missing from the map has closed the map, and so has discarded its copies. That is
   * the case if the member's process is still running, unless it has left the copies on its disk.
   */
  #hasClosed({ instance, hasDisk }: Pick<ViewMember, 'instance' | 'hasDisk'>): boolean {
    if (hasDisk) return false
    return instance === this.#owner.instance || this.#ownership.hasAnswered(instance)
  }

  /** Handles a record from another member. Returns false if the record contradicts this node's state. */
  #onRecord(link: Link, record: LinkRecord, isLazy: boolean): boolean {
    const { participant } = link
    if (record.type === 'proposal') {
      link.participant = { ...record, link, offers: new Map(), done: 'proposing' }
      this.#followProposals()
    } else if (record.type === 'used') this.#markUsed(record)
    else if (record.type === 'evict') this.eviction.onRequest(link, record)
    else if (participant === undefined) return false
    else if (record.type === 'done') participant.done = record.phase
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
    const isFromOwner = ({ placement }: View): boolean => placement.owner(record.shard)?.instance === link.instance
    if (primary.availabilityOf(record.shard) !== 'foreign' || !this.#activeViews.some(isFromOwner)) return false
    const shard = local.open(record.shard)
    if (shard.state !== 'backup') primary.demote(shard)
    if (record.type === 'change' && !shard.copy.isAt(record.base)) return false
    shard.changedIn = link.received
    if (record.type !== 'change') this.#disk?.onChange(shard.id, isLazy)
    else if (!isMark(record.change)) this.#disk?.onChange(shard.id, isLazy, record)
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
    this.#links.set(link.peer, link)
    return link
  }

  #closeLink(link: Link): void {
    link.close()
    this.#links.delete(link.peer)
    this.#inEveryView?.delete(link.name)
    this.#merges.delete(link.name)
  }

  #replaceLink(old: Link, id?: number): Link {
    this.#closeLink(old)
    const link = this.#openLink(old, id)
    this.#resign()
    this.#restart()
    return link
  }

  #send(to: PeerId, header: BatchHeader, records: Uint8Array): void {
    const { ring } = this.#ownership
    const tombstoneMinutes = Math.max(0, Math.floor((this.#tombstonesUntil - this.#owner.elapsed()) / MINUTE_MS))
    const { time, hasDiskFailed } = this
    const isFull = this.#isFull
    const batch = { tag: REPLICATION_TAGS.batch, ring, header, time, isFull, hasDiskFailed, tombstoneMinutes, records }
    this.#env.send(to, batch, 'connection')
  }

  #tick(): void {
    this.#maxNumber = this.#change.number + MAX_NUMBER_STEP
    this.#followProposals()
    for (const link of this.#links.values()) {
      const stalledTicks = link.onTick()
      if (stalledTicks > 0 && stalledTicks % STALLED_TICKS === 0) this.#ownership.checkConnection(link.peer)
    }
    this.#disk?.onTick()
    if (this.#disk !== undefined && this.failover.onTick(this.#disk)) this.#emit('failover')
    const overdue = [...this.#deadlines].flatMap(([id, deadline]) => (deadline <= this.#env.now() ? id : []))
    if (overdue.length > 0 && (this.#change.phase === 'settled' || this.hasDiskFailed)) this.#giveUp(overdue)
    if (++this.#ticks % 10 !== 0) return
    // Search the data directory again. A paused process that had a copy open may have exited since the last search.
    const isSearchDue = this.#ticks % SEARCH_TICKS[this.hasUnavailable ? 'unavailable' : 'later'] === 0
    if (this.awaited.length > 0 && this.#change.phase === 'settled' && isSearchDue)
      this.#disk?.directory.search(new Set(this.#change.present), () => {})
    for (const { peer, isOverdue } of this.#ownership.awaited) if (isOverdue) this.#ownership.checkConnection(peer)
    const isLinked = (instance: number): boolean => [...this.#links.values()].some((link) => link.instance === instance)
    for (const one of this.awaited) if (this.#hasClosed(one) && !isLinked(one.instance)) this.onExited(one.id)
    if (this.awaited.length > 0) this.#emit('awaiting')
  }

  /** Gives up on members that have been silent for too long. Starts a view change, which tells the other members. */
  #giveUp(ids: readonly number[]): void {
    for (const id of ids) this.#history.timedOut.add(id)
    if (this.#change.phase !== 'settled') for (const id of ids) this.#deadlines.delete(id) // or each tick would restart
    this.#restart()
  }

  #advanceSweep(): void {
    this.#timers.set(TIMERS.sweep, 0) // so that the sweep's own writes do not postpone its next step
    const isRunning = advance((this.#sweep ??= this.#removeExpired()), () => true)
    this.#timers.delete(TIMERS.sweep)
    if (!isRunning) this.#sweep = undefined
    if (isRunning || this.local.mayExpire) this.#setTimer(TIMERS.sweep, isRunning ? 0 : SWEEP_MS)
  }

  /**
   * Removes the expired entries of the shards that this node owns. Each removal is replicated like a write, so that a
   * backup that becomes the owner cannot bring the entry back.
   */
  *#removeExpired(): Work {
    const { local, primary } = this
    const now = this.#owner.elapsed()
    local.startSweep()
    for (const shard of local) {
      const { id, copy, pending } = shard
      const isDue = copy.nextExpiry <= now && pending === undefined && this.#ownership.serves(id)
      let keys = isDue && !this.#isMerging && primary.availabilityOf(id) === 'serving' ? copy.expired(now) : []
      // Keep expired tombstones while a missing member may return, because its disk may still have the deleted keys.
      if (keys.length > 0 && !this.#owner.register && this.#change.outages?.isAway(id))
        keys = keys.filter((key) => copy.get(key)?.isTombstone === false)
      local.mayExpire ||= copy.nextExpiry < Number.POSITIVE_INFINITY
      if (keys.length > 0) this.remove(shard, keys)
      yield 1 + 8 * keys.length
    }
  }

  adoptTime(time: number): void {
    if (time - 1000 * this.#owner.elapsed() <= this.#maxClockOffsetUs)
      this.#clockOffsetUs += Math.max(0, time - this.time)
  }

  #wake(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    this.#emit('send-due')
  }

  #setTimer(kind: number, delayMs: number): void {
    if (!this.#timers.has(kind)) this.#timers.set(kind, this.#env.setTimer(delayMs, kind, this.timerKey))
  }

  #clearTimer(kind: number): void {
    const timer = this.#timers.get(kind)
    if (timer !== undefined) this.#env.clearTimer(timer)
    this.#timers.delete(kind)
  }

  #emit(type: Exclude<ReplicationEvent['type'], 'failed' | 'loss' | 'gave-up'>): void {
    this.#env.emit({ type, ring: this.#ownership.ring })
  }
}

function addsEntries(record: LinkRecord): boolean {
  return 'copy' in record || (record.type === 'change' && record.change.entries.some(([, entry]) => entry))
}
