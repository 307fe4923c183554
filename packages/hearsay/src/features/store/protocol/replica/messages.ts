import type { Message } from '../../../../core/message.ts'
import type { EncodedHistory } from './deletion-history.ts'
import type { KeyRange } from './keys.ts'
import type { Fingerprint } from './range-index.ts'

/** The tags of the store replica messages. */
export const STORE_TAGS = {
  push: 0,
  pushAck: 1,
  summarize: 2,
  summary: 3,
  fetch: 4,
  page: 5,
  pull: 6,
  pulled: 7,
  obsolete: 8,
  unavailable: 9,
} as const

/** The maximum length of each list in a message. */
export const MAX_ITEMS = { ranges: 256, ids: 8192, records: 8192 } as const

/** How the receiver of a push must forward the records after storing them. */
export const FORWARDING = {
  /** No forwarding: the sender has sent the records to all peers in the region. */
  none: 0,
  /** The receiver forwards the new records to a few random peers in its region. */
  gossip: 1,
  /** The receiver is the only recipient in its region, and distributes the records there. */
  region: 2,
} as const

/** A request or a response. A response carries the id of its request. */
interface Exchange extends Message {
  readonly requestId: number
}

/** Pushes records that the sender has just learned of. `requestId` is 0 unless the sender wants an acknowledgment. */
export interface RecordPush extends Exchange {
  readonly tag: typeof STORE_TAGS.push
  /** One of {@link FORWARDING}. */
  readonly forwarding: number
  readonly records: readonly Uint8Array[]
}

/**
 * Acknowledges a push or a {@link PullRequest}. A push is acknowledged once its records are durable. A pull is
 * acknowledged once the comparison is over.
 */
export interface Confirmation extends Exchange {
  readonly tag: typeof STORE_TAGS.pushAck | typeof STORE_TAGS.pulled
  /** Whether the sender now holds all the records, and is not about to leave. */
  readonly isStored: boolean
}

/** Requests the fingerprints of ascending, disjoint ranges. */
export interface SummaryRequest extends Exchange {
  readonly tag: typeof STORE_TAGS.summarize
  readonly ranges: readonly KeyRange[]
  readonly wantsHistory: boolean
}

/** A replica's deletion history, wall-clock time and first-sync state, as sent to a peer. */
export interface PeerHistory extends EncodedHistory {
  readonly wallMs: number
  readonly partialUntilMs: number
}

/** The response to a {@link SummaryRequest}. */
export interface Summary extends Exchange {
  readonly tag: typeof STORE_TAGS.summary
  readonly fingerprints: readonly Fingerprint[]
  /** The sender's deletion history, if the request asked for it. */
  readonly history?: PeerHistory | undefined
}

/** A key range to fetch. It lists the ids of the records that the requester already has. */
export interface FetchRange extends KeyRange {
  readonly ids: readonly number[]
}

/** Requests the missing records in some key ranges. The ranges are sorted and disjoint. */
export interface FetchRequest extends Exchange {
  readonly tag: typeof STORE_TAGS.fetch
  readonly ranges: readonly FetchRange[]
}

/** The response to a {@link FetchRequest}. */
export interface RecordPage extends Exchange {
  readonly tag: typeof STORE_TAGS.page
  readonly records: readonly Uint8Array[]
  /** The ids from the request for which the responder has no record. Only keys before `endKey` are checked. */
  readonly missingIds: readonly number[]
  /** The first key that did not fit in the page. Empty if the page covers all requested ranges. */
  readonly endKey: string
}

/**
 * Asks the receiver to start a comparison with the sender now. The receiver sends a confirmation when it has all of the
 * sender's records.
 */
export interface PullRequest extends Exchange {
  readonly tag: typeof STORE_TAGS.pull
}

/**
 * Warns that some of the receiver's records might have been deleted long ago. The receiver quarantines those records.
 */
export interface ObsoleteNotice extends Message {
  readonly tag: typeof STORE_TAGS.obsolete
  readonly keys: readonly { readonly key: string; readonly id: number }[]
}

/** Refuses a request, because the refusing replica is still indexing its records. */
export interface Unavailable extends Exchange {
  readonly tag: typeof STORE_TAGS.unavailable
}

/** Any message that a store replica sends. */
export type StoreMessage =
  | RecordPush
  | Confirmation
  | SummaryRequest
  | Summary
  | FetchRequest
  | RecordPage
  | PullRequest
  | ObsoleteNotice
  | Unavailable
