import { errorMessage } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { RecordStorage } from '../core/record-storage.ts'
import type { ClosableStorage } from '../host/host.ts'
import type { Context } from './context.ts'

const RETRY_MS = 200
/** How long the copy of a worker that has gone is left for its successor. */
const SUCCESSOR_MS = 60_000
/** How long the idle copies are left for the workers that start together with this one, unless `ready()` is called. */
const UNASKED_MS = 1000
/** A replica that has found this many others on its host does not wait for more. */
const MAX_AWAITED = 32

/** A durable replica, as {@link SiblingCopies} uses it. */
export interface DurableReplica {
  readonly isClosed: () => boolean
  /** The live members that have a replica too. */
  readonly peers: () => readonly PeerId[]
  /** Syncs with those members. */
  readonly sync: () => Promise<void>
  /** Merges another copy. Resolves with whether all of its content is now saved in this replica's own copy. */
  readonly merge: (other: RecordStorage) => Promise<boolean>
}

/**
 * Collects what the other workers of a host have left in the folder that they share. Any of their copies may be the only
 * one with some write, so a replica is complete only when it has merged those that are not in use.
 */
export class SiblingCopies {
  readonly #context: Context
  readonly #storage: ClosableStorage | undefined
  readonly #replica: DurableReplica
  #merging: Promise<number> | undefined
  #isComplete: boolean

  constructor(context: Context, storage: ClosableStorage | undefined, replica: DurableReplica) {
    this.#context = context
    this.#storage = storage
    this.#replica = replica
    this.#isComplete = storage?.copy === undefined
    if (storage?.copy?.hasOthers === true) void this.#mergeUnasked()
  }

  /** Syncs the replica. The first call also merges the idle copies, and waits for workers that are about to release one. */
  async catchUp(): Promise<void> {
    const { host } = this.#context
    await this.#replica.sync()
    while (!this.#isComplete && !this.#replica.isClosed()) {
      const inUse = await this.#merge()
      if (this.#hasMet(inUse)) this.#isComplete = true
      else await new Promise<void>((resolve) => host.schedule(RETRY_MS, resolve))
      if (inUse > 0) await this.#replica.sync()
    }
  }

  /**
   * Call it when a member has gone. If its copy stayed until the next start, the copy could outlive the tombstones of its
   * keys.
   */
  onMemberGone(): void {
    if (this.#storage?.copy === undefined) return
    this.#context.host.schedule(SUCCESSOR_MS, () => this.#mergeOrWarn())
  }

  /** Merges the idle copies of an application that does not call `ready()`. */
  async #mergeUnasked(): Promise<void> {
    const { host, joined } = this.#context
    await joined.catch(() => {})
    await new Promise<void>((resolve) => host.schedule(UNASKED_MS, resolve))
    if (this.#isComplete || this.#replica.isClosed()) return
    await this.#replica.sync().catch(() => {}) // the replica reports why it cannot sync
    this.#mergeOrWarn()
  }

  #mergeOrWarn(): void {
    const onError = (error: unknown): unknown =>
      this.#replica.isClosed() || this.#context.warn({ code: 'ERR_FILE', message: errorMessage(error) })
    if (!this.#replica.isClosed()) this.#merge().catch(onError)
  }

  /** Resolves with the number of other copies that are in use. */
  #merge(): Promise<number> {
    const start = async (): Promise<number> => (await this.#storage?.copy?.mergeOthers(this.#replica.merge)) ?? 0
    return (this.#merging ??= start().finally(() => (this.#merging = undefined)))
  }

  /** Returns whether the replica knows the users of those copies, or a replica on another host to which they hand over. */
  #hasMet(inUse: number): boolean {
    const { node, membership } = this.#context
    const hosts = this.#replica.peers().map((peer) => node.member(membership.nameOf(peer) ?? '')?.host)
    return hosts.length >= Math.min(inUse, MAX_AWAITED) || hosts.some((host) => host !== node.member(node.name)?.host)
  }
}
