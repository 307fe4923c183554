import { clockIndex, encodeUtf8, HearsayError, INDEX_LIMIT, toHex, UPGRADED_REVISION_BASE } from 'hearsay-common'
import { Waiters } from 'hearsay-common/io'
import { verified, withChecksum } from '../../codec/index.ts'
import type { RecordStorage, StorageWrite } from '../../core/record-storage.ts'
import { sha256 } from '../../core/sha256.ts'
import type { Host } from '../../host/host.ts'
import { decodeStructured, encodeStructured } from '../../plugin-api/structured-codec.ts'
import type {
  StrongChange,
  StrongEntry,
  StrongGuard,
  StrongLease,
  StrongOperation,
  StrongRange,
  StrongResult,
  StrongTransaction,
} from './api.ts'
import type { ChangeBatch } from './client.ts'
import { ChangeHistory } from './history.ts'
import { KeySpace, OVERHEAD_BYTES, sizeOf } from './key-space.ts'

/** How long a long poll waits for a change. */
export const POLL_MS = 10_000

/**
 * The storage keys and their prefixes. Each entry is stored under a hash of its key, because the key itself could be
 * too long for the storage.
 */
const FORMAT = 'format'
const REVISION = 'revision'
const ENTRY = 'entry/'
const LEASE = 'lease/'
const FORMAT_VERSION = 1

interface Lease extends StrongLease {
  readonly keys: Set<string>
  /**
   * The lease's expiry time, on the `host.now()` clock. That clock stops while this process is paused, so a pause
   * cannot expire a lease.
   */
  expiresAt: number
  cancelTimer: () => void
}

/**
 * The server of the embedded store. It applies requests in memory, in order of arrival. It delays each answer until all
 * applied writes are durable, so clients never see a write that a crash could undo.
 */
export class StrongEngine {
  /** Whether the engine has started without the data of an earlier run. */
  readonly isNew: boolean
  readonly #host: Host
  readonly #storage: RecordStorage | undefined
  readonly #maxBytes: number
  readonly #keys: KeySpace
  readonly #leases = new Map<string, Lease>()
  readonly #history: ChangeHistory
  readonly #flushes: Waiters
  readonly #polls: Waiters
  #revision: number
  #writes = 0
  #durableWrites = 0
  #stopped: HearsayError | undefined
  #suspended: HearsayError | undefined

  /**
   * Loads the saved state. Restored leases get their full time to live, because their last renewal time is not saved.
   */
  constructor(host: Host, storage: RecordStorage | undefined, maxBytes: number) {
    this.#host = host
    this.#storage = storage
    this.#maxBytes = maxBytes
    this.#flushes = new Waiters(host)
    this.#polls = new Waiters(host)
    const entries: StrongEntry[] = []
    let saved: number | undefined
    if (storage !== undefined) claimStorage(storage)
    for (const [key, record] of storage?.entries('') ?? []) {
      if (key === FORMAT) continue
      const value = decodeRecord(key, record)
      if (key === REVISION) saved = value as number
      else if (key.startsWith(LEASE)) this.#startLease(value as StrongLease)
      else entries.push(value as StrongEntry)
    }
    this.isNew = saved === undefined
    this.#keys = new KeySpace(entries)
    for (const { key, lease = '' } of entries) this.#leases.get(lease)?.keys.add(key)
    const base = (saved ?? 0) < INDEX_LIMIT ? 0 : UPGRADED_REVISION_BASE
    // The clock is ahead of the revisions of an earlier run, even if its data is gone.
    this.#revision = Math.max(saved ?? 1, base + clockIndex(host.wallClock()))
    this.#history = new ChangeHistory(saved ?? this.#revision)
    this.#commit([])
  }

  async transact({ guards = [], operations }: StrongTransaction): Promise<StrongResult> {
    this.#assertRunning()
    if (!guards.every((guard) => this.#holds(guard)))
      return this.#whenDurable({ succeeded: false, revision: this.#revision, results: [] })
    let growth = 0
    for (const operation of operations) {
      if (operation.type !== 'put') continue
      const { key, value, lease } = operation
      if (lease !== undefined && !this.#leases.has(lease))
        throw await this.#whenDurable(new HearsayError('ERR_NO_SUCH_LEASE', `lease ${lease} has ended`))
      const old = this.#keys.get(key)
      growth += sizeOf(key, value) - (old === undefined ? 0 : sizeOf(key, old.value))
    }
    this.#assertRoom(growth)
    const changes: StrongChange[] = []
    const results = operations.map((operation) => this.#apply(operation, changes))
    if (changes.length > 0) this.#commit(changes)
    return this.#whenDurable({ succeeded: true, revision: this.#revision, results })
  }

  async grantLease(ttlMs: number): Promise<StrongLease> {
    this.#assertRunning()
    this.#assertRoom(OVERHEAD_BYTES)
    const id = String((BigInt(`0x${toHex(this.#host.crypto.randomBytes(8))}`) >> 2n) + 1n)
    this.#startLease({ id, ttlMs })
    this.#commit([], [LEASE + id, encodeRecord({ id, ttlMs })])
    return this.#whenDurable({ id, ttlMs })
  }

  /** Returns a lease's time to live in milliseconds, or 0 if the lease has ended. */
  ttlOf(id: string): number {
    return this.#leases.get(id)?.ttlMs ?? 0
  }

  async renewLease(id: string): Promise<boolean> {
    this.#assertRunning()
    const lease = this.#leases.get(id)
    if (lease !== undefined) lease.expiresAt = this.#host.now() + lease.ttlMs
    return this.#whenDurable(lease !== undefined)
  }

  async revokeLease(id: string): Promise<void> {
    this.#assertRunning()
    const lease = this.#leases.get(id)
    if (lease !== undefined) this.#endLease(lease)
    await this.#whenDurable(undefined)
  }

  /** Waits up to {@link POLL_MS} for changes. @throws {HearsayError} `ERR_COMPACTED` */
  async poll(range: StrongRange, afterRevision: number, signal: AbortSignal): Promise<ChangeBatch> {
    const history = this.#history
    let after = afterRevision
    const hasChanges = (): boolean => {
      if (!history.covers(after) || history.since(range, after).length > 0) return true
      after = history.revision
      return false
    }
    await this.#polls.wait(hasChanges, { signal, timeoutMs: POLL_MS })
    return { revision: history.revision, changes: history.since(range, after) }
  }

  /** Refuses further requests, and rejects the requests that are waiting for changes. */
  stop(reason: string): void {
    this.#stopped ??= new HearsayError('ERR_UNAVAILABLE', reason)
    this.#polls.close(this.#stopped)
    for (const lease of this.#leases.values()) lease.cancelTimer()
  }

  /**
   * Refuses requests until the returned function is called. Requests that are already waiting for the storage keep
   * waiting.
   */
  suspend(reason: string): () => void {
    const suspended = (this.#suspended = new HearsayError('ERR_UNAVAILABLE', reason))
    return () => {
      if (this.#suspended === suspended) this.#suspended = undefined
    }
  }

  /** Stops the engine. Writes that are not durable yet reject with `ERR_OUTCOME_UNKNOWN`. */
  fail(reason: string): void {
    this.stop(reason)
    this.#flushes.close(new HearsayError('ERR_OUTCOME_UNKNOWN', reason))
  }

  #assertRunning(): void {
    const refusal = this.#stopped ?? this.#suspended
    if (refusal !== undefined) throw refusal
  }

  #assertRoom(growth: number): void {
    if (growth <= 0 || this.#keys.bytes + this.#leases.size * OVERHEAD_BYTES + growth <= this.#maxBytes) return
    throw new HearsayError('ERR_STORE_FULL', `the embedded store is limited to ${this.#maxBytes} bytes: delete keys`)
  }

  #holds(guard: StrongGuard): boolean {
    if ('prefix' in guard) return this.#keys.select(guard).every((entry) => entry.modRevision <= guard.maxModRevision)
    const { modRevision = 0, createRevision = 0 } = this.#keys.get(guard.key) ?? {}
    return 'modRevision' in guard ? guard.modRevision === modRevision : guard.createRevision === createRevision
  }

  #apply(operation: StrongOperation, changes: StrongChange[]): StrongEntry[] {
    if (operation.type === 'get') {
      const entries = this.#keys.select(operation, operation.after, operation.limit)
      return operation.keysOnly === true ? entries.map((entry) => ({ ...entry, value: new Uint8Array() })) : entries
    }
    const revision = this.#revision + 1
    if (operation.type === 'delete') {
      for (const { key, lease = '' } of this.#keys.replace(operation)) {
        this.#leases.get(lease)?.keys.delete(key)
        changes.push({ key, revision, entry: undefined })
      }
      return []
    }
    const { key, lease } = operation
    const old = this.#keys.get(key)
    const value = new Uint8Array(operation.value) // a view would keep the whole request alive
    const entry = { key, value, createRevision: old?.createRevision ?? revision, modRevision: revision, lease }
    this.#keys.replace({ key }, entry)
    this.#leases.get(old?.lease ?? '')?.keys.delete(key)
    this.#leases.get(lease ?? '')?.keys.add(key)
    changes.push({ key, revision, entry })
    return []
  }

  /** Saves changes as the next revision. Watches see them once they are durable. */
  #commit(changes: readonly StrongChange[], ...others: StorageWrite[]): void {
    const revision = changes.length > 0 ? ++this.#revision : this.#revision
    this.#writes++
    const onDurable = (): void => {
      this.#durableWrites++
      this.#history.add(revision, changes)
      this.#flushes.notify()
      this.#polls.notify()
    }
    if (this.#storage === undefined) return onDurable()
    const records = changes.map(
      ({ key, entry }): StorageWrite => [ENTRY + toHex(sha256(encodeUtf8(key))), entry && encodeRecord(entry)],
    )
    this.#storage.write([...records, ...others, [REVISION, encodeRecord(revision)]], onDurable)
  }

  async #whenDurable<T>(result: T): Promise<T> {
    const writes = this.#writes
    await this.#flushes.wait(() => this.#durableWrites >= writes)
    return result
  }

  #startLease({ id, ttlMs }: StrongLease): void {
    const check = (): void => {
      const remainingMs = lease.expiresAt - this.#host.now()
      if (remainingMs > 0) lease.cancelTimer = this.#host.schedule(Math.ceil(remainingMs), check)
      else this.#endLease(lease)
    }
    const lease: Lease = { id, ttlMs, keys: new Set(), expiresAt: this.#host.now() + ttlMs, cancelTimer() {} }
    this.#leases.set(id, lease)
    check()
  }

  #endLease({ id, keys, cancelTimer }: Lease): void {
    cancelTimer()
    this.#leases.delete(id)
    const changes: StrongChange[] = []
    for (const key of keys) this.#apply({ type: 'delete', key }, changes)
    this.#commit(changes, [LEASE + id, undefined])
  }
}

/** @throws {HearsayError} `ERR_UNSUPPORTED` if the storage holds an embedded store of a newer format. */
export function assertStrongFormat(storage: RecordStorage, place: string): void {
  const [version = FORMAT_VERSION] = storage.get(FORMAT) ?? []
  if (version === FORMAT_VERSION) return
  const problem = `was written by a newer hearsay (format ${version}, supported format ${FORMAT_VERSION})`
  throw new HearsayError('ERR_UNSUPPORTED', `${place} ${problem}: upgrade hearsay`)
}

/**
 * Writes the format version to the storage. @throws {HearsayError} If the storage holds a newer format or unrelated
 * data.
 */
function claimStorage(storage: RecordStorage): void {
  assertStrongFormat(storage, 'the folder of the embedded store')
  if (storage.get(FORMAT) !== undefined) return
  const [first] = storage.entries('')
  if (first !== undefined && storage.get(REVISION) === undefined)
    throw new HearsayError('ERR_BAD_OPTION', 'the folder of the embedded store holds other data: choose another "path"')
  storage.write([[FORMAT, Uint8Array.of(FORMAT_VERSION)]], () => {})
}

function encodeRecord(value: unknown): Uint8Array {
  return withChecksum(encodeStructured(value))
}

function decodeRecord(key: string, record: Uint8Array): unknown {
  try {
    return decodeStructured(verified(record, key))
  } catch (cause) {
    const advice =
      'restore its folder ("path", or .strong-store in the data directory of an agent) from a backup, or move the folder away to start with an empty store'
    throw new HearsayError('ERR_CORRUPT', `a record of the embedded store is damaged: ${advice}`, { cause })
  }
}
