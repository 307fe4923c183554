import type { ByteReader, ByteWriter } from 'hearsay-common'
import { SHARD_COUNT } from '../protocol/placement.ts'
import { readChange, readDot, ShardCopy } from '../protocol/shard-copy.ts'
import { BATCH_BYTES, OUTCOMES, RECORDS } from './link.ts'
import type { ShardTable } from './shard-table.ts'

type Outcome = (typeof OUTCOMES)[number]

/**
 * Applies an owner's batch to this member's copies, and writes one outcome per record. A batch can arrive twice.
 * @throws {DecodeError}
 */
export function applyRecords(table: ShardTable, from: ByteReader, into: ByteWriter, now: number): void {
  while (!from.isAtEnd) {
    const kind = from.integer('a kind of record', 0, RECORDS.fetch)
    const id = from.integer('a shard', 0, SHARD_COUNT - 1)
    if (kind === RECORDS.fetch) {
      const copy = table.get(id)?.copy
      const outcome = copy === undefined ? 'absent' : into.length >= BATCH_BYTES ? 'later' : 'stored'
      into.integer(OUTCOMES.indexOf(outcome))
      if (outcome === 'stored') copy?.write(into, now)
    } else {
      const outcome = kind === RECORDS.copy ? store(table, id, from, now) : advance(table, id, kind, from, now)
      into.integer(OUTCOMES.indexOf(outcome))
    }
  }
}

function advance(table: ShardTable, id: number, kind: number, from: ByteReader, now: number): Outcome {
  const base = readDot(from)
  const change = kind === RECORDS.change ? readChange(from, now) : undefined
  const shard = table.get(id)
  if (shard === undefined) return 'absent'
  if (change !== undefined && shard.copy.isAt(base)) table.apply(shard, change)
  return shard.copy.isAt(change ?? base) ? 'stored' : 'different'
}

/** A copy never replaces one that has a change which it lacks. The test excludes the new change, which covers all older ones. */
function store(table: ShardTable, id: number, from: ByteReader, now: number): Outcome {
  const copy = ShardCopy.read(from, now)
  const change = from.integer('a flag', 0, 1) === 1 ? readChange(from, now) : undefined
  const shard = table.open(id)
  if (shard.copy.isAt(change ?? copy)) return 'stored'
  if (!copy.covers(shard.copy)) return 'ahead'
  shard.writer = undefined
  table.replace(shard, copy)
  if (change !== undefined) table.apply(shard, change)
  return 'stored'
}
