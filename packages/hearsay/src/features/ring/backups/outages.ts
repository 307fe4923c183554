import type { ByteReader, ByteWriter } from 'hearsay-common'
import { SHARD_COUNT } from '../protocol/placement.ts'
import { type Holder, View } from './view.ts'

const MAX_VIEWS = 32
/** How long a loss is remembered, in microseconds. Until then, a member that returns discards its older copies. */
const LOSS_US = 3_600_000_000

/** A member that has gone without handing its copies over. */
interface Absence {
  /** Whether the member is known not to return. */
  hasExited: boolean
  isReported: boolean
}

/**
 * Finds the shards whose holders are all gone. A write reaches all holders of some view since the ring was last settled,
 * so a shard is safe if each of those views has a holder that remains.
 */
export class Outages {
  readonly #absences = new Map<number, Absence>()
  /** Whether an absent member may return with its copies, so that its shards must wait for it. */
  readonly #waitsForExit: boolean
  /** When the ring first settled after the holders of a view were known to be gone. */
  readonly #lostAt = new WeakMap<View, number>()
  #views: View[] = []
  /** The views in which some shard has no holder left. Undefined if they must be computed again. */
  #affected: View[] | undefined
  #settled = { digest: 0, at: 0 }

  constructor(waitsForExit: boolean) {
    this.#waitsForExit = waitsForExit
  }

  /** The absent members that keep shards unavailable. */
  get awaited(): Holder[] {
    if (!this.#waitsForExit) return []
    const absent = this.#outages.flatMap(({ holders }) => holders.filter((holder) => this.#isAbsent(holder)))
    return [...new Map(absent.map((holder) => [holder.instance, holder])).values()].filter((one) => !this.#isLost(one))
  }

  /** Records a view in which an owner may have written. */
  onView(view: View): void {
    if (this.#views.includes(view)) return
    if (this.#views.push(view) > MAX_VIEWS) this.#views.splice(MAX_VIEWS / 2, 1)
    this.#affected = undefined
  }

  /** Records that each shard has all its copies in `view`. */
  onSettled(view: View, now: number): void {
    const isKept = (old: View): boolean => {
      const isAwaited = old.holders.some((holder) => this.#isAbsent(holder) && !this.#isLost(holder))
      if (isAwaited) return true
      if (!this.#lostAt.has(old)) this.#lostAt.set(old, now)
      return now - (this.#lostAt.get(old) as number) < LOSS_US
    }
    this.#settled = { digest: view.digest, at: now }
    this.#keep([...(this.#waitsForExit ? this.#outages.filter(isKept) : []), view])
  }

  onAbsent(instance: number, hasExited: boolean): void {
    const known = this.#absences.get(instance)
    if (known === undefined) this.#absences.set(instance, { hasExited, isReported: false })
    else known.hasExited ||= hasExited
    this.#affected = undefined
  }

  onReturned(instance: number): void {
    if (this.#absences.delete(instance)) this.#affected = undefined
  }

  /** Returns whether a shard of which no live member has a copy must wait for its holders. */
  isUnavailable(shard: number): boolean {
    if (!this.#waitsForExit) return false
    return this.#outages.some((view) => this.#isOrphan(view, shard) && !view.holdersOf(shard).every(this.#isLost))
  }

  /** Returns the members with which the last copies of some shard were lost, each of them once. */
  takeLost(): string[] {
    const names: string[] = []
    for (const view of this.#outages) {
      const lost = view.holders.filter(this.#isLost)
      if (lost.every(({ instance }) => this.#absences.get(instance)?.isReported)) continue
      if (!hasShardOf(view, this.#isLost)) continue
      for (const { name, instance } of lost) {
        ;(this.#absences.get(instance) as Absence).isReported = true
        if (!names.includes(name)) names.push(name)
      }
    }
    return names
  }

  /** Writes the outages for a member that has not seen them. */
  write(into: ByteWriter): void {
    const views = this.#waitsForExit ? this.#outages : []
    for (const number of [this.#settled.digest, this.#settled.at, views.length]) into.integer(number)
    for (const view of views) {
      view.write(into)
      for (const holder of view.holders) into.integer(this.#isAbsent(holder) ? 1 + Number(this.#isLost(holder)) : 0)
    }
  }

  /**
   * Adopts the outages of a member with the same view. If it has seen the ring settle later, the views from before are obsolete.
   * @param openedAt - When this node opened the ring, on the ring's clock.
   * @returns A test for the shards of which this node's copy may be older than the copies that are gone, if there are any.
   * @throws {DecodeError}
   */
  read(from: ByteReader, current: View, self: Holder, openedAt: number): ((shard: number) => boolean) | undefined {
    const digest = from.integer('a digest')
    const settledAt = from.integer('a time')
    const known = this.#views.find((view) => view.digest === digest)
    const isLater = settledAt > this.#settled.at
    const isObsolete = known === undefined && settledAt < this.#settled.at
    const listed = new Set<number>()
    const missed: View[] = []
    for (let left = from.integer('the number of views', 0, MAX_VIEWS); left > 0; left--) {
      const view = View.read(from)
      const states = view.holders.map(() => from.integer('a state', 0, 2))
      if (!this.#waitsForExit || isObsolete) continue
      listed.add(view.digest)
      for (const [i, { name, instance }] of view.holders.entries())
        if (states[i] !== 0 && current.members.get(name)?.instance !== instance)
          this.onAbsent(instance, states[i] === 2)
      if (this.#views.some((own) => own.digest === view.digest)) continue
      this.onView(view)
      if (openedAt < view.since && view.members.get(self.name)?.instance !== self.instance) missed.push(view)
      if (openedAt > settledAt) this.takeLost() // the others have reported it
    }
    if (isLater) {
      this.#settled = { digest, at: settledAt }
      const isKept = (view: View): boolean =>
        view.digest === current.digest || listed.has(view.digest) || view.since >= (known?.since ?? settledAt)
      this.#keep(this.#views.filter(isKept))
    }
    return missed.length === 0 ? undefined : (shard) => missed.some((view) => this.#isOrphan(view, shard))
  }

  get #outages(): View[] {
    return (this.#affected ??= this.#views.filter((view) => hasShardOf(view, this.#isAbsent)))
  }

  #keep(views: View[]): void {
    const listed = new Set(views.flatMap(({ members }) => [...members.values()].map(({ instance }) => instance)))
    for (const instance of this.#absences.keys()) if (!listed.has(instance)) this.#absences.delete(instance)
    this.#views = views
    this.#affected = undefined
  }

  #isOrphan(view: View, shard: number): boolean {
    const holders = view.holdersOf(shard)
    return holders.length > 0 && holders.every(this.#isAbsent)
  }

  readonly #isAbsent = ({ instance }: Holder): boolean => this.#absences.has(instance)

  readonly #isLost = ({ instance }: Holder): boolean =>
    this.#waitsForExit ? this.#absences.get(instance)?.hasExited === true : this.#absences.has(instance)
}

/** Returns whether all holders of some shard match. */
function hasShardOf(view: View, matches: (holder: Holder) => boolean): boolean {
  const { holders, placement } = view
  const matching = holders.filter(matches)
  if (!matching.some(({ backups }) => matching.length > Math.min(Number(backups), holders.length - 1))) return false
  const names = new Set(matching.map(({ name }) => name))
  // Each possible set of holders has many shards, unless the ring is large.
  const shards = Math.min(SHARD_COUNT, 64 * Math.pow(holders.length, 3))
  for (let shard = 0; shard < shards; shard++)
    if (names.has(placement.owner(shard)?.name ?? '') && view.holdersOf(shard).every(matches)) return true
  return false
}
