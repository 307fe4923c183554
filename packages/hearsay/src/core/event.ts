import type { Message } from './message.ts'
import type { PeerId } from './peer-id.ts'

/**
 * An infrequent notification, such as a member joining or a message being delivered. Hot-path traffic uses messages and
 * ports instead.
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

/** Emitted by the runtime when a message could not be delivered over a stream or connection, or got no response. */
export interface UndeliverableEvent extends LayerEvent {
  readonly type: 'undeliverable'
  readonly to: PeerId
  readonly message: Message
  readonly reason: string
  /** Whether the connection was refused, meaning that the host is reachable but the process is not running. */
  readonly refused: boolean
  /** Whether the peer is reachable but does not support persistent connections, so another channel must be used. */
  readonly connectionsUnsupported?: boolean
}

/**
 * Emitted by the runtime when a peer opens or closes a connection to this node. A peer that opens a connection expects
 * to receive packets over it.
 */
export interface ConnectionEvent extends LayerEvent {
  readonly type: 'connection'
  readonly peer: PeerId
  readonly isOpen: boolean
}

/** The events that the runtime delivers to every layer. */
export type RuntimeEvent = LagEvent | ConnectionEvent | UndeliverableEvent
