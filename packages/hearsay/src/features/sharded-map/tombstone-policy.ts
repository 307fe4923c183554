import type { BaseContext } from '../ring/index.ts'
import type { Replication } from './protocol/replication.ts'
import { type Dot, Entry } from './protocol/shard-copy.ts'
import { TOMBSTONE_MS } from './protocol/tombstones.ts'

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

  /** Keeps writing tombstones for as long as a failed member may be on the other side of a partition. */
  onFailed(name: string, instance: number): void {
    this.#replication.keepTombstones(TOMBSTONE_MS)
    if (this.#failed.size === 0) this.#context.host.schedule(TOMBSTONE_MS / 3, () => this.#reviewFailed())
    this.#failed.set(name, { instance, hasExited: false })
  }

  /** Whether a member may be serving other copies of the keys, as of the last {@link checkFailed}. */
  get hasOtherSide(): boolean {
    const { mayBeSplit, awaited } = this.#replication
    return mayBeSplit && (awaited.length > 0 || this.#failed.entries().some((member) => this.#mayServe(...member)))
  }

  /** Finds out which of the failed members have exited. */
  checkFailed(): void {
    for (const [name, member] of this.#failed)
      if (this.#mayServe(name, member)) this.#owner.checkExit(name, member.instance, () => (member.hasExited = true))
  }

  #mayServe(name: string, { hasExited }: { readonly hasExited: boolean }): boolean {
    return !hasExited && this.#context.node.member(name)?.status === 'failed'
  }

  #reviewFailed(): void {
    if (this.#owner.isStopped()) return
    const { host } = this.#context
    for (const [name, member] of this.#failed) if (!this.#mayServe(name, member)) this.#failed.delete(name)
    this.checkFailed()
    if (this.#failed.size === 0) return
    this.#replication.keepTombstones(TOMBSTONE_MS)
    host.schedule(TOMBSTONE_MS / 3, () => this.#reviewFailed())
  }
}
