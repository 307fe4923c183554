import { errorMessage, HearsayError } from 'hearsay-common'
import type { WaitOptions } from 'hearsay-common/io'
import type { ViewRegister } from '../../core/ports.ts'
import type { UnconfirmedState } from '../../node/leave.ts'
import type { Context } from '../../plugin-api/context.ts'
import type { Finding } from '../../transport/ports.ts'
import { ANNOUNCE_MS, type BaseContext, BaseRing, listNames, type RingStats } from '../ring/index.ts'
import type { ShardedMapEvents } from './api.ts'
import type { SavedShards } from './map-file.ts'
import type { MapFolder } from './map-folder.ts'
import type { ReplicationEvent } from './protocol/protocol.ts'
import type { ReplicatedShards } from './protocol/replicated-shards.ts'
import { type Replication, TOMBSTONE_MS } from './protocol/replication.ts'
import type { ReplicationLayer } from './protocol/replication-layer.ts'
import { type Dot, Entry } from './protocol/shard-copy.ts'

const MAX_TOMBSTONES = 100_000
/** Tombstones do not count toward `maxBytes`, which allows one of them for this many bytes. */
const BYTES_PER_TOMBSTONE = 1024
/** The most keys that a report lists for the copies that a leaving member could not hand over. */
const MAX_REPORTED_KEYS = 10_000
/** What to do about keys whose holders have all failed. */
const AWAITED_ADVICE =
  'repair the network, or give their keys up with node.remove(name, { prune: true }) or "hearsay remove --prune"'

/** The settings and the services that a {@link Holder} needs from its plugin. */
export interface HolderOptions {
  readonly layer: ReplicationLayer
  /** Set with `requireQuorum`. */
  readonly register: ViewRegister | undefined
  readonly backups: number
  readonly maxBytes: () => number
  readonly folder: MapFolder | undefined
  /** Combines two values that were written on different sides of a partition. Without a result, the later one wins. */
  merge(ours: Uint8Array, theirs: Uint8Array): Uint8Array | undefined
  /** Keeps the node from closing until a save has ended. */
  track(saving: Promise<unknown>): void
  onStop(): void
}

/** This node as a holder of one map's shards. It connects the replication protocol to the map's ring, and to the node. */
export class Holder extends BaseRing<ShardedMapEvents> {
  readonly shards: ReplicatedShards
  readonly options: HolderOptions
  readonly #replication: Replication
  readonly #openedAt: number
  /** The members for which tombstones are kept, by name. One timer runs while there are any. */
  readonly #failed = new Map<string, { readonly instance: number; hasExited: boolean }>()
  readonly #unwatch: (() => void) | undefined
  #loading: Promise<void> | undefined
  #saving: Promise<UnconfirmedState[]> | undefined
  #tombstones = 0
  #losses = 0
  #isOnProbation = true
  #isProgressDue = false

  /** Call it within `run()`, so that the first events of the protocol find this holder. */
  constructor(plugin: Context, context: BaseContext, options: HolderOptions) {
    super(plugin, context)
    const { host, node, ownership, hasQuorum, run } = context
    const { layer, register, backups, maxBytes, folder } = options
    this.options = options
    this.#openedAt = host.elapsed()
    this.shards = this.#replication = layer.open(ownership, {
      instance: Number.parseInt(node.instance, 16),
      host: node.member(node.name)?.host ?? '',
      backups,
      maxBytes,
      register,
      openedAt: host.wallClock(),
      hasSavedCopies: folder !== undefined,
      elapsed: () => host.elapsed(),
      hasQuorum,
      resolve: (...conflict) => this.#resolve(...conflict),
    })
    this.#unwatch = folder?.watch({
      reload: () => run(() => this.#replication.reload()),
      freeze: (withBackups) => this.#freeze(withBackups),
      isOnlyOwner: () => ownership.placement.candidates.every(({ name }) => name === node.name),
    })
    // Another member may still bring a file with keys that this map has never had.
    if (folder !== undefined) this.#replication.keepTombstones(TOMBSTONE_MS)
  }

  get maxTombstones(): number {
    return Math.min(MAX_TOMBSTONES, this.options.maxBytes() / BYTES_PER_TOMBSTONE)
  }

  /** Returns the entry that marks a deletion. It is needed only if another member may be changing the key too. */
  tombstone(dot: Dot): Entry | undefined {
    const replication = this.#replication
    const now = this.context.host.elapsed()
    if (!replication.mayBeSplit) this.#tombstones = 0
    if (replication.isAlone && now - this.#openedAt < TOMBSTONE_MS) replication.keepTombstones(60_000) // it may meet a cluster
    if (!replication.mayBeSplit || this.#tombstones++ >= this.maxTombstones) return undefined
    return new Entry(dot, undefined, now + TOMBSTONE_MS)
  }

  /** Returns the error for a key whose shard is `unavailable`. */
  unavailable(): HearsayError {
    const problem = `all copies of a key in ${this.context.settings.subject} are on members that have failed`
    return new HearsayError('ERR_UNAVAILABLE', `${problem} (${this.#listAwaited()}): ${AWAITED_ADVICE}`)
  }

  onEvent(event: ReplicationEvent): void {
    const { host, run } = this.context
    if (event.type === 'send-due') host.afterCallback(() => run(() => this.#replication.flush()))
    else if (event.type === 'load-due') this.#loading = this.#load(this.options.folder as MapFolder)
    else if (event.type === 'failed') this.#onFailed(event.name, event.instance)
    else if (event.type === 'loss') this.#onLoss(event.members)
    else if (event.type === 'rejected') this.plugin.countDrop('ERR_OUT_OF_RANGE')
    else {
      for (const { name, instance, id } of event.type === 'awaiting' ? this.shards.awaited : [])
        this.#checkExit(name, instance, () => run(() => this.#replication.onExited(id)))
      this.#scheduleProgress()
    }
  }

  override updateWeight(): void {
    this.#isOnProbation &&= this.#mustWaitForVote()
    super.updateWeight(!this.#isOnProbation)
  }

  override onProgress(): void {
    if (this.#isOnProbation && !this.#mustWaitForVote()) this.updateWeight()
    super.onProgress()
  }

  /** Saves the shards if no member is left to take them, and otherwise reports the `keys`. */
  override async conclude(keys: readonly string[], limits: WaitOptions): Promise<UnconfirmedState[]> {
    const { folder } = this.options
    const hasNoOwner = (): boolean => this.context.ownership.placement.candidates.length === 0
    if (folder !== undefined && this.#saving === undefined && !this.isStopped && hasNoOwner()) {
      const isAgreed = (): boolean => this.#replication.isOwnerless || !hasNoOwner()
      await this.waiters.wait(isAgreed, { ...limits, timeoutMs: ANNOUNCE_MS }).catch(() => {})
      if (!hasNoOwner() && !this.#saving) return this.conclude(await this.handOver(limits), limits)
      if (!this.isStopped) this.options.track((this.#saving ??= this.#save(folder)))
    }
    return this.#saving ?? (keys.length === 0 ? [] : [this.reportKeys(keys)])
  }

  override findings(): Finding[] {
    const { settings, ownership } = this.context
    const { backups } = this.options
    const holders = this.shards.view?.placement.candidates.length ?? Number.POSITIVE_INFINITY
    const findings = super.findings()
    if (ownership.self.weight > 0 && holders <= backups) {
      const message = `${settings.subject} needs ${backups + 1} members for its backups, but has ${holders}, so a crash can lose keys`
      findings.push({
        code: 'ERR_NO_BACKUP',
        message,
        advice: 'start more members that open the map with a weight above 0',
      })
    }
    if (this.shards.awaited.length > 0) {
      const message = `${settings.subject} has keys whose only copies are on failed members: ${this.#listAwaited()}`
      findings.push({ code: 'ERR_UNAVAILABLE', message, advice: AWAITED_ADVICE })
    }
    return findings
  }

  override stats(): RingStats {
    const { local } = this.shards
    const { backups } = this.options
    let keys = 0
    let keysWithoutBackup = 0
    for (const shard of local) {
      if (!this.context.ownership.isOwner(shard.id)) continue
      keys += shard.copy.size
      if (shard.backups.reduce(countOpen, 0) < backups) keysWithoutBackup += shard.copy.size
    }
    const backupKeys = local.keys - keys
    return { ...super.stats(), backups, keys, backupKeys, keysWithoutBackup, bytes: local.bytes, losses: this.#losses }
  }

  protected override get hasKeys(): boolean {
    return !this.#isOnProbation && this.isHandedOver
  }

  /** A map without owners has no backups, so its copies are never settled. */
  protected override get isHandedOver(): boolean {
    return this.#replication.isSettled
  }

  protected override remainingKeys(): string[] {
    const keys: string[] = []
    const now = this.context.host.elapsed()
    for (const { copy } of this.isHandedOver ? [] : this.shards.local)
      for (const [key, { isTombstone, expiresAt }] of copy.entries)
        if (!isTombstone && expiresAt > now && keys.length < MAX_REPORTED_KEYS) keys.push(key)
    return keys
  }

  protected override onStop(): void {
    const { ownership, run } = this.context
    this.#unwatch?.()
    run(() => this.options.layer.close(ownership.ring))
    this.options.onStop()
  }

  /**
   * A new member takes copies only once it has lasted long enough to get its vote, unless it is the only owner. The others wait
   * for the lease of a holder that has crashed, so a crash loop would otherwise stop all writes.
   */
  #mustWaitForVote(): boolean {
    const { isConfirmed, placement } = this.context.ownership
    return !this.context.hasVote() && (!isConfirmed || placement.candidates.length > 0)
  }

  /** Calls {@link onProgress} once for many events. */
  #scheduleProgress(): void {
    if (this.#isProgressDue) return
    this.#isProgressDue = true
    this.context.host.afterCallback(() => {
      this.#isProgressDue = false
      if (!this.isStopped) this.onProgress()
    })
  }

  #listAwaited(): string {
    return listNames(this.shards.awaited.map(({ name }) => name))
  }

  #onLoss(members: readonly string[]): void {
    const { ownership, warn } = this.context
    // When all members stop, each reports the keys that it has.
    if (this.phase !== 'open' && ownership.placement.candidates.length === 0) return
    const cause = this.requiresQuorum ? 'are gone' : 'are gone or unreachable'
    this.#losses++
    warn('ERR_KEYS_LOST', `the keys that only ${listNames(members)} had are now empty, because those members ${cause}`)
    this.dispatch('loss', { members })
  }

  /**
   * Calls `onExited` if a failed member is known not to return: it was removed or replaced, or its port on this host is
   * closed. A refusal from another host proves nothing, because a firewall can send it.
   */
  #checkExit(name: string, instance: number, onExited: () => void): void {
    const { node, host, ownership, run } = this.context
    const { membership } = this.plugin
    const member = node.member(name)
    const peer = membership.peerOf(name)
    const isReplaced = member !== undefined && Number.parseInt(member.instance ?? '', 16) !== instance
    // Behind a partition, this node may know only a predecessor of the instance.
    if (isReplaced && member.status !== 'alive' && !ownership.hasSeenGo(instance)) return
    if (isReplaced || membership.serf.layer.hasLeft(name)) host.defer(onExited)
    else if (peer !== undefined && membership.isSameHost(membership.self, peer))
      run(() => membership.swim.layer.checkExit({ node: name, peer }, () => host.defer(onExited)))
  }

  /** Keeps writing tombstones for as long as a failed member may be on the other side of a partition. */
  #onFailed(name: string, instance: number): void {
    this.#replication.keepTombstones(TOMBSTONE_MS)
    if (this.#failed.size === 0) this.context.host.schedule(TOMBSTONE_MS / 3, () => this.#reviewFailed())
    this.#failed.set(name, { instance, hasExited: false })
  }

  #reviewFailed(): void {
    if (this.isStopped) return
    const { host, node } = this.context
    for (const [name, member] of this.#failed) {
      if (member.hasExited || node.member(name)?.status !== 'failed') this.#failed.delete(name)
      else this.#checkExit(name, member.instance, () => (member.hasExited = true))
    }
    if (this.#failed.size === 0) return
    this.#replication.keepTombstones(TOMBSTONE_MS)
    host.schedule(TOMBSTONE_MS / 3, () => this.#reviewFailed())
  }

  /** Saves the shards that only this node will save, for a map that has no owner left. */
  async #save(folder: MapFolder): Promise<UnconfirmedState[]> {
    const { kind, name, subject } = this.context.settings
    try {
      await this.#loading
      const saved = this.#freeze(false)
      if (saved !== undefined) await folder.save(saved)
      return []
    } catch (error) {
      return [
        {
          kind,
          name,
          reason: 'disk',
          isOnDisk: false,
          message: `${subject} could not be saved: ${errorMessage(error)}`,
        },
      ]
    } finally {
      this.stop()
    }
  }

  #freeze(withBackups: boolean): SavedShards | undefined {
    this.#unwatch?.()
    const shards = this.context.run(() => this.#replication.freeze(withBackups))
    const isEmpty = shards.every(([, copy]) => copy.size + copy.tombstones === 0)
    const { clears, time } = this.shards
    return isEmpty && (clears.latest === 0 || clears.latest < time - 1000 * TOMBSTONE_MS)
      ? undefined
      : { shards, savedAt: time, clears }
  }

  /** Runs once all members have agreed on a view with this node, so no other member is still saving. */
  async #load(folder: MapFolder): Promise<void> {
    const { host, ownership, run } = this.context
    const saved = await folder.load(() => !this.isStopped && ownership.self.weight > 0)
    const { clears } = this.shards
    for (const one of saved) clears.merge(one.clears)
    for (const one of saved)
      for (const [prefix, time] of clears.missedBy(one.clears, one.savedAt))
        for (const [, copy] of one.shards) copy.clear(prefix, time)
    const shards = saved.flatMap((one) => one.shards)
    // In one turn, because the process may exit at any other.
    if (!this.isStopped) run(() => shards.forEach(([id, copy]) => this.#replication.restore(id, copy)))
    await new Promise<void>((resolve) => host.defer(resolve))
    run(() => this.#replication.onLoaded())
  }

  #resolve(dot: Dot, ours: Entry, theirs: Entry): Entry {
    const { counters, warn } = this.context
    const later = ours.version - theirs.version || ours.writer - theirs.writer
    const winner = later > 0 ? ours : theirs
    if (ours.isFinal !== theirs.isFinal) return ours.isFinal ? ours : theirs
    if (later === 0 || (ours.isTombstone && theirs.isTombstone)) return winner
    counters.conflicts++
    const merged = ours.value && theirs.value && this.options.merge(ours.value, theirs.value)
    if (merged !== undefined) return new Entry(dot, merged, Math.max(ours.expiresAt, theirs.expiresAt))
    warn('ERR_HANDOFF_CONFLICT', 'a key was changed on both sides of a partition: the later change wins')
    return winner
  }
}

function countOpen(count: number, { isClosed }: { readonly isClosed: boolean }): number {
  return isClosed ? count : count + 1
}
