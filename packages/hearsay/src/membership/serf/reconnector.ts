import { randomFloat, randomInt } from 'hearsay-common'
import type { Env, PeerId, TimerId } from '../../core/env.ts'
import type { Membership, MemberView } from '../../core/ports.ts'
import type { SerfEvent } from './events.ts'
import type { SerfOptions } from './options.ts'
import type { SerfMemberTable } from './serf-member-table.ts'

/** Returns the process instance id from a member's metadata, or `undefined` if the metadata has none. */
export type InstanceOf = (meta: Uint8Array) => number | undefined

/** The average number of members that ping lost members in each interval. It does not depend on the cluster size. */
const PINGERS = 3
/**
 * If the local health score reaches this value, this node assumes that it is cut off, and pings lost members in every
 * interval.
 */
const CUT_OFF_HEALTH = 2
/**
 * The number of extra ping rounds after a lost member returns. These rounds quickly reveal whether other lost members
 * are back too.
 */
const QUICK_ROUNDS = 3
/** The interval between quick ping rounds, as a fraction of `reconnectPingIntervalMs`. */
const QUICK_FRACTION = 0.3
/**
 * Index ranges that divide the list of lost members, which is sorted newest first. Each ping round picks one member
 * from each range, so recently lost members are pinged most often.
 */
const RECENCY_RANGES = [
  [0, 1],
  [1, 8],
  [8, Number.POSITIVE_INFINITY],
] as const
/** The maximum number of reaped members that this node still tries to reconnect to. */
const MAX_REAPED = 32
/**
 * The reconnection schedule for dormant members: reaped members that this node has stopped pinging. The cluster as a
 * whole makes about one attempt every `intervals` × `reconnectIntervalMs`. Attempts stop after `timeouts` ×
 * `reconnectTimeoutMs`.
 */
const DORMANT = { intervals: 6, timeouts: 30 } as const

/** A suspected, failed or reaped member. */
interface LostMember extends Pick<MemberView, 'node' | 'peer' | 'meta'> {
  state: 'suspect' | 'failed' | 'reaped'
  /** When this node stopped pinging the reaped member. */
  dormantAt?: number
  /** Whether a node of another cluster has answered at the member's address. */
  isAddressReused: boolean
}

/** The timer kinds that the Serf layer reserves for its {@link Reconnector}. */
interface Timers {
  readonly reconnect: number
  readonly reconnectPing: number
}

/**
 * Heals partitions by pinging suspected and failed ("lost") members. When a lost member answers, this node fetches its
 * member list. The list is merged only if it belongs to this node's cluster (see docs/internals/design.md#partitions-heal-by-pings).
 */
export class Reconnector {
  readonly #env: Env
  readonly #membership: Membership
  readonly #members: SerfMemberTable
  readonly #options: SerfOptions
  readonly #timers: Timers
  readonly #instanceOf: InstanceOf
  /** The lost members by name, in the order in which they were lost. */
  readonly #lost = new Map<string, LostMember>()
  readonly #random = (): number => this.#env.random()
  #pingTimer: TimerId = 0
  #quickRounds = 0
  #nextPullAt = 0
  #isStopped = false

  constructor(
    env: Env,
    membership: Membership,
    members: SerfMemberTable,
    options: SerfOptions,
    timers: Timers,
    instanceOf: InstanceOf,
  ) {
    this.#env = env
    this.#membership = membership
    this.#members = members
    this.#options = options
    this.#timers = timers
    this.#instanceOf = instanceOf
  }

  /** Starts the timers with a random offset, so that nodes that start together do not reconnect in lockstep. */
  start(): void {
    this.#env.setTimer(randomFloat(this.#random) * this.#options.reconnectIntervalMs, this.#timers.reconnect, 0)
    // a member that was paused for long does not know that it has been removed
    this.#membership.onUnknownProber((peer) => this.#pullIfDue(peer))
  }

  /** Ends all attempts, because this node is leaving. */
  stop(): void {
    this.#isStopped = true
  }

  /** Starts retrying a member. */
  add({ node, peer, meta }: MemberView, state: 'suspect' | 'failed'): void {
    this.delete(node)
    this.#lost.set(node, { node, peer, meta, state, isAddressReused: false })
    if (this.#pingTimer === 0) this.#schedulePings(state === 'suspect' ? 1 : randomFloat(this.#random))
  }

  /** Handles a member that has joined or returned. */
  onJoined(node: string): void {
    const hasReturned = this.#lost.has(node)
    this.delete(node)
    if (!hasReturned || this.#lost.size === 0 || this.#quickRounds > 0) return
    this.#quickRounds = QUICK_ROUNDS
    this.#schedulePings(QUICK_FRACTION)
  }

  /** Stops retrying a member that is alive again, has left or has been removed. */
  delete(node: string): void {
    const lost = this.#lost.get(node)
    this.#lost.delete(node)
    if (lost?.state === 'reaped') this.#emit({ type: 'address-released', peer: lost.peer })
  }

  /** Marks a failed member for further reconnection attempts, even though it is about to be reaped. */
  retain(node: string): void {
    const lost = this.#lost.get(node)
    if (lost === undefined) return
    lost.state = 'reaped'
    this.#emit({ type: 'address-retained', peer: lost.peer })
  }

  /**
   * Forgets the oldest reaped members. On the majority side of a partition, this node also stops pinging all other
   * reaped members. It still tries to reconnect to them occasionally, because both sides might believe that they are
   * the majority.
   */
  prune(): void {
    const now = this.#env.now()
    const oldest = now - DORMANT.timeouts * this.#options.reconnectTimeoutMs
    for (const { node, isAddressReused, dormantAt = now } of this.#withState('reaped'))
      if (isAddressReused || dormantAt < oldest) this.delete(node)
    const isMajority = this.#active().length < Math.min(this.#membership.liveCount, MAX_REAPED)
    for (const { node } of this.#withState('reaped').slice(0, -MAX_REAPED)) this.delete(node)
    if (isMajority) for (const lost of this.#withState('reaped')) lost.dormantAt ??= now
  }

  /**
   * Randomly decides whether to reconnect to a failed member over TCP, as Serf does. Across the cluster, each failed
   * member gets about one attempt per interval.
   */
  onReconnectTimer(): void {
    this.#env.setTimer(this.#options.reconnectIntervalMs, this.#timers.reconnect, 0)
    const failed = this.#active().filter(({ state }) => state !== 'suspect')
    const dormant = this.#withState('reaped').filter(({ dormantAt }) => dormantAt !== undefined)
    this.#retryOne(failed, failed.length)
    this.#retryOne(dormant, 1 / DORMANT.intervals)
  }

  /**
   * Tries to reconnect to a random candidate, with a probability that falls as the cluster grows.
   * @param attempts - How many attempts the whole cluster makes, on average.
   */
  #retryOne(candidates: readonly LostMember[], attempts: number): void {
    if (candidates.length === 0 || this.#isStopped) return
    const chosen = candidates[randomInt(this.#random, candidates.length)] as LostMember
    if (randomFloat(this.#random) * this.#membership.liveCount < attempts) this.#pull(chosen.peer)
  }

  /** Runs one round of pings. */
  onPingTimer(): void {
    const { health, liveCount } = this.#membership
    const isUrgent = this.#quickRounds > 0 || health >= CUT_OFF_HEALTH
    this.#pingTimer = 0
    const active = this.#active()
    this.#quickRounds = active.length === 0 ? 0 : Math.max(0, this.#quickRounds - 1)
    if (active.length === 0 || this.#isStopped) return
    this.#schedulePings(this.#quickRounds > 0 ? QUICK_FRACTION : 1)
    if (!isUrgent && randomFloat(this.#random) * liveCount >= PINGERS) return
    const candidates = active.filter(({ isAddressReused }) => !isAddressReused).reverse()
    for (const [start, end] of RECENCY_RANGES) {
      const count = Math.min(end, candidates.length) - start
      if (count <= 0) return
      const lost = candidates[start + randomInt(this.#random, count)] as LostMember
      this.#membership.ping(lost.peer, () => this.#onAck(lost))
    }
  }

  #schedulePings(intervals: number): void {
    this.#env.clearTimer(this.#pingTimer)
    this.#pingTimer = this.#env.setTimer(
      intervals * this.#options.reconnectPingIntervalMs,
      this.#timers.reconnectPing,
      0,
    )
  }

  #onAck(lost: LostMember): void {
    if (this.#lost.get(lost.node) !== lost) return
    this.#membership.reportActive(lost.peer)
    if (lost.state !== 'suspect') this.#pullIfDue(lost.peer)
  }

  /** Fetches a peer's member list. Does nothing if this node has just fetched a member list from any peer. */
  #pullIfDue(peer: PeerId): void {
    if (this.#env.now() < this.#nextPullAt || this.#isStopped) return
    this.#nextPullAt = this.#env.now() + this.#options.reconnectPingIntervalMs * QUICK_FRACTION
    this.#pull(peer)
  }

  #pull(peer: PeerId): void {
    this.#membership.pull(peer, (theirs) => {
      const isSameCluster = this.#isSameCluster(theirs)
      for (const lost of this.#lost.values()) {
        if (lost.peer !== peer || lost.state === 'suspect') continue
        const isThere = theirs.some((member) => member.node === lost.node && member.peer === peer && isLive(member))
        lost.isAddressReused = !isSameCluster || !isThere
      }
      return isSameCluster && !this.#isStopped
    })
  }

  /**
   * Returns whether a peer's member list belongs to this node's cluster. Any one of these is enough:
   *
   * - The list contains a live member that this node knows, and that member has not restarted.
   * - The list's only live member has restarted at its old address, and this node has not reaped that member.
   * - Two known members have restarted at their old addresses. Members that this node no longer pings do not count,
   *   because their machines may now run another cluster.
   */
  #isSameCluster(theirs: readonly MemberView[]): boolean {
    let restarted = 0
    let hasUnreaped = false
    for (const member of theirs) {
      const entry = this.#members.get(member.node)
      const known = entry ?? this.#lost.get(member.node)
      if (known?.peer !== member.peer || entry?.status === 'left' || !isLive(member)) continue
      if (this.#instanceOf(known.meta) === this.#instanceOf(member.meta)) return true
      if (this.#lost.get(member.node)?.dormantAt === undefined) restarted++
      hasUnreaped ||= entry !== undefined
    }
    return restarted >= 2 || (hasUnreaped && theirs.filter(isLive).length === 1)
  }

  #active(): LostMember[] {
    return [...this.#lost.values()].filter(({ dormantAt }) => dormantAt === undefined)
  }

  #withState(state: LostMember['state']): LostMember[] {
    return [...this.#lost.values()].filter((lost) => lost.state === state)
  }

  #emit(event: SerfEvent): void {
    this.#env.emit(event)
  }
}

function isLive({ state }: MemberView): boolean {
  return state === 'alive' || state === 'suspect'
}
