import type { Message } from 'hearsay/core'

/** The tags of the GossipSub messages. */
export const PUBSUB_TAGS = {
  rpc: 0,
} as const

/** A message id as a string with one character (U+0000 to U+00FF) per byte, so that it can be a map key. */
export type MessageId = string

/** A subscribe (`isOn`) or unsubscribe notification. */
export interface Subscription {
  readonly isOn?: boolean
  readonly topic?: string
}

/** A published message. The {@link MessagePolicy} determines which fields are used. */
export interface PubSubMessage {
  readonly topic?: string
  readonly data?: Uint8Array
  /** The publisher's identity. */
  readonly from?: Uint8Array
  /** The publisher's sequence number: 8 bytes, big-endian. */
  readonly seqno?: Uint8Array
  readonly signature?: Uint8Array
  readonly key?: Uint8Array
  /** The hop count. A hearsay extension. */
  readonly hops?: number
}

/** Returns the size of a message's variable parts plus an estimate of its overhead, in bytes. */
export function sizeOfMessage({ data, signature, key }: PubSubMessage): number {
  return (data?.length ?? 0) + (signature?.length ?? 0) + (key?.length ?? 0) + 100
}

/** Announces messages that the sender has on a topic. */
export interface IHave {
  readonly topic?: string
  readonly ids: readonly MessageId[]
}

/** The ids of an IWANT or IDONTWANT message. */
export interface IdList {
  readonly ids: readonly MessageId[]
}

/** The sender has added the receiver to its mesh for a topic. */
export interface Graft {
  readonly topic?: string
}

/** A peer offered through peer exchange: its identity and signed peer record. */
export interface PeerInfo {
  readonly id?: Uint8Array
  readonly record?: Uint8Array
}

/** The sender has removed the receiver from its mesh for a topic. */
export interface Prune {
  readonly topic?: string
  readonly peers: readonly PeerInfo[]
  /** How long the receiver must wait before grafting again, in seconds. */
  readonly backoffS?: number
}

/**
 * Identifies some of a topic's broadcast trees by their numbers; see {@link LazyLinks}. This is a hearsay extension.
 */
export interface TreeLink {
  readonly topic: string
  readonly trees: readonly number[]
}

/** The control part of an RPC. Omitted lists are empty. */
export interface Control {
  readonly ihave?: readonly IHave[]
  readonly iwant?: readonly IdList[]
  readonly graft?: readonly Graft[]
  readonly prune?: readonly Prune[]
  readonly dontWant?: readonly IdList[]
  /**
   * Asks the receiver to send only message ids, not full messages, on these broadcast trees. The sender can undo this
   * by requesting a message.
   */
  readonly choke?: readonly TreeLink[]
}

/** A GossipSub RPC, mirroring libp2p's protobuf schema. Omitted lists are empty. */
export interface Rpc extends Message {
  readonly tag: typeof PUBSUB_TAGS.rpc
  readonly subscriptions?: readonly Subscription[]
  readonly publish?: readonly PubSubMessage[]
  readonly control?: Control
  /**
   * Asks for the receiver's subscriptions. The sender sets this flag when it has just added the receiver as a peer. The
   * flag is a hearsay extension.
   */
  readonly isHello?: boolean
}
