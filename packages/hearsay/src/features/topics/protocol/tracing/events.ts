import type { PeerId } from '../../../../core/env.ts'
import type { LayerEvent } from '../../../../core/event.ts'

/** How a publication arrived at one node, as estimated by the tracing node. */
export interface TracedArrival {
  readonly peer: PeerId
  /** How long before this event it arrived, in milliseconds. */
  readonly agoMs: number
  /** The error bound of `agoMs` in either direction: half the request's round-trip time, in milliseconds. */
  readonly errorMs: number
  /** The node it was received from, or the peer itself if it is the publisher. */
  readonly from: PeerId
  /** The hop count, or `undefined` if the publication was recovered by repair. */
  readonly hops: number | undefined
  readonly duplicates: number
}

/** Emitted when a trace completes or times out. */
export interface TracedEvent extends LayerEvent {
  readonly type: 'traced'
  /** The id returned by `Tracer.trace`. */
  readonly traceId: number
  readonly arrivals: readonly TracedArrival[]
  /** Nodes that have no record of the publication. */
  readonly noRecord: readonly PeerId[]
  /** Nodes that did not respond in time. */
  readonly silent: readonly PeerId[]
}
