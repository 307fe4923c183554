import type { Message } from 'hearsay/core'

/** The tags of the star overlay messages. */
export const STAR_TAGS = {
  request: 0,
  response: 1,
  detach: 2,
} as const

/** A liveness check. */
export interface StarRequest extends Message {
  readonly tag: typeof STAR_TAGS.request
  /**
   * Whether the receiver is the sender's hub. If so, the receiver adds the sender as a neighbor or renews its lease.
   */
  readonly isHub: boolean
}

/** The response to a liveness check. */
export interface StarResponse extends Message {
  readonly tag: typeof STAR_TAGS.response
}

/** Notifies the previous hub that the sender has switched to another. */
export interface Detach extends Message {
  readonly tag: typeof STAR_TAGS.detach
}

/** Any star overlay message. */
export type StarMessage = StarRequest | StarResponse | Detach
