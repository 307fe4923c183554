import { invariant } from '../../../core/invariant.ts'
import { OUTAGE_MS } from '../../../core/outage.ts'
import { graceOf, type Outcome, type StartupEnv, type StartupOptions, type State, Timers } from './env.ts'
import { MAX_ADDRESSES, SeedWatcher, type SeedWatcherOwner } from './seed-watcher.ts'

/** The states of a node's start-up, each with the states that can follow it. See README.md. */
const TRANSITIONS: Readonly<Record<State, readonly State[]>> = {
  waiting: ['candidate', 'conflict', 'joining', 'ready'],
  candidate: ['waiting', 'conflict', 'joining', 'ready'],
  conflict: ['waiting', 'candidate', 'joining', 'ready'],
  joining: ['ready'],
  ready: [],
}
/** If a chain of nodes, each waiting for the next as its seed, is longer than this, it is treated as a cycle. */
const MAX_CHAIN = 8
/** The most waiting peers that a node remembers. */
const MAX_WAITING = 1024
/**
 * Limits how a waiting node polls its seeds for their `distance`, because each poll carries a whole member list. The
 * node polls at most this many times per tick (half a probe interval). It stops after this many polls in which no
 * distance has grown.
 */
const POLLS = 10
/**
 * The waits for a silent seed, by the name of their timer. `majority` is for `restartsWithMajority`. It outlasts a short
 * outage, and still lets agents answer within 30 seconds of a boot.
 */
const WAITS_MS = { silence: OUTAGE_MS, majority: (2 * OUTAGE_MS) / 3 } as const
type Wait = keyof typeof WAITS_MS

/** Decides whether a node joins a cluster, waits, or starts one. See README.md. */
export class Startup implements SeedWatcherOwner {
  state: State = 'waiting'
  /** In the state `conflict`: the address of the member that has this node's name. */
  rival: string | undefined
  /** Whether this node has ever seen one of its seeds as a live member. */
  hasMetSeed = false
  /**
   * Whether this node started its cluster without hearing from some seed, and still has not heard from it. That seed
   * may be running a second cluster.
   */
  mayBeSplit = false
  readonly seeds: SeedWatcher
  readonly #env: StartupEnv
  readonly #options: StartupOptions
  readonly #tickMs: number
  readonly #startedAt: number
  readonly #timers: Timers<Wait | 'former' | 'grace' | 'conflict' | 'member' | 'poll'>
  /** The {@link distance} that each waiting peer has reported. */
  readonly #waiting = new Map<string, number>()
  /** The names of the members in this node's snapshot that are running now. */
  readonly #returned = new Set<string>()
  #candidateSince = 0
  #pollsLeft = 0
  /** The seed that has not answered the latest poll yet. */
  #polled: string | undefined
  #hasTriedSeeds = false
  /** Whether this node has met a peer that was also waiting for a cluster, as happens when a whole cluster starts. */
  #isColdStart = false

  constructor(env: StartupEnv, options: StartupOptions) {
    this.#env = env
    this.#options = options
    this.#tickMs = options.swim.probeIntervalMs / 2
    this.#startedAt = env.now()
    this.#timers = new Timers(env)
    this.seeds = new SeedWatcher(env, options, this)
  }

  get hasCluster(): boolean {
    return this.state === 'joining' || this.state === 'ready'
  }

  get isSeed(): boolean {
    return this.#options.seeds.length === 0 || this.seeds.outcomes.some(({ status }) => status === 'self')
  }

  /**
   * The length of the chain of seeds from this node to a ready node. It is 0 for a node in a cluster. It is 1 for a
   * seed, and for a node that cannot reach its seeds. Otherwise it is the lowest distance among the node's seeds, plus
   * 1. If nodes wait for each other in a cycle, their distances keep rising, which reveals the cycle.
   */
  get distance(): number {
    return this.hasCluster ? 0 : this.#judge().distance
  }

  /**
   * The milliseconds until this node stops waiting for its unresponsive seeds and starts a cluster. It is 0 unless
   * those seeds are the only thing that keeps the node from starting one.
   */
  get startsInMs(): number {
    if (this.hasCluster) return 0
    const { mayStart, wait } = this.#judge(true)
    if (!mayStart || this.#judge(false).mayStart) return 0
    return Math.max(1, this.#startedAt + WAITS_MS[wait] + 4 * this.#tickMs - this.#env.now())
  }

  start(): void {
    const { seeds, former, graceMs, restartsWithMajority } = this.#options
    // The node should start a cluster four ticks after its wait, because a seed that returns just before the
    // timeout needs that long to answer. The grace period follows this timer, so `graceMs` is subtracted.
    const setTimer = (wait: Wait): void =>
      this.#timers.set(wait, Math.max(0, WAITS_MS[wait] + 4 * this.#tickMs - graceMs), () => this.#update())
    setTimer('silence')
    if (restartsWithMajority) setTimer('majority')
    if (seeds.length + former.size > 0) this.seeds.retry()
    if (former.size > 0) this.#timers.set('former', this.#tickMs, () => this.#update())
    this.#update()
  }

  stop(): void {
    this.#timers.stop()
    this.seeds.stop()
  }

  /** Starts a cluster without waiting for the seeds. Returns false if this node is already in a cluster. */
  bootstrap(): boolean {
    if (this.hasCluster) return false
    this.#becomeReady(true)
    return true
  }

  onRound(): void {
    this.#polled = undefined
    if (this.state !== 'ready') this.#env.sync() // a member may have reached the cluster meanwhile
  }

  onProgress(): void {
    this.#update()
    this.mayBeSplit &&= this.seeds.outcomes.some(mayHideCluster)
    if (this.#timers.isStopped || (this.hasMetSeed && this.state === 'ready')) return
    const { outcomes } = this.seeds
    this.hasMetSeed ||= outcomes.some(({ status }) => status === 'member')
    const quietMs = 4 * this.#tickMs + (this.hasMetSeed ? graceOf(this.#options.swim) : 0) // a seed has a grace period too
    if (this.#env.now() - this.#startedAt >= quietMs && outcomes.every(isSettled)) this.#env.onStalled()
  }

  /** Call it after merging a peer's member list. @param distance - The peer's own {@link distance}. */
  onMemberList(address: string, distance: number): void {
    if (this.hasCluster) return
    this.rival = undefined
    this.seeds.onMemberList(address)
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
    if (this.hasCluster) return
    if (this.state !== 'conflict') this.seeds.retrySoon() // it may be a predecessor that has exited
    this.rival = rival
    this.#timers.set('conflict', 3 * graceOf(this.#options.swim), () => {
      this.rival = undefined
      this.#update()
    })
    this.#update()
  }

  /**
   * Restarts the grace period, so that this node does not start a second cluster while it joins a running one. Call it
   * when a member of a running cluster has probed this node, or has asked it to join.
   */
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
    this.seeds.forget(name, address)
    this.mayBeSplit &&= this.seeds.outcomes.some(mayHideCluster)
    if (this.state === 'ready' || this.#timers.has('member')) return
    // A new member normally sends its member list. If this node has only heard of the member, it asks for a list.
    this.#timers.set('member', this.#tickMs, () => {
      if (!this.hasCluster) this.#env.sync()
      this.onJoined()
    })
  }

  /** Call it without `name` when a member is suspected, and with `name` when a member is gone. */
  onMemberLost(name?: string): void {
    if (name !== undefined) this.#returned.delete(name)
    this.seeds.onMemberLost()
    this.#update()
  }

  checkInvariants(): void {
    const timers = this.#timers
    if (timers.isStopped) return
    invariant(this.state !== 'candidate' || timers.has('grace'), 'a candidate has a deadline')
    invariant(this.state !== 'conflict' || timers.has('conflict'), 'a name conflict expires')
    invariant(this.state !== 'joining' || timers.has('member'), 'a node that has found its cluster becomes ready')
    this.seeds.checkInvariants()
    invariant(this.state !== 'ready' || this.#hasTriedSeeds, 'a ready node has tried its seeds')
  }

  /** Applies the rules of README.md for who may start a cluster. */
  #judge(hasTimedOut?: boolean): { mayStart: boolean; distance: number; wait: Wait } {
    const { former, hasQuorum, restartsWithMajority = false } = this.#options
    const { isSeed } = this
    const outcomes = [...new Map(this.seeds.outcomes.map((outcome) => [outcome.address, outcome])).values()]
    const members = outcomes.filter(({ status }) => status === 'member')
    const responded = Number(isSeed) + members.length
    const hidden = outcomes.filter(mayHideCluster).length
    const isLocked = outcomes.some(({ status }) => status === 'locked')
    const isLargerSide = responded >= Math.max(1, hidden) && this.#env.machines() > hidden
    const haveMostReturned = former.size > 0 && this.#returned.size >= former.size / 2
    const wait = restartsWithMajority && haveMostReturned && isLargerSide ? 'majority' : 'silence'
    const hasWaited = hidden === 0 || ((hasTimedOut ?? !this.#timers.has(wait)) && !isLocked)
    const isOpen = hasWaited && ((isSeed && !hasQuorum) || isLargerSide)
    const chain = members.map(({ address }) => this.#waiting.get(address) ?? 1)
    const distance = isSeed || !isOpen ? 1 : 1 + Math.min(MAX_CHAIN, ...chain)
    const isInCycle = distance > Math.min(MAX_CHAIN, this.#env.liveCount())
    const isRestart = haveMostReturned && (hasWaited || this.#returned.size >= former.size)
    return { mayStart: isRestart || (isOpen && (isSeed || isInCycle)), distance, wait }
  }

  #update(): void {
    const now = this.#env.now()
    if (this.state === 'ready' || this.#timers.isStopped) return
    if (!this.#timers.has('former') && this.seeds.outcomes.every(isSettled)) this.#onSeedsTried()
    if (this.state === 'joining') {
      if (this.#hasTriedSeeds) this.#becomeReady(false)
      else if (!this.#timers.has('member')) this.#timers.set('member', this.#tickMs, () => this.onJoined())
      return
    }
    const { mayStart, distance } = this.#judge()
    const wasCandidate = this.state === 'candidate'
    this.#enter(this.rival === undefined ? (mayStart ? 'candidate' : 'waiting') : 'conflict')
    if (this.state !== 'candidate') return this.#poll(distance)
    if (!wasCandidate) {
      this.#candidateSince = now
      this.seeds.rejoin(MAX_ADDRESSES) // any of them may still run the old cluster
    }
    const leftMs = this.#candidateSince + this.#options.graceMs - now
    if (leftMs >= 1) return this.#timers.set('grace', leftMs, () => this.#update())
    this.mayBeSplit = this.startsInMs > 0
    this.#becomeReady(true)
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
    // Report the snapshot's missing members only after a restart of the whole cluster. A running cluster has newer
    // information than the snapshot.
    if (former.size === 0 || !(hasFounded || this.#isColdStart)) return
    const missing = () => [...former].filter(([name]) => !this.#returned.has(name))
    this.#timers.set('former', graceOf(swim), () => this.#env.onMissing(missing()))
  }

  #onSeedsTried(): void {
    if (this.#hasTriedSeeds) return
    this.#hasTriedSeeds = true
    this.#env.onSeedsTried()
  }

  /**
   * Polls the seed with the lowest {@link distance}. If nodes wait for each other in a cycle, polling makes their
   * distances rise faster, so the cycle is detected sooner. A distance up to 2 is normal, and causes no poll.
   */
  #poll(distance: number): void {
    if (distance <= 2 || this.#pollsLeft === 0 || this.#polled !== undefined || this.#timers.has('poll')) return
    this.#timers.set('poll', this.#tickMs / POLLS, () => {
      const own = this.distance
      const lowest = this.seeds.outcomes.filter(
        ({ address, status }) => status === 'member' && (this.#waiting.get(address) ?? 1) < own,
      )
      this.#polled = lowest[this.#pollsLeft-- % lowest.length]?.address
      if (this.#polled !== undefined) this.#env.sync(this.#polled)
    })
  }
}

/**
 * Returns whether a seed's outcome leaves open that the seed is in a running cluster which this node has not reached.
 */
export function mayHideCluster({ status }: Outcome): boolean {
  return status === 'silent' || status === 'locked' || status === 'pending'
}

function isSettled({ status }: Outcome): boolean {
  return status !== 'pending'
}
