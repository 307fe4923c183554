import { ByteReader, HearsayError, type HearsayErrorCode } from 'hearsay-common'
import type { Placement } from '../../core/placement.ts'
import { DEFAULT_TIMEOUT_MS, writerFor } from '../ring/index.ts'
import { RemoteError, type RequestOptions, type RpcApi } from '../rpc/index.ts'
import { MAX_COPIED_BYTES, MAX_USES, readKey } from './protocol/entry.ts'
import { ENTRY_CLASSES, type EntryClass, type Label, readClass, readLabel, writeClass } from './protocol/label.ts'
import { SHARD_COUNT, shardOf } from './protocol/shards.ts'
import { NOTHING, readTtl, SCAN_METHOD, SCANS } from './wire.ts'

/** How long a scan waits after no owner has served anything. */
export const SCAN_RETRY_MS = 100
/** How many owners are asked at once. It bounds the memory of a scan. */
const MAX_PARALLEL = 8

/** One key of a sharded map, as its owner stores it. */
export interface ScannedEntry {
  readonly key: string
  /** The encoded value, which shares its buffer with the rest of its page. Empty unless the scan has asked for values. */
  readonly value: Uint8Array
  /** As in `getEntry()`. It is 0 unless the scan has asked for values. */
  readonly version: number
  /** The length of the encoded value, in bytes. */
  readonly size: number
  /** The time until the key expires, in milliseconds, or `Infinity`. */
  readonly ttlMs: number
  readonly label: Label
  /** How often clients have come back for the entry. */
  readonly uses: number
  /** Only for a backup: the `origin` of the key's shard. */
  readonly origin: number
}

/** The options of a scan. `timeoutMs` applies to each page. */
export interface ScanOptions extends RequestOptions {
  readonly prefix?: string | undefined
  /** Selects the entries of these classes. Default: all. */
  readonly classes?: readonly EntryClass[] | undefined
  /** Whether to read the values too. */
  readonly values?: boolean | undefined
  /**
   * Makes the scan fail with `ERR_UNAVAILABLE` if the map has lost keys since this time of `ScanRoute.now()`, or while
   * some keys are only on members that are away. By default, a scan leaves out the keys that `get()` does not find.
   */
  readonly strictSince?: number | undefined
}

/** How a scan reaches the owners of a map, from inside its ring or from outside. */
export interface ScanRoute {
  readonly map: string
  readonly call: RpcApi['request']
  now(): number
  /** Returns the owners as this node knows them, if it does. A wrong owner only delays the scan. @throws {HearsayError} */
  placement(): Placement | undefined
  /** See `KeyRequest.needsMerge`. */
  needsMerge(owner: string): boolean
  /** Waits for about {@link SCAN_RETRY_MS}, or until the owners have changed. */
  pause(): Promise<unknown>
}

/** One owner's answer. */
export interface ScanPage {
  /** The number of keys, also if the kind of scan returns no entries. */
  readonly count: number
  readonly entries: ScannedEntry[]
}

/** The shards that a scan has yet to read. The value is the last key that it has read, if it has read a part. */
type Remaining = Map<number, string | undefined>

/**
 * Runs one of {@link SCANS} on every shard of a map. A shard counts as done only when its owner has served it, so a move or
 * a failover can neither skip nor repeat a key.
 */
export async function* scanPages(route: ScanRoute, kind: number, options: ScanOptions): AsyncGenerator<ScanPage, void> {
  const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = options
  const remaining: Remaining = new Map()
  for (let id = 0; id < SHARD_COUNT; id++) remaining.set(id, undefined)
  let deadline = route.now() + timeoutMs
  while (remaining.size > 0) {
    if (signal?.aborted === true)
      throw new HearsayError('ERR_ABORTED', 'the operation was aborted', { cause: signal.reason })
    const limits = { signal, timeoutMs: Math.max(1, deadline - route.now()) }
    const ask = async ([owner, shards]: [string, number[]]): Promise<ScanPage | undefined> => {
      const request = encodeScan(route.map, {
        kind,
        prefix: options.prefix ?? '',
        classes: options.classes ?? ENTRY_CLASSES,
        strictMs: options.strictSince === undefined ? 0 : Math.ceil(route.now() - options.strictSince) + 1,
        needsMerge: route.needsMerge(owner),
        after: remaining.get(shards[0] as number),
        shards,
      })
      const response = await route.call(owner, SCAN_METHOD, request, limits).catch(emptyUnlessFinal)
      return response.length === 0 ? undefined : readPage(new ByteReader(response), kind, shards, remaining)
    }
    const answers = await Promise.all(assign(remaining, route.placement()).map(ask))
    const pages = answers.filter((page) => page !== undefined)
    if (route.now() >= deadline && (pages.length === 0 || pages.length < answers.length))
      throw new HearsayError(
        'ERR_TIMEOUT',
        `not every owner of sharded map "${route.map}" had its keys within ${timeoutMs} ms`,
      )
    if (pages.length === 0) await route.pause()
    else {
      yield* pages
      deadline = route.now() + timeoutMs
    }
  }
}

/** Chooses the owners to ask, and their shards. Only the first shard of a request can be one that was read in part. */
function assign(remaining: Remaining, placement: Placement | undefined): [owner: string, shards: number[]][] {
  const byOwner = new Map<string, number[]>()
  for (const [id, after] of remaining) {
    const owner = placement?.owner(id)?.name
    if (owner === undefined) break
    const shards = byOwner.get(owner)
    if (shards === undefined && byOwner.size < MAX_PARALLEL) byOwner.set(owner, [id])
    else if (after === undefined) shards?.push(id)
  }
  return [...byOwner]
}

/** A request to one owner. */
export interface ScanRequest {
  readonly kind: number
  readonly prefix: string
  readonly classes: readonly EntryClass[]
  /** The time since `ScanOptions.strictSince`, or 0. */
  readonly strictMs: number
  readonly needsMerge: boolean
  /** The key of the first shard after which the scan continues. */
  readonly after: string | undefined
  /** In ascending order. The owner serves them from the front, until its page is full or it cannot serve one. */
  readonly shards: readonly number[]
}

function encodeScan(map: string, request: ScanRequest): Uint8Array {
  const { kind, prefix, classes, strictMs, needsMerge, after, shards } = request
  const writer = writerFor(map)
  for (const number of [kind, strictMs, needsMerge, after !== undefined]) writer.integer(Number(number))
  if (after !== undefined) writer.text(after)
  writer.text(prefix)
  writer.integer(classes.length)
  for (const entryClass of classes) writeClass(writer, entryClass)
  for (let i = 0; i < shards.length; i++) writer.integer((shards[i] as number) - (shards[i - 1] ?? 0))
  return writer.toBytes()
}

/** @throws {DecodeError} */
export function readScan(from: ByteReader): ScanRequest {
  const flag = (): boolean => from.integer('a flag', 0, 1) === 1
  const kind = from.integer('a kind of scan', SCANS.keys, SCANS.backup)
  const strictMs = from.integer('a duration')
  const needsMerge = flag()
  const after = flag() ? readKey(from) : undefined
  const prefix = readKey(from)
  const classes = Array.from({ length: from.integer('the number of classes', 0, ENTRY_CLASSES.length) }, () =>
    readClass(from),
  )
  const shards: number[] = []
  for (let id = 0; !from.isAtEnd; shards.push(id))
    id += from.integer('a shard', Math.min(1, shards.length), SHARD_COUNT - 1 - id)
  return { kind, prefix, classes, strictMs, needsMerge, after, shards }
}

/**
 * Reads a response, and records its progress in `remaining`. It has the number of keys, the number of finished shards, a
 * flag for a further shard that was served up to the page's last key, and the entries.
 * @throws {DecodeError}
 */
function readPage(from: ByteReader, kind: number, shards: readonly number[], remaining: Remaining): ScanPage {
  const count = from.integer('the number of keys')
  const finished = from.integer('the number of shards', 0, shards.length)
  const isCut = from.integer('a flag', Number(finished === 0), Number(finished < shards.length)) === 1
  const isBackup = kind === SCANS.backup
  const hasValues = kind === SCANS.entries || isBackup
  const entries: ScannedEntry[] = []
  while (!from.isAtEnd) {
    const key = readKey(from)
    const ttlMs = readTtl(from)
    const label = readLabel(from)
    const uses = from.integer('the number of uses', 0, MAX_USES)
    const size = from.integer('the length of a value', 0, MAX_COPIED_BYTES)
    const version = hasValues ? from.integer('a version') : 0
    const origin = isBackup ? from.integer('an origin') : 0
    entries.push({
      key,
      value: hasValues ? from.raw('a value', size) : NOTHING,
      version,
      size,
      ttlMs,
      label,
      uses,
      origin,
    })
  }
  if (isCut) {
    const id = shards[finished] as number
    const last = entries.at(-1)?.key
    const before = remaining.get(id)
    if (last === undefined || shardOf(last) !== id || (before !== undefined && last <= before))
      from.fail('a page makes no progress')
    remaining.set(id, last)
  }
  for (let i = 0; i < finished; i++) remaining.delete(shards[i] as number)
  return { count, entries }
}

/**
 * Turns the failure of a call to a map's member into an empty response, unless a retry would not help. The member's
 * errors are hearsay's own, and so keep their codes.
 */
export function emptyUnlessFinal(error: unknown): Uint8Array {
  if ((error as HearsayError).code === 'ERR_NO_HANDLER')
    throw new HearsayError('ERR_UNSUPPORTED', 'a member of the map runs another version of hearsay: use the same one')
  if (error instanceof RemoteError)
    throw new HearsayError(error.code as HearsayErrorCode, error.message, { cause: error })
  if (error instanceof HearsayError && error.code === 'ERR_ABORTED') throw error
  return NOTHING
}
