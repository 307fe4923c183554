import { HearsayError } from 'hearsay-common'
import type { RingStats } from './api.ts'
import { inBackground, type RingContext } from './context.ts'
import type { Archive, SavedShards } from './options.ts'
import { shardOf } from './protocol/placement.ts'
import type { Availability } from './protocol/replication/primary.ts'
import { type Replication, TOMBSTONE_MS } from './protocol/replication/replication.ts'
import {
  type Change,
  type Dot,
  Entry,
  MAX_COPIED_BYTES,
  MAX_SHARD_BYTES,
  sizeOf,
  type Stamp,
} from './protocol/replication/shard-copy.ts'
import type { Shard, ShardTable } from './protocol/replication/shard-table.ts'

const MAX_TOMBSTONES = 100_000
/** Tombstones do not count toward `maxBytes`, which allows one of them for this many bytes. */
const BYTES_PER_TOMBSTONE = 1024
/** The most that waits to be sent to one backup, in bytes. */
const MAX_BACKLOG = 512 * 1024 * 1024
/** What to do about keys whose holders have all failed. */
export const AWAITED_ADVICE =
  'repair the network, or give their keys up with node.remove(name, { prune: true }) or "hearsay remove --prune"'

/** The services that {@link Backups} needs from the rest of its ring. */
export interface BackupsOwner {
  /** Returns the keys on which a handler or a hold is running. */
  heldKeys(): Iterable<string>
  /** Called when a shard may have become available, or the ring settled. */
  onProgress(): void
  /** Brings the application's state in line with the served shards. It should stop once `isCurrent` returns false. */
  reconcile(isCurrent: () => boolean): Promise<void> | undefined
  /** Combines two values of a key. Without a result, the later one wins. */
  merge(key: string, ours: Uint8Array, theirs: Uint8Array): Uint8Array | undefined
}

/** Adapts a ring's {@link Replication} to promises, and applies the limits on memory. */
export class Backups {
  readonly replication: Replication
  readonly table: ShardTable
  readonly #ring: RingContext
  readonly #owner: BackupsOwner
  readonly #openedAt: number
  /** The view change after which the application's state is being updated. */
  #reconciling: object | undefined
  #tombstones = 0
  /** The members for which tombstones are kept, by name. One timer runs while there are any. */
  readonly #failed = new Map<string, { readonly instance: number; hasExited: boolean }>()
  readonly #unwatch: (() => void) | undefined
  #loading: Promise<void> | undefined
  #mustLoad: boolean
  #isProgressDue = false
  #isClosed = false

  constructor(ring: RingContext, owner: BackupsOwner) {
    const { host, node, settings, hasQuorum } = ring
    this.#ring = ring
    this.#owner = owner
    this.#openedAt = host.elapsed()
    const archive = settings.service?.archive
    this.#mustLoad = archive !== undefined
    this.#unwatch = archive?.watch({
      reload: () => this.#reload(),
      freeze: (withBackups) => this.#freeze(withBackups),
      isOnlyOwner: () => ring.ownership.placement.candidates.every(({ name }) => name === node.name),
    })
    this.replication = ring.replicate({
      instance: Number.parseInt(node.instance, 16),
      host: node.member(node.name)?.host ?? '',
      backups: settings.backups ?? 0,
      maxBytes: settings.maxBytes,
      openedAt: host.wallClock(),
      elapsed: () => host.elapsed(),
      hasQuorum,
      heldShards: () => new Set(Array.from(owner.heldKeys(), shardOf)),
      resolve: (...conflict) => this.#resolve(...conflict),
      isLoaded: (isOwner) => {
        if (isOwner && this.#mustLoad) this.#loading = this.#load(archive as Archive)
        return this.#loading === undefined
      },
    })
    this.table = this.replication.table
    // Another member may still bring a file with keys that this ring has never had.
    if (this.#mustLoad) this.replication.keepTombstones(TOMBSTONE_MS)
  }

  get isSettled(): boolean {
    return this.replication.isSettled && this.#reconciling === undefined && this.#loading === undefined
  }

  /** Changes whenever this node may have been replaced as an owner. Work from before then must not be saved. */
  get generation(): number {
    return this.replication.primary.resignedIn
  }

  /** The names of the members without which some keys are unavailable. */
  get awaited(): string[] {
    return this.replication.awaited.map(({ name }) => name)
  }

  get maxTombstones(): number {
    return Math.min(MAX_TOMBSTONES, this.#ring.settings.maxBytes() / BYTES_PER_TOMBSTONE)
  }

  /** Returns a shard's availability, and takes the shard over before the others if that is still to be done. */
  prepare(shard: number): Availability {
    const { primary, change } = this.replication
    const availability = change.isBlocked ? 'unavailable' : primary.availabilityOf(shard)
    if (availability !== 'collected') return availability
    this.#ring.run(() => primary.prepare(shard))
    return primary.availabilityOf(shard)
  }

  /** Returns the error for a key whose shard is `unavailable`. */
  unavailable(key: string): HearsayError {
    const { settings } = this.#ring
    const problem = `all copies of ${settings.describeKey(key)} in ${settings.subject} are on members that have failed`
    return new HearsayError('ERR_UNAVAILABLE', `${problem} (${this.awaited.join(', ')}): ${AWAITED_ADVICE}`)
  }

  /** Returns a shard to which this node may write. */
  open(id: number): Shard | undefined {
    return this.#ring.run(() => this.replication.primary.open(id))
  }

  /** Returns a key's entry with all pending writes. It may be a tombstone, or have expired. */
  get(key: string, shard: number = shardOf(key)): Entry | undefined {
    return this.table.get(shard)?.get(key)
  }

  nextStamp(shard: Shard): Stamp {
    return this.replication.primary.nextStamp(shard)
  }

  /** Returns the entry that marks a deletion. It is needed only if another member may be changing the key too. */
  tombstone(dot: Dot): Entry | undefined {
    const { replication } = this
    const now = this.#ring.host.elapsed()
    if (!replication.mayBeSplit) this.#tombstones = 0
    if (replication.isAlone && now - this.#openedAt < TOMBSTONE_MS) replication.keepTombstones(60_000) // it may meet a cluster
    if (!replication.mayBeSplit || this.#tombstones++ >= this.maxTombstones) return undefined
    return new Entry(dot, undefined, now + TOMBSTONE_MS)
  }

  /**
   * Returns the error for a write that has no room: `ERR_TOO_LARGE`, `ERR_STORE_FULL` or `ERR_BUSY`.
   * @param excess - By what share the write may exceed `maxBytes`.
   */
  checkRoom(shard: Shard, key: string, entry: Entry | undefined, excess = 0): HearsayError | undefined {
    const { subject } = this.#ring.settings
    const growth = sizeOf(key, entry) - sizeOf(key, shard.get(key))
    if (entry !== undefined && entry.length > MAX_COPIED_BYTES + 1) return tooLarge(entry.length - 1)
    if (shard.backups.some(({ backlog }) => backlog > MAX_BACKLOG))
      return new HearsayError('ERR_BUSY', `too many writes wait for a backup of ${subject}: retry later`)
    if (growth <= 0) return undefined
    if (shard.bytes + growth > MAX_SHARD_BYTES)
      return new HearsayError('ERR_TOO_LARGE', `the keys in one shard of ${subject} may have only 7 MiB together`)
    const full = this.findFull(shard, growth, excess)
    const advice = 'delete keys, shorten their TTLs, add members, or raise maxBytes'
    return full && new HearsayError('ERR_STORE_FULL', `${subject} has reached maxBytes on ${full.name}: ${advice}`)
  }

  /** Returns a holder of a shard that has no room for more bytes: this node, or the link to a backup. */
  findFull(shard: Shard, growth: number, excess = 0): { readonly name: string } | undefined {
    const { node, settings } = this.#ring
    const bytes = this.table.bytes + this.replication.primary.pending.bytes + growth
    if (bytes > settings.maxBytes() * (1 + excess)) return node
    return excess > 0 ? undefined : shard.backups.find((link) => link.isFull)
  }

  /** Changes a shard on all of its holders. Resolves with false if this node has lost it: the change may still take effect. */
  write(shard: Shard, change: Change): Promise<boolean> {
    return new Promise((resolve) => this.#ring.run(() => this.replication.primary.write(shard, change, resolve)))
  }

  /** Call it before showing what {@link get} has returned. Resolves like the last pending write, if there is one. */
  committed(id: number): true | Promise<boolean> {
    const shard = this.table.get(id)
    return shard?.pending === undefined || new Promise((resolve) => shard.afterPending(resolve))
  }

  stats(): Pick<RingStats, 'backups' | 'keys' | 'backupKeys' | 'keysWithoutBackup' | 'bytes'> {
    const { ownership, settings } = this.#ring
    const { backups = 0 } = settings
    const stats = { backups, keys: 0, backupKeys: 0, keysWithoutBackup: 0, bytes: this.table.bytes }
    this.table.forEach((shard, id) => {
      if (!ownership.isOwner(id)) return
      const { size } = shard.copy
      stats.keys += size
      if (shard.backups.reduce(countOpen, 0) < backups) stats.keysWithoutBackup += size
    })
    stats.backupKeys = this.table.keys - stats.keys
    return stats
  }

  onSendDue(): void {
    const { host, run } = this.#ring
    host.afterCallback(() => run(() => this.replication.flush()))
  }

  /** Tells the ring of progress, once for many events. */
  onProgress(): void {
    if (this.#isProgressDue) return
    this.#isProgressDue = true
    this.#ring.host.afterCallback(() => {
      this.#isProgressDue = false
      if (!this.#isClosed) this.#owner.onProgress()
    })
  }

  onRestored(): void {
    const { change } = this.replication
    const work = this.#owner.reconcile(() => this.replication.change === change && !this.#isClosed)
    const finish = (): void => {
      if (this.#reconciling === change) this.#reconciling = undefined
      this.onProgress()
    }
    this.#reconciling = change
    if (work === undefined) finish()
    else inBackground(work.then(finish))
  }

  /** Finds out whether the awaited members can return. */
  onAwaiting(): void {
    const { checkExit, run } = this.#ring
    for (const { name, instance, id } of this.replication.awaited)
      checkExit(name, instance, () => run(() => this.replication.onExited(id)))
    this.onProgress()
  }

  /** Keeps writing tombstones for as long as a failed member may be on the other side of a partition. */
  onFailed(name: string, instance: number): void {
    this.replication.keepTombstones(TOMBSTONE_MS)
    if (this.#failed.size === 0) this.#ring.host.schedule(TOMBSTONE_MS / 3, () => this.#reviewFailed())
    this.#failed.set(name, { instance, hasExited: false })
  }

  #reviewFailed(): void {
    if (this.#isClosed) return
    const { host, node, checkExit } = this.#ring
    for (const [name, member] of this.#failed) {
      if (member.hasExited || node.member(name)?.status !== 'failed') this.#failed.delete(name)
      else checkExit(name, member.instance, () => (member.hasExited = true))
    }
    if (this.#failed.size === 0) return
    this.replication.keepTombstones(TOMBSTONE_MS)
    host.schedule(TOMBSTONE_MS / 3, () => this.#reviewFailed())
  }

  /** Saves the shards that only this node will save, for a ring that has no owner left. @throws {HearsayError} */
  async save(): Promise<void> {
    await this.#loading
    const saved = this.#freeze(false)
    if (saved !== undefined) await this.#ring.settings.service?.archive?.save(saved)
  }

  close(): void {
    this.#isClosed = true
    this.#unwatch?.()
    this.#ring.run(() => this.replication.close())
  }

  #freeze(withBackups: boolean): SavedShards | undefined {
    this.#unwatch?.()
    const shards = this.#ring.run(() => this.replication.freeze(withBackups))
    const isEmpty = shards.every(([, copy]) => copy.size + copy.tombstones === 0)
    const { clears, time } = this.replication
    return isEmpty && (clears.latest === 0 || clears.latest < time - 1000 * TOMBSTONE_MS)
      ? undefined
      : { shards, savedAt: time, clears }
  }

  #reload(): void {
    if (this.#mustLoad || this.#loading !== undefined || this.#ring.ownership.self.weight === 0) return
    this.#mustLoad = true
    this.#ring.run(() => this.replication.reconnect())
  }

  /** Runs once all members have agreed on a view with this node, so no other member is still saving. */
  async #load(archive: Archive): Promise<void> {
    const { host, ownership, run } = this.#ring
    const { replication } = this
    const isWanted = (): boolean => !this.#isClosed && ownership.self.weight > 0
    this.#mustLoad = false
    const saved = await archive.load(isWanted)
    const { clears } = replication
    for (const one of saved) clears.merge(one.clears)
    for (const one of saved)
      for (const [prefix, time] of clears.missedBy(one.clears, one.savedAt))
        for (const [, copy] of one.shards) copy.clear(prefix, time)
    const shards = saved.flatMap((one) => one.shards)
    // In one turn, because the process may exit at any other.
    if (!this.#isClosed) run(() => shards.forEach(([id, copy]) => replication.restore(id, copy)))
    await new Promise<void>((resolve) => host.defer(resolve))
    this.#loading = undefined
    if (!this.#isClosed) run(() => replication.flush())
    this.onProgress()
  }

  #resolve(key: string, dot: Dot, ours: Entry, theirs: Entry): Entry {
    const { counters, settings, warn } = this.#ring
    const later = ours.version - theirs.version || ours.writer - theirs.writer
    const winner = later > 0 ? ours : theirs
    if (ours.isFinal !== theirs.isFinal) return ours.isFinal ? ours : theirs
    if (later === 0 || (ours.isTombstone && theirs.isTombstone)) return winner
    counters.conflicts++
    const merged = ours.value && theirs.value && this.#owner.merge(key, ours.value, theirs.value)
    if (merged !== undefined && merged.length <= MAX_COPIED_BYTES + 1)
      return new Entry(dot, merged, Math.max(ours.expiresAt, theirs.expiresAt))
    warn(
      'ERR_HANDOFF_CONFLICT',
      `${settings.describeKey(key)} was changed on both sides of a partition: the later change wins`,
    )
    return winner
  }
}

/** Returns the error for a value that is too large to be copied. */
export function tooLarge(bytes: number): HearsayError {
  return new HearsayError(
    'ERR_TOO_LARGE',
    `the value has ${bytes} bytes, but the limit with backups is ${MAX_COPIED_BYTES}`,
  )
}

function countOpen(count: number, { isClosed }: Shard['backups'][number]): number {
  return isClosed ? count : count + 1
}
