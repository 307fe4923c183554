import type { Message } from '../../../core/message.ts'

/** The tags of the aggregation messages. */
export const AGGREGATION_TAGS = {
  push: 0,
  response: 1,
  handover: 2,
} as const

/**
 * A token for counting nodes. Its weight starts at 1. Gossip spreads the weight evenly, so each of n nodes ends up with
 * 1/n. Every node creates tokens. When two tokens meet, only the one with the lower rank is kept.
 */
export interface Token {
  /** A random uint32 chosen by the node that created the token. */
  readonly rank: number
  readonly weight: number
}

/** One histogram bucket. */
export interface Bucket {
  /** The bucket's index. `buckets.ts` defines the range of values in each bucket. */
  readonly index: number
  readonly weight: number
}

/** A part of one quantity's sum and histogram, as sent between nodes. */
export interface QuantityShare {
  readonly name: string
  readonly sum: number
  /** The smallest known value. Until a value is known, `min` is Infinity and `max` is -Infinity. */
  readonly min: number
  readonly max: number
  readonly buckets: readonly Bucket[]
}

/** The partial sums and weights that a message transfers to a peer. */
export interface Share {
  /** The weight of this share. Across the cluster, the sum of all weights equals the number of contributing nodes. */
  readonly weight: number
  readonly tokens: readonly Token[]
  readonly quantities: readonly QuantityShare[]
}

/** Identifies a group of members that aggregate among themselves. */
export interface GroupId {
  /** The attribute that the members share, such as `zone`. */
  readonly by: string
  /** The name of the group, such as a zone's name if `by` is `'zone'`. */
  readonly name: string
}

/** The fields common to all messages. */
interface Transfer extends Message {
  /** The epoch number, starting at 1. */
  readonly epoch: number
  /** The age of the epoch in milliseconds, as measured by the sender. */
  readonly ageMs: number
  /** A random 48-bit exchange id, used to detect duplicates. */
  readonly id: number
  /** The group that the message belongs to. Absent for cluster-wide aggregation. */
  readonly group?: GroupId | undefined
}

/** Transfers half of the sender's mass. */
export interface Push extends Transfer {
  readonly tag: typeof AGGREGATION_TAGS.push
  readonly share: Share
  /**
   * Whether the receiver must respond with half of its own sums and weights. The sender retransmits until it gets that
   * response.
   */
  readonly wantsResponse: boolean
}

/**
 * The response to a push. `share` is undefined if the responder refused the push. A node refuses a push if the node is
 * leaving, or if the push is from an earlier epoch.
 */
export interface PushResponse extends Transfer {
  readonly tag: typeof AGGREGATION_TAGS.response
  readonly share: Share | undefined
}

/**
 * A message that transfers all of a leaving node's sums and weights. The receiver acknowledges it by responding with an
 * empty share.
 */
export interface MassHandover extends Transfer {
  readonly tag: typeof AGGREGATION_TAGS.handover
  readonly share: Share
}

/** Any message of the aggregation protocol. */
export type AggregationMessage = Push | PushResponse | MassHandover
