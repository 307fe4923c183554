import { decodeUtf8 } from '../../base/utf8.ts'
import type { StoreEntry } from '../../protocols/state/index.ts'
import type { StoredEntry } from './store-api.ts'

/** Converts a protocol-level entry to its public form. */
export function storedEntry({ values, stamp, seen }: StoreEntry, syncedAt: number | undefined): StoredEntry {
  const value = values[0] as Uint8Array
  return {
    value,
    get text() {
      return decodeUtf8(value)
    },
    values,
    writtenAt: stamp.wallMs,
    seen,
    syncedAt,
  }
}
