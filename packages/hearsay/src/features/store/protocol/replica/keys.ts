import { utf8Length } from 'hearsay-common'

/** Maximum key size in bytes, chosen to fit LMDB and similar engines. */
export const MAX_KEY_BYTES = 512

/**
 * The lowest storage key that a record can have. Keys that start with U+0000 are reserved for the store's own state.
 */
export const FIRST_KEY = '\u0001'

/** The storage keys of the store's own state. */
export const METADATA_KEYS = {
  identity: '\0store',
  totals: '\0totals',
  settledHistory: '\0history',
  recentHistory: '\0recent',
  partial: '\0partial',
  mac: '\0mac',
  /** The key prefix for quarantined records. The record's own key follows the prefix. */
  quarantine: '\0q/',
} as const

/** A range of keys that includes `from` and excludes `to`. An empty `to` means that there is no upper bound. */
export interface KeyRange {
  readonly from: string
  readonly to: string
}

/** The range of all keys. */
export const ALL_KEYS: KeyRange = { from: FIRST_KEY, to: '' }

/** Returns whether a key is below the upper bound of a range. */
export function isBelow(key: string, to: string): boolean {
  return to === '' || key < to
}

/** Returns whether a key is valid: within the limits, and well-formed Unicode. */
export function isKey(key: string): boolean {
  return key >= FIRST_KEY && (3 * key.length <= MAX_KEY_BYTES || utf8Length(key) <= MAX_KEY_BYTES) && key.isWellFormed()
}
