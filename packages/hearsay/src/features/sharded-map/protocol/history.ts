import type { ByteReader, ByteWriter } from 'hearsay-common'
import { invariant } from '../../../core/invariant.ts'
import type { Ballot } from '../../../core/ports.ts'
import type { Stamp } from './change.ts'
import { SHARD_COUNT } from './shards.ts'
import { View, type ViewMember } from './view.ts'
import type { Work } from './work.ts'

/** The limit on the members of a decoded history, summed over all of its views. */
const MAX_MEMBERS = 16_384
/**
 * How many collected views a history remembers. A view is collected once its writes have reached the holders of a later
 * view. Views that are older than the remembered ones count as collected.
 */
const MAX_COLLECTED = 1024

/** A member's copy of the shard `id`. `receivedIn` is the number of the view in which the member received the copy. */
interface LocalCopy {
  readonly id: number
  readonly copy: Stamp
  readonly receivedIn: number
}

/** A view in which an owner may have written. */
interface PastView {
  readonly view: View
  /** The ids of this view's members whose copies may have writes that the holders of a later view have not received. */
  readonly uncollected: ReadonlySet<number>
}

/** A past view from which so many members are missing that some shard may have lost all of its copies. */
export interface Outage {
  readonly view: View
  readonly missing: ReadonlySet<number>
  /** Those of the missing members that will not return. */
  readonly lost: ReadonlySet<number>
  /** Those of the missing members for which no shard waits: they are lost, or have been silent for too long. */
  readonly abandoned: ReadonlySet<number>
}

/**
 * The views (numbered member lists) whose members may have writes that a shard's new owner needs. Ceph calls them the
 * past intervals. Every acknowledged write is on all holders of its shard in one of these views.
 *
 * A view is settled once its holders have the newest copies of their shards. The writes of earlier views are then
 * called collected. The history has the last settled view, all later views, and any earlier view whose missing holders
 * may still return with writes.
 */
export class History {
  /** The ids of the members that are known not to return. */
  readonly exited: Set<number> = new Set()
  /** The ids of the members that have been silent for so long that their shards are served without them. */
  readonly timedOut: Set<number> = new Set()
  #settled = 0
  #views: PastView[] = []
  /**
   * The past views whose writes have reached the holders of a later view. Maps the digest of a member list to the
   * highest such view number. Only views in which some member has a disk are tracked.
   */
  readonly #collected = new Map<number, number>()
  /** The highest view number that has been dropped from `#collected` to keep that map within its limit. */
  #forgotten = 0

  /** The cost of checking one shard against all views, in the units of `TUNING.stepCost`. */
  get cost(): number {
    return this.#views.reduce((sum, { view }) => sum + view.members.length, 1)
  }

  /** The highest view number in this history. */
  get latest(): number {
    return this.#views.reduce((highest, { view }) => Math.max(highest, view.number), this.#settled)
  }

  /** The cluster whose voters have recorded the last settled view, or else all views. It is 0 if there is none. */
  get cluster(): number {
    const settled = this.#views.filter(({ view }) => view.number === this.#settled)
    const clusters = new Set((settled.length > 0 ? settled : this.#views).map(({ view }) => view.cluster))
    return clusters.size === 1 ? Math.max(...clusters) : 0
  }

  /** Returns whether this history has the given view or a later one. A later view inherits the earlier history. */
  includes({ number, digest }: Ballot): boolean {
    return this.#views.some(({ view }) => view.number > number || (view.number === number && view.digest === digest))
  }

  add(view: View): void {
    this.#insert([{ view, uncollected: idsOf(view.members) }])
  }

  /** Returns whether a member is in any of the views. */
  has(id: number): boolean {
    return this.#views.some(({ view }) => view.has(id))
  }

  /**
   * Returns whether the given view's writes have reached the holders of a later view, apart from the writes on missing
   * members that may still return. This is tracked only for views in which some member has a disk.
   */
  hasCollected({ number, digest }: Ballot): boolean {
    return number <= (this.#collected.get(digest) ?? this.#forgotten)
  }

  /**
   * Merges another history into this one. The history with the later settled view takes precedence. The older history
   * may come from the other side of a partition, so its views with disks are kept until their writes are collected.
   * That does not apply if voters have recorded the later view.
   * @param cluster - The cluster of this node's voters. Its history takes precedence over that of any other cluster.
   */
  merge(other: History, cluster = 0): void {
    const isForeign = (a: History, b: History): boolean => b.cluster === cluster && ![0, cluster].includes(a.cluster)
    if (cluster !== 0 && isForeign(other, this)) return
    if (cluster !== 0 && isForeign(this, other)) this.clear()
    const [older, newer] = other.#settled > this.#settled ? [this, other] : [other, this]
    const others = older.#views
    const mayDiverge = newer.cluster === 0
    const isDiverged = ({ view }: PastView): boolean =>
      mayDiverge && view.hasDisks && view.number <= older.#settled && !newer.hasCollected(view) && !newer.#find(view)
    const remaining = newer.#views.flatMap(({ view, uncollected }) => {
      if (!view.hasDisks || !older.hasCollected(view)) return { view, uncollected }
      const left = [...uncollected].filter((id) => older.#find(view)?.uncollected.has(id))
      return left.length === 0 ? [] : { view, uncollected: new Set(left) }
    })
    this.#views = [...others.filter(isDiverged), ...remaining]
    this.#settled = newer.#settled
    this.#insert(others)
    this.#forgotten = Math.max(this.#forgotten, other.#forgotten)
    this.#collect(other.#collected)
    for (const id of other.exited) this.exited.add(id)
    for (const id of other.timedOut) this.timedOut.add(id)
  }

  /** Forgets all views. */
  clear(): void {
    this.#views = []
    this.#settled = this.#forgotten = 0
    for (const known of [this.#collected, this.exited, this.timedOut]) known.clear()
  }

  /**
   * Returns whether a stored history has a settled view that is no part of this one, although voters have recorded this
   * one. The stored copy may then have keys that this cluster has never had.
   */
  isStrangerTo(stored: History, ids: readonly number[]): boolean {
    const last = stored.#views.find(({ view }) => view.number === stored.#settled)?.view
    const isOther = this.#settled > 0 && this.cluster !== 0 && stored.cluster !== this.cluster
    return isOther && last !== undefined && !this.hasCollected(last) && !ids.some((id) => this.has(id))
  }

  /** Returns whether a view after the last settled one has a missing member, whose copies may rival those of `current`. */
  hasInterruptedView(current: View, present: ReadonlySet<number>): boolean {
    const isInterrupted = ({ number, digest, members }: View): boolean =>
      number > this.#settled && digest !== current.digest && members.some(({ id }) => !present.has(id))
    return this.#views.some(({ view }) => isInterrupted(view))
  }

  /**
   * Marks `view` as settled: its holders now have the newest copies that any of its members had. Forgets the earlier
   * views, except those in `awaited`, whose missing members may still return with writes.
   */
  settle(view: View, awaited: readonly Outage[]): void {
    invariant(view.number > this.#settled, 'a view settles only after the last settled one')
    invariant(this.#find(view) !== undefined, 'a view is recorded before it settles')
    const kept = awaited.map((outage) => ({ view: outage.view, uncollected: outage.missing }))
    const earlier = this.#views.filter((past) => past.view.hasDisks && past.view.number < view.number)
    this.#collect(earlier.map((past) => [past.view.digest, past.view.number]))
    this.#views = [...kept, { view, uncollected: idsOf(view.members) }]
    this.#settled = view.number
    for (const ids of [this.exited, this.timedOut])
      for (const id of ids) if (!kept.some(({ uncollected }) => uncollected.has(id))) ids.delete(id)
  }

  /**
   * @param present - The members of the current view, and those whose disks they have.
   * @param isExclusive - Whether copies must not diverge, so that a shard waits even if it has an older copy.
   */
  outagesIn(present: ReadonlySet<number>, isExclusive: boolean): Outages {
    const { exited, timedOut } = this
    for (const id of present) for (const ids of [exited, timedOut]) ids.delete(id)
    const outages = this.#views.map(({ view, uncollected }) => {
      const missing = view.members.filter(({ id }) => uncollected.has(id) && !present.has(id))
      const abandoned = missing.filter(({ id }) => exited.has(id) || timedOut.has(id))
      const lost = abandoned.filter(({ id, hasDisk }) => exited.has(id) || !hasDisk)
      return { view, missing: idsOf(missing), lost: idsOf(lost), abandoned: idsOf(abandoned) }
    })
    return new Outages(
      outages.filter(({ view, missing }) => view.mayBeOnlyOn(missing)),
      isExclusive,
    )
  }

  /** Returns whether a machine is in any of the views. */
  hasMachine(machine: number): boolean {
    return this.#views.some(({ view }) => view.members.some((member) => member.machine === machine))
  }

  /**
   * Returns whether some member of `current` has been running since the last completed view change. If no member has,
   * the whole cluster has restarted, and the disk of a missing member may have a later view.
   */
  isUnbrokenIn(current: View): boolean {
    const isLast = (view: View): boolean => view.number <= this.#settled && !this.hasCollected(view)
    return this.#views.some(({ view }) => isLast(view) && view.members.some(({ id }) => current.has(id)))
  }

  /** Returns the missing owners that have a disk. Each may know a later view than any present member. */
  missingOwners(present: ReadonlySet<number>): ViewMember[] {
    const isMissing = ({ id, hasDisk }: ViewMember): boolean => hasDisk && !present.has(id) && !this.exited.has(id)
    return this.#views.flatMap(({ view }) =>
      this.hasCollected(view) ? [] : view.placement.candidates.filter(isMissing),
    )
  }

  /**
   * Returns a function that tests whether a shard on a disk is obsolete. `ids` are the members that have written to
   * that disk.
   *
   * A stored shard is obsolete once the writes of the view in which it was stored have reached the holders of a later
   * view. There are two exceptions: the disk belongs to a holder in the last settled view, or the shard's only copies
   * were on missing members, and this disk is one of theirs.
   */
  obsoleteIn(ids: readonly number[]): (shard: number, storedIn: Ballot) => boolean {
    const wanting = this.#views.filter(
      ({ view, uncollected }) =>
        view.number <= this.#settled &&
        view.placement.candidates.some(({ id }) => uncollected.has(id) && ids.includes(id)),
    )
    const { cluster } = this
    const isCollected = (view: Ballot): boolean =>
      cluster === 0 ? this.hasCollected(view) : view.number < this.#settled
    return (shard, storedIn) =>
      isCollected(storedIn) &&
      !wanting.some(({ view, uncollected }) => !isCollected(view) || view.isOnlyOn(shard, uncollected))
  }

  /**
   * Returns whether a member's copy of a shard is no longer needed. That is the case if a later view change has
   * finished without the member, and the shard is not waiting for that member to return.
   * @param storedIds - The ids of the stored copies that the member has open, and of their earlier processes.
   */
  hasReplaced({ id, receivedIn }: LocalCopy, member: number, storedIds: readonly number[]): boolean {
    const isWanted = ({ view, uncollected }: PastView): boolean =>
      view.number === this.#settled
        ? uncollected.has(member)
        : view.number < this.#settled &&
          [member, ...storedIds].some((one) => uncollected.has(one)) &&
          view.isOnlyOn(id, uncollected)
    return receivedIn < this.#settled && !this.#views.some(isWanted)
  }

  checkInvariants(): void {
    invariant(this.#collected.size <= MAX_COLLECTED, 'a history remembers a bounded number of collected views')
    for (const past of this.#views) {
      const { view, uncollected } = past
      invariant(this.#find(view) === past, 'a history has each view once')
      invariant(
        uncollected.size > 0 && [...uncollected].every((id) => view.has(id)),
        'a view is kept for its own members',
      )
    }
  }

  write(into: ByteWriter): void {
    for (const number of [this.#forgotten, this.#collected.size, ...[...this.#collected].flat()]) into.integer(number)
    for (const number of [this.#settled, this.#views.length]) into.integer(number)
    for (const { view, uncollected } of this.#views) {
      view.write(into)
      for (const { id } of view.members)
        into.integer(!uncollected.has(id) ? 0 : this.exited.has(id) ? 2 : this.timedOut.has(id) ? 3 : 1)
    }
  }

  /** @throws {DecodeError} */
  static read(from: ByteReader, maxNumber: number): History {
    const history = new History()
    history.#forgotten = from.integer('a view number', 0, maxNumber)
    for (let left = from.integer('the number of views', 0, MAX_COLLECTED); left > 0; left--)
      history.#collected.set(from.integer('a digest'), from.integer('a view number', 0, maxNumber))
    history.#settled = from.integer('a view number', 0, maxNumber)
    for (let left = from.count('views'), room = MAX_MEMBERS; left > 0; left--) {
      const view = View.read(from, maxNumber, room)
      const uncollected = new Set<number>()
      room -= view.members.length
      for (const { id } of view.members) {
        const state = from.integer("a member's state", 0, 3)
        if (state > 0) uncollected.add(id)
        if (state > 1) history[state === 2 ? 'exited' : 'timedOut'].add(id)
      }
      history.#views.push({ view, uncollected })
    }
    return history
  }

  #find({ number, digest }: Ballot): PastView | undefined {
    return this.#views.find(({ view }) => view.number === number && view.digest === digest)
  }

  #collect(views: Iterable<readonly [digest: number, number: number]>): void {
    const collected = this.#collected
    for (const [digest, number] of views) if (!this.hasCollected({ number, digest })) collected.set(digest, number)
    if (collected.size <= MAX_COLLECTED) return
    for (const [digest, number] of [...collected].sort((a, b) => b[1] - a[1]).slice(MAX_COLLECTED)) {
      this.#forgotten = Math.max(this.#forgotten, number)
      collected.delete(digest)
    }
  }

  /**
   * Adds the views that are later than the last settled view. Of views with the same members, only the latest is kept.
   */
  #insert(views: readonly PastView[]): void {
    const later = new Map<number, PastView>()
    for (const past of [...this.#views, ...views])
      if (past.view.number > (later.get(past.view.digest)?.view.number ?? this.#settled))
        later.set(past.view.digest, past)
    this.#views = [...this.#views.filter(({ view }) => view.number <= this.#settled), ...later.values()]
  }
}

/** Finds the shards that may lack writes, because all of their holders in some past view are missing. */
export class Outages {
  readonly #outages: readonly Outage[]
  readonly #isExclusive: boolean

  constructor(outages: readonly Outage[], isExclusive: boolean) {
    this.#outages = outages
    this.#isExclusive = isExclusive
  }

  /**
   * Returns whether a shard must wait for a missing member.
   * @param copy - Its newest copy. The owner in that copy's view had collected the writes of all earlier views.
   */
  isAwaited(shard: number, copy: Stamp | undefined): boolean {
    if (!this.#isExclusive && (copy?.version ?? 0) > 0) return false
    const writtenIn = this.#isExclusive ? (copy?.view ?? 0) : 0
    return this.#outages.some((outage) => outage.view.number >= writtenIn && needs(outage, shard, outage.abandoned))
  }

  /**
   * Returns whether a member's copy may lack the writes of a past view in which the shard's holders are all gone for
   * good. The copy cannot lack them if the member was in that view and already had the copy, because it then received
   * every write.
   */
  isOutdated({ id, copy, receivedIn }: LocalCopy, member: number): boolean {
    const hasWrites = (view: View): boolean =>
      copy.view >= view.number || (receivedIn <= view.number && view.has(member))
    return this.#outages.some(({ view, lost }) => !hasWrites(view) && view.isOnlyOn(id, lost))
  }

  /** Returns the outages in which all holders of some shard are gone for good. */
  *findLost(): Work<Outage[]> {
    const found: Outage[] = []
    for (const outage of this.#outages) {
      const { view, lost } = outage
      if (view.mayBeOnlyOn(lost) && (yield* someShard(view, (shard) => view.isOnlyOn(shard, lost)))) found.push(outage)
    }
    return found
  }

  /**
   * Returns the outages in which all holders of some shard are missing, and at least one of those holders may return.
   */
  *findAwaited(): Work<Outage[]> {
    const found: Outage[] = []
    for (const outage of this.#outages)
      if (awaitedIn(outage).length > 0 && (yield* someShard(outage.view, (shard) => needs(outage, shard, outage.lost))))
        found.push(outage)
    return found
  }
}

/** Returns the missing holders of an outage that may still return. */
export function awaitedIn({ view, missing, lost }: Outage): ViewMember[] {
  return view.placement.candidates.filter(({ id }) => missing.has(id) && !lost.has(id))
}

/** Returns the missing holders of an outage that are gone for good. */
export function lostIn({ view, lost }: Outage): ViewMember[] {
  return view.placement.candidates.filter(({ id }) => lost.has(id))
}

/** Returns whether all holders of a shard are missing, and some of them are not among `gone`. */
function needs({ view, missing }: Outage, shard: number, gone: ReadonlySet<number>): boolean {
  return missing.size > gone.size && view.isOnlyOn(shard, missing) && !view.isOnlyOn(shard, gone)
}

function idsOf(members: readonly ViewMember[]): Set<number> {
  return new Set(members.map(({ id }) => id))
}

function* someShard(view: View, matches: (shard: number) => boolean): Work<boolean> {
  for (let shard = 0; shard < SHARD_COUNT; shard++) {
    if (matches(shard)) return true
    yield view.members.length
  }
  return false
}
