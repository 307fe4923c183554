import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import type { StoreMessage } from './replica/messages.ts'

/** The message tags of the store multiplexer. They must not overlap with the replica's message tags. */
export const STORES_TAGS = {
  hello: 10,
  closed: 11,
} as const

/** The bits of {@link StoreHeader.status}. */
export const REPLICA_STATUS = {
  /** The replica was opened but has not synced with a peer yet, so it may lack records. */
  catchingUp: 1,
  /** The replica is handing its records over, and does not accept handovers from other replicas. */
  leaving: 2,
  /** The replica is on disk. */
  durable: 4,
  /**
   * The replica's storage has failed, so it cannot confirm writes. It still accepts pushes, and new replicas can still
   * sync from it.
   */
  failed: 8,
} as const

/** The maximum number of peers that a {@link StoreHello} lists. */
export const MAX_LISTED_PEERS = 64

/** The header that identifies the sending store. */
export interface StoreHeader {
  /** A 48-bit hash of the store's name. */
  readonly store: number
  /** A sum of {@link REPLICA_STATUS} bits. */
  readonly status: number
}

/** A store message with its header. */
export type Addressed = StoreMessage & StoreHeader

/** Introduces a replica to a peer, or announces a change of its status. */
export interface StoreHello extends Message, StoreHeader {
  readonly tag: typeof STORES_TAGS.hello
  readonly wantsReply: boolean
  /** The settings that should be equal on all replicas, each as `name=value`. */
  readonly settings: readonly string[]
  /** Other replicas known to the sender. Only replies include them. */
  readonly peers: readonly PeerId[]
}

/** The sender does not have this store open. */
export interface StoreClosed extends Message {
  readonly tag: typeof STORES_TAGS.closed
  readonly store: number
}

/** Any message of the store multiplexer. */
export type StoreMultiplexerMessage = Addressed | StoreHello | StoreClosed
