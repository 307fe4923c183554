import type { Message } from '../../../core/message.ts'
import type { StoreMessage } from '../store/messages.ts'
import type { MessageFragment, FragmentRequest } from '../values/messages.ts'

/** The tags of the store multiplexer messages. They follow the replica's tags, in the same protocol. */
export const STORES_TAGS = {
  closed: 6,
  part: 7,
  more: 8,
} as const

/** The header that identifies the sending store. */
export interface StoreHeader {
  /** A 48-bit hash of the store's name. */
  readonly store: number
  /** Whether the sending replica has not yet caught up with its peers. */
  readonly isCatchingUp: boolean
}

/** A store message with its header. */
export type Addressed = StoreMessage & StoreHeader

/** The sender does not have this store open. */
export interface StoreClosed extends Message {
  readonly tag: typeof STORES_TAGS.closed
  readonly store: number
}

/** Any message of the store multiplexer. Oversized messages are sent as fragments. */
export type StoreMultiplexerMessage =
  | Addressed
  | StoreClosed
  | MessageFragment<typeof STORES_TAGS.part>
  | FragmentRequest<typeof STORES_TAGS.more>
