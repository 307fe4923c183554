import type { PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'

/** How a post has come to one node, as this node reckons. */
export interface TracedArrival {
  readonly peer: PeerId
  /** How long before this event, ms. */
  readonly agoMs: number
  /** So much that may be wrong in either direction, ms: half the round trip of the question. */
  readonly errorMs: number
  /** Who brought it; the peer itself if it is the author. */
  readonly from: PeerId
  /** How many links it came over; undefined if it was repaired. */
  readonly hops: number | undefined
  readonly duplicates: number
}

/** Everybody has been asked how a post has come. */
export interface TracedEvent extends Event {
  readonly type: 'traced'
  /** As `Tracer.trace` returned it. */
  readonly inquiry: number
  readonly arrivals: readonly TracedArrival[]
  /** Who does not know the post. */
  readonly unaware: readonly PeerId[]
  /** Who has not answered in time. */
  readonly silent: readonly PeerId[]
}
