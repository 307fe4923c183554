import type { BaseContext } from '../ring/index.ts'
import type { Replication } from './protocol/replication.ts'
import { type Dot, Entry } from './protocol/shard-copy.ts'
import { TOMBSTONE_MS } from './protocol/tombstones.ts'

/** For how long after a start an operator is expected to restore a backup. */
const RESTORE_MS = 86_400_000

/** The services that a {@link TombstonePolicy} needs from its holder. */
export interface TombstoneOwner {
  isStopped(): boolean
  /** Calls `onExited` if a failed member is known not to return. */
  checkExit(name: string, instance: number, onExited: () => void): void
}

/** Decides whether a client's deletion leaves a tombstone, from what the node knows about failed members. */
export class TombstonePolicy {
  readonly #context: BaseContext
  readonly #replication: Replication
  readonly #owner: TombstoneOwner
  readonly #openedAt: number
  /** The failed members, by name. While there are any, deletions leave tombstones, and a timer reviews the list. */
  readonly #failed = new Map<string, { readonly instance: number; hasExited: boolean }>()

  constructor(context: BaseContext, replication: Replication, owner: TombstoneOwner) {
    this.#context = context
    this.#replication = replication
    this.#owner = owner
    this.#openedAt = context.host.elapsed()
  }

  /**
   * Returns the tombstone for a deletion, or undefined if the key can simply be removed. A tombstone is needed only if
   * the other side of a partition may have the key too. The caller keeps them within `Account.maxTombstones`.
   */
  create(dot: Dot): Entry | undefined {
    const replication = this.#replication
    const now = this.#context.host.elapsed()
    if (replication.isAlone && now - this.#openedAt < TOMBSTONE_MS) replication.keepTombstones(60_000) // it may meet a cluster
    return replication.mayBeSplit ? new Entry(dot, undefined, now + TOMBSTONE_MS) : undefined
  }

  /**
   * Returns until when a tombstone should last for the sake of a restore, or 0. The map may have started empty, or from an
   * older directory, and a restore then takes a missing key for a lost one. Half of the limit is left to other tombstones.
   * @param added - The number of tombstones that the caller may have added, and that are not committed yet.
   */
  restorableUntil(added: number): number {
    const { local, account } = this.#replication
    const until = this.#openedAt + RESTORE_MS
    return this.#context.host.elapsed() < until && local.tombstones + added < account.maxTombstones / 2 ? until : 0
  }

  /** Keeps writing tombstones for as long as a failed member may be on the other side of a partition. */
  onFailed(name: string, instance: number): void {
    this.#replication.keepTombstones(TOMBSTONE_MS)
    if (this.#failed.size === 0) this.#context.host.schedule(TOMBSTONE_MS / 3, () => this.#reviewFailed())
    this.#failed.set(name, { instance, hasExited: false })
  }

  #reviewFailed(): void {
    if (this.#owner.isStopped()) return
    const { host, node } = this.#context
    for (const [name, member] of this.#failed) {
      if (member.hasExited || node.member(name)?.status !== 'failed') this.#failed.delete(name)
      else this.#owner.checkExit(name, member.instance, () => (member.hasExited = true))
    }
    if (this.#failed.size === 0) return
    this.#replication.keepTombstones(TOMBSTONE_MS)
    host.schedule(TOMBSTONE_MS / 3, () => this.#reviewFailed())
  }
}
