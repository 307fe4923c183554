import { HearsayError } from 'hearsay-common'
import type { RootDatabase } from 'lmdb'

/** An open LMDB database. All keys are strings, except for the binary keys of the layout version and the journal. */
export type LmdbDatabase = RootDatabase<Uint8Array, string | Uint8Array>

/** The version of the file layout, including the format of the records. */
export const LAYOUT = 2
/** The version of a file while it has a journal, which a reader of layout 2 would miss. */
export const JOURNAL_LAYOUT = 3

/** The key under which the file stores its layout version, as one byte. This key comes first in every layout. */
export const LAYOUT_KEY: Uint8Array = Uint8Array.of(0)

/**
 * Rejects a file that this version cannot read.
 * @param layout - The version in the file, or undefined if it has none.
 */
export function assertLayout(layout: number | undefined, path: string): void {
  if (layout === LAYOUT || layout === JOURNAL_LAYOUT) return
  if (layout === undefined)
    throw new HearsayError('ERR_FILE', `${path} is an LMDB database, but not a hearsay store: use another folder`)
  const versions = `version of hearsay (file layout ${layout}, supported layouts ${LAYOUT} and ${JOURNAL_LAYOUT})`
  const problem =
    layout > LAYOUT
      ? `a newer ${versions}: upgrade hearsay`
      : `an older ${versions}: export its entries with that version, and write them to a store in a new folder`
  throw new HearsayError('ERR_UNSUPPORTED', `${path} was written by ${problem}`)
}
