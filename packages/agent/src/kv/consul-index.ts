import { INDEX_LIMIT, UPGRADED_REVISION_BASE } from 'hearsay-common'

/** The header that has a key's revision in the strong store, if that differs from the key's `ModifyIndex`. */
export const FENCING_HEADER = 'X-Hearsay-Fencing-Token'

/**
 * Converts a stored revision to the index that Consul's clients see, which has at most 14 digits. The two differ only
 * in data that version 0.7 has created. Its revisions in microseconds keep their last 13 digits, so they are lower than
 * the index of any later write.
 */
export function consulIndex(revision: number): number {
  if (revision < INDEX_LIMIT) return revision
  return revision >= UPGRADED_REVISION_BASE ? revision - UPGRADED_REVISION_BASE : revision % (INDEX_LIMIT / 10) || 1
}
