import type { Message } from '../../../core/message.ts'

/** The tags of the CRDT replication messages. */
export const VALUES_TAGS = {
  digest: 0,
  part: 1,
  more: 2,
} as const

/** Announces the hash of the sender's summary of a value. Equal replicas have equal hashes. */
export interface ValueDigest extends Message {
  readonly tag: typeof VALUES_TAGS.digest
  readonly name: string
  /** {@link NOT_OPEN} if the sender does not have the value open. */
  readonly hash: number
  /** Whether this belongs to the reverse half of an exchange, which triggers no further round. */
  readonly isReply: boolean
}

/** One fragment of a message, or all of a small message. Each layer that uses fragments has its own tags. */
export interface MessageFragment<Tag extends number = typeof VALUES_TAGS.part> extends Message {
  readonly tag: Tag
  /** A random 48-bit message id. */
  readonly id: number
  /** The size of the whole message in bytes. */
  readonly size: number
  /** The offset of this fragment in the message. */
  readonly at: number
  readonly bytes: Uint8Array
}

/** Requests the fragment that starts at offset `at`. */
export interface FragmentRequest<Tag extends number = typeof VALUES_TAGS.more> extends Message {
  readonly tag: Tag
  readonly id: number
  readonly at: number
}

/** Any point-to-point message of the CRDT replicator. Local deltas are broadcast instead. */
export type CrdtReplicatorMessage = ValueDigest | MessageFragment | FragmentRequest

/** The hash that means that the sender does not have the value open. */
export const NOT_OPEN = 0
