/** Decides what a record of an import changes. README.md states the rules. */
import { sameBytes } from 'hearsay-common'
import { Entry } from './protocol/entry.ts'
import { type EntryClass, grantsAccess, type ImportMark, isSession, isTombstone, labelOf } from './protocol/label.ts'
import { tombstone } from './protocol/tombstones.ts'
import type { Decision, Situation } from './restore-rules.ts'

/** Two readings of one expiry time differ by less than this. */
export const JITTER_MS = 1000

/** Returns whether a logout in the other database ends an entry of a class, even if the application has changed it. */
export function endsAtLogout(entryClass: EntryClass): boolean {
  return isSession(entryClass) || entryClass === 'credential'
}

/** Applies the rules of an import. */
export function decideImport(situation: Situation): Decision {
  const { record, found, current, shard, overwrites, isForced, now } = situation
  if (isTombstone(record.label.class)) return decideRemoval(situation)
  if (record.expiresAt <= now) return { outcome: 'expired' }
  const state = found?.label.imported?.state
  if (state === 'imported' || state === 'renewed') return update(situation)
  if (found?.label.class === 'logout') return { outcome: 'loggedOut' }
  const mayOverwrite = overwrites && !grantsAccess(record.label.class) && !grantsAccess(current?.label.class)
  if (mayOverwrite) return write(situation)
  if (current !== undefined) return keep(situation, current)
  if (found?.label.class === 'cleared') return overwrites && isForced ? write(situation) : { outcome: 'cleared' }
  if (state === 'changed' || found?.label.class === 'deleted') return { outcome: 'removed' }
  return shard.hasForgottenChange && !isForced ? { outcome: 'uncertain' } : write(situation)
}

/** A logout ends a session in any state. Any other removal concerns only a value that the application has left alone. */
function decideRemoval({ record, current, version, now }: Situation): Decision {
  if (current === undefined) return { outcome: 'noted' }
  const { class: entryClass, imported } = current.label
  const isLogout = record.label.class === 'logout' && endsAtLogout(entryClass)
  if (isLogout) return { outcome: 'deleted', entry: tombstone(record.label, version, now, current.expiresAt) }
  return imported?.state === 'imported' ? { outcome: 'deleted', entry: undefined } : { outcome: 'noted' }
}

/** Updates an entry that an import has written. A session keeps the TTL that the application has renewed. */
function update(situation: Situation): Decision {
  const { record, current } = situation
  if (current === undefined) return write(situation)
  const isSame = sameBytes(record.value, current.value as Uint8Array) && record.label.class === current.label.class
  if (isSame && isSameMark(current.label.imported, record.label.imported)) return { outcome: 'unchanged' }
  const entry = write(situation).entry as Entry
  const outcome = isSame ? 'rewritten' : 'replaced'
  if (current.label.imported?.state !== 'renewed' || current.expiresAt <= entry.expiresAt) return { outcome, entry }
  return { outcome, entry: remarked(entry, record.label.imported, 'renewed').with({ expiresAt: current.expiresAt }) }
}

/** Leaves the application's value. It gets the mark, so that no later import undoes its deletion. */
function keep({ record }: Situation, current: Entry): Decision {
  const outcome = sameBytes(record.value, current.value as Uint8Array) ? 'unchanged' : 'changed'
  if (isSameMark(current.label.imported, record.label.imported)) return { outcome }
  return { outcome, entry: remarked(current, record.label.imported, 'changed') }
}

function write({ record, current, version, now }: Situation): Decision {
  const { label, value, expiresAt } = record
  const uses = current?.tracksReads === true ? Math.max(record.uses, current.uses) : record.uses
  const entry = new Entry({ version, expiresAt, label, uses, usedAt: now }, value)
  return { outcome: current === undefined ? 'added' : 'replaced', entry }
}

function remarked(entry: Entry, mark: ImportMark | undefined, state: ImportMark['state']): Entry {
  const { class: entryClass, generation, isRestored } = entry.label
  return entry.with({ label: labelOf(entryClass, generation, isRestored, mark && { ...mark, state }) })
}

function isSameMark(a: ImportMark | undefined, b: ImportMark | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  const hasSameExpiry = a.expiresAt === b.expiresAt || Math.abs(a.expiresAt - b.expiresAt) <= JITTER_MS
  return a.source === b.source && a.key === b.key && hasSameExpiry
}
