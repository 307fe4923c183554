import type { Message } from 'hearsay/core'

/** The tags of the broadcast repair messages. */
export const REPAIR_TAGS = {
  digest: 0,
  request: 1,
  publications: 2,
} as const

/** Summarizes which of one publisher's messages a node has. */
export interface LogState {
  readonly origin: number
  /** All sequence numbers up to this one have arrived or are no longer expected. */
  readonly through: number
  /** The highest sequence number received. */
  readonly highest: number
  /**
   * The sequence number of the oldest message in the retention period. A node that discovers the publisher requests
   * messages from this number on.
   */
  readonly floor: number
}

/** A summary of a node's publications, with one entry per recently active publisher. */
export interface Digest extends Message {
  readonly tag: typeof REPAIR_TAGS.digest
  readonly logs: readonly LogState[]
  /** Whether this digest is a response to a peer's digest. A response is never answered with another digest. */
  readonly isAnswer: boolean
  /** Whether the digest continues in another message. */
  readonly hasMore: boolean
}

/** Requests missing publications. */
export interface Request extends Message {
  readonly tag: typeof REPAIR_TAGS.request
  readonly ranges: readonly RequestedRange[]
}

/** An inclusive range of sequence numbers in one log. */
export interface RequestedRange {
  readonly origin: number
  readonly first: number
  readonly last: number
}

/** The response to a request: encoded publications. */
export interface Retransmission extends Message {
  readonly tag: typeof REPAIR_TAGS.publications
  readonly publications: readonly Uint8Array[]
}

/** The messages of the repair protocol. */
export type RepairMessage = Digest | Request | Retransmission
