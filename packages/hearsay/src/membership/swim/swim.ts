import type { DropCode } from 'hearsay-common'
import type { Channel, Env, PeerId } from '../../core/env.ts'
import type { LayerEvent, RuntimeEvent } from '../../core/event.ts'
import { invariant } from '../../core/invariant.ts'
import type { Layer } from '../../core/layer.ts'
import type { Message } from '../../core/message.ts'
import type {
  SuspicionSink,
  Lane,
  Membership,
  MemberView,
  TransportKind,
  TransportStates,
  AckPayloads,
} from '../../core/ports.ts'
import { Admission } from './admission.ts'
import { adjustHealth, SwimContext, type SwimCounters, TIMER, emit } from './context.ts'
import type { DetectionEvent } from './detection-events.ts'
import { Gossiper } from './gossiper.ts'
import { checkUpdate, isNameTooLong } from './limits.ts'
import { RefusalEvidence } from './refusal-evidence.ts'
import { SuspectNotifier } from './suspect-notifier.ts'
import { MemberTable } from './member-table.ts'
import { type Members, NO_ROW, type Row } from './members.ts'
import {
  type Alive,
  type Dead,
  type Ping,
  type Suspect,
  SWIM_TAGS,
  type SwimMessage,
  type Versions,
} from './messages.ts'
import { Observers } from './observers.ts'
import type { SwimOptions } from './options.ts'
import { ProbeSchedule } from './probe-schedule.ts'
import { TransportHealth } from './transport-health.ts'
import { Prober } from './prober.ts'
import { PushPullExchange, type StartupExchange, type StateProvider } from './push-pull.ts'
import { Isolation, type Locality } from './isolation.ts'
import { MAX_SMALL_CLUSTER, QuickRollCall } from './quick-roll-call.ts'
import { RollCall } from './roll-call.ts'
import { StateRules } from './rules.ts'
import type { Suspicion } from './suspicion.ts'
import { SERF_VERSIONS } from './versions.ts'

/** An invitation is a ping whose target is this prefix, followed by the invitee's name, or by nothing for a seed. */
const INVITATION = 'hearsay:invite:'
const NO_META = new Uint8Array(0)
const EPOCH = (): number => 0
const BYTE_LENGTH = (meta: Uint8Array): number => meta.length
/**
 * The conditions for a roll call, in which this node pings all members. A roll call requires `failures` consecutive
 * failed probes and at least `minMembers` members.
 */
const ROLL_CALL = { failures: 2, minMembers: 5 } as const
/**
 * The maximum number of members that this node notifies directly when a vote declares a member dead. The others learn
 * of it through gossip.
 */
const MAX_VERDICT_RECIPIENTS = 1024

/** The identity and initial state of a SWIM node. */
export interface SwimIdentity {
  /** The node's name, unique in the cluster. */
  readonly node: string
  readonly meta?: Uint8Array
  /** The protocol versions to advertise. Default: the versions of a Serf member. */
  readonly versions?: Versions
  /** The initial member table. If it includes this node, the node does not announce itself. Default: empty. */
  readonly members?: Members
  /**
   * Returns the milliseconds since the Unix epoch. The upper limit for counters, such as the incarnation number, grows
   * with this time. The default function always returns 0.
   */
  readonly wallClock?: () => number
  /** Returns how many bytes of a member's metadata count toward the 512-byte limit. By default, all bytes count. */
  readonly metaSize?: (meta: Uint8Array) => number
  /**
   * Looks up the process that sent `alive` among those removed from the member table. Returns its last known
   * incarnation, or `undefined` if it is not found. The default function always returns `undefined`.
   */
  readonly formerIncarnation?: (alive: Alive) => number | undefined
  /**
   * Whether member records are signed. If so, a member's record can come only from that member, and its incarnation may
   * rise by any amount. Default: false.
   */
  readonly areRecordsSigned?: boolean
  /**
   * Returns whether a member is a hearsay node. `pauseToleranceMs` and the shared probe order apply only while all
   * members are hearsay nodes. If this option is omitted, memberlist's rules always apply.
   */
  readonly isHearsay?: ((meta: Uint8Array) => boolean) | undefined
  /** Returns where a node runs. With it, a node that hears no other machine takes no quick verdict. */
  readonly locate?: (peer: PeerId) => Locality
  /**
   * Enables admission control, which defends against fake members. `secureRandom` returns a uint32 that other members
   * cannot predict. Default: off.
   */
  readonly admission?: { readonly secureRandom: () => number } | undefined
}

/**
 * The SWIM membership protocol (Das, Gupta and Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process
 * Group Membership Protocol", DSN 2002) with Lifeguard, wire-compatible with HashiCorp's memberlist. See README.md for
 * deviations.
 *
 * @example
 * const swim = new Swim(env, swimOptions('lan'), { node: 'web-1' })
 */
export class Swim implements Layer<SwimMessage>, Membership, SuspicionSink, AckPayloads {
  mayGoOnAlone: () => boolean = () => false
  readonly #context: SwimContext
  readonly #gossip: Gossiper
  readonly #notifier: SuspectNotifier
  readonly #rules: StateRules
  readonly #prober: Prober
  readonly #evidence: RefusalEvidence
  readonly #exchange: PushPullExchange
  readonly #admission: Admission | undefined
  #rollCall: RollCall | undefined
  #quickRollCall: QuickRollCall | undefined
  #observers: Observers | undefined
  #meta: Uint8Array
  #left = false
  #onProbedAlone: ((prober: PeerId) => void) | undefined
  #onInvited: ((inviter: PeerId, isAsSeed: boolean) => void) | undefined
  #onUnexpectedVerdict: ((peer: PeerId) => void) | undefined
  #onUnknownProber: ((prober: PeerId) => void) | undefined

  constructor(env: Env, options: SwimOptions, identity: SwimIdentity) {
    this.#meta = identity.meta ?? NO_META
    this.#context = new SwimContext({
      env,
      options,
      node: identity.node,
      versions: identity.versions ?? SERF_VERSIONS,
      wallClock: identity.wallClock ?? EPOCH,
      metaSize: identity.metaSize ?? BYTE_LENGTH,
      formerIncarnation: identity.formerIncarnation,
      areRecordsSigned: identity.areRecordsSigned,
      table: identity.members ?? new MemberTable(),
      transports: new TransportHealth((peer, transport, isUp) => this.#onTransportChange(peer, transport, isUp)),
    })
    this.#gossip = new Gossiper(this.#context)
    this.#notifier = new SuspectNotifier(this.#context, (to, message) => this.#gossip.sendTo(to, message))
    this.#rules = new StateRules(
      this.#context,
      this.#gossip,
      this.#notifier,
      (row) => {
        this.#prober.onSuspicion(row)
        this.#callRoll()
      },
      (row) => this.#evidence.onWitness(row),
      (row) => this.#suspectIfExited(row, true),
    )
    this.#exchange = new PushPullExchange(this.#context, this.#rules)
    this.#prober = new Prober(
      this.#context,
      this.#gossip,
      (suspect, silentSince) => {
        this.#rules.accuse(suspect, silentSince)
        // In a small cluster, send the suspicion directly to all members. Gossip might go to unreachable members first,
        // which would delay the roll call (a ping of all members) that each recipient starts.
        if (this.#isSmall) this.#gossip.sendToAll(suspect, MAX_SMALL_CLUSTER)
      },
      () => this.#removeDead(),
    )
    this.#evidence = new RefusalEvidence(this.#context, () => this.#prober.nextSequence(), {
      accuse: (suspect) => this.#rules.accuse(suspect),
      confirmExit: (row) => this.#rules.confirmExit(row),
    })
    this.#prober.randomSequence = identity.admission?.secureRandom
    this.#admission = identity.admission && this.#createAdmission()
    this.#context.admission = this.#admission
    this.#context.isolation =
      identity.locate && new Isolation(this.#context, identity.locate, () => this.mayGoOnAlone())
    if (identity.isHearsay && options.pauseToleranceMs > 0)
      this.#context.schedule = new ProbeSchedule(this.#context, identity.isHearsay)
  }

  get fatalPauseMs(): number {
    const { toleranceMs, options } = this.#context
    return toleranceMs || options.suspicionMult * options.probeIntervalMs
  }

  get node(): string {
    return this.#context.node
  }

  get memberCount(): number {
    return this.#context.table.size
  }

  get liveCount(): number {
    return this.#context.table.live
  }

  /**
   * Whether the first member table received from a peer omitted this node or listed it as dead. Undefined until that
   * table arrives.
   */
  get wasAbsent(): boolean | undefined {
    return this.#exchange.wasAbsent
  }

  get health(): number {
    return this.#context.awareness.score
  }

  /** The number of queued broadcasts in all lanes. */
  get queuedBroadcasts(): number {
    return this.#gossip.queued
  }

  /** Returns the number of queued broadcasts in one lane. */
  queuedIn(lane: Lane): number {
    return this.#gossip.queuedIn(lane)
  }

  get counters(): Readonly<SwimCounters> {
    return this.#context.counters
  }

  /** This node's own incarnation. */
  get incarnation(): number {
    return this.#context.table.incarnation(this.#context.selfRow)
  }

  start(): void {
    this.#context.selfRow = this.#context.table.find(this.node)
    if (this.#context.selfRow === NO_ROW) this.#rules.announceSelf(this.#meta)
    else this.#context.table.shuffle(this.#context.random)
    this.#prober.start()
    this.#exchange.start()
  }

  find(node: string): MemberView | undefined {
    const row = this.#context.table.find(node)
    return row === NO_ROW ? undefined : this.#context.table.view(row)
  }

  /**
   * Returns whether `node` is a live member that has answered a ping at its address. Always true if admission control
   * is off.
   */
  isProven(node: string): boolean {
    const { table } = this.#context
    const row = table.find(node)
    return this.#admission === undefined || (table.isLive(row) && this.#admission.isProven(row))
  }

  *members(): Iterable<MemberView> {
    yield* this.#context.table.views()
  }

  /** Sets a listener for detailed failure detection events. The listener is called synchronously. */
  onDetection(listener: (runtimeEvent: DetectionEvent) => void): void {
    this.#context.onDetection = listener
  }

  /**
   * Sets a listener for probes that arrive while this node knows no other member. Such probes can arrive just after a
   * restart.
   */
  onProbedAlone(listener: (prober: PeerId) => void): void {
    this.#onProbedAlone = listener
  }

  /**
   * Asks the node at an address to join this node. memberlist and Serf ignore the invitation.
   * @param name - The former member that the invitation is for. Default: any node, because the address is a seed.
   */
  invite(peer: PeerId, name = ''): void {
    const { env, node: sourceNode } = this.#context
    const ping: Ping = { tag: SWIM_TAGS.ping, sequence: 0, node: INVITATION + name, source: env.self, sourceNode }
    env.send(peer, ping, 'datagram')
  }

  /** Sets a listener for the invitations of nodes that are not live members. */
  onInvited(listener: (inviter: PeerId, isAsSeed: boolean) => void): void {
    this.#onInvited = listener
  }

  onUnknownProber(listener: (prober: PeerId) => void): void {
    this.#onUnknownProber = listener
  }

  /** Returns the channel to use for packets to a peer. */
  channelTo(peer: PeerId): Extract<Channel, 'datagram' | 'connection'> {
    return this.#context.transports.channelTo(peer)
  }

  /** Returns the known state of the transports to a peer. */
  transportsTo(peer: PeerId): TransportStates {
    return this.#context.transports.states(peer)
  }

  /** Returns whether the member at an address is alive and not suspected. */
  isAliveAt(peer: PeerId | undefined): boolean {
    const { table } = this.#context
    const row = peer === undefined ? NO_ROW : table.findPeer(peer)
    return row !== NO_ROW && table.isAlive(row)
  }

  randomLive(): PeerId | undefined {
    const { table } = this.#context
    const [row] = this.#context.sample(1, (candidate) => table.isLive(candidate))
    return row === undefined ? undefined : table.peer(row)
  }

  join(peer: PeerId): void {
    this.#exchange.join(peer)
  }

  /** Starts a full state exchange (a push-pull) with a member now. */
  syncWith(peer: PeerId): void {
    this.#exchange.syncWith(peer)
  }

  pull(peer: PeerId, shouldMerge: (members: readonly MemberView[]) => boolean): void {
    this.#exchange.pull(peer, shouldMerge)
  }

  /** @param paddedBytes - Pads the datagram to this size. Default: no padding. */
  ping(peer: PeerId, onAck: () => void, paddedBytes?: number): void {
    this.#prober.ping(peer, '', onAck, paddedBytes)
  }

  leave(timeoutMs: number): void {
    if (this.#context.leaving) return
    const alone = this.#context.table.live <= 1
    this.#context.env.setTimer(alone ? 0 : timeoutMs, TIMER.leave, 0)
    this.#rules.leave(() => this.#emitLeft())
  }

  setMeta(meta: Uint8Array): void {
    this.#meta = meta
    if (this.#context.selfRow !== NO_ROW) this.#rules.announceSelf(meta)
  }

  reject(from: PeerId, code: DropCode): void {
    this.#exchange.reject(from, code)
  }

  wallClock(): number {
    return this.#context.wallClock()
  }

  suspect(peer: PeerId): void {
    const { table, selfRow, node: from } = this.#context
    const row = table.findPeer(peer)
    if (row === NO_ROW || row === selfRow || !table.isLive(row)) return
    const node = table.node(row)
    const incarnation = table.incarnation(row)
    this.#rules.accuse({ tag: SWIM_TAGS.suspect, incarnation, node, from })
  }

  /**
   * Calls `onRefused` if a member's address refuses a connection. The member's process has then probably exited. On
   * another host, a firewall can refuse too, so give up no data or vote on that evidence.
   */
  checkExit(member: Pick<MemberView, 'node' | 'peer'>, onRefused: () => void): void {
    this.#evidence.ping(member, onRefused, 32) // leaves room for the checks of suspects
  }

  /** Tries to connect to a live member, and suspects the member at once if the connection is refused. */
  suspectIfExited(peer: PeerId): void {
    this.#suspectIfExited(this.#context.table.findPeer(peer), false)
  }

  /** Pings a member that seems to have exited. */
  pingExited(peer: PeerId, onAck: () => void): void {
    this.#prober.pingExited(peer, onAck)
  }

  /** Declares a member dead at once, and tells all members. Call it when the member's process is known to have exited. */
  declareExit(node: string): void {
    const { table, areRecordsSigned, node: from } = this.#context
    const row = table.find(node)
    if (!table.isLive(row)) return
    const verdict: Dead = { tag: SWIM_TAGS.dead, incarnation: table.incarnation(row), node, from }
    this.#rules.onDead(verdict, row)
    if (!areRecordsSigned) this.#gossip.sendToAll(verdict, MAX_VERDICT_RECIPIENTS)
  }

  /** Sets a listener for the verdicts of other members for which this node has no evidence of its own. */
  onUnexpectedVerdict(listener: (peer: PeerId) => void): void {
    this.#onUnexpectedVerdict = listener
  }

  reportActive(peer: PeerId): void {
    const row = this.#context.table.findPeer(peer)
    if (row !== NO_ROW) this.#notifier.onActive(row)
  }

  broadcast(message: Message, lane: Lane, onSent?: () => void, name?: string): void {
    this.#gossip.broadcast(message, lane, name, onSent)
  }

  sendToAll(message: Message, maxPeers: number): void {
    this.#gossip.sendToAll(message, maxPeers)
  }

  sendTo(to: PeerId, message: Message): void {
    this.#gossip.sendTo(to, message)
  }

  /**
   * Marks all members as unverified until they answer a new ping. Call this after a very long pause, which can leave
   * the member list outdated.
   */
  doubtMembers(): void {
    this.#admission?.forgetProofs()
  }

  /**
   * Adds a member without announcing it to peers. Does nothing if the member is already known. Use it in simulated
   * clusters, where every node adds the same members.
   */
  introduce(member: Alive): void {
    this.#rules.introduce(member)
  }

  /** Limits each lane to its `keep` highest-priority messages. */
  pruneBroadcasts(keep: number): void {
    this.#gossip.prune(keep)
  }

  provideState(provider: StateProvider): void {
    this.#exchange.provideState(provider)
  }

  /** Adds hearsay's fields to the header of each push-pull. */
  exchangeStartup(startup: StartupExchange): void {
    this.#exchange.startup = startup
  }

  /**
   * Changes the order of the exchange during a join. Whenever `isNeeded` returns true, this node fetches the peer's
   * member table before it sends its own. A refused join then leaves the peer's table unchanged.
   */
  askBeforeJoining(isNeeded: () => boolean): void {
    this.#exchange.asksFirst = isNeeded
  }

  provideAckPayload(provider: () => Uint8Array): void {
    this.#prober.provideAckPayload(provider)
  }

  onMessage(from: PeerId, message: SwimMessage): void {
    this.#context.isolation?.onTraffic(from)
    this.#rollCall?.onTraffic(from)
    this.#quickRollCall?.onTraffic(from)
    switch (message.tag) {
      case SWIM_TAGS.suspect:
      case SWIM_TAGS.dead:
        if (!this.#context.table.hasSeen(message) || this.#context.onDetection) this.#onAccusation(from, message)
        return
      case SWIM_TAGS.alive:
        if (this.#isWithinLimits(from, message)) this.#rules.onAlive(message, from)
        this.#notifier.reportLeave(from, message)
        return this.#gossip.wake() // a new member may be able to receive queued broadcasts
      case SWIM_TAGS.ping:
        if (message.node !== this.node && message.node.startsWith(INVITATION)) return this.#onInvitation(from, message)
        this.#notifier.onPing(from, message)
        this.#checkProber(from, message)
        return this.#prober.onPing(from, message)
      case SWIM_TAGS.ack:
        this.#prober.failuresInARow = 0 // a late ack means that this node or the network is slow, not that members are gone
        this.#rollCall?.onAck(message.sequence)
        this.#admission?.onAck(message.sequence)
        this.#quickRollCall?.onAck(message.sequence)
        this.#context.lastAckAt = this.#context.env.now()
        this.#onObserverAck(message.sequence)
        return this.#prober.onAck(from, message)
      case SWIM_TAGS.indirectPing:
        if (isNameTooLong(message.node) || isNameTooLong(message.sourceNode ?? ''))
          return this.reject(from, 'ERR_TOO_LARGE')
        return this.#prober.onIndirectPing(from, message)
      case SWIM_TAGS.nack:
        this.#onObserverNack(message.sequence)
        return this.#prober.onNack(message)
      case SWIM_TAGS.streamPing:
        return this.#prober.onStreamPing(from, message)
      case SWIM_TAGS.streamAck:
        this.#rollCall?.onAck(message.sequence)
        this.#admission?.onAck(message.sequence)
        this.#evidence.onStreamAck(message)
        this.#notifier.onStreamAck(from)
        return this.#prober.onStreamAck(message)
      case SWIM_TAGS.pushPull:
        return this.#exchange.onPushPull(from, message)
      case SWIM_TAGS.pushPullReply:
        return this.#exchange.onReply(from, message)
      case SWIM_TAGS.refusal:
        return this.#exchange.onRefusal(from, message)
      case SWIM_TAGS.userData:
        return emit(this.#context, { type: 'user-data', from, payload: message.payload })
      case SWIM_TAGS.foreignState:
        return
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.probeTick && !this.#context.leaving) this.#admission?.onPeriod()
    if (kind === TIMER.gossip) this.#gossip.onTimer()
    else if (kind === TIMER.pushPull) this.#exchange.onTimer()
    else if (kind === TIMER.suspicion)
      this.#rules.onSuspicionTimer(key, (suspicion) => this.#poll(key, suspicion, true))
    else if (kind === TIMER.leave) this.#emitLeft()
    else if (kind === TIMER.finalCheck) this.#finalCheck(key)
    else if (kind === TIMER.poll) this.#onPollTimer(key)
    else if (kind === TIMER.rollCall) this.#quickRollCall?.onTimer()
    else if (kind === TIMER.afterPause) this.#callRoll()
    else if (kind === TIMER.reclaim) this.#rules.onReclaimTimer(key)
    else this.#prober.onTimer(kind, key)
    if (kind === TIMER.probeTick) this.#advanceRollCall()
  }

  onEvent(event: LayerEvent): void {
    const runtimeEvent = event as RuntimeEvent
    if (runtimeEvent.type === 'lag') this.#onLag(runtimeEvent.ms)
    else if (runtimeEvent.type === 'connection')
      this.#context.transports.setInboundConnection(runtimeEvent.peer, runtimeEvent.isOpen)
    if (runtimeEvent.type !== 'undeliverable') return
    this.#exchange.onUndeliverable(runtimeEvent)
    this.#prober.onUndeliverable(runtimeEvent)
    this.#evidence.onUndeliverable(runtimeEvent)
  }

  checkInvariants(): void {
    const { table, selfRow, leaving, env } = this.#context
    let live = 0
    let alive = 0
    for (const row of table.rows()) {
      invariant(table.find(table.node(row)) === row, 'every member is found by its name')
      const isSuspect = table.isLive(row) && !table.isAlive(row)
      invariant(isSuspect === Boolean(table.suspicion(row)?.timer), 'exactly the suspects have a suspicion timer')
      invariant(isSuspect || !table.isSettled(row), 'only a current suspicion is settled')
      if (table.isLive(row)) live++
      if (table.isAlive(row)) alive++
    }
    invariant(live === table.live && alive === table.alive, "the member table's counts match its rows")
    const isListed = table.peer(selfRow) === env.self && table.state(selfRow) === (leaving ? 'left' : 'alive')
    invariant(isListed, 'a node lists itself at its address, as alive until it leaves')
    this.#gossip.checkInvariants()
  }

  /**
   * Tries to connect to a live member, and suspects the member if the connection is refused.
   * @param hasSuccessor - Whether a new node claims the member's name. If so, the refusal needs no confirmation from
   *   another member.
   */
  #suspectIfExited(row: Row, hasSuccessor: boolean): void {
    const { table, selfRow, node: from, options } = this.#context
    if (row === NO_ROW || row === selfRow || !table.isLive(row) || !options.refusalEvidence) return
    const { node, peer, incarnation } = table.view(row)
    this.checkExit({ node, peer }, () => {
      if (table.find(node) !== row || table.peer(row) !== peer || table.incarnation(row) !== incarnation) return
      this.#rules.accuse({ tag: SWIM_TAGS.suspect, incarnation, node, from, refused: true })
      if (hasSuccessor) this.#rules.confirmExit(row)
    })
  }

  #createAdmission(): Admission {
    const { table, node: from } = this.#context
    return new Admission(this.#context, {
      nextSequence: () => this.#prober.nextSequence(),
      add: (alive) => this.#rules.onAlive(alive),
      evict: (row) =>
        this.#rules.onDead(
          { tag: SWIM_TAGS.dead, incarnation: table.incarnation(row), node: table.node(row), from },
          row,
          false,
        ),
      stopGossip: (node) => this.#gossip.cancel(node),
    })
  }

  #isWithinLimits(from: PeerId, message: Alive | Suspect | Dead): boolean {
    const code = checkUpdate(this.#context, message, false)
    if (code !== undefined) this.reject(from, code)
    return code === undefined
  }

  #onAccusation(from: PeerId, message: Suspect | Dead): void {
    if (!this.#isWithinLimits(from, message)) return
    const { table, selfRow } = this.#context
    const row = table.find(message.node)
    if (row !== selfRow) table.markSeen(message) // accusations against this node always get a reply
    if (message.tag === SWIM_TAGS.dead)
      this.#rules.onVerdict(message, row, () => {
        this.#evidence.check(row, true)
        this.#onUnexpectedVerdict?.(table.peer(row))
      })
    else if (table.isLive(row)) this.#rules.onSuspect(message, row)
    else if (row !== NO_ROW) this.#notifier.reportDeath(from, message, row)
    if (row !== NO_ROW && row === selfRow) this.#notifier.reply(from)
  }

  #onInvitation(from: PeerId, { node, source = from }: Ping): void {
    const { table } = this.#context
    const invitee = node.slice(INVITATION.length)
    const row = table.findPeer(source)
    if ((invitee === '' || invitee === this.node) && (row === NO_ROW || !table.isLive(row)))
      this.#onInvited?.(source, invitee === '')
  }

  #checkProber(from: PeerId, { node, source = from, sourceNode }: Ping): void {
    const { table } = this.#context
    if (node !== this.node) return
    if (table.size === 1) this.#onProbedAlone?.(source)
    else if (this.#onUnknownProber && sourceNode && table.find(sourceNode) === NO_ROW) this.#onUnknownProber(source)
  }

  /**
   * Worsens this node's health score after its process was paused. After a long pause, it also pings a few members to
   * find out whether they have declared this node dead.
   */
  #onLag(ms: number): void {
    const { options, table } = this.#context
    if (options.notifySuspects && ms >= this.fatalPauseMs) {
      for (const row of this.#context.sample(options.gossipNodes, (other) => table.isLive(other)))
        this.#prober.ping(table.peer(row), table.node(row), () => {})
      // Members may have left during the pause, so a roll call checks them. It starts after a delay, so that messages
      // that were queued during the pause do not count as answers.
      if (this.#isSmall) this.#context.env.setTimer(options.gossipIntervalMs / 2, TIMER.afterPause, 0)
    }
    if (ms >= options.probeTimeoutMs / 2) adjustHealth(this.#context, 1 + Math.floor(ms / options.probeIntervalMs))
  }

  get #isSmall(): boolean {
    const { options, toleranceMs, live } = this.#context
    return options.rollCall && toleranceMs > 0 && live <= MAX_SMALL_CLUSTER
  }

  #callRoll(): void {
    if (!this.#isSmall) return
    this.#quickRollCall ??= new QuickRollCall(this.#context, this.#rules, () => this.#prober.nextSequence())
    this.#quickRollCall.start()
  }

  #advanceRollCall(): void {
    const { options, table, live, leaving } = this.#context
    if (this.#prober.failuresInARow >= ROLL_CALL.failures && options.rollCall && live >= ROLL_CALL.minMembers)
      this.#rollCall ??= new RollCall(this.#context, () => this.#prober.nextSequence())
    const verdicts = leaving ? undefined : this.#rollCall?.onPeriod()
    if (verdicts === undefined) return
    this.#rollCall = undefined
    this.#prober.failuresInARow = 0
    for (const verdict of verdicts) this.#rules.onDead(verdict, table.find(verdict.node), false)
    // If this node is the one that was cut off, its records would make every member refute when it returns.
    if (verdicts.length > 0 && table.live === 1) table.removeWhere(() => true)
  }

  #onPollTimer(row: Row): void {
    const { table, hasObservers, leaving } = this.#context
    const suspicion = table.suspicion(row)
    if (suspicion !== undefined && hasObservers && !leaving) this.#poll(row, suspicion, false)
  }

  #poll(row: Row, suspicion: Suspicion, isOverdue: boolean): boolean {
    suspicion.pollAt = Number.POSITIVE_INFINITY
    this.#notifier.sendOnConnection(row)
    this.#observers ??= new Observers(this.#context, this.#gossip, () => this.#prober.nextSequence())
    return this.#observers.poll(row, suspicion, isOverdue)
  }

  #onObserverAck(sequence: number): void {
    const row = this.#observers?.onAck(sequence)
    if (row !== undefined) this.#notifier.onActive(row)
  }

  /**
   * Counts an observer's nack as a vote that a suspect is dead. If enough observers agree, notifies the members
   * directly, without waiting for gossip.
   */
  #onObserverNack(sequence: number): void {
    const row = this.#observers?.onNack(sequence)
    if (row === undefined || this.#context.isolation?.delaysVerdict(row) === true) return
    const verdict = this.#rules.declareDead(row)
    if (!this.#context.areRecordsSigned) this.#gossip.sendToAll(verdict, MAX_VERDICT_RECIPIENTS)
  }

  #finalCheck(row: Row): void {
    if (this.#context.table.suspicion(row) !== undefined) this.#evidence.check(row, true)
  }

  #removeDead(): void {
    const { table, env, options, selfRow, transports } = this.#context
    table.removeWhere((row) => row !== selfRow && env.now() - table.changedAt(row) > options.gossipToTheDeadMs)
    const peers = new Set<PeerId>()
    for (const row of table.rows()) peers.add(table.peer(row))
    transports.keepOnly(peers)
  }

  #onTransportChange(peer: PeerId, transport: TransportKind, isUp: boolean): void {
    const { table } = this.#context
    const row = table.findPeer(peer)
    if (row !== NO_ROW) emit(this.#context, { type: 'transport', member: table.view(row), transport, isUp })
  }

  #emitLeft(): void {
    if (this.#left) return
    this.#left = true
    emit(this.#context, { type: 'left' })
  }
}
