import { errorMessage, listNames } from 'hearsay-common'
import { fileError, type ReadyCheck, type WaitOptions } from 'hearsay-common/io'
import { OUTAGE_MS } from '../../core/outage.ts'
import type { ViewRegister } from '../../core/ports.ts'
import type { UnconfirmedState } from '../../node/leave.ts'
import type { SilentMember } from '../../node/liveness.ts'
import { graceOf } from '../../node/startup/protocol/env.ts'
import type { Codec } from '../../plugin-api/codec.ts'
import type { Context } from '../../plugin-api/context.ts'
import type { Finding } from '../../transport/ports.ts'
import { type BaseContext, BaseRing, type RingStats } from '../ring/index.ts'
import type { ShardedMapEvents } from './api.ts'
import { readOlderShard } from './older-formats/stored-shard.ts'
import { type DiskState, MapFindings } from './findings.ts'
import type { MapDirectory } from './map-directory.ts'
import type { Answer, ReplicationEvent } from './protocol/protocol.ts'
import type { ReplicatedShards } from './protocol/replicated-shards.ts'
import type { Replication } from './protocol/replication.ts'
import type { ReplicationLayer } from './protocol/replication-layer.ts'

/** The most keys that a leaving member lists when it reports the keys that it could not hand over. */
const MAX_REPORTED_KEYS = 10_000
/**
 * The fraction of the heap that all maps without `maxBytes` share. The rest is left for the application, and for the
 * keys that this node takes over when a member fails.
 */
const HEAP_SHARE = 1 / 3

/** The settings and the services that a {@link Holder} needs from its plugin. */
export interface HolderOptions {
  readonly layer: ReplicationLayer
  /** Records the map's member list with a majority of the voters. Undefined with `requireQuorum: false`. */
  readonly register: ViewRegister | undefined
  /** Returns the names of the live members that want to keep keys, but cannot take any from this node. */
  unableToServe(): readonly string[]
  /** Returns whether the data directory outlasts this node's container. */
  hasDisk(): boolean
  readonly backups: number
  readonly maxBytes: number | undefined
  /** Set if this node stores the map on disk. `directory` may be used only after `admission` has resolved. */
  readonly storage: { readonly directory: MapDirectory; readonly admission: Promise<void> } | undefined
  readonly codec: Codec<unknown>
  /** Answers the callers of relayed writes. */
  answer(answers: readonly Answer[]): void
  onStop(): void
}

/**
 * This node as a holder of one map's shards. It connects the replication protocol to the map's ring, and to the node.
 */
export class Holder extends BaseRing<ShardedMapEvents> {
  readonly shards: ReplicatedShards
  readonly options: HolderOptions
  readonly problems: MapFindings
  /** Called before a map's only member gives up its keys. Returns a promise if pending work must finish first. */
  beforeHandOver: ((limits: WaitOptions) => Promise<void> | undefined) | undefined
  /** Called while this node has no quorum, and knows that. */
  onRefusing: (() => void) | undefined
  /** When this node has last learned that keys were lost, by `host.now()`. */
  lastLossAt: number = Number.NEGATIVE_INFINITY
  readonly #replication: Replication
  /** The silent members whose addresses refused a connection while the map was new. */
  readonly #refused = new Set<number>()
  /** Settles when this node has opened its copy on the disk. Until then, it owns no keys. */
  readonly #opening: Promise<void> | undefined
  #disk: DiskState = 'none'
  #losses = 0
  /** The number of the last view in which this node has reported that it has emptied shards. */
  #divergedIn = 0
  /** The members of a loss that this node reports when its next view has settled, unless that view reports one. */
  #unreportedLoss: readonly string[] | undefined
  /** Whether this node has read its disk, and whether it has reported that to the ring. */
  #preparation: 'opening' | 'opened' | 'done' = 'opening'
  #isProgressDue = false

  /**
   * Construct the holder within `run()`, so that the replication protocol's first events are delivered only after the
   * holder exists.
   */
  constructor(plugin: Context, context: BaseContext, options: HolderOptions) {
    super(plugin, context)
    const { host, node, ownership, hasQuorum } = context
    const { layer, register, backups, maxBytes, storage } = options
    this.options = options
    ownership.waitForPeers(() => this.#replication.isMovingKeys)
    this.shards = this.#replication = layer.open(ownership, {
      instance: Number.parseInt(node.instance, 16),
      host: node.member(node.name)?.host ?? '',
      backups,
      maxBytes,
      budgetBytes: () => HEAP_SHARE * host.maxHeapBytes,
      register,
      graceMs: graceOf(plugin.settings.swim),
      silentMs: (instance) => plugin.membership.liveness.silentMs(instance),
      seedWaitMs: () => plugin.membership.seedWaitMs(),
      liveCount: () => plugin.membership.swim.layer.liveCount,
      hasSilentMembers: () => this.#hasSilentMembers(),
      wallClock: () => host.wallClock(),
      elapsed: () => host.elapsed(),
      hasQuorum,
      readOlder: (snapshot, log) => readOlderShard(snapshot, log, options.codec),
    })
    this.problems = new MapFindings(context, this.#replication, options)
    if (storage === undefined) this.#onOpened()
    this.#opening = storage && this.#open(storage)
    this.#opening?.catch(() => {}) // it is a finding, and `ready()` rejects
  }

  /** Whether the map will soon have an owner if it has none: a member that is entering, or this one despite its disk. */
  get expectsOwner(): boolean {
    const mayReturn = this.#replication.failover.isActive && this.phase === 'open'
    return this.#isOpening || mayReturn || this.context.ownership.hasWaitingPeer
  }

  /** Whether the map waits for missing machines. A restart of this process would not end that wait. */
  get awaitsMachines(): boolean {
    return this.context.awaitsQuorum() || (this.requiresQuorum && this.#replication.hasUnavailable)
  }

  get #isOpening(): boolean {
    return this.#disk === 'opening' || this.#disk === 'full'
  }

  /** Runs operations on the shards, as one input to the protocols. See `ReplicatedShards.batch()`. */
  batch<T>(action: () => T): T {
    const { host, run } = this.context
    host.reportLag()
    return run(() => this.#replication.batch(action))
  }

  onEvent(event: ReplicationEvent): void {
    const { host } = this.context
    if (event.type === 'awaiting') this.#onAwaiting()
    if (event.type === 'send-due') host.afterCallback(this.#flushReplication)
    else if (event.type === 'diverged') this.#onDiverged(event.member)
    else if (event.type === 'loss') this.#onLoss(event.members)
    else if (event.type === 'gave-up') this.problems.onGaveUp(event.members)
    else if (event.type === 'rejected') this.plugin.countDrop('ERR_OUT_OF_RANGE')
    else if (event.type === 'overfull') this.#onOverfull()
    else if (event.type === 'failover') host.afterCallback(() => this.#onFailover())
    else if (event.type === 'evicted-session') this.problems.onSessionEvicted()
    else if (event.type === 'evicted-count') this.problems.onFull('is full, and forgets the lowest counts')
    else if (event.type === 'nearly-full') this.problems.onNearlyFull()
    else if (event.type === 'foreign') this.#onForeign()
    else if (event.type === 'answers') this.options.answer(event.answers)
    else this.#scheduleProgress()
  }

  /**
   * Call it when the voters have given up all older copies. The view change that drops them reports that only to its own
   * members, and not to those that enter or return afterward.
   */
  onDiscard(missing: readonly string[]): void {
    if (this.requiresQuorum) this.#unreportedLoss = missing.length > 0 ? missing : [this.context.node.name]
  }

  override async handOver(limits: WaitOptions, phase?: 'draining' | 'closing'): Promise<string[]> {
    const work = this.phase === 'open' && this.#replication.isAlone ? this.beforeHandOver?.(limits) : undefined
    if (work !== undefined) await work
    return super.handOver(limits, phase)
  }

  override updateWeight(): void {
    super.updateWeight(this.#mayOwnKeys)
    if (this.context.awaitsQuorum()) this.#replication.recovery.losses.onWaiting()
    this.#enter()
  }

  override onProgress(): void {
    const { isSettled, change } = this.#replication
    const hasCaughtUp = isSettled && change.number > (this.options.register?.floor ?? 0)
    if (this.#unreportedLoss !== undefined && hasCaughtUp) this.#onLoss(this.#unreportedLoss)
    this.problems.reportAway(this.#isOpening)
    if (this.context.isRefusing()) this.onRefusing?.()
    super.onProgress()
  }

  /**
   * Reports the keys that this node could not hand over. Keys that are safe on the disk are left out if there was no
   * other member to take them, unless a member with a sick disk makes it look as if there were.
   */
  override conclude(keys: readonly string[]): UnconfirmedState[] {
    const { settings, ownership } = this.context
    const isStored =
      this.#disk === 'open' && (this.#replication.failover.isHung || !this.options.storage?.directory.checkRemoved())
    const state = {
      ...this.reportKeys(keys, keys.length < MAX_REPORTED_KEYS ? '' : ' or more'),
      isOnDisk: isStored && this.options.hasDisk(),
    }
    if (keys.length === 0) return []
    if (!state.isOnDisk) return [state]
    if (state.reason === 'timeout' || ownership.hasWaitingPeer) {
      const message = `${settings.subject}: its handover ran out of time, but its keys are in the data directory`
      return [{ ...state, reason: 'timeout', message }]
    }
    const unable = this.options.unableToServe()
    if (unable.length > 0) {
      const problem = `its keys are only in this host's data directory, because ${listNames(unable)} cannot serve them`
      return [{ ...state, message: `${settings.subject}: ${problem}: keep this directory, and start it again` }]
    }
    const sick = this.#replication.sickMembers
    if (sick.length === 0) return []
    const problem = `its keys are only in this host's data directory, because the disk of ${listNames(sick)} is failing`
    return [{ ...state, message: `${settings.subject}: ${problem}: start this host again soon` }]
  }

  override describeWait(): string {
    return this.problems.describeWait(this.#isOpening) ?? super.describeWait()
  }

  override findings(): Finding[] {
    return [...super.findings(), ...this.problems.list(this.#disk)]
  }

  override stats(): RingStats {
    const { local, eviction, account } = this.shards
    const { backups } = this.options
    let keys = 0
    let keysWithoutBackup = 0
    for (const shard of local) {
      if (!this.context.ownership.isOwner(shard.id)) continue
      keys += shard.copy.size
      if (shard.backups.reduce(countOpen, 0) < backups) keysWithoutBackup += shard.copy.size
    }
    const backupKeys = local.keys - keys
    const memory = { bytes: local.bytes, evictedUnused: eviction.counts.unused, evictedUsed: eviction.counts.used }
    const budget = { budgetBytes: Math.floor(account.maxBytes), budgetUsedBytes: account.usedBytes }
    return {
      ...super.stats(),
      backups,
      keys,
      backupKeys,
      keysWithoutBackup,
      ...memory,
      ...budget,
      losses: this.#losses,
    }
  }

  protected override get hasKeys(): boolean {
    const replication = this.#replication
    const needsNone = replication.failover.isActive || (this.#disk === 'full' && replication.canFailOver())
    return (this.#mayOwnKeys || needsNone) && (this.isHandedOver || replication.servesOwnDisk)
  }

  get #mayOwnKeys(): boolean {
    return this.#disk === 'none' || (this.#disk === 'open' && !this.#replication.failover.isActive)
  }

  protected override readyCheck(): ReadyCheck {
    const check = super.readyCheck()
    const orFailure = (caughtUp: Promise<unknown>): Promise<unknown> =>
      Promise.race([caughtUp, this.#opening?.then(() => caughtUp) ?? caughtUp])
    return { ...check, catchUp: (signal) => orFailure(check.catchUp(signal)) }
  }

  /**
   * Whether the latest change of the members has finished, so that every shard is on all of its new holders. If this
   * node was the map's last owner, the value stays false, because no member has taken its copies.
   */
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
    run(() => this.options.layer.close(ownership.ring))
    this.options.onStop()
  }

  readonly #flushReplication = (): void => this.context.run(() => this.#replication.flush())

  #onOpened(): void {
    if (this.#preparation === 'opening') this.#preparation = 'opened'
    this.#enter()
  }

  /** Enters the ring once this node knows its disk and its cluster. */
  #enter(): void {
    const { ownership, run, hasQuorum } = this.context
    if (this.#preparation !== 'opened' || this.isStopped || !hasQuorum()) return
    this.#preparation = 'done'
    run(() => ownership.onPrepared())
  }

  /**
   * Returns whether a member has been silent for less than `OUTAGE_MS`. Any refused connection counts as an exit here,
   * because nothing shows that the member had the map open.
   */
  #hasSilentMembers(): boolean {
    const { host } = this.context
    const { liveness, serf } = this.plugin.membership
    const isUnknown = ({ name, instance, since }: SilentMember): boolean =>
      host.now() < since + OUTAGE_MS && !this.#refused.has(instance) && !serf.layer.hasLeft(name)
    const unknown = liveness.silent.filter(isUnknown)
    for (const one of unknown) {
      const onGone = (): void => void this.#refused.add(one.instance)
      host.defer(() => this.#checkExit(one.name, one.instance, onGone))
      host.defer(() => liveness.probe(one, onGone))
    }
    return unknown.length > 0
  }

  #onForeign(): void {
    const advice = 'if you want none of its keys, move it away; otherwise start it apart from this cluster'
    this.context.warn(
      'ERR_FOREIGN_CLUSTER',
      `it is closed, because the data directory has another cluster's copy: ${advice}`,
    )
    this.stop()
  }

  /** Schedules one call of {@link onProgress} for all events of the current event-loop callback. */
  #scheduleProgress(): void {
    if (this.#isProgressDue) return
    this.#isProgressDue = true
    this.context.host.afterCallback(() => {
      this.#isProgressDue = false
      if (!this.isStopped) this.onProgress()
    })
  }

  #onOverfull(): void {
    this.plugin.countDrop('ERR_OUT_OF_RANGE')
    this.problems.onFull(
      'does not fit on its members, so its writes wait',
      'add members, or raise maxBytes and the heap limit',
    )
  }

  #onFailover(): void {
    if (this.isStopped) return
    if (this.#replication.failover.isActive && this.phase === 'open')
      this.context.warn('ERR_MAP_FILE', 'this node hands its keys to other members until its disk works again')
    this.updateWeight()
  }

  #onDiverged(member: string): void {
    const { counters, warn } = this.context
    const { number } = this.#replication.change
    counters.conflicts++
    if (this.#divergedIn === number) return
    this.#divergedIn = number
    this.#losses++
    warn(
      'ERR_HANDOFF_CONFLICT',
      `some keys are now empty, because their shards had other writes on ${member} meanwhile`,
    )
    this.dispatch('loss', { members: [member] })
  }

  /**
   * Checks whether the missing members that have the only copies of some keys are gone for good. A member without a
   * disk is gone once its process has exited. A member with a disk is gone only once an operator has pruned it.
   */
  #onAwaiting(): void {
    const { run, host } = this.context
    for (const { name, instance, id, hasDisk } of this.shards.awaited) {
      const onExited = (): void => run(() => this.#replication.onExited(id))
      if (!hasDisk) this.#checkExit(name, instance, onExited)
      else if (this.plugin.membership.serf.layer.isPruned(name)) host.defer(onExited)
    }
  }

  #onLoss(members: readonly string[]): void {
    const { host, ownership, warn } = this.context
    this.lastLossAt = host.now()
    const isWhole = this.#unreportedLoss !== undefined
    this.#unreportedLoss = undefined
    if (isWhole) this.#replication.recovery.losses.cover(this.options.register?.lostBelow ?? 0)
    // Report no loss if all members are stopping, because each member reports its own keys as it leaves.
    if (this.phase !== 'open' && ownership.placement.candidates.length === 0) return
    const cause = this.requiresQuorum ? 'are gone' : 'are gone or unreachable'
    this.#losses++
    const message = isWhole
      ? `its older copies are given up, because ${listNames(members)} may have served apart from the other members`
      : `the keys that only ${listNames(members)} had are now empty, because those members ${cause}`
    warn('ERR_KEYS_LOST', message)
    this.dispatch('loss', { members })
  }

  /** Calls `onExited` if a failed member is known not to return: it has exited, or was removed or replaced. */
  #checkExit(name: string, instance: number, onExited: () => void): void {
    const { node, host, ownership } = this.context
    const { membership } = this.plugin
    const { liveness, serf } = membership
    const member = node.member(name)
    const peer = membership.peerOf(name)
    const isReplaced = member !== undefined && Number.parseInt(member.instance ?? '', 16) !== instance
    // Another instance under the same name does not prove that the member has restarted. After a partition, the
    // instance in the member list may be the older of the two.
    if (isReplaced && member.status !== 'alive' && !ownership.hasSeenGo(instance)) return
    if (isReplaced || liveness.hasExited(instance) || serf.layer.hasLeft(name)) host.defer(onExited)
    else if (peer !== undefined) liveness.check({ name, instance, peer })
  }

  async #open({ directory, admission }: NonNullable<HolderOptions['storage']>): Promise<void> {
    this.#disk = 'opening'
    try {
      await admission
      await directory.open(this.#replication, () => {
        this.#disk = 'full'
        this.#onOpened()
      })
      this.#disk = 'open'
    } catch (error) {
      this.#disk = fileError(error, 'the data directory')
      if (!this.isStopped) this.context.warn('ERR_MAP_FILE', `it cannot be stored: ${errorMessage(this.#disk)}`)
      throw this.#disk
    } finally {
      if (!this.isStopped) this.updateWeight()
      this.#onOpened()
    }
  }
}

function countOpen(count: number, { isClosed }: { readonly isClosed: boolean }): number {
  return isClosed ? count : count + 1
}
