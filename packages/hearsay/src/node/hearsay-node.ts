import type { Event } from '../core/event.ts'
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
import { Announcer } from './announcer.ts'
import { Chronicle } from './diagnosis/chronicle.ts'
import { Diagnosis } from './diagnosis/diagnosis.ts'
import { addBroadcasts } from './add-broadcasts.ts'
import { Departure } from './departure.ts'
import { HearsayError } from './errors.ts'
import { assertEventFits } from './event-size.ts'
import type { EventStream, EventStreamOptions } from './event-stream.ts'
import { FactHandler } from './fact-handler.ts'
import { identityOf } from './identity.ts'
import { NodeKeys } from './keys/node-keys.ts'
import { Joiner, type JoinOptions } from './joiner.ts'
import { MemberViews } from './member-views.ts'
import { type CheckedOptions, DEFAULT_PORT, packTags } from './node-options.ts'
import { Partition } from './partition.ts'
import { ownBytes } from './own-bytes.ts'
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
 * A member of a cluster. Made by `createNode` on real sockets and by `virtualNetwork().createNode` in virtual time; the
 * class is the same.
 */
export class HearsayNode extends SharingNode implements AsyncDisposable {
  /**
   * Resolves when a seed has answered, or another member has joined this node, or it is closed; without seeds when a
   * snapshot's members were asked. Never rejects.
   */
  readonly ready: Promise<void>
  /** Whether this node is with the majority of its cluster, and may write; undefined without the option `partition`. */
  readonly partition: Partition | undefined
  /** The silences and the notification log of the cluster; undefined without the dialect `alertmanager`. */
  readonly alertmanager: Alertmanager | undefined
  /** The keys by which the cluster is encrypted: to list them, and to change them while it runs. */
  readonly keys: NodeKeys
  /** Why this node believes what it believes, and what others do. */
  readonly diagnosis: Diagnosis
  readonly #options: CheckedOptions
  readonly #runtime: Runtime
  readonly #announcer: Announcer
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
  readonly #facts: FactHandler
  readonly #departure = new Departure()
  #tags: Readonly<Record<string, string>>
  #seedsTried: Promise<void> = Promise.resolve()
  #endReady: () => void = () => {}
  #forgetSignal: (() => void) | undefined
  #leaving: Promise<void> | undefined
  #closing: Promise<void> | undefined

  /** @internal use createNode */
  constructor(options: CheckedOptions, runtime: Runtime, logger?: Logger) {
    super()
    this.#options = options
    this.#runtime = runtime
    const clock = (): number => runtime.wallClock()
    const chronicle = new Chronicle(options.name, clock)
    const self = { node: this, runtime, options, chronicle, startedAt: clock() }
    this.#announcer = new Announcer(this, clock, logger, chronicle)
    this.#tags = options.tags
    this.#pinned = new PinnedPeers(runtime.book)
    this.#stack = new Stack(runtime.env)
    this.#swim = this.#stack.add(SWIM_TAGS, (env) => new Swim(env, options.swim, identityOf(options)))
    const heartbeats = options.accrual && addAccrual(this.#stack, this.#swim, options.accrual)
    this.#serf = this.#stack.add(SERF_TAGS, (env) => {
      return new Serf(env, this.#swim, options.serf, (wanted) => matchesTags(this.#tags, wanted))
    })
    this.#coordinates = addCoordinates(this.#stack, this.#swim, options.serf)
    this.broadcasts = addBroadcasts({ node: this, runtime, options }, this.#stack, this.#announcer, this.#pinned)
    this.partition =
      options.partition &&
      new Partition(this.#stack, runtime, this.#pinned, options.partition, (event) => this.#announcer.tell(event))
    if (options.dialect === 'alertmanager') this.alertmanager = new Alertmanager(this.#stack, this.#swim, runtime)
    this.#joiner = new Joiner(runtime, (peer, replay) => this.#serf.join(peer, replay))
    this.#views = new MemberViews(this.#serf, this.#swim, runtime.book)
    this.#queries = new NodeQueries(this.#serf.queries, self)
    this.diagnosis = new Diagnosis({ ...self, queries: this.#queries, pinned: this.#pinned, heartbeats })
    this.#swim.onDetection((fact) => this.diagnosis.onDetection(fact))
    const warn = (warning: NodeWarning): void => this.#announcer.warn(warning)
    const onChange = (): void => this.broadcasts?.stores.renewSecrets()
    this.keys = new NodeKeys({ node: this, runtime, queries: this.#queries, keeper: options.keeper, warn, onChange })
    this.#conflicts = new NameConflicts(this, runtime, this.#queries, (warning) => this.#yieldName(warning))
    const owner = { name: options.name, serf: this.#serf, runtime, warn }
    this.#snapshot = options.snapshot && new Snapshot(options.snapshot, owner)
    this.#facts = this.#factHandler()
    this.ready = new Promise((resolve) => {
      this.#endReady = resolve
    })
    const parts = { runtime, membership: this.#swim, joiner: this.#joiner, warn }
    this.#seeds = new Seeds(options.seeds, this.#snapshot?.former, parts)
    this.#rejoiner = new Rejoiner(this.#seeds, () => this.#endReady())
  }

  /** @internal begins the node's life */
  start(): void {
    const listener: RuntimeListener = {
      channelTo: (peer) => this.#swim.channelTo(peer),
      onEvent: (event: Event) => this.#facts.onFact(event as MembershipEvent | SerfEvent),
      onWarning: (warning: NodeWarning) => this.#announcer.warn(warning),
    }
    this.#runtime.start(this.#stack, listener)
    this.keys.start()
    this.#seeds.announce()
    if (!this.#seeds.isEmpty) this.#seedsTried = this.#rejoiner.start()
    if (this.#options.seeds.length === 0) void this.#seedsTried.then(this.#endReady)
  }

  /** @internal resolves when the seeds have been tried once: who is known by then was there before this node */
  get seedsTried(): Promise<void> {
    return this.#seedsTried
  }

  /** @internal closes the node when the signal is aborted, which may outlive it */
  closeOn(signal: AbortSignal | undefined): void {
    const onAbort = (): void => void this.close()
    signal?.addEventListener('abort', onAbort, { once: true })
    this.#forgetSignal = () => signal?.removeEventListener('abort', onAbort)
  }

  get name(): string {
    return this.#options.name
  }

  /** Where others reach this node, "host:port". */
  get address(): string {
    return this.#runtime.book.describe(this.#runtime.env.self)
  }

  get incarnation(): number {
    return this.#swim.incarnation
  }

  /** The health score: 0 is well; each step means that this node trusts its own verdicts less. */
  get health(): number {
    return this.#swim.health
  }

  /** Whether the node has been closed, or is being closed. */
  get isClosed(): boolean {
    return this.#closing !== undefined
  }

  /** Every member known, this node included, by name. A snapshot: frozen objects, the same while nothing changes. */
  members(): readonly Member[] {
    return this.#views.all()
  }

  /** One member by its name. */
  member(name: string): Member | undefined {
    return this.#views.find(name)
  }

  /**
   * Where a member is in a space in which distances are round trips; this node if none is named. Undefined while it is not
   * known: a node learns it of those whom it has probed, of itself by the first, and of nobody without `serf.coordinates`.
   */
  coordinate(name: string = this.name): Coordinate | undefined {
    return this.#coordinates?.of(name)
  }

  /** The estimated round trip between two members, or one and this node, ms. Undefined while one's place is not known. */
  rtt(a: string, b: string = this.name): number | undefined {
    return this.#coordinates?.rttMs(a, b)
  }

  /** This node's tags. */
  get tags(): Readonly<Record<string, string>> {
    return this.#tags
  }

  /**
   * Replaces this node's tags and tells the cluster.
   * @throws HearsayError ERR_TAGS_TOO_LARGE, ERR_BAD_OPTION for a value that is no string, ERR_CLOSED
   */
  setTags(tags: Readonly<Record<string, string>>): void {
    this.assertOpen()
    const meta = packTags(tags)
    this.#tags = { ...tags }
    this.#runtime.run(() => this.#swim.setMeta(this.#options.dialect === 'serf' ? meta : new Uint8Array(0)))
  }

  /**
   * Fires a user event to every member, this one included. Each member gets it once; a member that is cut off for
   * longer than the last 512 event times misses it.
   * @throws HearsayError ERR_EVENT_TOO_LARGE above the limit (512 bytes unless set otherwise) or beyond what a packet
   *   takes, ERR_CLOSED, ERR_UNSUPPORTED in the bare memberlist dialect
   */
  sendEvent(name: string, payload: string | Uint8Array = new Uint8Array(0), options: SendOptions = {}): SendResult {
    this.#assertSerf('user events')
    const bytes = ownBytes(payload)
    assertEventFits(this.#runtime.env, this.#options.serf.userEventLimit, name, bytes)
    const ltime = this.#runtime.run(() => this.#serf.sendEvent(name, bytes, options.coalesce ?? false))
    return { ltime, recipients: this.#swim.liveCount - 1 }
  }

  /**
   * Asks every member, this one included, or some: iterate over the result for their answers. How it went is its `summary`.
   * @throws HearsayError ERR_BAD_OPTION, for an expression that cannot be read too, ERR_TOO_LARGE over 1024 bytes encoded,
   *   ERR_UNSUPPORTED in the bare memberlist dialect, ERR_ABORTED, ERR_CLOSED
   */
  query(name: string, payload: string | Uint8Array = '', options: QueryOptions = {}): RunningQuery {
    this.#assertSerf('queries')
    return this.#queries.ask(name, payload, options)
  }

  /**
   * Joins the cluster through the given members. Nobody there is not an error: the result says who answered.
   * @throws HearsayError ERR_BAD_ADDRESS, ERR_ABORTED, ERR_CLOSED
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
   * Takes a failed member for left, for the whole cluster: nobody tries it again. Resolves when the others have been told.
   * @throws HearsayError ERR_NO_SUCH_MEMBER, ERR_MEMBER_ALIVE unless forced, ERR_BAD_OPTION for this node itself,
   *   ERR_UNSUPPORTED in the bare memberlist dialect, ERR_CLOSED
   */
  async remove(name: string, options: RemoveOptions = {}): Promise<void> {
    this.#assertSerf('removal of members')
    return removeMember(this, this.#runtime, this.#serf, name, options)
  }

  /** The node's events as they happen, from now on. Ends with the node or the signal. */
  events(options: EventStreamOptions = {}): EventStream {
    const stream = this.#announcer.stream(options)
    if (this.isClosed) stream.end()
    return stream
  }

  /** Leaves on purpose, so that nobody takes it for a failure, then closes. */
  leave(): Promise<void> {
    this.#leaving ??= this.#leave()
    return this.#leaving
  }

  /** Stops at once, without a word: others will find this node failed. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  /** Leaves and closes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave()
  }

  stats(): NodeStats {
    return nodeStats({
      runtime: this.#runtime,
      swim: this.#swim,
      serf: this.#serf,
      coordinates: this.#coordinates,
      broadcasts: this.broadcasts,
      roundTrips: this.#facts.roundTrips.stats,
    })
  }

  #factHandler(): FactHandler {
    return new FactHandler({
      runtime: this.#runtime,
      announcer: this.#announcer,
      views: this.#views,
      pinned: this.#pinned,
      joiner: this.#joiner,
      queries: this.#queries,
      diagnosis: this.diagnosis,
      partition: this.partition,
      broadcasts: this.broadcasts,
      snapshot: this.#snapshot,
      onOwnNameClaimed: () => this.#onOwnNameClaimed(),
      onLeft: () => this.#departure.end(),
    })
  }

  #assertSerf(what: string): void {
    this.assertOpen()
    if (this.#options.dialect === 'serf') return
    throw new HearsayError('ERR_UNSUPPORTED', `a bare memberlist cluster has no ${what}: use the serf dialect`)
  }

  protected assertOpen(): void {
    if (this.isClosed) throw new HearsayError('ERR_CLOSED', `node ${this.name} is closed`)
  }

  async #leave(): Promise<void> {
    if (this.isClosed) return this.close()
    this.#rejoiner.stop()
    this.#snapshot?.leave()
    await this.#departure.begin(this.#runtime, () => {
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
    this.#forgetSignal?.()
    await this.#runtime.close()
    this.#joiner.settleAll('the node was closed')
    this.#announcer.endStreams()
    this.#queries.close()
    await Promise.all([this.broadcasts?.close(), this.#snapshot?.close()])
    this.#endReady()
    this.#departure.end()
  }

  #onOwnNameClaimed(): void {
    if (!this.#seeds.isEmpty) this.#rejoiner.hurry()
    if (this.#options.serf.speaks && this.#options.serf.yieldsName) this.#conflicts.onConflict()
  }

  /** Without a word: a leave would be taken for that of the member who keeps the name. */
  #yieldName(warning: NodeWarning): void {
    this.#announcer.warn(warning)
    void this.close()
  }
}
