import type { LayerEvent } from '../core/event.ts'
import type { MembershipEvent } from '../core/ports.ts'
import { Stack } from '../core/stack.ts'
import { SERF_TAGS, SWIM_TAGS } from '../core/tags.ts'
import { addAccrual } from '../protocols/detection/phi/evidence/add-accrual.ts'
import type { Coordinate } from '../protocols/membership/coordinates/coordinate.ts'
import type { Coordinates } from '../protocols/membership/coordinates/coordinates.ts'
import type { SerfEvent } from '../protocols/membership/serf/events.ts'
import { Serf } from '../protocols/membership/serf/serf.ts'
import { Swim } from '../protocols/membership/swim/swim.ts'
import { parseAddress } from './address.ts'
import { Alertmanager } from './alertmanager/alertmanager.ts'
import { Broadcasts } from './broadcasts.ts'
import type { JoinResult, Logger, Member, NodeStats, NodeWarning, SendResult } from './api.ts'
import { addCoordinates } from './add-coordinates.ts'
import { EventDispatcher } from './event-dispatcher.ts'
import { MemberHistoryLog } from './diagnosis/member-history-log.ts'
import { Diagnosis } from './diagnosis/diagnosis.ts'
import { addBroadcasts } from './add-broadcasts.ts'
import { GracefulLeave } from './graceful-leave.ts'
import { HearsayError } from './errors.ts'
import { assertEventFits } from './event-size.ts'
import type { EventStream, EventStreamOptions } from './event-stream.ts'
import { LayerEventRouter } from './layer-event-router.ts'
import { nodeIdentity } from './identity.ts'
import { NodeKeys } from './keys/node-keys.ts'
import { Joiner, type JoinOptions } from './joiner.ts'
import { MemberViews } from './member-views.ts'
import { type CheckedOptions, DEFAULT_PORT, packTags } from './node-options.ts'
import { Partition } from './partition.ts'
import { copyPayload } from './copy-payload.ts'
import { PinnedPeers } from './pinned-peers.ts'
import { NameConflicts } from './queries/name-conflicts.ts'
import { NodeQueries } from './queries/node-queries.ts'
import type { QueryOptions } from './queries/query-api.ts'
import type { RunningQuery } from './queries/running-query.ts'
import { matchesTags } from './queries/tag-expression.ts'
import { Rejoiner } from './rejoiner.ts'
import { removeMember, type RemoveOptions } from './remove-member.ts'
import type { Runtime, RuntimeListener } from './runtime.ts'
import { nodeStats } from './node-stats.ts'
import { Seeds } from './seeds.ts'
import type { SendOptions } from './send-options.ts'
import { SharingNode } from './sharing-node.ts'
import { Snapshot } from './snapshot/snapshot.ts'

/**
 * A member of a cluster, and the entry point to all of hearsay's features. It is an `EventEmitter` of
 * {@link NodeEvents}.
 *
 * Create one with `createNode()`, or with `virtualNetwork().createNode()` in tests.
 *
 * @example
 * await using node = await createNode({ name: 'web-1', join: '127.0.0.1:7946', bind: '127.0.0.1:0' })
 * node.on('join', (member) => console.log(`${member.name} joined`))
 * await node.ready
 */
export class HearsayNode extends SharingNode implements AsyncDisposable {
  /**
   * Resolves when a seed has responded, another member has joined this node, or the node has closed. Without seeds, it
   * resolves once any members in the snapshot have been tried. Never rejects.
   *
   * @example
   * const node = await createNode({ bind: '127.0.0.1:0', join: '127.0.0.1:7946' })
   * await node.ready
   */
  readonly ready: Promise<void>
  /** This node's quorum status and write permission. Undefined without the `partition` option. */
  readonly partition: Partition | undefined
  /** The cluster's Alertmanager silences and notification log. Undefined unless the dialect is `alertmanager`. */
  readonly alertmanager: Alertmanager | undefined
  /** Lists and rotates the cluster's encryption keys at runtime. */
  readonly keys: NodeKeys
  /** Diagnostics: this node's history of each member, the state of its seeds, and queries for other members' views. */
  readonly diagnosis: Diagnosis
  readonly #options: CheckedOptions
  readonly #runtime: Runtime
  readonly #dispatcher: EventDispatcher
  readonly #swim: Swim
  readonly #serf: Serf
  readonly #stack: Stack
  readonly #views: MemberViews
  readonly #snapshot: Snapshot | undefined
  readonly #seeds: Seeds
  readonly #rejoiner: Rejoiner
  protected readonly broadcasts: Broadcasts | undefined
  readonly #coordinates: Coordinates | undefined
  readonly #queries: NodeQueries
  readonly #conflicts: NameConflicts
  readonly #joiner: Joiner
  readonly #pinned: PinnedPeers
  readonly #router: LayerEventRouter
  readonly #gracefulLeave = new GracefulLeave()
  #tags: Readonly<Record<string, string>>
  #seedsTried: Promise<void> = Promise.resolve()
  #resolveReady: () => void = () => {}
  #removeAbortListener: (() => void) | undefined
  #leaving: Promise<void> | undefined
  #closing: Promise<void> | undefined

  /** @internal Use `createNode()`. */
  constructor(options: CheckedOptions, runtime: Runtime, logger?: Logger) {
    super()
    this.#options = options
    this.#runtime = runtime
    const clock = (): number => runtime.wallClock()
    const history = new MemberHistoryLog(options.name, clock)
    const self = { node: this, runtime, options, history, startedAt: clock() }
    this.#dispatcher = new EventDispatcher(this, clock, logger, history)
    this.#tags = options.tags
    this.#pinned = new PinnedPeers(runtime.book)
    this.#stack = new Stack(runtime.env)
    this.#swim = this.#stack.add(SWIM_TAGS, (env) => new Swim(env, options.swim, nodeIdentity(options)))
    const heartbeats = options.accrual && addAccrual(this.#stack, this.#swim, options.accrual)
    this.#serf = this.#stack.add(SERF_TAGS, (env) => {
      return new Serf(env, this.#swim, options.serf, (filter) => matchesTags(this.#tags, filter))
    })
    this.#coordinates = addCoordinates(this.#stack, this.#swim, options.serf)
    this.broadcasts = addBroadcasts({ node: this, runtime, options }, this.#stack, this.#dispatcher, this.#pinned)
    this.partition =
      options.partition &&
      new Partition(this.#stack, runtime, this.#pinned, options.partition, (event) => this.#dispatcher.dispatch(event))
    if (options.dialect === 'alertmanager') this.alertmanager = new Alertmanager(this.#stack, this.#swim, runtime)
    this.#joiner = new Joiner(runtime, (peer, replay) => this.#serf.join(peer, replay))
    this.#views = new MemberViews(this.#serf, this.#swim, runtime.book)
    this.#queries = new NodeQueries(this.#serf.queries, self)
    this.diagnosis = new Diagnosis({ ...self, queries: this.#queries, pinned: this.#pinned, heartbeats })
    this.#swim.onDetection((event) => this.diagnosis.onDetection(event))
    const warn = (warning: NodeWarning): void => this.#dispatcher.warn(warning)
    const onChange = (): void => this.broadcasts?.stores.rotateSecrets()
    this.keys = new NodeKeys({
      node: this,
      runtime,
      queries: this.#queries,
      keyringManager: options.keyringManager,
      warn,
      onChange,
    })
    this.#conflicts = new NameConflicts(this, runtime, this.#queries, (warning) => this.#yieldName(warning))
    const owner = { name: options.name, serf: this.#serf, runtime, warn }
    this.#snapshot = options.snapshot && new Snapshot(options.snapshot, owner)
    this.#router = this.#createRouter()
    this.ready = new Promise((resolve) => {
      this.#resolveReady = resolve
    })
    const parts = { runtime, membership: this.#swim, joiner: this.#joiner, warn }
    this.#seeds = new Seeds(options.seeds, this.#snapshot?.formerMembers, parts)
    this.#rejoiner = new Rejoiner(this.#seeds, () => this.#resolveReady())
  }

  /** @internal Starts the protocol layers and begins joining the seeds. */
  start(): void {
    const listener: RuntimeListener = {
      channelTo: (peer) => this.#swim.channelTo(peer),
      onEvent: (event: LayerEvent) => this.#router.route(event as MembershipEvent | SerfEvent),
      onWarning: (warning: NodeWarning) => this.#dispatcher.warn(warning),
    }
    this.#runtime.start(this.#stack, listener)
    this.keys.start()
    this.#seeds.announce()
    if (!this.#seeds.isEmpty) this.#seedsTried = this.#rejoiner.start()
    if (this.#options.seeds.length === 0) void this.#seedsTried.then(this.#resolveReady)
  }

  /**
   * @internal Resolves after the first attempt to join the seeds. Members known by then were in the cluster before this
   *   node.
   */
  get seedsTried(): Promise<void> {
    return this.#seedsTried
  }

  /** @internal Closes the node when the signal is aborted. The listener is removed on close. */
  closeOn(signal: AbortSignal | undefined): void {
    const onAbort = (): void => void this.close()
    signal?.addEventListener('abort', onAbort, { once: true })
    this.#removeAbortListener = () => signal?.removeEventListener('abort', onAbort)
  }

  /** This node's name, unique in the cluster. */
  get name(): string {
    return this.#options.name
  }

  /** The address that this node advertises to other members, as `host:port`. */
  get address(): string {
    return this.#runtime.book.describe(this.#runtime.env.self)
  }

  /** This node's SWIM incarnation number, which increases when it refutes a suspicion or changes its tags. */
  get incarnation(): number {
    return this.#swim.incarnation
  }

  /**
   * The Lifeguard local health score. 0 is healthy; a higher score makes this node probe more slowly and wait longer
   * for acks.
   */
  get health(): number {
    return this.#swim.health
  }

  /** Whether the node is closed or closing. */
  get isClosed(): boolean {
    return this.#closing !== undefined
  }

  /**
   * Returns all known members, sorted by name. Includes this node, and failed or departed members that have not been
   * reaped yet.
   *
   * The result is a snapshot. Members are frozen objects that keep their identity until they change.
   *
   * @example
   * const workers = node.members().filter(({ status, tags }) => status === 'alive' && tags['role'] === 'worker')
   */
  members(): readonly Member[] {
    return this.#views.all()
  }

  /**
   * Returns the member with the given name, or undefined if it is unknown.
   *
   * @example
   * if (node.member('db-1')?.status === 'failed') console.log('db-1 is down')
   */
  member(name: string): Member | undefined {
    return this.#views.find(name)
  }

  /**
   * Returns a member's Vivaldi network coordinate (Dabek et al., 2004). The distance between two coordinates estimates
   * the round-trip time.
   *
   * @param name - Default: this node.
   * @returns Undefined until this node has probed the member (for its own coordinate, any member), or if
   *   `serf.coordinates` is disabled.
   * @example
   * console.log(node.coordinate('db-1')?.vec)
   */
  coordinate(name: string = this.name): Coordinate | undefined {
    return this.#coordinates?.of(name)
  }

  /**
   * Estimates the round-trip time between two members from their network coordinates.
   *
   * @param b - Default: this node.
   * @returns Milliseconds, or undefined if either coordinate is unknown.
   * @example
   * const rttMs = node.rtt('db-1')
   */
  rtt(a: string, b: string = this.name): number | undefined {
    return this.#coordinates?.rttMs(a, b)
  }

  /** This node's tags. Change them with {@link setTags}. */
  get tags(): Readonly<Record<string, string>> {
    return this.#tags
  }

  /**
   * Replaces all of this node's tags and gossips the change. Other members emit `update`.
   *
   * @throws {HearsayError} `ERR_TAGS_TOO_LARGE` above 512 encoded bytes; `ERR_BAD_OPTION` if a value is not a string;
   *   `ERR_CLOSED`.
   * @example
   * node.setTags({ ...node.tags, version: '1.4.2' })
   */
  setTags(tags: Readonly<Record<string, string>>): void {
    this.assertOpen()
    const meta = packTags(tags)
    this.#tags = { ...tags }
    this.#runtime.run(() => this.#swim.setMeta(this.#options.dialect === 'serf' ? meta : new Uint8Array(0)))
  }

  /**
   * Gossips a Serf user event to every member, including this node. Members receive it as `event`.
   *
   * Each member delivers the event at most once. A member that stays unreachable for more than 512 Lamport times
   * (`serf.eventBuffer`) misses it without notice. Use {@link topic} for ordering, gap detection or larger payloads.
   *
   * @param payload - A string (sent as UTF-8) or bytes.
   * @throws {HearsayError} `ERR_EVENT_TOO_LARGE` if the name and payload exceed `serf.userEventLimit` (default: 512
   *   bytes) or do not fit in a packet; `ERR_UNSUPPORTED` outside the `serf` dialect; `ERR_CLOSED`.
   * @example
   * node.sendEvent('deploy', 'v1.4.2')
   */
  sendEvent(name: string, payload: string | Uint8Array = new Uint8Array(0), options: SendOptions = {}): SendResult {
    this.#assertSerf('user events')
    const bytes = copyPayload(payload)
    assertEventFits(this.#runtime.env, this.#options.serf.userEventLimit, name, bytes)
    const ltime = this.#runtime.run(() => this.#serf.sendEvent(name, bytes, options.coalesce ?? false))
    return { ltime, recipients: this.#swim.liveCount - 1 }
  }

  /**
   * Sends a Serf query to all members, including this node, or to those that match the filters in `options`. Members
   * receive it as `query`.
   *
   * @param payload - A string (sent as UTF-8) or bytes.
   * @returns An async iterator of acks and responses. Its `summary` promise resolves when the query ends.
   * @throws {HearsayError} `ERR_BAD_OPTION` for an invalid option or tag expression; `ERR_TOO_LARGE` above 1024 encoded
   *   bytes; `ERR_UNSUPPORTED` outside the `serf` dialect; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * for await (const { type, from, payload } of node.query('load')) {
   *   if (type === 'response') console.log(from, Buffer.from(payload).toString())
   * }
   */
  query(name: string, payload: string | Uint8Array = '', options: QueryOptions = {}): RunningQuery {
    this.#assertSerf('queries')
    return this.#queries.send(name, payload, options)
  }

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
  async join(addresses: string | readonly string[], options: JoinOptions = {}): Promise<JoinResult> {
    this.assertOpen()
    const list = typeof addresses === 'string' ? [addresses] : addresses
    return this.#joiner.joinHosts(
      list.map((address) => parseAddress(address, DEFAULT_PORT)),
      options,
    )
  }

  /**
   * Marks a failed member as left throughout the cluster, so that members stop trying to reconnect to it. This is
   * Serf's `force-leave`. Resolves once the change has been gossiped.
   *
   * @throws {HearsayError} `ERR_NO_SUCH_MEMBER`; `ERR_MEMBER_ALIVE` for a live member without `force`; `ERR_BAD_OPTION`
   *   for this node's own name; `ERR_UNSUPPORTED` outside the `serf` dialect; `ERR_CLOSED`.
   * @example
   * await node.remove('web-3', { prune: true })
   */
  async remove(name: string, options: RemoveOptions = {}): Promise<void> {
    this.#assertSerf('member removal')
    return removeMember(this, this.#runtime, this.#serf, name, options)
  }

  /**
   * Returns an async iterator of this node's future events, in order. It ends when the node closes or the signal is
   * aborted.
   *
   * The buffer holds `limit` events (default: 1024). If the consumer falls further behind, the oldest events are
   * dropped and a `gap` event reports how many.
   *
   * @example
   * for await (const event of node.events({ types: ['join', 'fail'] })) {
   *   if (event.type === 'fail') console.log(`${event.member.name} failed`)
   * }
   */
  events(options: EventStreamOptions = {}): EventStream {
    const stream = this.#dispatcher.stream(options)
    if (this.isClosed) stream.end()
    return stream
  }

  /**
   * Leaves the cluster gracefully, then closes the node. Other members emit `leave` instead of `fail`. Waits at most 15
   * seconds for the leave to be gossiped.
   *
   * @example
   * process.once('SIGTERM', () => void node.leave())
   */
  leave(): Promise<void> {
    this.#leaving ??= this.#leave()
    return this.#leaving
  }

  /**
   * Stops the node immediately, without notifying the cluster. Other members will detect a failure; use {@link leave}
   * to avoid that.
   *
   * @example
   * await node.close()
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  /** Calls {@link leave}, so that a node can be declared with `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave()
  }

  /**
   * Returns a snapshot of this node's counters and current state, as plain data.
   *
   * @example
   * const { liveMembers, packetsSent } = node.stats()
   */
  stats(): NodeStats {
    return nodeStats({
      runtime: this.#runtime,
      swim: this.#swim,
      serf: this.#serf,
      coordinates: this.#coordinates,
      broadcasts: this.broadcasts,
      roundTrips: this.#router.roundTrips.stats,
    })
  }

  #createRouter(): LayerEventRouter {
    return new LayerEventRouter({
      runtime: this.#runtime,
      dispatcher: this.#dispatcher,
      views: this.#views,
      pinned: this.#pinned,
      joiner: this.#joiner,
      queries: this.#queries,
      diagnosis: this.diagnosis,
      partition: this.partition,
      broadcasts: this.broadcasts,
      snapshot: this.#snapshot,
      onOwnNameClaimed: () => this.#onOwnNameClaimed(),
      onLeft: () => this.#gracefulLeave.finish(),
    })
  }

  #assertSerf(feature: string): void {
    this.assertOpen()
    if (this.#options.dialect === 'serf') return
    throw new HearsayError(
      'ERR_UNSUPPORTED',
      `cannot use ${feature} in a plain memberlist cluster: use the serf dialect`,
    )
  }

  protected assertOpen(): void {
    if (this.isClosed) throw new HearsayError('ERR_CLOSED', `node ${this.name} is closed`)
  }

  async #leave(): Promise<void> {
    if (this.isClosed) return this.close()
    this.#rejoiner.stop()
    this.#snapshot?.leave()
    await this.#gracefulLeave.start(this.#runtime, () => {
      this.partition?.leave()
      this.broadcasts?.leave()
      this.#serf.leave()
    })
    return this.close()
  }

  async #close(): Promise<void> {
    this.#rejoiner.stop()
    this.#seeds.close()
    this.keys.close()
    this.#removeAbortListener?.()
    await this.#runtime.close()
    this.#joiner.settleAll('the node was closed')
    this.#dispatcher.endStreams()
    this.#queries.close()
    await Promise.all([this.broadcasts?.close(), this.#snapshot?.close()])
    this.#resolveReady()
    this.#gracefulLeave.finish()
  }

  #onOwnNameClaimed(): void {
    if (!this.#seeds.isEmpty) this.#rejoiner.retrySoon()
    if (this.#options.serf.enabled && this.#options.serf.closeOnNameConflict) this.#conflicts.onConflict()
  }

  /** Closes without a graceful leave, which the cluster would attribute to the member that keeps the name. */
  #yieldName(warning: NodeWarning): void {
    this.#dispatcher.warn(warning)
    void this.close()
  }
}
