import { isUtf8 } from 'node:buffer'
import { AmbiguousLayoutError, type MapImport, type MapRecord } from 'hearsay/unstable/admin'
import { errorMessage, escapeForTerminal } from 'hearsay-common'
import { EXIT } from '../exit-codes.ts'
import { checkSameData, ImportRefusal } from './import-checks.ts'
import { ImportLedger } from './import-ledger.ts'
import { describeUncertain, printLine } from './import-report.ts'
import type { ImportTarget, SendOptions, Totals } from './import-target.ts'
import { RedisChanges } from './redis-changes.ts'
import { type RedisEndpoint, RedisError } from './redis-endpoint.ts'
import type { RedisPattern } from './redis-pattern.ts'
import { type RedisEntry, RedisSource } from './redis-source.ts'

/** How many values are read at once. Each can have 1 MiB. */
const READ_KEYS = 100
const NOTHING: Totals = { imported: 0, deleted: 0, skipped: 0, superseded: 0, cleared: 0, uncertain: 0 }

/** What a {@link RedisCopier} copies, and where to. */
export interface CopyPlan {
  readonly endpoint: RedisEndpoint
  readonly pattern: RedisPattern
  readonly mapImport: MapImport
  readonly target: ImportTarget
  readonly follows: boolean
  readonly keepsOthers: boolean
}

/** The options of the first pass. `force` lets it delete any number of keys, which must not cover an accident hours later. */
export interface PassOptions extends SendOptions {
  readonly force?: boolean | undefined
}

/** One reading of Redis. */
interface Pass extends PassOptions {
  readonly source: RedisSource
  readonly ledger: ImportLedger
  readonly keys: Buffer[] | 'all'
  /** The epoch of Redis before the reading. */
  readonly epoch: string | undefined
  /** The keys for which the map has an entry, and which the pass has yet to read. */
  readonly unread: Set<string>
  present: number
  vanished: number
}

/**
 * Makes a map equal to Redis, in passes. Each pass reads keys, and sends the agent a backup with their records. The agent
 * applies a backup only once it has all of it, so a pass that fails while it reads changes nothing.
 */
export class RedisCopier implements Disposable {
  /** The skipped keys are those since the last comparison of all keys with the map. */
  totals: Totals = NOTHING
  /** The keys that cannot be imported. Each is reported once. */
  readonly refused: Set<string> = new Set()
  readonly #plan: CopyPlan
  #redis: { readonly source: RedisSource; readonly changes: RedisChanges } | undefined
  #ledger: ImportLedger | undefined
  /** The epoch of Redis before the last complete pass. While it lasts, a key that vanishes was deleted on purpose. */
  #trustedEpoch: string | undefined
  #hasPassed = false

  constructor(plan: CopyPlan) {
    this.#plan = plan
  }

  /** Whether Redis names the keys that change. */
  get isTracking(): boolean {
    return this.#redis?.changes.isTracking === true
  }

  /** Compares all keys of Redis with the marks in the map. Returns what it has changed. @throws {CliError} */
  copyAll(options: PassOptions = {}): Promise<Totals> {
    this.#ledger = undefined
    return this.copyChanges(options)
  }

  /** Copies the changes since the previous pass, or all keys if that pass has failed. @throws {CliError} */
  async copyChanges(options: PassOptions = {}): Promise<Totals> {
    try {
      if (await this.#plan.target.hasShrunk()) this.#ledger = undefined
      const { source, changes } = this.#redis ?? (await this.#connect())
      const { keys: changed, epoch } = await changes.take()
      const isFresh = this.#ledger === undefined
      const ledger = (this.#ledger ??= await this.#readLedger(options))
      const keys = isFresh || epoch !== this.#trustedEpoch ? 'all' : changed
      if (keys.length === 0) return NOTHING
      const unread = keys === 'all' ? ledger.ids() : new Set<string>()
      const pass: Pass = { ...options, source, ledger, keys, epoch, unread, present: 0, vanished: 0 }
      const done = (await this.#plan.target.send(this.#records(pass), options)) ?? NOTHING
      this.#count(done, isFresh)
      if (done.uncertain > 0 && this.#plan.follows) printLine(describeUncertain(done.uncertain))
      this.#trustedEpoch = epoch
      this.#hasPassed = true
      return done
    } catch (error) {
      this.#ledger = undefined
      if (error instanceof RedisError) this[Symbol.dispose]()
      throw error
    }
  }

  [Symbol.dispose](): void {
    this.#redis?.source[Symbol.dispose]()
    this.#redis = undefined
  }

  async #connect(): Promise<{ source: RedisSource; changes: RedisChanges }> {
    const { endpoint, pattern, follows } = this.#plan
    const source = await RedisSource.open(endpoint)
    const redis = { source, changes: new RedisChanges(source, pattern) }
    this.#redis = redis
    if (follows) await redis.changes.start()
    return redis
  }

  async #readLedger(options: PassOptions): Promise<ImportLedger> {
    const { mapImport, pattern, keepsOthers, target } = this.#plan
    // The first pass has taken over all entries from another address that were meant for this import.
    const ledger = new ImportLedger(mapImport, pattern, keepsOthers || this.#hasPassed)
    options.bar?.update('reading the map')
    for await (const entry of target.markedEntries(options)) ledger.add(entry)
    return ledger
  }

  async *#records(pass: Pass): AsyncGenerator<MapRecord[], void> {
    const { endpoint, pattern } = this.#plan
    const { source, keys, epoch, ledger } = pass
    if (keys === 'all') {
      for await (const page of source.scan(pattern.text)) {
        pass.bar?.update('reading Redis', page.visited)
        yield* this.#read(pass, page.keys)
      }
    }
    // Only a direct read proves that a key is gone, because a scan can miss one that moves within a Redis Cluster.
    yield* this.#read(pass, keys === 'all' ? Array.from(pass.unread, (id) => Buffer.from(id)) : keys)
    if ((await source.inspect()).epoch !== epoch)
      throw new RedisError(endpoint.address, 'a database was emptied or replaced during the reading')
    const isTrusted = keys !== 'all' || (epoch !== undefined && epoch === this.#trustedEpoch)
    const foreign = this.#hasPassed ? 0 : ledger.foreign
    if (!isTrusted && pass.force !== true) checkSameData({ ...pass, redis: endpoint.id, foreign })
  }

  /** Yields a page even if there are no keys, which keeps the upload alive. */
  async *#read(pass: Pass, keys: Buffer[]): AsyncGenerator<MapRecord[], void> {
    do {
      pass.signal?.throwIfAborted()
      const entries = await pass.source.read(keys.splice(-READ_KEYS), this.#plan.mapImport)
      yield entries.flatMap((entry) => this.#recordOf(pass, entry) ?? [])
    } while (keys.length > 0)
  }

  #recordOf(pass: Pass, { key, value, expiresAt }: RedisEntry): MapRecord | undefined {
    const { ledger } = pass
    const id = key.toString()
    const wasHeld = isUtf8(key) && pass.unread.delete(id)
    if (value === undefined) {
      const removal = isUtf8(key) ? ledger.remove(id, true) : undefined
      this.refused.delete(id)
      pass.vanished += Number(removal !== undefined)
      return removal
    }
    pass.present += Number(wasHeld)
    if (!isUtf8(key)) return this.#refuse(id, 'its name is not UTF-8')
    try {
      const record = this.#plan.mapImport.recordOf(id, value, expiresAt)
      if (ledger.isTaken(record.key, id) && pass.overwrite !== true)
        return this.#refuse(
          id,
          'its key in the map was imported from another key or Redis: set --to-prefix, or add --overwrite',
        )
      this.refused.delete(id)
      return ledger.write(record)
    } catch (error) {
      if (error instanceof AmbiguousLayoutError && !this.#hasPassed) throw new ImportRefusal(EXIT.usage, error.message)
      this.#refuse(id, errorMessage(error))
      return ledger.remove(id, false) // or the map would keep serving the key's earlier value
    }
  }

  #refuse(id: string, reason: string): undefined {
    if (!this.refused.has(id)) printLine(`not imported: ${escapeForTerminal(`${id.slice(0, 200)}: ${reason}`)}`)
    this.refused.add(id)
    return undefined
  }

  #count(done: Totals, isFresh: boolean): void {
    const { imported, deleted } = this.totals
    const { skipped, superseded, cleared, uncertain } = isFresh ? NOTHING : this.totals
    this.totals = {
      imported: imported + done.imported,
      deleted: deleted + done.deleted,
      skipped: skipped + (this.#hasPassed ? done.superseded : done.skipped), // not those that it has imported itself
      superseded: superseded + done.superseded,
      cleared: cleared + done.cleared,
      uncertain: uncertain + done.uncertain,
    }
  }
}
