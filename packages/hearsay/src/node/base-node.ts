import type { EventEmitter } from 'events'
import type { WaitOptions } from 'hearsay-common/io'
import type { Finding } from '../transport/ports.ts'
import type { BaseNodeEvent, BaseNodeEvents, BaseNodeStats, JoinResult, Member, ProtocolStatus } from './api.ts'
import type { EventStream, EventStreamOptions } from './event-stream.ts'
import type { JoinOptions } from './joiner.ts'
import type { LeaveOptions, LeaveResult } from './leave.ts'

/** The part of a node that does not come from a plugin: its identity, its member list and its lifecycle. */
export interface BaseNode extends StrictEmitter<BaseNodeEvents>, AsyncDisposable {
  /**
   * Resolves when this node is in a cluster.
   *
   * A node becomes ready when it joins a member that is already ready, or when such a member joins it. It is not ready
   * while another live member has its name.
   *
   * A node that has no seeds, or lists itself as a seed, waits 5 seconds for a running cluster to find it, and then
   * starts a new one. Without seeds and with port 0, it does not wait. If another seed is silent, it waits about 30
   * seconds. Other nodes, and those whose key a seed refuses, keep waiting and report `ERR_NO_SEED`. See
   * {@link bootstrap}.
   *
   * Being ready does not imply a quorum; see the `partition` option.
   *
   * @param options - `timeoutMs` defaults to 60,000, and may be `Infinity`. After a timeout, the node keeps trying to
   *   join.
   * @throws {HearsayError} `ERR_TIMEOUT`, with the reason for each seed; `ERR_ABORTED`; `ERR_CLOSED`; `ERR_BAD_OPTION`.
   * @example
   * const node = await createNode({ bind: '127.0.0.1:0', join: '127.0.0.1:7946' })
   * await node.ready()
   */
  ready(options?: WaitOptions): Promise<void>
  /**
   * Starts a cluster without waiting for the seeds. This node and the members that are waiting with it become ready.
   * Call it on one node, when `ERR_NO_SEED` lasts and you know that no cluster is running. If one is running after all,
   * there are two until they meet, and `ready()` resolves without the data of the other.
   *
   * @returns `false` if this node was already in a cluster, in which case nothing changes.
   * @throws {HearsayError} `ERR_CLOSED`.
   * @example
   * if (process.env['BOOTSTRAP'] === 'true') node.bootstrap()
   */
  bootstrap(): boolean
  /**
   * Resolves when this node has joined another node or has tried each seed once. Every member that this node knows at
   * that point joined the cluster before this node did.
   */
  readonly seedsTried: Promise<void>
  /** This node's name, unique in the cluster. */
  readonly name: string
  /** A random id that changes each time a node starts. Other members see it as `member.instance`. */
  readonly instance: string
  /** The address that this node advertises to other members, as `host:port`. */
  readonly address: string
  /** This node's SWIM incarnation number, which increases when it refutes a suspicion or changes its tags. */
  readonly incarnation: number
  /**
   * The Lifeguard local health score. 0 is healthy; a higher score makes this node probe more slowly and wait longer
   * for acks.
   */
  readonly health: number
  /** Whether the node is closed or closing. */
  readonly isClosed: boolean
  /** This node's tags. Change them with {@link setTags}. */
  readonly tags: Readonly<Record<string, string>>
  /**
   * Replaces all of this node's tags and gossips the change. Other members emit `update`. If the tags have not changed,
   * nothing is sent.
   *
   * @throws {HearsayError} `ERR_TOO_LARGE` if the encoded tags exceed 512 bytes; `ERR_BAD_OPTION` if a value is
   *   not a string; `ERR_CLOSED`.
   * @example
   * node.setTags({ ...node.tags, version: '1.4.2' })
   */
  setTags(tags: Readonly<Record<string, string>>): void
  /**
   * Returns all known members, sorted by name. Includes this node, and failed or departed members that have not been
   * reaped yet.
   *
   * The result is a snapshot. Each member is a frozen object, and later calls return the same object until that member
   * changes.
   *
   * @example
   * const workers = node.members().filter(({ status, tags }) => status === 'alive' && tags['role'] === 'worker')
   */
  members(): readonly Member[]
  /**
   * Returns the member with the given name, or undefined if it is unknown.
   *
   * @example
   * if (node.member('db-1')?.status === 'failed') console.log('db-1 is down')
   */
  member(name: string): Member | undefined
  /**
   * Joins a cluster by contacting each address once. To retry in the background, use the `join` option of
   * `createNode()`.
   *
   * @param addresses - `host:port` or `name/host:port`. The port defaults to 7946; a DNS name expands to all its
   *   addresses.
   * @returns The addresses that responded and those that failed. An unreachable address does not reject the promise.
   * @throws {HearsayError} `ERR_BAD_ADDRESS` for a malformed address; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const { joined, failed } = await node.join(['10.0.0.1:7946', '10.0.0.2:7946'])
   * if (joined.length === 0) console.error(failed)
   */
  join(addresses: string | readonly string[], options?: JoinOptions): Promise<JoinResult>
  /**
   * Returns an async iterator of this node's future events, in order. It ends when the node closes or the signal is
   * aborted.
   *
   * The buffer holds `limit` events (default: 1024). If the buffer overflows, the oldest events are dropped and a `gap`
   * event reports how many.
   *
   * @example
   * for await (const event of node.events({ types: ['join', 'fail'] })) {
   *   if (event.type === 'fail') console.log(`${event.member.name} failed`)
   * }
   */
  events(options?: EventStreamOptions<BaseNodeEvent>): EventStream<BaseNodeEvent>
  /**
   * Returns a snapshot of this node's counters and current state, as plain data.
   *
   * @example
   * const { liveMembers, packetsSent } = node.stats()
   */
  stats(): BaseNodeStats
  /**
   * Lists the protocols that this node's plugins have mounted. Each entry shows which members speak the protocol.
   *
   * @example
   * for (const { name, missing } of node.protocols()) if (missing.length > 0) console.log(name, 'is not on', missing)
   */
  protocols(): readonly ProtocolStatus[]
  /**
   * Returns the ongoing problems that this node and its plugins have found, such as a protocol mismatch or messages
   * that keep being dropped. `hearsay doctor` also reports them.
   *
   * @example
   * for (const { message, advice } of node.findings()) console.warn(`${message}: ${advice}`)
   */
  findings(): readonly Finding[]
  /**
   * Hands this node's state over to its peers, leaves the cluster, and closes the node. Other members emit `leave`
   * instead of `fail`. Waits at most `timeoutMs` for peers to confirm the state, and then at most 15 seconds for the
   * leave to be gossiped. Further calls return the result of the first call.
   *
   * @returns The stores, CRDTs, messages and payloads whose handover was not confirmed by any peer. Each is also
   *   reported as an `ERR_UNCONFIRMED` warning, except a sharded map that ran out of time with its keys on disk.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid. The node then keeps running. `ERR_CLOSED` if
   *   the node has stopped after an `ERR_INVARIANT` warning, and so could not hand its state over.
   * @example
   * const { unconfirmed } = await node.leave({ timeoutMs: 20_000 })
   * for (const { message } of unconfirmed) console.error(message)
   */
  leave(options?: LeaveOptions): Promise<LeaveResult>
  /**
   * Stops the node immediately, without notifying the cluster. Other members will report this node as failed. Use
   * {@link leave} to avoid that.
   *
   * @example
   * await node.close()
   */
  close(): Promise<void>
  /** Calls {@link leave}, so that a node can be declared with `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}

/** An `EventEmitter` on which listening to an unknown event is a type error. Node's own types accept any name. */
export interface StrictEmitter<Events extends Record<keyof Events, unknown[]>> extends EventEmitter<Events> {
  /** Adds a listener. */
  on<E extends keyof Events | 'newListener' | 'removeListener'>(
    event: E,
    listener: (...args: E extends keyof Events ? Events[E] : unknown[]) => void,
  ): this
  /** Adds a listener for one call. */
  once<E extends keyof Events | 'newListener' | 'removeListener'>(
    event: E,
    listener: (...args: E extends keyof Events ? Events[E] : unknown[]) => void,
  ): this
}
