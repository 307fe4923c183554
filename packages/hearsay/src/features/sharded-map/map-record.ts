import type { Label } from './protocol/label.ts'

/** One key in the backup of a sharded map, or in an import. */
export interface MapRecord {
  readonly key: string
  readonly label: Label
  /** See `Entry.uses`. */
  readonly uses: number
  /** Empty for a tombstone. */
  readonly value: Uint8Array
  /** In milliseconds since the Unix epoch, or `Infinity`. */
  readonly expiresAt: number
  /** The entry's version, and the `origin` of its shard. Both are 0 in an import. */
  readonly version: number
  readonly origin: number
}
