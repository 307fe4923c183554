import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import type { ENDPOINT_TAGS } from '../../../core/tags.ts'

/** A value that an endpoint tells of itself. */
export interface EndpointValue {
  readonly key: string
  readonly value: Uint8Array
  /** Heartbeats and values of an endpoint share one counter. */
  readonly version: number
}

/** How much of an endpoint somebody has. */
export interface EndpointDigest {
  readonly peer: PeerId
  /** Rises with each start of its process. */
  readonly generation: number
  /** The greatest version that is known of this generation. */
  readonly version: number
}

/** What somebody lacks of an endpoint. */
export interface EndpointDelta {
  readonly peer: PeerId
  readonly generation: number
  /** What the receiver must have already: up to it, it has said, it has everything. */
  readonly base: number
  /** The version of the last heartbeat; {@link GONE} if the endpoint has left or was removed. */
  readonly heartbeat: number
  /** Every value with a version above the base. */
  readonly values: readonly EndpointValue[]
}

/** No heartbeat comes after this one: of one generation, that it is gone is the last word. */
export const GONE = 0x10000000000000

/** Begins an exchange: what the sender has. */
export interface Syn extends Message {
  readonly tag: typeof ENDPOINT_TAGS.syn
  readonly digests: readonly EndpointDigest[]
  /** From one who is about to start, and asks what is known without being known. */
  readonly isShadow: boolean
}

/** What the sender of a {@link Syn} lacks, and what it is asked for. */
export interface Ack extends Message {
  readonly tag: typeof ENDPOINT_TAGS.ack
  /** Where the receiver knows more: with the version from which it is to go on. */
  readonly requests: readonly EndpointDigest[]
  readonly deltas: readonly EndpointDelta[]
}

/** What was asked for. */
export interface Ack2 extends Message {
  readonly tag: typeof ENDPOINT_TAGS.ack2
  readonly deltas: readonly EndpointDelta[]
}

/** Everything that endpoint gossip sends. */
export type EndpointMessage = Syn | Ack | Ack2
