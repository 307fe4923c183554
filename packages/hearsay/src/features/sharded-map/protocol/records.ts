import { ByteReader, type ByteWriter } from 'hearsay-common'
import type { Ballot } from '../../../core/ports.ts'
import { History } from './history.ts'
import {
  type Change,
  type Dot,
  RESULT_MS,
  readChange,
  readDot,
  readStamp,
  type SlotState,
  type Stamp,
  writeChange,
  writeDot,
  writeStamp,
} from './change.ts'
import { type Clock, readKey } from './entry.ts'
import type { Origin } from './protocol.ts'
import { ShardCopy } from './shard-copy.ts'
import { SHARD_COUNT } from './shards.ts'
import { type Replica, readReplica, writeReplica } from './view.ts'
import { TUNING } from './work.ts'

/** The phases of a view change, in order. See README.md. */
export const PHASES = ['proposing', 'reading', 'collecting', 'restoring', 'settling', 'settled'] as const
/** One of {@link PHASES}. */
export type Phase = (typeof PHASES)[number]

/** The view (numbered member list) that a member wants to change to, and the member's history of earlier views. */
export interface Proposal extends Ballot {
  readonly replica: Replica
  readonly history: History
  /**
   * The ids of the stored copies that the member has open, and of the members that have written those copies. The member's
   * own id is among them only if its disk is writable.
   */
  readonly storedIds: readonly number[]
}

/** Describes a member's copy of a shard. */
export interface Offer extends Stamp {
  readonly bytes: number
  /** See `Lineage.lastWrite`. */
  readonly lastWrite: Dot
}

/**
 * An entry that a member has chosen for eviction. `version` and `uses` come from that member's copy, so that the owner
 * can tell whether the member has missed a write or a read.
 */
export interface Victim {
  readonly shard: number
  readonly key: string
  readonly version: number
  readonly uses: number
}

/** A record on a link. Records arrive once and in order, and refer to the sender's latest proposal. */
export type LinkRecord =
  | ({ readonly type: 'proposal' } & Proposal)
  /** The sender has done its part of a phase. */
  | { readonly type: 'done'; readonly phase: Phase }
  /** The sender's data directory lacks the history of the last recorded view. */
  | { readonly type: 'searched' }
  /** The sender has a copy of a shard that the receiver owns. */
  | { readonly type: 'offer'; readonly shard: number; readonly offer: Offer }
  | ({ readonly type: 'slot' } & SlotState)
  /** `fetch` asks for the receiver's copy. `drop` says that the receiver's copy is no longer needed. */
  | { readonly type: 'fetch' | 'drop'; readonly shard: number }
  /** `fetched` answers a `fetch`, and `copy` replaces the receiver's copy. */
  | { readonly type: 'fetched' | 'copy'; readonly shard: number; readonly copy: ShardCopy }
  /** With an `origin`, the write is relayed: the receiver answers that request with the change's result. */
  | {
      readonly type: 'change'
      readonly shard: number
      readonly base: Dot
      readonly change: Change
      readonly origin?: Origin | undefined
    }
  /** A client has read a key. */
  | { readonly type: 'used'; readonly shard: number; readonly key: string }
  | ({ readonly type: 'evict' } & Victim)

const TYPES = [
  'proposal',
  'done',
  'offer',
  'slot',
  'fetch',
  'drop',
  'fetched',
  'copy',
  'change',
  'used',
  'evict',
  'searched',
] as const
const CHANGE = TYPES.indexOf('change')
/** The code of a `change` with an origin. It is never stored. */
const RELAYED = TYPES.length
/** The limit on the offset at which a record starts in a batch. It bounds the number of records per batch. */
const MAX_OFFSET = TUNING.batchBytes
const MAX_STORED_IDS = 65_536

/** Writes a record, with TTLs that count from `now`. */
export function writeRecord(into: ByteWriter, record: LinkRecord, now: number): void {
  if (record.type !== 'change') return writeControl(into, record, now)
  const { origin } = record
  into.integer(origin === undefined ? CHANGE : RELAYED)
  if (origin !== undefined) {
    into.integer(origin.caller)
    into.integer(origin.requestId)
  }
  into.integer(record.shard)
  writeDot(into, record.base)
  writeChange(into, record.change, now)
}

function writeControl(into: ByteWriter, record: Exclude<LinkRecord, { readonly type: 'change' }>, now: number): void {
  into.integer(TYPES.indexOf(record.type))
  if ('shard' in record) into.integer(record.shard)
  if ('key' in record) into.text(record.key)
  if (record.type === 'proposal') {
    for (const number of [record.number, record.digest]) into.integer(number)
    writeReplica(into, record.replica)
    record.history.write(into)
    for (const number of [record.storedIds.length, ...record.storedIds]) into.integer(number)
  } else if (record.type === 'done') into.integer(PHASES.indexOf(record.phase))
  else if (record.type === 'offer') {
    writeStamp(into, record.offer)
    into.integer(record.offer.bytes)
    writeDot(into, record.offer.lastWrite)
  } else if (record.type === 'slot')
    for (const number of [record.slot, record.sequence, record.ttlMs]) into.integer(number)
  else if (record.type === 'evict') for (const number of [record.version, record.uses]) into.integer(number)
  else if ('copy' in record) record.copy.write(into, now)
}

/**
 * Decodes all records of a batch before any is applied, so that a malformed batch changes nothing.
 * @throws {DecodeError}
 */
export function readRecords(bytes: Uint8Array, clock: Clock): LinkRecord[] {
  const from = new ByteReader(bytes)
  const records: LinkRecord[] = []
  while (!from.isAtEnd) {
    if (from.offset >= MAX_OFFSET) from.fail('a batch is too long')
    records.push(readRecord(from, clock))
  }
  return records
}

/** @throws {DecodeError} */
export function readRecord(from: ByteReader, clock: Clock): LinkRecord {
  const code = from.integer('a type of record', 0, RELAYED)
  const type = TYPES[code] ?? 'change'
  if (type !== 'change') return readControl(from, type, clock)
  const origin = code === RELAYED ? { caller: from.integer('a caller'), requestId: from.integer('an id') } : undefined
  return { type, shard: readShardId(from), base: readDot(from, clock), change: readChange(from, clock), origin }
}

function readShardId(from: ByteReader): number {
  return from.integer('a shard', 0, SHARD_COUNT - 1)
}

function readControl(from: ByteReader, type: Exclude<LinkRecord['type'], 'change'>, clock: Clock): LinkRecord {
  if (type === 'done') return { type, phase: PHASES[from.integer('a phase', 0, PHASES.length - 1)] as Phase }
  if (type === 'searched') return { type }
  if (type === 'proposal') {
    const number = from.integer('a view number', 1)
    const digest = from.integer('a digest')
    const replica = readReplica(from)
    const history = History.read(from, number - 1)
    const storedIds = Array.from({ length: from.integer('the number of ids', 0, MAX_STORED_IDS) }, () =>
      from.integer('an id'),
    )
    return { type, number, digest, replica, history, storedIds }
  }
  if (type === 'slot') {
    const slot = from.integer('a slot')
    return { type, slot, sequence: from.integer('a sequence number'), ttlMs: from.integer('a TTL', 0, RESULT_MS) }
  }
  const shard = readShardId(from)
  if (type === 'used') return { type, shard, key: readKey(from) }
  if (type === 'evict')
    return { type, shard, key: readKey(from), version: from.integer('a version'), uses: from.integer('the uses') }
  if (type === 'offer') {
    const { view, writer, version } = readStamp(from, clock)
    const bytes = from.integer('a size', 0, 0xffff_ffff)
    return { type, shard, offer: { view, writer, version, bytes, lastWrite: readDot(from, clock) } }
  }
  return type === 'copy' || type === 'fetched' ? { type, shard, copy: ShardCopy.read(from, clock) } : { type, shard }
}
