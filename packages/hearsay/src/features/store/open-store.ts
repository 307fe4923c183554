import { badOption, DecodeError, errorMessage, Fifo, HearsayError, sameBytes } from 'hearsay-common'
import { Waiters } from 'hearsay-common/io'
import type { PeerId } from '../../core/env.ts'
import { InvariantViolation } from '../../core/invariant.ts'
import type { RecordStorage, StorageWrite } from '../../core/record-storage.ts'
import type { ClosableStorage } from '../../host/host.ts'
import type { UnconfirmedState } from '../../node/leave.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { encodeValue } from '../../plugin-api/codec.ts'
import { type Context, nameOf } from '../../plugin-api/context.ts'
import { handleContext } from '../../plugin-api/handle.ts'
import { replicaFolderName } from '../../plugin-api/replica-folder.ts'
import type { ReserveFile } from '../../plugin-api/reserve-file.ts'
import { SiblingCopies } from '../../plugin-api/sibling-copies.ts'
import type { CopyCollector, StoredCopies } from '../../plugin-api/stored-copies/index.ts'
import { Turn } from '../../plugin-api/turn.ts'
import { mayWrite, type Partition, type PartitionApi, type PartitionPolicy } from '../partition/index.ts'
import { ClosedCopyMerge } from './merge-closed-copy.ts'
import { mergeCopy } from './merge-copy.ts'
import type { HandoverResult } from './protocol/handover.ts'
import type { MultiplexedStore } from './protocol/multiplexed-store.ts'
import type { ReplicaDifference } from './protocol/replica/comparison.ts'
import type { StoreEntry, StoreWrite, WriteCallbacks } from './protocol/replica/entry.ts'
import { type EncodedRecord, hasValue } from './protocol/replica/record.ts'
import { StoreError } from './protocol/replica/store-error.ts'
import type { StoreReplica, StoreReplicaSetup } from './protocol/replica/store-replica.ts'
import type { StoreMultiplexer } from './protocol/store-multiplexer.ts'
import { hasStatus } from './protocol/store-peers.ts'
import type { StoreDifference, StoredEntry, StoredWrite, StoredWriteOptions, WriteAckOptions } from './store-api.ts'
import { encodedPolicies, storedEntry } from './store-codec.ts'
import { comparisonInfo } from './store-info.ts'
import { incompleteFinding, unconfirmedOnDisk, unconfirmedQuarantine, unconfirmedStore } from './store-reports.ts'
import type { ValidatedStoreOptions } from './validate-options.ts'

/** The default of `WriteAckOptions.timeoutMs`. */
const REPLICATION_TIMEOUT_MS = 30_000

/** Values may use this share of the reserve file. The rest is kept for deletions. */
const RESERVE_FOR_VALUES = 0.25

/** The node services that an {@link OpenStore} uses. */
export interface StoreServices {
  readonly context: Context
  readonly multiplexer: StoreMultiplexer
  readonly detector: PartitionApi
  readonly storedCopies: StoredCopies
}

/** An open store of any value type. */
export type AnyOpenStore = Pick<
  OpenStore<unknown>,
  | 'name'
  | 'subject'
  | 'describe'
  | 'missing'
  | 'multiplexed'
  | 'siblings'
  | 'mayWrite'
  | 'isClosed'
  | 'released'
  | 'fail'
  | 'recover'
  | 'markComplete'
  | 'handOver'
  | 'release'
>

/**
 * An open store. It wraps the store's protocol layer, adding promises and the codec. All public handles of a store
 * share one instance.
 */
export class OpenStore<T> {
  readonly name: string
  readonly context: Context
  readonly multiplexed: MultiplexedStore
  readonly replica: StoreReplica
  /** Operations that end when the handle closes. */
  readonly pending: Waiters
  /** Resolves when the replica is closed and its folder is unlocked. */
  readonly released: Promise<void>
  readonly siblings: SiblingCopies
  readonly #storedCopies: CopyCollector
  readonly #services: StoreServices
  readonly #options: ValidatedStoreOptions<T>
  readonly #storage: ClosableStorage | undefined
  readonly #adapter: AsyncStorageAdapter | undefined
  readonly #reserve: ReserveFile | undefined
  readonly #turn: Turn
  /** The writes that are not yet durable. A `Set` that changes this often would fill V8's old generation with garbage. */
  readonly #unflushed = new Fifo<{ reject?: ((error: HearsayError) => void) | undefined }>()
  readonly #closeListeners = new Set<() => void>()
  #resolveReleased: (releasing: Promise<void>) => void = () => {}
  #failure: HearsayError | undefined
  #isClosed = false
  /** Whether any key has been read as absent, because its value could not be decoded. */
  #hasUndecodable = false
  #handover: Promise<UnconfirmedState[]> | undefined
  /** Stops {@link handOver} from waiting for a peer's confirmation. */
  #stopHandover = (): void => {}
  #releasing: Promise<void> | undefined

  constructor(
    services: StoreServices,
    name: string,
    options: ValidatedStoreOptions<T>,
    storage: ClosableStorage | undefined,
    strict: StoreReplicaSetup['strict'],
    reserve: { readonly file: ReserveFile; readonly records: readonly Uint8Array[] } | undefined,
  ) {
    const { context, multiplexer } = services
    const { host } = context
    this.#adapter = storage && new AsyncStorageAdapter(storage, context, (error) => this.#abandon(error))
    this.#storedCopies = services.storedCopies.collectFor(handleContext(context, 'store', name), {
      subject: `store "${name}"`,
      folder: replicaFolderName('stores', name),
      isInFolder: options.isInDataDir && storage !== undefined,
      isLoading: () => !this.replica.isLoaded,
      fetch: (peer) => this.#fetchOpenCopy(peer),
      beginMerge: () => new ClosedCopyMerge(this),
      onProgress: () => context.run(() => this.multiplexed.onStoredCopies()),
    })
    const setup = {
      storage: this.#adapter,
      storedCopies: this.#storedCopies,
      wallMs: () => host.wallClock(),
      defer: (action: () => void) => host.afterCallback(() => context.run(action)),
      conflicts: encodedPolicies(options.codec, options.conflicts),
      priorities: options.priorities,
      codec: options.codecName,
      onUnsaved: (record: EncodedRecord) =>
        reserve?.file.append(record.bytes, hasValue(record) ? RESERVE_FOR_VALUES : 1),
      strict,
    }
    this.name = name
    this.context = context
    this.#services = services
    this.#options = options
    this.#storage = storage
    this.#turn = new Turn(host, Number.POSITIVE_INFINITY)
    this.pending = new Waiters(host)
    this.released = new Promise((resolve) => (this.#resolveReleased = resolve))
    try {
      this.multiplexed = context.run(() => multiplexer.open(name, setup, options.settings))
    } catch (error) {
      this.#releasing = Promise.resolve()
      this.#storedCopies.close()
      throw error
    }
    this.replica = this.multiplexed.replica
    this.siblings = new SiblingCopies(context, storage, {
      isClosed: () => this.#isClosed,
      peers: () => this.multiplexed.peers.live.map(({ id }) => id),
      sync: () => new Promise((resolve) => context.run(() => this.multiplexed.catchUp(resolve))),
      fetch: (peer) => this.#fetchCopy(peer),
      merge: (other) => mergeCopy(this, storage as RecordStorage, other),
    })
    this.#reserve = reserve?.file
    if (reserve !== undefined && (reserve.records.length > 0 || reserve.file.hasGap))
      context.run(() => this.replica.mergeUnsaved(reserve.records, reserve.file.hasGap, () => this.#clearReserve()))
  }

  /** Returns what a visitor needs to list the store, and to open it with the same settings. */
  describe(): object {
    const { codecName: codec, conflicts: policies, settings: limits } = this.#options
    const conflicts = Object.entries(policies).map(([prefix, policy]) => [
      prefix,
      policy === 'last-writer' ? policy : 'all',
    ])
    const isReadOnly = !allowsWrites(this.#options.policy, this.#services.detector.partition)
    return { name: this.name, size: this.replica.size, codec, conflicts, limits, isReadOnly }
  }

  /** Whether the handle is closed. The replica can outlive the handle while it copies its records to a peer. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether the partition policy and the storage allow writes. */
  get mayWrite(): boolean {
    const { partition } = this.#services.detector
    return this.#failure === undefined && this.#handover === undefined && allowsWrites(this.#options.policy, partition)
  }

  get subject(): string {
    return `store "${this.name}"`
  }

  get missing(): readonly string[] {
    return [...new Set([...this.multiplexed.missing, ...this.#storedCopies.unreachable])]
  }

  get progress(): number {
    return this.multiplexed.recordsReceived + this.replica.size
  }

  /** Runs a read. @throws {HearsayError} `ERR_CLOSED`, or the protocol layer's error. */
  read<R>(action: () => R): R {
    this.assertOpen()
    try {
      return this.context.run(action)
    } catch (error) {
      throw translated(error)
    }
  }

  /** Converts an entry to its public form. Warns and returns undefined if the codec or the merge function rejects it. */
  decode(key: string, entry: StoreEntry): StoredEntry<T> | undefined {
    try {
      return storedEntry(this.#options.codec, key, entry, this.replica.comparison?.startedAtMs)
    } catch (error) {
      const { message, cause } = error as HearsayError
      this.#hasUndecodable = true
      this.context.warn({
        code: 'ERR_UNDECODABLE',
        message: `${this.subject}: ${message}`,
        subject: this.subject,
        cause,
      })
      return undefined
    }
  }

  /** Decodes entries as they are read. An entry that the codec rejects is skipped, with a warning. */
  *decodeAll(entries: Iterable<readonly [string, StoreEntry | undefined]>): Generator<[string, StoredEntry<T>]> {
    const iterator = entries[Symbol.iterator]()
    for (;;) {
      const next = this.read(() => iterator.next())
      if (next.done === true) return
      const [key, entry] = next.value
      const decoded = entry && this.decode(key, entry)
      if (decoded !== undefined) yield [key, decoded]
    }
  }

  /** Encodes writes and applies them to the replica or to one of its sessions. The writes must already be validated. */
  write(
    into: Pick<StoreReplica, 'batch'>,
    writes: readonly StoredWrite<T>[],
    options?: StoredWriteOptions,
  ): Promise<void> {
    const encoded = writes.map(({ key, value, ttlMs, seen }): StoreWrite => {
      if (value !== undefined) this.#assertNotHidden(key)
      const bytes = value === undefined ? undefined : encodeValue(this.#options.codec, value)
      return { key, value: bytes && writes.length > 1 ? new Uint8Array(bytes) : bytes, ttlMs, seen }
    })
    const maySkip = options?.ifChanged === true && (options.replicas ?? 1) === 1 && into === this.replica
    // an empty batch still waits until the earlier, equal write is durable
    const changed = (): StoreWrite[] => (maySkip ? encoded.filter((write) => !this.#isUnchanged(write)) : encoded)
    return this.commit((callbacks) => into.batch(changed(), callbacks), options)
  }

  /** Keeps a read, followed by a write, from destroying a value that only a newer release can decode. */
  #assertNotHidden(key: string): void {
    if (!this.#hasUndecodable) return
    const entry = this.read(() => this.replica.get(key))
    if (entry === undefined || this.decode(key, entry) !== undefined) return
    const problem = `key "${key}" reads as absent, but has a value that this node cannot decode`
    throw new HearsayError('ERR_UNDECODABLE', `${this.subject}: ${problem}: to replace the value, delete it first`)
  }

  #isUnchanged({ key, value, ttlMs }: StoreWrite): boolean {
    const entry = ttlMs === undefined ? this.replica.soleEntry(key) : undefined
    const [only] = entry?.untilMs === Number.POSITIVE_INFINITY ? entry.values : []
    return only !== undefined && value !== undefined && sameBytes(only, value)
  }

  /**
   * Runs a write, and resolves when it is durable here and on the requested number of replicas.
   * @throws {HearsayError} See `ReplicatedStore.batch`.
   */
  async commit(apply: (callbacks: WriteCallbacks) => void, options?: WriteAckOptions): Promise<void> {
    this.#assertWritable()
    const { replicas = 1, timeoutMs = REPLICATION_TIMEOUT_MS, signal } = options ?? {}
    if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', 'the write was aborted before it was made')
    if (replicas === 1) await this.#commitLocally(apply)
    else await this.#commitReplicated(apply, replicas, timeoutMs, signal)
    this.#turn.count()
    if (this.#turn.next !== undefined) await this.#turn.next // so that a loop of writes cannot starve the network
  }

  /** Resolves when this replica has synced with its peers, and has what the members have stored. */
  async catchUp(): Promise<void> {
    if (this.#isClosed) return
    if (this.#failure !== undefined) throw this.#failure
    this.#storedCopies.retry()
    await this.siblings.catchUp()
    const { size, tombstones, isComplete } = this.replica
    if (size + tombstones === 0 || !isComplete) this.#storedCopies.assertNoneUnreadable()
    if (isComplete) return
    const { message, advice } = incompleteFinding(this.name)
    throw new HearsayError('ERR_NOT_CAUGHT_UP', `${message}. ${advice}`)
  }

  async #fetchOpenCopy(id: PeerId): Promise<boolean> {
    return (await new Promise((resolve) => this.read(() => this.replica.compareWith(id, resolve)))) !== undefined
  }

  async #fetchCopy(id: PeerId): Promise<boolean> {
    const found = await new Promise((resolve) => this.context.run(() => this.replica.compareWith(id, resolve)))
    const peer = this.multiplexed.peers.get(id)
    return found !== undefined && peer !== undefined && hasStatus(peer, 'durable') === true
  }

  /** Declares the replica complete, whatever its partition policy. @throws {HearsayError} `ERR_FILE` or `ERR_CLOSED`. */
  markComplete(): Promise<void> {
    return this.save((callbacks) => this.replica.markComplete(callbacks))
  }

  /** Like {@link commit}, for a change that is no new write, and so is allowed in a minority too. */
  async save(apply: (callbacks: WriteCallbacks) => void): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    await this.#commitLocally(apply)
  }

  /** @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_FILE` or `ERR_UNAVAILABLE`. */
  async compare(member: string): Promise<StoreDifference> {
    if (this.#failure !== undefined) throw this.#failure
    const { context } = this
    const peer = context.membership.peerOf(member)
    if (peer === undefined || peer === context.membership.self) throw badOption(`no other member is named "${member}"`)
    const found = await new Promise<ReplicaDifference | undefined>((resolve) =>
      context.run(() => this.replica.compareWith(peer, resolve, { listsKeys: true })),
    )
    if (found !== undefined) return { ...comparisonInfo(found, (id) => nameOf(context, id)), keys: found.keys }
    const message = `member "${member}" did not respond for store "${this.name}": it is unreachable or does not have the store open`
    throw new HearsayError('ERR_UNAVAILABLE', message)
  }

  /**
   * Handles a storage failure. Rejects all pending writes and pending syncs. New calls are also rejected until {@link
   * recover} succeeds.
   */
  fail(error: Error): void {
    this.#failure = new HearsayError('ERR_FILE', `store "${this.name}" cannot be written: ${error.message}`, {
      cause: error,
    })
    this.#rejectUnflushed(this.#failure)
    this.pending.rejectAll(this.#failure)
    this.context.run(() => this.multiplexed.onStorageFailure())
    this.#stopHandover()
  }

  /**
   * Retries the failed storage writes. If they succeed, the store accepts writes again. Otherwise the promise rejects.
   */
  async recover(): Promise<void> {
    const failure = this.#failure
    await this.#storage?.retry?.()
    if (this.#failure !== failure || this.#releasing !== undefined) return
    this.#failure = undefined
    this.context.run(() => this.multiplexed.onStorageRecovery())
    this.#adapter?.write([], () => this.#clearReserve())
  }

  /** Closes the store after its storage has thrown, because the index now counts a record that the storage may lack. */
  #abandon(cause: unknown): void {
    const { context, subject } = this
    const error = new Error(errorMessage(cause), { cause })
    const message = `the storage of ${subject} threw an exception: ${error.message}: the store is closed, so open it again`
    this.#isClosed = true
    context.host.afterCallback(() => {
      if (this.#releasing !== undefined) return
      context.warn({ code: 'ERR_FILE', subject, message, cause })
      this.fail(error)
      this.closeHandle()
      this.release().catch(() => {}) // the warning has reported the cause
    })
  }

  #clearReserve(): void {
    if (this.#failure === undefined) this.#reserve?.clear()
  }

  /** Calls `listener` when the handle closes. Returns a function that removes the listener. */
  onClose(listener: () => void): () => void {
    this.#closeListeners.add(listener)
    return () => void this.#closeListeners.delete(listener)
  }

  /** Rejects the handle's pending operations, and makes all further calls fail. */
  closeHandle(): void {
    this.#isClosed = true
    this.#storedCopies.close()
    for (const listener of [...this.#closeListeners]) listener()
    this.pending.rejectAll(this.#closedError())
  }

  /** Refuses further writes, and waits until a peer has confirmed all records. Stops waiting if the signal aborts. */
  async handOver(signal: AbortSignal): Promise<UnconfirmedState[]> {
    this.#handover ??= this.#runHandover()
    const stop = (): void => this.#stopHandover()
    if (signal.aborted) stop()
    signal.addEventListener('abort', stop)
    const unconfirmed = await this.#handover
    signal.removeEventListener('abort', stop)
    return unconfirmed
  }

  /** Closes the replica now. Resolves when all writes are durable. */
  release(): Promise<void> {
    if (this.#releasing === undefined) {
      this.#releasing = this.#release()
      this.#resolveReleased(this.#releasing.catch(() => {}))
    }
    return this.#releasing
  }

  /** @throws {HearsayError} `ERR_CLOSED` */
  assertOpen(): void {
    if (this.#isClosed) throw this.#closedError()
  }

  #assertWritable(): void {
    this.assertOpen()
    if (this.#failure !== undefined) throw this.#failure
    if (this.#handover !== undefined)
      throw new HearsayError('ERR_CLOSED', `store "${this.name}" accepts no writes, because the node is leaving`)
    assertMayWrite(this.name, this.#options.policy, this.#services.detector.partition)
  }

  /**
   * Commits a write locally. Returns a promise that resolves once the write is durable, or undefined if the write is
   * durable already.
   */
  #commitLocally(apply: (callbacks: WriteCallbacks) => void, more?: WriteCallbacks): Promise<void> | undefined {
    let onDurable: (() => void) | undefined
    const status = { isDurable: false }
    const callbacks = {
      replication: more?.replication,
      onDurable: () => {
        status.isDurable = true
        onDurable?.()
      },
    }
    this.read(() => apply(callbacks))
    if (status.isDurable) return undefined
    return new Promise((resolve, reject) => {
      const write: { reject?: typeof reject | undefined } = { reject }
      this.#unflushed.push(write)
      onDurable = () => {
        write.reject = undefined
        while (this.#unflushed.length > 0 && this.#unflushed.first?.reject === undefined) this.#unflushed.shift()
        resolve()
      }
    })
  }

  async #commitReplicated(
    apply: (callbacks: WriteCallbacks) => void,
    replicas: number,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const cleanup: (() => void)[] = []
    const write = async (): Promise<void> => {
      let onReplicated = (): void => {}
      const replicated = new Promise<boolean>((resolve) => {
        onReplicated = () => resolve(true)
        cleanup.push(this.context.host.schedule(timeoutMs, () => resolve(false)))
      })
      const onWaiting = (cancel: () => void): void => (cleanup.length > 0 ? void cleanup.push(cancel) : cancel())
      await this.#commitLocally(apply, { replication: { others: replicas - 1, onWaiting, onReplicated } })
      if (await replicated) return
      const peers = `${this.multiplexed.peers.live.length} other nodes are known to have store "${this.name}" open`
      const outcome = 'the write is committed on this node, and keeps spreading'
      throw new HearsayError(
        'ERR_TIMEOUT',
        `the write did not reach ${replicas} replicas within ${timeoutMs} ms (${peers}); ${outcome}`,
      )
    }
    try {
      await this.pending.run(write, signal)
    } finally {
      for (const cancel of cleanup.splice(0)) cancel()
    }
  }

  async #runHandover(): Promise<UnconfirmedState[]> {
    const { name, replica, multiplexed } = this
    const isEmpty = replica.size + replica.tombstones === 0
    const result = await new Promise<HandoverResult | 'timeout'>((resolve) => {
      this.#stopHandover = () => resolve(multiplexed.peers.live.length === 0 ? 'no-peer' : 'timeout')
      this.context.run(() => multiplexed.handOver(resolve))
      const isHopeless = this.#failure !== undefined || this.#releasing !== undefined
      if (isHopeless || (isEmpty && multiplexed.peers.live.length === 0)) this.#stopHandover()
    })
    const isOnDisk = this.#storage !== undefined
    const unconfirmed: UnconfirmedState[] = []
    if (result !== 'confirmed' && !isEmpty)
      unconfirmed.push(result === 'in-memory' ? unconfirmedOnDisk(name) : unconfirmedStore(name, result, isOnDisk))
    if (replica.quarantineSize > 0) unconfirmed.push(unconfirmedQuarantine(name, replica.quarantineSize, isOnDisk))
    return unconfirmed
  }

  async #release(): Promise<void> {
    this.closeHandle()
    this.#stopHandover()
    this.#turn.end()
    this.context.run(() => this.#services.multiplexer.close(this.multiplexed))
    this.#adapter?.detach()
    try {
      await this.#storage?.close?.()
      await this.#reserve?.flush()
    } finally {
      this.#rejectUnflushed(this.#closedError())
    }
  }

  #rejectUnflushed(error: HearsayError): void {
    for (const { reject } of this.#unflushed) reject?.(error)
    this.#unflushed.clear()
  }

  #closedError(): HearsayError {
    return new HearsayError('ERR_CLOSED', `${this.subject} is closed`)
  }
}

/** Converts an error of the protocol layer to a HearsayError. */
function translated(error: unknown): unknown {
  if (error instanceof StoreError) return new HearsayError(error.code, error.message, { cause: error })
  if (error instanceof DecodeError)
    return new HearsayError('ERR_BAD_OPTION', `invalid session token: ${error.message}`, { cause: error })
  if (error instanceof RangeError) return new HearsayError('ERR_BAD_OPTION', error.message, { cause: error })
  return error
}

/** Returns whether a store's partition policy allows writes now. */
function allowsWrites(policy: PartitionPolicy, partition: Pick<Partition, 'mayWrite' | 'view'> | undefined): boolean {
  return policy === 'serve' || partition === undefined || (partition.mayWrite && mayWrite(policy, partition.view))
}

/**
 * Throws unless the store's partition policy allows writes.
 * @throws {HearsayError} `ERR_NO_QUORUM`.
 */
function assertMayWrite(
  store: string,
  policy: PartitionPolicy,
  partition: Pick<Partition, 'mayWrite' | 'view'> | undefined,
): void {
  if (partition === undefined || allowsWrites(policy, partition)) return
  const { view } = partition
  const where =
    view.quorumStatus === 'forming'
      ? 'the cluster has not agreed on its members'
      : `quorum status: ${view.quorumStatus}`
  const missing = view.missing.length > 0 ? `, missing: ${view.missing.toSorted().join(', ')}` : ''
  const message = `store "${store}" is read-only on this node (${where}${missing})`
  throw new HearsayError('ERR_NO_QUORUM', message)
}

/** Wraps a storage so that its asynchronous `onDurable` callbacks run inside `context.run()`. */
class AsyncStorageAdapter implements RecordStorage {
  readonly #storage: RecordStorage
  readonly #context: Pick<PluginContext, 'run' | 'isHalted'>
  readonly #onThrown: (error: unknown) => void
  #isDetached = false

  constructor(
    storage: RecordStorage,
    context: Pick<PluginContext, 'run' | 'isHalted'>,
    onThrown: (error: unknown) => void,
  ) {
    this.#onThrown = onThrown
    this.#storage = storage
    this.#context = context
  }

  get(key: string): Uint8Array | undefined {
    try {
      return this.#storage.get(key)
    } catch (error) {
      throw this.#onReadError(error)
    }
  }

  *entries(from: string, to?: string): Iterable<readonly [key: string, record: Uint8Array]> {
    try {
      yield* this.#storage.entries(from, to)
    } catch (error) {
      throw this.#onReadError(error)
    }
  }

  /** Closes the store, because the exception may interrupt it halfway through a change. Returns the error to throw. */
  #onReadError(cause: unknown): HearsayError {
    if (cause instanceof HearsayError && cause.code === 'ERR_CLOSED') return cause
    this.detach()
    this.#onThrown(cause)
    return new HearsayError('ERR_FILE', `the storage of a store threw an exception: ${errorMessage(cause)}`, { cause })
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    if (this.#isDetached || this.#context.isHalted()) return
    let isWriting = true
    let isDurable = false
    let isInCallback = false
    const acknowledge = (): void => {
      if (isDurable) return
      isDurable = isInCallback = true
      if (isWriting) onDurable()
      else this.#onDurable(onDurable)
      isInCallback = false
    }
    try {
      this.#storage.write(batch, acknowledge)
    } catch (error) {
      if (isInCallback) throw error
      this.detach()
      this.#onThrown(error)
    }
    isWriting = false
  }

  #onDurable(callback: () => void): void {
    try {
      this.#context.run(callback)
    } catch (error) {
      // a violation has stopped the node already, and the storage would rethrow it as an uncaught exception
      if (!(error instanceof InvariantViolation)) throw error
    }
  }

  /**
   * Makes the adapter silently drop all further writes. This is needed because callbacks from the final flush might
   * still write.
   */
  detach(): void {
    this.#isDetached = true
  }
}
