import type { Message } from '../../../core/message.ts'
import type { STORE_TAGS } from '../../../core/tags.ts'

/** Records that are new where they come from. */
export interface News extends Message {
  readonly tag: typeof STORE_TAGS.news
  /** Random, if the sender wants to hear when they are durable; else 0. */
  readonly turn: number
  /** Whether their writer tells everybody itself: then nobody passes them on. */
  readonly isMailed: boolean
  readonly records: readonly Uint8Array[]
}

/** What came as news is durable here. */
export interface Kept extends Message {
  readonly tag: typeof STORE_TAGS.kept
  /** Names the news. */
  readonly turn: number
}

/** Part of a reconciliation. What is asked again is the same message. */
interface Turn extends Message {
  /** 32 random bits that name the request; the answer repeats them. */
  readonly turn: number
}

/** What both sides of a reconciliation say. */
interface Comparison extends Turn {
  /** Until when the sender has heard of all that others had, ms since 1970; 0 if never. */
  readonly heardUntilMs: number
  /** Of a `Reconciler`, or of who answers it. */
  readonly body: Uint8Array
}

/** Asks in what two copies differ. */
export interface Ask extends Comparison {
  readonly tag: typeof STORE_TAGS.ask
  /** Names the secret by which it compares: see `answerers.ts`. */
  readonly secret: number
}

/** Answers that. */
export interface Answer extends Comparison {
  readonly tag: typeof STORE_TAGS.answer
}

/** Asks for records. */
export interface Want extends Turn {
  readonly tag: typeof STORE_TAGS.want
  /** Of 32 bytes each. */
  readonly ids: readonly Uint8Array[]
}

/** Some of the records that were wanted. */
export interface Portion extends Turn {
  readonly tag: typeof STORE_TAGS.portion
  readonly records: readonly Uint8Array[]
  /** Which portion of this request it is, from 0 on: large ones may be overtaken. */
  readonly number: number
  /** Whether there are no more for this request. */
  readonly isLast: boolean
}

/** Everything that a store sends. */
export type StoreMessage = News | Kept | Ask | Answer | Want | Portion
