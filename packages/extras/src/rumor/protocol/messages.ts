import type { Message } from 'hearsay/core'

/** The tags of the rumor mongering messages. */
export const RUMOR_TAGS = {
  call: 0,
  response: 1,
  feedback: 2,
  bodies: 3,
} as const

/** The maximum number of rumors per message. A full message takes about 1000 bytes, excluding payloads. */
export const MAX_ENTRIES = 64

/** A rumor in a message, with or without its payload. */
export interface RumorEntry {
  readonly id: number
  /** The hop count, including this hop. */
  readonly hops: number
  /** Cycles since the rumor was first broadcast, as far as the sender knows. */
  readonly age: number
  /** The sender's counter for this rumor under the median-counter stopping rule. It is 0 under other rules. */
  readonly counter: number
  /** The rumor's payload. Omitted if the receiver has to request it. */
  readonly payload?: Uint8Array
}

/**
 * The message that starts a rumor exchange. It carries the sender's rumors (push). If `asks` is true, it also requests
 * the receiver's rumors (pull).
 */
export interface RumorCall extends Message {
  readonly tag: typeof RUMOR_TAGS.call
  readonly rumors: readonly RumorEntry[]
  readonly asks: boolean
}

/** The response to a pull, with the responder's rumors. */
export interface RumorResponse extends Message {
  readonly tag: typeof RUMOR_TAGS.response
  readonly rumors: readonly RumorEntry[]
}

/**
 * The reply to received rumors. It reports which of the rumors were new to the replying node. Each id appears in only
 * one of the lists.
 */
export interface RumorFeedback extends Message {
  readonly tag: typeof RUMOR_TAGS.feedback
  /** The ids of the rumors that were new, except those listed in `requested`. */
  readonly needed: readonly number[]
  /** Ids that were already known. */
  readonly redundant: readonly number[]
  /** The ids of the new rumors whose payloads the sender wants. */
  readonly requested: readonly number[]
}

/** The payloads requested by a feedback message. */
export interface RumorBodies extends Message {
  readonly tag: typeof RUMOR_TAGS.bodies
  readonly rumors: readonly RumorEntry[]
}

/** The messages of the rumor mongering protocol. */
export type RumorMessage = RumorCall | RumorResponse | RumorFeedback | RumorBodies
