import type { LayerEvent } from './event.ts'
import type { Message } from './message.ts'
import type { PeerId } from './peer-id.ts'

export type { PeerId }

/** A timer handle, which is never 0. Clearing a timer that has already fired or been cleared has no effect. */
export type TimerId = number

/**
 * How a message is sent.
 *
 * - `'datagram'`: in one UDP packet, which may be lost.
 * - `'stream'`: over a TCP stream opened for this exchange. The message arrives complete, or the failure is reported.
 * - `'connection'`: as a packet over a persistent TCP connection, for when UDP is blocked or the packet is too large.
 *   Only hearsay nodes support connections. Sending to any other peer is reported as a failure.
 *
 * Only memberlist's own messages open streams. If a {@link Protocol} asks for `'stream'`, a node on a real network uses
 * the persistent connection instead.
 */
export type Channel = 'datagram' | 'stream' | 'connection'

/**
 * A layer's only access to the outside world: time, randomness, the network and events.
 *
 * Contract for implementers:
 * - Methods only enqueue work. A layer's handler runs to completion before anything else happens on that node.
 * - A message is shared by reference among all its recipients and must not be modified after it is sent.
 * - `now` is monotonic. It excludes time during which the node could not run (a blocked event loop, a paused simulated
 *   node). The excluded time is reported as a {@link LagEvent}, so that peers are not blamed when this node fails to
 *   read their responses.
 * - An {@link UndeliverableEvent} is emitted if a stream delivery fails or the peer does not support connections. A
 *   lost datagram is not reported.
 */
export interface Env<M extends Message = Message, E extends LayerEvent = LayerEvent> {
  /** This node's own peer id. */
  readonly self: PeerId
  /**
   * The number of bytes available for messages in one datagram. The overhead of encryption and the label is already
   * subtracted.
   */
  readonly packetBudget: number
  /**
   * True while the node is overloaded with traffic. Layers should then reduce their optional traffic. Failure detectors
   * ignore this flag.
   */
  readonly isOverloaded?: boolean
  /** Returns the monotonic time (real or virtual) in fractional milliseconds. */
  now(): number
  /** Returns the next uint32 from this node's random stream. */
  random(): number
  /** Returns the message's uncompressed size on the wire in bytes, including its type byte. */
  sizeOf(message: M): number
  /**
   * Sends a message to a peer.
   *
   * Replies go back the way the request came:
   * - If the peer is waiting for a response on a stream, a `'stream'` message is sent as that response.
   * - While this node handles a packet from a connection, datagrams to the packet's sender use that connection.
   */
  send(to: PeerId, message: M, channel: Channel): void
  /** Calls `onTimer(kind, key)` after `delayMs` (at least 0). `kind` is a layer-defined number from 0 to 255. */
  setTimer(delayMs: number, kind: number, key: number): TimerId
  clearTimer(timer: TimerId): void
  /**
   * Emits an event. The event goes first to the layers that listen to this layer, and then to the plugin that mounted
   * this layer.
   */
  emit(event: E): void
}
