import type { Message } from 'hearsay/core'

/** The tags of the Dandelion stem messages. They are disjoint from the other relay tags. */
export const STEM_TAGS = {
  stem: 15,
} as const

/** A message in its stem phase. It reveals neither its origin nor its hop count. */
export interface Stem extends Message {
  readonly tag: typeof STEM_TAGS.stem
  /** A salt followed by the payload. */
  readonly body: Uint8Array
}
