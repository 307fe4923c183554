import type { Member } from '../../node/api.ts'
import type { CodecOption, Decoded } from '../../plugin-api/codec.ts'
import type { Handle, HandleEvents } from '../../plugin-api/handle.ts'
import type { QuorumApi } from '../quorum/index.ts'
import type { RequestContext, RequestOptions } from '../rpc/index.ts'

/** The method that the ring plugin adds to a node. */
export interface RingApi extends QuorumApi {
  /** Joins a ring that uses one format for requests, responses and state: either strings or bytes. */
  ring<C extends 'text' | 'bytes'>(
    name: string,
    options: RingOptions<Decoded<C>, Decoded<C>, Decoded<C>> & { readonly codec: C },
  ): Ring<Decoded<C>, Decoded<C>>
  /**
   * Joins a ring. A ring divides keys among its members. It keeps no copies, so a member that crashes loses the state
   * of its keys. Keep state that must survive a crash in a sharded map or a database.
   *
   * @param name - 1 to 128 bytes of UTF-8. Names that begin with `map:` belong to sharded maps.
   * @throws {HearsayError} `ERR_BUSY` if this node has the ring open with other options, or has closed it and its
   *   aborted work is still running; `ERR_BAD_OPTION`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [ring()] })
   * const counts = new Map<string, number>()
   * const visits = node.ring('visits', {
   *   state: counts,
   *   handle: (key) => counts.set(key, (counts.get(key) ?? 0) + 1).get(key),
   * })
   * console.log(await visits.request('/pricing'))
   */
  ring<Request = unknown, Response = unknown, State = unknown>(
    name: string,
    options?: RingOptions<Request, Response, State>,
  ): Ring<Request, Response>
}

/** Options for `node.ring()`. */
export interface RingOptions<Request = unknown, Response = unknown, State = unknown> {
  /**
   * Handles the requests for the keys that this node owns. The handlers and holds of one key run one at a time, in the
   * order of their arrival.
   */
  readonly handle?:
    | ((key: string, request: Request, context: RequestContext) => Response | Promise<Response>)
    | undefined
  /** The per-key state that moves to a key's new owner: a `Map`, or your own hooks. Default: none. */
  readonly state?: RingState<State> | undefined
  /**
   * Lets the handlers and holds of one key run at the same time. A handler that awaits between reading and writing
   * state then needs its own lock. Default: `false`.
   */
  readonly concurrent?: boolean | undefined
  /**
   * Merges two states of the same key. After a partition or a long pause, two members may each have state for the key.
   * `merge` may be called again with a state that it has already merged. Without `merge`, the state that changed last
   * wins, and the node emits the warning `ERR_HANDOFF_CONFLICT`.
   */
  readonly merge?: ((local: State, received: State, key: string) => State) | undefined
  /**
   * This node's share of the keys relative to other members, from 0 to 1,000,000. A node with weight 0 owns no keys and
   * only sends requests. Default: 1.
   */
  readonly weight?: number | undefined
  /**
   * The tags that this node needs in order to own keys. While `node.tags` lacks any of them, this node can still send
   * requests but owns no keys. Default: none.
   */
  readonly tags?: Readonly<Record<string, string>> | undefined
  /**
   * Makes ownership exclusive: no two members serve a key at the same time, even during a partition. This node serves
   * keys only while it holds a lease from a quorum of the voters. Give every member the same value. Default: `true` for a
   * ring with `state` and without `merge`, and otherwise `false`.
   */
  readonly requireQuorum?: boolean | undefined
  /**
   * Balances load by moving busy keys from members with above-average load to members with less load. Default: `false`.
   */
  readonly balance?: boolean | BalanceOptions | undefined
  /**
   * How long a handoff may stall before the node emits the warning `ERR_HANDOFF_TIMEOUT`, in milliseconds. After the
   * warning, the key's new owner keeps waiting as long as the old owner is alive. The same timeout applies to a `state`
   * hook, and to any running work that delays a key's move. Default: 10000.
   */
  readonly handoffTimeoutMs?: number | undefined
  /**
   * The maximum number of requests that this node queues while it waits for a handoff, and also for any one key.
   * Further requests fail with `ERR_BUSY`. Default: 10000.
   */
  readonly maxWaiting?: number | undefined
  /**
   * The codec for requests, responses and state. Give one codec for all three, or a separate codec for each. Default:
   * `'structured'`.
   */
  readonly codec?:
    | CodecOption<Request | Response | State>
    | {
        readonly request?: CodecOption<Request>
        readonly response?: CodecOption<Response>
        readonly state?: CodecOption<State>
      }
    | undefined
  /** Closes the ring when aborted. */
  readonly signal?: AbortSignal | undefined
}

/**
 * The handoff hooks of a ring. A plain `Map` satisfies this interface.
 *
 * When a key moves, the old owner lets the key's running requests finish, and then calls `get`. Next, the new owner
 * calls `set`, and the old owner calls `delete`. Only then does the new owner serve the key. If a hook fails, these
 * steps are repeated.
 */
export interface RingState<State> {
  /**
   * Returns the keys that have state on this node. It is called after each change that could move keys to another
   * member.
   */
  keys(): Iterable<string>
  /**
   * Returns a key's state to hand over, or `undefined` if there is none to send. The state must be at most 15 MiB when
   * encoded. The new owner also calls `get` before `set`, to detect a conflict.
   */
  get(key: string): State | undefined | Promise<State | undefined>
  /**
   * Installs the state of a key. If the hook returns a promise, the key is not served until the promise settles. If the
   * hook takes longer than `handoffTimeoutMs`, `signal` is aborted. The hook should then give up, so that the state can
   * be sent again.
   */
  set(key: string, state: State, context: { readonly signal: AbortSignal }): unknown
  /** Removes the state of a key that has moved to another member. This method may return a promise. */
  delete(key: string): unknown
}

/** The `balance` option of a ring. Load is measured in requests per second. */
export interface BalanceOptions {
  /** How often members report their load and move keys, in milliseconds. Default: 5000. */
  readonly intervalMs?: number | undefined
  /**
   * The load imbalance that is tolerated, as a fraction of the mean load. A member that exceeds the mean by more than
   * this fraction moves keys to other members. Default: 0.25.
   */
  readonly tolerance?: number | undefined
  /**
   * The load at which a member starts to move keys to other members, in requests per second. A member with less load
   * keeps all of its keys. Default: 10.
   */
  readonly minLoad?: number | undefined
}

/**
 * A ring that this node has joined.
 *
 * `ready()` resolves when this node has heard from every live member and has received its keys. If the ring needs a
 * quorum, it also waits for this node's vote and, if this node owns keys, for every member that might still hold a lease.
 *
 * `close()` calls {@link drain}, and then leaves the ring. During the drain, running handlers can still send requests.
 */
export interface Ring<Request = unknown, Response = unknown> extends Handle<RingEvents> {
  /**
   * Returns the member that owns a key, as far as this node knows. Await {@link ready} before the first call.
   *
   * @throws {HearsayError} `ERR_EMPTY_RING` if no member owns keys.
   */
  owner(key: string): Member
  /**
   * Returns up to `count` members that should hold a key's replicas, starting with the key's owner. The members are
   * spread over zones: no zone repeats until every zone has been used.
   *
   * @throws {HearsayError} `ERR_EMPTY_RING` if no member owns keys.
   */
  owners(key: string, count: number): Member[]
  /**
   * Returns whether this node is allowed to serve a key now. The node must own the key, and the previous owner must
   * have handed it over. No aborted handler or hold of the key may still be running on this node.
   */
  owns(key: string): boolean
  /** Returns the members that own keys, sorted by name. */
  members(): RingMember[]
  /**
   * Runs the `handle` function on the owner of a key, and resolves with its result.
   *
   * If the key is moving or its owner is unreachable, the request waits and is retried until it times out. The handler
   * runs at most once, unless the request is `idempotent`.
   *
   * @param key - At most 1,024 bytes of UTF-8.
   * @param request - At most 15 MiB when encoded. The response has the same limit.
   * @throws {RemoteError} If the handler throws, or its result cannot be encoded. The code is `ERR_NO_QUORUM` if the owner
   *   lost its lease while the handler ran, and `ERR_DEADLOCK` if a handler awaits its own key, directly or through
   *   others. It is `ERR_UNDECODABLE` if the owner cannot decode the key's state. If the new state cannot be encoded, the
   *   request fails with the codec's error, and the previous state is put back.
   * @throws {HearsayError} These codes mean that the handler did not run: `ERR_EMPTY_RING`, `ERR_NO_HANDLER`,
   *   `ERR_BUSY`, `ERR_NOT_PLAIN`, `ERR_TOO_LARGE` and `ERR_BAD_OPTION`. These codes mean that it
   *   may have run: `ERR_MEMBER_LOST`, `ERR_TIMEOUT`, `ERR_ABORTED` and `ERR_CLOSED`.
   */
  request(key: string, request?: Request, options?: RingRequestOptions): Promise<Response>
  /**
   * Deletes a key's state on its owner, even if the owner cannot decode it. Resolves with whether there was one.
   *
   * @throws {HearsayError} As {@link request} does.
   * @example
   * const node = await createNode({ plugins: [ring()] })
   * await node.ring('carts', { state: new Map() }).deleteState('asha')
   */
  deleteState(key: string, options?: RequestOptions): Promise<boolean>
  /**
   * Keeps a key on this node while you work on it outside of `handle`. If this node owns the key, the call waits for
   * any handoff and resolves with a {@link KeyHold}. Release the hold when you have finished. If another member owns
   * the key, the call resolves with `undefined`. Other holds and requests for the key wait until the release, so do
   * not await them in between, unless the ring is `concurrent`.
   *
   * @param key - At most 1,024 bytes of UTF-8.
   * @throws {HearsayError} `ERR_TOO_LARGE`; `ERR_EMPTY_RING`; `ERR_BUSY`; `ERR_TIMEOUT`; `ERR_ABORTED`; `ERR_CLOSED`.
   */
  acquire(key: string, options?: RequestOptions): Promise<KeyHold | undefined>
  /**
   * Moves a key to `member`. The key stays there until it is moved again or the member leaves the ring. Keys are
   * grouped into 131,072 shards, and the key's whole shard moves with it. The promise resolves as soon as the ring's
   * members know of the move. It does not wait for the handoff.
   *
   * @throws {HearsayError} `ERR_NO_SUCH_MEMBER` if the member owns no keys in this ring; `ERR_BUSY` if 1,024 shards
   *   have already been moved to the member; `ERR_UNAVAILABLE`; `ERR_MEMBER_LOST`; `ERR_TIMEOUT`; `ERR_ABORTED`;
   *   `ERR_CLOSED`.
   */
  move(key: string, member: string | { readonly name: string }, options?: RequestOptions): Promise<void>
  /**
   * Changes this node's weight. With weight 0, the node hands over all of its keys, but stays in the ring and can still
   * send requests.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_CLOSED`.
   */
  setWeight(weight: number): void
  /**
   * Permanently hands this node's keys over to other members. The node stays in the ring and can still send requests,
   * so it can finish its other work. `node.leave()` drains all rings.
   *
   * @returns The keys that no member took within `timeoutMs`. Their data remains in `state`. The default timeout is
   *   `handoffTimeoutMs` or 10000, whichever is larger.
   * @throws {HearsayError} `ERR_TIMEOUT` if `state.keys()` kept throwing, so that no key could be handed over.
   */
  drain(options?: RequestOptions): Promise<{ readonly unconfirmed: readonly string[] }>
}

/** The result of `ring.acquire()`. */
export interface KeyHold {
  /**
   * Ends the hold. Call it even if `signal` has aborted, because the key takes no other work on this node until then.
   * The result rejects if the key's new state cannot be encoded. Further calls return the same promise.
   */
  readonly release: () => Promise<void>
  /**
   * This signal aborts when the node loses the key. Your work must then stop, and must not report success. The node
   * loses the key if the ring closes or the `requireQuorum` lease ends. If the key has to move, you must release the
   * hold within `handoffTimeoutMs`, or the node loses the key too. That timeout is halved if the ring has the `state`
   * option.
   */
  readonly signal: AbortSignal
}

/** Options for `ring.request()`. `timeoutMs` covers all attempts. */
export interface RingRequestOptions extends RequestOptions {
  /**
   * Whether it is safe to run the handler twice. If so, the request is retried when the key's owner fails. Default:
   * `false`.
   */
  readonly idempotent?: boolean
}

/** A member that owns keys in a ring. */
export interface RingMember {
  readonly member: Member
  readonly weight: number
  /** The number of shards that were moved to this member by `move()` or by load balancing. */
  readonly movedShards: number
}

/** The events of a ring. */
export interface RingEvents extends HandleEvents {
  /** Some keys have a new owner. Either a key was moved, or a member joined, left, failed or changed its weight. */
  change: [change: RingChange]
  /** This node has received all of its newly assigned keys, and is serving them. */
  ready: []
}

/** The argument of a ring's `change` event. */
export interface RingChange {
  /** The members that own keys now. */
  readonly members: readonly RingMember[]
  /** Returns the name of the member that owned a key before the change, or `undefined` if the ring was empty. */
  previousOwner(key: string): string | undefined
}

/**
 * The statistics of one ring in `node.stats().rings`. Counters start when the ring is opened. The other fields are
 * current values.
 */
export interface RingStats {
  readonly name: string
  /** The number of members that own keys. This node is counted if it owns any. */
  readonly owners: number
  /** This node's current weight. It is 0 if the node owns no keys. */
  readonly weight: number
  /** The number of requests that this node has made. `failed` counts how many of them were rejected. */
  readonly requests: number
  readonly failed: number
  /** The number of requests that this node has served, including calls of `acquire()`. */
  readonly served: number
  /** The number of requests on this node that are waiting for a handoff, or for other work on their key. */
  readonly waiting: number
  /** The number of keys whose state this node has sent to other nodes. */
  readonly keysSent: number
  /** The number of keys whose state this node has received from other nodes. */
  readonly keysReceived: number
  /** The number of keys that this node must still hand over. */
  readonly keysToSend: number
  /** How many times a handoff to this node has stalled for `handoffTimeoutMs`. */
  readonly handoffTimeouts: number
  /** The number of keys with a conflict: this node received a state for the key, but already held a different state. */
  readonly conflicts: number
  /**
   * The option `backups` of a sharded map, whose ring is named `map:NAME`. This and the fields below are 0 in other
   * rings.
   */
  readonly backups: number
  /** The number of keys that this node owns. */
  readonly keys: number
  /** The number of other members' keys of which this node has a copy. */
  readonly backupKeys: number
  /** The number of this node's keys that have fewer backups than they should. */
  readonly keysWithoutBackup: number
  /** The approximate memory of this node's keys and backups, in bytes. */
  readonly bytes: number
  /** The map's budget on this node, in bytes. The maps without `maxBytes` share theirs. */
  readonly budgetBytes: number
  /** The part of that budget which is in use, in all maps that share it. Cached values and unused sessions do not count. */
  readonly budgetUsedBytes: number
  /** The number of sessions or cached values that this node has evicted before any client had read them. */
  readonly evictedUnused: number
  /**
   * The number of entries that this node has evicted after a client had read them. Evicting such a session logs its
   * user out.
   */
  readonly evictedUsed: number
  /** The number of the map's `loss` events. */
  readonly losses: number
}
