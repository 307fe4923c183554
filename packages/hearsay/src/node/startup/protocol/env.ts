import type { SwimOptions } from '../../../membership/swim/options.ts'

/** The states of a node's start-up. See README.md. */
export type State = 'waiting' | 'candidate' | 'conflict' | 'joining' | 'ready'

/** The result of contacting a seed. See README.md. */
export interface Outcome {
  readonly address: string
  readonly status: 'self' | 'member' | 'absent' | 'foreign' | 'silent' | 'locked' | 'pending'
  /** Why the seed could not be joined. */
  readonly reason?: string
}

/** The inputs that a node has before it starts. */
export interface StartupOptions {
  /** This node's address. */
  readonly self: string
  /**
   * The entries of the option `join`. `isAnnounced` marks a discovery source through which this node also publishes its
   * own address. `listsSelf` marks a source that counts as listing this node, which makes this node a seed.
   */
  readonly seeds: readonly { readonly text: string; readonly isAnnounced: boolean; readonly listsSelf: boolean }[]
  /**
   * The former members, which this node knew before it restarted, according to its snapshot. Maps names to addresses.
   */
  readonly former: ReadonlyMap<string, string>
  /** Whether the node has the `partition` option. */
  readonly hasQuorum: boolean
  /** Whether most of the former members, on the larger side of a possible partition, wait less for silent seeds. */
  readonly restartsWithMajority?: boolean
  /**
   * How long the node waits before it starts a cluster. It is the result of {@link graceOf}, or 0 if no member of a
   * running cluster can be looking for this node.
   */
  readonly graceMs: number
  readonly swim: Pick<SwimOptions, 'pauseToleranceMs' | 'probeIntervalMs'>
}

/** The clock and the I/O that `Startup` and `SeedWatcher` use. No method calls back synchronously. */
export interface StartupEnv {
  /** A monotonic clock that stands still while the process is paused and cannot respond. */
  now(): number
  random(): number
  schedule(delayMs: number, action: () => void): () => void
  liveCount(): number
  /** The number of machines on which this node and the live members run. */
  machines(): number
  isAlive(address: string): boolean
  /** Resolves a seed to addresses. The results go to `SeedWatcher.onAddresses()` and `SeedWatcher.onLookup()`. */
  lookUp(seed: number, purpose: 'join' | 'watch'): void
  /** Tries to join the node at an address. The result goes to `SeedWatcher.onOutcome()`. */
  join(address: string): void
  /**
   * Joins the node at an address, but only if that node's member list has this node or a member of this node's
   * snapshot.
   */
  rejoin(address: string): void
  /** Exchanges member lists with a member, by default a random one. */
  sync(address?: string): void
  /**
   * Pings an address, and calls `SeedWatcher.onAnswer()` if a node answers. Also joins that node, unless its member
   * list already has this node.
   */
  probe(address: string): void
  invite(address: string, name: string): void
  onSeedsTried(): void
  /** @param hasFounded - Whether this node has started the cluster. */
  onReady(hasFounded: boolean): void
  /** Called after the whole cluster has restarted, with the members of this node's snapshot that have not come back. */
  onMissing(members: readonly (readonly [name: string, address: string])[]): void
  /** Called after a round of attempts, once the node has waited long enough to warn about its seeds. */
  onStalled(): void
}

/**
 * Returns the grace period: how long a node waits before it starts a cluster, so that a running cluster can find the
 * node first. A member of that cluster may be paused for all of `pauseToleranceMs`. The period is one probe interval
 * longer, because the member then needs time to ping the node and get an answer.
 */
export function graceOf({ pauseToleranceMs, probeIntervalMs }: StartupOptions['swim']): number {
  return Math.max(pauseToleranceMs, probeIntervalMs) + probeIntervalMs
}

/** Named timers. Setting one replaces the timer with the same name. */
export class Timers<Name extends string> {
  isStopped = false
  readonly #env: StartupEnv
  readonly #cancels = new Map<Name, () => void>()

  constructor(env: StartupEnv) {
    this.#env = env
  }

  has(name: Name): boolean {
    return this.#cancels.has(name)
  }

  set(name: Name, delayMs: number, action: () => void): void {
    if (this.isStopped) return
    this.#cancels.get(name)?.()
    const fire = (): unknown => this.#cancels.delete(name) && action()
    this.#cancels.set(name, this.#env.schedule(delayMs, fire))
  }

  stop(): void {
    this.isStopped = true
    for (const cancel of this.#cancels.values()) cancel()
  }
}
