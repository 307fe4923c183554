import { BYTES, FLAG, list, optional, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'

/** The maximum size of an entry's value, in bytes. */
export const MAX_ENTRY_BYTES = 65_536
/** The maximum number of bytes that one member may publish. */
export const MAX_STATE_BYTES: number = 16 * 1024 * 1024
/** The maximum weight that one member may publish. Others list its entries in one step. See `weightOf`. */
export const MAX_WEIGHT = 750_000
/** The most that is listed for one member. The margin lets the checks of existing entries change. */
export const MAX_LISTED: { readonly weight: number; readonly bytes: number } = {
  weight: 800_000,
  bytes: 2 * MAX_STATE_BYTES,
}
/** The target size of a response, in bytes. The last entry can take a response over this size. */
export const CHUNK_BYTES = 131_072
/** The maximum number of owners in one message. */
export const MAX_OWNERS = 4096
/** The number of buckets. Each owner of catalog entries belongs to one bucket, and each bucket has its own checksum. */
export const BUCKETS = 32

/** A key and its value. An entry without a value is a tombstone. */
export interface Entry {
  readonly key: string
  /** Increases whenever the owner writes any of its keys. */
  readonly version: number
  readonly value?: Uint8Array | undefined
}

/** A node's progress in replicating one owner's state. */
export interface Cursor {
  /** The instance id of the member that writes the state. */
  readonly owner: number
  readonly version: number
  /** All deletions up to this version have been applied. Their tombstones may have been discarded. */
  readonly floor: number
  /**
   * The version that the receiver will have after the last chunk of the transfer. Equals `version` if there is only one
   * chunk.
   */
  readonly latest: number
}

/**
 * One owner's entries with versions in `(since, version]`, in order. If `since` is 0, these entries replace the
 * receiver's copy of the owner's state.
 */
export interface Delta extends Cursor {
  readonly since: number
  readonly entries: readonly Entry[]
  /** The owner's signature, in strict mode. An unsigned delta only announces that a version exists. */
  readonly signature?: Uint8Array | undefined
}

/** The tags of the catalog's messages. */
export const CATALOG_TAGS = { push: 0, checksums: 1, pull: 2, response: 3 } as const

/** A message of the catalog protocol. */
export type CatalogMessage =
  | { readonly tag: typeof CATALOG_TAGS.push; readonly deltas: readonly Delta[] }
  | { readonly tag: typeof CATALOG_TAGS.checksums; readonly sums: readonly number[]; readonly isReply: boolean }
  /**
   * A request for updates. A node sets `isFirstSync` if its first sync is overdue and `cursors` covers every state that
   * the node lacks.
   */
  | { readonly tag: typeof CATALOG_TAGS.pull; readonly cursors: readonly Cursor[]; readonly isFirstSync: boolean }
  | {
      readonly tag: typeof CATALOG_TAGS.response
      readonly deltas: readonly Delta[]
      /** The owners whose entries did not fit in this response. */
      readonly remaining: readonly number[]
      /** True if the request had `isFirstSync` set and the responder has finished its own first sync. */
      readonly isFirstSync: boolean
    }

/** The events of the catalog's layer. */
export type CatalogEvent =
  /** This node has received a complete update of a live member's state. */
  | { readonly type: 'state-changed'; readonly member: string }
  /** A delta was applied to a live member's state, which may still be incomplete. */
  | { readonly type: 'entries-received'; readonly member: string; readonly entries: readonly Entry[] }
  /** A delta or a state exceeded a size limit, and is ignored. */
  | { readonly type: 'state-too-large'; readonly member: string | undefined }
  | { readonly type: 'ready' }

const CURSOR = { owner: UINT, version: UINT, floor: UINT, latest: UINT }
const ENTRIES = list(record<Entry>({ key: TEXT, version: UINT, value: optional(BYTES) }), CHUNK_BYTES)
const DELTAS = list(record<Delta>({ ...CURSOR, since: UINT, entries: ENTRIES, signature: optional(BYTES) }), MAX_OWNERS)

/** Replicates each member's own entries to all other members. */
export const CATALOG_PROTOCOL: Protocol<CatalogMessage, CatalogEvent> = {
  name: 'catalog',
  id: 39,
  bypassesQuarantine: true,
  version: 1,
  tags: CATALOG_TAGS,
  codecs: {
    [CATALOG_TAGS.push]: record({ deltas: DELTAS }),
    [CATALOG_TAGS.checksums]: record({ sums: list(UINT, BUCKETS), isReply: FLAG }),
    [CATALOG_TAGS.pull]: record({ cursors: list(record<Cursor>(CURSOR), MAX_OWNERS), isFirstSync: FLAG }),
    [CATALOG_TAGS.response]: record({ deltas: DELTAS, remaining: list(UINT, MAX_OWNERS), isFirstSync: FLAG }),
  },
  maxMessageBytes: 4 * CHUNK_BYTES,
}
