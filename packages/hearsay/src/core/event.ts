import type { Message } from './message.ts'
import type { PeerId } from './peer-id.ts'

/**
 * A notification from a layer, for example that a member joined or a message was delivered. For frequent communication,
 * layers use messages and direct calls instead of events.
 */
export interface LayerEvent {
  readonly type: string
}

/** Emitted by the runtime after this node was unable to run (blocked event loop, SIGSTOP, suspended machine). */
export interface LagEvent extends LayerEvent {
  readonly type: 'lag'
  /** The length of the pause in milliseconds. `Env.now` excludes this time. */
  readonly ms: number
}

/** Emitted by the runtime when a message on a stream or connection was not delivered or got no response. */
export interface UndeliverableEvent<M extends Message = Message> extends LayerEvent {
  readonly type: 'undeliverable'
  readonly to: PeerId
  readonly message: M
  readonly reason: string
  /** Whether the connection was refused. A refusal means that the host is reachable but the process is not running. */
  readonly refused: boolean
  /**
   * For a stream: `silent` if the peer has neither answered nor refused it, and `foreign` if the answer has come
   * from another cluster or another kind of program.
   */
  readonly cause?: 'silent' | 'foreign' | undefined
  /** True if the peer is reachable but does not support persistent connections. Use another channel for that peer. */
  readonly connectionsUnsupported?: boolean
  /**
   * Whether the message was rejected locally, before it reached the network. This happens if the queue is full, the
   * message is too large, or the peer is not a member that supports the protocol. Only the sending layer is notified.
   */
  readonly isLocal?: boolean
}

/**
 * Emitted by the runtime when a peer opens or closes a connection to this node. Until UDP is known to work, this node
 * should send its packets to that peer over the open connection.
 */
export interface ConnectionEvent extends LayerEvent {
  readonly type: 'connection'
  readonly peer: PeerId
  readonly isOpen: boolean
}

/** Emitted by the runtime when a connection broke. Messages that were in flight, in either direction, may be lost. */
export interface ConnectionLostEvent extends LayerEvent {
  readonly type: 'connection-lost'
  readonly peer: PeerId
}

/**
 * Tells a layer that a peer seems unreachable. Emitted when some other protocol on this node fails to deliver a message
 * to the peer.
 */
export interface UnreachableEvent extends LayerEvent {
  readonly type: 'unreachable'
  readonly to: PeerId
}

/** The events that the runtime delivers to every layer. */
export type RuntimeEvent<M extends Message = Message> =
  | LagEvent
  | ConnectionEvent
  | ConnectionLostEvent
  | UndeliverableEvent<M>
  | UnreachableEvent
