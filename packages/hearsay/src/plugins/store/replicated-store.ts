import { isUint8Array } from '../../base/bytes.ts'
import { checkOptionTypes, checkSignalOption } from '../../node/option-types.ts'
import { encodeUtf8 } from '../../base/utf8.ts'
import {
  DecodeError,
  type StoreReplica,
  type StoreChange,
  StoreError,
  type StoreWrite,
} from '../../protocols/state/index.ts'
import { PendingOperations } from '../shared/pending-operations.ts'
import { badOption, checkString, HearsayError } from '../../base/errors.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type {
  WriteAckOptions,
  StoredChange,
  StoreDifference,
  StoredEntry,
  StoredWrite,
  StoredWriteOptions,
} from './store-api.ts'
import { storedEntry } from './stored-entry.ts'
import { decodeToken, StoreSession } from './store-session.ts'
import { StoreWatch } from './store-watch.ts'
import { validateAckOptions, validateSet, validateWrites } from './validate-options.ts'

/** The node services that a {@link ReplicatedStore} uses. */
export interface StoreHost {
  readonly context: Pick<PluginContext, 'host' | 'run'>
  readonly layer: StoreReplica
  /** @throws {HearsayError} `ERR_READ_ONLY_PARTITION` if the store's policy forbids writes at present. */
  assertMayWrite(): void
  policyAllowsWrites(): boolean
  /** Resolves when the store has synced with a peer, or has found that no peer has it open. */
  catchUp(): Promise<void>
  /** @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_UNAVAILABLE`. */
  compare(member: string): Promise<StoreDifference>
  /** Closes the replica and its storage. Resolves when all writes are durable. */
  close(): Promise<void>
}

/** Options for {@link ReplicatedStore.watch}. */
export interface WatchOptions {
  /**
   * Replays the latest change of every key that changed after this `version`, taken from an earlier change or from the
   * store. If it is 0 or came from another process, all keys are replayed. By default, only future changes are
   * reported.
   */
  readonly since?: number
  /** Stops the operation when aborted. */
  readonly signal?: AbortSignal
}

/**
 * An eventually consistent key-value store with a full replica on every node that opens it.
 *
 * Reads are local. Any node can write at any time, even while partitioned. A write is readable locally at once, is
 * pushed to peers when it is durable locally, and reaches the remaining nodes through anti-entropy (Demers et al.,
 * "Epidemic algorithms for replicated database maintenance", PODC 1987).
 *
 * @example
 * const store = await node.store('inventory')
 * await store.set('apples', '12')
 * store.get('apples')?.text // '12'
 */
export class ReplicatedStore implements AsyncDisposable {
  readonly name: string
  readonly #host: StoreHost
  readonly #pending: PendingOperations
  readonly #signal: AbortSignal | undefined
  /** Active watches, each with its unsubscribe function. */
  readonly #watches = new Map<StoreWatch, () => void>()
  /** The `reject` functions of writes that are not yet durable. */
  readonly #pendingWrites = new Set<(error: HearsayError) => void>()
  readonly #onAbort = (): void => void this.close()
  #failure: HearsayError | undefined
  #closing: Promise<void> | undefined

  /** @internal Use `node.store`. */
  constructor(host: StoreHost, name: string, signal: AbortSignal | undefined) {
    this.#host = host
    this.name = name
    this.#pending = new PendingOperations(host.context.host)
    this.#signal = signal
    signal?.addEventListener('abort', this.#onAbort, { once: true })
  }

  /** Whether `close()` has been called. A closed store rejects reads and writes. */
  get isClosed(): boolean {
    return this.#closing !== undefined
  }

  /** The number of keys that have a value. */
  get size(): number {
    return this.#host.layer.size
  }

  /** A number that increases with every change to the local replica. Pass it to {@link watch} as `since`. */
  get version(): number {
    return this.#host.layer.version
  }

  /** A hex digest of the contents. Replicas that hold the same records have the same digest. */
  get digest(): string {
    return this.#host.layer.digest
  }

  /**
   * The start time of the last completed sync, in milliseconds since the Unix epoch. The local replica has everything
   * that the peer had at that time. Undefined before the first sync.
   */
  get syncedAt(): number | undefined {
    return this.#host.layer.comparison?.startedAtMs
  }

  /**
   * Reads a key from the local replica.
   *
   * @returns The entry, or undefined if the key is absent, deleted or expired.
   * @throws {HearsayError} `ERR_CORRUPT` while a corrupt record is being fetched again; `ERR_CLOSED` after `close()`.
   * @example
   * const count = Number(store.get('apples')?.text ?? 0)
   */
  get(key: string): StoredEntry | undefined {
    this.#assertOpen()
    const entry = translateErrors(() => this.#host.layer.get(checkString('a key', key)))
    return entry && storedEntry(entry, this.syncedAt)
  }

  /**
   * Iterates over the local entries whose keys start with `prefix`, in key order.
   *
   * @throws {HearsayError} `ERR_CLOSED` after `close()`.
   * @example
   * for (const [key, entry] of store.entries('carts/')) console.log(key, entry.text)
   */
  *entries(prefix = ''): Generator<[key: string, entry: StoredEntry]> {
    this.#assertOpen()
    for (const [key, entry] of this.#host.layer.entries(checkString('a prefix', prefix)))
      yield [key, storedEntry(entry, this.syncedAt)]
  }

  /**
   * Writes a value. Resolves when the write is durable on this node, or on `replicas` nodes.
   *
   * @param key - A well-formed string of 1 to 512 bytes in UTF-8.
   * @param value - A string (stored as UTF-8) or bytes, at most `maxValueBytes`.
   * @throws {HearsayError} See {@link batch}.
   * @example
   * await store.set('sessions/42', 'alice', { ttlMs: 60_000, replicas: 2 })
   */
  async set(key: string, value: string | Uint8Array, options: StoredWriteOptions = {}): Promise<void> {
    validateSet(key, value, options)
    const { replicas, signal, ...write } = options
    await this.batch([{ ...write, key, value }], { replicas, signal })
  }

  /**
   * Deletes a key by writing a tombstone, even if this node does not have the key. Resolves like {@link set}.
   *
   * @throws {HearsayError} See {@link batch}.
   * @example
   * await store.delete('sessions/42')
   */
  delete(key: string, options: WriteAckOptions = {}): Promise<void> {
    return this.batch([{ key, value: undefined }], options)
  }

  /**
   * Applies several writes. The batch is atomic on this node, but peers receive its records one by one. Resolves when
   * the batch is durable on this node, or on `replicas` nodes.
   *
   * @throws {HearsayError} `ERR_BAD_KEY`, `ERR_TOO_LARGE`, `ERR_STORE_FULL`, `ERR_BAD_OPTION` or
   *   `ERR_READ_ONLY_PARTITION`: nothing was written. `ERR_FILE` or `ERR_CLOSED`: the write may or may not have been
   *   committed. `ERR_ABORTED`: the write was committed locally and may have reached peers.
   * @example
   * await store.batch([
   *   { key: 'apples', value: '11' },
   *   { key: 'pears', value: undefined }, // deletes the key
   * ])
   */
  async batch(writes: readonly StoredWrite[], options: WriteAckOptions = {}): Promise<void> {
    const { replicas = 1, signal } = validateAckOptions(options)
    let replicated: Promise<void> | undefined
    await this.#batch(writes, this.#host.layer, () => {
      if (replicas > 1)
        replicated = this.#waitForReplicas([...new Set(writes.map(({ key }) => key))], replicas - 1, signal)
    })
    await replicated
  }

  /**
   * Starts a causally consistent session for one client.
   *
   * @param token - The `token` of an earlier session on this or another node. If you pass one, await `session.ready()`
   *   first.
   * @throws {HearsayError} `ERR_BAD_OPTION` if the token is invalid; `ERR_CLOSED` after `close()`.
   * @example
   * const session = store.session()
   * await session.set('carts/7', 'tea')
   * const { token } = session // hand this to the client
   */
  session(token?: string): StoreSession {
    this.#assertOpen()
    const session = translateErrors(() =>
      this.#host.layer.session(token === undefined ? undefined : decodeToken(token)),
    )
    return new StoreSession(session, {
      syncedAt: () => this.syncedAt,
      read: (action) => {
        this.#assertOpen()
        return translateErrors(action)
      },
      write: (writes) => this.#batch(writes, session),
      until: (begin, signal) => this.#pending.run(begin, signal),
    })
  }

  /**
   * Runs one round of anti-entropy with the named member and fetches the records that this node lacks. The store does
   * the same with random peers in the background.
   *
   * @returns How the two replicas differed. Writes that were still in flight may be included.
   * @throws {HearsayError} `ERR_BAD_OPTION` if the member is unknown; `ERR_UNAVAILABLE` if it does not respond;
   *   `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const { keys } = await store.compare('web-2')
   */
  async compare(member: string, options: Pick<WatchOptions, 'signal'> = {}): Promise<StoreDifference> {
    checkString('a member name', member)
    const { signal } = checkSignalOption(options)
    this.#assertOpen()
    return this.#pending.run(() => this.#host.compare(member), signal)
  }

  /**
   * Iterates over local and remote changes to keys that start with `prefix`. Changes to the same key are coalesced, so
   * a slow consumer sees only its current value. The iterator finishes when the store closes or the signal aborts.
   *
   * @example
   * for await (const { key, entry } of store.watch('carts/')) console.log(key, entry?.text)
   */
  watch(prefix = '', options: WatchOptions = {}): AsyncIterableIterator<StoredChange> {
    checkString('a prefix', prefix)
    checkOptionTypes(options, { since: ['number'], signal: ['object'] })
    const { since, signal } = options
    const watch = new StoreWatch(signal, {
      changeOf: (key, version) => this.#changeOf(key, version),
      onEnd: (ended) => {
        this.#watches.get(ended)?.()
        this.#watches.delete(ended)
      },
    })
    if (this.isClosed) watch.end()
    if (watch.isEnded) return watch
    const onChange = ({ key, version }: StoreChange): void => watch.add(key, version)
    this.#watches.set(
      watch,
      this.#host.context.run(() => this.#host.layer.watch(prefix, onChange, since)),
    )
    return watch
  }

  /**
   * Resolves when this node has joined the cluster and synced with a peer, or has found that no peer has the store
   * open.
   *
   * @throws {HearsayError} `ERR_ABORTED` or `ERR_CLOSED`.
   * @example
   * await store.ready({ signal: AbortSignal.timeout(10_000) })
   */
  async ready(options: Pick<WatchOptions, 'signal'> = {}): Promise<void> {
    const { signal } = checkSignalOption(options)
    this.#assertOpen()
    await this.#pending.run(() => this.#host.catchUp(), signal)
  }

  /**
   * Closes the store on this node. Resolves when all writes are durable locally.
   *
   * @example
   * await store.close()
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal Whether the partition policy and the storage allow writes. */
  get mayWrite(): boolean {
    return this.#failure === undefined && this.#host.policyAllowsWrites()
  }

  /** @internal Rejects all pending and future writes after a storage failure. */
  fail(error: Error): void {
    this.#failure = new HearsayError('ERR_FILE', `store "${this.name}" cannot be written: ${error.message}`, {
      cause: error,
    })
    this.#rejectPendingWrites(this.#failure)
  }

  async #close(): Promise<void> {
    this.#signal?.removeEventListener('abort', this.#onAbort)
    for (const watch of [...this.#watches.keys()]) watch.end()
    this.#pending.rejectAll(this.#closedError())
    try {
      await this.#host.close()
    } finally {
      this.#rejectPendingWrites(this.#closedError())
    }
  }

  #rejectPendingWrites(error: HearsayError): void {
    for (const reject of this.#pendingWrites) reject(error)
    this.#pendingWrites.clear()
  }

  /**
   * @param into - The replica or one of its sessions.
   * @param onDurable - Called before the writes are pushed to peers.
   */
  async #batch(
    writes: readonly StoredWrite[],
    into: Pick<StoreReplica, 'batch'>,
    onDurable?: () => void,
  ): Promise<void> {
    this.#assertOpen()
    if (this.#failure !== undefined) throw this.#failure
    validateWrites(writes)
    this.#host.assertMayWrite()
    const inBytes = writes.map((write) => ({ ...write, value: bytesOf(write) }))
    await this.#write(inBytes, into, onDurable)
  }

  async #waitForReplicas(keys: readonly string[], others: number, signal: AbortSignal | undefined): Promise<void> {
    let end: (() => void) | undefined
    const replicated = (): Promise<void> =>
      new Promise((resolve) => (end = this.#host.layer.whenReplicated(keys, others, resolve)))
    try {
      await this.#pending.run(replicated, signal)
    } finally {
      end?.()
    }
  }

  #write(writes: readonly StoreWrite[], into: Pick<StoreReplica, 'batch'>, notify?: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const { context } = this.#host
      const onDurable = (): void => {
        this.#pendingWrites.delete(reject)
        notify?.()
        resolve()
      }
      this.#pendingWrites.add(reject)
      try {
        translateErrors(() => context.run(() => into.batch(writes, onDurable)))
      } catch (error) {
        this.#pendingWrites.delete(reject)
        throw error // rejects the promise
      }
    })
  }

  #changeOf(key: string, version: number): StoredChange | undefined {
    try {
      return { key, entry: this.get(key), version }
    } catch (error) {
      if (error instanceof HearsayError) return undefined
      throw error
    }
  }

  #assertOpen(): void {
    if (this.isClosed) throw this.#closedError()
  }

  #closedError(): HearsayError {
    return new HearsayError('ERR_CLOSED', `the store "${this.name}" is closed`)
  }
}

function bytesOf({ key, value }: StoredWrite): Uint8Array | undefined {
  if (typeof value === 'string') return encodeUtf8(value)
  if (value === undefined || isUint8Array(value)) return value
  const advice = 'pass a string or a Uint8Array, for example the result of JSON.stringify'
  throw badOption(`the value of ${key} is of type ${typeof value}: ${advice}`)
}

/** Runs `action` and converts the errors of the protocol layer to HearsayError. */
function translateErrors<T>(action: () => T): T {
  try {
    return action()
  } catch (error) {
    if (error instanceof StoreError) throw new HearsayError(error.code, error.message, { cause: error })
    if (error instanceof DecodeError)
      throw new HearsayError('ERR_BAD_OPTION', `invalid session token: ${error.message}`, { cause: error })
    if (error instanceof RangeError) throw new HearsayError('ERR_BAD_OPTION', error.message, { cause: error })
    throw error
  }
}
