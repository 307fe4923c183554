import type { ByteReader, ByteWriter } from 'hearsay-common'
import { Clears } from './clears.ts'
import type { Ballot } from '../../../core/ports.ts'
import { SHARD_COUNT } from '../../../core/placement.ts'
import type { Stamp } from './shard-copy.ts'
import { View, type ViewMember } from './view.ts'
import type { Work } from './work.ts'

/** The most members that the views of a history have together. */
const MAX_MEMBERS = 16_384

/** A member's copy of the shard `id`, and the number of the view in which it has got it. */
interface LocalCopy {
  readonly id: number
  readonly copy: Stamp
  readonly receivedIn: number
}

/** A view in which an owner may have written. */
interface PastView {
  readonly view: View
  /** The members whose copies no settled view has collected since. */
  readonly uncollected: ReadonlySet<number>
}

/** A past view of which so many members are missing that a shard may have no holder left. */
interface Outage {
  readonly view: View
  readonly missing: ReadonlySet<number>
  /** Those of the missing members that will not return. */
  readonly lost: ReadonlySet<number>
}

/**
 * The last settled view, all later ones, and the earlier ones whose holders are still awaited. Every acknowledged write is
 * on all holders of its shard in one of them. Ceph calls this the past intervals.
 */
export class History {
  /** The ids of the members that are known not to return. */
  readonly exited: Set<number> = new Set()
  readonly clears: Clears = new Clears()
  #settled = 0
  #views: PastView[] = []

  /** The cost of judging one shard. */
  get cost(): number {
    return this.#views.reduce((sum, { view }) => sum + view.members.length, 1)
  }

  /** Returns whether this history has a view, or a later one, which has then inherited all that came before. */
  includes({ number, digest }: Ballot): boolean {
    return this.#views.some(({ view }) => view.number > number || (view.number === number && view.digest === digest))
  }

  add(view: View): void {
    this.#insert([{ view, uncollected: new Set(view.members.map(({ id }) => id)) }])
  }

  merge(other: History): void {
    const others = other.#settled > this.#settled ? this.#views : other.#views
    if (other.#settled > this.#settled) this.#views = other.#views
    this.#settled = Math.max(this.#settled, other.#settled)
    this.clears.merge(other.clears)
    this.#insert(others)
    for (const id of other.exited) this.exited.add(id)
  }

  /** Records that all holders in `view` have the newest copies that its members had. */
  settle(view: View, awaited: readonly Outage[]): void {
    const kept = awaited.map((outage) => ({ view: outage.view, uncollected: outage.missing }))
    this.#views = [...kept, { view, uncollected: new Set(view.members.map(({ id }) => id)) }]
    this.#settled = view.number
    for (const id of this.exited) if (!kept.some(({ uncollected }) => uncollected.has(id))) this.exited.delete(id)
  }

  /** @param awaitsExit - Whether a missing member is awaited until it is known to have exited. */
  outagesIn(current: View, awaitsExit: boolean): Outages {
    const present = new Set(current.members.map(({ id }) => id))
    for (const id of present) this.exited.delete(id)
    const outages = this.#views.map(({ view, uncollected }) => {
      const missing = [...uncollected].filter((id) => !present.has(id))
      const lost = missing.filter((id) => !awaitsExit || this.exited.has(id))
      return { view, missing: new Set(missing), lost: new Set(lost) }
    })
    return new Outages(outages.filter(({ view, missing }) => view.mayBeOnlyOn(missing)))
  }

  /** Returns whether the ring has settled without a member's copy, and does not wait for it. */
  hasReplaced({ id, receivedIn }: LocalCopy, member: number): boolean {
    const isWanted = ({ view, uncollected }: PastView): boolean =>
      uncollected.has(member) &&
      (view.number === this.#settled || (view.number < this.#settled && view.isOnlyOn(id, uncollected)))
    return receivedIn < this.#settled && !this.#views.some(isWanted)
  }

  write(into: ByteWriter): void {
    this.clears.write(into)
    for (const number of [this.#settled, this.#views.length]) into.integer(number)
    for (const { view, uncollected } of this.#views) {
      view.write(into)
      for (const { id } of view.members) into.integer(uncollected.has(id) ? 1 + Number(this.exited.has(id)) : 0)
    }
  }

  /** @throws {DecodeError} */
  static read(from: ByteReader, maxNumber: number): History {
    const history = new History()
    history.clears.merge(Clears.read(from))
    history.#settled = from.integer('a view number', 0, maxNumber)
    for (let left = from.count('views'), room = MAX_MEMBERS; left > 0; left--) {
      const view = View.read(from, maxNumber, room)
      const uncollected = new Set<number>()
      room -= view.members.length
      for (const { id } of view.members) {
        const state = from.integer("a member's state", 0, 2)
        if (state > 0) uncollected.add(id)
        if (state > 1) history.exited.add(id)
      }
      history.#views.push({ view, uncollected })
    }
    return history
  }

  /** Of the unsettled views with the same members, the latest stands for all. */
  #insert(views: readonly PastView[]): void {
    const later = new Map<number, PastView>()
    for (const past of [...this.#views, ...views])
      if (past.view.number > (later.get(past.view.digest)?.view.number ?? this.#settled))
        later.set(past.view.digest, past)
    this.#views = [...this.#views.filter(({ view }) => view.number <= this.#settled), ...later.values()]
  }
}

/** Finds the shards of which a view has not collected every write. */
export class Outages {
  readonly #outages: readonly Outage[]

  constructor(outages: readonly Outage[]) {
    this.#outages = outages
  }

  /**
   * Returns whether a shard must wait for a missing member.
   * @param writtenIn - The view of its newest copy, whose owner had collected the writes of all earlier views.
   */
  isAwaited(shard: number, writtenIn: number): boolean {
    return this.#outages.some((outage) => outage.view.number >= writtenIn && isAwaited(outage, shard))
  }

  /** Returns whether a member's copy may lack writes that are lost. In a view, each write goes to all members with a copy. */
  isOutdated({ id, copy, receivedIn }: LocalCopy, member: number): boolean {
    const hasWrites = (view: View): boolean =>
      copy.view >= view.number || (receivedIn <= view.number && view.has(member))
    return this.#outages.some(({ view, lost }) => !hasWrites(view) && view.isOnlyOn(id, lost))
  }

  /** Returns the members with which the last copies of some shard were lost. */
  *findLost(): Work<ViewMember[]> {
    const members: ViewMember[] = []
    for (const { view, lost } of this.#outages)
      if (view.mayBeOnlyOn(lost) && (yield* someShard(view, (shard) => view.isOnlyOn(shard, lost))))
        members.push(...view.placement.candidates.filter(({ id }) => lost.has(id)))
    return members
  }

  /** Returns the outages that keep some shard waiting. */
  *findAwaited(): Work<Outage[]> {
    const found: Outage[] = []
    for (const outage of this.#outages)
      if (awaitedIn(outage).length > 0 && (yield* someShard(outage.view, (shard) => isAwaited(outage, shard))))
        found.push(outage)
    return found
  }
}

/** Returns the holders that may still return. */
export function awaitedIn({ view, missing, lost }: Outage): ViewMember[] {
  return view.placement.candidates.filter(({ id }) => missing.has(id) && !lost.has(id))
}

function isAwaited({ view, missing, lost }: Outage, shard: number): boolean {
  return missing.size > lost.size && view.isOnlyOn(shard, missing) && !view.isOnlyOn(shard, lost)
}

function* someShard(view: View, matches: (shard: number) => boolean): Work<boolean> {
  for (let shard = 0; shard < SHARD_COUNT; shard++) {
    if (matches(shard)) return true
    yield view.members.length
  }
  return false
}
