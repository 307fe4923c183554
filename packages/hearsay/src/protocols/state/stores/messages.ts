import type { Message } from '../../../core/message.ts'
import type { STORES_TAGS } from '../../../core/tags.ts'
import type { StoreMessage } from '../store/messages.ts'
import type { LetterPart, MoreOfLetter } from '../values/messages.ts'

/** Whose a message is. */
export interface StoreSender {
  /** Which store: 48 bits that follow from its name. */
  readonly store: number
  /** Whether it has just been opened, and has yet to hear what others have. */
  readonly isBehind: boolean
}

/** What a store says. */
export type Addressed = StoreMessage & StoreSender

/** The sender does not have this store open. */
export interface StoreClosed extends Message {
  readonly tag: typeof STORES_TAGS.closed
  readonly store: number
}

/** Everything that nodes with stores say to one another. What is too large for a packet comes in parts. */
export type StoresMessage =
  | Addressed
  | StoreClosed
  | LetterPart<typeof STORES_TAGS.part>
  | MoreOfLetter<typeof STORES_TAGS.more>

/** Turns messages into bytes and back. */
export interface MessageBytes {
  write(message: Message): Uint8Array
  /** Undefined for what is no message. */
  read(bytes: Uint8Array): Message | undefined
}
