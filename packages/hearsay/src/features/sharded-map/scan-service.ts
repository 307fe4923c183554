import { ByteWriter, Slab } from 'hearsay-common'
import { writerFor } from '../ring/index.ts'
import type { Holder } from './holder.ts'
import type { LocalShard } from './protocol/replicated-shards.ts'
import type { Entry } from './protocol/entry.ts'
import { ENTRY_CLASSES, writeLabel } from './protocol/label.ts'
import { afterDeletion } from './protocol/tombstones.ts'
import type { ScanRequest } from './scan.ts'
import { NOTHING, SCANS, writeTtl } from './wire.ts'

/** A page takes no more entries once it has this size. */
const PAGE_BYTES = 256 * 1024
/** A backup reads so many pages that larger ones would cause full garbage collections, which delay requests. */
const BACKUP_PAGE_BYTES = 48 * 1024
/** A page ends with the shard in which the owner has looked at this many keys, whether or not they match. */
const PAGE_VISITS = 8192
/** The same limit for `clear`, which also has to replicate each key's deletion. */
const PAGE_DELETIONS = 1000
const SLAB = new Slab()
/** Every page is built here, and then copied once. Buffers that grow for each page leave five times a page's size as garbage. */
const ENTRIES = new ByteWriter(SLAB)

/**
 * Serves one page of a scan, on the owner of its shards, and in one turn of the event loop. The response is empty if this
 * node cannot serve the first shard at the moment.
 * @throws {HearsayError} `ERR_UNAVAILABLE`
 */
export async function serveScan(holder: Holder, request: ScanRequest, from: string): Promise<Uint8Array> {
  const { host, run } = holder.context
  await new Promise<void>((resolve) => host.defer(resolve)) // or a scan of this node's own keys would starve its I/O
  const relayed = run(() => awaitRelayed(holder, request.shards))
  if (relayed.length > 0) await Promise.all(relayed)
  if (holder.isClosed) return NOTHING
  host.reportLag()
  const page = new PageBuilder(holder, request)
  const refused = run(() => page.fill(from))
  const response = page.toBytes()
  const { shards, problems } = holder
  const isLost = refused !== undefined && shards.isOverdue && shards.availabilityOf(refused) === 'unavailable'
  if (isLost || (request.strictMs > 0 && refused === undefined && shards.awaited.length > 0))
    throw problems.unavailable()
  if (host.now() - holder.lastLossAt < request.strictMs) throw problems.lostMeanwhile()
  return (await Promise.all(page.deletions)).includes(false) ? NOTHING : response
}

/** Waits for the pending writes whose callers may have been answered before the scan began. */
function awaitRelayed({ shards }: Holder, ids: Iterable<number>): Promise<boolean>[] {
  const waits: Promise<boolean>[] = []
  for (const id of shards.pending.writes > 0 ? ids : []) {
    const shard = shards.local.get(id)
    if (shard !== undefined && shard.relayed > 0) waits.push(new Promise((resolve) => shard.afterPending(resolve)))
  }
  return waits
}

class PageBuilder {
  /** Each resolves with whether the deletion of a shard's keys has committed. */
  readonly deletions: Promise<boolean>[] = []
  readonly #holder: Holder
  readonly #request: ScanRequest
  readonly #now: number
  readonly #maxBytes: number
  readonly #entries = ENTRIES.clear()
  #count = 0
  #visits = 0
  #finished = 0
  #isCut = false

  constructor(holder: Holder, request: ScanRequest) {
    this.#holder = holder
    this.#request = request
    this.#now = holder.context.host.elapsed()
    this.#maxBytes = request.kind === SCANS.backup ? BACKUP_PAGE_BYTES : PAGE_BYTES
  }

  /** Adds shards until the page is full. Returns the shard at which it has stopped because it cannot serve it, if any. */
  fill(from: string): number | undefined {
    const { shards } = this.#holder
    const { kind, needsMerge } = this.#request
    for (const id of this.#request.shards) {
      const shard = needsMerge && !shards.hasMergedWith(from, id) ? false : shards.readShard(id)
      if (shard === false) return id
      if (kind === SCANS.clear) this.#clear(shard ?? (shards.open(id) as LocalShard))
      else if (shard !== undefined && kind === SCANS.size) this.#countKeys(shard)
      else if (shard !== undefined) this.#list(shard)
      if (this.#isCut) break
      this.#finished++
      if (this.#entries.length >= this.#maxBytes || this.#visits >= PAGE_VISITS) break
      if (kind === SCANS.clear && this.#count + this.deletions.length >= PAGE_DELETIONS) break
    }
    return undefined
  }

  toBytes(): Uint8Array {
    if (this.#finished === 0 && !this.#isCut) return NOTHING
    const writer = writerFor()
    for (const number of [this.#count, this.#finished, Number(this.#isCut)]) writer.integer(number)
    return SLAB.concat(writer.toBytes(), this.#entries.toBytes())
  }

  #countKeys(shard: LocalShard): void {
    const { prefix, classes } = this.#request
    const wantsAll = prefix === '' && classes.length === ENTRY_CLASSES.length
    const isPlain = wantsAll && !shard.hasPending && shard.copy.nextExpiry > this.#now
    this.#count += isPlain ? shard.copy.size : this.#matches(shard).length
  }

  #list(shard: LocalShard): void {
    const into = this.#entries
    const isBackup = this.#request.kind === SCANS.backup
    const hasValues = this.#request.kind === SCANS.entries || isBackup
    const matches = this.#matches(shard)
    // Only a shard that is larger than a page is cut. Its keys are sorted, so that any owner can continue after the last.
    const mayCut = shard.copy.bytes > PAGE_BYTES
    if (mayCut) matches.sort(([a], [b]) => (a < b ? -1 : 1))
    for (const [key, entry] of matches) {
      this.#isCut = mayCut && into.length >= PAGE_BYTES
      if (this.#isCut) return
      this.#count++
      into.text(key)
      writeTtl(into, entry.expiresAt - this.#now)
      writeLabel(into, entry.label)
      into.integer(entry.uses)
      into.integer(entry.length)
      if (!hasValues) continue
      into.integer(entry.version)
      if (isBackup) into.integer(shard.copy.origin)
      entry.writeValue(into)
    }
  }

  /** A shard without such keys records the call too, because a backup or the other side of a partition may have some. */
  #clear(shard: LocalShard): void {
    const { shards, requiresQuorum } = this.#holder
    const matches = this.#matches(shard)
    if (matches.length === 0 && requiresQuorum && shard.copy.hasRemoved) return
    this.#count += matches.length
    shards.eviction.limitTombstones(shards.account.maxTombstones, matches.length)
    const stamp = shards.nextStamp(shard)
    const entries = matches.map(([key, entry]) => ({
      key,
      entry: afterDeletion(entry, 'cleared', stamp.version, this.#now),
    }))
    this.deletions.push(new Promise((resolve) => shards.write(shard, { ...stamp, kind: 'clear', entries }, resolve)))
  }

  /** Returns the entries of a shard that the request wants, as `get()` would see them. */
  #matches(shard: LocalShard): (readonly [string, Entry])[] {
    const { kind, prefix, classes } = this.#request
    const after = this.#finished === 0 ? this.#request.after : undefined
    const matches: (readonly [string, Entry])[] = []
    for (const pair of shard.acknowledgedEntries()) {
      const { 0: key, 1: entry } = pair
      this.#visits++
      const isWanted = (!entry.isTombstone || kind === SCANS.backup) && classes.includes(entry.label.class)
      if (!isWanted || entry.expiresAt <= this.#now || !key.startsWith(prefix)) continue
      if (after === undefined || key > after) matches.push(pair)
    }
    return matches
  }
}
