import type { NodeWarning } from '../base/errors.ts'
import type { Host } from '../host/host.ts'

/** How long a node that learns of a member through gossip waits for its seeds to send the whole member list. */
const MEMBER_LIST_WAIT_MS = 500
/** The number of seeds that a warning lists. */
const MAX_LISTED_SEEDS = 5

/** The result of trying one seed. */
export type SeedOutcome =
  | { readonly seed: string; readonly status: 'self' | 'member' }
  /** An `absent` seed is known not to be running. An `unreachable` one may be running, behind a partition. */
  | { readonly seed: string; readonly status: 'absent' | 'unreachable'; readonly reason: string }

/**
 * Decides when a node is ready: when it is in a cluster with another member, or is entitled to start one.
 *
 * A node starts a cluster only if it is one of its own seeds and all the others are absent. A node listens before it
 * dials, so of two seeds that start together, at least one finds the other.
 */
export class Readiness {
  /** See `BaseNode.ready`. */
  readonly ready: Promise<void>
  /** See `BaseNode.seedsTried`. */
  readonly seedsTried: Promise<void>
  readonly #host: Pick<Host, 'now' | 'schedule'>
  readonly #graceMs: number
  readonly #warn: (warning: NodeWarning) => void
  readonly #startedAt: number
  #resolveReady: () => void = () => {}
  #resolveSeedsTried: () => void = () => {}
  #cancelStartingAlone: (() => void) | undefined
  #hasMetMember = false
  #hasMetSeed = false

  /** @param graceMs - How long a first node waits for the members that remember its previous instance to contact it. */
  constructor(host: Pick<Host, 'now' | 'schedule'>, graceMs: number, warn: (warning: NodeWarning) => void) {
    this.#host = host
    this.#graceMs = graceMs
    this.#warn = warn
    this.#startedAt = host.now()
    this.ready = new Promise((resolve) => {
      this.#resolveReady = resolve
    })
    this.seedsTried = new Promise((resolve) => {
      this.#resolveSeedsTried = resolve
    })
  }

  /** Ends both waits, because the node has joined a cluster, has no seeds or has closed. */
  resolve(): void {
    this.#resolveSeedsTried()
    this.#resolveReady()
  }

  /** Call when another member appears, which may have joined this node. */
  onMember(): void {
    if (this.#hasMetMember) return
    this.#hasMetMember = true
    void this.seedsTried.then(this.#resolveReady)
    this.#host.schedule(MEMBER_LIST_WAIT_MS, () => this.resolve())
  }

  /** Call after each attempt to join, with the outcomes of the configured seeds. */
  onSeedsTried(outcomes: readonly SeedOutcome[]): void {
    if (outcomes.length === 0) return this.resolve()
    const has = (wanted: SeedOutcome['status']): boolean => outcomes.some(({ status }) => status === wanted)
    this.#resolveSeedsTried()
    this.#hasMetSeed ||= has('member')
    if (this.#hasMetSeed) return
    const mayStartAlone = has('self') && !has('unreachable')
    if (mayStartAlone) this.#cancelStartingAlone ??= this.#host.schedule(this.#graceMs, this.#resolveReady)
    else {
      this.#cancelStartingAlone?.()
      this.#cancelStartingAlone = undefined
    }
    if (this.#host.now() - this.#startedAt >= this.#graceMs) this.#warnAbout(outcomes, mayStartAlone)
  }

  #warnAbout(outcomes: readonly SeedOutcome[], mayStartAlone: boolean): void {
    const failures = outcomes.flatMap((outcome) => ('reason' in outcome ? `${outcome.seed} (${outcome.reason})` : []))
    if (failures.length === 0) return
    const listed = failures.slice(0, MAX_LISTED_SEEDS).join(', ')
    const advice = mayStartAlone
      ? 'this node starts the cluster, and keeps trying them'
      : 'check that a seed is running and reachable, with the same key and label'
    this.#warn({ code: 'ERR_NO_SEED', message: `no seed could be joined: ${listed}; ${advice}` })
  }
}
