import type { NodeWarning } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { NodeHost } from '../host/host.ts'
import type { Finding } from '../transport/ports.ts'
import { describeNameConflict } from './members.ts'

/**
 * How long a starting node waits for the member lists of its seeds. The wait begins at the node's first contact with
 * any member.
 */
export const MEMBER_LIST_WAIT_MS = 500
/** The number of seeds that a warning lists. */
const MAX_LISTED_SEEDS = 5
/**
 * The maximum length of a chain of starting nodes in which each node waits for its seed. A longer chain is treated as a
 * cycle.
 */
const MAX_CHAIN = 8
/**
 * The limits for polling seeds while the chain of waiting nodes keeps growing (see `distance`). A node polls one seed
 * every `intervalMs`, and stops after `count` polls without growth. Each poll transfers the whole member list, so
 * polling all seeds at once would overload a large cluster.
 */
const POLLS = { count: 10, intervalMs: 50 }
/** The maximum number of peers that this node notifies when it becomes ready. */
const MAX_WAITING_PEERS = 1024
/**
 * How long a node waits for the one seed whose machine does not answer, before it takes that machine for lost. It is
 * half of the default timeout of `ready()`.
 */
const LOST_MACHINE_MS = 30_000
/** How long a name conflict lasts after its latest sign. The two nodes contact each other about every five seconds. */
const CONFLICT_MS = 15_000
/** The first and the last delay with which a node asks whether its predecessor's name has become free. */
const RECLAIM_POLL_MS = { min: 125, max: 4000 }
const ADVICE = {
  seeds:
    'check that a seed is running and reachable, with the same key and label; if no cluster is running, start one on one node with `hearsay bootstrap` or node.bootstrap()',
  dns: 'a DNS name must also list the instances that are not ready yet',
}

/** The result of trying one seed. */
export type SeedOutcome =
  | { readonly seed: string; readonly status: 'self' }
  | { readonly seed: string; readonly status: 'member'; readonly peer: PeerId }
  /**
   * An `absent` seed is known not to be running. The machine of a `silent` seed does not answer: it is switched off, or
   * behind a partition. An `unusable` seed is probably running, but is paused, has another key, or cannot be looked up.
   */
  | {
      readonly seed: string
      readonly status: 'absent' | 'silent' | 'unusable'
      readonly reason: string
      /** The seed's IP address. Undefined if the seed has no address. */
      readonly ip?: string
    }

/** What a node knows about its cluster apart from the outcomes of its seeds. */
export interface Evidence {
  /** Whether the node has a snapshot from an earlier run. */
  readonly isReturning: boolean
  /** Whether more than half of the snapshot's members have returned, and the node has tried the others. */
  readonly hasFormerMajority: boolean
  /** The number of machines on which this node and the members that it has met are running. */
  readonly machines: number
}

/** The interface that {@link Readiness} needs from its node. */
export interface ReadinessContext {
  readonly host: NodeHost
  /** This node's name. */
  readonly name: string
  /**
   * How long a node waits before it starts a new cluster. The wait gives an existing cluster time to contact the node.
   */
  readonly graceMs: number
  readonly liveCount: () => number
  /** Exchanges member lists with a member. */
  readonly syncWith: (peer: PeerId) => void
  readonly warn: (warning: NodeWarning) => void
}

/**
 * Decides when a node is ready. A node is ready once it has received the member list of a ready member, or once it is
 * allowed to start a new cluster.
 *
 * A node is allowed to start a cluster if it is one of its own seeds and no other seed may be running. Two seeds that
 * start together cannot miss each other, because each opens its port before it contacts the other. The node then waits
 * for a grace period, in which the `SeedWatcher` of a running cluster finds it.
 *
 * A seed that may be running is overruled in three cases, so that one lost machine cannot keep a cluster from starting:
 *
 * - More than half of the members in the node's snapshot have returned. The node need not be a seed.
 * - The node has a snapshot, and most of its seeds have responded.
 * - Only one machine has been silent for {@link LOST_MACHINE_MS}, and two or more machines are waiting.
 *
 * If nodes have only each other as seeds, they could wait forever. To detect such a cycle, the nodes exchange their
 * {@link distance} values. If there is a cycle, these values never stop rising.
 */
export class Readiness {
  /** See `PluginContext.joined`. */
  readonly ready: Promise<void>
  /** See `BaseNode.seedsTried`. */
  readonly seedsTried: Promise<void>
  isReady = false
  readonly #context: ReadinessContext
  readonly #startedAt: number
  /** The {@link distance} that each waiting peer has reported. */
  readonly #waiting = new Map<PeerId, number>()
  #outcomes: readonly SeedOutcome[] = []
  /** Whether the seeds let this node start a cluster: not at all, after {@link LOST_MACHINE_MS}, or now. */
  #verdict: 'blocked' | 'one machine lost' | 'clear' = 'blocked'
  #hasFormerMajority = false
  /** The time since which this node has been allowed to start a cluster. */
  #mayStartSince: number | undefined
  /** The other node that has this node's name, according to the latest member list. */
  #conflict: { readonly finding: Finding; readonly cancelExpiry: () => void } | undefined
  #reclaimPollMs = RECLAIM_POLL_MS.min
  #pollsLeft = 0
  /** The seed that has not answered the latest poll yet. */
  #polled: PeerId | undefined
  #cancelPoll: (() => void) | undefined
  #resolveReady: () => void = () => {}
  #resolveSeedsTried: () => void = () => {}
  #cancelStarting: (() => void) | undefined
  #hasMetReadyMember = false
  #hasMetSeed = false

  constructor(context: ReadinessContext) {
    this.#context = context
    this.#startedAt = context.host.now()
    this.ready = new Promise((resolve) => {
      this.#resolveReady = resolve
    })
    this.seedsTried = new Promise((resolve) => {
      this.#resolveSeedsTried = resolve
    })
  }

  /**
   * The length of the chain of seeds from this node to a ready node. A chain forms because a node waits for its seeds,
   * which may be waiting for their own seeds. The distance is 0 if this node is ready. It is 1 if this node is its own
   * seed or cannot reach enough seeds. Otherwise, it is 1 plus the lowest distance among this node's seeds.
   */
  get distance(): number {
    if (this.isReady || this.#hasMetReadyMember) return 0
    if (this.#verdict === 'blocked' || this.#isOwnSeed) return 1
    const seeds = this.#outcomes.flatMap((outcome) => ('peer' in outcome ? (this.#waiting.get(outcome.peer) ?? 1) : []))
    return 1 + Math.min(MAX_CHAIN, ...seeds)
  }

  /** Whether this node will start a new cluster, unless it reaches a ready member first. */
  get isAboutToStart(): boolean {
    return this.distance > 0 && this.#mayStart
  }

  /** Whether this node must hear from its seeds before it can decide to start a cluster. */
  get dependsOnSeeds(): boolean {
    return this.distance > 0 && !this.#isOwnSeed
  }

  /** Resolves `ready` and `seedsTried`. Called when the node joins or starts a cluster, or closes. */
  resolve(): void {
    this.isReady = true
    this.#cancelPoll?.()
    this.#cancelStarting?.()
    this.#resolveSeedsTried()
    this.#resolveReady()
    for (const peer of this.#waiting.keys()) this.#context.syncWith(peer)
    this.#waiting.clear()
  }

  /**
   * Call this method after merging a peer's member list. `distance` is the {@link distance} that the peer reported for
   * itself.
   */
  onMemberList(peer: PeerId, distance: number): void {
    this.#endConflict()
    if (this.distance === 0) return
    if (peer === this.#polled) this.#polled = undefined
    if (distance > 0) {
      if (distance > (this.#waiting.get(peer) ?? 1)) this.#pollsLeft = POLLS.count
      if (this.#waiting.size < MAX_WAITING_PEERS || this.#waiting.has(peer)) this.#waiting.set(peer, distance)
      return this.#decide()
    }
    this.#waiting.delete(peer)
    this.#hasMetReadyMember = true
    void this.seedsTried.then(() => this.resolve())
    this.#context.host.schedule(MEMBER_LIST_WAIT_MS, () => this.resolve())
  }

  /**
   * Call this method instead of {@link onMemberList} if the list has another live node with this node's name. The
   * cluster does not admit this node until that one is gone.
   */
  onNameTaken(peer: PeerId, holder: PeerId): void {
    const { host, name, syncWith } = this.#context
    this.#endConflict()
    const cancelExpiry = host.schedule(CONFLICT_MS, () => {
      this.#conflict = undefined
      this.#decide()
    })
    this.#conflict = { finding: describeNameConflict(name, host.network.book.describe(holder)), cancelExpiry }
    this.#decide()
    if (this.isReady || this.#reclaimPollMs > RECLAIM_POLL_MS.max) return
    host.schedule(this.#reclaimPollMs, () => this.isReady || syncWith(peer))
    this.#reclaimPollMs *= 2
  }

  /**
   * Resolves `seedsTried`. Called after a join. Also called {@link MEMBER_LIST_WAIT_MS} milliseconds after this node
   * first sees a member.
   */
  onJoined(): void {
    this.#resolveSeedsTried()
  }

  /** Call after each join attempt. Pass one outcome per configured seed, and none if the node has no seeds. */
  onSeedsTried(outcomes: readonly SeedOutcome[], evidence: Evidence): void {
    const { host, graceMs, warn } = this.#context
    if (outcomes.length === 0 && host.isAddressNew) return this.resolve() // no cluster can be looking for this node
    this.#outcomes = outcomes
    this.#polled = undefined
    this.#verdict = this.#judge(evidence)
    this.#hasFormerMajority = evidence.hasFormerMajority
    this.#resolveSeedsTried()
    this.#decide()
    this.#hasMetSeed ||= this.#count('member') > 0
    const quietMs = this.#hasMetSeed ? 3 * graceMs : graceMs // a seed has a grace period of its own
    if ((this.#hasMetSeed && this.isReady) || host.now() - this.#startedAt < quietMs) return
    const finding = this.#seedFinding()
    const failures = this.#describe((outcome) => 'reason' in outcome)
    if (finding !== undefined) warn({ code: finding.code, message: `${finding.message}; ${finding.advice}` })
    else if (!this.#hasMetSeed && failures !== '') {
      const advice = this.#mayStart ? 'this node starts the cluster, and keeps trying them' : ADVICE.seeds
      warn({ code: 'ERR_NO_SEED', message: `no seed could be joined: ${failures}; ${advice}` })
    }
  }

  /** If the node is locked out, or cannot become ready without outside help, returns the reason. */
  findings(): Finding[] {
    const finding = this.#conflict?.finding ?? this.#seedFinding()
    return finding === undefined ? [] : [finding]
  }

  #seedFinding(): Finding | undefined {
    if (this.distance === 0 || this.#outcomes.length === 0 || this.#conflict !== undefined) return undefined
    if (this.#mayStart && !this.#waitsForMachine) return undefined
    const problem = this.#count('member') === 0 ? 'no seed could be joined' : 'no seed has reached the cluster yet'
    const message = `${problem}: ${this.#describe(({ status }) => status !== 'self')}`
    const hasNoAddress = this.#outcomes.every((outcome) => outcome.status === 'absent' && outcome.ip === undefined)
    const advice = this.#mayStart
      ? `if that seed stays silent, this node starts the cluster after ${LOST_MACHINE_MS / 1000} s`
      : [...(hasNoAddress ? [ADVICE.dns] : []), ADVICE.seeds].join('; ')
    return { code: 'ERR_NO_SEED', message, advice }
  }

  /** A node without seeds counts as its own seed. */
  get #isOwnSeed(): boolean {
    return this.#count('self') > 0 || this.#outcomes.length === 0
  }

  get #mayStart(): boolean {
    if (this.#conflict !== undefined) return false
    const longestPath = Math.min(MAX_CHAIN, this.#context.liveCount())
    return this.#hasFormerMajority || (this.#verdict !== 'blocked' && (this.#isOwnSeed || this.distance > longestPath))
  }

  get #waitsForMachine(): boolean {
    return this.#verdict === 'one machine lost' && !this.#hasFormerMajority
  }

  #judge({ isReturning, machines }: Evidence): 'blocked' | 'one machine lost' | 'clear' {
    const responded = Number(this.#isOwnSeed) + this.#count('member')
    const mayBeRunning = this.#count('silent') + this.#count('unusable')
    if (responded === 0) return 'blocked'
    if (mayBeRunning < (isReturning ? responded : 1)) return 'clear'
    const silent = new Set(this.#outcomes.flatMap((outcome) => (outcome.status === 'silent' ? [outcome.ip] : [])))
    return silent.size === 1 && this.#count('unusable') === 0 && machines > 1 ? 'one machine lost' : 'blocked'
  }

  /** The grace period runs on `host.now()`, so a blocked event loop, which answers no member, does not use it up. */
  #decide(): void {
    const { host, graceMs } = this.#context
    if (this.isReady) return
    this.#cancelStarting?.()
    if (!this.#mayStart) {
      this.#mayStartSince = undefined
      return this.#pollSeeds()
    }
    this.#mayStartSince ??= this.#outcomes.length === 0 ? this.#startedAt : host.now()
    const startAt = Math.max(
      this.#mayStartSince + graceMs,
      this.#waitsForMachine ? this.#startedAt + LOST_MACHINE_MS : 0,
    )
    if (startAt - host.now() < 1) this.resolve()
    else this.#cancelStarting = host.schedule(startAt - host.now(), () => this.#decide())
  }

  #endConflict(): void {
    this.#conflict?.cancelExpiry()
    this.#conflict = undefined
  }

  /**
   * Polls one of the seeds that have the lowest {@link distance}. Polling quickly reveals whether seeds are waiting for
   * each other in a cycle. This node polls only if its own distance is above 2, because lower values are normal.
   */
  #pollSeeds(): void {
    if (this.#cancelPoll !== undefined || this.#polled !== undefined) return
    if (this.distance <= 2 || this.#pollsLeft === 0 || this.#mayStart) return
    this.#cancelPoll = this.#context.host.schedule(POLLS.intervalMs, () => {
      this.#cancelPoll = undefined
      const { distance } = this
      const seeds = this.#outcomes.flatMap((outcome) => ('peer' in outcome ? outcome.peer : []))
      const lowest = seeds.filter((peer) => (this.#waiting.get(peer) ?? 1) < distance)
      this.#polled = lowest[this.#pollsLeft-- % lowest.length]
      if (this.#polled !== undefined) this.#context.syncWith(this.#polled)
    })
  }

  #count(wanted: SeedOutcome['status']): number {
    return this.#outcomes.filter(({ status }) => status === wanted).length
  }

  #describe(isListed: (outcome: SeedOutcome) => boolean): string {
    const describe = (outcome: SeedOutcome): string =>
      `${outcome.seed} (${'reason' in outcome ? outcome.reason : 'is waiting for its own seeds'})`
    return this.#outcomes.filter(isListed).slice(0, MAX_LISTED_SEEDS).map(describe).join(', ')
  }
}
