import { parseAddress, randomFloat, sampleItems, shuffle } from 'hearsay-common'
import { invariant } from '../../../core/invariant.ts'
import type { SwimOptions } from '../../../membership/swim/options.ts'

/** The states of a node's start-up, each with the states that can follow it. See README.md. */
export const TRANSITIONS: Readonly<Record<State, readonly State[]>> = {
  waiting: ['candidate', 'conflict', 'joining', 'ready'],
  candidate: ['waiting', 'conflict', 'joining', 'ready'],
  conflict: ['waiting', 'candidate', 'joining', 'ready'],
  joining: ['ready'],
  ready: [],
}
/** One of the keys of {@link TRANSITIONS}. */
export type State = 'waiting' | 'candidate' | 'conflict' | 'joining' | 'ready'

/** The most addresses that are taken from one source, or tried at once. Any member returns the whole member list. */
export const MAX_ADDRESSES = 100
/** How many seeds or former members a node contacts at a time while it searches. */
const BATCH = 3
/** A longer chain of nodes that wait for each other is treated as a cycle. */
const MAX_CHAIN = 8
/** The most waiting peers that a node remembers. */
const MAX_WAITING = 1024
/** The most polls that a node makes without seeing a chain grow, and their number per tick. Each carries a member list. */
const POLLS = 10
/** How much longer than the grace period a node waits for one silent machine. */
const LOST_MACHINE_MS = 25_000
/** The longest delay between two rounds. */
const MAX_RETRY_MS = { alone: 15_000, member: 30_000 } as const
/** How many members look for a missing seed per tick, on average: while a restart is likely, and later. */
const WATCHERS = { recent: 8, later: 3, recentMs: 300_000 } as const
/** For how long the members that have left are invited back, and how many of the latest. */
const DEPARTED = { forMs: 120_000, max: 8 } as const

/** The result of contacting a seed. See README.md. */
export interface Outcome {
  readonly address: string
  readonly status: 'self' | 'member' | 'absent' | 'foreign' | 'silent' | 'unusable' | 'pending'
  /** Why it could not be joined. */
  readonly reason?: string
}

/** The inputs that a node has before it starts. */
export interface StartupOptions {
  /** This node's address. */
  readonly self: string
  /** The entries of `join`. A source that announces this node finds the others, and may make it a seed. */
  readonly seeds: readonly { readonly text: string; readonly isAnnounced: boolean; readonly listsSelf: boolean }[]
  /** The members of the snapshot: their addresses by name. */
  readonly former: ReadonlyMap<string, string>
  /** Whether the snapshot was written with other seeds, and so may describe another cluster. */
  readonly hasMoved: boolean
  /** From {@link graceOf}, or 0 if no member of a running cluster can be looking for this node. */
  readonly graceMs: number
  readonly swim: Pick<SwimOptions, 'pauseToleranceMs' | 'probeIntervalMs'>
}

/** The world around a {@link Startup}. No method calls back before it has returned. */
export interface StartupEnv {
  /** A monotonic clock that stands still while the process is paused and cannot respond. */
  now(): number
  random(): number
  schedule(delayMs: number, action: () => void): () => void
  liveCount(): number
  /** The number of machines on which this node and the live members run. */
  machines(): number
  isAlive(address: string): boolean
  /** Resolves a seed. Leads to {@link Startup.onAddresses} and {@link Startup.onLookup}. */
  lookUp(seed: number, purpose: 'join' | 'watch'): void
  /** Leads to {@link Startup.onOutcome}. */
  join(address: string): void
  /** Joins an address, if the cluster there knows this node or one of its former members. */
  rejoin(address: string): void
  /** Exchanges member lists with a member, by default a random one. */
  sync(address?: string): void
  /** Pings an address. If it answers, calls {@link Startup.onAnswer}, and joins it unless it lists this node. */
  probe(address: string): void
  invite(address: string, name: string): void
  onSeedsTried(): void
  /** @param hasFounded - Whether this node has started the cluster. */
  onReady(hasFounded: boolean): void
  /** Called with the former members that a restart of the whole cluster has not brought back. */
  onMissing(members: readonly (readonly [name: string, address: string])[]): void
  /** Called when all seeds have been tried again, and the node has waited for long enough to say why. */
  onStalled(): void
}

/** The result of the latest lookup of a seed. */
interface Lookup {
  readonly addresses: readonly string[]
  /** The names that did not resolve. */
  readonly failures: readonly Outcome[]
}

/**
 * Returns how long a node waits before it starts a cluster. A member that is looking for the node may be paused for the whole
 * tolerance, and then needs a tick and a round trip.
 */
export function graceOf({ pauseToleranceMs, probeIntervalMs }: StartupOptions['swim']): number {
  return Math.max(pauseToleranceMs, probeIntervalMs) + probeIntervalMs
}

/** Decides whether a node joins a cluster, waits, or starts one, and afterward looks for missing seeds. See README.md. */
export class Startup {
  state: State = 'waiting'
  /** In the state `conflict`: the address of the member that has this node's name. */
  rival: string | undefined
  /** Whether any seed has been a member. */
  hasMetSeed = false
  readonly #env: StartupEnv
  readonly #options: StartupOptions
  readonly #tickMs: number
  readonly #startedAt: number
  readonly #random = (): number => this.#env.random()
  readonly #timers = new Map<string, () => void>()
  readonly #lookups: Lookup[]
  readonly #outcomes = new Map<string, Outcome>()
  /** When a member last answered at an address. A seed behind NAT or a load balancer is never a member's address. */
  readonly #answeredAt = new Map<string, number>()
  /** The {@link distance} that each waiting peer has reported. */
  readonly #waiting = new Map<string, number>()
  /** The former members' addresses, in the order in which they will be tried. */
  readonly #former: string[]
  readonly #returned = new Set<string>()
  /** The seeds that count as members, but have not answered since their connection broke. */
  readonly #disconnected = new Set<string>()
  #departed: { readonly name: string; readonly address: string; readonly until: number }[] = []
  #retryMs: number
  #candidateSince = 0
  #lostAt = Number.NEGATIVE_INFINITY
  #pollsLeft = 0
  /** The seed that has not answered the latest poll yet. */
  #polled: string | undefined
  /** Whether the current round, and the next one, also join the seeds that are members. */
  #forces = { current: true, next: true }
  #wasAlone = true
  #hasTriedSeeds = false
  /** Whether other nodes have waited with this one, as they do when a whole cluster starts. */
  #isColdStart = false
  #isStopped = false

  constructor(env: StartupEnv, options: StartupOptions) {
    this.#env = env
    this.#options = options
    this.#retryMs = this.#tickMs = options.swim.probeIntervalMs / 2
    this.#startedAt = env.now()
    this.#lookups = options.seeds.map(({ text }) => ({ addresses: [], failures: [pending(text)] }))
    this.#former = [...new Set(options.former.values())]
    shuffle(this.#former, this.#random) // so that nodes that restart together do not all contact the same members
  }

  /** The latest outcome for each address of each seed. */
  get outcomes(): Outcome[] {
    const { self, seeds } = this.#options
    const outcomeAt = (address: string): Outcome => {
      const status = address === self ? 'self' : this.#env.isAlive(address) && 'member'
      return status ? { address, status } : (this.#outcomes.get(address) ?? pending(address))
    }
    return this.#lookups.flatMap(({ addresses, failures }, seed) =>
      [...addresses, ...(seeds[seed]?.listsSelf === true ? [self] : [])].map(outcomeAt).concat(failures),
    )
  }

  /**
   * The length of the chain of seeds from this node to a ready one. It is 0 in a cluster, and 1 if this node is a seed or
   * cannot reach its seeds. Otherwise it is 1 more than the lowest among its seeds, so it never stops rising in a cycle.
   */
  get distance(): number {
    return this.#hasCluster ? 0 : this.#judge().distance
  }

  /** For how much longer a candidate waits for a silent machine, in milliseconds. */
  get lostMachineMs(): number {
    const isWaiting = this.state === 'candidate' && this.#judge().awaitsMachine
    return isWaiting ? this.#startedAt + this.#options.graceMs + LOST_MACHINE_MS - this.#env.now() : 0
  }

  /** Whether some seed leads to no live member. */
  get hasMissingSeed(): boolean {
    return this.#missingSeeds().missing.length > 0
  }

  start(): void {
    if (this.#lookups.length + this.#former.length > 0) this.retry()
    if (this.#former.length > 0) this.#after('former', this.#tickMs, () => this.#update())
    this.#update()
  }

  stop(): void {
    this.#isStopped = true
    for (const cancel of this.#timers.values()) cancel()
    this.#timers.clear()
  }

  /** Starts a round: joins every seed that is not a member. Rounds overlap, so a slow seed delays no other. */
  retry(): void {
    const env = this.#env
    const isAlone = env.liveCount() <= 1
    if (this.#isStopped) return
    if (isAlone && !this.#wasAlone) this.#retryMs = this.#tickMs
    this.#wasAlone = isAlone
    this.#forces = { current: this.#forces.next, next: false }
    this.#polled = undefined
    this.#retryAfter(this.#retryMs)
    const maxMs = this.state === 'conflict' ? graceOf(this.#options.swim) : MAX_RETRY_MS[isAlone ? 'alone' : 'member']
    this.#retryMs = Math.min(2 * this.#retryMs, maxMs)
    for (const seed of this.#lookups.keys()) env.lookUp(seed, 'join')
    if (this.state !== 'ready') env.sync() // a member may have reached the cluster meanwhile
    if ((isAlone || this.state !== 'ready') && !this.#options.hasMoved) this.#rejoin(BATCH)
    this.#watch()
  }

  /** Starts a cluster, whatever the seeds say. Returns false if this node has one. */
  bootstrap(): boolean {
    if (this.#hasCluster) return false
    this.#becomeReady(true)
    return true
  }

  /** Call it as soon as a lookup has found some addresses. */
  onAddresses(addresses: readonly string[], purpose: 'join' | 'watch'): void {
    const env = this.#env
    const others = this.#isStopped ? [] : addresses.filter((address) => address !== this.#options.self)
    const missing = others.filter((address) => !this.#isConnected(address))
    if (purpose === 'watch') return sampleItems(missing, BATCH, this.#random).forEach((address) => env.probe(address))
    const dependsOnSeeds = !this.#hasCluster && !this.#judge().isSeed
    for (const address of others) {
      if (this.#forces.current || !env.isAlive(address)) env.join(address)
      else if (dependsOnSeeds) env.sync(address) // a join would also be announced to the whole cluster
    }
  }

  /** Call it when a lookup has ended. */
  onLookup(seed: number, lookup: Lookup): void {
    this.#lookups[seed] = lookup
    const listed = new Set(this.#lookups.flatMap(({ addresses }) => addresses))
    if (this.#outcomes.size + this.#answeredAt.size > 4 * MAX_ADDRESSES * this.#lookups.length)
      for (const known of [this.#outcomes, this.#answeredAt])
        for (const address of known.keys()) if (!listed.has(address)) known.delete(address)
    this.#onProgress()
  }

  /** @param startedAt - When the join began. */
  onOutcome(outcome: Outcome, startedAt: number): void {
    const { address, status } = outcome
    this.#outcomes.set(address, outcome)
    if (status === 'member' || status === 'self') this.#answeredAt.set(address, startedAt)
    this.#onProgress()
  }

  /** Call it when a probed address has sent its member list. */
  onAnswer(address: string, startedAt: number): void {
    this.#disconnected.delete(address)
    this.#answeredAt.set(address, Math.max(startedAt, this.#answeredAt.get(address) ?? startedAt))
    if (!this.#hasCluster && !this.#isStopped) this.#env.join(address)
  }

  /** Call it after merging a peer's member list. @param distance - The peer's own {@link distance}. */
  onMemberList(address: string, distance: number): void {
    if (this.#hasCluster) return
    this.rival = undefined
    if (address === this.#polled) this.#polled = undefined
    if (distance > (this.#waiting.get(address) ?? 1)) this.#pollsLeft = POLLS
    if (distance === 0) {
      this.#waiting.delete(address)
      this.#enter('joining')
    } else if (this.#waiting.size < MAX_WAITING || this.#waiting.has(address)) this.#waiting.set(address, distance)
    this.#isColdStart ||= distance > 0
    this.#update()
  }

  /** Call it instead of {@link onMemberList} if the list has a live member with this node's name at another address. */
  onNameTaken(rival: string): void {
    if (this.#hasCluster) return
    if (this.state !== 'conflict') this.#retryAfter((this.#retryMs = this.#tickMs / 4)) // it may be a predecessor that has exited
    this.rival = rival
    this.#after('conflict', 3 * graceOf(this.#options.swim), () => {
      this.rival = undefined
      this.#update()
    })
    this.#update()
  }

  /** Call it when another node claims this node's name. The members admit this node only if it joins again. */
  onNameClaimed(): void {
    if (this.#forces.next || this.#lookups.length === 0) return
    this.#forces.next = true
    if (this.#hasCluster) this.#retryAfter(graceOf(this.#options.swim))
  }

  /** A probe or an invitation shows that a cluster is running, however long the join with its sender takes. */
  onFound(): void {
    this.#candidateSince = this.#env.now()
  }

  /** Call it when this node has joined another one, for whatever reason. */
  onJoined(): void {
    this.#onSeedsTried()
    this.#update()
  }

  onMember(name: string, address: string): void {
    if (this.#options.former.has(name)) this.#returned.add(name)
    this.forget(name, address)
    if (this.state === 'ready' || this.#timers.has('member')) return
    // The member's list normally arrives with it. If it has only been heard of, this node asks.
    this.#after('member', this.#tickMs, () => {
      if (!this.#hasCluster) this.#env.sync()
      this.onJoined()
    })
  }

  /** Call it when a member is suspected, or with its name when it is gone. */
  onMemberLost(name?: string): void {
    if (name !== undefined) this.#returned.delete(name)
    this.#lostAt = this.#env.now()
    this.#update()
    this.#watch()
  }

  /** A seed can crash and restart before any probe of the failure detector reaches it. */
  onConnectionLost(address: string): void {
    if (!this.#lookups.some(({ addresses }) => addresses.includes(address))) return
    this.#disconnected.add(address)
    this.onMemberLost()
  }

  /** A member that has left is invited back, because a deploy may have made it the new seed. */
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
    const hasTimer = (name: string): boolean => this.#isStopped || this.#timers.has(name)
    invariant(this.state !== 'candidate' || hasTimer('grace'), 'a candidate has a deadline')
    invariant(this.state !== 'conflict' || hasTimer('conflict'), 'a name conflict expires')
    invariant(this.state !== 'joining' || hasTimer('member'), 'a node that has found its cluster becomes ready')
    invariant(this.#lookups.length === 0 || hasTimer('retry'), 'a node keeps trying its seeds')
    invariant(this.state !== 'ready' || this.#hasTriedSeeds, 'a ready node has tried its seeds')
  }

  get #hasCluster(): boolean {
    return this.state === 'joining' || this.state === 'ready'
  }

  /** Applies the rules of README.md for who may start a cluster. */
  #judge(): { isSeed: boolean; mayStart: boolean; awaitsMachine: boolean; distance: number } {
    const { former, hasMoved, seeds } = this.#options
    const { outcomes } = this
    const having = (...statuses: Outcome['status'][]): string[] => [
      ...new Set(outcomes.flatMap(({ address, status }) => (statuses.includes(status) ? address : []))),
    ]
    const members = having('member')
    const isSeed = having('self').length > 0 || seeds.length === 0
    const isReturning = former.size > 0 && !hasMoved
    const responded = Number(isSeed) + members.length
    const isClear = having('silent', 'unusable', 'pending').length < (isReturning ? responded : Math.min(1, responded))
    const silentMachines = new Set(having('silent').map((address) => parseAddress(address).host))
    const lacksOneMachine =
      !isClear &&
      responded > 0 &&
      silentMachines.size === 1 &&
      having('unusable', 'pending').length === 0 &&
      this.#env.machines() > 1
    const isOpen = isClear || lacksOneMachine
    const chain = members.map((address) => this.#waiting.get(address) ?? 1)
    const distance = isSeed || !isOpen ? 1 : 1 + Math.min(MAX_CHAIN, ...chain)
    const isInCycle = distance > Math.min(MAX_CHAIN, this.#env.liveCount())
    const hasMajority = isReturning && 2 * (this.#returned.size + 1) > former.size + 1
    const mayStart = hasMajority || (isOpen && (isSeed || isInCycle))
    return { isSeed, mayStart, awaitsMachine: lacksOneMachine && !hasMajority, distance }
  }

  #update(): void {
    const now = this.#env.now()
    if (this.state === 'ready' || this.#isStopped) return
    if (!this.#timers.has('former') && this.outcomes.every(isSettled)) this.#onSeedsTried()
    if (this.state === 'joining') {
      if (this.#hasTriedSeeds) this.#becomeReady(false)
      else if (!this.#timers.has('member')) this.#after('member', this.#tickMs, () => this.onJoined())
      return
    }
    const { mayStart, distance } = this.#judge()
    const wasCandidate = this.state === 'candidate'
    this.#enter(this.rival === undefined ? (mayStart ? 'candidate' : 'waiting') : 'conflict')
    if (this.state !== 'candidate') return this.#poll(distance)
    if (!wasCandidate) {
      this.#candidateSince = now
      this.#rejoin(MAX_ADDRESSES) // any of them may still run the old cluster
    }
    const leftMs = Math.max(this.#candidateSince + this.#options.graceMs - now, this.lostMachineMs)
    if (leftMs < 1) this.#becomeReady(true)
    else this.#after('grace', leftMs, () => this.#update())
  }

  #enter(state: State): void {
    invariant(state === this.state || TRANSITIONS[this.state].includes(state), 'start-up follows its transitions')
    this.state = state
  }

  #becomeReady(hasFounded: boolean): void {
    const { former, swim } = this.#options
    this.#enter('ready')
    this.rival = undefined
    this.#onSeedsTried()
    this.#env.onReady(hasFounded)
    for (const address of this.#waiting.keys()) this.#env.sync(address)
    this.#waiting.clear()
    this.#watch()
    // A running cluster knows better than the snapshot who is missing.
    if (former.size === 0 || this.#options.hasMoved || !(hasFounded || this.#isColdStart)) return
    const missing = () => [...former].filter(([name]) => !this.#returned.has(name))
    this.#after('missing', graceOf(swim), () => this.#env.onMissing(missing()))
  }

  #onSeedsTried(): void {
    if (this.#hasTriedSeeds) return
    this.#hasTriedSeeds = true
    this.#env.onSeedsTried()
  }

  #onProgress(): void {
    this.#update()
    this.#watch()
    if (this.#isStopped || (this.hasMetSeed && this.state === 'ready')) return
    const { outcomes } = this
    this.hasMetSeed ||= outcomes.some(({ status }) => status === 'member')
    const quietMs = 4 * this.#tickMs + (this.hasMetSeed ? graceOf(this.#options.swim) : 0) // a seed has a grace period too
    if (this.#env.now() - this.#startedAt >= quietMs && outcomes.every(isSettled)) this.#env.onStalled()
  }

  #rejoin(count: number): void {
    const batch = this.#former.splice(0, count)
    this.#former.push(...batch)
    for (const address of batch) if (!this.#env.isAlive(address)) this.#env.rejoin(address)
  }

  /** Asks the seed with the lowest distance again, which quickly reveals a cycle. Distances up to 2 are normal. */
  #poll(distance: number): void {
    if (distance <= 2 || this.#pollsLeft === 0 || this.#polled !== undefined || this.#timers.has('poll')) return
    this.#after('poll', this.#tickMs / POLLS, () => {
      const own = this.distance
      const lowest = this.outcomes.filter(
        ({ address, status }) => status === 'member' && (this.#waiting.get(address) ?? 1) < own,
      )
      this.#polled = lowest[this.#pollsLeft-- % lowest.length]?.address
      if (this.#polled !== undefined) this.#env.sync(this.#polled)
    })
  }

  #watch(): void {
    if (!this.#timers.has('watch') && this.#lookups.length + this.#departed.length > 0)
      this.#after('watch', this.#tickMs, () => this.#onTick())
  }

  /** Pings are cheaper than rounds. The ticks end when all seeds are members, and no member has left. */
  #onTick(): void {
    const env = this.#env
    const now = env.now()
    if (this.state !== 'ready') {
      const joined = this.outcomes.flatMap(({ address, reason }) => (reason === undefined ? address : []))
      const others = this.#lookups.flatMap(({ addresses }) => addresses).filter((address) => !joined.includes(address))
      for (const address of sampleItems(others, BATCH, this.#random)) env.probe(address)
      return this.#watch()
    }
    const isRecent = now < this.#lostAt + WATCHERS.recentMs
    const rank = randomFloat(this.#random) * env.liveCount()
    const { missing, watched } = this.#missingSeeds()
    const isOver = missing.length === 0 || (!isRecent && missing.length < watched)
    this.#departed = this.#departed.filter(({ until }) => until > now)
    if (rank < WATCHERS.later) for (const { name, address } of this.#departed) env.invite(address, name)
    if (!isOver && rank < (isRecent ? WATCHERS.recent : WATCHERS.later))
      for (const seed of sampleItems(missing, BATCH, this.#random)) env.lookUp(seed, 'watch') // it may have a new address
    if (!isOver || this.#departed.length > 0) this.#watch()
  }

  /** A member that has left may still answer for a while, so only a later answer shows that a seed is staying. */
  #missingSeeds(): { missing: number[]; watched: number } {
    const { self, seeds, swim } = this.#options
    const leftAt = this.#lostAt + 3 * graceOf(swim)
    const isRunning = (address: string): boolean =>
      address !== self && (this.#isConnected(address) || (this.#answeredAt.get(address) ?? -Infinity) > leftAt)
    const watched = [...this.#lookups.entries()].filter(
      ([seed, { addresses }]) => seeds[seed]?.isAnnounced === false && addresses.join() !== self,
    )
    const missing = watched.flatMap(([seed, { addresses }]) => (addresses.some(isRunning) ? [] : seed))
    return { missing, watched: watched.length }
  }

  #isConnected(address: string): boolean {
    return this.#env.isAlive(address) && !this.#disconnected.has(address)
  }

  #retryAfter(delayMs: number): void {
    this.#after('retry', delayMs * (0.75 + randomFloat(this.#random) / 2), () => this.retry())
  }

  #after(name: string, delayMs: number, action: () => void): void {
    if (this.#isStopped) return
    this.#timers.get(name)?.()
    const fire = (): void => {
      this.#timers.delete(name)
      action()
    }
    this.#timers.set(name, this.#env.schedule(delayMs, fire))
  }
}

function pending(address: string): Outcome {
  return { address, status: 'pending', reason: 'has not answered yet' }
}

function isSettled({ status }: Outcome): boolean {
  return status !== 'pending'
}
