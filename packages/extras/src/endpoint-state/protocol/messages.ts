import type { Message, PeerId } from 'hearsay/core'

/** The tags of the endpoint gossip messages. */
export const ENDPOINT_TAGS = {
  syn: 0,
  ack: 1,
  ack2: 2,
} as const

/** A key-value pair that an endpoint publishes. */
export interface EndpointValue {
  readonly key: string
  readonly value: Uint8Array
  /** The value's version. An endpoint's heartbeats and values share one version counter. */
  readonly version: number
}

/** Summarizes what a node knows about an endpoint. */
export interface EndpointDigest {
  readonly peer: PeerId
  /** Increases each time the endpoint restarts. */
  readonly generation: number
  /** The highest version that the node knows for the endpoint's `generation`. */
  readonly version: number
}

/** One endpoint's updates that a peer does not have yet. */
export interface EndpointDelta {
  readonly peer: PeerId
  readonly generation: number
  /** The version that the receiver must already have. */
  readonly base: number
  /** The version of the last heartbeat, or {@link GONE} if the endpoint has left or was removed. */
  readonly heartbeat: number
  /** All values with a version above `base`. */
  readonly values: readonly EndpointValue[]
}

/** A special heartbeat version, higher than any real one. It means that the endpoint has left or was removed. */
export const GONE = 0x10000000000000

/** Starts an exchange with the sender's digests. */
export interface Syn extends Message {
  readonly tag: typeof ENDPOINT_TAGS.syn
  readonly digests: readonly EndpointDigest[]
  /** Set by a node during startup, to request the cluster state without joining. */
  readonly isShadow: boolean
}

/**
 * The response to a {@link Syn}. It contains the updates that the initiator lacks, and a request for the updates that
 * the responder lacks.
 */
export interface Ack extends Message {
  readonly tag: typeof ENDPOINT_TAGS.ack
  /**
   * Requests updates from the initiator. Each entry names an endpoint, and asks for that endpoint's updates that are
   * newer than the entry's `version`.
   */
  readonly requests: readonly EndpointDigest[]
  readonly deltas: readonly EndpointDelta[]
}

/** The deltas that an {@link Ack} requested. */
export interface Ack2 extends Message {
  readonly tag: typeof ENDPOINT_TAGS.ack2
  readonly deltas: readonly EndpointDelta[]
}

/** The messages that endpoint gossip sends. */
export type EndpointMessage = Syn | Ack | Ack2
