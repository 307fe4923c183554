import { randomFloat, sampleItems } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { Membership, MemberView } from '../core/ports.ts'
import type { NodeHost } from '../host/host.ts'
import type { SeedSource } from '../host/seed-source.ts'

/** The number of rounds within the time that a seed waits before it starts a cluster. */
const ROUNDS_PER_GRACE = 4
/** The average number of members that take part in a round. It does not depend on the cluster size. */
const WATCHERS = { recent: 8, later: 3 } as const
/** For this long after a member has gone, a restart is likely. */
const RECENT_MS = 5 * 60_000
/** A member that has left may still answer for this long, so an answer does not show that it is staying. */
const LEAVING_MS = 15_000
/** The limits on inviting the members that have left: for how long, and how many of the latest. */
const DEPARTED = { forMs: 2 * 60_000, max: 8 } as const
/** The maximum number of seeds, and of addresses for each seed, that a node contacts in one round. */
const MAX_PER_ROUND = 3

/** The interface that a {@link SeedWatcher} needs from its node. */
export interface SeedWatcherContext {
  readonly host: NodeHost
  readonly membership: Membership
  /** How long a seed waits before it starts a cluster. */
  readonly graceMs: number
  /** See `Swim.invite`. Sends one invitation for each key, because the recipient may have missed a key rotation. */
  readonly invite: (peer: PeerId, name?: string) => void
  readonly hasOldKeys: () => boolean
  /** Looks up a source's current addresses. */
  readonly resolve: (source: SeedSource) => Promise<readonly PeerId[]>
}

/** One entry of a node's seeds. If it has several addresses, a restarted seed finds the live ones by itself. */
export interface WatchedSeed {
  readonly source: SeedSource
  /** The addresses that it resolved to last. */
  addresses: readonly string[]
  /**
   * When the latest exchange began that some process at the seed answered. A seed behind NAT or a load balancer is
   * never a member's address, so only its answers show that it is running.
   */
  answeredAt: number
}

/**
 * Finds a seed that returns before that seed starts a second cluster. A restarted seed may know no address but its own,
 * so the members that list it must contact it.
 *
 * A missing seed is watched for five minutes after a member has gone. If no other seed is running, it is watched until
 * it returns. A member that has left is invited back for two minutes, because a deploy may have made it the new seed.
 * Nothing is sent while all seeds are members and nobody has left.
 */
export class SeedWatcher {
  readonly #context: SeedWatcherContext
  readonly #random = (): number => this.#context.host.random()
  #seeds: readonly WatchedSeed[] = []
  #departed: readonly { readonly name: string; readonly peer: PeerId; readonly until: number }[] = []
  /** The seeds that count as members, but have not answered since their connection broke. */
  readonly #disconnected = new Set<PeerId>()
  #lostAt = Number.NEGATIVE_INFINITY
  #state: 'waiting' | 'idle' | 'watching' | 'stopped' = 'waiting'
  #isUdpBlocked: boolean

  constructor(context: SeedWatcherContext) {
    this.#context = context
    this.#isUdpBlocked = !context.host.network.hasDatagrams
  }

  /** Whether some seed leads to no live member. */
  get hasMissingSeed(): boolean {
    return this.#missing(this.#otherSeeds()).length > 0
  }

  /** Call when the node is ready. */
  start(): void {
    if (this.#state === 'waiting') this.#state = 'idle'
    this.#wake()
  }

  stop(): void {
    this.#state = 'stopped'
  }

  /** Sets the seeds, as a join attempt has found them. */
  update(seeds: readonly WatchedSeed[]): void {
    this.#seeds = seeds
    if (this.hasMissingSeed) this.#wake()
  }

  /** Call when a member is suspected, has failed or has left. */
  onMemberLost(): void {
    this.#lostAt = this.#context.host.now()
    this.#wake()
  }

  /** Call when a connection has broken. A seed can crash and restart before any probe reaches it. */
  onConnectionLost(peer: PeerId): void {
    const address = this.#context.host.network.book.describe(peer)
    const others = this.#otherSeeds().flatMap(({ addresses }) => addresses)
    if (!others.includes(address)) return
    this.#disconnected.add(peer)
    this.onMemberLost()
  }

  /** Call when a member has left. */
  onMemberLeft(name: string, peer: PeerId): void {
    const until = this.#context.host.now() + DEPARTED.forMs
    this.#departed = [...this.#departed, { name, peer, until }].slice(-DEPARTED.max)
    this.#wake()
  }

  /** Call when a member has joined, or has been removed from the member list. */
  forget(name: string, peer: PeerId): void {
    this.#disconnected.delete(peer)
    this.#departed = this.#departed.filter((member) => member.name !== name && member.peer !== peer)
  }

  /** Makes the watcher also use TCP, because some member's datagrams do not arrive. */
  onUdpBlocked(): void {
    this.#isUdpBlocked = true
  }

  #wake(): void {
    if (this.#state !== 'idle' || this.#seeds.length + this.#departed.length === 0) return
    this.#state = 'watching'
    this.#context.host.schedule(this.#context.graceMs / ROUNDS_PER_GRACE, () => this.#onRound())
  }

  #onRound(): void {
    if (this.#state !== 'watching') return
    const { host, membership, invite } = this.#context
    const isRecent = host.now() < this.#lostAt + RECENT_MS
    this.#state = 'idle'
    const rank = randomFloat(this.#random) * membership.liveCount
    this.#departed = this.#departed.filter(({ until }) => until > host.now())
    if (rank < WATCHERS.later) for (const { name, peer } of this.#departed) invite(peer, name)
    if (rank < (isRecent ? WATCHERS.recent : WATCHERS.later)) {
      const seeds = this.#otherSeeds()
      const missing = this.#missing(seeds)
      const isOver = missing.length === 0 || (!isRecent && missing.length < seeds.length)
      if (isOver && this.#departed.length === 0) return
      if (!isOver) for (const seed of sampleItems(missing, MAX_PER_ROUND, this.#random)) void this.#lookFor(seed)
    }
    this.#wake()
  }

  #otherSeeds(): WatchedSeed[] {
    const { book, self } = this.#context.host.network
    const own = book.describe(self)
    return this.#seeds.filter(({ addresses }) => addresses.length !== 1 || addresses[0] !== own)
  }

  #missing(seeds: readonly WatchedSeed[]): WatchedSeed[] {
    const silent = seeds.filter(({ answeredAt }) => answeredAt <= this.#lostAt + LEAVING_MS)
    if (silent.length === 0) return []
    const { book, self } = this.#context.host.network
    const others = [...this.#context.membership.members()].filter(
      ({ state, peer }) => state === 'alive' && peer !== self && !this.#disconnected.has(peer),
    )
    const alive = new Set(others.map(({ peer }) => book.describe(peer)))
    return silent.filter(({ addresses }) => !addresses.some((address) => alive.has(address)))
  }

  /** The seed is looked up again, because the seed may return at another address. */
  async #lookFor(seed: WatchedSeed): Promise<void> {
    const { host, membership, resolve, invite, hasOldKeys } = this.#context
    const peers = await resolve(seed.source).catch(() => []) // the regular join attempts report the error
    if (this.#state === 'stopped') return
    const { book, self } = host.network
    const live = new Set([...membership.members()].filter(isLive).map(({ peer }) => peer))
    const candidates = peers.filter((peer) => peer !== self && (!live.has(peer) || this.#disconnected.has(peer)))
    seed.addresses = peers.map((peer) => book.describe(peer))
    for (const peer of sampleItems(candidates, MAX_PER_ROUND, this.#random)) {
      if (hasOldKeys()) invite(peer) // this node's own requests use the primary key, which the seed may lack
      if (this.#isUdpBlocked) this.#pull(seed, peer)
      else membership.ping(peer, () => host.defer(() => this.#pull(seed, peer)))
    }
  }

  /** Fetches a seed's member list, and joins the seed unless this node is in that list. */
  #pull(seed: WatchedSeed, peer: PeerId): void {
    const { host, membership } = this.#context
    const startedAt = host.now()
    if (this.#state === 'stopped') return
    membership.pull(peer, (theirs) => {
      this.#disconnected.delete(peer)
      seed.answeredAt = Math.max(seed.answeredAt, startedAt)
      return this.#state !== 'stopped' && !theirs.some((member) => member.peer === host.network.self && isLive(member))
    })
  }
}

function isLive({ state }: MemberView): boolean {
  return state === 'alive' || state === 'suspect'
}
