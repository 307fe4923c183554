import { avalanche, randomInt, StepLimit, type Steps } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import type { RuntimeEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import { backedOff, reducedFanout } from '../../../core/overload.ts'
import type { MemberGoneEvent, MemberJoinedEvent, Peers } from '../../../core/ports.ts'
import type { Signatures, Verification } from '../../../core/signatures.ts'
import { entryBytes, isListable, OwnerState, weightOf } from './owner-state.ts'
import {
  BUCKETS,
  CATALOG_TAGS,
  type CatalogEvent,
  type CatalogMessage,
  CHUNK_BYTES,
  type Cursor,
  type Delta,
  MAX_ENTRY_BYTES,
  MAX_LISTED,
  MAX_OWNERS,
} from './protocol.ts'
import { announcement, deltaBytes, retain, signDelta, verifyDelta } from './signed-deltas.ts'

const TIMERS = { push: 0, antiEntropy: 1, catchUp: 2 } as const
/** The minimum interval between pushes. Changes made during the interval are sent together. */
const PUSH_INTERVAL_MS = 50
const ANTI_ENTROPY_MS = 1000
/** How long to wait for a response before pulling the same owner's state again. */
const PULL_TIMEOUT_MS = 250
/**
 * How long a new node tries to get every member's state. After that, it accepts a copy of the catalog from any member
 * that has already synced.
 */
const FULL_SYNC_MS = 2000
/** How long this node tries to get a member's services. After that, the catalog counts as synced without them. */
const GIVE_UP_MS = 15_000
/** A replica holds both old and new entries during a transfer. */
const MAX_REPLICA = { bytes: 2 * MAX_LISTED.bytes, weight: 2 * MAX_LISTED.weight }
/** Bounds the tombstones, which have no weight. */
const MAX_REPLICA_ENTRIES = 32_000
/** An upper bound on an entry's size in bytes, not counting its value. */
const MAX_KEY_BYTES = 1024
/** The maximum number of replicas kept for owners that are not in the member list yet. */
const MAX_UNKNOWN_OWNERS = 256
const UNKNOWN_OWNER_TTL_MS = 30_000
/**
 * The approximate number of members that fetch a new member's state directly. The rest get the state through gossip.
 */
const DIRECT_PULLS = 16
/** An upper bound on the size of an encoded message, not counting its deltas. */
const MESSAGE_OVERHEAD_BYTES = 32

/** The other live members, with their instance ids. */
export interface CatalogPeers extends Pick<Peers, 'liveCount' | 'sample' | 'randomLive' | 'nameOf'> {
  instanceOf(peer: PeerId): number | undefined
}

interface Replica {
  readonly state: OwnerState
  /** The member that owns the state. Undefined until the owner is a live member. */
  member: { readonly name: string; readonly peer: PeerId } | undefined
  readonly createdAt: number
  pulledAt: number
  /**
   * The changes after this version still have to be forwarded to other members. They are forwarded once the replica is
   * complete.
   */
  pushFrom: number | undefined
  /** In strict mode, the most recently applied signed deltas. Only signed deltas can be forwarded to other members. */
  retained?: readonly Delta[]
}

/**
 * Replicates each member's entries to all other members. Every node forwards each change once. Periodic checksum
 * comparisons repair missed changes. See the feature's README.
 */
export class CatalogGossip implements Layer<CatalogMessage> {
  readonly eventTypes: readonly string[] = ['member-joined', 'member-gone']
  /** This node's entries. Change them with {@link write}. */
  readonly own: OwnerState
  readonly #env: Env<CatalogMessage, CatalogEvent>
  readonly #peers: CatalogPeers
  /** The signing service. Present only in strict mode. */
  readonly #signatures: Signatures | undefined
  readonly #replicas = new Map<number, Replica>()
  readonly #byName = new Map<string, Replica>()
  /** The replicas that are waiting for a transfer to start or finish. Only replicas of live members are included. */
  readonly #incomplete = new Set<Replica>()
  /** The states whose changes have not been pushed yet. Each maps to its version before those changes. */
  readonly #unpushed = new Map<OwnerState, number>()
  /**
   * Rejects large version jumps. This node overrides a forged update by using a higher version, so a forged update must
   * never reach the maximum version.
   */
  readonly #versions = new StepLimit()
  /** Caches the result of each delta's signature check. Filled by {@link prepare}. */
  #prepared: WeakMap<Delta, Verification> | undefined
  #sums: number[] | undefined
  #pushedAt = Number.NEGATIVE_INFINITY
  #catchUpAttempts: number | undefined
  #isStarted = false
  #joinedAt = Number.POSITIVE_INFINITY
  #isReady = false

  constructor(env: Env<CatalogMessage, CatalogEvent>, peers: CatalogPeers, instance: number, signatures?: Signatures) {
    this.#signatures = signatures
    this.#env = env
    this.#peers = peers
    this.own = new OwnerState(instance)
  }

  /**
   * Whether the first sync is complete. To complete it, this node must either receive every live member's state or copy
   * the catalog of a synced member.
   */
  get isReady(): boolean {
    return this.#isReady
  }

  /** The live members whose state is still empty here, although this node has been asking for it for a long time. */
  get unreadable(): string[] {
    const empty = [...this.#incomplete].filter((replica) => replica.state.version === 0 && this.#hasGivenUp(replica))
    return empty.flatMap(({ member }) => member?.name ?? [])
  }

  /** Returns a live member's state. Returns undefined if the state is incomplete, or too large to list. */
  stateOf(member: string): OwnerState | undefined {
    const state = this.#byName.get(member)?.state
    return state?.isComplete === true && isListable(state) ? state : undefined
  }

  /** Sets or deletes one of this node's keys. */
  write(key: string, value: Uint8Array | undefined): void {
    this.#queuePush(this.own, this.own.version)
    this.own.write(key, value)
    this.#sums = undefined
  }

  /**
   * Uses reliable connections to send this node's changes that are newer than version `since`. The normal push still
   * happens. Call this method when there is no time to recover from a lost datagram.
   */
  pushReliably(since: number): void {
    const deltas = this.#deltasFor(this.own, { version: since, floor: 0 }, CHUNK_BYTES)
    if (deltas.length === 0) return
    for (const peer of this.#peers.sample(DIRECT_PULLS))
      this.#env.send(peer, { tag: CATALOG_TAGS.push, deltas }, 'connection')
  }

  /** Call this method once the node has received the whole member list. */
  onJoined(): void {
    this.#joinedAt = this.#env.now()
    this.#checkReady()
    if (!this.#isReady) this.#catchUp(0)
  }

  start(): void {
    this.#isStarted = true
    this.#unpushed.clear()
    this.#env.setTimer(this.#random(ANTI_ENTROPY_MS), TIMERS.antiEntropy, 0)
  }

  *prepare(_from: PeerId, message: CatalogMessage): Steps {
    for (const delta of 'deltas' in message ? message.deltas : []) {
      const replica = this.#replicas.get(delta.owner)
      if (!this.#signatures || replica?.member === undefined || delta.latest <= replica.state.version) continue
      ;(this.#prepared ??= new WeakMap()).set(delta, verifyDelta(this.#signatures, delta, replica.member.name))
      yield
    }
  }

  onMessage(from: PeerId, message: CatalogMessage): void {
    switch (message.tag) {
      case CATALOG_TAGS.push:
        return this.#onPush(from, message.deltas)
      case CATALOG_TAGS.checksums:
        return this.#onChecksums(from, message)
      case CATALOG_TAGS.pull:
        return this.#onPull(from, message)
      case CATALOG_TAGS.response:
        return this.#onResponse(from, message)
    }
  }

  onTimer(kind: number): void {
    if (kind === TIMERS.push) this.#push()
    else if (kind === TIMERS.antiEntropy) this.#runAntiEntropy()
    else this.#onCatchUpTimer()
  }

  onEvent(event: MemberJoinedEvent | MemberGoneEvent | RuntimeEvent): void {
    if (event.type !== 'member-joined' && event.type !== 'member-gone') return
    const { node: name, peer } = event.member
    this.#sums = undefined
    if (event.type === 'member-joined') return this.#addMember(name, peer)
    const replica = this.#byName.get(name)
    if (replica?.member?.peer !== peer) return
    this.#forget(replica)
    this.#checkReady()
  }

  #addMember(name: string, peer: PeerId): void {
    const owner = this.#peers.instanceOf(peer)
    if (owner === undefined) return
    const previous = this.#byName.get(name)
    if (previous !== undefined) this.#forget(previous)
    const replica = this.#replicas.get(owner) ?? this.#createReplica(owner)
    replica.member = { name, peer }
    this.#byName.set(name, replica)
    if (this.#peers.liveCount === 2) this.#queuePush(this.own, 0) // no peer has heard of this node's entries
    if (replica.state.isComplete) this.#env.emit({ type: 'state-changed', member: name })
    else this.#markIncomplete(replica)
  }

  #createReplica(owner: number): Replica {
    const state = new OwnerState(owner)
    const createdAt = this.#env.now()
    const replica = { state, member: undefined, createdAt, pulledAt: Number.NEGATIVE_INFINITY, pushFrom: undefined }
    this.#replicas.set(owner, replica)
    return replica
  }

  #forget(replica: Replica): void {
    this.#replicas.delete(replica.state.owner)
    this.#incomplete.delete(replica)
    if (replica.member !== undefined) this.#byName.delete(replica.member.name)
  }

  #queuePush(state: OwnerState, since: number): void {
    if (this.#unpushed.size === 0 && this.#isStarted) {
      const delayMs = Math.ceil(this.#pushedAt + PUSH_INTERVAL_MS - this.#env.now())
      this.#env.setTimer(Math.max(0, delayMs), TIMERS.push, 0)
    }
    this.#unpushed.set(state, Math.min(since, this.#unpushed.get(state) ?? since))
  }

  /**
   * Returns the deltas that a replica at `cursor` lacks. In strict mode, only signed deltas can be forwarded. If this
   * node lacks the signed deltas, the result only announces the latest version.
   */
  #deltasFor(state: OwnerState, cursor: Pick<Cursor, 'version' | 'floor'>, maxBytes: number): readonly Delta[] {
    const signatures = this.#signatures
    if (signatures === undefined || state === this.own) {
      const delta = state.deltaFor(cursor, maxBytes)
      return delta === undefined ? [] : [signatures === undefined ? delta : signDelta(signatures, delta)]
    }
    const deltas = this.#replicas.get(state.owner)?.retained?.filter(({ latest }) => latest > cursor.version) ?? []
    return deltas[0] !== undefined && deltas[0].since <= cursor.version ? deltas : [announcement(state)]
  }

  /** Pushes changes to peers. If a change does not fit in a datagram, only its version is sent. */
  #push(): void {
    this.#pushedAt = this.#env.now()
    const budget = this.#env.packetBudget - MESSAGE_OVERHEAD_BYTES
    const packets: Delta[][] = []
    let free = 0
    const changes = [...this.#unpushed].flatMap(([state, version]) =>
      this.#deltasFor(state, { version, floor: 0 }, budget),
    )
    for (const change of changes) {
      const delta = deltaBytes(change) > budget ? announcement(change) : change
      if (deltaBytes(delta) > free) {
        packets.push([])
        free = budget
      }
      packets.at(-1)?.push(delta)
      free -= deltaBytes(delta)
    }
    this.#unpushed.clear()
    // With ln(n) + c targets, a push misses any member at all with probability e^-c (Kermarrec et al. 2003).
    const fanout = 4 + Math.ceil(0.7 * (32 - Math.clz32(this.#peers.liveCount)))
    for (const peer of this.#peers.sample(reducedFanout(this.#env, fanout)))
      for (const deltas of packets) this.#env.send(peer, { tag: CATALOG_TAGS.push, deltas }, 'datagram')
  }

  #onPush(from: PeerId, deltas: readonly Delta[]): void {
    const behind: Replica[] = []
    for (const delta of deltas) {
      this.#refute(delta)
      const replica = this.#replicas.get(delta.owner) ?? this.#admitUnknown(delta)
      if (replica === undefined || delta.latest <= replica.state.version) continue
      replica.pushFrom ??= replica.state.version
      this.#apply(from, replica, delta)
      if (delta.latest > replica.state.version && replica.member !== undefined) behind.push(replica)
    }
    if (this.#signatures === undefined) this.#pull(from, this.#notBeingPulled(behind), false)
    else this.#pullFromOwners(deltas)
  }

  /** Fetches the announced versions that are missing on this node. Each request goes directly to the owner. */
  #pullFromOwners(announced: readonly Cursor[]): void {
    for (const { owner, latest } of announced) {
      const replica = this.#replicas.get(owner)
      if (replica?.member !== undefined && latest > replica.state.version)
        this.#pull(replica.member.peer, this.#notBeingPulled([replica]), false)
    }
  }

  /**
   * Refutes a forged version of this node's state by raising this node's version number above the forged one.
   * Otherwise, a peer that holds the forgery would ignore this node's changes.
   */
  #refute({ owner, latest }: Cursor): void {
    if (this.#signatures !== undefined) return // no replica has accepted it
    if (owner !== this.own.owner || latest <= this.own.version || !this.#versions.admits(latest)) return
    this.own.refute(latest)
    this.#sums = undefined
    this.#queuePush(this.own, 0)
  }

  /**
   * Creates a replica for an owner that is not a member yet, if the limits allow. An owner's data can arrive before
   * this node learns that the owner has joined.
   */
  #admitUnknown(delta: Delta): Replica | undefined {
    if (this.#signatures !== undefined) return undefined
    const hasRoom = this.#replicas.size - this.#byName.size < MAX_UNKNOWN_OWNERS
    const isWhole = delta.since === 0 && delta.version === delta.latest
    return hasRoom && isWhole && delta.owner !== this.own.owner ? this.#createReplica(delta.owner) : undefined
  }

  /** Returns whether a delta has its owner's signature and can be applied to the replica. */
  #isAuthentic(signatures: Signatures, from: PeerId, { state, member }: Replica, delta: Delta): boolean {
    const isAnnouncement = delta.signature === undefined && delta.entries.length === 0
    if (isAnnouncement || member === undefined || delta.latest <= state.version) return false
    const signer = this.#prepared?.get(delta) ?? verifyDelta(signatures, delta, member.name)
    if (signer === 'invalid') signatures.reportForgery(this.#peers.nameOf(from), 'catalog entry')
    const lacksDeletions = delta.since > 0 && Math.max(state.version, state.floor) < delta.floor
    const isWhole = delta.version === delta.latest
    return typeof signer === 'object' && !signer.isRevoked && !lacksDeletions && (isWhole || from === member.peer)
  }

  #apply(from: PeerId, replica: Replica, delta: Delta): boolean {
    const { state, member } = replica
    if (this.#signatures !== undefined && !this.#isAuthentic(this.#signatures, from, replica, delta)) return false
    const kept = state.isResetBy(delta) ? new OwnerState(state.owner) : state
    const isOverLimit =
      kept.entries.size + delta.entries.length > MAX_REPLICA_ENTRIES ||
      kept.bytes + deltaBytes(delta) > (member === undefined ? CHUNK_BYTES : MAX_REPLICA.bytes) ||
      delta.entries.reduce((sum, { value }) => sum + weightOf(value), kept.weight) > MAX_REPLICA.weight
    if (isOverLimit || delta.entries.some((entry) => entryBytes(entry) > MAX_KEY_BYTES + MAX_ENTRY_BYTES)) {
      this.#env.emit({ type: 'state-too-large', member: member?.name })
      return false
    }
    if (!this.#versions.admits(delta.latest) || !state.apply(delta)) return false
    if (member !== undefined) this.#env.emit({ type: 'entries-received', member: member.name, entries: delta.entries })
    this.#sums = undefined
    if (this.#signatures !== undefined) replica.retained = retain(replica.retained ?? [], delta)
    replica.pulledAt = Number.NEGATIVE_INFINITY
    if (state.isComplete) this.#onComplete(replica)
    else if (member !== undefined) this.#markIncomplete(replica)
    return true
  }

  #onComplete(replica: Replica): void {
    if (replica.pushFrom !== undefined) this.#queuePush(replica.state, replica.pushFrom)
    replica.pushFrom = undefined
    this.#incomplete.delete(replica)
    const type = isListable(replica.state) ? 'state-changed' : 'state-too-large'
    if (replica.member !== undefined) this.#env.emit({ type, member: replica.member.name })
    this.#checkReady()
  }

  #runAntiEntropy(): void {
    this.#env.setTimer(backedOff(this.#env, ANTI_ENTROPY_MS), TIMERS.antiEntropy, 0)
    const peer = this.#peers.randomLive()
    if (peer !== undefined) this.#send(peer, { tag: CATALOG_TAGS.checksums, sums: this.#checksums(), isReply: false })
    if (this.#replicas.size === this.#byName.size) return
    for (const replica of this.#replicas.values())
      if (replica.member === undefined && this.#env.now() > replica.createdAt + UNKNOWN_OWNER_TTL_MS)
        this.#forget(replica)
  }

  #checksums(): readonly number[] {
    if (this.#sums !== undefined) return this.#sums
    const sums = Array.from({ length: BUCKETS }, () => 0)
    const add = ({ owner, version }: OwnerState): void => {
      sums[owner % BUCKETS] = ((sums[owner % BUCKETS] as number) + avalanche(avalanche(owner | 0) ^ version)) >>> 0
    }
    add(this.own)
    for (const { state } of this.#byName.values()) add(state)
    return (this.#sums = sums)
  }

  #onChecksums(from: PeerId, { sums, isReply }: CatalogMessage & { tag: typeof CATALOG_TAGS.checksums }): void {
    const ours = this.#checksums()
    if (ours.every((sum, bucket) => sum === sums[bucket])) return
    if (!isReply) this.#send(from, { tag: CATALOG_TAGS.checksums, sums: ours, isReply: true })
    const differs = ({ state: { owner } }: Replica): boolean => ours[owner % BUCKETS] !== sums[owner % BUCKETS]
    this.#sendPull(from, this.#notBeingPulled([...this.#byName.values()].filter(differs)), false)
  }

  #markIncomplete(replica: Replica): void {
    this.#incomplete.add(replica)
    if (this.#catchUpAttempts !== undefined) return
    this.#catchUpAttempts = 0
    this.#env.setTimer(PULL_TIMEOUT_MS, TIMERS.catchUp, 0)
  }

  #onCatchUpTimer(): void {
    const attempt = this.#catchUpAttempts ?? 0
    this.#catchUpAttempts = this.#incomplete.size === 0 ? undefined : attempt + 1
    if (this.#catchUpAttempts === undefined) return
    this.#env.setTimer(PULL_TIMEOUT_MS * Math.min(4, 1 + (attempt >> 2)), TIMERS.catchUp, 0)
    this.#catchUp(attempt)
  }

  /**
   * Asks one member for all the states that are incomplete on this node. That member is either a random member or the
   * owner of one of the states.
   */
  #catchUp(attempt: number): void {
    const replicas = this.#notBeingPulled([...this.#incomplete])
    if (replicas.length === 0) return
    const isDirect = attempt % 2 === 0 && this.#random(this.#peers.liveCount) < DIRECT_PULLS * (attempt + 1)
    const peer = isDirect ? replicas[this.#random(replicas.length)]?.member?.peer : this.#peers.randomLive()
    const namesAll = replicas.length === this.#incomplete.size && replicas.length <= MAX_OWNERS
    if (peer !== undefined) this.#pull(peer, replicas, this.#isOverdue && namesAll)
  }

  get #isOverdue(): boolean {
    return !this.#isReady && this.#env.now() >= this.#joinedAt + FULL_SYNC_MS
  }

  #notBeingPulled(replicas: readonly Replica[]): Replica[] {
    return replicas.filter(({ pulledAt }) => this.#env.now() >= pulledAt + PULL_TIMEOUT_MS)
  }

  /**
   * Requests updates for `replicas` from the member `from`. Also sets each replica's `pulledAt`, which briefly blocks
   * further requests. In strict mode, `pulledAt` is set only if `from` owns the replica, so that asking other members
   * never delays asking the owner.
   */
  #pull(from: PeerId, replicas: readonly Replica[], isFirstSync: boolean): void {
    for (const replica of replicas)
      if (this.#signatures === undefined || from === replica.member?.peer) replica.pulledAt = this.#env.now()
    this.#sendPull(from, replicas, isFirstSync)
  }

  #sendPull(to: PeerId, replicas: readonly Replica[], isFirstSync: boolean): void {
    if (replicas.length === 0) return
    const states = replicas.slice(0, MAX_OWNERS).map(({ state }) => state)
    const cursors = states.map(({ owner, version, floor, latest }) => ({ owner, version, floor, latest }))
    this.#send(to, { tag: CATALOG_TAGS.pull, cursors, isFirstSync })
  }

  #onPull(from: PeerId, pull: CatalogMessage & { tag: typeof CATALOG_TAGS.pull }): void {
    const deltas: Delta[] = []
    const remaining: number[] = []
    let free = CHUNK_BYTES
    for (const cursor of new Map(pull.cursors.map((each) => [each.owner, each])).values()) {
      this.#refute(cursor)
      const state = cursor.owner === this.own.owner ? this.own : this.#replicas.get(cursor.owner)?.state
      if (state === undefined || state.version <= cursor.version) continue
      const some = free > 0 ? this.#deltasFor(state, cursor, free) : []
      if (!some.some(({ version, latest }) => version === latest)) remaining.push(cursor.owner)
      deltas.push(...some)
      for (const delta of some) free -= deltaBytes(delta)
    }
    const isSettled = ({ owner }: Cursor): boolean => {
      const replica = this.#replicas.get(owner)
      return replica === undefined ? owner === this.own.owner : replica.state.isComplete || this.#hasGivenUp(replica)
    }
    const isFirstSync = pull.isFirstSync && this.#isReady && pull.cursors.every(isSettled)
    if (deltas.length > 0 || isFirstSync)
      this.#send(from, { tag: CATALOG_TAGS.response, deltas, remaining, isFirstSync })
  }

  #onResponse(from: PeerId, response: CatalogMessage & { tag: typeof CATALOG_TAGS.response }): void {
    let hasAdvanced = false
    for (const delta of response.deltas) {
      const replica = this.#replicas.get(delta.owner)
      if (replica !== undefined && this.#apply(from, replica, delta)) hasAdvanced = true
    }
    const remaining = response.remaining.flatMap((owner) => this.#replicas.get(owner) ?? [])
    if (hasAdvanced) this.#pull(from, remaining, response.isFirstSync) // a duplicate response starts no second transfer
    if (this.#signatures !== undefined) this.#pullFromOwners(response.deltas)
    const maySettle = this.#signatures === undefined ? this.#hasJoined : this.#isOverdue
    if (response.isFirstSync && remaining.length === 0 && maySettle) this.#becomeReady()
  }

  #hasGivenUp({ createdAt }: Replica): boolean {
    return this.#env.now() >= createdAt + GIVE_UP_MS
  }

  get #hasJoined(): boolean {
    return Number.isFinite(this.#joinedAt)
  }

  #checkReady(): void {
    if (this.#hasJoined && this.#incomplete.size === 0) this.#becomeReady()
  }

  #becomeReady(): void {
    if (this.#isReady) return
    this.#isReady = true
    this.#env.emit({ type: 'ready' })
  }

  #send(to: PeerId, message: CatalogMessage): void {
    const fits = this.#env.sizeOf(message) <= this.#env.packetBudget - MESSAGE_OVERHEAD_BYTES
    this.#env.send(to, message, fits ? 'datagram' : 'connection')
  }

  #random(bound: number): number {
    return randomInt(() => this.#env.random(), bound)
  }
}
