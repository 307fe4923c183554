import { decodeValue, encodeValue, resolveCodec } from '../../plugin-api/codec.ts'
import { writerFor } from '../ring/index.ts'
import type { MapRecord } from './map-record.ts'
import type { Holder } from './holder.ts'
import { decideImport } from './import-rules.ts'
import type { MapService } from './map-service.ts'
import { checkRoom } from './memory.ts'
import { labelOlderRecord } from './older-formats/backup-record.ts'
import { poolOf } from './protocol/budget.ts'
import { type Entry, sizeOf } from './protocol/entry.ts'
import { isTombstone } from './protocol/label.ts'
import type { LocalShard } from './protocol/replicated-shards.ts'
import { shardOf } from './protocol/shards.ts'
import { decideRestore } from './restore-rules.ts'
import { OUTCOMES, type Outcome, type RestoreRequest } from './restore-wire.ts'
import { MAX_TTL_MS, NOTHING } from './wire.ts'

/**
 * Applies records on the owner of their keys, and answers once all holders have the changes. A repeated request finds its
 * own writes, and skips them.
 * @throws {HearsayError} `ERR_UNAVAILABLE`, `ERR_FILE`, or the error with which the codec rejects an imported value.
 */
export async function serveRestore(
  holder: Holder,
  service: MapService,
  request: RestoreRequest,
  from: string,
): Promise<Uint8Array> {
  const { host, run } = holder.context
  const { shards, problems } = holder
  await new Promise<void>((resolve) => host.defer(resolve)) // or a restore into this node's own keys would starve its I/O
  if (holder.isClosed) return NOTHING
  host.reportLag()
  const restorer = new Restorer(holder, service, request)
  const outcomes = request.records.map(async (record): Promise<Outcome> => {
    const id = shardOf(record.key)
    const shard = run(() => (request.needsMerge && !shards.hasMergedWith(from, id) ? undefined : shards.open(id)))
    if (shard === undefined && shards.isOverdue && shards.availabilityOf(id) === 'unavailable')
      throw problems.unavailable()
    if (shard === undefined) return 'retry'
    const outcome = restorer.apply(shard, record)
    const isCommitted = !shard.hasPending || (await new Promise((resolve) => shard.afterPending(resolve)))
    return isCommitted ? outcome : 'retry'
  })
  const codes = (await Promise.all(outcomes)).map((outcome) => OUTCOMES.indexOf(outcome))
  const writer = writerFor(service.codecName)
  writer.raw(Uint8Array.from(codes))
  return writer.toBytes()
}

/** Writes what the rules decide for the records of one request, as far as the map has room. */
class Restorer {
  readonly #holder: Holder
  readonly #service: MapService
  readonly #request: RestoreRequest
  readonly #now: number

  constructor(holder: Holder, service: MapService, request: RestoreRequest) {
    this.#holder = holder
    this.#service = service
    this.#request = request
    this.#now = holder.context.host.elapsed()
  }

  apply(shard: LocalShard, given: MapRecord): Outcome {
    const { shards, context, requiresQuorum } = this.#holder
    const { kind, overwrites, isForced, isDryRun } = this.#request
    const now = this.#now
    const { key } = given
    const found = shard.get(key)
    const stamp = shards.nextStamp(shard)
    const { origin, hasForgottenChange } = shard.copy
    const mayBeElsewhere = !requiresQuorum && shards.awaited.length > 0
    const decision = (kind === 'import' ? decideImport : decideRestore)({
      record: this.#localize(given),
      found,
      current: found?.isTombstone === false && found.expiresAt > now ? found : undefined,
      shard: { origin, hasRemoved: shard.hasRemoved || mayBeElsewhere, hasForgottenChange },
      overwrites,
      isForced,
      version: stamp.version,
      now,
    })
    const { outcome, entry } = decision
    if (!('entry' in decision)) return outcome
    // A tombstone that ends nothing must not displace one that this map has written.
    if (outcome === 'noted' && shards.local.tombstones + shards.pending.writes >= shards.account.maxTombstones)
      return outcome
    const refusal = checkRoom(this.#holder, shard, key, entry)
    if (refusal !== undefined) return refusal.code === 'ERR_BUSY' ? 'retry' : 'full'
    if (entry?.isEvictable === true && this.#wouldEvict(entry, sizeOf(key, entry) - sizeOf(key, found))) return 'full'
    if (isDryRun) return outcome
    this.#service.assertStorable(shard)
    context.run(() => {
      shards.write(shard, { ...stamp, kind: 'write', entries: [{ key, entry }] })
      if (entry?.isTombstone === true) shards.eviction.limitTombstones(shards.account.maxTombstones, 0)
    })
    return outcome
  }

  /** Converts a record to this member's clock, to the map's codec, and to today's labels. */
  #localize(given: MapRecord): MapRecord {
    const { kind, sentAt } = this.#request
    const { codec, codecName } = this.#service
    const record = kind === 'older' ? labelOlderRecord(given, codec, sentAt) : given
    const ttlMs = record.expiresAt - sentAt
    const expiresAt = ttlMs > MAX_TTL_MS ? Infinity : this.#now + ttlMs
    if (kind !== 'import' || codecName === 'structured' || isTombstone(record.label.class))
      return { ...record, expiresAt }
    const imported = decodeValue(resolveCodec('structured'), record.value, 'an imported value')
    const value = imported instanceof Set && codecName === 'json' ? [...imported] : imported // JSON would drop the members
    return { ...record, expiresAt, value: encodeValue(codec, value).slice() }
  }

  /** An ordinary write makes room by evicting other entries, but a restored session must not displace a live one. */
  #wouldEvict({ segment }: Entry, growth: number): boolean {
    const { account, pending } = this.#holder.shards
    return growth > 0 && account.exceeds(poolOf(segment), pending.bytes + growth)
  }
}
