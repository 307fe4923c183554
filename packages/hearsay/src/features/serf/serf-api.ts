import type { Coordinate } from '../../membership/coordinates/coordinate.ts'
import type { QueryOptions } from './query-api.ts'
import type { ReceivedQuery } from './received-query.ts'
import type { RunningQuery } from './running-query.ts'

/** The Serf features of a node: user events, queries, member removal and network coordinates. */
export interface SerfApi {
  /**
   * Gossips a Serf user event to every member, including this node. Members receive it through their `event` listeners.
   *
   * Each member delivers the event at most once. With the `snapshot` option, this guarantee also holds across restarts.
   * A member silently misses the event if it stays unreachable while the event clock advances by more than 512
   * (`serf.eventBuffer`). Use `topic()` for ordering, gap detection or larger payloads.
   *
   * If the node is not ready yet, it still delivers the event locally at once. The other members receive the event
   * after the join, with a later Lamport time. `leave()` waits until the node's events have been gossiped.
   *
   * @param payload - A string (sent as UTF-8) or bytes.
   * @throws {HearsayError} `ERR_TOO_LARGE` if the name and payload exceed `serf.userEventLimit` (default: 512
   *   bytes) or do not fit in a packet; `ERR_UNSUPPORTED` outside the `serf` dialect; `ERR_BUSY` if
   *   `serf.eventBuffer` events are waiting for the join; `ERR_CLOSED` if the node is leaving or closed.
   * @example
   * node.sendEvent('deploy', 'v1.4.2')
   */
  sendEvent(name: string, payload?: string | Uint8Array, options?: SendOptions): SendResult
  /**
   * Sends a Serf query to all members, including this node. Filters in `options` can restrict the recipients. Each
   * recipient emits a `query` event.
   *
   * @param payload - A string (sent as UTF-8) or bytes.
   * @returns An async iterator of acks and responses. Its `summary` promise resolves when the query ends.
   * @throws {HearsayError} `ERR_BAD_OPTION` for an invalid option or tag expression; `ERR_TOO_LARGE` if the encoded
   *   query exceeds 1024 bytes; `ERR_UNSUPPORTED` outside the `serf` dialect; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * for await (const { type, from, payload } of node.query('load')) {
   *   if (type === 'response') console.log(from, Buffer.from(payload).toString())
   * }
   */
  query(name: string, payload?: string | Uint8Array, options?: QueryOptions): RunningQuery
  /**
   * Changes a failed member's status to `left` throughout the cluster, so that other members stop trying to reconnect
   * to it. This is Serf's `force-leave`. Resolves once the change has been gossiped.
   *
   * @throws {HearsayError} `ERR_NO_SUCH_MEMBER` for an unknown member without `force` or `prune`;
   *   `ERR_REFUSED` for a live member without `force`; `ERR_BAD_OPTION` for this node's own name;
   *   `ERR_TIMEOUT` if this node is still looking for its cluster, and `ready()` times out;
   *   `ERR_UNSUPPORTED` outside the `serf` dialect; `ERR_CLOSED`.
   * @example
   * await node.remove('web-3', { prune: true })
   */
  remove(name: string, options?: RemoveOptions): Promise<void>
  /**
   * Returns a member's Vivaldi network coordinate (Dabek et al., 2004). The distance between two coordinates estimates
   * the round-trip time.
   *
   * @param name - Default: this node.
   * @returns The coordinate, or undefined if this node has not probed the member yet. This node's own coordinate is
   *   undefined until the node has probed at least one member. Always undefined if `serf.coordinates` is disabled.
   * @example
   * console.log(node.coordinate('db-1')?.vec)
   */
  coordinate(name?: string): Coordinate | undefined
  /**
   * Estimates the round-trip time between two members from their network coordinates.
   *
   * @param b - Default: this node.
   * @returns Milliseconds, or undefined if either coordinate is unknown.
   * @example
   * const rttMs = node.rtt('db-1')
   */
  rtt(a: string, b?: string): number | undefined
}

/** The node events of the `serf` plugin. */
export type SerfPluginEvent =
  /** A user event arrived. */
  | { readonly type: 'event'; readonly event: UserEventDelivery }
  /** A query arrived. Call `query.respond()` before its deadline, or ignore it. */
  | { readonly type: 'query'; readonly query: ReceivedQuery }

/** The fields that the `serf` plugin adds to `node.stats()`. */
export interface SerfStats {
  /** How many times this node's network coordinate was reset. */
  readonly coordinateResets: number
}

/** A user event sent with `node.sendEvent()`. Each member receives it at most once. */
export interface UserEventDelivery {
  readonly name: string
  readonly payload: Uint8Array
  /** The event's Lamport time, which orders causally related events. */
  readonly ltime: number
  /** Whether receivers may drop this event in favor of a newer event with the same name. See `coalesce()`. */
  readonly coalesce: boolean
}

/** Options for `node.sendEvent()`. */
export interface SendOptions {
  /**
   * Whether receivers may drop this event in favor of a newer event with the same name. Default: `false`.
   *
   * A member that has missed the event gets it later without this flag, because Serf's format for missed events has no
   * room for it. The event can then arrive after a newer one. If the latest event must win, compare their `ltime`.
   */
  readonly coalesce?: boolean
}

/** The result of `node.sendEvent()`. */
export interface SendResult {
  /** The event's Lamport time. */
  readonly ltime: number
  /** How many other members were live when the event was sent. The number does not confirm delivery. */
  readonly recipients: number
}

/** Options for `node.remove()`. */
export interface RemoveOptions {
  /**
   * Whether to delete the member from every member list. If `false`, the member stays listed as `left` for 24 hours.
   * It also works for a member that this node has forgotten. Default: `false`.
   */
  readonly prune?: boolean
  /**
   * Whether to force the removal. If true, the member is removed even if it appears alive, or if this node has not seen
   * it since startup. A member that really is alive refutes the removal and stays. Default: `false`.
   */
  readonly force?: boolean
}
