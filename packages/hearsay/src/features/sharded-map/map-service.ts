import { badOption, type ByteReader, encodeUtf8, HearsayError } from 'hearsay-common'
import { type Codec, decodeValue, encodeValue } from '../../plugin-api/codec.ts'
import {
  type Backups,
  type Dot,
  Entry,
  inSteps,
  type OpenRing,
  type Service,
  SHARD_COUNT,
  type ShardCopy,
  type Update,
  writerFor,
} from '../ring/index.ts'
import { CONDITIONS, DESTROYED_SESSION, OPERATIONS, readTtl, SCANS, writeTtl } from './wire.ts'

/** A page ends with the shard in which it reaches this number of keys. */
const PAGE_KEYS = 1000
const NOTHING = new Uint8Array(0)
const NO = Uint8Array.of(0)
const YES = Uint8Array.of(1)

interface Write {
  readonly operation: number
  readonly condition: number
  readonly ttlMs: number
  readonly argument: Uint8Array | number | undefined
}

/** The response to a write, and the key's new entry. Without `entry`, the key stays as it is. */
interface Outcome {
  readonly response: Uint8Array
  readonly entry?: Entry | undefined
}

/** Runs the operations of a sharded map on the owner of their key. The ring's copies are the only state. */
export class MapService implements Service {
  readonly subject: string
  readonly report: Service['report']
  readonly maxBytes: number
  hasSessions = false
  readonly #codec: Codec<unknown>
  readonly #ring: () => OpenRing

  constructor(name: string, codec: Codec<unknown>, maxBytes: number, ring: () => OpenRing) {
    this.subject = `sharded map "${name}"`
    this.report = { kind: 'sharded map', name }
    this.maxBytes = maxBytes
    this.#codec = codec
    this.#ring = ring
  }

  get #backups(): Backups {
    return this.#ring().backups as Backups
  }

  get #now(): number {
    return this.#ring().context.host.elapsed()
  }

  merge(...values: Uint8Array[]): Uint8Array | undefined {
    return values.find((value) => this.#isTombstone(value))
  }

  #isTombstone(value: Uint8Array | undefined): boolean {
    try {
      return value !== undefined && this.#decode(value) === DESTROYED_SESSION.value
    } catch {
      return false // a read of the key reports that it cannot be decoded
    }
  }

  serve(key: string, shard: number, request: ByteReader): Uint8Array | Promise<Uint8Array | undefined> {
    const operation = request.integer('an operation', 0, OPERATIONS.revoke)
    return operation <= OPERATIONS.inspect
      ? this.#read(key, shard, operation)
      : this.#write(key, shard, operation, request)
  }

  /**
   * Handles a call of `SCAN_METHOD`. The response is empty while this node is taking shards over. Otherwise it has the
   * digest of the view, the number of owners, the next shard, the number of keys, and for `keys` the keys.
   */
  async scan(request: ByteReader): Promise<Uint8Array> {
    const kind = request.integer('a kind of scan', 0, SCANS.clear)
    let next = request.integer('a shard', 0, SHARD_COUNT - 1)
    const { ownership, host } = this.#ring().context
    const backups = this.#backups
    const { servedView: view, generation, awaited } = backups
    if (view === undefined || !ownership.isReady || !ownership.isInTerm) return NOTHING
    if (awaited.length > 0)
      throw new HearsayError(
        'ERR_UNAVAILABLE',
        `some keys of ${this.subject} are only on failed members: see node.findings()`,
      )
    const now = this.#now
    const keys: string[] = []
    const writes: Promise<boolean>[] = []
    let count = 0
    if (kind === SCANS.size) {
      const size = await inSteps(host, this.#countKeys(now), () => backups.servedView === view)
      if (size === undefined) return NOTHING
      count = size
      next = SHARD_COUNT
    }
    for (; next < SHARD_COUNT && count < PAGE_KEYS; next++) {
      const copy = backups.table.get(next)?.copy
      if (copy === undefined || !ownership.isOwner(next)) continue
      const live = liveKeys(copy, now)
      count += live.length
      if (kind === SCANS.keys) keys.push(...live)
      if (kind !== SCANS.clear || live[0] === undefined) continue
      const clear = (current: ShardCopy, dot: Dot): Update => ({
        entries: liveKeys(current, now).map((key) => [key, backups.tombstone(dot)]),
        result: undefined,
      })
      writes.push(backups.update(live[0], generation, clear, next))
    }
    if ((await Promise.all(writes)).includes(false)) return NOTHING
    const writer = writerFor()
    for (const number of [view.digest, view.placement.candidates.length, next, count]) writer.integer(number)
    for (const key of keys) writer.text(key)
    return writer.toBytes()
  }

  *#countKeys(now: number): Generator<void, number> {
    const { ownership } = this.#ring().context
    let count = 0
    for (const { id, copy } of this.#backups.table) {
      if (ownership.isOwner(id)) count += copy.nextExpiry > now ? copy.size : liveKeys(copy, now).length
      yield
    }
    return count
  }

  /** A key that has expired is removed before it is reported as absent, or a backup with a later deadline could revive it. */
  #read(key: string, shard: number, operation: number): Uint8Array | Promise<Uint8Array | undefined> {
    const backups = this.#backups
    const now = this.#now
    const entry = backups.get(key, shard)
    if (entry === undefined || entry.expiresAt > now) return this.#describe(entry, now, operation)
    let current: Entry | undefined
    const remove = (copy: ShardCopy): Update | undefined => {
      current = copy.get(key)
      if (current === undefined || current.expiresAt > now) return undefined
      current = undefined
      return { entries: [[key, undefined]], result: undefined }
    }
    return backups
      .update(key, backups.generation, remove, shard)
      .then((isDone) => (isDone ? this.#describe(current, now, operation) : undefined))
  }

  #describe(entry: Entry | undefined, now: number, operation: number): Uint8Array {
    if (entry === undefined || entry.isTombstone) return NOTHING
    if (operation === OPERATIONS.inspect && this.#isTombstone(entry.value)) return NOTHING
    const writer = writerFor()
    writer.integer(entry.version)
    writeTtl(writer, entry.expiresAt - now)
    if (operation === OPERATIONS.get) entry.writeValue(writer)
    else writer.raw(encodeUtf8(toText(this.#decode(entry.value as Uint8Array))))
    return writer.toBytes()
  }

  async #write(key: string, shard: number, operation: number, request: ByteReader): Promise<Uint8Array | undefined> {
    const backups = this.#backups
    const slot = request.integer('a slot')
    const sequence = request.integer('a sequence number', 1)
    const condition = request.integer('a condition')
    const ttlMs = readTtl(request)
    const isIncrement = operation === OPERATIONS.increment
    const argument =
      operation === OPERATIONS.set
        ? request.raw('a value', request.integer('a length'))
        : isIncrement
          ? request.double('an amount')
          : undefined
    const isRetry = request.integer('a flag', 0, 1) === 1
    let response: Uint8Array | undefined
    const build = (copy: ShardCopy, dot: Dot): Update | undefined => {
      const earlier = backups.table.resultOf(shard, slot, sequence)
      if (earlier === 'superseded')
        throw new HearsayError('ERR_ABORTED', 'the caller has stopped waiting for this write')
      if ((response = earlier) !== undefined) return undefined
      const now = this.#now
      const stored = copy.get(key)
      const hasExpired = stored !== undefined && stored.expiresAt <= now
      const current = hasExpired || stored?.isTombstone === true ? undefined : stored
      const outcome = this.#apply({ operation, condition, ttlMs, argument }, current, dot, now)
      const isChange = 'entry' in outcome || hasExpired
      response = outcome.response
      // The first attempt of a retried write may still be on its way, and must find a result even if nothing changes.
      if (!isChange && !isRetry) return undefined
      return { entries: isChange ? [[key, outcome.entry]] : [], result: { slot, sequence, response } }
    }
    return (await backups.update(key, backups.generation, build, shard)) ? response : undefined
  }

  #apply({ operation, condition, ttlMs, argument }: Write, current: Entry | undefined, dot: Dot, now: number): Outcome {
    if (!holds(condition, current)) return { response: NO }
    if (operation === OPERATIONS.set)
      return { response: YES, entry: new Entry(dot, argument as Uint8Array, now + ttlMs) }
    if (operation === OPERATIONS.increment) return this.#increment(current, argument as number, dot, now, ttlMs)
    if (operation === OPERATIONS.expire)
      return current === undefined
        ? { response: NO }
        : { response: YES, entry: new Entry(dot, current.value, now + ttlMs) }
    if (operation === OPERATIONS.revoke && this.hasSessions) {
      const { value, minTtlMs } = DESTROYED_SESSION
      const response = current === undefined || this.#isTombstone(current.value) ? NO : YES
      return {
        response,
        entry: new Entry(dot, encodeValue(this.#codec, value), Math.max(current?.expiresAt ?? 0, now + minTtlMs)),
      }
    }
    const entry = this.#backups.tombstone(dot) // the other side of a partition may have the key
    if (current !== undefined) return { response: YES, entry }
    return entry === undefined ? { response: NO } : { response: NO, entry }
  }

  #increment(current: Entry | undefined, amount: number, dot: Dot, now: number, ttlMs: number): Outcome {
    const bytes = current?.value
    const value = bytes === undefined ? 0 : this.#decode(bytes)
    if (typeof value !== 'number')
      throw badOption(`cannot increment a key of ${this.subject}, because its value is of type ${typeof value}`)
    const sum = value + amount
    if (!Number.isFinite(sum)) throw badOption(`cannot increment a key of ${this.subject}, because the sum is ${sum}`)
    const expiresAt = current?.expiresAt ?? now + ttlMs
    const writer = writerFor()
    writer.double(sum)
    writeTtl(writer, expiresAt - now)
    return { response: writer.toBytes(), entry: new Entry(dot, encodeValue(this.#codec, sum), expiresAt) }
  }

  #decode(bytes: Uint8Array): unknown {
    return decodeValue(this.#codec, bytes.slice(), `a value of ${this.subject}`)
  }
}

function holds(condition: number, current: Entry | undefined): boolean {
  if (condition === CONDITIONS.always) return true
  if (condition === CONDITIONS.absent) return current === undefined
  return current !== undefined && (condition === CONDITIONS.present || condition === current.version)
}

function liveKeys(copy: ShardCopy, now: number): string[] {
  const keys: string[] = []
  for (const [key, { isTombstone, expiresAt }] of copy.entries) if (!isTombstone && expiresAt > now) keys.push(key)
  return keys
}

/** Returns a value as JSON for people. Maps, sets and bytes become arrays, and big integers strings. */
function toText(value: unknown): string {
  const replace = (_key: string, part: unknown): unknown => {
    if (typeof part === 'bigint') return String(part)
    return part instanceof Map || part instanceof Set || part instanceof Uint8Array ? [...part] : part
  }
  return JSON.stringify(value, replace)
}
