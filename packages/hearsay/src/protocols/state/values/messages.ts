import type { Message } from '../../../core/message.ts'
import type { VALUES_TAGS } from '../../../core/tags.ts'

/** What the sender has of a value, by the hash of its outline: replicas that know the same have the same. */
export interface ValueDigest extends Message {
  readonly tag: typeof VALUES_TAGS.digest
  readonly name: string
  /** {@link NOT_OPEN} if the sender does not have the value. */
  readonly hash: number
  /** Whether this is the second half of an exchange; there is no third. */
  readonly isBack: boolean
}

/** A part of a letter, which may be all of it. Other layers have tags of their own for it. */
export interface LetterPart<Tag extends number = typeof VALUES_TAGS.part> extends Message {
  readonly tag: Tag
  /** Names the letter: 48 random bits. */
  readonly id: number
  /** Bytes of the whole letter. */
  readonly size: number
  /** Where in the letter this part begins. */
  readonly at: number
  readonly bytes: Uint8Array
}

/** Asks for the part of a letter that begins there. */
export interface MoreOfLetter<Tag extends number = typeof VALUES_TAGS.more> extends Message {
  readonly tag: Tag
  readonly id: number
  readonly at: number
}

/** Everything that nodes say to one another, but for changes, which are broadcast. */
export type ValuesMessage = ValueDigest | LetterPart | MoreOfLetter

/** Instead of a hash: the value is not open here. */
export const NOT_OPEN = 0
