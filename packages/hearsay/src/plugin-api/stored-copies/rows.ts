import { ByteWriter } from 'hearsay-common'
import type { RecordStorage } from '../../core/record-storage.ts'
import type { Host } from '../../host/host.ts'
import { MAX_PAGE_ROWS, type Row } from './protocol.ts'

/** A page ends with the row that takes it to this size. */
const PAGE_BYTES = 262_144

/** Consecutive rows of a storage. */
export interface Rows {
  readonly rows: readonly Row[]
  /** The key at which the following rows start, or the empty string at the end of the storage. */
  readonly next: string
}

/** Reads one page of the rows from `from` up to, and excluding, `to`. An empty `to` is the end of the storage. */
export function readRows(storage: Pick<RecordStorage, 'entries'>, from: string, to = ''): Rows {
  const rows: Row[] = []
  let bytes = 0
  for (const [key, value] of storage.entries(from)) {
    if (to !== '' && key >= to) break
    if (rows.length === MAX_PAGE_ROWS || bytes >= PAGE_BYTES) return { rows, next: key }
    rows.push({ key, value })
    bytes += key.length + value.length
  }
  return { rows, next: to }
}

/** Returns a hash that is equal for equal rows. */
export function hashRows({ crypto }: Pick<Host, 'crypto'>, rows: readonly Row[]): Uint8Array {
  const writer = new ByteWriter()
  for (const { key, value } of rows) {
    writer.text(key)
    writer.bytes(value)
  }
  return crypto.hash(writer.toBytes())
}
