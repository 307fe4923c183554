import type { Message } from '../../../../core/message.ts'
import type { RELAY_TAGS } from '../../../../core/tags.ts'

/** What the sender has: Bitcoin's inv. */
export interface Announce extends Message {
  readonly tag: typeof RELAY_TAGS.announce
  readonly ids: readonly number[]
}

/** What the sender wants of that: Bitcoin's getdata. */
export interface Request extends Message {
  readonly tag: typeof RELAY_TAGS.request
  readonly ids: readonly number[]
}

/** A message itself. Its number follows from the body. */
export interface Item extends Message {
  readonly tag: typeof RELAY_TAGS.item
  readonly hops: number
  /** A salt, then the payload. */
  readonly body: Uint8Array
}

/** What was wanted and cannot be had. */
export interface NotFound extends Message {
  readonly tag: typeof RELAY_TAGS.notFound
  readonly ids: readonly number[]
}

/** Begins a round of reconciliation: BIP330's reqrecon. */
export interface Compare extends Message {
  readonly tag: typeof RELAY_TAGS.compare
  /** A random number of 32 bits that names the round, and without which short ids cannot be foreseen. */
  readonly round: number
  /** What the sender would announce. */
  readonly size: number
  /** How much of what both would announce differed the last time, as a share of the smaller set. */
  readonly share: number
}

/** Sums of the short ids of what the sender would announce: BIP330's sketch. */
export interface Sketch extends Message {
  readonly tag: typeof RELAY_TAGS.sketch
  readonly round: number
  /** Four bytes each. */
  readonly sums: Uint8Array
}

/** The sums were too few: BIP330's reqsketchext. */
export interface Extend extends Message {
  readonly tag: typeof RELAY_TAGS.extend
  readonly round: number
}

/** Ends a round: BIP330's reconcildiff. */
export interface Settle extends Message {
  readonly tag: typeof RELAY_TAGS.settle
  readonly round: number
  /** Whether the sender knows now what differs; else both announce everything. */
  readonly isKnown: boolean
  /** Short ids of what the sender lacks. */
  readonly wanted: readonly number[]
}

/** What is said to find out who lacks what. */
export type ReconciliationMessage = Compare | Sketch | Extend | Settle

/** Everything that nodes that relay by announcements say to one another. */
export type AnnounceMessage = Announce | Request | Item | NotFound | ReconciliationMessage
