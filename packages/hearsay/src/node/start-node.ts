import {
  assertNotAborted,
  badOption,
  checkOptions,
  checkString,
  type DropCode,
  errorMessage,
  HearsayError,
  hideProperties,
  isError,
  isVisitor,
  type NodeWarning,
  parseAddress,
  WAIT_RULES,
} from 'hearsay-common'
import { awaitReady, ContextEmitter, detached, READY_RULES, safely, Waiters, type WaitOptions } from 'hearsay-common/io'
import { Addresses } from '../codec/memberlist/addresses.ts'
import type { Env, PeerId } from '../core/env.ts'
import type { LayerEvent, RuntimeEvent } from '../core/event.ts'
import { InvariantViolation } from '../core/invariant.ts'
import type { Layer } from '../core/layer.ts'
import { machineAt } from '../core/machine.ts'
import type { MembershipEvent, MemberView } from '../core/ports.ts'
import { envelopeTag, isEnvelope, type Protocol } from '../core/protocol.ts'
import type { NodeHost } from '../host/host.ts'
import { SERF_TAGS } from '../membership/serf/messages.ts'
import { Serf } from '../membership/serf/serf.ts'
import { PART_OVERHEAD } from '../membership/swim/gossiper.ts'
import { type Alive, SWIM_TAGS } from '../membership/swim/messages.ts'
import { Swim } from '../membership/swim/swim.ts'
import { BARE_VERSIONS, SERF_VERSIONS } from '../membership/swim/versions.ts'
import { Keyring } from '../transport/keyring.ts'
import type { Directory, DrainOptions, Finding, TransportListener } from '../transport/ports.ts'
import { NodeTransport } from '../transport/transport.ts'
import { TUNNEL_PROTOCOL } from '../transport/tunnel-protocol.ts'
import type { BaseNodeEvent, BaseNodeEvents, BaseNodeStats, JoinResult, Member, ProtocolStatus } from './api.ts'
import type { BaseNode } from './base-node.ts'
import { ClusterName } from './cluster-name.ts'
import { MemberDirectory } from './directory.ts'
import { EventDispatcher } from './event-dispatcher.ts'
import type { EventStream, EventStreamOptions } from './event-stream.ts'
import type { StrictSettings } from './identity.ts'
import { Joiner, type JoinOptions } from './joiner.ts'
import { Layers, type MountedLayer } from './layers.ts'
import { type LeaveOptions, type LeaveResult, lifecycleOf } from './leave.ts'
import { Liveness } from './liveness.ts'
import { Members } from './members.ts'
import { formatInstance, instanceIn, withoutTrailer, writeCluster, writeTrailer } from './metadata.ts'
import { PluginRegistry, type SharedContext } from './plugin-registry.ts'
import type { AnyPlugin, MountedProtocol, MountOptions, ProtocolPeers } from './plugin.ts'
import { DEFAULT_PORT, isSameTags, type NodeSettings, packTags } from './settings.ts'
import { SignedMembership } from './signed-membership.ts'
import { ClusterId, seedsNaming } from './startup/cluster-id.ts'
import { Seeds } from './startup/seeds.ts'
import { bindInstance, Trust } from './trust.ts'
import type { SerfEvent } from '../membership/serf/events.ts'

/** The time limit for gossiping a graceful leave: two broadcasts and their propagation, plus a margin. */
const LEAVE_TIMEOUT_MS = 15_000

/**
 * The minimum length of a long process pause. After a long pause, a node pings all members to check that they still
 * exist.
 */
const MIN_LONG_PAUSE_MS = 60_000

/** The settings and plugins needed to start a node. The host is supplied separately. */
export interface NodePlan {
  readonly settings: NodeSettings
  readonly plugins: readonly AnyPlugin[]
}

/**
 * Assembles a node on a host, and starts it. The node owns the host from then on, even if it fails to start.
 *
 * @throws {HearsayError} `ERR_ABORTED`, or any error from a plugin's `setup` or start hook.
 */
export function startNode(host: NodeHost, plan: NodePlan): Promise<BaseNode> {
  return detached(() => HearsayNode.start(host, plan))
}

/** The kernel: a node's lifecycle and membership. Plugins add everything else. */
class HearsayNode extends ContextEmitter<BaseNodeEvents> implements BaseNode {
  readonly #host: NodeHost
  readonly #settings: NodeSettings
  readonly #instance: number
  readonly #cluster: ClusterName
  readonly #keyring: Keyring | undefined
  readonly #trust: Trust | undefined
  readonly #signed: SignedMembership | undefined
  readonly #protocols = new Map<number, Protocol>([[TUNNEL_PROTOCOL.id, TUNNEL_PROTOCOL]])
  readonly #mounted: MountedLayer<Layer>[] = []
  readonly #transport: NodeTransport
  readonly #layers: Layers
  readonly #swim: MountedLayer<Swim, MembershipEvent>
  readonly #serf: MountedLayer<Serf, SerfEvent>
  readonly #directory: MemberDirectory
  readonly #members: Members
  readonly #events: EventDispatcher
  readonly #joiner: Joiner
  readonly #clusterId: ClusterId
  readonly #seeds: Seeds
  readonly #plugins: PluginRegistry
  readonly #waiters: Waiters
  readonly #onAbort = (): void => void this.close()
  #tags: Readonly<Record<string, string>>
  /** The trailer that this node appends to its metadata. Undefined until the plugins have mounted their protocols. */
  #trailer: Uint8Array | undefined
  #resolveLeft: () => void = () => {}
  #leaving: Promise<LeaveResult> | undefined
  #closing: Promise<void> | undefined
  /** The violated invariant that has stopped the node. */
  #violation: InvariantViolation | undefined

  static async start(host: NodeHost, plan: NodePlan): Promise<HearsayNode> {
    let node: HearsayNode | undefined
    try {
      node = new HearsayNode(host, plan)
      await node.#start()
      return node
    } catch (error) {
      await (node?.close() ?? host.stop().finally(() => host.close()))
      throw error
    }
  }

  private constructor(host: NodeHost, { settings, plugins }: NodePlan) {
    super()
    const { name, label, compress, dialect } = settings
    this.#host = host
    this.#waiters = new Waiters(host)
    const strict = settings.strict && hideProperties({ ...settings.strict }, 'privateKey')
    // A seed's command and a witness's client may have a password.
    this.#settings = hideProperties({ ...settings, strict }, 'keys', 'join', 'witness')
    this.#tags = Object.freeze({ ...settings.tags })
    lifecycleOf(this).logger = settings.logger
    lifecycleOf(this).timers = host
    lifecycleOf(this).isStandalone = () => this.#isStandalone()
    this.#cluster = new ClusterName(plugins)
    const random = host.crypto.randomBytes(6).reduce((id, byte) => id * 256 + byte, 0) || 1
    this.#instance = settings.strict === undefined ? random : bindInstance(name, random)
    this.#trust = settings.strict && this.#createTrust(settings.strict)
    this.#keyring = settings.keys && new Keyring(settings.keys, host)
    this.#events = new EventDispatcher(
      this,
      () => host.wallClock(),
      settings.logger,
      (action) => this.#layers.enqueue([action], { type: 'warning' }),
      (error) => this.#onInternalError(error),
    )
    this.#events.addPluginListener((event) => event.type === 'warning' && lifecycleOf(this).onWarning?.(event.warning))
    this.#transport = new NodeTransport({
      host,
      keyring: this.#keyring,
      signatures: this.#trust,
      label,
      compress,
      protocols: this.#protocols,
      dialect: dialect === 'serf' ? 'serf' : 'memberlist', // Alertmanager messages are decoded above the codec
      maxDatagramBytes: settings.maxDatagramBytes,
      timeoutMs: settings.swim.streamTimeoutMs,
      stallMs: Math.max(settings.swim.streamTimeoutMs, settings.swim.pauseToleranceMs + settings.swim.probeIntervalMs),
      storm: settings.storm,
      directory: this.#transportDirectory(),
      listener: this.#transportListener(),
    })
    const signed = this.#trust && this.#signMembership(this.#trust)
    this.#signed = signed
    this.#layers = new Layers(host, signed ?? this.#transport, (error) => this.#onInternalError(error))
    const identity = {
      node: name,
      versions: dialect === 'serf' ? SERF_VERSIONS : BARE_VERSIONS,
      wallClock: () => host.wallClock(),
      admission: settings.admission
        ? { secureRandom: () => host.crypto.randomBytes(4).reduce((n, byte) => n * 256 + byte, 0) }
        : undefined,
      areRecordsSigned: signed !== undefined,
      isHearsay: (meta: Uint8Array) => instanceIn(meta) !== undefined,
      locate: (peer: PeerId) => {
        const isKnown = peer === host.network.self || this.#directory.nameAt(peer) !== undefined
        return {
          host: machineAt(host.network.book.hostOf(peer)),
          zone: isKnown ? this.#directory.locationAt(peer).zone : undefined,
        }
      },
      metaSize: (meta: Uint8Array) => withoutTrailer(meta).length,
      formerIncarnation: ({ node, meta }: Alive): number | undefined => {
        const former = this.#serf.layer.member(node)
        const instance = former && instanceIn(former.meta)
        return instance !== undefined && instance === instanceIn(meta) ? former?.incarnation : undefined
      },
    }
    this.#swim = this.#layers.add(SWIM_TAGS, (env) => new Swim(env, settings.swim, identity))
    const swim = this.#swim.layer
    const serfOptions = { ...settings.serf, enabled: settings.dialect === 'serf' }
    this.#serf = this.#layers.add(SERF_TAGS, (env) => new Serf(env, swim, serfOptions, instanceIn), {
      listensTo: [this.#swim],
    })
    this.#directory = this.#createDirectory()
    this.#members = new Members(
      { swim: this.#swim, serf: this.#serf },
      host.network.book,
      this.#directory,
      this.#events,
      (member) => this.#transport.relayed.some((other) => other.member === member),
    )
    this.#joiner = new Joiner(host, (peer, replay) => this.#layers.run(() => this.#serf.layer.join(peer, replay)))
    this.#clusterId = new ClusterId({
      instance: this.#instance,
      label,
      keyring: settings.isKeyPrivate === true ? undefined : this.#keyring,
      seeds: () => this.#seeds.sources.slice(0, settings.join.length).map(({ text }) => text),
      isSelf: (seed) => seedsNaming(name, this.address).includes(seed),
      wallClock: () => host.wallClock(),
      joined: () => this.#seeds.ready,
    })
    this.#seeds = new Seeds({
      host,
      settings,
      instance: this.#instance,
      swim: this.#swim,
      serf: this.#serf,
      joiner: this.#joiner,
      clusterId: this.#clusterId,
      run: (action) => void (this.isClosed || this.#layers.run(action)),
      invite: (peer, invitee) => this.#invite(peer, invitee),
      hasOldKeys: () => (this.#keyring?.keys.length ?? 0) > 1,
      isLeaving: () => this.#leaving !== undefined,
      warn: (warning) => this.#events.warn(warning),
    })
    this.#plugins = new PluginRegistry(this.#pluginContext(), plugins)
    if (signed !== undefined)
      this.#swim.on('member-gone', ({ member }) => this.#layers.run(() => signed.onGone(member)))
    this.#swim.on('input-rejected', ({ code }) => this.#transport.countDrop(code))
    swim.onUnexpectedVerdict((peer) => this.#transport.exits.onVerdict(peer))
    swim.askBeforeJoining(() => this.#cluster.current !== undefined)
    for (const type of ['join', 'update', 'leave', 'reap'] as const)
      this.#serf.on(type, ({ member }) => this.#cluster.onMember(member, type === 'leave' || type === 'reap'))
    this.#serf.on('leave-done', () => this.#resolveLeft())
  }

  get name(): string {
    return this.#settings.name
  }

  get instance(): string {
    return formatInstance(this.#instance)
  }

  get address(): string {
    const { book, self } = this.#host.network
    return book.describe(self)
  }

  get incarnation(): number {
    return this.#swim.layer.incarnation
  }

  get health(): number {
    return this.#swim.layer.health
  }

  get isClosed(): boolean {
    return this.#closing !== undefined
  }

  async ready(options: WaitOptions = {}): Promise<void> {
    const describeWait = (): string => {
      const [finding] = this.#seeds.findings()
      return finding ? `${finding.message}; ${finding.advice}` : 'it has not joined a cluster yet'
    }
    await awaitReady(this.#waiters, `node ${this.name}`, { catchUp: () => this.#seeds.ready, describeWait }, options)
  }

  bootstrap(): boolean {
    this.#assertOpen()
    if (!this.#seeds.bootstrap()) return false
    this.#settings.logger?.info({ members: this.#swim.layer.liveCount }, 'starting a cluster without the seeds')
    return true
  }

  get seedsTried(): Promise<void> {
    return this.#seeds.tried
  }

  get tags(): Readonly<Record<string, string>> {
    return this.#tags
  }

  setTags(tags: Readonly<Record<string, string>>): void {
    this.#assertOpen()
    const meta = this.#metadata(tags)
    if (isSameTags(tags, this.#tags)) return
    this.#tags = Object.freeze({ ...tags })
    this.#layers.run(() => this.#swim.layer.setMeta(meta))
  }

  members(): readonly Member[] {
    return this.#members.all()
  }

  member(name: string): Member | undefined {
    return this.#members.find(checkString('a member name', name))
  }

  protocols(): readonly ProtocolStatus[] {
    return this.#directory.status()
  }

  async join(addresses: string | readonly string[], options: JoinOptions = {}): Promise<JoinResult> {
    this.#assertOpen()
    checkOptions(options, { ...READY_RULES, replay: 'boolean' })
    const hosts = [addresses].flat().map((address) => parseAddress(checkString('an address', address), DEFAULT_PORT))
    return this.#joiner.joinHosts(hosts, options)
  }

  events(options: EventStreamOptions<BaseNodeEvent> = {}): EventStream<BaseNodeEvent> {
    const stream = this.#events.stream(options)
    if (this.isClosed) stream.end()
    return stream
  }

  stats(): BaseNodeStats {
    const eventLoopLagMs = this.#host.lagMs
    return { ...this.#plugins.stats(), ...this.#transport.stats(), ...this.#members.stats(), eventLoopLagMs }
  }

  findings(): readonly Finding[] {
    return [this.#seeds, this.#directory, this.#transport, this.#plugins].flatMap((part) => part.findings())
  }

  async leave(options: LeaveOptions = {}): Promise<LeaveResult> {
    checkOptions(options, WAIT_RULES)
    lifecycleOf(this).isStopping = true
    this.#leaving ??= detached(() => this.#leave(options))
    return this.#leaving
  }

  close(): Promise<void> {
    this.#closing ??= detached(() => this.#close())
    return this.#closing
  }

  /** Makes a shutdown wait for asynchronous listeners. */
  protected wrapListener(event: unknown, listener: (...args: unknown[]) => unknown): typeof listener {
    const { work } = lifecycleOf(this)
    const description = `a "${String(event)}" listener of the node`
    return (...args) => work.track(description, listener.apply(this, args))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave()
  }

  async #start(): Promise<void> {
    const { signal } = this.#settings
    const { stack } = this.#layers
    this.#plugins.installAll()
    this.#trailer = writeTrailer(this.#instance, [...this.#protocols.values()], this.#settings.location)
    this.#swim.layer.setMeta(this.#metadata(this.#tags))
    for (const source of this.#seeds.sources) await source.load?.()
    this.#host.network.book.pin(this.#host.network.self)
    this.#host.start({
      onTimer: (kind, key) => this.#layers.handle(() => stack.onTimer(kind, key)),
      onLag: (ms) => this.#onRuntimeEvent({ type: 'lag', ms }),
      onError: (error) => this.#onInternalError(error),
      checkInvariants: () =>
        this.#layers.isIdle && // a handler that reports a pause starts a nested step
        this.#layers.handle(() => {
          stack.checkInvariants()
          this.#transport.checkInvariants()
          this.#seeds.checkInvariants()
        }),
    })
    this.#layers.run(() => {
      this.#transport.start()
      stack.start()
    })
    await this.#plugins.start()
    assertNotAborted(signal) // it may have been aborted in the meantime
    signal?.addEventListener('abort', this.#onAbort, { once: true })
    this.#seeds.start()
  }

  async #leave(options: LeaveOptions): Promise<LeaveResult> {
    const unconfirmed = this.isClosed ? [] : await this.#plugins.leave(options, this.#seeds.lookBeforeLeaving())
    this.#seeds.stop() // only now, because a plugin may need a join that is still in progress
    if (this.#closing === undefined) {
      safely(() => this.#settings.logger?.info({ unconfirmed: unconfirmed.length }, 'handover finished'))
      await new Promise<void>((resolve) => {
        this.#resolveLeft = resolve
        this.#host.schedule(LEAVE_TIMEOUT_MS, resolve)
        this.#layers.run(() => this.#serf.layer.leave())
      })
    }
    await this.close()
    if (this.#violation !== undefined) throw this.#closedError()
    return { unconfirmed }
  }

  async #close(): Promise<void> {
    this.#waiters.close(this.#closedError())
    this.#seeds.stop()
    this.#settings.signal?.removeEventListener('abort', this.#onAbort)
    this.#plugins.closing()
    try {
      this.#transport.close(this.#swim.layer.find(this.name)?.state === 'left')
    } catch (error) {
      void Promise.resolve().then(() => this.#onInternalError(error)) // by then, `close()` has returned
    }
    await this.#host.stop()
    this.#joiner.close()
    await this.#plugins.close()
    this.#events.endStreams()
    this.#members.close()
    this.#host.close()
    this.#seeds.close()
    this.#resolveLeft()
    safely(() => this.emit('close'))
  }

  #isStandalone(): boolean {
    const { host } = parseAddress(this.address)
    const hasWorkers = this.#seeds.sources.length > 0 || this.#settings.dataDir !== undefined
    const isOwn = (member: Member): boolean => member.self || (hasWorkers && member.host === host)
    return this.#settings.join.length === 0 && this.members().every(isOwn)
  }

  #invite(peer: PeerId, name: string | undefined): void {
    for (const key of this.#keyring?.keys ?? [undefined]) {
      this.#transport.setPeerKey(peer, key)
      this.#layers.run(() => this.#swim.layer.invite(peer, name))
    }
    this.#transport.setPeerKey(peer, undefined)
  }

  #assertOpen(): void {
    if (this.isClosed) throw this.#closedError()
  }

  #closedError(): HearsayError {
    const cause = this.#violation
    if (cause === undefined) return new HearsayError('ERR_CLOSED', `node ${this.name} is closed`)
    return new HearsayError('ERR_CLOSED', `node ${this.name} has stopped, because ${cause.message}`, { cause })
  }

  /** @throws {HearsayError} If the tags are invalid. */
  #metadata(tags: Readonly<Record<string, string>>): Uint8Array {
    const packed = packTags(tags)
    const { dialect, name: node, maxDatagramBytes } = this.#settings
    const meta = Uint8Array.of(
      ...(dialect === 'serf' ? packed : []),
      ...writeCluster(this.#cluster.own),
      ...(this.#trailer ?? []),
    )
    const peer = this.#host.network.self
    const alive: Alive = { tag: SWIM_TAGS.alive, incarnation: 0xffffffff, node, peer, meta, versions: SERF_VERSIONS }
    const excess = this.#layers.sizeOf(alive) + PART_OVERHEAD - this.#transport.packetBudget
    if (excess <= 0) return meta
    const { region, zone } = this.#settings.location
    const parts = region === '' && zone === '' ? 'name and tags' : 'name, region, zone and tags'
    const advice = 'shorten the tags, or raise maxDatagramBytes'
    throw new HearsayError(
      'ERR_TOO_LARGE',
      `the ${parts} are ${excess} bytes too large for a datagram of ${maxDatagramBytes}: ${advice}`,
    )
  }

  #createLiveness(): Liveness {
    const { network } = this.#host
    const { exits } = this.#transport
    return new Liveness({
      swim: this.#swim,
      now: () => this.#host.now(),
      run: (action) => void (this.isClosed || this.#layers.run(action)),
      watch: (peer, member) => this.#settings.swim.refusalEvidence && !this.isClosed && exits.watch(peer, member),
      isWatched: (peer) => exits.isConnected(peer),
      isOnThisMachine: (peer) => network.book.isSameHost(network.self, peer),
      addressOf: (peer) => network.book.describe(peer),
      onMemberList: (listener) => void this.#seeds.listListeners.push(listener),
    })
  }

  #onRuntimeEvent(event: RuntimeEvent): void {
    this.#layers.handle(() => {
      this.#layers.stack.onEvent(event)
      const { reconnectTimeoutMs, tombstoneTimeoutMs } = this.#settings.serf
      if (
        event.type === 'lag' &&
        event.ms >= Math.max(MIN_LONG_PAUSE_MS, Math.min(reconnectTimeoutMs, tombstoneTimeoutMs) / 2)
      )
        this.#swim.layer.doubtMembers()
      if (event.type !== 'connection-lost') return
      this.#seeds.onConnectionLost(event.peer)
      for (const mounted of this.#mounted) mounted.report(event)
    })
  }

  /** Handles an internal error, so that a bug triggered by network input does not crash the process. */
  #onInternalError(cause: unknown): void {
    if (cause instanceof InvariantViolation) return this.#onViolation(cause)
    if (cause instanceof HearsayError && cause.code === 'ERR_FILE')
      return this.#events.warn({ code: cause.code, message: cause.message, cause })
    const details = (isError(cause) ? cause.stack : undefined) ?? errorMessage(cause)
    this.#transport.countDrop('ERR_INTERNAL')
    this.#events.warn({ code: 'ERR_INTERNAL', message: `a protocol or plugin threw an exception: ${details}`, cause })
  }

  /** Stops the node as a crash would. It hands nothing over, because its state can no longer be trusted. */
  #onViolation(cause: InvariantViolation): void {
    if (cause.hasStoppedNode || this.#violation !== undefined) return
    cause.hasStoppedNode = true
    this.#violation = cause
    this.#layers.halt()
    lifecycleOf(this).onFailure?.('violated invariant')
    void this.#host.stop() // closes the sockets before the transport can flush its queues
    const message = `node ${this.name} stops because of a bug: restart the process, and report this: ${cause.stack}`
    this.#events.warn({ code: 'ERR_INVARIANT', message, cause })
    this.#layers.enqueue([() => void this.close()], { type: 'close' })
  }

  #createTrust(strict: StrictSettings): Trust {
    const owner = {
      crypto: this.#host.crypto,
      name: this.name,
      instance: this.#instance,
      countDrop: (code: DropCode) => this.#transport.countDrop(code),
      warn: (warning: NodeWarning) => this.#events.warn(warning),
    }
    return new Trust(owner, strict, (name) => this.#signed?.recordSigner(name))
  }

  #signMembership(trust: Trust): SignedMembership {
    const signed = new SignedMembership({
      name: this.name,
      instance: this.#instance,
      host: this.#host,
      trust,
      transport: this.#transport,
      swim: () => this.#swim.layer,
      directory: () => this.#directory,
      formerRecord: (name) => this.#serf.layer.member(name),
      deliver: (from, message) => this.#layers.stack.onMessage(from, message),
      warn: (warning) => this.#events.warn(warning),
    })
    trust.onRevocation((publicKey) => this.#layers.run(() => signed.onRevoked(publicKey)))
    return signed
  }

  #ownRecord(): Alive {
    const { node, peer, meta, incarnation, versions } = this.#swim.layer.find(this.name) as MemberView
    return { tag: SWIM_TAGS.alive, incarnation, node, peer, meta, versions }
  }

  #createDirectory(): MemberDirectory {
    const directory = new MemberDirectory({
      self: this.#host.network.self,
      location: this.#settings.location,
      random: () => this.#host.random(),
      find: (name) => this.#swim.layer.find(name),
      onGone: (peer, hasLeft) => this.#transport.disconnect(peer, hasLeft),
      warn: (warning) => this.#events.warn(warning),
    })
    directory.register(TUNNEL_PROTOCOL, () => {})
    // Serf ignores a pruned member until it proves to be alive. The features must not see it earlier than `members()` does.
    const ignored = new Set<string>()
    this.#swim.forwardTo({
      eventTypes: ['member-joined', 'member-updated', 'member-gone'],
      onEvent: ({ type, member }: LayerEvent & { readonly member: MemberView }) => {
        ignored.delete(member.node)
        if (type === 'member-gone') directory.onGone(member)
        else if (this.#serf.layer.isPruned(member.node) && this.#serf.layer.member(member.node) === undefined)
          ignored.add(member.node)
        else directory.onAlive(member)
      },
    })
    this.#serf.forwardTo({
      eventTypes: ['join'],
      onEvent: ({ member: { node } }: LayerEvent & { readonly member: Pick<MemberView, 'node'> }) => {
        if (ignored.delete(node)) directory.onAlive(this.#swim.layer.find(node) as MemberView)
      },
    })
    return directory
  }

  #transportDirectory(): Directory {
    return {
      instance: this.#instance,
      ownRecord: () => this.#signed?.pack(this.#ownRecord()) ?? this.#ownRecord(),
      instanceIn: ({ meta }) => instanceIn(meta),
      cluster: () => this.#cluster.current,
      clusterIn: (meta) => this.#cluster.of(meta),
      nameAt: (peer) => this.#members.nameAt(peer),
      liveNameAt: (peer) => this.#directory.nameAt(peer),
      instanceAt: (peer) => this.#directory.instanceAt(peer),
      receiverAt: (peer) => this.#directory.receiverAt(peer),
      senderOf: (instance) =>
        this.#directory.knownSender(instance) ?? this.#layers.run(() => this.#findSender(instance)),
      peers: ({ id }) => this.#directory.peersOf(id),
      isExcluded: (peer) => this.#directory.isExcluded(peer),
      speaks: (peer, { id }) => this.#directory.versionOf(peer, id) !== undefined,
    }
  }

  #findSender(instance: number): PeerId | undefined {
    const sender = this.#directory.findSender(instance, this.#signed === undefined)
    if (sender?.isLive === false) this.#swim.layer.reportActive(sender.peer)
    return sender?.isLive === true ? sender.peer : undefined
  }

  #transportListener(): TransportListener {
    return {
      handle: (action) => this.#layers.handle(action),
      onMessage: (from, message, sender) =>
        this.#layers.handle(() => {
          if (this.#signed === undefined || isEnvelope(message)) this.#layers.stack.onMessage(from, message)
          else if (sender !== undefined) this.#signed.receive(from, message, sender)
        }),
      prepare: (from, message) =>
        isEnvelope(message) ? this.#layers.stack.prepare(from, message) : this.#signed?.prepare(message),
      onEvent: (event) => this.#onRuntimeEvent(event),
      onStorm: (storm) => this.#events.dispatch({ type: 'storm', storm }),
      channelTo: (peer) => this.#swim.layer.channelTo(peer),
      ping: (peer, onAck, paddedBytes) => this.#layers.handle(() => this.#swim.layer.ping(peer, onAck, paddedBytes)),
      onDatagramsLost: (peer) => this.#layers.handle(() => this.#swim.layer.syncWith(peer)),
      onWarning: (warning) => this.#events.warn(warning),
    }
  }

  #pluginContext(): SharedContext {
    const { network } = this.#host
    return {
      node: this,
      joined: this.#seeds.ready,
      clusterId: this.#clusterId,
      settings: this.#settings,
      host: this.#host,
      keyring: this.#keyring,
      trust: this.#trust,
      membership: {
        self: network.self,
        swim: this.#swim,
        serf: this.#serf,
        addresses: new Addresses(network.book, () => network.port),
        seeds: this.#seeds.sources,
        ownRecord: () => this.#signed?.share(this.#ownRecord()) ?? this.#ownRecord(),
        nameOf: (peer) => this.#members.nameOf(peer),
        peerOf: (name) => this.#members.peerOf(name),
        addressOf: (peer) => network.book.describe(peer),
        hostOf: (peer) => network.book.hostOf(peer),
        isSameHost: (a, b) => network.book.isSameHost(a, b),
        resolve: (host, port) => network.resolve(host, port),
        setFormerMembers: (members) => void (this.#seeds.former = members),
        requireQuorum: () => void (this.#seeds.hasQuorum = true),
        restartWithMajority: () => void (this.#seeds.restartsWithMajority = true),
        seedWaitMs: () => this.#seeds.waitedMs,
        liveness: this.#createLiveness(),
        seeding: this.#seeds,
        addSeeds: (source) => void this.#seeds.sources.push(source),
        setStartGate: (gate) => void (this.#seeds.gate = gate),
        exclude: (name, isExcluded) => this.#layers.run(() => this.#directory.exclude(name, isExcluded)),
        onExcluded: (listener) => void this.#directory.exclusionListeners.push(listener),
        isExcluded: (peer) => this.#directory.isExcluded(peer),
        setPeerKey: (peer, key) => this.#transport.setPeerKey(peer, key),
      },
      mount: (protocol, create, options) => this.#mount(protocol, create, options) as never,
      mountLocal: (create, options) => {
        this.#assertInSetup()
        return this.#layers.add({}, create, options) as never
      },
      run: (action) => {
        this.#layers.stack.touchAll()
        return this.#layers.run(action)
      },
      emit: (event) => this.#events.dispatch(event),
      onEvent: (listener) => this.#events.addPluginListener(listener),
      warn: (warning) => this.#events.warn(warning),
      countDrop: (code) => this.#transport.countDrop(code),
      countTime: (from, protocol, tag, ms) => this.#transport.countTime(from, envelopeTag(protocol, tag), ms),
      assertOpen: () => this.#assertOpen(),
      isHalted: () => this.#violation !== undefined,
    }
  }

  #mount(
    protocol: Protocol,
    create: (env: Env, peers: ProtocolPeers) => Layer,
    options: MountOptions | undefined,
  ): MountedProtocol<Layer, LayerEvent> {
    this.#assertInSetup()
    if (protocol.excludesVisitors === true && isVisitor(this.#settings.name))
      throw badOption(`a visitor cannot use "${protocol.name}", because members would ignore it: choose another name`)
    const other = this.#protocols.get(protocol.id)
    if (other !== undefined) {
      const message = `protocols "${other.name}" and "${protocol.name}" both have id ${protocol.id}: change one of them`
      throw badOption(message)
    }
    this.#protocols.set(protocol.id, protocol)
    const peers = this.#directory.register(protocol, (event) => mounted.notify(event))
    const mounted = this.#layers.mount(protocol, (env) => create(env, peers), options)
    this.#mounted.push(mounted)
    return Object.assign(mounted, {
      peers,
      drained: (drain?: DrainOptions) => this.#transport.drained(protocol, drain),
      flush: () => this.#layers.run(() => this.#transport.flush()),
    })
  }

  #assertInSetup(): void {
    if (this.#trailer !== undefined)
      throw badOption('a plugin must mount its layers during setup, before the node starts')
  }
}
