import type { PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'

/** An endpoint lives: its heartbeats come. */
export interface EndpointUpEvent extends Event {
  readonly type: 'endpoint-up'
  readonly peer: PeerId
  /** Whether it is another process than before. */
  readonly isRestart: boolean
}

/** An endpoint's heartbeats have stopped. It stays known, and is asked now and then. */
export interface EndpointDownEvent extends Event {
  readonly type: 'endpoint-down'
  readonly peer: PeerId
}

/** An endpoint has left or was removed. */
export interface EndpointRemovedEvent extends Event {
  readonly type: 'endpoint-removed'
  readonly peer: PeerId
}

/** An endpoint, this one included, tells a new value of itself. */
export interface EndpointValueEvent extends Event {
  readonly type: 'endpoint-value'
  readonly peer: PeerId
  readonly key: string
  readonly value: Uint8Array
}

/** This node has learnt what is known, and takes part from now on. */
export interface GossipBegunEvent extends Event {
  readonly type: 'gossip-begun'
  readonly generation: number
}

/** Everything that endpoint gossip tells. */
export type EndpointEvent =
  | EndpointUpEvent
  | EndpointDownEvent
  | EndpointRemovedEvent
  | EndpointValueEvent
  | GossipBegunEvent
