import type { Message } from '../../../core/message.ts'
import type { AGGREGATION_TAGS } from '../../../core/tags.ts'

/** Part of the 1 that one node begins an epoch with, so that nodes can be counted. Of two only the lower rank counts. */
export interface Token {
  /** Drawn by the node that began with it, a uint32. */
  readonly rank: number
  readonly weight: number
}

/** Contributors whose values lie close together. */
export interface Bucket {
  /** Which values: see `buckets.ts`. */
  readonly index: number
  readonly weight: number
}

/** Part of what all contributors to a quantity have put in. */
export interface QuantityShare {
  readonly name: string
  readonly sum: number
  /** Infinity, and −Infinity for the greatest, as long as no value is known. */
  readonly least: number
  readonly greatest: number
  readonly buckets: readonly Bucket[]
}

/** Part of what all nodes have put into an epoch. Who gives it has it no longer. */
export interface Share {
  /** Each node puts in 1. */
  readonly weight: number
  readonly tokens: readonly Token[]
  readonly quantities: readonly QuantityShare[]
}

/** What both messages say. */
interface Transfer extends Message {
  /** Counts restarts, from 1. */
  readonly epoch: number
  /** How long ago the epoch began, as far as the sender knows, ms. */
  readonly ageMs: number
  /** Names the exchange: 48 random bits. A message that comes again says nothing new. */
  readonly id: number
}

/** Gives half of what the sender has. */
export interface Push extends Transfer {
  readonly tag: typeof AGGREGATION_TAGS.push
  readonly share: Share
  /** Whether the sender wants half of what the receiver had in return. It asks again until it gets it. */
  readonly wantsAnswer: boolean
}

/** The other half of an exchange; or nothing, for one who is in an earlier epoch. */
export interface Answer extends Transfer {
  readonly tag: typeof AGGREGATION_TAGS.answer
  readonly share: Share | undefined
}

/** Everything that aggregation sends. */
export type AggregationMessage = Push | Answer
