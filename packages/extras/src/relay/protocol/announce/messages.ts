import type { Message } from 'hearsay/core'

/** The tags of announcement messages and reconciliation messages. */
export const ANNOUNCE_TAGS = {
  announce: 0,
  request: 1,
  item: 2,
  notFound: 3,
  compare: 4,
  sketch: 5,
  extend: 6,
  settle: 7,
} as const

/** Maximum ids per message (about 1000 bytes). */
export const MAX_IDS = 128

/** Tells a peer which messages the sender has. It corresponds to Bitcoin's `inv`. */
export interface Announce extends Message {
  readonly tag: typeof ANNOUNCE_TAGS.announce
  readonly ids: readonly number[]
}

/** Requests announced messages (Bitcoin's getdata). */
export interface Request extends Message {
  readonly tag: typeof ANNOUNCE_TAGS.request
  readonly ids: readonly number[]
}

/** Carries one broadcast item. The item's id is derived from `body`. */
export interface Item extends Message {
  readonly tag: typeof ANNOUNCE_TAGS.item
  readonly hops: number
  /** A salt followed by the payload. */
  readonly body: Uint8Array
}

/** Lists requested messages that the sender cannot provide. */
export interface NotFound extends Message {
  readonly tag: typeof ANNOUNCE_TAGS.notFound
  readonly ids: readonly number[]
}

/** Starts a reconciliation round (BIP330's reqrecon). */
export interface Compare extends Message {
  readonly tag: typeof ANNOUNCE_TAGS.compare
  /** A random 32-bit round id, which also salts the short ids. */
  readonly round: number
  /** The size of the sender's reconciliation set. */
  readonly size: number
  /** The fraction of items that differed in the previous reconciliation round (BIP330's coefficient q). */
  readonly share: number
}

/** A sketch of the short ids in the sender's reconciliation set (BIP330's sketch). */
export interface Sketch extends Message {
  readonly tag: typeof ANNOUNCE_TAGS.sketch
  readonly round: number
  /** The serialized sketch: a list of PinSketch power sums, four bytes each. */
  readonly sums: Uint8Array
}

/** Requests a larger sketch because decoding failed (BIP330's reqsketchext). */
export interface SketchExtensionRequest extends Message {
  readonly tag: typeof ANNOUNCE_TAGS.extend
  readonly round: number
}

/** Ends a reconciliation round (BIP330's reconcildiff). */
export interface ReconcileDiff extends Message {
  readonly tag: typeof ANNOUNCE_TAGS.settle
  readonly round: number
  /** Whether the set difference could be decoded. If not, each side announces all the ids in its set. */
  readonly isKnown: boolean
  /** The short ids that the sender lacks. */
  readonly missing: readonly number[]
}

/** The messages of set reconciliation. */
export type ReconciliationMessage = Compare | Sketch | SketchExtensionRequest | ReconcileDiff

/** The messages of the announce-request protocol. */
export type AnnounceMessage = Announce | Request | Item | NotFound | ReconciliationMessage
