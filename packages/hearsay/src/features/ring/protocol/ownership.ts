import { avalanche, type BoundedMap } from 'hearsay-common'
import type { Env, PeerId, TimerId } from '../../../core/env.ts'
import { invariant } from '../../../core/invariant.ts'
import type { MemberLocation, Peers, QuorumLease, RingPeer, ShardOwnership } from '../../../core/ports.ts'
import {
  type Candidate,
  candidate,
  MAX_CLAIMS,
  MAX_WEIGHT,
  outranks,
  Placement,
  SHARD_COUNT,
} from '../../../core/placement.ts'
import {
  type MemberVersion,
  RING_TAGS,
  RING_TIMERS,
  type RingEvent,
  type RingMessage,
  type RingStatus,
} from './protocol.ts'
import type { Reachability } from './reachability.ts'

/** The minimum delay between requests for a peer's status. `MAX_POLL_MS` is the maximum. */
const MIN_POLL_MS = 100
const MAX_POLL_MS = 1000
/**
 * After a peer's version changes, this node ignores statuses with a lower version for this long. It does not ignore
 * them forever, because the recorded version might be wrong.
 */
const REORDER_MS = 1000
/** How long a new member waits for busy peers. They may be unable to finish without it. */
const MAX_BUSY_MS = 10_000
const MAX_GENERATION = 0xffff_ffff
/** A {@link History} is discarded when `rivals.length` exceeds the number of peers plus this value. */
const MAX_HISTORY = 1024
/**
 * A ring with more peers than this counts as large. In a large ring, a status exchange starts with datagrams and uses
 * digests instead of member lists.
 */
const MAX_DIRECT_PEERS = 32
/**
 * How long two nodes try to exchange statuses by datagram. After that, they send full member lists over a connection.
 */
const DIGEST_TIMEOUT_MS = 2000
const DIGEST_RANGE = 0x1_0000_0000_0000
const NOT_WAITING = { deadline: Number.POSITIVE_INFINITY, isOverdue: false } as const

/** The other live members that speak the ring protocol. */
export interface RingPeers extends Peers {
  instanceOf(peer: PeerId): number | undefined
  locationOf(peer: PeerId): MemberLocation
}

/** The services shared by all rings on a node. */
export interface RingContext {
  readonly env: Env<RingMessage, RingEvent>
  readonly peers: RingPeers
  readonly self: string
  readonly reachability: Reachability
  /** Returns a version number higher than any that this node has sent. */
  nextVersion(): number
  /** The instances known to be gone: this node saw them leave or fail, or a peer reported that they left. */
  readonly gone: BoundedMap<number, true>
  /** The instances whose departures this node saw most recently. */
  readonly left: BoundedMap<number, true>
}

/** The state of one peer in one ring. */
class Peer {
  readonly id: PeerId
  readonly instance: number
  /** The entry that represents the peer as a possible shard owner. Undefined unless the peer has the ring open. */
  candidate: Candidate | undefined
  /** The version of the peer's last status, or 0 until the peer has answered. */
  version = 0
  versionAt = 0
  /**
   * Until this time, the peer is expected to own keys soon. A new or returning peer announces a weight of 0 until it
   * has a quorum.
   */
  expectedUntil = 0
  /** Whether the peer will open the ring once all members have answered it. */
  isWaiting = false
  isBusy = false
  /** Whether its last status was taken for a closed one, because the quorum kept it apart. */
  wasApart = false
  cluster = 0
  seen = 0
  /** The member versions that the peer has reported but this node has not seen yet. */
  missing: readonly MemberVersion[] = []
  /** The shards that the peer has yet to hand over. */
  held: ReadonlySet<number> = new Set()
  /** When to report the peer as overdue. Infinity if this node is not waiting for the peer. */
  deadline = Number.POSITIVE_INFINITY
  isOverdue = false
  /** When to request the peer's status next. Infinite if no request is needed. */
  pollAt = 0
  pollMs = MIN_POLL_MS
  isReplyDue = false
  /** The length of the `held` list in the last status that this node sent to the peer. */
  sentHeld = 0
  /** The digest in the peer's last status. */
  digest = 0
  /** Whether this node has postponed confirming the peer's status until their member list digests match. */
  isWithheld = false
  /** When this node began its latest status exchange with the peer. */
  firstSentAt = 0
  lastSentAt = Number.NEGATIVE_INFINITY

  constructor(id: PeerId, instance: number) {
    this.id = id
    this.instance = instance
  }
}

/**
 * The changes to the ring since all peers last confirmed this node's status. Until the next confirmation, this node
 * serves only the shards that it has owned throughout those changes.
 */
interface History {
  /** All versions of this node's weight and claims since this history began. The peers' versions are in `rivals`. */
  readonly own: Candidate[]
  readonly rivals: Candidate[]
  /**
   * The shards that peers had not yet handed over when this history began. This node must not serve them yet, because a
   * peer might hand them to a member that is unknown to this node.
   */
  readonly held: readonly ReadonlySet<number>[]
}

/**
 * Decides which shards of one ring this node may serve. Owning a shard is not enough: every peer must first confirm
 * that it has no work or state left for the shard. See README.md.
 */
export class Ownership implements ShardOwnership {
  readonly ring: string
  /** The number of calls of {@link reset}. */
  resets = 0
  hasJoined = false
  onChange: (() => void) | undefined
  readonly #context: RingContext
  readonly #timerKey: number
  readonly #timeoutMs: number
  readonly #lease: QuorumLease | undefined
  readonly #peers = new Map<PeerId, Peer>()
  readonly #byInstance = new Map<number, Peer>()
  /**
   * Maps each departed peer to the members that might have received the peer's keys. When this node hears from one of
   * those members, it removes the member from the list.
   */
  readonly #successors = new Map<PeerId, { missing: readonly MemberVersion[]; readonly deadline: number }>()
  #self: Candidate
  #version: number
  /**
   * This node's version at the last reset. A "ring is closed" reply is ignored if it refers to an older version,
   * because the peer may have opened the ring since it replied.
   */
  #firstVersion: number
  /** The last recorded term of this node's quorum lease. Confirmations from peers are valid only within one term. */
  #term = 0
  /** The lineage of this node's lease. */
  #cluster = 0
  #placement: Placement | undefined
  #isOpen = true
  /** Whether this node still tells its peers that it has the ring closed. See {@link waitForPeers}. */
  #isWaiting = false
  #isPrepared = false
  #waitsForBusyUntil = 0
  #isBusy: (() => boolean) | undefined
  #isConfirmed = false
  /** The peers that still hold some of this node's shards. */
  #holders: readonly Peer[] = []
  /**
   * The changes to the ring since all peers last confirmed this node's status. This node serves no shard while the
   * field is undefined.
   */
  #history: History | undefined
  #timer: TimerId = 0
  #timerAt = Number.POSITIVE_INFINITY

  /** @param lease - If set, this node serves shards only while it holds this lease. */
  constructor(
    context: RingContext,
    ring: string,
    timerKey: number,
    weight: number,
    timeoutMs: number,
    lease?: QuorumLease,
  ) {
    this.#lease = lease
    this.#term = this.term
    this.#cluster = lease?.lineage ?? 0
    this.#context = context
    this.ring = ring
    this.#timerKey = timerKey
    this.#timeoutMs = timeoutMs
    this.#self = candidate(context.self, weight, context.peers.locationOf(context.env.self).zone)
    this.#version = this.#firstVersion = context.nextVersion()
    for (const peer of context.peers.neighbors) if (!context.reachability.isCutOff(peer)) this.#add(peer)
    this.#review()
  }

  get self(): Candidate {
    return this.#self
  }

  /** The current assignment of shards. The object is replaced whenever the owners may have changed. */
  get placement(): Placement {
    return (this.#placement ??= new Placement([this.#self, ...this.#rivals()]))
  }

  /** The other members that have the ring open. */
  get members(): (RingPeer & MemberVersion)[] {
    return [...this.#peers.values()].flatMap(({ id: peer, instance, version, candidate: rival }) =>
      rival === undefined ? [] : { peer, instance, version, candidate: rival },
    )
  }

  /** True if this node knows all ring members, and they have all confirmed its current weight and claims. */
  get isConfirmed(): boolean {
    return this.#isConfirmed
  }

  /**
   * Whether the ring has more than `MAX_DIRECT_PEERS` peers. Closing a large ring is far cheaper if {@link refresh} is
   * called first.
   */
  get isLarge(): boolean {
    return this.#peers.size > MAX_DIRECT_PEERS
  }

  /** The number of the current lease term, or 0 while this node holds no lease. Always 1 if the ring needs no lease. */
  get term(): number {
    return this.#lease?.term ?? 1
  }

  /**
   * Whether this node has held its lease without interruption since the last {@link onLease}. True if the ring needs no
   * lease.
   */
  get isInTerm(): boolean {
    return this.#term > 0 && this.#term === this.term
  }

  /**
   * The peers that this node is waiting for. `shards` is the number of shards that each peer has yet to hand over to
   * this node.
   */
  get awaited(): { readonly peer: PeerId; readonly shards: number; readonly isOverdue: boolean }[] {
    return [...this.#peers.values()]
      .filter(({ deadline }) => deadline < Number.POSITIVE_INFINITY)
      .map(({ id, held, isOverdue }) => ({
        peer: id,
        shards: [...held].filter((s) => this.isOwner(s)).length,
        isOverdue,
      }))
  }

  /** The names of the members that own keys without a lease, although this node needs one. */
  get unleased(): string[] {
    return [...this.#peers.values()].flatMap(({ candidate: owner, cluster }) =>
      this.#cluster !== 0 && cluster === 0 && owner !== undefined && owner.weight > 0 ? owner.name : [],
    )
  }

  /** How much longer this node expects some peer to start owning keys, in milliseconds. */
  get expectsOwnerMs(): number {
    const now = this.#context.env.now()
    return Math.max(
      0,
      ...Array.from(this.#peers.values(), (peer) =>
        peer.candidate ? peer.expectedUntil - now : peer.isWaiting ? MAX_POLL_MS : 0,
      ),
    )
  }

  /** Whether a peer is about to enter the ring. See {@link waitForPeers}. */
  get hasWaitingPeer(): boolean {
    return [...this.#peers.values()].some(({ isWaiting }) => isWaiting)
  }

  /** Whether the ring is closed, and has nothing more to send. */
  get isFinished(): boolean {
    return !this.#isOpen && this.#nextEventAt() === Number.POSITIVE_INFINITY
  }

  /** Whether the node knows all members, and serves every shard that it owns. */
  get isReady(): boolean {
    return this.#isConfirmed && this.#holders.length === 0
  }

  /** Returns whether this node owns a shard. The shard's handover to this node may still be pending. */
  isOwner(shard: number): boolean {
    return this.placement.owner(shard) === this.#self
  }

  /** Returns the name of a peer that still holds `shard` and has not handed it over yet. */
  holderOf(shard: number): string | undefined {
    return this.#holders.find(({ held }) => held.has(shard))?.candidate?.name
  }

  digest(ownInstance: number): number {
    return digestOf([...this.members, { instance: ownInstance, version: this.#version }])
  }

  checkConnection(peer: PeerId): void {
    this.#context.reachability.check(peer)
  }

  /**
   * Returns whether this node has seen an instance (one run of a member's process) leave or fail. If so, any other
   * instance that the member list shows under the same name is a newer one.
   */
  hasSeenGo(instance: number): boolean {
    return this.#context.gone.has(instance)
  }

  hasAnswered(instance: number): boolean {
    return (this.#byInstance.get(instance)?.seen ?? 0) >= this.#firstVersion
  }

  /** Returns the latest known version of a member, which may be this node. */
  versionOf(name: string): number {
    if (name === this.#self.name) return this.#version
    return this.#peers.get(this.#context.peers.peerOf(name) as PeerId)?.version ?? 0
  }

  /** Returns whether another member may have taken over this node's shards since this node announced `version`. */
  hasResetSince(version: number): boolean {
    return !(version >= this.#firstVersion)
  }

  /** Returns whether this node may serve a shard now. */
  serves(shard: number, isInTerm?: boolean): boolean {
    if (!this.isOwner(shard)) return false
    for (const { held } of this.#holders) if (held.has(shard)) return false
    return (isInTerm ?? this.isInTerm) && (this.#isConfirmed || this.#hasAlwaysOwned(shard))
  }

  #hasAlwaysOwned(shard: number): boolean {
    if (this.#history === undefined || this.#history.held.some((held) => held.has(shard))) return false
    const { own, rivals } = this.#history
    return own.every((self) => self.weight > 0 && rivals.every((r) => outranks(self, r, shard)))
  }

  /**
   * Records that the node has joined its cluster. Until then, the node does not confirm any peer's status, because it
   * may not know all members.
   */
  onJoined(): void {
    this.hasJoined = true
    for (const peer of this.#peers.values()) peer.isReplyDue ||= peer.candidate !== undefined
    this.#review()
  }

  /**
   * Keeps this node out of the ring until {@link onPrepared} was called, every member has answered it, and none is busy.
   * Call it before the first {@link flush}.
   *
   * Each member that enters or drops out starts a map's view change again. In a crash loop, no view change would finish,
   * either because a member is always silent, or because moving the keys takes longer than one round of the loop.
   * @param isBusy - Returns whether new members should wait for this node.
   */
  waitForPeers(isBusy: () => boolean): void {
    this.#isWaiting = true
    this.#isBusy = isBusy
    this.#waitsForBusyUntil = this.#context.env.now() + MAX_BUSY_MS
  }

  /** Call it when this node knows what its disk has. A map that starts from the disks waits for that. */
  onPrepared(): void {
    this.#isPrepared = true
    this.#review()
  }

  setWeight(weight: number): void {
    if (weight === this.#self.weight) return
    this.#announce({ ...this.#self, weight, claims: weight > 0 ? this.#self.claims : new Map() })
  }

  /** Starts a status exchange with every peer, even if nothing has changed. */
  refresh(): void {
    this.#announce(this.#self)
  }

  /**
   * Makes this node the owner of `shards`. Returns false if this node's weight is 0, or if this node would claim more
   * than `MAX_CLAIMS` shards.
   */
  claim(shards: readonly number[]): boolean {
    const claims = new Map(this.#self.claims)
    const rivals = this.#rivals()
    for (const shard of shards.filter((next) => !claims.has(next))) {
      const highest = rivals.reduce((max, rival) => Math.max(max, rival.claims.get(shard) ?? 0), 0)
      claims.set(shard, Math.min(highest + 1, MAX_GENERATION))
    }
    if (this.#self.weight === 0 || claims.size > MAX_CLAIMS) return false
    if (claims.size > this.#self.claims.size) this.#announce({ ...this.#self, claims })
    return true
  }

  /** Gives up this node's claim on each shard for which `matches` returns true. */
  unclaim(matches: (shard: number) => boolean): void {
    const claims = new Map([...this.#self.claims].filter(([shard]) => !matches(shard)))
    if (claims.size < this.#self.claims.size) this.#announce({ ...this.#self, claims })
  }

  /**
   * Resets this node to the state of a new member. Used when peers may have declared the node failed and taken its
   * shards.
   */
  reset(): void {
    this.resets++
    this.#history = undefined
    this.#announce({ ...this.#self, claims: new Map() }, true)
  }

  /**
   * Handles a lease change. Returns true if a lease term has ended, in which case all work started in that term must
   * stop.
   */
  onLease(): boolean {
    const previous = this.#term
    const cluster = this.#cluster
    this.#term = this.term
    this.#cluster = this.#lease?.lineage ?? 0
    if (this.#term === previous && this.#cluster === cluster) this.#review()
    else this.reset()
    return previous > 0 && this.#term !== previous
  }

  /** Asks for a `flush-due` event within `delayMs`. */
  scheduleFlush(delayMs: number): void {
    const { env } = this.#context
    const at = env.now() + Math.max(0, delayMs)
    if (at >= this.#timerAt) return
    env.clearTimer(this.#timer)
    this.#timerAt = at
    this.#timer = env.setTimer(Math.max(0, Math.ceil(delayMs)), RING_TIMERS.status, this.#timerKey)
  }

  /**
   * Sends this node's status to each peer that needs it.
   * @param held - The shards that this node no longer owns, but still has work or state for.
   */
  flush(held: readonly number[]): void {
    const now = this.#context.env.now()
    const members = [...this.#peers.values()].filter(isListed)
    const total = digestOf(members)
    const isOpen = this.#isOpen && !this.#isWaiting
    for (const peer of this.#peers.values()) {
      const { candidate: rival } = peer
      const heldForPeer = rival === undefined ? [] : held.filter((shard) => outranks(rival, this.#self, shard))
      const wantsReply = peer.pollAt <= now
      const isDue = wantsReply || peer.isReplyDue || heldForPeer.length !== peer.sentHeld
      if (!isDue && !peer.isWithheld) continue
      const digest = isListed(peer) ? (total + DIGEST_RANGE - hashOf(peer)) % DIGEST_RANGE : total
      const knowsMembers = this.isLarge && digest === peer.digest
      if (!isDue && !knowsMembers) continue
      if (now - peer.lastSentAt > 2 * MAX_POLL_MS) peer.firstSentAt = now
      peer.lastSentAt = now
      const isBrief = this.isLarge && now - peer.firstSentAt < DIGEST_TIMEOUT_MS && (knowsMembers || isOpen)
      peer.isWithheld = isBrief && !knowsMembers
      const listed = isBrief || knowsMembers || this.#isWaiting ? [] : members.filter((other) => other !== peer)
      const confirms = !peer.isWithheld && (this.hasJoined || !isOpen)
      if (wantsReply) {
        peer.pollAt = now + peer.pollMs
        peer.pollMs = Math.min(2 * peer.pollMs, MAX_POLL_MS)
      }
      peer.isReplyDue = false
      peer.sentHeld = heldForPeer.length
      const status = {
        ...closedStatus(this.ring, this.#version, confirms ? peer.version : 0),
        isOpen,
        cluster: this.#cluster,
        weight: this.#self.weight,
        claims: [...this.#self.claims].map(([shard, generation]) => ({ shard, generation })),
        held: heldForPeer,
        members: listed.map(({ instance, version }) => ({ instance, version })),
        digest,
        left: [...this.#context.left.keys()],
        wantsReply,
        isBusy: this.#isWaiting || (isOpen && peer.candidate === undefined && this.#isBusy?.() === true),
      }
      this.#context.env.send(peer.id, status, isBrief ? 'datagram' : 'connection')
    }
    this.#scheduleNext()
  }

  /**
   * Tells the peers that this node has left the ring. The caller must keep delivering messages and timers until {@link
   * isFinished} is true.
   */
  close(): void {
    this.#isOpen = this.#isWaiting = false
    this.#announce({ ...this.#self, weight: 0, claims: new Map() })
    this.flush([]) // the node may be closing
  }

  onMemberJoined(id: PeerId): void {
    this.#add(id)
    this.#review()
  }

  onMemberGone(id: PeerId): void {
    const peer = this.#peers.get(id)
    if (peer === undefined) return
    this.#setCandidate(peer, undefined)
    this.#awaitSuccessors(peer, [])
    this.#peers.delete(id)
    this.#byInstance.delete(peer.instance)
    this.#review()
  }

  onStatus(from: PeerId, received: RingStatus): void {
    const { env } = this.#context
    // The rings of two clusters must not merge, so for each the other's members have the ring closed.
    const isForeign = this.#cluster !== 0 && received.cluster !== 0 && this.#lease?.isApart(from) === true
    const hasOtherLineage = this.#cluster !== 0 && received.cluster !== 0 && received.cluster !== this.#cluster
    if (hasOtherLineage && !isForeign) return // the voters have yet to find out whether the two belong together
    const { version, seen, wantsReply } = received
    const status = isForeign ? { ...closedStatus(this.ring, version, seen), wantsReply } : received
    const peer = this.#peers.get(from)
    const now = env.now()
    if (peer === undefined) return
    if (!(status.weight >= 0 && status.weight <= MAX_WEIGHT)) return env.emit({ type: 'rejected', ring: this.ring })
    if (status.version < peer.version && now - peer.versionAt < REORDER_MS) return
    const held = new Set(status.held.filter((shard) => !this.serves(shard))) // service is never interrupted for a peer
    const isNew = status.version !== peer.version || status.isOpen !== (peer.candidate !== undefined)
    if (isNew || held.size < peer.held.size) Object.assign(peer, NOT_WAITING) // progress restarts the timeout
    peer.isReplyDue ||= status.wantsReply || (isNew && (status.isOpen || peer.candidate !== undefined))
    peer.seen = status.seen
    peer.wasApart = isForeign
    peer.cluster = status.cluster
    peer.isBusy = status.isOpen && status.isBusy
    peer.isWaiting = !status.isOpen && status.isBusy
    for (const instance of status.left) this.#context.gone.set(instance, true)
    if (!status.isOpen) this.#awaitSuccessors(peer, status.members)
    if (status.seen > 0 || status.members.length > 0)
      peer.missing = status.isOpen ? status.members : status.members.filter((member) => member.version === 0)
    peer.digest = status.digest
    peer.isWithheld &&= status.isOpen
    peer.held = held
    if (isNew) {
      peer.version = status.version
      peer.versionAt = now
      this.#setCandidate(peer, status.isOpen ? this.#candidateOf(from, status) : undefined)
      this.unclaim((shard) => !this.isOwner(shard))
    }
    this.#review()
  }

  onTimer(): void {
    const { env } = this.#context
    this.#timerAt = Number.POSITIVE_INFINITY
    const now = env.now()
    const late = [...this.#peers.values()].filter(({ deadline, isOverdue }) => !isOverdue && deadline <= now)
    const lateSuccessors = [...this.#successors].filter(([, { deadline }]) => deadline <= now)
    for (const [peer] of lateSuccessors) {
      env.emit({ type: 'timeout', ring: this.ring, peer })
      this.#successors.delete(peer)
    }
    for (const peer of late) peer.isOverdue = true
    if (late.length > 0) env.emit({ type: 'overdue', ring: this.ring })
    if (lateSuccessors.length > 0) this.#review()
    if (this.#isOpen) env.emit({ type: 'flush-due', ring: this.ring })
    else this.flush([])
  }

  checkInvariants(): void {
    const { candidates } = this.placement
    const owners = [this.#self, ...this.#rivals()].filter(({ weight }) => weight > 0)
    const isCurrent = owners.length === candidates.length && owners.every((owner) => candidates.includes(owner))
    invariant(isCurrent, 'the placement has the latest weight and claims of every member')
    for (const peer of this.#peers.values()) {
      invariant(
        this.#ownsAny(peer.held) === this.#holders.includes(peer),
        'a peer that holds an owned shard is awaited',
      )
      if (this.#isConfirmed) invariant(peer.seen >= this.#firstVersion, 'a confirmation is newer than the last reset')
    }
    invariant(this.#timerAt < Infinity || this.#nextEventAt() === Infinity, 'a wait for a peer has a timer')
  }

  #awaitSuccessors(peer: Peer, listed: readonly MemberVersion[]): void {
    const missing = [...peer.missing, ...listed].filter((member) => member.version > 0 && !this.#knows(member))
    const deadline = this.#context.env.now() + this.#timeoutMs
    peer.missing = []
    if (missing.length > 0) this.#successors.set(peer.id, { missing, deadline })
  }

  #add(id: PeerId): void {
    const peer = new Peer(id, this.#context.peers.instanceOf(id) ?? 0)
    if (this.#lease !== undefined) peer.expectedUntil = this.#context.env.now() + this.#timeoutMs
    this.#peers.set(id, peer)
    this.#byInstance.set(peer.instance, peer)
  }

  #candidateOf(id: PeerId, { weight, claims }: RingStatus): Candidate {
    const { peers } = this.#context
    const generations = new Map(
      claims.map(({ shard, generation }) => [shard % SHARD_COUNT, Math.min(generation, MAX_GENERATION)]),
    )
    return candidate(peers.nameOf(id) ?? '', weight, peers.locationOf(id).zone, generations)
  }

  #setCandidate(peer: Peer, next: Candidate | undefined): void {
    if ((peer.candidate?.weight ?? 0) > 0 || (next?.weight ?? 0) > 0) this.#onPlacementChange()
    if (next !== undefined && next.weight > 0) this.#history?.rivals.push(next)
    if ((this.#history?.rivals.length ?? 0) > this.#peers.size + MAX_HISTORY) this.#history = undefined
    if ((next?.weight ?? 0) > 0) peer.expectedUntil = 0
    peer.candidate = next
  }

  #announce(self: Candidate, isReset = false): void {
    const version = this.#context.nextVersion()
    invariant(version > this.#version, "a member's version increases with each change")
    invariant(self.claims.size <= (self.weight > 0 ? MAX_CLAIMS : 0), 'claims are bounded, and need a weight')
    invariant(this.#isOpen || self.weight === 0, 'a closed ring owns no shard')
    this.#self = self
    this.#version = version
    if (isReset) this.#firstVersion = this.#version
    this.#history?.own.push(self)
    this.#onPlacementChange()
    for (const peer of this.#peers.values()) Object.assign(peer, { pollAt: 0, pollMs: MIN_POLL_MS })
    this.#review()
  }

  #onPlacementChange(): void {
    this.#placement = undefined
    this.scheduleFlush(0)
  }

  #rivals(): Candidate[] {
    return Array.from(this.#peers.values(), (peer) => peer.candidate).filter((rival) => rival !== undefined)
  }

  /** Works out which peers this node is waiting for. */
  #review(): void {
    const { env } = this.#context
    const now = env.now()
    const holders: Peer[] = []
    for (const [id, successors] of this.#successors) {
      successors.missing = successors.missing.filter((member) => !this.#knows(member))
      if (successors.missing.length === 0) this.#successors.delete(id)
    }
    const isExclusive = this.#lease === undefined || (this.#lease.knowsAllHolders && this.isInTerm)
    this.#isConfirmed = this.hasJoined && this.#successors.size === 0 && (isExclusive || this.#self.weight === 0)
    for (const peer of this.#peers.values()) {
      if (peer.missing.length > 0) peer.missing = peer.missing.filter((member) => !this.#knows(member))
      // A moved volume looks like a copy until its former process is declared failed. It does not announce itself again.
      if (peer.wasApart && this.#lease?.isApart(peer.id) === false) peer.seen = 0
      const oldest = peer.candidate === undefined ? this.#firstVersion : this.#version
      const hasConfirmed = peer.seen >= oldest && peer.seen <= this.#version && peer.missing.length === 0
      const isHolder = this.#ownsAny(peer.held)
      if (isHolder) holders.push(peer)
      if (!hasConfirmed) this.#isConfirmed = false
      if (peer.isWithheld) this.scheduleFlush(0) // the digests may be equal now
      if (hasConfirmed && !isHolder) {
        peer.deadline = Number.POSITIVE_INFINITY
        // The peers do not tell a member about their changes while it has the ring closed.
        peer.pollAt = this.#isWaiting
          ? Math.min(peer.pollAt, now + (peer.isBusy ? MIN_POLL_MS : MAX_POLL_MS))
          : Number.POSITIVE_INFINITY
        peer.isOverdue = false
        peer.pollMs = this.#isWaiting ? MAX_POLL_MS : MIN_POLL_MS
      } else {
        peer.deadline = Math.min(peer.deadline, now + this.#timeoutMs)
        peer.pollAt = Math.min(peer.pollAt, now + peer.pollMs)
      }
    }
    this.#holders = holders
    if (this.#isWaiting) this.#isConfirmed &&= this.#isPrepared
    if (this.#isWaiting && now < this.#waitsForBusyUntil)
      this.#isConfirmed &&= ![...this.#peers.values()].some(({ isBusy }) => isBusy)
    if (this.#isWaiting && this.#isConfirmed) {
      this.#isWaiting = false
      return this.#announce(this.#self, true) // the peers have confirmed only that the ring was closed
    }
    if (this.#isConfirmed)
      this.#history = { own: [this.#self], rivals: this.#rivals(), held: holders.map(({ held }) => held) }
    this.#scheduleNext()
    this.onChange?.()
    env.emit({ type: 'progress', ring: this.ring })
  }

  #knows({ instance, version }: MemberVersion): boolean {
    const peer = this.#byInstance.get(instance)
    return peer === undefined ? this.#context.gone.has(instance) : peer.version >= version || this.#isWaiting
  }

  #ownsAny(shards: ReadonlySet<number>): boolean {
    for (const shard of shards) if (this.isOwner(shard)) return true
    return false
  }

  #scheduleNext(): void {
    this.scheduleFlush(this.#nextEventAt() - this.#context.env.now())
  }

  #nextEventAt(): number {
    let at = Number.POSITIVE_INFINITY
    for (const peer of this.#peers.values())
      at = Math.min(at, peer.isReplyDue ? 0 : peer.pollAt, peer.isOverdue ? at : peer.deadline)
    for (const { deadline } of this.#successors.values()) at = Math.min(at, deadline)
    return at
  }
}

function isListed(peer: Peer): boolean {
  return peer.candidate !== undefined || peer.version === 0
}

/** Returns a 48-bit digest of some members' versions. It does not depend on their order. */
function digestOf(members: readonly MemberVersion[]): number {
  return members.reduce((sum, member) => (sum + hashOf(member)) % DIGEST_RANGE, 0)
}

/** Hashes a `MemberVersion` to a number below `DIGEST_RANGE`. */
function hashOf({ instance, version }: MemberVersion): number {
  const high = avalanche(avalanche(avalanche(instance) ^ (instance / 0x1_0000_0000)) ^ version)
  const low = avalanche(avalanche(avalanche(instance / 0x1_0000_0000) ^ version) ^ instance)
  return (high >>> 0) * 0x1_0000 + (low >>> 16)
}

/** Returns the status to report for a ring that is not open on this member. */
export function closedStatus(ring: string, version: number, seen: number): RingStatus {
  const nothing = {
    cluster: 0,
    weight: 0,
    claims: [],
    held: [],
    members: [],
    digest: 0,
    left: [],
    wantsReply: false,
    isBusy: false,
  }
  return { tag: RING_TAGS.status, ring, isOpen: false, version, seen, ...nothing }
}
