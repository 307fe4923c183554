/** What a removal leaves of a key. README.md lists the cases. */
import { Entry } from './entry.ts'
import { grantsAccess, type Label, labelAfter } from './label.ts'

/** The least time for which the tombstone of a session lasts. Otherwise it lasts as long as the session would have. */
const SESSION_MS = 3_600_000
/** The least time for which the tombstone of an imported key lasts: 30 days. */
const IMPORTED_MS = 30 * 86_400_000

/** For this long after an import has written to a map, a deletion leaves a tombstone that lasts as long: 7 days. */
export const MIGRATION_MS: number = 7 * 86_400_000

/** The class of the tombstone that a client's deletion leaves of a session. */
export type Ending = 'logout' | 'cleared'

/** Returns a tombstone that lasts at least until `expiresAt`. */
export function tombstone(label: Label, version: number, now: number, expiresAt = 0): Entry {
  const minMs = label.imported === undefined ? SESSION_MS : IMPORTED_MS
  return new Entry({ version, expiresAt: Math.max(expiresAt, now + minMs), label, uses: 0, usedAt: now }, undefined)
}

/** Returns what a client's deletion leaves of an entry. */
export function afterDeletion(entry: Entry, ending: Ending, version: number, now: number): Entry | undefined {
  const { label, expiresAt } = entry
  if (grantsAccess(label.class)) return tombstone(labelAfter(label, ending), version, now, expiresAt)
  if (label.imported === undefined) return undefined
  return tombstone(labelAfter(label, ending === 'cleared' ? ending : 'deleted'), version, now)
}

/** Returns what an expiry or an eviction leaves of an entry. An import must not bring back the value that it has replaced. */
export function afterCleanup(entry: Entry | undefined, version: number, now: number): Entry | undefined {
  const hasReplacedImport = entry?.isTombstone === false && entry.label.imported?.state === 'changed'
  return hasReplacedImport ? tombstone(labelAfter(entry.label, 'deleted'), version, now) : undefined
}
