import { FLAG, type Message, type NeighborEvent, type Protocol, record } from 'hearsay/core'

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
   * Whether the receiver is the sender's hub. If so, the receiver adds the sender as a neighbor or renews the sender's
   * lease.
   */
  readonly isHub: boolean
}

/** The response to a liveness check. */
export interface StarResponse extends Message {
  readonly tag: typeof STAR_TAGS.response
}

/** Tells a hub that the sender has switched to another hub. */
export interface Detach extends Message {
  readonly tag: typeof STAR_TAGS.detach
}

/** Any star overlay message. */
export type StarMessage = StarRequest | StarResponse | Detach

/** The wire protocol of `Star`. */
export const STAR_PROTOCOL: Protocol<StarMessage, NeighborEvent> = {
  name: 'star',
  id: 33,
  version: 1,
  tags: STAR_TAGS,
  codecs: {
    [STAR_TAGS.request]: record({ isHub: FLAG }),
    [STAR_TAGS.response]: record({}),
    [STAR_TAGS.detach]: record({}),
  },
  trafficClass: () => 'control',
}
