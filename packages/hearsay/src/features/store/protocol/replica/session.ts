import { ByteReader, ByteWriter } from 'hearsay-common'
import { compareTimestamps } from '../../../../replication/clocks/timestamp.ts'
import type { CausalView } from './causal-view.ts'
import {
  type CausalDependency,
  distinctDependencies,
  MAX_DEPENDENCIES,
  dependencyKey,
  readDependencies,
  writeDependencies,
} from './dependencies.ts'
import type { StoreEntry, StoreWrite, WriteCallbacks, WriteOptions } from './entry.ts'
import type { SessionChange } from './record-builder.ts'
import type { EncodedRecord } from './record.ts'
import { StoreError } from './store-error.ts'
import type { Version } from './version.ts'

/** The format version of a session token, stored in its first byte. */
const TOKEN_FORMAT = 1

/** The store services that a {@link CausalSession} uses. */
export interface CausalSessionHost {
  readonly view: CausalView
  /** Returns the latest acceptable timestamp, in milliseconds since the Unix epoch. */
  readonly maxTimestampMs: () => number
  readonly keys: (prefix: string) => Iterable<string>
  /** @throws {StoreError} `ERR_CORRUPT`. */
  readonly read: (key: string) => EncodedRecord | undefined
  readonly entryOf: (record: EncodedRecord) => StoreEntry | undefined
  /** Returns the versions that a read observes, including deleted and expired ones. */
  readonly observedVersions: (record: EncodedRecord) => readonly Version[]
  readonly keepsAll: (key: string) => boolean
  /** Builds the changes for writes with the given dependencies. @throws {StoreError | RangeError} */
  readonly buildChanges: (
    writes: readonly StoreWrite[],
    dependencies: readonly CausalDependency[],
  ) => readonly SessionChange[]
  readonly commit: (changes: readonly SessionChange[], callbacks: WriteCallbacks) => void
  /** Calls `callback` once the condition is true. Returns a function that cancels the wait. */
  readonly once: (condition: () => boolean, callback: () => void) => () => void
}

/**
 * A causally consistent session for one client, created by `StoreReplica.session`. The session reads its own writes,
 * and its reads are monotonic. Use {@link token} to resume the session on another node. See README.md for guarantees
 * and limits.
 */
export class CausalSession {
  readonly #host: CausalSessionHost
  /**
   * The dependencies of the session's next write. They are its previous write and everything that it has read since
   * then.
   */
  readonly #dependencies = new Map<string, CausalDependency>()
  /** The writes that the session's token requires, but that this node has not received yet. */
  #awaited: readonly CausalDependency[]
  /** The newest of the dependencies that were dropped because the session had too many. */
  #overflow: CausalDependency | undefined

  /** @throws {DecodeError} If the token is invalid. */
  constructor(host: CausalSessionHost, token?: Uint8Array) {
    this.#host = host
    this.#awaited = token === undefined ? [] : decodeToken(token, host.maxTimestampMs())
    for (const dependency of this.#awaited) this.#dependencies.set(dependencyKey(dependency), dependency)
  }

  /**
   * Whether this node has received every write that the session's token depends on. Until then, reads and writes throw.
   * Catching up usually takes at most a second or two.
   */
  get isCaughtUp(): boolean {
    if (!this.#host.view.isLoaded) return false
    this.#awaited = this.#awaited.filter((dependency) => !this.#host.view.has(dependency))
    return this.#awaited.length === 0
  }

  /**
   * Calls `callback` once {@link isCaughtUp} is true. The call may be synchronous. Returns a function that cancels the
   * wait.
   */
  onceCaughtUp(callback: () => void): () => void {
    return this.#host.once(() => this.isCaughtUp, callback)
  }

  /**
   * An encoding of the session's dependencies. Pass it to `StoreReplica.session` to resume the session on another node.
   * Right after a write, the token's size is 16 bytes plus the length of one key. The session's reads make the token
   * larger. Wait until the last write is durable before you access this property.
   * @throws {StoreError} `ERR_TOO_MANY_DEPENDENCIES`.
   */
  get token(): Uint8Array {
    const out = new ByteWriter()
    out.byte(TOKEN_FORMAT)
    writeDependencies(this.#allDependencies(), out)
    return out.toBytes()
  }

  /** @throws {StoreError} `ERR_NOT_CAUGHT_UP` or `ERR_CORRUPT`. */
  get(key: string): StoreEntry | undefined {
    this.#checkCaughtUp()
    const record = this.#host.read(key)
    return record && this.#read(record)
  }

  /**
   * Yields the entries under `prefix` in key order, skipping corrupt records. @throws {StoreError} `ERR_NOT_CAUGHT_UP`.
   */
  *entries(prefix = ''): Generator<[key: string, entry: StoreEntry]> {
    this.#checkCaughtUp()
    for (const key of this.#host.keys(prefix)) {
      const record = this.#host.view.read(key)
      const entry = record && this.#read(record)
      if (entry !== undefined) yield [key, entry]
    }
  }

  /**
   * Like `StoreReplica.set`.
   * @throws {StoreError} The errors of `StoreReplica.set`, and also `ERR_NOT_CAUGHT_UP` or `ERR_TOO_MANY_DEPENDENCIES`.
   *   These two errors mean that nothing was written.
   */
  set(key: string, value: Uint8Array, options: WriteOptions = {}, onDurable?: () => void): void {
    this.batch([{ ...options, key, value }], { onDurable })
  }

  /** Like `StoreReplica.delete`. Throws like {@link set}. */
  delete(key: string, onDurable?: () => void): void {
    this.batch([{ key, value: undefined }], { onDurable })
  }

  /**
   * Applies several writes atomically: every session on every node sees all of them or none. Throws like {@link set}.
   */
  batch(writes: readonly StoreWrite[], callbacks: WriteCallbacks = {}): void {
    this.#checkCaughtUp()
    const changes = this.#host.buildChanges(writes, this.#allDependencies())
    if (changes.length > 0) this.#dependencies.clear()
    for (const { key, shown } of changes) this.#see(key, shown.versions.slice(0, 1))
    this.#host.commit(changes, callbacks)
  }

  #read(record: EncodedRecord): StoreEntry | undefined {
    this.#see(record.key, this.#host.observedVersions(record))
    return this.#host.entryOf(record)
  }

  /** Adds `versions` to the session's dependencies. Drops any dependency that these versions already imply. */
  #see(key: string, versions: readonly Version[]): void {
    for (const dependency of versions.flatMap(({ dependencies = [] }) => dependencies)) {
      const known = this.#dependencies.get(dependencyKey(dependency))
      if (known !== undefined && compareTimestamps(known.stamp, dependency.stamp) <= 0)
        this.#dependencies.delete(dependencyKey(dependency))
    }
    for (const version of versions)
      for (const dependency of this.#host.view.dependenciesOn(key, version, this.#host.keepsAll(key)))
        this.#add(dependency)
  }

  #add(dependency: CausalDependency): void {
    const { view } = this.#host
    if (view.isExpired(dependency)) return
    const id = dependencyKey(dependency)
    if (this.#dependencies.size >= MAX_DEPENDENCIES && !this.#dependencies.has(id)) this.#dropOld()
    if (this.#dependencies.size < MAX_DEPENDENCIES || this.#dependencies.has(id)) this.#dependencies.set(id, dependency)
    else if (this.#overflow === undefined || compareTimestamps(dependency.stamp, this.#overflow.stamp) > 0)
      this.#overflow = dependency
  }

  #dropOld(): void {
    for (const [id, dependency] of this.#dependencies)
      if (this.#host.view.isExpired(dependency)) this.#dependencies.delete(id)
  }

  #allDependencies(): readonly CausalDependency[] {
    if (this.#overflow !== undefined && !this.#host.view.isExpired(this.#overflow))
      throw new StoreError(
        'ERR_TOO_MANY_DEPENDENCIES',
        `this session has read more than ${MAX_DEPENDENCIES} recent writes since its last write; read keys that the next write does not depend on from the store directly`,
      )
    this.#overflow = undefined
    this.#dropOld()
    return distinctDependencies([...this.#dependencies.values()])
  }

  #checkCaughtUp(): void {
    if (!this.isCaughtUp)
      throw new StoreError(
        'ERR_NOT_CAUGHT_UP',
        this.#host.view.isLoaded
          ? `this node is missing ${this.#awaited.length} writes that the session has seen elsewhere, such as one to ${this.#awaited[0]?.key}; wait until the session is ready`
          : 'the store is still indexing its records; wait until the session is ready',
      )
  }
}

function decodeToken(token: Uint8Array, maxTimestampMs: number): readonly CausalDependency[] {
  const reader = new ByteReader(token, maxTimestampMs)
  const format = reader.byte('the format of a token')
  if (format !== TOKEN_FORMAT) reader.fail(`unknown token format ${format}`)
  const dependencies = readDependencies(reader)
  reader.end()
  return dependencies
}
