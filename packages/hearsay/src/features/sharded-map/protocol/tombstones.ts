import type { ReplicaContext } from './replica-context.ts'
import type { ReplicatedShards } from './replicated-shards.ts'
import { type Change, Entry } from './shard-copy.ts'

/** How long a tombstone is kept. It is also how long deletions keep leaving tombstones after a member has failed. */
export const TOMBSTONE_MS = 3_600_000
const MINUTE_MS = 60_000

type DeletingReplica = Pick<ReplicaContext, 'owner' | 'change' | 'isOrdered'> &
  Pick<ReplicatedShards, 'awaited' | 'view'>

/** Knows when removals must leave tombstones. README.md lists all cases. */
export class Tombstones {
  readonly #replica: DeletingReplica
  #until = 0

  constructor(replica: DeletingReplica) {
    this.#replica = replica
  }

  get mayBeSplit(): boolean {
    const { owner, awaited } = this.#replica
    return owner.elapsed() < this.#until || (awaited.length > 0 && !owner.register)
  }

  /**
   * Whether removals must leave tombstones, because a view change among members with disks is in progress. A disk may
   * still return with a write that was never acknowledged, and that write would bring a removed key back.
   */
  get isMerging(): boolean {
    const { change, view, isOrdered } = this.#replica
    return change.phase !== 'settled' && view?.hasDisks === true && !isOrdered
  }

  /** For how long deletions must still leave tombstones, as each batch reports it to the other members. */
  get minutesLeft(): number {
    return Math.max(0, Math.floor((this.#until - this.#replica.owner.elapsed()) / MINUTE_MS))
  }

  /** Adopts another member's {@link minutesLeft}. */
  adopt(minutes: number): void {
    this.keep(Math.min(minutes * MINUTE_MS, TOMBSTONE_MS))
  }

  /** Makes all members' deletions leave tombstones for some time. */
  keep(forMs: number): void {
    const { owner } = this.#replica
    if (owner.register === undefined) this.#until = Math.max(this.#until, owner.elapsed() + forMs)
  }

  /** Returns the change with a tombstone in place of each removal, if {@link isMerging} calls for that. */
  addTo(change: Change): Change {
    if (!this.isMerging) return change
    const tombstone = new Entry(change, undefined, this.#replica.owner.elapsed())
    return { ...change, entries: change.entries.map(([key, entry]) => [key, entry ?? tombstone] as const) }
  }
}
