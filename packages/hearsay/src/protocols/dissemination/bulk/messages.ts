import type { Message } from '../../../core/message.ts'
import type { BULK_TAGS } from '../../../core/tags.ts'

/** What messages of a transfer begin with: the hash of the manifest. */
interface OfPayload extends Message {
  readonly id: Uint8Array
}

/** Asks for the manifest. */
export interface Ask extends OfPayload {
  readonly tag: typeof BULK_TAGS.ask
}

/** The manifest in bytes; its hash says of what. */
export interface ManifestMessage extends Message {
  readonly tag: typeof BULK_TAGS.manifest
  readonly bytes: Uint8Array
}

/** Which parts a node has: a bit each, the lowest first. */
export interface Have extends OfPayload {
  readonly tag: typeof BULK_TAGS.have
  /** The part of the first bit, a multiple of 8. */
  readonly first: number
  readonly bits: Uint8Array
  /** Whether the sender turns to the other anew: it forgets what it had heard, and says what it has. */
  readonly isQuestion: boolean
}

/** Parts that a node has got since. */
export interface Got extends OfPayload {
  readonly tag: typeof BULK_TAGS.got
  readonly parts: readonly number[]
}

/** Asks for parts. */
export interface Want extends OfPayload {
  readonly tag: typeof BULK_TAGS.want
  readonly parts: readonly number[]
}

/** A part itself. */
export interface Part extends OfPayload {
  readonly tag: typeof BULK_TAGS.part
  readonly part: number
  /** For who sends it only valid during the call: there are so many of them that a runtime keeps none. */
  readonly bytes: Uint8Array
}

/** The sender takes no part in the payload, or needs the other for it no more. */
export interface Bye extends OfPayload {
  readonly tag: typeof BULK_TAGS.bye
}

/** Everything that nodes say to one another of large payloads. */
export type BulkMessage = Ask | ManifestMessage | Have | Got | Want | Part | Bye
