import { randomFloat, sampleItems, shuffle } from 'hearsay-common'
import { invariant } from '../../../core/invariant.ts'
import { graceOf, type Outcome, type StartupEnv, type StartupOptions, type State, Timers } from './env.ts'

/**
 * The maximum number of addresses that are taken from one seed source, or tried at once. The limit is harmless, because
 * reaching one member is enough to get the whole member list.
 */
export const MAX_ADDRESSES = 100
/** How many seeds or former members a node contacts at a time while it searches. */
const BATCH = 3
/** The maximum delay between two rounds of join attempts, for a node that is alone and for one that has peers. */
const MAX_RETRY_MS = { alone: 15_000, member: 30_000 } as const
/**
 * How many members of the cluster look for a missing seed in each tick (half a probe interval), on average. `recent`
 * applies for `recentMs` after a member was lost, when a restart is likely. `later` applies otherwise.
 */
const WATCHERS = { recent: 8, later: 3, recentMs: 300_000 } as const
/**
 * For `forMs` after a member has left, this node asks any new process at that address to join the cluster again. Only
 * the last `max` members that left are remembered.
 */
const DEPARTED = { forMs: 120_000, max: 8 } as const

/** The result of the latest lookup of a seed. */
interface Lookup {
  readonly addresses: readonly string[]
  /** The names that did not resolve. */
  readonly failures: readonly Outcome[]
}

/** The part of a node's start-up that its {@link SeedWatcher} needs. */
export interface SeedWatcherOwner {
  readonly state: State
  readonly hasCluster: boolean
  readonly isSeed: boolean
  onRound(): void
  /** Called when a lookup or a join has ended. */
  onProgress(): void
}

/**
 * Retries joining a node's seeds, and the members that it knew before it restarted. For as long as the node runs, it
 * also pings missing seeds, so that a restarted seed finds the cluster.
 */
export class SeedWatcher {
  readonly #env: StartupEnv
  readonly #options: StartupOptions
  readonly #owner: SeedWatcherOwner
  readonly #tickMs: number
  readonly #random = (): number => this.#env.random()
  readonly #timers: Timers<'retry' | 'watch'>
  readonly #lookups: Lookup[]
  readonly #outcomes = new Map<string, Outcome>()
  /** For each address: when its oldest unfinished join began. */
  readonly #joiningSince = new Map<string, number>()
  /**
   * When a member last answered at each address. The member list cannot show that a seed behind NAT or a load balancer
   * is running, because no member has the seed's address.
   */
  readonly #answeredAt = new Map<string, number>()
  /** The former members' addresses, in the order in which they will be tried. */
  readonly #former: string[]
  /**
   * The addresses of the seeds that are still listed as members, but have not answered since this node's connection to
   * them broke.
   */
  readonly #disconnected = new Set<string>()
  #departed: { readonly name: string; readonly address: string; readonly until: number }[] = []
  #retryMs: number
  #lostAt = Number.NEGATIVE_INFINITY
  /** When the missing seeds may be looked up again, between two rounds. */
  #lookUpAt = 0
  /** Whether the current and the next round of join attempts also include the seeds that are already members. */
  #forces = { current: true, next: true }
  #wasAlone = true

  constructor(env: StartupEnv, options: StartupOptions, owner: SeedWatcherOwner) {
    this.#env = env
    this.#options = options
    this.#retryMs = this.#tickMs = options.swim.probeIntervalMs / 2
    this.#owner = owner
    this.#timers = new Timers(env)
    this.#lookups = options.seeds.map(({ text }) => ({ addresses: [], failures: [pending(text)] }))
    this.#former = [...new Set(options.former.values())]
    shuffle(this.#former, this.#random) // so that nodes that restart together do not all contact the same members
  }

  /** The latest outcome for each address of each seed. */
  get outcomes(): Outcome[] {
    const { self, seeds } = this.#options
    const overdueAt = this.#env.now() - 4 * this.#tickMs
    const outcomeAt = (address: string): Outcome => {
      const status = address === self ? 'self' : this.#env.isAlive(address) && 'member'
      const last = this.#outcomes.get(address) ?? pending(address)
      // While this node has no cluster, a join that has gone unanswered for too long makes the seed `pending` again.
      // That overrides older evidence, such as a refused connection or gossip that the seed is alive.
      const isOverdue = !this.#owner.hasCluster && (this.#joiningSince.get(address) ?? Infinity) < overdueAt
      if (isOverdue && (status || last.status === 'absent')) return pending(address)
      return status ? { address, status } : last
    }
    return this.#lookups.flatMap(({ addresses, failures }, seed) =>
      [...addresses, ...(seeds[seed]?.listsSelf === true ? [self] : [])].map(outcomeAt).concat(failures),
    )
  }

  /** Whether there is a seed with no live member at any of its addresses. */
  get hasMissingSeed(): boolean {
    return this.#watchedSeeds().some(({ isRunning }) => !isRunning)
  }

  stop(): void {
    this.#timers.stop()
  }

  /** Starts a round: joins every seed that is not a member. Rounds overlap, so a slow seed delays no other. */
  retry(): void {
    const env = this.#env
    const isAlone = env.liveCount() <= 1
    if (this.#timers.isStopped) return
    if (isAlone && !this.#wasAlone) this.#retryMs = this.#tickMs
    this.#wasAlone = isAlone
    this.#forces = { current: this.#forces.next, next: false }
    this.#owner.onRound()
    this.#retryAfter(this.#retryMs)
    const maxMs =
      this.#owner.state === 'conflict' ? graceOf(this.#options.swim) : MAX_RETRY_MS[isAlone ? 'alone' : 'member']
    this.#retryMs = Math.min(2 * this.#retryMs, maxMs)
    for (const seed of this.#lookups.keys()) env.lookUp(seed, 'join')
    if (isAlone || this.#owner.state !== 'ready') this.rejoin(BATCH)
    this.#watch()
  }

  /** Starts the next round almost at once, and resets the backoff. */
  retrySoon(): void {
    this.#retryAfter((this.#retryMs = this.#tickMs / 4))
  }

  /** Contacts the next members of the snapshot. */
  rejoin(count: number): void {
    const batch = this.#former.splice(0, count)
    this.#former.push(...batch)
    for (const address of batch) if (!this.#env.isAlive(address)) this.#env.rejoin(address)
  }

  /** Call it as soon as a lookup has found some addresses. */
  onAddresses(addresses: readonly string[], purpose: 'join' | 'watch'): void {
    const env = this.#env
    const others = this.#timers.isStopped ? [] : addresses.filter((address) => address !== this.#options.self)
    const isNew = (address: string): boolean => !this.#isListed(address) && !this.#isConnected(address)
    if (purpose === 'watch')
      return sampleItems(others.filter(isNew), BATCH, this.#random).forEach((address) => env.probe(address))
    const dependsOnSeeds = !this.#owner.hasCluster && !this.#owner.isSeed
    for (const address of others) {
      if (this.#forces.current || !env.isAlive(address)) {
        this.#joiningSince.set(address, this.#joiningSince.get(address) ?? env.now())
        env.join(address)
      } else if (dependsOnSeeds) env.sync(address) // a join would also be announced to the whole cluster
    }
  }

  /** Call it when a lookup has ended. */
  onLookup(seed: number, lookup: Lookup): void {
    // If the lookup itself has failed, as in a DNS outage, keep the seed's previous addresses as the best guess.
    const hasFailed = lookup.addresses.length === 0 && lookup.failures.some(({ status }) => status === 'silent')
    this.#lookups[seed] = hasFailed ? { ...lookup, addresses: this.#lookups[seed]?.addresses ?? [] } : lookup
    const listed = new Set(this.#lookups.flatMap(({ addresses }) => addresses))
    if (this.#outcomes.size + this.#answeredAt.size > 4 * MAX_ADDRESSES * this.#lookups.length)
      for (const known of [this.#outcomes, this.#answeredAt])
        for (const address of known.keys()) if (!listed.has(address)) known.delete(address)
    this.#owner.onProgress()
    this.#watch()
  }

  /**
   * Records the outcome of an attempt to join a seed.
   *
   * @param startedAt - When the join began.
   */
  onOutcome(outcome: Outcome, startedAt: number): void {
    const { address, status } = outcome
    this.#joiningSince.delete(address)
    // A seed that has refused this node's key (`locked`) keeps that status while it is down, because the rest of its
    // cluster may still be running.
    if ((status !== 'silent' && status !== 'absent') || this.#outcomes.get(address)?.status !== 'locked')
      this.#outcomes.set(address, outcome)
    if (status === 'member' || status === 'self') this.#answeredAt.set(address, startedAt)
    this.#owner.onProgress()
    this.#watch()
  }

  /** Call it when a probed address has sent its member list. */
  onAnswer(address: string, startedAt: number): void {
    this.#disconnected.delete(address)
    this.#answeredAt.set(address, Math.max(startedAt, this.#answeredAt.get(address) ?? startedAt))
    if (!this.#owner.hasCluster && !this.#timers.isStopped) this.#env.join(address)
  }

  onMemberList(address: string): void {
    this.#joiningSince.delete(address)
  }

  /**
   * Call it when another node claims this node's name. Makes the next round join even the seeds that are already
   * members, because the cluster admits this node only if it joins again.
   */
  onNameClaimed(): void {
    if (this.#forces.next || this.#lookups.length === 0) return
    this.#forces.next = true
    if (this.#owner.hasCluster) this.#retryAfter(graceOf(this.#options.swim))
  }

  /** Call it when a member is suspected or gone. */
  onMemberLost(): void {
    this.#lostAt = this.#env.now()
    this.#lookUpAt = 0
    this.#watch()
    if (this.#owner.hasCluster) return
    // Forget the old outcomes of seeds that are not alive, and try those seeds again. The outcomes may be stale,
    // because a seed that was waiting for a cluster may have joined one just before it went silent.
    for (const { address, status } of this.#outcomes.values())
      if ((status === 'member' || status === 'absent') && !this.#env.isAlive(address) && this.#outcomes.delete(address))
        this.retrySoon()
  }

  /**
   * Treats a seed as missing as soon as the connection to it breaks, because a seed can restart before the failure
   * detector notices.
   */
  onConnectionLost(address: string): void {
    if (!this.#isListed(address)) return
    this.#disconnected.add(address)
    this.onMemberLost()
  }

  /**
   * Remembers a member that has left, so that this node can ask it to rejoin after a restart. A deploy may have made
   * that member the new seed, and it would then start a second cluster.
   */
  onMemberLeft(name: string, address: string): void {
    const until = this.#env.now() + DEPARTED.forMs
    this.#departed = [...this.#departed, { name, address, until }].slice(-DEPARTED.max)
    this.#watch()
  }

  /** Call it when a member has been removed from the member list. */
  forget(name: string, address: string): void {
    this.#disconnected.delete(address)
    this.#departed = this.#departed.filter((member) => member.name !== name && member.address !== address)
  }

  checkInvariants(): void {
    invariant(this.#lookups.length === 0 || this.#timers.has('retry'), 'a node keeps trying its seeds')
  }

  #watch(): void {
    if (!this.#timers.has('watch') && this.#lookups.length + this.#departed.length > 0)
      this.#timers.set('watch', this.#tickMs, () => this.#onTick())
  }

  /**
   * Pings missing seeds, which is cheaper than a round of joins. Also asks the members that have recently left to
   * rejoin. The timer stops once this node is ready and has neither kind of node to contact.
   */
  #onTick(): void {
    const env = this.#env
    const now = env.now()
    if (this.#owner.state !== 'ready') {
      const joined = this.outcomes.flatMap(({ address, reason }) => (reason === undefined ? address : []))
      const others = this.#lookups.flatMap(({ addresses }) => addresses).filter((address) => !joined.includes(address))
      for (const address of sampleItems(others, BATCH, this.#random)) env.probe(address)
      return this.#watch()
    }
    const isRecent = now < this.#lostAt + WATCHERS.recentMs
    const rank = randomFloat(this.#random) * env.liveCount()
    const watched = this.#watchedSeeds()
    const missing = watched.filter(({ isRunning }) => !isRunning)
    const absent = watched.flatMap((seed) => seed.absent)
    this.#departed = this.#departed.filter(({ until }) => until > now)
    if (rank < WATCHERS.later) for (const { name, address } of this.#departed) env.invite(address, name)
    if (rank < (isRecent ? WATCHERS.recent : WATCHERS.later)) {
      // A seed may return at a new address, so its name is resolved again. To limit lookups, that happens only soon
      // after a member was lost, or while no seed is running.
      if ((isRecent || missing.length === watched.length) && missing.length > 0 && now >= this.#lookUpAt) {
        this.#lookUpAt = now + this.#lookupDelayMs(missing)
        for (const { seed } of sampleItems(missing, BATCH, this.#random)) env.lookUp(seed, 'watch')
      }
      for (const address of sampleItems(absent, BATCH, this.#random)) env.probe(address)
    }
    if (missing.length + absent.length + this.#departed.length > 0) this.#watch()
  }

  /**
   * Returns the delay until the next lookup of missing seeds. It grows with their absence, because a lookup may run a
   * program. A returning seed finds this node if it is a seed too. Otherwise a host name is looked up often enough for
   * the seed's grace period.
   */
  #lookupDelayMs(missing: readonly { readonly seed: number }[]): number {
    const { seeds, swim } = this.#options
    const isAwaited = !this.#owner.isSeed && missing.every(({ seed }) => !seeds[seed]?.text.startsWith('exec:'))
    return Math.min((this.#env.now() - this.#lostAt) / 2, isAwaited ? graceOf(swim) / 2 : MAX_RETRY_MS.member)
  }

  /**
   * Returns the seeds to watch, each with the addresses at which no member is running. An answer from an address shows
   * a running member only if it came well after the last loss of a member, because a member that has left may still
   * answer for a while.
   */
  #watchedSeeds(): { seed: number; isRunning: boolean; absent: string[] }[] {
    const { self, seeds, swim } = this.#options
    const leftAt = this.#lostAt + 3 * graceOf(swim)
    return this.#lookups.flatMap(({ addresses }, seed) => {
      if (seeds[seed]?.isAnnounced !== false || addresses.join() === self) return []
      const others = addresses.filter((address) => address !== self)
      const absent = others.filter((one) => !this.#isConnected(one) && (this.#answeredAt.get(one) ?? leftAt) <= leftAt)
      return { seed, isRunning: absent.length < others.length, absent }
    })
  }

  #isListed(address: string): boolean {
    return this.#lookups.some(({ addresses }) => addresses.includes(address))
  }

  #isConnected(address: string): boolean {
    return this.#env.isAlive(address) && !this.#disconnected.has(address)
  }

  #retryAfter(delayMs: number): void {
    this.#timers.set('retry', delayMs * (0.75 + randomFloat(this.#random) / 2), () => this.retry())
  }
}

function pending(address: string): Outcome {
  return { address, status: 'pending', reason: 'has not answered yet' }
}
