import type { Message } from 'hearsay/core'

/** The tags of the Dandelion stem messages. They do not overlap with the announce and batch tags. */
export const STEM_TAGS = {
  stem: 15,
} as const

/**
 * A message that is being forwarded along a single random path (the stem). The message carries no origin or hop count.
 */
export interface Stem extends Message {
  readonly tag: typeof STEM_TAGS.stem
  /** A salt followed by the payload. */
  readonly body: Uint8Array
}
