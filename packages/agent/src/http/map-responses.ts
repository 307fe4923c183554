import type { EntryClass } from 'hearsay/unstable/admin'
import type { Versioned } from './responses.ts'
import type { Surveyed } from './ring-routes.ts'

/** `GET maps`. */
export interface MapsResponse extends Surveyed {
  readonly maps: readonly {
    readonly name: string
    readonly keys: number
    /** The approximate memory of the keys and their backups, on all members. */
    readonly bytes: number
    readonly keysWithoutBackup: number
    readonly members: readonly {
      readonly name: string
      readonly keys: number
      /** The number of other members' keys of which it has a copy. */
      readonly backupKeys: number
      readonly bytes: number
    }[]
  }[]
}

/** A key of a sharded map, without its value. */
export interface MapKey {
  readonly key: string
  /** The size of the encoded value. */
  readonly bytes: number
  /** Null if the key does not expire. */
  readonly ttlMs: number | null
}

/** `GET map/keys`. */
export interface MapKeysResponse extends Versioned {
  readonly keys: readonly {
    /** Null for a read-only token, because keys can be session ids. */
    readonly key: string | null
    /** The size of the encoded value. */
    readonly bytes: number
    /** Null if the key does not expire. */
    readonly ttlMs: number | null
  }[]
  /** The number of all keys with the prefix. */
  readonly count: number
  /** The size of all their values. */
  readonly bytes: number
  /** The parameter `after` of the next page. Null on the last page, and with `sort=size`. */
  readonly next: string | null
}

/** One line of the response to `GET map/entries`. The last line is `done` or `error`. */
export type MapEntriesLine =
  | { readonly type: 'keys'; readonly keys: readonly MapKey[] }
  | { readonly type: 'done' }
  | { readonly type: 'error'; readonly code: string; readonly message: string }

/** An entry that `hearsay map import` has marked. */
export interface ImportedMapEntry {
  readonly key: string
  readonly class: EntryClass
  /** Identifies the address and database of the Redis. */
  readonly source: number
  /** The key in Redis. */
  readonly sourceKey: string
  /** When the key expires in Redis, in milliseconds since the Unix epoch. Null if it does not expire. */
  readonly expiresAt: number | null
  /** What the application has done with the entry since its import. */
  readonly state: 'imported' | 'renewed' | 'changed'
}

/** One line of the response to `GET map/imported`. The last line is `done` or `error`. */
export type MapImportedLine =
  | { readonly type: 'entries'; readonly entries: readonly ImportedMapEntry[] }
  | { readonly type: 'done' }
  | { readonly type: 'error'; readonly code: string; readonly message: string }

/** `GET map`. */
export interface MapValueResponse extends Versioned {
  /**
   * The value for people: text, hexadecimal bytes or JSON. A structured value that JSON cannot represent is in
   * JavaScript's notation, up to 64 KiB.
   */
  readonly text: string
  /** The value as JSON text. */
  readonly json: string
  /** False if `json` has lost something, such as the type of a `Date`. */
  readonly isExact: boolean
  /** The codec of the key's owner. A schema counts as `json`. */
  readonly codec: 'structured' | 'json' | 'text' | 'bytes' | 'custom'
  /** The size of the encoded value. */
  readonly bytes: number
  readonly version: number
  /** Null if the key does not expire. */
  readonly ttlMs: number | null
}

/** `PUT map`. */
export interface MapSetResponse extends Versioned {
  /** False if the condition `if` did not hold. */
  readonly written: boolean
}

/** `DELETE map`. */
export interface MapDeleteResponse extends Versioned {
  /** Whether the key existed. */
  readonly deleted: boolean
}
