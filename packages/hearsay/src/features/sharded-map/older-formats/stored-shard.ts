/** Reads a stored shard of format 1, which versions 0.6.0 and 0.7.0 wrote. */
import type { Codec } from '../../../plugin-api/codec.ts'
import { type Change, type Dot, MAX_WRITER, readDot, readFlag, readResult, readStamp } from '../protocol/change.ts'
import { Entry, MAX_COPIED_BYTES, readKey } from '../protocol/entry.ts'
import { labelOf } from '../protocol/label.ts'
import { Lineage } from '../protocol/lineage.ts'
import { unpack } from '../protocol/packed.ts'
import { ShardCopy } from '../protocol/shard-copy.ts'
import type { StoredRecord } from '../protocol/stored-copy.ts'
import { labelOlder, OLDER_USES } from './labels.ts'

/** The types of the records in a log. */
const STEPS = { change: 8, used: 9 } as const
/** What an encoded entry starts with. A higher number is the length of the value plus 3. */
const KINDS = { none: 0, tombstone: 1, logout: 2, value: 3 } as const
/** A count was written as an `unused` entry with this idle time. */
const COUNT_IDLE_MS = 0x3ff_ffff_ffff
/** The result in this slot is no client's. It has the shard's logs of removals, which are all zeros if it had none. */
const REMOVALS_SLOT = 0

/** @throws {DecodeError} */
export function readOlderShard(snapshot: StoredRecord, log: readonly StoredRecord[], codec: Codec<unknown>): ShardCopy {
  const copy = readSnapshot(snapshot, codec)
  for (const record of log) {
    const { from } = record
    while (!from.isAtEnd) {
      const type = from.integer('a type of record', STEPS.change, STEPS.used)
      from.integer('a shard')
      if (type === STEPS.used) copy.markUsed(readKey(from))
      else copy.apply(readChange(record, codec))
    }
  }
  return copy
}

function readSnapshot(record: StoredRecord, codec: Codec<unknown>): ShardCopy {
  const { from } = record
  const view = from.integer('a view number')
  const origin = from.integer('a version')
  from.integer('the highest forgotten version')
  const owners = readVersionVector(record)
  const { writer = 0, version = 0 } = owners.at(-1) ?? {}
  const entries: [string, Entry][] = []
  let hasTombstone = false
  for (let left = from.count('entries'); left > 0; left--) {
    const [key, entry] = readEntry(record, Math.min(version, readDot(from, record.clock).version), codec)
    if (entry === undefined) hasTombstone = true
    else entries.push([key, entry])
  }
  const results = Array.from({ length: from.count('results') }, () => readResult(from))
  const removals = results.find(({ slot, sequence }) => slot === REMOVALS_SLOT && sequence === version)
  const hasRemoved = hasTombstone || removals === undefined || unpack(removals.response).some((byte) => byte !== 0)
  const fields = { view, writer, version, origin, hasRemoved, hasForgottenChange: false }
  const lineage = Lineage.of(owners, view, 0)
  return ShardCopy.of({ ...fields, lineage, results: results.filter(({ slot }) => slot !== REMOVALS_SLOT) }, entries)
}

/** The vector starts with other numbers, under the highest writer ids in descending order. Those are left out. */
function readVersionVector({ from, clock }: StoredRecord): Dot[] {
  const dots = Array.from({ length: from.count('writers') }, () => readDot(from, clock))
  return dots.slice(dots.findIndex(({ writer }, i) => writer !== MAX_WRITER - i || i === dots.length - 1))
}

function readChange(record: StoredRecord, codec: Codec<unknown>): Change {
  const { from, clock } = record
  readDot(from, clock) // the change before it
  const stamp = readStamp(from, clock)
  const entries = Array.from({ length: from.count('entries') }, () => {
    const [key, entry] = readEntry(record, stamp.version, codec)
    return { key, entry }
  })
  const result = readFlag(from) ? readResult(from) : undefined
  return { ...stamp, kind: entries.length === 0 && result === undefined ? 'mark' : 'write', entries, result }
}

/** The entry is undefined for a removal, and for any tombstone except that of a logout. */
function readEntry({ from, clock }: StoredRecord, version: number, codec: Codec<unknown>): [string, Entry | undefined] {
  const key = readKey(from)
  const kind = from.integer('the length of a value', 0, MAX_COPIED_BYTES + KINDS.value)
  if (kind === KINDS.none) return [key, undefined]
  const ttlMs = (from.integer('a TTL') || Infinity) - 1
  const written = from.integer('a use', 0, OLDER_USES.used)
  const idleMs = written === OLDER_USES.kept ? 0 : from.integer('an idle time')
  const isCount = idleMs >= COUNT_IDLE_MS
  const times = { version, expiresAt: clock.now + ttlMs, usedAt: clock.now - (isCount ? 0 : idleMs) }
  if (kind === KINDS.tombstone) return [key, undefined]
  if (kind === KINDS.logout) return [key, new Entry({ ...times, label: labelOf('logout'), uses: 0 }, undefined)]
  const older = {
    key,
    value: from.raw('a value', kind - KINDS.value),
    use: isCount ? OLDER_USES.count : written,
    ttlMs,
  }
  const { label, uses, value } = labelOlder(older, codec)
  return [key, new Entry({ ...times, label, uses }, value)]
}
