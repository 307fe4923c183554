import { toHex } from '../../../base/hex.ts'
import { randomFloat } from '../../../base/rng.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Layer } from '../../../core/layer.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { HybridClock } from '../clocks/hybrid-clock.ts'
import { wordsToBytes } from '../reconcile/words.ts'
import { CausalView } from './causal-view.ts'
import type { Divergence, FetchStats, StoreComparison, ReplicaDifference } from './comparison.ts'
import { ConditionWaiters } from './condition-waiters.ts'
import { ReplicationAcks } from './replication-acks.ts'
import { RepairSender } from './repair-sender.ts'
import type { StoreChange, StoreEntry, StoreWrite, WriteOptions } from './entry.ts'
import type { StoreEvent } from './events.ts'
import { RecordValidator } from './record-validator.ts'
import { RecordPusher } from './record-pusher.ts'
import { hasValue } from './expiry.ts'
import { type RecordBatch, type RecordPush, STORE_TAGS, type StoreMessage } from './messages.ts'
import { type StoreOptions, storeOptions } from './options.ts'
import { RateLimitedSender } from './rate-limited-sender.ts'
import { type ConflictPolicy, ConflictPolicies } from './policies.ts'
import type { EncodedRecord } from './record.ts'
import { type Change, RecordTable } from './record-table.ts'
import { StoreAntiEntropy } from './anti-entropy.ts'
import { CausalSession, type CausalSessionHost } from './session.ts'
import type { RecordStorage } from './storage.ts'
import { StoreError } from './store-error.ts'
import type { Version } from './version.ts'
import { RepairPriority } from './repair-priority.ts'
import { ChangeFeed } from './change-feed.ts'
import { RecordBuilder } from './record-builder.ts'

const TIMER = { period: 0, retry: 1, repairSender: 2 } as const

/** The dependencies and per-prefix configuration of a {@link StoreReplica}. */
export interface StoreReplicaSetup {
  readonly storage: RecordStorage
  /** A 16-byte secret shared by all replicas. An attacker who knows it can disrupt comparisons. */
  readonly secret: Uint8Array
  /** Additional secrets to accept during a key rotation. Default: none. */
  readonly otherSecrets?: readonly Uint8Array[]
  /** Returns the wall-clock time in milliseconds since the Unix epoch. */
  readonly wallMs: () => number
  /** Conflict resolution, per key prefix. Must be the same on all nodes. Default: last writer wins. */
  readonly conflicts?: Readonly<Record<string, ConflictPolicy>>
  /** Repair priority, per key prefix. A peer with a large backlog receives higher priorities first. Default: 0. */
  readonly priorities?: Readonly<Record<string, number>>
}

/**
 * The protocol layer for one node's replica of one store. New records are pushed to peers immediately, and missed ones
 * are repaired by anti-entropy with random peers (Demers et al., "Epidemic algorithms for replicated database
 * maintenance", PODC 1987). Each start uses a new clock id and so counts as a new writer. See README.md for guarantees
 * and limits.
 *
 * @example
 * // key: 16 secret bytes shared by all replicas
 * const replica = new StoreReplica(env, sampler, { storage: new MemoryStorage(), secret: key, wallMs: Date.now })
 */
export class StoreReplica implements Layer<StoreMessage> {
  readonly #env: Env<StoreMessage>
  readonly #wallMs: () => number
  readonly #options: StoreOptions
  readonly #policies: ConflictPolicies
  readonly #clock: HybridClock
  readonly #records: RecordTable
  readonly #view: CausalView
  readonly #builder: RecordBuilder
  readonly #changeFeed: ChangeFeed
  readonly #sender: RateLimitedSender
  readonly #repairSender: RepairSender
  readonly #pusher: RecordPusher
  readonly #validator: RecordValidator
  readonly #antiEntropy: StoreAntiEntropy
  readonly #conditions = new ConditionWaiters()
  readonly #acks = new ReplicationAcks()

  /**
   * @throws {OptionError} If an option is invalid.
   * @throws {RangeError} If the secret is not 16 bytes long.
   */
  constructor(
    env: Env<StoreMessage>,
    sampler: PeerSampler,
    setup: StoreReplicaSetup,
    options: Partial<StoreOptions> = {},
  ) {
    this.#env = env
    this.#options = storeOptions(options)
    this.#policies = new ConflictPolicies(setup.conflicts ?? {})
    const { storage, secret, otherSecrets = [] } = setup
    const wallMs = (): number => Math.max(0, Math.floor(setup.wallMs())) // times are unsigned on the wire
    const { maxAheadMs, dormantMs, causalMs, bytesPerSecond, fanout } = this.#options
    this.#wallMs = wallMs
    const newClock = (): HybridClock => new HybridClock(wallMs, { node: env.random(), maxAheadMs })
    this.#clock = newClock()
    const onDamage = (key: string, reason: string): void => this.#reject(env.self, key, reason)
    this.#records = new RecordTable(storage, { wallMs, dormantMs, onDamage })
    const dependentKeys = this.#records.load()
    this.#view = new CausalView(this.#records, { wallMs, causalMs }, dependentKeys)
    this.#builder = new RecordBuilder({
      records: this.#records,
      view: this.#view,
      policies: this.#policies,
      options: this.#options,
      clock: this.#clock,
      newClock,
    })
    this.#changeFeed = new ChangeFeed(() => env.random())
    for (const key of this.#records.keys('')) this.#changeFeed.onChange(key)
    this.#sender = new RateLimitedSender(env, bytesPerSecond)
    this.#repairSender = new RepairSender(
      env,
      TIMER.repairSender,
      new RepairPriority(this.#records, setup.priorities ?? {}),
      this.#sender,
    )
    this.#pusher = new RecordPusher(env, { sampler, sender: this.#sender, acks: this.#acks, fanout })
    this.#validator = new RecordValidator(this.#records, this.#policies, this.#options, {
      wallMs,
      maxTimestampMs: () => this.#clock.maxTimestampMs,
      onRejected: (from, key, reason) => this.#reject(from, key, reason),
    })
    this.#antiEntropy = new StoreAntiEntropy(env, sampler, [secret, ...otherSecrets], {
      records: this.#records,
      sender: this.#sender,
      acks: this.#acks,
      timer: TIMER.retry,
      dormantMs,
      wallMs,
      maxTimestampMs: () => this.#clock.maxTimestampMs,
      onStaleRecords: (records) => this.#forget(records),
      onInvalidMessage: (from, reason) => this.#reject(from, undefined, reason),
    })
  }

  /** Replaces the reconciliation secrets. */
  rotateSecrets({ secret, otherSecrets = [] }: Pick<StoreReplicaSetup, 'secret' | 'otherSecrets'>): void {
    this.#antiEntropy.setSecrets([secret, ...otherSecrets])
  }

  /** A number that increases with every change to this replica. */
  get version(): number {
    return this.#changeFeed.version
  }

  /** The number of keys that have a value. */
  get size(): number {
    return this.#records.liveCount
  }

  /** The last completed comparison. */
  get comparison(): StoreComparison | undefined {
    return this.#antiEntropy.last
  }

  /** Anti-entropy totals since the store was opened. */
  get fetched(): FetchStats {
    return this.#antiEntropy.fetched
  }

  /** Starts a comparison with a random peer now, without waiting for the next period. */
  compare(): void {
    this.#antiEntropy.restart()
  }

  /**
   * Compares with one peer as soon as possible. `callback` gets the difference, or undefined if the peer does not
   * respond.
   */
  compareWith(peer: PeerId, callback: (difference: ReplicaDifference | undefined) => void): void {
    this.#antiEntropy.compareWith(peer, callback)
  }

  /** The peers whose replicas differed at the last comparison. */
  get divergences(): readonly Divergence[] {
    return this.#antiEntropy.divergences
  }

  /** A hex digest that is equal on all replicas with the same records. */
  get digest(): string {
    const { set } = this.#records
    return toHex(wordsToBytes(set.sum(0, set.size)))
  }

  /** Reads a key from this replica. @throws {StoreError} `ERR_CORRUPT`. */
  get(key: string): StoreEntry | undefined {
    const record = this.#assertIntact(key, this.#records.read(key))
    return record && this.#entryOf(record)
  }

  /** Yields the entries whose keys start with `prefix`, in key order. Corrupt records are skipped. */
  *entries(prefix = ''): Generator<[key: string, entry: StoreEntry]> {
    for (const key of [...this.#records.keys(prefix)]) {
      const record = this.#records.read(key)
      const entry = record && this.#entryOf(record)
      if (entry !== undefined) yield [key, entry]
    }
  }

  /**
   * Writes a value. It is readable locally at once and is pushed to peers when it is durable.
   * @param onDurable - Called when the write would survive a crash of this node, possibly synchronously.
   * @throws {StoreError | RangeError} If the write or its `ttlMs` is invalid. Nothing is written.
   */
  set(key: string, value: Uint8Array, options: WriteOptions = {}, onDurable?: () => void): void {
    this.batch([{ ...options, key, value }], onDurable)
  }

  /** Writes a tombstone for a key, even if this replica does not have the key. Otherwise like {@link set}. */
  delete(key: string, onDurable?: () => void): void {
    this.batch([{ key, value: undefined }], onDurable)
  }

  /**
   * Applies several writes, atomically on this node. Peers receive the records one by one. Otherwise like {@link set}.
   */
  batch(writes: readonly StoreWrite[], onDurable?: () => void): void {
    this.#commitLocal(this.#builder.buildChanges(writes), onDurable)
  }

  /**
   * Waits until `others` peers have durably stored the given writes or newer versions. If called from within
   * `onDurable`, the push requests acknowledgments. Otherwise the wait relies on later comparisons.
   * @param keys - The keys of writes that are durable locally.
   * @param callback - Called at most once.
   * @returns A function that cancels the wait.
   */
  whenReplicated(keys: readonly string[], others: number, callback: () => void): () => void {
    return this.#acks.wait(keys, others, callback)
  }

  /**
   * Starts a causally consistent session. Its writes take a few more bytes, because they list their dependencies.
   * @param token - The token of an earlier session on any node. See `CausalSession.isCaughtUp`.
   * @throws {DecodeError} If the token is invalid.
   */
  session(token?: Uint8Array): CausalSession {
    return new CausalSession(this.#sessionHost(), token)
  }

  /**
   * Calls `onChange` for each change to a key under `prefix`, once the change is durable locally.
   * @param since - A {@link version}. The latest change of each key changed since then is replayed synchronously. If
   *   the version came from another process, all keys are replayed.
   * @returns A function that stops watching.
   */
  watch(prefix: string, onChange: (change: StoreChange) => void, since?: number): () => void {
    const callback = (key: string, version: number): void => {
      const record = this.#records.read(key)
      onChange({ key, entry: record && this.#entryOf(record), version })
    }
    return this.#changeFeed.watch(prefix, callback, since)
  }

  /**
   * Records that a peer sent or requested a fragment of a large message, so that pending requests to it do not time
   * out.
   */
  onPeerActivity(from: PeerId): void {
    this.#antiEntropy.onPeerActivity(from)
  }

  start(): void {
    this.#env.setTimer(randomFloat(() => this.#env.random()) * this.#options.periodMs, TIMER.period, 0)
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.repairSender) this.#repairSender.onTimer()
    else if (kind === TIMER.retry) this.#antiEntropy.onTimer(key)
    else {
      this.#env.setTimer(this.#options.periodMs, TIMER.period, 0)
      this.#expire()
      this.#antiEntropy.begin()
    }
  }

  onMessage(from: PeerId, message: StoreMessage): void {
    if (message.tag === STORE_TAGS.response || message.tag === STORE_TAGS.batch) this.#antiEntropy.onPeerActivity(from)
    switch (message.tag) {
      case STORE_TAGS.updates:
        return this.#onPush(from, message)
      case STORE_TAGS.writeAck:
        return this.#acks.onAck(from, message.requestId)
      case STORE_TAGS.request:
        this.#expire() // expires records first, so that both replicas compare as of the current time
        return this.#antiEntropy.onReconcileRequest(from, message)
      case STORE_TAGS.response:
        return this.#antiEntropy.onReconcileResponse(from, message)
      case STORE_TAGS.want:
        return this.#repairSender.onFetchRequest(from, message)
      default:
        return this.#onBatch(from, message)
    }
  }

  onEvent(): void {}

  #entryOf(record: EncodedRecord): StoreEntry | undefined {
    const { key, seen } = record
    const now = this.#wallMs()
    const live = this.#observedVersions(record).filter(({ value, untilMs }) => value !== undefined && untilMs > now)
    const [first] = live
    if (first === undefined) return undefined
    const values = live.flatMap(({ value }) => value ?? [])
    return { values: this.#policies.shown(key, values), stamp: first.stamp, seen }
  }

  /** Returns the record, or throws `ERR_CORRUPT` if it is missing because it is corrupt. */
  #assertIntact(key: string, record: EncodedRecord | undefined): EncodedRecord | undefined {
    if (record === undefined && this.#records.isDamaged(key))
      throw new StoreError('ERR_CORRUPT', `the stored record of ${key} is corrupt and is being fetched from peers`)
    return record
  }

  #sessionHost(): CausalSessionHost {
    return {
      view: this.#view,
      maxTimestampMs: () => this.#clock.maxTimestampMs,
      keys: (prefix) => this.#records.keys(prefix),
      read: (key) => this.#assertIntact(key, this.#view.read(key)),
      entryOf: (record) => this.#entryOf(record),
      observedVersions: (record) => this.#observedVersions(record),
      keepsAll: (key) => this.#policies.retentionOf(key) === 'all',
      buildChanges: (writes, dependencies) => this.#builder.buildSessionChanges(writes, dependencies),
      keep: (changes, onDurable) => this.#commitLocal(changes, onDurable),
      once: (condition, callback) => this.#conditions.once(condition, callback),
    }
  }

  #observedVersions({ key, versions }: EncodedRecord): readonly Version[] {
    return this.#policies.retentionOf(key) === 'all' ? versions : versions.slice(0, 1)
  }

  #commitLocal(changes: readonly Change[], onDurable?: () => void): void {
    this.#commit(changes, () => {
      onDurable?.() // lets the caller register for acknowledgments before the push
      this.#pusher.publish(changes)
    })
  }

  #expire(): void {
    this.#view.onTime()
    this.#commit(this.#records.expire())
    this.#conditions.check()
  }

  #forget(records: readonly EncodedRecord[]): void {
    if (records.length === 0) return
    this.#commit(records.map((before) => ({ key: before.key, before, after: undefined })))
    this.#emit({ type: 'store-resynced', keys: records.map(({ key }) => key) })
  }

  #commit(changes: readonly Change[], onDurable: () => void = () => {}): void {
    if (changes.length === 0) return this.#records.whenFlushed(onDurable)
    this.#view.onChanges(changes)
    this.#records.write(changes, () => {
      for (const { key, before, after } of changes) {
        if ([before, after].some((record) => record !== undefined && hasValue(record))) this.#changeFeed.onChange(key)
        if (after === undefined) this.#changeFeed.forget(key)
      }
      onDurable()
    })
    this.#conditions.check()
  }

  #onPush(from: PeerId, { requestId, isDirect, records }: RecordPush): void {
    const unseen = records.filter((record) => !this.#records.holds(record))
    if (unseen.length === 0 && requestId === 0) return
    const { rejected } = this.#validator
    const changes = this.#validator.changedRecords(from, unseen)
    const isComplete = this.#validator.rejected === rejected
    this.#commit(changes, () => {
      if (!isDirect) this.#pusher.forward(changes)
      if (requestId !== 0 && isComplete) this.#sender.send(from, { tag: STORE_TAGS.writeAck, requestId })
    })
  }

  #onBatch(from: PeerId, batch: RecordBatch): void {
    const changes = this.#validator.changedRecords(from, batch.records)
    this.#commit(changes, () => this.#antiEntropy.onBatch(batch, changes))
  }

  #reject(from: PeerId, key: string | undefined, reason: string): void {
    this.#emit({ type: 'store-rejected', from, key, reason })
  }

  #emit(event: StoreEvent): void {
    this.#env.emit(event)
  }
}
