import { invariant } from '../../../core/invariant.ts'
import type { Placement } from '../../../core/placement.ts'
import type { Disk } from './disk.ts'
import type { Outages } from './history.ts'
import type { Link, Participant, WriteMode } from './link.ts'
import type { Origin } from './protocol.ts'
import type { Offer } from './records.ts'
import { type Change, isNewer, MAX_WRITER, type Stamp } from './change.ts'
import { lacks, mergeDiverged } from './merge.ts'
import type { ShardCopy } from './shard-copy.ts'
import { type OnCommit, type Shard, Write } from './shard.ts'
import type { ShardTable } from './shard-table.ts'
import type { View } from './view.ts'
import { TUNING, until, type Work } from './work.ts'

/**
 * The availability of a shard on this node.
 *
 * - `foreign`: another member owns it, or did so after the last takeover.
 * - `collected`: all members have offered their copies, and {@link Primary.prepare} must compare them.
 * - `fetching`, `unavailable`, `serving`: see {@link Shard.state}.
 */
export type Availability = 'foreign' | 'collected' | 'fetching' | 'unavailable' | 'serving'

/** The services that a {@link Primary} needs from its map. */
export interface PrimaryOwner {
  readonly name: string
  /** See `ReplicaContext.isOrdered`. */
  isOrdered(): boolean
  random(): number
  /** Returns the map's clock, in microseconds. */
  time(): number
  /** Called when the merge with a member's copy of a shard has lost keys. */
  onDiverged(member: string): void
  /** Called when the availability of a shard has changed. */
  onProgress(): void
}

/** The view under which this node writes, and the copies that its members have offered. */
interface Takeover {
  readonly view: View
  readonly participants: readonly Participant[]
  readonly outages: Outages
  /** See `ViewChange.failedOwners`. */
  readonly isReadOnly: boolean
  /**
   * Each assignment of shards to owners since the takeover. This node keeps serving a shard only if it is the owner in
   * all of these assignments.
   */
  readonly tenure: Placement[]
  /** The shards that are being fetched, or whose holders have not all confirmed the takeover. */
  readonly restoring: Set<Shard>
  /**
   * The total size of the copies that are being fetched. It is limited, because a fetch that a client's request needs
   * has to queue behind those copies.
   */
  fetchingBytes: number
}

/**
 * The owner's side of primary-backup replication (Lin et al., "PacificA", 2008). It sends each write at once to all
 * members with a copy and to its own disk, and applies it to its own copy when all of them have stored it.
 */
export class Primary {
  /** The number of pending writes, the memory that they will add, and the part of that which cannot be evicted. */
  readonly pending: { writes: number; bytes: number; keptBytes: number } = { writes: 0, bytes: 0, keptBytes: 0 }
  disk: Disk | undefined
  readonly #table: ShardTable
  readonly #owner: PrimaryOwner
  #takeover: Takeover | undefined
  /**
   * The number of the view in which {@link resign} was last called. A shard that this node prepared in that view or
   * earlier may have had another owner since then.
   */
  #resignedIn = 0
  /** The number of the last read-only view. A copy with no later mark may have writes that wait for one. */
  #readOnlyIn = -1

  constructor(table: ShardTable, owner: PrimaryOwner) {
    this.#table = table
    this.#owner = owner
  }

  get view(): View | undefined {
    return this.#takeover?.view
  }

  /** Whether the view of the last takeover is read-only. */
  get isReadOnly(): boolean {
    return this.#takeover?.isReadOnly === true
  }

  availabilityOf(id: number): Availability {
    if (this.#takeover === undefined) return 'foreign'
    const { view, participants, outages, tenure } = this.#takeover
    for (const placement of tenure) if (placement.owner(id)?.name !== this.#owner.name) return 'foreign'
    const shard = this.#table.get(id)
    if (shard !== undefined && shard.state !== 'backup' && shard.preparedIn === view.number) return shard.state
    if (shard !== undefined) return 'collected'
    for (const { offers } of participants) if (offers.has(id)) return 'collected'
    return outages.isAwaited(id, undefined) ? 'unavailable' : 'serving'
  }

  /** Starts to write under a view whose members have all offered their copies. */
  takeOver(view: View, participants: readonly Participant[], outages: Outages, isReadOnly: boolean): void {
    const tenure = [view.placement]
    this.#takeover = { view, participants, outages, isReadOnly, tenure, restoring: new Set(), fetchingBytes: 0 }
    if (isReadOnly) this.#readOnlyIn = view.number
    for (const { id } of this.#busyShards()) this.prepare(id)
    this.#owner.onProgress()
  }

  onPlacement(placement: Placement): void {
    if ((this.#takeover?.tenure.push(placement) ?? 0) > TUNING.tenure) this.#takeover = undefined
  }

  /** Stops serving until the next takeover, because another member may have taken this node's place. */
  resign(): void {
    this.#resignedIn = this.#table.view
    this.#takeover = undefined
    for (const shard of this.#busyShards()) this.demote(shard)
  }

  /**
   * Stops acting as a shard's owner, and aborts the shard's pending writes. Those writes may still take effect, because
   * a backup may already have them.
   */
  demote(shard: Shard): void {
    this.#abortWrites(shard, shard.pending?.some(mayBeAnswered) === true)
    shard.enter('backup')
    shard.backups = []
    shard.writer = undefined
  }

  /** Returns a shard that this node is `serving`. */
  open(id: number): Shard {
    const shard = this.#table.get(id)
    if (shard !== undefined) return shard
    const { view, participants } = this.#takeover as Takeover
    const empty = this.#table.open(id)
    empty.enter('serving')
    empty.preparedIn = view.number
    empty.backups = linksOf(view, participants, id)
    return empty
  }

  /** Returns the stamp of a shard's next change. If copies cannot diverge, all owners use the writer id 0. */
  nextStamp(shard: Shard): Stamp {
    shard.writer ??= this.#owner.isOrdered() ? 0 : 1 + (this.#owner.random() % (MAX_WRITER >> 1)) // see `discard()`
    const version = Math.max(this.#owner.time(), shard.latest.version + 1)
    return { view: shard.preparedIn, writer: shard.writer, version }
  }

  write(shard: Shard, change: Change, onCommit?: OnCommit, mode: WriteMode = 'normal', origin?: Origin): void {
    const { id, latest: base, backups } = shard
    invariant(change.version >= base.version, 'the version of a shard never decreases')
    const { disk } = this
    invariant(
      mode !== 'relayed' || (backups.length === 1 && disk === undefined),
      'a relayed write waits only for one backup',
    )
    // A write of a read-only view commits only with the mark of a later view.
    const awaited = this.isReadOnly ? Number.POSITIVE_INFINITY : backups.length + 1
    const write = new Write(shard, change, mode, awaited, this.#commit)
    write.onCommit = onCommit
    shard.push(write)
    this.#countPending(write, 1)
    const record = { type: 'change', shard: id, base, change, origin } as const
    for (const link of backups)
      if (this.isExcused(link)) link.sendUnstored(record, write)
      else link.send(record, write)
    disk?.onWrite(record, mode === 'lazy')
    if (disk?.isBehind(id) === true) disk.afterStored(write.onStored.bind(write), mode === 'lazy')
    else write.onStored()
  }

  /**
   * Returns whether no write waits for a member's disk, because that has failed and the member holds no shard in this view.
   * Writes still wait until the member has them in memory, because it may serve its spare copies if the holders crash.
   */
  isExcused(link: Link): boolean {
    return link.hasDiskFailed && this.#holdsNothing(link)
  }

  #holdsNothing({ instance }: Link): boolean {
    return this.view?.placement.candidates.every((holder) => holder.instance !== instance) === true
  }

  /**
   * Removes a key from this node's copy alone. Call it only before this node offers its copies. This copy then counts as
   * newer than the equal ones, but as older than any with a further write.
   */
  discard(shard: Shard, key: string): void {
    if (shard.state !== 'backup') this.demote(shard)
    const { view, writer, version } = shard.copy
    const higher = Math.min(MAX_WRITER, writer + 1 + (this.#owner.random() % 4096))
    this.#table.apply(shard, { view, writer: higher, version, kind: 'cleanup', entries: [{ key, entry: undefined }] })
    this.disk?.onChange(shard.id)
  }

  /**
   * Prepares a shard for serving in the current view, once all members have described their copies. If this node was
   * already serving the newest copy, it only updates the shard's backups. Otherwise it first fetches any newer copies.
   */
  prepare(id: number): void {
    if (this.availabilityOf(id) !== 'collected') return
    const takeover = this.#takeover as Takeover
    const shard = this.#table.open(id)
    // Checks whether a member has changes that this node lacks. A backup may be ahead merely by this node's pending
    // writes, so its offer counts only if another owner has written in a later view.
    const hasNews = ({ link, offers }: Participant): boolean => {
      const offer = offers.get(id)
      if (offer === undefined) return false
      return shard.backups.includes(link) ? offer.view > shard.preparedIn : this.lacks(shard, offer)
    }
    const isKept = this.#isServed(shard) && !takeover.participants.some(hasNews)
    shard.preparedIn = takeover.view.number
    takeover.restoring.add(shard)
    if (isKept) return this.#restore(shard, takeover, shard.backups)
    // The pending writes are aborted, but their changes stay in the copy, because the backups may already have them.
    this.#abortWrites(shard, true)
    shard.writer = undefined
    shard.enter('fetching')
    this.#fetch(shard, takeover)
  }

  onFetched(link: Link, id: number, theirs: ShardCopy): void {
    const offer = this.#takeover?.participants.find((participant) => participant.link === link)?.offers.get(id)
    if (this.availabilityOf(id) !== 'fetching' || offer === undefined) return
    const shard = this.#table.open(id)
    if (!this.lacks(shard, offer) || !theirs.isAt(offer) || theirs.view !== offer.view) return // it answers an earlier takeover
    this.#table.replace(shard, this.merge(shard, theirs, link.name))
    this.disk?.onChange(id)
    const takeover = this.#takeover as Takeover
    takeover.fetchingBytes -= offer.bytes
    this.#fetch(shard, takeover)
    this.#owner.onProgress()
  }

  /**
   * Returns the copy that replaces this node's copy of a shard, given that `theirs` has changes that this node lacks.
   * @param member - The member that has had `theirs`.
   */
  merge(shard: Shard, theirs: ShardCopy, member: string): ShardCopy {
    if (this.#owner.isOrdered() || theirs.lineage.includes(shard.copy.lastWrite)) return theirs
    const next = this.nextStamp(shard)
    const dot = { writer: next.writer, version: Math.max(next.version, theirs.version + 1) }
    const { copy, hasLostKeys } = mergeDiverged(shard.copy, theirs, dot)
    if (hasLostKeys) this.#owner.onDiverged(member)
    return copy
  }

  /** Returns whether another copy of a shard has changes that this node's copy lacks. */
  lacks({ copy }: Shard, offer: Offer): boolean {
    return this.#owner.isOrdered() ? isNewer(offer, copy) : lacks(copy, offer)
  }

  /** Calls {@link prepare} for every shard that a client's request has not already caused to be prepared. */
  *restoreAll(cost: number): Work {
    const takeover = this.#takeover as Takeover
    const { participants, restoring } = takeover
    const hasRoom = (): boolean =>
      (restoring.size === 0 ||
        (restoring.size < TUNING.restoring && takeover.fetchingBytes < TUNING.windowBytes / 2)) &&
      participants.every(({ link }) => link.hasRoom)
    for (const ids of [this.#table.ids(), ...participants.map(({ offers }) => offers.keys())]) {
      for (const id of ids) {
        if (!hasRoom()) yield* until(hasRoom)
        this.prepare(id)
        yield cost
      }
    }
    yield* until(() => restoring.size === 0)
    for (const { offers } of participants) offers.clear()
  }

  /** Tells each member that has a copy of one of this node's shards, but is no longer its backup, to drop that copy. */
  *dropSpareCopies(): Work {
    const { view, participants } = this.#takeover as Takeover
    for (const shard of this.#table) {
      if (shard.preparedIn === view.number) {
        const kept = linksOf(view, participants, shard.id)
        for (const link of shard.backups) if (!kept.includes(link)) link.send({ type: 'drop', shard: shard.id })
        if (kept.length < shard.backups.length) {
          shard.backups = kept
          if (shard.pending !== undefined) this.#mark(shard) // or those writes would wait for a member that may fail
        }
      }
      yield view.members.length
    }
  }

  checkInvariants(): void {
    let writes = 0
    for (const shard of this.#table) {
      writes += shard.pending?.length ?? 0
      if (this.availabilityOf(shard.id) !== 'serving') continue
      const { view, participants } = this.#takeover as Takeover
      const isCovered = linksOf(view, participants, shard.id).every((link) => shard.backups.includes(link))
      invariant(isCovered, 'a write goes to every holder in its view')
    }
    invariant(writes === this.pending.writes, 'the number of pending writes equals the sum over the shards')
  }

  /** Returns the shards that have pending writes. */
  #busyShards(): Shard[] {
    return this.pending.writes === 0 ? [] : [...this.#table].filter(({ hasPending }) => hasPending)
  }

  #isServed(shard: Shard): boolean {
    return shard.state === 'serving' && shard.preparedIn > this.#resignedIn
  }

  #fetch(shard: Shard, takeover: Takeover): void {
    const { id, copy } = shard
    const equal: Link[] = []
    let newest: { readonly link: Link; readonly offer: Offer } | undefined
    for (const { link, offers } of takeover.participants) {
      const offer = offers.get(id)
      if (offer === undefined) continue
      if (this.lacks(shard, offer) && (newest === undefined || isNewer(offer, newest.offer))) newest = { link, offer }
      if (offer.view === copy.view && copy.isAt(offer)) equal.push(link)
    }
    if (newest !== undefined) {
      takeover.fetchingBytes += newest.offer.bytes
      return newest.link.send({ type: 'fetch', shard: id })
    }
    shard.enter(takeover.outages.isAwaited(id, copy) ? 'unavailable' : 'serving')
    this.#restore(shard, takeover, equal)
  }

  /**
   * Sends a shard's copy to the backups that lack it, including former holders that still have an old copy. Then writes
   * an empty change, which marks all copies with the current view number, like a new leader's first entry in Raft. The
   * mark keeps an unfinished write of an earlier owner from replacing those copies.
   * @param equal - The members that already have this node's copy and pending writes.
   */
  #restore(shard: Shard, { view, participants, restoring, isReadOnly }: Takeover, equal: readonly Link[]): void {
    const { id, copy, backups: before } = shard
    const holders = linksOf(view, participants, id)
    const backups = participants
      .filter(({ link, offers }) => offers.has(id) || holders.includes(link) || before.includes(link))
      .map(({ link }) => link)
    const missing = backups.filter((link) => !equal.includes(link))
    const onCommit: OnCommit = (isCommitted) => isCommitted && restoring.delete(shard)
    const awaitsFailedDisk = shard.hasPending && before.some((link) => this.isExcused(link))
    const isStuck = awaitsFailedDisk || copy.view <= this.#readOnlyIn
    if (equal === before && missing.length === 0 && backups.length === before.length && !isStuck)
      return shard.afterPending(onCommit)
    for (const link of missing) {
      link.send({ type: 'copy', shard: id, copy })
      for (const [i, { change }] of shard.pending?.entries() ?? [])
        link.send({ type: 'change', shard: id, base: shard.pending?.[i - 1]?.change ?? copy, change })
    }
    shard.backups = backups
    if (!isReadOnly) this.#mark(shard, onCommit)
  }

  /**
   * Writes an empty change to the shard's current backups. When it commits, the earlier pending writes commit too, even
   * if they were sent to other members.
   */
  #mark(shard: Shard, onCommit?: OnCommit): void {
    const view = shard.state === 'serving' ? shard.preparedIn : shard.copy.view
    const { writer, version } = shard.latest
    this.write(shard, { view, writer, version, kind: 'mark', entries: [] }, onCommit)
  }

  /**
   * Commits a write and all earlier writes of its shard, even those that still wait for a failed backup. That is safe,
   * because a member that has a write also has all earlier ones.
   */
  readonly #commit = (write: Write): void => {
    const { shard } = write
    shard.isCommitted ||= write.state === 'pending'
    while (write.state === 'pending') this.#finish(shard, 'committed')
  }

  #countPending({ growth, change }: Write, sign: 1 | -1): void {
    const bytes = sign * Math.max(0, growth)
    this.pending.writes += sign
    this.pending.bytes += bytes
    if (change.entries[0]?.entry?.isEvictable === false) this.pending.keptBytes += bytes
  }

  #abortWrites(shard: Shard, keepsChanges: boolean): void {
    if (keepsChanges) for (const { change } of shard.pending ?? []) this.#table.apply(shard, change)
    else if (shard.pending !== undefined) this.disk?.onChange(shard.id)
    while (shard.pending !== undefined) this.#finish(shard, 'aborted')
  }

  #finish(shard: Shard, state: 'committed' | 'aborted'): void {
    const write = shard.shift()
    invariant(write?.state === 'pending', 'a write ends once, in the order of its shard')
    this.#countPending(write, -1)
    write.state = state
    if (state === 'committed') this.#table.apply(shard, write.change)
    write.notify()
  }
}

/** Returns whether a pending write's caller may already have its response, so that the write must not be undone. */
function mayBeAnswered({ mode }: Write): boolean {
  return mode === 'lazy' || mode === 'relayed'
}

/** Returns the links to a shard's other holders. */
function linksOf(view: View, participants: readonly Participant[], shard: number): Link[] {
  const holders = view.holdersOf(shard)
  return participants
    .filter(({ link }) => holders.some(({ instance }) => instance === link.instance))
    .map(({ link }) => link)
}
