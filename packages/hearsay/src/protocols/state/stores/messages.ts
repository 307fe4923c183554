import type { Message } from '../../../core/message.ts'
import type { STORES_TAGS } from '../../../core/tags.ts'
import type { StoreMessage } from '../store/messages.ts'
import type { MessageFragment, FragmentRequest } from '../values/messages.ts'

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

/** Encodes and decodes messages for fragmentation. */
export interface StoreMessageCodec {
  write(message: Message): Uint8Array
  /** Returns undefined if the bytes are not a valid message. */
  read(bytes: Uint8Array): Message | undefined
}
