import type { NodeWarning } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { Host } from '../host/host.ts'
import type { Finding } from '../transport/ports.ts'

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
const ADVICE = 'check that a seed is running and reachable, with the same key and label, or remove it from the seeds'

/** The result of trying one seed. */
export type SeedOutcome =
  | { readonly seed: string; readonly status: 'self' }
  | { readonly seed: string; readonly status: 'member'; readonly peer: PeerId }
  /** An `absent` seed is known not to be running. An `unreachable` seed may be running, behind a partition. */
  | { readonly seed: string; readonly status: 'absent' | 'unreachable'; readonly reason: string }

/** The interface that {@link Readiness} needs from its node. */
export interface ReadinessContext {
  readonly host: Pick<Host, 'now' | 'schedule'>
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
 * A node is allowed to start a cluster if it is one of its own seeds and no seed is unreachable. Two seeds that start
 * together cannot miss each other, because each opens its port before it contacts the other.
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
  #isBlocked = true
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
    if (this.#isBlocked || this.#count('self') > 0) return 1
    const seeds = this.#outcomes.flatMap((outcome) => ('peer' in outcome ? (this.#waiting.get(outcome.peer) ?? 1) : []))
    return 1 + Math.min(MAX_CHAIN, ...seeds)
  }

  /** Whether this node must hear from its seeds before it can decide to start a cluster. */
  get dependsOnSeeds(): boolean {
    return this.distance > 0 && this.#count('self') === 0
  }

  /** Resolves `ready` and `seedsTried`. Called when the node joins a cluster, closes, or has no seeds. */
  resolve(): void {
    this.isReady = true
    this.#cancelPoll?.()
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
   * Resolves `seedsTried`. Called after a join. Also called {@link MEMBER_LIST_WAIT_MS} milliseconds after this node
   * first sees a member.
   */
  onJoined(): void {
    this.#resolveSeedsTried()
  }

  /**
   * Call after each join attempt. Pass one outcome per configured seed.
   * @param isReturning - Whether the node has a snapshot from an earlier run. Such a node needs to reach only a
   *   majority of its seeds, so one lost seed cannot block a cluster's restart.
   */
  onSeedsTried(outcomes: readonly SeedOutcome[], isReturning: boolean): void {
    if (outcomes.length === 0) return this.resolve()
    const { host, graceMs, warn } = this.#context
    this.#outcomes = outcomes
    this.#polled = undefined
    const responded = Math.min(1, this.#count('self')) + this.#count('member')
    this.#isBlocked = responded === 0 || this.#count('unreachable') >= (isReturning ? responded : 1)
    this.#resolveSeedsTried()
    this.#decide()
    this.#hasMetSeed ||= this.#count('member') > 0
    const quietMs = this.#hasMetSeed ? 3 * graceMs : graceMs // a seed has a grace period of its own
    if ((this.#hasMetSeed && this.isReady) || host.now() - this.#startedAt < quietMs) return
    const [finding] = this.findings()
    const failures = this.#describe((outcome) => 'reason' in outcome)
    if (finding !== undefined) warn({ code: finding.code, message: `${finding.message}; ${finding.advice}` })
    else if (!this.#hasMetSeed && failures !== '') {
      const advice = this.#mayStart ? 'this node starts the cluster, and keeps trying them' : ADVICE
      warn({ code: 'ERR_NO_SEED', message: `no seed could be joined: ${failures}; ${advice}` })
    }
  }

  /** If the node cannot become ready without outside help, returns the reason. */
  findings(): Finding[] {
    if (this.distance === 0 || this.#outcomes.length === 0 || this.#mayStart) return []
    const problem = this.#count('member') === 0 ? 'no seed could be joined' : 'no seed has reached the cluster yet'
    const seeds = this.#describe(({ status }) => status !== 'self')
    return [{ code: 'ERR_NO_SEED', message: `${problem}: ${seeds}`, advice: ADVICE }]
  }

  get #mayStart(): boolean {
    const longestPath = Math.min(MAX_CHAIN, this.#context.liveCount())
    return !this.#isBlocked && (this.#count('self') > 0 || this.distance > longestPath)
  }

  #decide(): void {
    const { host, graceMs } = this.#context
    if (this.#mayStart) this.#cancelStarting ??= host.schedule(graceMs, () => this.resolve())
    else {
      this.#cancelStarting?.()
      this.#cancelStarting = undefined
    }
    this.#pollSeeds()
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
