import { randomFloat, type Steps } from 'hearsay-common'
import type { Env, PeerId } from '../../../../core/env.ts'
import type { Layer } from '../../../../core/layer.ts'
import type { PeerSampler } from '../../../../core/ports.ts'
import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import { compareTimestamps, MAX_FUTURE_MS } from '../../../../replication/clocks/timestamp.ts'
import { type Merged, type OnCompared, StoreAntiEntropy } from './anti-entropy.ts'
import { Bandwidth } from './bandwidth.ts'
import { CausalView } from './causal-view.ts'
import { ChangeFeed, type OnKeyChange } from './change-feed.ts'
import type { Divergence, FetchStats, StoreComparison } from './comparison.ts'
import type { DeletionHistory } from './deletion-history.ts'
import type { StoreEntry, StoreWrite, WriteCallbacks, WriteOptions } from './entry.ts'
import type { StoreEvent } from './events.ts'
import { MAX_ITEMS, type ObsoleteNotice, type RecordPush, STORE_TAGS, type StoreMessage } from './messages.ts'
import { type StoreOptions, storeOptions } from './options.ts'
import { type ConflictPolicy, ConflictPolicies } from './policies.ts'
import { PrefixMap } from './prefix-map.ts'
import { PullRequests } from './pull-requests.ts'
import { Quarantine } from './quarantine.ts'
import { priorityRanges } from './range-queue.ts'
import { RangeServer } from './range-server.ts'
import { RecordBuilder } from './record-builder.ts'
import { RecordPusher } from './record-pusher.ts'
import { decodeReceived, mayBeDeleted, type Reception, receiveRecords } from './record-receiver.ts'
import type { RecordSignatures } from './record-signatures.ts'
import { type Change, RecordTable, type VerifiedStorage } from './record-table.ts'
import { decodeIfIntact, decodeRecord, type EncodedRecord, hasValue, latestStamp } from './record.ts'
import { NO_REGIONS, type RemoteRegions } from './regions.ts'
import { ReplicaBackups } from './replica-backups.ts'
import { ReplicationAcks } from './replication-acks.ts'
import { CausalSession, type CausalSessionHost } from './session.ts'
import { StoreError } from './store-error.ts'
import type { SignedVersion, Version } from './version.ts'

const TIMER = { period: 0, comparison: 1, server: 2, pull: 3, acks: 4, load: 5, expiry: 6, flush: 7 } as const

/**
 * How many bytes of records the store indexes while it opens. This takes about 100 ms. The rest is indexed later, in
 * steps of `LOAD_BYTES` (about 10 ms each).
 */
const FIRST_LOAD_BYTES = 16_777_216
const LOAD_BYTES = 1_048_576
/**
 * The maximum number of records per page in strict mode. Pages are limited because signed records take longer to merge.
 */
const MAX_SIGNED_PAGE_RECORDS = 512
/** How often to call `settle()` on the deletion history. */
const SETTLE_MS = 30_000

/** The dependencies and per-prefix configuration of a {@link StoreReplica}. */
export interface StoreReplicaSetup {
  /** Returns whether a peer's copy is too short-lived to confirm a write. Default: never. */
  readonly isVisitor?: (peer: PeerId) => boolean
  /** By default, the records are kept in memory. */
  readonly storage?: RecordStorage | undefined
  /** Returns the wall-clock time in milliseconds since the Unix epoch. */
  readonly wallMs: () => number
  /** Runs `action` after the current callback returns, so that several writes can be combined. Default: a timer. */
  readonly defer?: (action: () => void) => void
  /** Conflict resolution, per key prefix. Should be the same on all nodes. Default: last writer wins. */
  readonly conflicts?: Readonly<Record<string, ConflictPolicy>>
  /**
   * Repair priority, per key prefix. When the replica has a backlog, it fetches high-priority keys first. Default: 0.
   */
  readonly priorities?: Readonly<Record<string, number>>
  /** The replicas in other regions. Default: none. */
  readonly regions?: RemoteRegions
  /** Called with each record from a peer that the storage has failed to save. */
  readonly onUnsaved?: ((record: EncodedRecord) => void) | undefined
  /** Enables strict mode. If the replica has storage, the caller must verify the storage first. */
  readonly strict?: ({ readonly signatures: RecordSignatures } & Partial<VerifiedStorage>) | undefined
}

/**
 * The protocol layer for one node's replica of one store. New records are pushed to peers immediately, and missed ones
 * are repaired by anti-entropy with random peers (Demers et al., "Epidemic algorithms for replicated database
 * maintenance", PODC 1987). See README.md for guarantees and limits.
 *
 * @example
 * const replica = new StoreReplica(env, sampler, { wallMs: Date.now })
 */
export class StoreReplica implements Layer<StoreMessage> {
  readonly options: StoreOptions
  readonly backups: ReplicaBackups
  /** Signs and verifies records. Present only in strict mode. */
  readonly signatures: RecordSignatures | undefined
  #isStorageFailing = false
  /** The records from peers that are being saved. They stay encoded, because a first sync can be far ahead of the disk. */
  readonly #saving = new Set<readonly Uint8Array[]>()
  readonly #onUnsaved: StoreReplicaSetup['onUnsaved']
  readonly #env: Env<StoreMessage>
  readonly #wallMs: () => number
  readonly #policies: ConflictPolicies
  readonly #records: RecordTable
  readonly #quarantine: Quarantine
  readonly #view: CausalView
  readonly #builder: RecordBuilder
  readonly #changeFeed: ChangeFeed
  readonly #bandwidth: Bandwidth
  readonly #pusher: RecordPusher
  readonly #acks: ReplicationAcks
  readonly #pulls: PullRequests
  readonly #server: RangeServer
  readonly #antiEntropy: StoreAntiEntropy
  readonly #conditions = new ConditionWaiters()
  /** The action to run when the flush timer fires. Set by `#deferByTimer`. */
  #deferred = (): void => {}
  /**
   * The peers that have asked this replica to pull their records. They may hold the only copies, so this replica also
   * pushes those records to other peers.
   */
  readonly #handingOver = new Set<PeerId>()
  #settledAt: number
  #isExpiring = false
  #isLeaving = false

  /**
   * @param sampler - The other replicas in this node's region.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
   */
  constructor(
    env: Env<StoreMessage>,
    sampler: PeerSampler,
    setup: StoreReplicaSetup,
    options: Partial<StoreOptions> = {},
  ) {
    const { storage, conflicts = {}, priorities = {}, regions = NO_REGIONS, strict } = setup
    const signatures = (this.signatures = strict?.signatures)
    const wallMs = (): number => Math.max(0, Math.floor(setup.wallMs())) // times are unsigned on the wire
    const random = (): number => env.random()
    const onDamage = (key: string, reason: string): void => this.#reject(env.self, key, reason)
    const onInvalidMessage = (from: PeerId, reason: string): void => this.#reject(from, undefined, reason)
    this.options = storeOptions(options)
    const { tombstoneMs, causalMs, maxClockSkewMs, fanout } = this.options
    const records = new RecordTable({ storage, tombstoneMs, onDamage, strict })
    const bandwidth = new Bandwidth(env, regions, this.options)
    const view = new CausalView(records, { wallMs, causalMs, maxClockSkewMs })
    const policies = new ConflictPolicies(conflicts)
    const priorityOf = new PrefixMap(priorities)
    this.#env = env
    this.#wallMs = wallMs
    this.#onUnsaved = setup.onUnsaved
    this.#records = records
    this.#bandwidth = bandwidth
    this.#view = view
    this.#policies = policies
    this.#settledAt = env.now()
    this.#quarantine = new Quarantine(records.storage)
    this.#builder = new RecordBuilder({ records, view, policies, options: this.options, wallMs, random, signatures })
    this.backups = new ReplicaBackups({
      records,
      policies,
      options: this.options,
      wallMs,
      makeRoom: (keys) => this.#makeRoom(keys),
      write: (writes, callbacks) => this.batch(writes, callbacks),
      commit: (changes, callbacks) => this.#commitLocal(changes, callbacks),
      peers: () => [...sampler.neighbors, ...regions.remotePeers],
      requestPull: (peer, callback) => this.requestPull(peer, callback),
      quarantine: (obsolete) => this.#setAside(obsolete, []),
    })
    this.#changeFeed = new ChangeFeed(random)
    this.#pulls = new PullRequests(env, bandwidth, TIMER.pull)
    this.#acks = new ReplicationAcks(env, {
      timer: TIMER.acks,
      isVisitor: setup.isVisitor,
      peers: () => [...sampler.neighbors, ...regions.remotePeers],
      requestPull: (peer, callback) => this.requestPull(peer, callback),
    })
    this.#pusher = new RecordPusher(env, {
      sampler,
      regions,
      bandwidth,
      fanout,
      acks: this.#acks,
      isUrgent: (key) => (priorityOf.of(key) ?? 0) > 0,
      defer: setup.defer ?? ((action) => this.#deferByTimer(action)),
    })
    const maxPageRecords = strict ? MAX_SIGNED_PAGE_RECORDS : MAX_ITEMS.records
    const afterPushes = (send: () => void): void => (this.#isStorageFailing ? send() : this.#afterPushes(send))
    this.#server = new RangeServer(env, {
      records,
      bandwidth,
      timer: TIMER.server,
      wallMs,
      maxPageRecords,
      afterPushes,
      onInvalidMessage,
    })
    this.#antiEntropy = new StoreAntiEntropy(env, {
      records,
      sampler,
      regions,
      bandwidth,
      wallMs,
      afterPushes,
      onInvalidMessage,
      priorities: priorityRanges(priorities),
      timer: TIMER.comparison,
      merge: (from, received) => {
        const merged = this.#merge(from, received)
        if (this.#handingOver.has(from) && this.isComplete) this.#pusher.publish(merged.changed)
        return merged
      },
      onPeerClock: (peer, theirsMs, ageMs) => this.#checkClock(peer, theirsMs, ageMs),
    })
  }

  /** A number that increases with every change to this replica. */
  get version(): number {
    return this.#changeFeed.version
  }

  /** The number of keys that have a value. */
  get size(): number {
    return this.#records.totals.live
  }

  /** The number of deleted or expired keys that are still remembered. */
  get tombstones(): number {
    const { count, live } = this.#records.totals
    return count - live
  }

  /** A hex digest of the records. Replicas with the same records have the same digest. */
  get digest(): string {
    const { count, sum } = this.#records.totals
    return (count % 0x1000).toString(16).padStart(3, '0') + sum.toString(16).padStart(13, '0')
  }

  /**
   * Whether all stored records have been indexed. While this is false, the replica serves reads and writes but does not
   * sync with peers.
   */
  get isLoaded(): boolean {
    return this.#records.index.isLoaded
  }

  /**
   * False if this replica might be missing records. That is the case if it received only some of a peer's records, or
   * if it synced only with an incomplete peer.
   */
  get isComplete(): boolean {
    return this.#records.firstSync.partialUntilMs <= this.#wallMs()
  }

  /** The stored rows, for reading. */
  get storage(): Pick<RecordStorage, 'entries'> {
    return this.#records.storage
  }

  /** The last completed comparison. */
  get comparison(): StoreComparison | undefined {
    return this.#antiEntropy.last
  }

  /** Anti-entropy totals since the store was opened. */
  get fetched(): FetchStats {
    return this.#antiEntropy.fetched
  }

  /** The peers whose replicas differed at the last comparison. */
  get divergences(): readonly Divergence[] {
    return this.#antiEntropy.divergences
  }

  /** Reads a key from this replica. @throws {StoreError} `ERR_CORRUPT`. */
  get(key: string): StoreEntry | undefined {
    const record = this.#assertIntact(key, this.#records.read(key))
    return record && this.#entryOf(record)
  }

  /** Like {@link get}, but returns `undefined` if the record is corrupt or has concurrent versions. */
  soleEntry(key: string): StoreEntry | undefined {
    const record = this.#records.read(key)
    return record?.versions.length === 1 ? this.#entryOf(record) : undefined
  }

  /** In strict mode, returns the member that last wrote or deleted a key. */
  writerOf(key: string): string | undefined {
    return this.signatures && this.#records.read(key)?.versions[0]?.proof?.writer
  }

  /** Yields the entries under `prefix` in key order, starting after the key `after`. Skips corrupt records. */
  *entries(prefix = '', after = ''): Generator<[key: string, entry: StoreEntry]> {
    for (const key of this.#records.keys(prefix, after)) {
      const record = this.#records.read(key)
      const entry = record && this.#entryOf(record)
      if (entry !== undefined) yield [key, entry]
    }
  }

  /** Yields the keys that start with `prefix`, in order. Includes keys that have a tombstone. */
  keys(prefix: string): Iterable<string> {
    return this.#records.keys(prefix)
  }

  /**
   * Writes a value. Local reads see the value immediately. The value is pushed to peers once it is durable.
   * @param onDurable - Called once the write would survive a crash of this node. The call can be synchronous.
   * @throws {StoreError | RangeError} If the write or its `ttlMs` is invalid. Nothing is written.
   */
  set(key: string, value: Uint8Array, options: WriteOptions = {}, onDurable?: () => void): void {
    this.batch([{ ...options, key, value }], { onDurable })
  }

  /**
   * Writes a tombstone for a key, even if this replica does not have the key. In other respects, it behaves like {@link
   * set}.
   */
  delete(key: string, onDurable?: () => void): void {
    this.batch([{ key, value: undefined }], { onDurable })
  }

  /**
   * Like {@link set}, but for several writes. The batch is atomic on this node, but peers receive the records one by
   * one.
   */
  batch(writes: readonly StoreWrite[], callbacks: WriteCallbacks = {}): void {
    this.#makeRoom(writes.length)
    this.#commitLocal(this.#builder.buildChanges(writes), callbacks)
  }

  /**
   * Starts a causally consistent session. Writes in a session include their dependencies, which adds a few bytes to
   * each.
   * @param token - The token of an earlier session on any node. See `CausalSession.isCaughtUp`.
   * @throws {DecodeError} If the token is invalid.
   */
  session(token?: Uint8Array): CausalSession {
    return new CausalSession(this.#sessionHost(), token)
  }

  /**
   * Calls `onChange` for each change to a key under `prefix`, once the change is durable locally.
   * @returns A function that stops watching.
   */
  watch(prefix: string, onChange: OnKeyChange): () => void {
    return this.#changeFeed.watch(prefix, onChange)
  }

  /**
   * Returns the keys under `prefix` that changed after `version`, each with the version of its latest change. Returns
   * undefined if `version` is too old or came from another process.
   */
  changedSince(prefix: string, version: number): Map<string, number> | undefined {
    return this.#changeFeed.changedSince(prefix, version)
  }

  /** The number of records in the quarantine. */
  get quarantineSize(): number {
    return this.#quarantine.size
  }

  /**
   * Yields each quarantined key that starts with `prefix`, in key order, together with its entry. The entry of an
   * expired key is undefined.
   */
  *quarantined(prefix: string): Generator<[key: string, entry: StoreEntry | undefined]> {
    for (const key of this.#quarantine.keys(prefix)) {
      const record = this.#quarantine.read(key)
      yield [key, record && this.#entryOf(record, false)]
    }
  }

  /**
   * Removes keys from the quarantine, and applies some writes in the same transaction.
   * @param keys - Distinct keys that are in the quarantine.
   * @throws {StoreError | RangeError} If a write is invalid. In that case, nothing changes.
   */
  releaseQuarantined(keys: readonly string[], writes: readonly StoreWrite[], callbacks: WriteCallbacks): void {
    const changes = this.#builder.buildChanges(writes)
    const rows = keys.map((key) => this.#quarantine.remove(key))
    this.#commitLocal(changes, callbacks, rows)
  }

  /** Compares this replica with one peer's as soon as possible, and fetches the records that this replica lacks. */
  compareWith(peer: PeerId, callback: OnCompared, options: { readonly listsKeys?: boolean } = {}): void {
    this.#antiEntropy.compareWith(peer, callback, options.listsKeys)
  }

  /**
   * Asks a peer to pull its missing records. `callback` gets true once the peer has durably stored all writes made
   * before this call. It gets false if the peer does not respond, rejects a record, or is about to leave.
   */
  requestPull(peer: PeerId, callback: (isStored: boolean) => void): void {
    this.#afterPushes(() => this.#pulls.request(peer, callback))
  }

  /** While the storage is failing, the replica still serves its records, but they might not be durable. */
  setStorageFailing(isFailing: boolean): void {
    this.#isStorageFailing = isFailing
    if (isFailing)
      for (const records of this.#saving) for (const bytes of records) this.#onUnsaved?.(decodeRecord(bytes))
    this.#saving.clear()
  }

  /**
   * Merges the records that an earlier process passed to `onUnsaved`. If it could not keep them all, the replica is
   * incomplete until it has synced.
   */
  mergeUnsaved(records: readonly Uint8Array[], hasGap: boolean, onDurable: () => void): void {
    if (hasGap) this.#records.firstSync.onPartial(this.#env.self, this.#wallMs(), true)
    this.#commit(this.#receive(records, this.#wallMs()).changes, onDurable)
  }

  /**
   * Merges records from another copy on this node's disk, and pushes the new ones to peers. Returns false if any was
   * rejected.
   * @param lacksOlder - Whether this replica is incomplete until it has the whole copy.
   */
  mergeCopied(records: readonly Uint8Array[], lacksOlder: boolean, onDurable: (() => void) | undefined): boolean {
    const { self } = this.#env
    if (lacksOlder) this.#records.firstSync.onPartial(self, this.#wallMs(), true)
    const { changes, obsolete, rejected } = this.#receive(records, this.#wallMs())
    for (const rejection of rejected) this.#emit({ type: 'store-rejected', from: self, ...rejection })
    if (obsolete.length > 0) this.#setAside(obsolete, [])
    this.#commitLocal(changes, { onDurable })
    return rejected.length === 0
  }

  /**
   * Merges records from another member's closed copy, and pushes the new ones to peers. An obsolete record is left out:
   * it stays in that copy, whose member quarantines it at its next sync. Returns why a record was rejected, if any was.
   * @param lacksOlder - Whether this replica is incomplete until it has the whole copy.
   */
  mergeClosed(
    records: readonly Uint8Array[],
    lacksOlder: boolean,
    onDurable: (() => void) | undefined,
  ): string | undefined {
    const { changes, rejected } = this.#receive(records, this.#wallMs())
    if (lacksOlder && changes.length > 0) this.#records.firstSync.onPartial(this.#env.self, this.#wallMs(), true)
    this.#commitLocal(changes, { onDurable })
    return rejected[0]?.reason
  }

  /**
   * Quarantines those of `keys` that a closed copy may have deleted, with a tombstone that it has since purged.
   * @param history - The copy's deletion history.
   * @param theirs - The copy's records of these keys.
   */
  quarantineDeleted(keys: readonly string[], history: DeletionHistory, theirs: ReadonlyMap<string, Uint8Array>): void {
    const copy = { history, isDamaged: (key: string) => theirs.has(key) }
    const changes = keys.flatMap((key) => {
      const before = this.#records.read(key)
      const bytes = theirs.get(key)
      const isObsolete = before && mayBeDeleted(copy, bytes && decodeIfIntact(bytes, key), before, this.#wallMs())
      return isObsolete ? { key, before, after: undefined } : []
    })
    const records = changes.map(({ before }) => before)
    if (records.length > 0) this.#setAside(records, changes)
  }

  /** Records that the first catch-up has ended. */
  onCaughtUp(): void {
    this.#records.firstSync.onCaughtUp(this.#wallMs())
  }

  /** Declares an incomplete replica complete. Its peers follow when they next sync with it. */
  markComplete({ onDurable }: WriteCallbacks): void {
    if (!this.isComplete) this.#records.firstSync.onComplete()
    this.#commit([], onDurable)
  }

  /** Stops acknowledging writes from peers, because this replica is about to go away. */
  leave(): void {
    this.#isLeaving = true
  }

  /** Ends all pending requests to a peer. Call it when the peer fails, closes the store or loses its connection. */
  onPeerLost(peer: PeerId): void {
    this.#pusher.onPeerLost(peer)
    this.#server.onPeerLost(peer)
    this.#antiEntropy.onPeerLost(peer)
    this.#pulls.onPeerLost(peer)
  }

  start(): void {
    this.#load(FIRST_LOAD_BYTES)
    this.#expire()
    this.#env.setTimer(randomFloat(() => this.#env.random()) * this.options.periodMs, TIMER.period, 0)
  }

  onTimer(kind: number, key: number): void {
    switch (kind) {
      case TIMER.comparison:
        return this.#antiEntropy.onTimer(key)
      case TIMER.server:
        return this.#server.onTimer()
      case TIMER.pull:
        return this.#pulls.onTimer(key)
      case TIMER.acks:
        return this.#acks.onTimer()
      case TIMER.load:
        return this.#load(LOAD_BYTES)
      case TIMER.flush:
        return this.#deferred()
      case TIMER.expiry:
        this.#isExpiring = false
        return this.#expire()
      default:
        return this.#onPeriod()
    }
  }

  *prepare(from: PeerId, message: StoreMessage): Steps {
    const isRequested = message.tag === STORE_TAGS.page && this.#antiEntropy.awaits(from, message.requestId)
    if (this.signatures === undefined || !(isRequested || message.tag === STORE_TAGS.push)) return
    for (const bytes of message.records) {
      const record = decodeReceived(bytes, this.#wallMs())
      if (typeof record === 'string') continue
      for (const _ of this.signatures.prepare(record, this.#wallMs() + this.options.maxClockSkewMs))
        yield isRequested || undefined
    }
  }

  onMessage(from: PeerId, message: StoreMessage): void {
    switch (message.tag) {
      case STORE_TAGS.push:
        return this.#onPush(from, message)
      case STORE_TAGS.pushAck:
        this.#pusher.onAck(from, message.requestId)
        return message.isStored ? this.#acks.onAck(from, message.requestId) : undefined
      case STORE_TAGS.summarize:
      case STORE_TAGS.fetch:
        this.#expire() // so that both replicas compare as of the current time
        this.#pulls.onActivity(from)
        return this.#server.onRequest(from, message)
      case STORE_TAGS.pull:
        return this.#onPullRequest(from, message.requestId)
      case STORE_TAGS.pulled:
        return this.#pulls.onPulled(from, message)
      case STORE_TAGS.obsolete:
        return this.signatures
          ? this.#reject(from, undefined, 'a deletion has no signature')
          : this.#onObsolete(message)
      default:
        this.#expire()
        return this.#antiEntropy.onResponse(from, message)
    }
  }

  onEvent(): void {}

  checkInvariants(): void {
    for (const part of [this.#records, this.#view, this.#pusher, this.#acks, this.#server, this.#antiEntropy])
      part.checkInvariants()
  }

  #load(budget: number): void {
    this.#records.load(budget, (record) => this.#view.load(record))
    if (!this.isLoaded) return void this.#env.setTimer(1, TIMER.load, 0)
    this.#view.finishLoading()
    this.#antiEntropy.onLoaded()
    this.#conditions.check()
  }

  #onPeriod(): void {
    const now = this.#env.now()
    this.#env.setTimer(this.options.periodMs, TIMER.period, 0)
    const isBehind = !this.isComplete || this.#antiEntropy.mayLag(this.#settledAt) || this.backups.merges > 0
    if (now - this.#settledAt >= Math.min(SETTLE_MS, this.options.tombstoneMs / 4) && !isBehind) {
      this.#settledAt = now
      this.#records.history.settle(this.#wallMs())
      this.#records.write([], () => {})
    }
    this.#view.onTime()
    this.#expire()
    this.#conditions.check()
    if (this.#env.isOverloaded !== true || this.#env.random() % 2 === 0) this.#antiEntropy.onPeriod()
  }

  /** Removes expired values and tombstones. If there are many, the work is split into steps. */
  #expire(): void {
    const nowMs = this.#wallMs()
    if (this.#isExpiring || !this.#records.hasDue(nowMs)) return
    this.#commit(this.#records.expire(nowMs))
    this.#isExpiring = this.#records.hasDue(nowMs)
    if (this.#isExpiring) this.#env.setTimer(1, TIMER.expiry, 0)
  }

  /** Removes expired keys if the store has no room for the given number of new keys. */
  #makeRoom(keys: number): void {
    const records = this.#records
    if (this.size + keys <= this.options.maxKeys) return
    const nowMs = this.#wallMs()
    while (this.size + keys > this.options.maxKeys && records.hasDue(nowMs)) this.#commit(records.expire(nowMs))
  }

  /** Calls `send` once all earlier writes are durable and have been pushed to peers. */
  #afterPushes(send: () => void): void {
    this.#records.whenFlushed(() => {
      this.#pusher.flush()
      send()
    })
  }

  #deferByTimer(action: () => void): void {
    this.#deferred = action
    this.#env.setTimer(0, TIMER.flush, 0)
  }

  #entryOf(record: EncodedRecord, isVerified = this.signatures !== undefined): StoreEntry | undefined {
    const now = this.#wallMs()
    const live = this.#observedVersions(record).filter(({ value, untilMs }) => value !== undefined && untilMs > now)
    const [first] = live
    if (first === undefined) return undefined
    const values = live.map(({ value }) => new Uint8Array(value as Uint8Array)) // the caller may modify its copy
    const { stamp, untilMs } = first
    const entry = { values: this.#policies.shown(record.key, values), stamp, untilMs, seen: record.seen }
    return isVerified ? { ...entry, writers: live.map((one) => (one as SignedVersion).proof.writer) } : entry
  }

  /** Returns `record`. Throws `ERR_CORRUPT` if the key's stored record is corrupt. */
  #assertIntact(key: string, record: EncodedRecord | undefined): EncodedRecord | undefined {
    if (record === undefined && this.#records.isDamaged(key))
      throw new StoreError('ERR_CORRUPT', `the stored record of ${key} is corrupt and is being fetched from peers`)
    return record
  }

  #sessionHost(): CausalSessionHost {
    return {
      view: this.#view,
      maxTimestampMs: () => this.#wallMs() + MAX_FUTURE_MS,
      keys: (prefix) => this.#records.keys(prefix),
      read: (key) => this.#assertIntact(key, this.#view.read(key)),
      entryOf: (record) => this.#entryOf(record),
      observedVersions: (record) => this.#observedVersions(record),
      keepsAll: (key) => this.#policies.keepsAll(key),
      buildChanges: (writes, dependencies) => {
        this.#makeRoom(writes.length)
        return this.#builder.buildSessionChanges(writes, dependencies)
      },
      commit: (changes, callbacks) => this.#commitLocal(changes, callbacks),
      once: (condition, callback) => this.#conditions.once(condition, callback),
    }
  }

  #observedVersions({ key, versions }: EncodedRecord): readonly Version[] {
    return versions.length === 1 || this.#policies.keepsAll(key) ? versions : versions.slice(0, 1)
  }

  #commitLocal(changes: readonly Change[], { onDurable, replication }: WriteCallbacks, rows?: StorageWrite[]): void {
    const publish = (): void => {
      const waiter = replication && this.#acks.wait(replication.others, replication.onReplicated)
      if (waiter !== undefined) replication?.onWaiting(() => this.#acks.cancel(waiter))
      this.#pusher.publish(recordsOf(changes), waiter)
      onDurable?.()
    }
    this.#commit(changes, publish, rows)
  }

  #commit(changes: readonly Change[], onDurable?: () => void, rows: StorageWrite[] = []): void {
    if (this.#quarantine.size > 0 && rows.length === 0) this.#dropReplacedFromQuarantine(changes, rows)
    this.#view.onChanges(changes)
    const isVisible = ({ key, before, after }: Change): boolean =>
      (after !== undefined && hasValue(after)) ||
      (before === undefined ? this.#records.isDamaged(key) : hasValue(before))
    const visibleKeys = changes.filter(isVisible).map(({ key }) => key)
    const notify = (): void => {
      for (const key of visibleKeys) this.#changeFeed.onChange(key)
      onDurable?.()
    }
    this.#records.write(changes, notify, rows)
    this.#conditions.check()
  }

  /** Removes the changed keys from the quarantine, because a newer write supersedes a quarantined record. */
  #dropReplacedFromQuarantine(changes: readonly Change[], rows: StorageWrite[]): void {
    for (const { key, after } of changes) {
      const held = this.#quarantine.read(key)
      if (after === undefined || held === undefined || held.keepsAll) continue
      if (compareTimestamps(latestStamp(after), latestStamp(held)) >= 0) rows.push(this.#quarantine.remove(key))
    }
  }

  #receive(records: readonly Uint8Array[], nowMs: number): Reception {
    const { signatures, options } = this
    const verify = signatures && ((record: EncodedRecord) => signatures.verify(record, nowMs + options.maxClockSkewMs))
    return receiveRecords(this.#records, records, { nowMs, maxKeys: options.maxKeys }, verify)
  }

  /** Merges a peer's records, and tells the peer which of them are obsolete. */
  #merge(from: PeerId, records: readonly Uint8Array[]): Merged {
    const nowMs = this.#wallMs()
    const { received, changes, obsolete, firstExpiryMs, rejected } = this.#receive(records, nowMs)
    for (const rejection of rejected) this.#emit({ type: 'store-rejected', from, ...rejection })
    if (obsolete.length > 0)
      this.#bandwidth.send(from, { tag: STORE_TAGS.obsolete, keys: obsolete.map(({ key, id }) => ({ key, id })) })
    const changed = recordsOf(changes)
    const saving = changed.map(({ bytes }) => bytes)
    if (this.#isStorageFailing) for (const record of changed) this.#onUnsaved?.(record)
    else this.#saving.add(saving)
    this.#commit(changes, () => this.#saving.delete(saving))
    const hasExpiredEarly = firstExpiryMs < nowMs - this.options.maxClockSkewMs
    return { received, changed, isComplete: rejected.length === 0, hasExpiredEarly }
  }

  #onPush(from: PeerId, { requestId, forwarding, records }: RecordPush): void {
    const { changed, isComplete, hasExpiredEarly } = this.#merge(from, records)
    const isStored = isComplete && !hasExpiredEarly
    this.#pusher.forward(changed, forwarding)
    if (requestId === 0) return
    this.#records.whenFlushed(() => {
      this.#bandwidth.send(from, { tag: STORE_TAGS.pushAck, requestId, isStored: isStored && !this.#isLeaving })
    })
  }

  #onPullRequest(from: PeerId, requestId: number): void {
    const respond = (isComplete: boolean): void =>
      void this.#bandwidth.send(from, { tag: STORE_TAGS.pulled, requestId, isStored: isComplete && !this.#isLeaving })
    if (this.#isLeaving || !this.isLoaded) return respond(false)
    this.#handingOver.add(from)
    this.compareWith(from, (difference) => {
      this.#handingOver.delete(from)
      respond(difference?.isComplete === true && !difference.hasExpiredEarly)
    })
  }

  #onObsolete({ keys }: ObsoleteNotice): void {
    const changes = [...new Map(keys.map(({ key, id }) => [key, id]))].flatMap(([key, id]) => {
      const before = this.#records.read(key)
      return before?.id === id ? { key, before, after: undefined } : []
    })
    const records = changes.map(({ before }) => before)
    if (records.length > 0) this.#setAside(records, changes)
  }

  #setAside(records: readonly EncodedRecord[], removals: readonly Change[]): void {
    const rows = records.map((record) => this.#quarantine.add(record))
    this.#commit(removals, undefined, rows)
    this.#emit({ type: 'store-quarantined', keys: records.map(({ key }) => key) })
  }

  #checkClock(peer: PeerId, theirsMs: number, ageMs: number): void {
    const skewMs = theirsMs - this.#wallMs()
    if (Math.abs(skewMs) > this.options.maxClockSkewMs + ageMs) this.#emit({ type: 'store-clock-skew', peer, skewMs })
  }

  #reject(from: PeerId, key: string | undefined, reason: string): void {
    this.#emit({ type: 'store-rejected', from, key, reason })
  }

  #emit(event: StoreEvent): void {
    this.#env.emit(event)
  }
}

function recordsOf(changes: readonly Change[]): EncodedRecord[] {
  const records: EncodedRecord[] = []
  for (const { after } of changes) if (after !== undefined) records.push(after)
  return records
}

/** Callbacks that wait for a condition. Call `check` whenever a condition might have changed. */
class ConditionWaiters {
  readonly #open = new Map<() => boolean, () => void>()

  /** Calls `callback` once the condition is true, possibly synchronously. Returns a function that cancels the wait. */
  once(condition: () => boolean, callback: () => void): () => void {
    if (condition()) callback()
    else this.#open.set(condition, callback)
    return () => void this.#open.delete(condition)
  }

  check(): void {
    for (const [condition, callback] of this.#open) {
      if (!condition()) continue
      this.#open.delete(condition)
      callback()
    }
  }
}
