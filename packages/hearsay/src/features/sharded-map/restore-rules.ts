/** Decides what a record of a backup changes. README.md states the rules. */
import { sameBytes } from 'hearsay-common'
import type { MapRecord } from './map-record.ts'
import { Entry } from './protocol/entry.ts'
import { grantsAccess, isSession, isTombstone, labelOf } from './protocol/label.ts'
import { tombstone } from './protocol/tombstones.ts'
import type { Outcome, RestoreRequest } from './restore-wire.ts'

/** A record on the owner of its key, and what that owner knows. */
export interface Situation extends Pick<RestoreRequest, 'overwrites' | 'isForced'> {
  /** Its value has the map's codec, and its `expiresAt` is on the owner's monotonic clock. */
  readonly record: MapRecord
  /** The key's entry, which may be a tombstone or have expired. */
  readonly found: Entry | undefined
  /** The same, if it is a value that has not expired. */
  readonly current: Entry | undefined
  /** See `ShardCopy`. `hasRemoved` also covers what a missing member's copy may have removed. */
  readonly shard: { readonly origin: number; readonly hasRemoved: boolean; readonly hasForgottenChange: boolean }
  /** The version that a write would have. */
  readonly version: number
  readonly now: number
}

/** The outcome for a record, and the key's new entry. Without `entry`, the key stays as it is. */
export interface Decision {
  readonly outcome: Outcome
  readonly entry?: Entry | undefined
}

/** Applies the rules of a restore. */
export function decideRestore(situation: Situation): Decision {
  const { record, found, current, shard, overwrites, isForced, now } = situation
  if (isTombstone(record.label.class)) return decideTombstone(situation)
  if (record.expiresAt <= now) return { outcome: 'expired' }
  if (found?.label.class === 'logout') return { outcome: 'loggedOut' }
  // An earlier value of a session may have its user in it again, and that of a one-time code may be unused again.
  const mayOverwrite = overwrites && !grantsAccess(record.label.class) && !grantsAccess(current?.label.class)
  if (current !== undefined) {
    const isSame = sameBytes(record.value, current.value as Uint8Array)
    if (mayOverwrite) return write(situation, isSame ? 'rewritten' : 'replaced')
    return { outcome: isSame ? 'unchanged' : 'changed' }
  }
  const wasNeverHere = found === undefined && !shard.hasRemoved
  if (wasNeverHere || mayOverwrite || (overwrites && isForced)) return write(situation, 'added')
  if (found?.label.class === 'cleared') return { outcome: 'cleared' }
  const wasLost = found === undefined && shard.origin !== record.origin
  if (!wasLost) return { outcome: 'removed' }
  return isForced ? write(situation, 'added') : { outcome: 'uncertain' }
}

/** A backup's logout ends the session, which an older backup or an older data directory may have brought back. */
function decideTombstone({ record, found, current, version, now }: Situation): Decision {
  const ended = tombstone(record.label, version, now, Math.max(record.expiresAt, current?.expiresAt ?? 0))
  if (record.expiresAt <= now) return { outcome: 'noted' }
  if (found === undefined) return { outcome: 'noted', entry: ended }
  if (current === undefined || record.label.class === 'deleted') return { outcome: 'noted' }
  const { class: entryClass, generation } = current.label
  // The generation of a session that has replaced a tombstone is the version of its first write.
  const isLaterSession = record.version < generation && generation <= current.version
  const isEnded = (isSession(entryClass) || entryClass === 'credential') && !isLaterSession
  return isEnded ? { outcome: 'deleted', entry: ended } : { outcome: 'noted' }
}

function write({ record, version, now }: Situation, outcome: Outcome): Decision {
  const { label, uses, value, expiresAt } = record
  const restored = labelOf(label.class, label.generation, true, label.imported)
  return { outcome, entry: new Entry({ version, expiresAt, label: restored, uses, usedAt: now }, value) }
}
