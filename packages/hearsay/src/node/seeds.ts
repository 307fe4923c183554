import { errorMessage, formatHostPort, type HostPort, type NodeWarning, parseAddress } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { Membership } from '../core/ports.ts'
import type { NodeHost } from '../host/host.ts'
import type { SeedSource } from '../host/seed-source.ts'
import { NO_CONNECTION } from '../transport/stream-exchanges.ts'
import { FormerMembers } from './former-members.ts'
import type { Joiner } from './joiner.ts'
import { MEMBER_LIST_WAIT_MS, type Readiness, type SeedOutcome } from './readiness.ts'
import type { RejoinTarget } from './rejoiner.ts'
import { SeedWatcher, type SeedWatcherContext, type WatchedSeed } from './seed-watcher.ts'
import { DEFAULT_PORT } from './settings.ts'

/**
 * The maximum number of seeds taken from one source. More are not needed, because any seed returns the full member
 * list.
 */
const MAX_SEEDS = 100

/**
 * A node that is alone joins the cluster through a member that probes it. This is the minimum time between such joins.
 */
const PROBER_JOIN_INTERVAL_MS = 1000

/** A seed lookup that takes longer than this causes a warning, but is not canceled. */
const SLOW_LOOKUP_MS = 5000

/**
 * How often this node pings the seeds through which it failed to join. The pings run only while the node is alone or
 * not ready.
 */
const SEED_PING_INTERVAL_MS = 500

/**
 * How long a node that is about to leave waits for a missing seed to answer. If one does, the node waits as long again,
 * so that the features on both sides find each other.
 */
const LAST_LOOK_MS = 500

const FOREIGN_CLUSTER = 'ERR_FOREIGN_CLUSTER'

/** The interface that {@link Seeds} needs from its node. */
export interface SeedsContext extends Pick<SeedWatcherContext, 'invite' | 'hasOldKeys'> {
  readonly host: NodeHost
  readonly membership: Membership
  readonly joiner: Joiner
  readonly readiness: Readiness
  /** How long a node waits before it starts a cluster. */
  readonly graceMs: number
  readonly syncWith: (peer: PeerId) => void
  readonly warn: (warning: NodeWarning) => void
}

/** Joins the cluster through one seed address. */
type JoinPeer = (peer: PeerId) => Promise<SeedOutcome>

/** Resolves a node's seeds, and joins them and the node's former members concurrently. */
export class Seeds implements RejoinTarget {
  /**
   * The configured seeds, as discovery sources. A plain address is wrapped in a source that always returns that
   * address.
   */
  readonly sources: readonly SeedSource[]
  readonly watcher: SeedWatcher
  readonly #context: SeedsContext
  readonly #host: NodeHost
  #former = new FormerMembers(new Map(), () => 0)
  /** Whether this node has tried all missing former members since most of the others returned. */
  #hasTriedFormer = false
  /** The lookups in progress. Concurrent attempts share them. */
  readonly #lookups = new Map<string, Promise<unknown>>()
  /** Whether to replay missed user events. Set if the node has been a member before. */
  #shouldReplay = false
  /** The seeds that this node has not joined yet, in the order in which they will be pinged. */
  readonly #unjoined = new Set<PeerId>()
  #isPinging = false
  #hasMetMember = false
  #nextProberJoinAt = 0
  #isClosed = false

  /** @throws {HearsayError} If a seed is malformed. */
  constructor(seeds: readonly string[], context: SeedsContext) {
    this.sources = seeds.map((seed) => context.host.seedSource(seed, DEFAULT_PORT) ?? fixedSeed(seed))
    this.#context = context
    this.#host = context.host
    this.watcher = new SeedWatcher({ ...context, resolve: (source) => this.#resolveSource(source) })
    void context.readiness.ready.then(() => this.watcher.start())
  }

  get isEmpty(): boolean {
    return this.sources.length === 0 && this.#former.isEmpty
  }

  setFormerMembers(members: ReadonlyMap<string, string>): void {
    this.#former = new FormerMembers(members, () => this.#host.random())
    this.#shouldReplay = !this.#former.isEmpty
  }

  /** Loads the optional packages needed by the discovery sources. */
  async load(): Promise<void> {
    for (const source of this.sources) await source.load?.()
  }

  /** Registers this node with the discovery sources that support announcing. */
  announce(): void {
    const { book, self } = this.#host.network
    for (const source of this.sources) source.announce?.(parseAddress(book.describe(self)))
  }

  close(): void {
    this.#isClosed = true
    this.watcher.stop()
    for (const source of this.sources) source.close?.()
  }

  isAlone(): boolean {
    return this.#context.membership.liveCount <= 1
  }

  async joinSeeds(force: boolean): Promise<void> {
    const { readiness, membership, syncWith, graceMs } = this.#context
    const live = this.#livePeers()
    const replay = this.#shouldReplay
    const join: JoinPeer = (peer) => {
      const isMember = !force && live.has(peer)
      if (isMember && readiness.dependsOnSeeds) syncWith(peer) // a join would also be announced to the whole cluster
      return this.#joinPeer(peer, isMember, replay)
    }
    const joinFormer = (addresses: readonly string[]) =>
      Promise.all(addresses.slice(0, MAX_SEEDS).map((address) => this.#joinHost(parseAddress(address), join)))
    const member = readiness.isReady ? undefined : membership.randomLive()
    if (member !== undefined) syncWith(member) // it may have reached the cluster meanwhile
    const former = this.#former
    // A node may start a cluster without its seeds only after it has tried every member that might still run the old one.
    const triesAll = !readiness.isReady && former.hasMajority
    const addresses = former.isEmpty ? new Set<string>() : this.#liveAddresses()
    const joiningSeeds = this.#joinSources(join)
    const joiningFormer = joinFormer(
      triesAll ? former.missing(addresses) : former.next(addresses, !this.#isSearching()),
    )
    const cancel = triesAll
      ? this.#host.schedule(
          Math.min(graceMs, SLOW_LOOKUP_MS),
          () => void joiningFormer.then(() => this.#reportSlowLookups()),
        )
      : undefined
    const [outcomes] = await Promise.all([joiningSeeds, joiningFormer])
    cancel?.()
    if (this.sources.length === 0 && !triesAll && readiness.distance > 0)
      await joinFormer(former.missing(this.#liveAddresses()))
    if (this.#isClosed) return
    this.#hasTriedFormer ||= triesAll
    this.report(this.#refresh(outcomes))
  }

  /** Lets a majority of the former members start without waiting for mute name servers, which can take minutes. */
  #reportSlowLookups(): void {
    if (this.#isClosed || this.#lookups.size === 0) return
    this.#hasTriedFormer = true
    this.report(this.sources.map(({ text }) => ({ seed: text, status: 'unusable', reason: 'lookups are pending' })))
  }

  /** Passes the outcomes of a join attempt to the node's {@link Readiness}. */
  report(outcomes: readonly SeedOutcome[]): void {
    const { readiness } = this.#context
    const { book } = this.#host.network
    readiness.onSeedsTried(outcomes, {
      isReturning: !this.#former.isEmpty,
      hasFormerMajority: this.#hasTriedFormer && this.#former.hasMajority,
      machines: new Set([...this.#livePeers()].map((peer) => book.hostOf(peer))).size,
    })
  }

  /**
   * Joins the missing seeds one last time before this node leaves. A seed may have started a second cluster, which
   * would be all that remains, and which lacks this node's state. Returns undefined if no seed is missing.
   */
  lookBeforeLeaving(): Promise<void> | undefined {
    const { readiness, membership } = this.#context
    if (!readiness.isReady || !this.watcher.hasMissingSeed) return undefined
    const { liveCount } = membership
    const wait = (): Promise<void> => new Promise((resolve) => this.#host.schedule(LAST_LOOK_MS, resolve))
    return Promise.race([this.joinSeeds(false), wait()]).then(() =>
      membership.liveCount > liveCount ? wait() : undefined,
    )
  }

  /** An attempt lasts until its slowest seed times out. A seed that refused the connection may have joined meanwhile. */
  #refresh(outcomes: readonly SeedOutcome[]): readonly SeedOutcome[] {
    const { book } = this.#host.network
    if (outcomes.every(({ status }) => status !== 'absent')) return outcomes
    const live = new Map([...this.#livePeers()].map((peer) => [book.describe(peer), peer]))
    return outcomes.map((outcome) => {
      const peer = outcome.status === 'absent' ? live.get(outcome.seed) : undefined
      return peer === undefined ? outcome : { seed: outcome.seed, status: 'member', peer }
    })
  }

  /** Call when this node learns of another member. */
  onMember(name: string): void {
    const { readiness } = this.#context
    const hadMajority = this.#former.hasMajority
    this.#former.onMember(name, true)
    if (this.#former.hasMajority && !hadMajority) this.#host.schedule(MEMBER_LIST_WAIT_MS, () => this.#retryIfWaiting())
    if (this.#hasMetMember) return
    this.#hasMetMember = true
    this.#host.schedule(MEMBER_LIST_WAIT_MS, () => {
      readiness.onJoined()
      this.#retryIfWaiting()
    })
  }

  /** Call when a member has failed or left. */
  onMemberGone(name: string): void {
    this.#former.onMember(name, false)
    this.watcher.onMemberLost()
  }

  #retryIfWaiting(): void {
    if (this.#context.readiness.distance > 0 && !this.#isClosed) void this.joinSeeds(false)
  }

  /**
   * Joins the cluster through `prober`, a member whose probe arrived while this node was alone. This lets a restarted
   * node rejoin quickly, even without seeds.
   */
  joinProber(prober: PeerId): void {
    const now = this.#host.now()
    if (now < this.#nextProberJoinAt) return
    this.#nextProberJoinAt = now + PROBER_JOIN_INTERVAL_MS
    this.#host.defer(() => void this.#context.joiner.joinPeer(prober, { replay: this.#shouldReplay }))
  }

  /**
   * Accepts an invitation. A node that has left its cluster returns only instead of starting a new one, and only if it
   * has seeds: without any, it is meant to be alone.
   */
  onInvited(inviter: PeerId, isAsSeed: boolean): void {
    if (isAsSeed || (this.sources.length > 0 && this.#context.readiness.isAboutToStart)) this.joinProber(inviter)
  }

  schedule(delayMs: number, action: () => void): () => void {
    return this.#host.schedule(delayMs, action)
  }

  jitter(): number {
    return this.#host.random() / 0x100000000
  }

  async #joinSources(join: JoinPeer): Promise<SeedOutcome[]> {
    const { book, self } = this.#host.network
    const startedAt = this.#host.now()
    const results = await Promise.all(
      this.sources.map(async (source) => ({ source, outcomes: await this.#joinSource(source, join) })),
    )
    const toWatched = ({ source, outcomes }: (typeof results)[number]): WatchedSeed => {
      const found = outcomes.filter((outcome) => !('reason' in outcome) || outcome.ip !== undefined)
      const isRunning = found.some((outcome) => outcome.seed !== book.describe(self) && hasAnswered(outcome))
      const answeredAt = isRunning ? startedAt : Number.NEGATIVE_INFINITY
      return { source, addresses: found.map(({ seed }) => seed), answeredAt }
    }
    // A source that announces its nodes leads a restarted node to the others.
    this.watcher.update(results.filter(({ source }) => source.announce === undefined).map(toWatched))
    return results.flatMap(({ outcomes }) => outcomes)
  }

  async #joinSource(source: SeedSource, join: JoinPeer): Promise<SeedOutcome[]> {
    const seed = source.text
    let hosts: readonly HostPort[]
    try {
      hosts = await this.#find(source)
    } catch (error) {
      this.#warn(seed, errorMessage(error))
      return [{ seed, status: 'unusable', reason: 'discovery failed' }]
    }
    const outcomes = (await Promise.all(hosts.map((host) => this.#joinHost(host, join)))).flat()
    if (source.announce !== undefined) return [...outcomes, { seed, status: 'self' }]
    return outcomes.length > 0 ? outcomes : [{ seed, status: 'absent', reason: 'found no address' }]
  }

  async #find(source: SeedSource): Promise<readonly HostPort[]> {
    const hosts = await this.#lookUp(`source ${source.text}`, source.text, () => this.#host.track(source.find()))
    return hosts.slice(0, MAX_SEEDS)
  }

  async #resolveSource(source: SeedSource): Promise<PeerId[]> {
    const hosts = await this.#find(source)
    return (await Promise.all(hosts.map((host) => this.#resolve(host).catch(() => [])))).flat()
  }

  async #joinHost({ host, port }: HostPort, join: JoinPeer): Promise<SeedOutcome[]> {
    const seed = formatHostPort(host, port)
    let peers: readonly PeerId[]
    try {
      peers = await this.#resolve({ host, port })
    } catch (error) {
      this.#warn(seed, `the seed ${seed} cannot be resolved: ${errorMessage(error)}; check the name and the DNS server`)
      const isUnknownName = (error as { readonly code?: unknown }).code === 'ENOTFOUND'
      return [{ seed, status: isUnknownName ? 'absent' : 'unusable', reason: 'cannot be resolved' }]
    }
    return Promise.all(peers.slice(0, MAX_SEEDS).map(join))
  }

  #resolve({ host, port }: HostPort): Promise<readonly PeerId[]> {
    const seed = formatHostPort(host, port)
    return this.#lookUp(seed, seed, () => this.#host.network.resolve(host, port))
  }

  async #joinPeer(peer: PeerId, isMember: boolean, replay: boolean): Promise<SeedOutcome> {
    const { book, self } = this.#host.network
    const seed = book.describe(peer)
    const ip = book.hostOf(peer)
    if (peer === self) return { seed, status: 'self' }
    if (isMember) return { seed, status: 'member', peer }
    this.#watch(peer)
    const failure = await this.#context.joiner.joinPeer(peer, { replay })
    if (failure !== undefined) {
      const { refused, reason } = failure
      const isAbsent = refused || reason.includes(FOREIGN_CLUSTER)
      const status = isAbsent ? 'absent' : reason.startsWith(NO_CONNECTION) ? 'silent' : 'unusable'
      return { seed, status, reason, ip }
    }
    this.#unjoined.delete(peer)
    if (this.isAlone()) return { seed, status: 'self' } // another address of this node, or a load balancer that chose it
    this.#shouldReplay = false
    return { seed, status: 'member', peer }
  }

  #watch(peer: PeerId): void {
    if (this.#unjoined.size < MAX_SEEDS) this.#unjoined.add(peer)
    if (this.#isPinging) return
    this.#isPinging = true
    this.#host.schedule(SEED_PING_INTERVAL_MS, () => this.#pingNext())
  }

  /**
   * Pings the next seed that this node has not joined. Pings are sent more often than join attempts, so they detect a
   * newly started seed sooner.
   */
  #pingNext(): void {
    const { membership } = this.#context
    const [peer] = this.#unjoined
    this.#isPinging = false
    if (peer === undefined || !this.#isSearching()) return this.#unjoined.clear()
    this.#unjoined.delete(peer)
    this.#watch(peer)
    membership.ping(peer, () => this.#host.defer(() => this.#onSeedAck(peer)))
  }

  #onSeedAck(peer: PeerId): void {
    if (!this.#isSearching()) return
    void this.joinSeeds(false)
    this.#context.membership.pull(peer, () => this.#isSearching()) // in case the join waits for an earlier connection attempt
    this.#unjoined.delete(peer)
  }

  #isSearching(): boolean {
    return !this.#isClosed && (this.isAlone() || !this.#context.readiness.isReady)
  }

  #lookUp<T>(key: string, seed: string, start: () => Promise<T>): Promise<T> {
    const pending = this.#lookups.get(key) as Promise<T> | undefined
    if (pending !== undefined) return pending
    const cancelWarning = this.#host.schedule(SLOW_LOOKUP_MS, () =>
      this.#warn(seed, `the seed ${seed} has not been resolved after ${SLOW_LOOKUP_MS} ms; check the DNS server`),
    )
    const lookup = start().finally(() => {
      cancelWarning()
      this.#lookups.delete(key)
    })
    this.#lookups.set(key, lookup)
    return lookup
  }

  #warn(seed: string, message: string): void {
    if (!this.#isClosed) this.#context.warn({ code: 'ERR_DISCOVERY', message, peer: seed })
  }

  #liveAddresses(): Set<string> {
    const { book } = this.#host.network
    return new Set([...this.#livePeers()].map((peer) => book.describe(peer)))
  }

  #livePeers(): ReadonlySet<PeerId> {
    const live = [...this.#context.membership.members()].filter(({ state }) => state === 'alive' || state === 'suspect')
    return new Set(live.map(({ peer }) => peer))
  }
}

/** Returns whether some process is running at a seed's address. */
function hasAnswered(outcome: SeedOutcome): boolean {
  if (!('reason' in outcome)) return true
  return outcome.status === 'unusable' || outcome.reason.includes(FOREIGN_CLUSTER)
}

function fixedSeed(text: string): SeedSource {
  const address = parseAddress(text, DEFAULT_PORT)
  return { text: formatHostPort(address.host, address.port), find: () => Promise.resolve([address]) }
}
