import { checkOptions, checkString, HearsayError, SIGNAL, WAIT_RULES } from 'hearsay-common'
import { type ReadyCheck, type WaitOptions, withWaitLimits } from 'hearsay-common/io'
import { type LeaveOptions, lifecycleOf, type UnconfirmedState } from '../../node/leave.ts'
import { warnOfWildcard } from '../../plugin-api/context.ts'
import { Handle } from '../../plugin-api/handle.ts'
import type { Encodable } from '../../plugin-api/codec.ts'
import { replicaCheck } from '../../plugin-api/ready.ts'
import type {
  BackupOptions,
  BackupReader,
  BackupResult,
  BackupWriter,
  RestoreOptions,
  RestoreResult,
} from '../backup/index.ts'
import type { OpenStore } from './open-store.ts'
import type {
  StoreDifference,
  StoreEvents,
  StoredChange,
  StoredEntry,
  StoredWrite,
  StoredWriteOptions,
  StoreWatchOptions,
  WriteAckOptions,
} from './store-api.ts'
import { backUpStore } from './store-backup.ts'
import { StoreQuarantine } from './store-quarantine.ts'
import { StoreRestore } from './store-restore.ts'
import { decodeToken, StoreSession } from './store-session.ts'
import { StoreWatch } from './store-watch.ts'
import { validateAckOptions, validateSet, validateWrites } from './validate-options.ts'

/**
 * An eventually consistent key-value store with a full replica on every node that opens it.
 *
 * Reads are local. Any node can write at any time, even while partitioned. A write is visible on its own node at once.
 * Once that node has stored the write, it pushes it to peers. The write reaches the remaining nodes through anti-entropy
 * (Demers et al., "Epidemic algorithms for replicated database maintenance", PODC 1987).
 *
 * `ready()` resolves when this node has joined the cluster and caught up. To catch up, the node must sync with a
 * complete replica, or hear from every member that may have a replica. The default timeout of `ready()` is extended as
 * long as records keep arriving. `ready()` rejects with `ERR_NOT_CAUGHT_UP` if the only complete replica crashes during
 * the sync and does not return within 30 seconds. So does every further call, until that replica returns, a backup is
 * restored, or you call `node.acceptDataLoss()`. It rejects with `ERR_FILE` after a storage failure.
 *
 * `ready()` also gets the closed copies in the live members' data directories. It rejects with `ERR_UNAVAILABLE` if the
 * store's only copy is unreadable.
 *
 * `close()` waits until a peer confirms that it has all of this node's records.
 *
 * @typeParam T - The type of the values, as determined by the `codec` option.
 * @example
 * const store = await node.store('inventory')
 * await store.set('apples', '12')
 * store.get('apples')?.text // '12'
 */
export class ReplicatedStore<T = Uint8Array> extends Handle<StoreEvents<T>> {
  /** The quarantine, which holds keys that may have been deleted elsewhere in the cluster. It is normally empty. */
  readonly quarantine: StoreQuarantine<T>
  readonly #store: OpenStore<T>
  #isWatching = false

  /** @internal Use `node.store`. */
  constructor(store: OpenStore<T>, signal: AbortSignal | undefined) {
    super(store.context, 'store', store.name, signal)
    this.quarantine = new StoreQuarantine(store)
    this.#store = store
    store.onClose(() => void this.close().catch(() => {}))
  }

  /** The number of keys that have a value. */
  get size(): number {
    return this.#store.replica.size
  }

  /** A number that increases with every change to the local replica. Pass it to {@link watch} as `since`. */
  get version(): number {
    return this.#store.replica.version
  }

  /** A hex digest of the contents. Replicas that hold the same records have the same digest. */
  get digest(): string {
    return this.#store.replica.digest
  }

  /**
   * The start time of the last completed sync with a peer, in milliseconds since the Unix epoch. The local replica has
   * everything that this peer had at that time. Undefined before the first sync.
   */
  get syncedAt(): number | undefined {
    return this.#store.replica.comparison?.startedAtMs
  }

  /**
   * Reads a key from the local replica.
   *
   * @returns The entry, or undefined if the key is absent, deleted or expired. Also undefined, with the warning
   *   `ERR_UNDECODABLE`, if the codec rejects the value: any member can write one. A later `set()` of that key then
   *   fails with `ERR_UNDECODABLE` until you delete the key, so that an update does not destroy the value.
   * @throws {HearsayError} `ERR_CORRUPT` while a corrupt record is being fetched again; `ERR_CLOSED` after `close()`.
   * @example
   * const count = Number(store.get('apples')?.text ?? 0)
   */
  get(key: string): StoredEntry<T> | undefined {
    const entry = this.#store.read(() => this.#store.replica.get(checkString('a key', key)))
    return entry && this.#store.decode(key, entry)
  }

  /**
   * Iterates over the local entries whose keys start with `prefix`, in key order. Entries are read lazily, and you may
   * write during the iteration. A value that the codec rejects is skipped, with the warning `ERR_UNDECODABLE`.
   *
   * @param options - For pagination, set `after` to a key. The iteration then starts after that key.
   * @throws {HearsayError} `ERR_CLOSED` after `close()`.
   * @example
   * for (const [key, entry] of store.entries('carts/')) console.log(key, entry.text)
   */
  entries(
    prefix = '',
    options: { readonly after?: string | undefined } = {},
  ): Generator<[key: string, entry: StoredEntry<T>]> {
    checkOptions(options, { after: 'string' })
    warnOfWildcard(this.#store.context, checkString('a prefix', prefix))
    return this.#store.decodeAll(this.#store.replica.entries(prefix, options.after))
  }

  /**
   * Writes a value. Resolves when this node, or `replicas` nodes, have stored the write: in memory, unless the store was
   * opened with a folder on disk.
   *
   * @param key - A well-formed string of 1 to 512 bytes in UTF-8 that does not start with U+0000.
   * @param value - A value for the store's codec; by default, a string (stored as UTF-8) or bytes. At most
   *   `maxValueBytes` when encoded.
   * @throws {HearsayError} See {@link batch}.
   * @example
   * await store.set('sessions/42', 'alice', { ttlMs: 60_000, replicas: 2 })
   */
  async set(key: string, value: Encodable<T>, options?: StoredWriteOptions): Promise<void> {
    validateSet(key, value, options)
    await this.#store.write(this.#store.replica, [{ key, value, ttlMs: options?.ttlMs, seen: options?.seen }], options)
  }

  /**
   * Deletes a key by writing a tombstone, even if this node does not have the key. Resolves like {@link set}.
   *
   * @throws {HearsayError} See {@link batch}.
   * @example
   * await store.delete('sessions/42')
   */
  delete(key: string, options?: WriteAckOptions): Promise<void> {
    return this.batch([{ key, value: undefined }], options)
  }

  /**
   * Applies several writes. The batch is atomic on this node, but peers receive its records one by one. Resolves when
   * this node, or `replicas` nodes, have stored the batch, like {@link set}.
   *
   * @throws {HearsayError} `ERR_BAD_KEY`, `ERR_TOO_LARGE`, `ERR_STORE_FULL`, `ERR_BAD_OPTION` or
   *   `ERR_NO_QUORUM`: nothing was written. `ERR_FILE` or `ERR_CLOSED`: the write may or may not have been
   *   committed. `ERR_TIMEOUT`, or `ERR_ABORTED` during the wait for replicas: the write was committed locally, and
   *   keeps spreading.
   * @example
   * await store.batch([
   *   { key: 'apples', value: '11' },
   *   { key: 'pears', value: undefined }, // deletes the key
   * ])
   */
  async batch(writes: readonly StoredWrite<T>[], options?: WriteAckOptions): Promise<void> {
    validateAckOptions(options)
    validateWrites(writes)
    await this.#store.write(this.#store.replica, writes, options)
  }

  /**
   * Starts a causally consistent session for one client.
   *
   * @param token - The `token` of an earlier session on this or another node. If you pass one, await `session.ready()`
   *   before you use the session.
   * @throws {HearsayError} `ERR_BAD_OPTION` if the token is invalid; `ERR_CLOSED` after `close()`.
   * @example
   * const session = store.session()
   * await session.set('carts/7', 'tea')
   * const { token } = session // hand this to the client
   */
  session(token?: string): StoreSession<T> {
    const store = this.#store
    const session = store.read(() => store.replica.session(token === undefined ? undefined : decodeToken(token)))
    return new StoreSession(store, session)
  }

  /**
   * Runs one round of anti-entropy with the named member and fetches the records that this node lacks. The store does
   * the same with random peers in the background.
   *
   * @returns How the two replicas differed. Writes that were still in flight may be included.
   * @throws {HearsayError} `ERR_BAD_OPTION` if the member is unknown; `ERR_UNAVAILABLE` if it does not respond;
   *   `ERR_FILE` after a storage failure; `ERR_TIMEOUT`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const { keys } = await store.compare('web-2')
   */
  async compare(member: string, options: WaitOptions = {}): Promise<StoreDifference> {
    checkString('a member name', member)
    checkOptions(options, WAIT_RULES)
    const store = this.#store
    store.assertOpen()
    return withWaitLimits(store.context.host, 'compare()', options, (signal) =>
      store.pending.run(() => store.compare(member), signal),
    )
  }

  /**
   * Iterates over local and remote changes to keys that start with `prefix`. Changes to the same key are coalesced, so
   * a slow consumer sees only the key's current value. The iterator finishes when the store closes or the signal
   * aborts. A value that the codec rejects causes the warning `ERR_UNDECODABLE` instead of a change, so that it is not
   * mistaken for a deletion.
   *
   * @example
   * for await (const { key, entry } of store.watch('carts/')) console.log(key, entry?.text)
   */
  watch(prefix = '', options: StoreWatchOptions = {}): AsyncIterableIterator<StoredChange<T>> {
    warnOfWildcard(this.#store.context, checkString('a prefix', prefix))
    checkOptions(options, { since: 'number', signal: SIGNAL })
    const { since, signal } = options
    const cleanup: (() => void)[] = []
    const host = {
      changeOf: (key: string, version: number) => this.#changeOf(key, version),
      onLoop: (isIdle: () => boolean) =>
        lifecycleOf(this.#store.context.node).work.begin({ description: `a loop over store "${this.name}"`, isIdle }),
      onEnd: () => {
        for (const stop of cleanup) stop()
      },
    }
    const watch = new StoreWatch(signal, host, since === undefined ? undefined : this.#changesSince(prefix, since))
    if (this.isClosed) watch.end()
    if (watch.isEnded) return watch
    cleanup.push(this.#store.replica.watch(prefix, (key, version) => watch.add(key, version)))
    cleanup.push(this.#store.onClose(() => watch.end()))
    return watch
  }

  /**
   * Writes a backup of the local replica. The store stays usable during the backup. The backup includes every write and
   * deletion that the replica had at the time of the call, and may include later writes. On a node that has just
   * started, await {@link ready} first.
   *
   * @param target - A file path, or a function that receives the chunks. A file is replaced atomically.
   * @throws {HearsayError} `ERR_NOT_CAUGHT_UP` if the replica has not finished its first sync. `ERR_REFUSED` if
   *   the store is empty and the backup would replace a file that might contain keys. `force` disables both checks.
   *   `ERR_CORRUPT` if a stored record is corrupt. Other codes: `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE`, `ERR_FILE`,
   *   `ERR_BAD_OPTION`, `ERR_ABORTED`, `ERR_CLOSED`. An existing file is unchanged after any error.
   * @example
   * const { keys, bytes } = await store.backup('inventory.backup')
   */
  backup(target: string | BackupWriter, options: BackupOptions = {}): Promise<BackupResult> {
    return backUpStore(this.#store, target, options)
  }

  /**
   * Verifies a backup, and then writes its records to the store. The records replicate to the other nodes. Keys that
   * are not in the backup are left alone. Resolves when this node has stored the records. If the restore fails
   * midway, the records written so far remain, and you can call `restore()` again.
   *
   * @param source - The path of a file, or a function that returns the backup in chunks.
   * @throws {HearsayError} `ERR_CORRUPT` if the backup is damaged or truncated, or has a bad signature; `ERR_BAD_OPTION` if it is not a backup, or
   *   belongs to another store; `ERR_UNSUPPORTED` if its format is newer; `ERR_NO_SUCH_KEY` if it is empty, has nothing under
   *   `prefix` or lacks one of `keys`; `ERR_NO_SUCH_FILE`; `ERR_ABORTED`; the errors of {@link batch}.
   * @example
   * await store.restore('inventory.backup', { mode: 'overwrite', keys: ['stock/apples'] }) // undoes later changes
   */
  async restore(source: string | BackupReader, options: RestoreOptions = {}): Promise<RestoreResult> {
    return new StoreRestore(this.#store, source, options).run()
  }

  protected override readyCheck(): ReadyCheck {
    const { context, pending } = this.#store
    const check = replicaCheck(context, this.#store)
    return { ...check, catchUp: (signal) => pending.run(() => check.catchUp(signal), signal) } // a storage failure ends it
  }

  protected override onListener(event: string | symbol): void {
    if (event !== 'change' || this.#isWatching) return
    this.#isWatching = true
    void this.#emitChanges()
  }

  protected override async release({ signal }: LeaveOptions): Promise<UnconfirmedState[]> {
    const store = this.#store
    const { node } = store.context
    if (store.isClosed || node.isClosed) return store.released.then(() => []) // the node releases it
    store.closeHandle()
    const unconfirmed = await store.handOver(signal as AbortSignal)
    await store.release()
    return unconfirmed
  }

  async #emitChanges(): Promise<void> {
    for await (const change of this.watch()) this.dispatch('change', change)
  }

  #changesSince(prefix: string, since: number): Iterable<readonly [key: string, version: number]> {
    const { replica } = this.#store
    return replica.changedSince(prefix, since) ?? replayAll(replica.keys(prefix), replica.version)
  }

  /** Describes a change to a key. Returns undefined if the key is unreadable. */
  #changeOf(key: string, version: number): StoredChange<T> | undefined {
    try {
      const store = this.#store
      const stored = store.read(() => store.replica.get(key))
      const change = { key, entry: stored && store.decode(key, stored), version }
      if (stored !== undefined && change.entry === undefined) return undefined // it must not look like a deletion
      const writer = store.read(() => store.replica.writerOf(key))
      return writer === undefined ? change : { ...change, writer }
    } catch (error) {
      if (error instanceof HearsayError) return undefined
      throw error
    }
  }
}

/**
 * Pairs each key with a version that a watcher can resume from. The last key gets `version`, and all others get 0. A
 * watcher that is interrupted partway therefore starts over and misses no key.
 */
function* replayAll(keys: Iterable<string>, version: number): Generator<readonly [key: string, version: number]> {
  let previous: string | undefined
  for (const key of keys) {
    if (previous !== undefined) yield [previous, 0]
    previous = key
  }
  if (previous !== undefined) yield [previous, version]
}
