import type { PeerId } from '../../core/env.ts'
import type { MemberView } from '../../core/ports.ts'
import type { Dead, MemberState, Suspect, Versions } from './messages.ts'
import type { Suspicion } from './suspicion.ts'

/** The index of a member in a member table, valid until the member is removed. */
export type Row = number

/** The value that stands for "no row", such as the result of looking up an unknown member. */
export const NO_ROW: Row = -1

/**
 * The members that a node knows, including itself. Nodes normally use a {@link MemberTable}. In a large simulation,
 * they use a `SharedMemberTable`.
 */
export interface Members {
  /** The number of members in any state. */
  readonly size: number
  /** The number of members that are alive or suspect. */
  readonly live: number
  /** The number of members that are alive and not suspect. */
  readonly alive: number
  /** Whether the table is full. No member can then be added until one is removed. */
  readonly isFull: boolean
  find(node: string): Row
  /** Returns the first row that has this peer id. Takes linear time. */
  findPeer(peer: PeerId): Row
  /** Returns all rows, in no particular order. */
  rows(): Iterable<Row>
  /** Returns an immutable array with the {@link view} of every member. */
  views(): readonly MemberView[]
  /** Adds a member with the status `dead` and incarnation 0, so that any valid `alive` message overrides the entry. */
  add(node: string, peer: PeerId, random: () => number): Row
  /** Removes the members that match the predicate and are dead or have left. */
  removeWhere(shouldRemove: (row: Row) => boolean): void
  /** Returns the next row in probe order, or {@link NO_ROW} at the end of a pass. */
  next(): Row
  /** Starts a new pass in a new random order. */
  shuffle(random: () => number): void
  /** Returns up to `count` distinct random rows that match the predicate. */
  sample(count: number, random: () => number, predicate: (row: Row) => boolean): Row[]
  node(row: Row): string
  peer(row: Row): PeerId
  setPeer(row: Row, peer: PeerId): void
  meta(row: Row): Uint8Array
  setMeta(row: Row, meta: Uint8Array): void
  versions(row: Row): Versions
  setVersions(row: Row, versions: Versions): void
  /** Returns the highest memberlist version that the member supports, or 0 if unknown. */
  maxVersion(row: Row): number
  incarnation(row: Row): number
  setIncarnation(row: Row, incarnation: number): void
  state(row: Row): MemberState
  /** Sets the state and records the time of the change. */
  setState(row: Row, state: MemberState, now: number): void
  /** Returns whether the member is alive or suspect. */
  isLive(row: Row): boolean
  /** Returns whether the member is live and its incarnation is at most `incarnation`. */
  isLiveUpTo(row: Row, incarnation: number): boolean
  isAlive(row: Row): boolean
  /** Returns the time of the last state change, in milliseconds on the node's clock. */
  changedAt(row: Row): number
  suspicion(row: Row): Suspicion | undefined
  /** Returns whether the member's current suspicion is final, so that further suspect messages have no effect. */
  isSettled(row: Row): boolean
  /** Marks the member's current suspicion as final, so that further suspect messages have no effect. */
  settle(row: Row): void
  setSuspicion(row: Row, suspicion: Suspicion | undefined): void
  /** Records that a suspect or dead message about another member was received. */
  markSeen(update: Suspect | Dead): void
  /**
   * Returns whether this exact message was seen before and can have no further effect. It is valid for an
   * implementation to return `false` every time.
   */
  hasSeen(update: Suspect | Dead): boolean
  /** Returns an immutable snapshot of a row. */
  view(row: Row): MemberView
}
