import type { Finding } from '../../transport/ports.ts'

/** The result of a lookup that has resolved a whole entry of the option `join`. */
export interface SeedLookup {
  /** The index of the entry. */
  readonly seed: number
  /** The IP addresses that it lists. */
  readonly hosts: ReadonlySet<string>
  /** When the lookup began, by the host's `elapsed()`. */
  readonly startedAt: number
}

/** The state of a node's seeds, for the quorum. */
export interface Seeding {
  /** The addresses of the seeds. */
  readonly addresses: readonly string[]
  /** Why the node cannot join, if a live member has its name. */
  readonly nameConflict: Finding | undefined
  /**
   * Returns the seeds that may belong to a cluster of which this node has not heard.
   * @param mayHaveDisks - Whether that includes another machine on which no process runs.
   */
  unanswered(mayHaveDisks: boolean): string[]
  /** Returns the addresses of the silent seeds. It is undefined if a lookup has failed, or a seed has refused the key. */
  silent(): string[] | undefined
  /** Resolves with whether a process listens at an address, although it has not answered this node. */
  hangs(address: string): Promise<boolean>
  /** Resolves the entries of the option `join` again. */
  lookUp(): void
  onLookup(listener: (lookup: SeedLookup) => void): void
  /** Adds a listener for the end of each attempt to join a seed. */
  onOutcome(listener: () => void): void
  /** Adds a listener for `node.bootstrap()`. It returns whether it has started something. */
  onBootstrap(listener: () => boolean): void
  /** Starts a cluster without the seeds, unless the node is in one. */
  stopWaiting(): boolean
}
