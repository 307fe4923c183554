import {
  badOption,
  checkOptions,
  checkValue,
  choices,
  HearsayError,
  type HearsayErrorCode,
  integers,
  numbers,
  printBriefly,
  type Rule,
  type Rules,
  SIGNAL,
} from 'hearsay-common'
import type { ReadyCheck, WaitOptions } from 'hearsay-common/io'
import type { LeaveOptions, UnconfirmedState } from '../../node/leave.ts'
import { graceOf } from '../../node/startup/protocol/env.ts'
import { encodeForCopy } from '../../plugin-api/codec.ts'
import type { Context } from '../../plugin-api/context.ts'
import { Handle } from '../../plugin-api/handle.ts'
import type { BackupOptions, BackupReader, BackupResult, BackupWriter } from '../backup/index.ts'
import { checkKey, DEFAULT_TIMEOUT_MS, emptyRing } from '../ring/index.ts'
import type { RequestOptions } from '../rpc/index.ts'
import type {
  ShardedMap,
  ShardedMapEntry,
  ShardedMapEvents,
  ShardedMapRestoreOptions,
  ShardedMapRestoreResult,
  ShardedMapScanOptions,
  ShardedMapSetOptions,
} from './api.ts'
import { MAX_TIMEOUT_MS, MapClient } from './client.ts'
import type { Connections } from './connections.ts'
import { decodeSum, type Sum } from './count.ts'
import { type CountLimits, Counters } from './counters.ts'
import type { Holder } from './holder.ts'
import { type MapAccess, restoreMapBackup, writeMapBackup } from './map-backup.ts'
import type { MapService } from './map-service.ts'
import { tooLarge } from './memory.ts'
import { MAX_COPIED_BYTES } from './protocol/entry.ts'
import type { Label } from './protocol/label.ts'
import { type Packed, pack } from './protocol/packed.ts'
import type { Found } from './reply.ts'
import type { CallOptions } from './request.ts'
import { SCAN_RETRY_MS, type ScannedEntry, type ScanOptions, type ScanPage, type ScanRoute, scanPages } from './scan.ts'
import { CONDITIONS, MAX_TTL_MS, OPERATIONS, type Operation, operationOf, plain, SCANS } from './wire.ts'

/** The most keys of one `getMany()`, which starts all of its reads at once. */
const MAX_MANY = 100_000
const GET = plain(OPERATIONS.get)
const PEEK = plain(OPERATIONS.peek)
const USE = plain(OPERATIONS.use)
const NO_OPTIONS = {}
const TTL: Rule = [numbers(1, MAX_TTL_MS), choices(Infinity)]
const AMOUNT: Rule = { expected: 'a finite number', test: Number.isFinite }
const VERSION = integers(CONDITIONS.notDestroyed + 1)
const WAIT: Rules<RequestOptions> = { signal: SIGNAL, timeoutMs: numbers(1, MAX_TIMEOUT_MS) }
/** The rules for the options of a map's methods. */
export const RULES: Record<'set' | 'change' | 'increment', Rules<ShardedMapSetOptions>> & {
  scan: Rules<ShardedMapScanOptions>
} = {
  set: { ...WAIT, ttlMs: TTL, if: [choices('absent', 'present'), VERSION] },
  change: { ...WAIT, if: VERSION } as Rules<ShardedMapSetOptions>,
  scan: { ...WAIT, prefix: 'string' },
  increment: { ...WAIT, ttlMs: TTL } as Rules<ShardedMapSetOptions>,
}

/** A sharded map on one node. The methods that are not part of {@link ShardedMap} are for the stores. */
export class OpenShardedMap<T> extends Handle<ShardedMapEvents> implements ShardedMap<T> {
  /** @internal */
  readonly service: MapService
  /** @internal */
  readonly holder: Holder
  readonly #client: MapClient
  readonly #counters: Counters

  constructor(context: Context, holder: Holder, service: MapService, connections: Connections, signal?: AbortSignal) {
    super(context, 'sharded map', service.name, signal)
    this.holder = holder
    this.service = service
    this.#client = new MapClient(holder, service, connections, graceOf(context.settings.swim))
    this.#counters = new Counters(holder, this.#client, service)
    holder.beforeHandOver = (limits) => {
      this.#client.sendAll()
      return this.#counters.hasDifferences ? this.flush(limits) : undefined
    }
    holder.onRefusing = () => context.host.afterCallback(() => holder.context.isRefusing() && this.#client.refuseAll())
    holder.on('loss', (loss) => this.dispatch('loss', loss))
    printBriefly(this)
  }

  /** Read by `createProbes()`. */
  get requiresQuorum(): boolean {
    return this.holder.requiresQuorum
  }

  get(key: string, options: RequestOptions = NO_OPTIONS): Promise<T | undefined> {
    return this.#read(key, options, this.#readValue)
  }

  getEntry(key: string, options: RequestOptions = NO_OPTIONS): Promise<ShardedMapEntry<T> | undefined> {
    return this.#read(key, options, this.#readEntry)
  }

  async getMany(keys: readonly string[], options: RequestOptions = NO_OPTIONS): Promise<(T | undefined)[]> {
    this.#check('', options, WAIT)
    checkValue('keys', keys, { expected: 'an array of strings', test: Array.isArray })
    if (keys.length > MAX_MANY)
      throw new HearsayError('ERR_TOO_LARGE', `getMany() has ${keys.length} keys, but the limit is ${MAX_MANY}`)
    for (const key of keys) checkKey(key)
    return (await this.#client.readMany(keys, GET, options)).map(this.#readValue)
  }

  // `set()` and the reads are not `async`, which would cost a second promise.
  set(key: string, value: T, options: ShardedMapSetOptions = NO_OPTIONS): Promise<boolean> {
    try {
      this.#check(key, options, RULES.set)
      return this.#write(key, OPERATIONS.set, options, this.encode(value))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  async delete(
    key: string,
    options: RequestOptions & { readonly if?: number | undefined } = NO_OPTIONS,
  ): Promise<boolean> {
    this.#check(key, options, RULES.change)
    return await this.#write(key, OPERATIONS.delete, options)
  }

  async expire(
    key: string,
    ttlMs: number,
    options: RequestOptions & { readonly if?: number | undefined } = NO_OPTIONS,
  ): Promise<boolean> {
    this.#check(key, options, RULES.change)
    return await this.#write(key, OPERATIONS.expire, { ...options, ttlMs: checkValue('ttlMs', ttlMs, TTL) })
  }

  async increment(
    key: string,
    amount = 1,
    options: Omit<ShardedMapSetOptions, 'if'> = NO_OPTIONS,
  ): Promise<Omit<ShardedMapEntry<number>, 'version'>> {
    this.#check(key, options, RULES.increment)
    checkValue('amount', amount, AMOUNT)
    const { value, ttlMs } = decodeSum(
      await this.#client.add(key, operationOf(OPERATIONS.increment, options, amount), options),
    )
    return { value, ttlMs }
  }

  /**
   * @internal Like `getEntry()`, but does not wait for replication. It may show a write that some holders still lack.
   * @param isUse - Whether the read is for a client, and so protects the key from eviction.
   */
  async peek(
    key: string,
    options: CallOptions,
    isUse: boolean,
  ): Promise<(ShardedMapEntry<T> & { readonly isFirstUse: boolean; readonly label: Label }) | undefined> {
    this.assertOpen()
    const running = this.#client.read(key, isUse ? USE : PEEK, options)
    const entry = running instanceof Promise ? await running : running
    if (entry === undefined) return undefined
    const { value, version, ttlMs, label, uses } = entry
    return { value: this.service.decode(value) as T, version, ttlMs, label, isFirstUse: isUse && uses === 0 }
  }

  /** @internal Runs a write on a valid key, and resolves with whether its condition has held. */
  async change(key: string, operation: Operation, options: CallOptions): Promise<boolean> {
    this.assertOpen()
    return await this.#client.write(key, operation, options)
  }

  /** @internal See {@link Counters.run}. */
  count(key: string, operation: Operation, limits: CountLimits): Promise<Sum | undefined> {
    return this.isClosed ? Promise.reject(this.closedError()) : this.#counters.run(key, operation, limits)
  }

  /** @internal @throws {HearsayError} */
  encode(value: T): Packed {
    if (value === undefined) throw badOption('the value is undefined: call delete() to remove a key')
    const bytes = encodeForCopy(this.service.codec, value)
    if (bytes.length > MAX_COPIED_BYTES) throw tooLarge(bytes.length)
    return pack(bytes) // also because a codec may return the caller's own buffer
  }

  /** @internal Waits for some work, but resolves after a time even if the work goes on. */
  waitAtMost(ms: number, work: Promise<unknown>): Promise<void> {
    return new Promise((resolve, reject) => {
      const cancel = this.holder.context.host.schedule(ms, resolve)
      void work.then(() => resolve(), reject).finally(cancel)
    })
  }

  /** @internal Resolves after a time. */
  sleep(ms: number): Promise<void> {
    return this.waitAtMost(ms, new Promise(() => {}))
  }

  /** @internal Emits a warning on the node. */
  warn(code: HearsayErrorCode, message: string): void {
    this.holder.context.warn(code, message)
  }

  /** @internal A monotonic time in milliseconds, which is virtual in a simulation. */
  now(): number {
    return this.holder.context.host.elapsed()
  }

  /** @internal Throws if this node knows that it is cut off. */
  assertReachable(): void {
    const refusal = this.#client.checkReachable()
    if (refusal !== undefined) throw refusal
  }

  /** @internal Waits for the operations that have been started, and then for the counts that were waiting for those. */
  async flush(limits: WaitOptions): Promise<void> {
    this.#counters.sync()
    if (!(await this.#client.flush(limits))) return
    this.#counters.sync()
    await this.#client.flush(limits)
  }

  /** @internal Sends the operations that have been started, because the node is closing. */
  onClosing(): void {
    this.#client.sendAll()
  }

  /** @internal Fails the operations that are still waiting. */
  onStopped(): void {
    this.#client.close()
  }

  keys(options: ShardedMapScanOptions = NO_OPTIONS): AsyncIterableIterator<string> {
    return flatten(this.#pages(SCANS.keys, this.#checkScan(options)), ({ key }) => key)
  }

  entries(options: ShardedMapScanOptions = NO_OPTIONS): AsyncIterableIterator<[key: string, value: T]> {
    const pages = this.#pages(SCANS.entries, this.#checkScan(options))
    return flatten(pages, ({ key, value }) => [key, this.service.decode(value) as T])
  }

  /** @internal Lists the entries for a store, page by page. It fails at once if this node knows that it is cut off. */
  async *scan(options: ScanOptions): AsyncGenerator<ScannedEntry[], void> {
    this.assertReachable()
    for await (const { entries } of this.#pages(options.values ? SCANS.entries : SCANS.keys, options)) yield entries
  }

  async size(options: ShardedMapScanOptions = NO_OPTIONS): Promise<number> {
    let size = 0
    for await (const { count } of this.#pages(SCANS.size, this.#checkScan(options))) size += count
    return size
  }

  async clear(options: ShardedMapScanOptions = NO_OPTIONS): Promise<void> {
    await Array.fromAsync(this.#pages(SCANS.clear, this.#checkScan(options)))
  }

  /**
   * @internal Like `clear()`, for the entries of some classes. A store that has deleted its keys one by one calls it with
   *   no class, so that a restore knows of the call. It fails at once if this node knows that it is cut off.
   */
  async clearClasses(options: ScanOptions & Required<Pick<ScanOptions, 'classes'>>): Promise<void> {
    this.assertReachable()
    await Array.fromAsync(this.#pages(SCANS.clear, options))
  }

  backup(target: string | BackupWriter, options: BackupOptions = NO_OPTIONS): Promise<BackupResult> {
    return writeMapBackup(this.#access, target, options)
  }

  restore(
    source: string | BackupReader,
    options: ShardedMapRestoreOptions = NO_OPTIONS,
  ): Promise<ShardedMapRestoreResult> {
    return restoreMapBackup(this.#access, source, options)
  }

  protected override readyCheck(): ReadyCheck {
    return {
      catchUp: (signal) => this.holder.ready({ signal, timeoutMs: Infinity }),
      describeWait: () => this.holder.describeWait(),
      isProgressing: () => this.holder.awaitsMachines,
    }
  }

  protected override async release(options: LeaveOptions): Promise<UnconfirmedState[]> {
    const { holder } = this
    const [keys] = holder.isClosed ? [] : await Promise.all([holder.handOver(options), this.flush(options)])
    const unconfirmed = keys === undefined ? [] : holder.conclude(keys)
    holder.stop()
    return unconfirmed
  }

  #check<Options extends object>(key: string, options: Options, rules: Rules<Options>): void {
    this.assertOpen()
    checkKey(key)
    if (options !== NO_OPTIONS) checkOptions(options, rules)
  }

  #read<R>(key: string, options: RequestOptions, convert: (found: Found | undefined) => R): Promise<R> {
    try {
      this.#check(key, options, WAIT)
      const found = this.#client.read(key, GET, options)
      return found instanceof Promise ? found.then(convert) : Promise.resolve(convert(found))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  readonly #readEntry = (found: Found | undefined): ShardedMapEntry<T> | undefined =>
    found && { value: this.service.decode(found.value) as T, version: found.version, ttlMs: found.ttlMs }

  readonly #readValue = (found: Found | undefined): T | undefined => found && (this.service.decode(found.value) as T)

  #write(key: string, type: number, options: ShardedMapSetOptions, value?: Packed): Promise<boolean> {
    return this.#client.write(key, operationOf(type, options, value), options)
  }

  async *#pages(kind: number, options: ScanOptions): AsyncGenerator<ScanPage, void> {
    yield* scanPages(await this.#route(options), kind, options)
  }

  get #access(): MapAccess {
    return { name: this.name, host: this.holder.context.host, owner: this, route: (signal) => this.#route({ signal }) }
  }

  /** Resolves once this node's earlier operations have ended, so that a scan includes them. */
  async #route(options: RequestOptions): Promise<ScanRoute> {
    const { holder } = this
    const { context } = holder
    const { host, ownership, call } = context
    const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = options
    if (!(await this.#client.flush({ signal, timeoutMs })) && signal?.aborted !== true) {
      this.assertOpen()
      const problem = `this node's earlier operations on ${this.service.subject} have not ended`
      throw new HearsayError('ERR_TIMEOUT', `${problem} within ${timeoutMs} ms`)
    }
    return {
      map: this.name,
      call,
      now: () => host.now(),
      placement: () => {
        this.assertOpen()
        const { placement, isReady } = ownership
        const isEmpty = placement.candidates.length === 0 && isReady && context.hasQuorum() && !holder.expectsOwner
        if (isEmpty || context.isRefusing()) throw emptyRing(context)
        return ownership.hasJoined && !holder.isCutOff ? placement : undefined
      },
      needsMerge: (owner) => owner !== ownership.self.name && holder.shards.hasRunWithout(owner),
      pause: () => holder.nextChange({ signal, timeoutMs: SCAN_RETRY_MS }),
    }
  }

  #checkScan(options: ShardedMapScanOptions): ShardedMapScanOptions {
    this.#check('', options, RULES.scan)
    // These have no property `prefix`, and so would select every key.
    if (options instanceof RegExp || [Symbol.iterator, Symbol.asyncIterator, 'then'].some((name) => name in options))
      throw badOption('keys are selected by a prefix, and not by a pattern, a list or a promise: pass { prefix }')
    const { prefix, signal, timeoutMs } = options
    checkKey(prefix ?? '')
    return { prefix, signal, timeoutMs }
  }
}

async function* flatten<R>(pages: AsyncIterable<ScanPage>, read: (entry: ScannedEntry) => R): AsyncIterableIterator<R> {
  for await (const { entries } of pages) for (const entry of entries) yield read(entry)
}
