import { errorMessage } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { RecordStorage } from '../core/record-storage.ts'
import type { ClosableStorage } from '../host/host.ts'
import type { Context } from './context.ts'
import { dataDirectory } from './data-directory.ts'

const RETRY_MS = 200
/** How long the copy of a worker that has gone is left for its successor. */
const SUCCESSOR_MS = 60_000
/** How long the idle copies are left for the workers that start together with this one, unless `ready()` is called. */
const UNASKED_MS = 1000
/** A replica that has found this many others on its host does not wait for more. */
const MAX_AWAITED = 32
/** How long a replica waits for a worker that holds a copy and does not respond, if there is another replica. */
const HUNG_MS = 10_000

/** A durable replica, as {@link SiblingCopies} uses it. */
export interface DurableReplica {
  readonly isClosed: () => boolean
  /** The live members that have a replica too. */
  readonly peers: () => readonly PeerId[]
  /** Syncs with those members. */
  readonly sync: () => Promise<void>
  /** Fetches the state of one member. Resolves with whether it has arrived, and that member has loaded a copy. */
  readonly fetch: (peer: PeerId) => Promise<boolean>
  /** Merges another copy. Resolves with whether all of its content is now saved in this replica's own copy. */
  readonly merge: (other: RecordStorage) => Promise<boolean>
}

/**
 * Collects what the other workers of a host have left in the folder that they share. Any of their copies may be the only
 * one with some write, so a replica is complete only when it has merged those that are not in use, and has fetched
 * the others from their workers.
 */
export class SiblingCopies {
  readonly #context: Context
  readonly #storage: ClosableStorage | undefined
  readonly #replica: DurableReplica
  #merging: Promise<number> | undefined
  #collecting: Promise<void> | undefined
  #isComplete: boolean

  constructor(context: Context, storage: ClosableStorage | undefined, replica: DurableReplica) {
    this.#context = context
    this.#storage = storage
    this.#replica = replica
    this.#isComplete = storage?.copy === undefined
    if (storage?.copy?.hasOthers === true) void this.#mergeUnasked()
  }

  /** Syncs the replica. The first call also collects the content of all other copies. */
  async catchUp(): Promise<void> {
    await this.#replica.sync()
    if (!this.#isComplete) await (this.#collecting ??= this.#collect().finally(() => (this.#collecting = undefined)))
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

  /**
   * A copy is in use either as a worker's own, or because a worker is merging it. If as many workers had their own copy
   * before a pass as the pass finds in use, no merge is under way. Those workers then have all that this one lacks.
   */
  async #collect(): Promise<void> {
    const { host, warn } = this.#context
    const deadline = host.now() + HUNG_MS
    let holders: PeerId[] = []
    await this.#merging
    while (!this.#replica.isClosed()) {
      const awaited = Math.min(await this.#merge(), MAX_AWAITED)
      if (awaited === 0) break
      if (holders.length >= awaited) {
        holders = await this.#fetchFrom(holders)
        if (holders.length >= awaited) break
      }
      const { workers, mayBeHung } = await this.#workers()
      const found = await this.#fetchFrom(workers.filter((peer) => !holders.includes(peer)))
      holders.push(...found)
      if (found.length > 0) continue
      if (mayBeHung && host.now() >= deadline && this.#replica.peers().length > 0) {
        await Promise.all([this.#fetchFrom(holders), this.#replica.sync()])
        const problem = `a process that does not respond holds a copy beside ${this.#storage?.copy?.folder}`
        warn({ code: 'ERR_FILE', message: `${problem}; its last writes may be missing until it resumes or is stopped` })
        break
      }
      await new Promise<void>((resolve) => host.schedule(RETRY_MS, resolve))
    }
    this.#isComplete = true
  }

  /** Resolves with those of the members that have sent the state of a copy. */
  async #fetchFrom(peers: readonly PeerId[]): Promise<PeerId[]> {
    if (this.#replica.isClosed()) return []
    const results = await Promise.all(peers.map(this.#replica.fetch))
    return peers.filter((_, i) => results[i])
  }

  /** Returns the other members that may share the folder, and whether a process besides them may hold a copy. */
  async #workers(): Promise<{ readonly workers: PeerId[]; readonly mayBeHung: boolean }> {
    const { host, node, membership, settings, use } = this.#context
    const dataDir = settings.dataDir === undefined ? undefined : `${host.files.resolve(settings.dataDir)}/`
    const isInDataDir = dataDir !== undefined && this.#storage?.copy?.folder.startsWith(dataDir) === true
    const running = isInDataDir ? await use(dataDirectory).running() : undefined
    const ownHost = node.member(node.name)?.host
    const workers = node.members().flatMap((member) => {
      const isNear = running?.has(Number.parseInt(member.instance ?? '', 16)) ?? member.host === ownHost
      const isUp = member.status !== 'suspect' && member.status !== 'failed' && member.status !== 'left'
      return isNear && isUp && member.name !== node.name ? (membership.peerOf(member.name) ?? []) : []
    })
    const mayBeHung =
      running === undefined
        ? this.#replica.peers().some((peer) => !workers.includes(peer))
        : running.size > workers.length + 1
    return { workers, mayBeHung }
  }
}
