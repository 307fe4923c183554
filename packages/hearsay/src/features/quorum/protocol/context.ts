import type { Env, PeerId } from '../../../core/env.ts'
import type { Ledger } from './ledger.ts'
import type { Description, QuorumEvent, QuorumMessage } from './messages.ts'
import type { Peers } from './peers.ts'

/** The services that the quorum protocol needs from its node. */
export interface QuorumOwner {
  readonly instance: number
  /** The time between two renewals of the lease, and its length, in milliseconds. */
  readonly renewMs: number
  readonly leaseMs: number
  /** Returns a monotonic time in milliseconds that keeps advancing while the process is paused. */
  elapsed(): number
  /** Returns the wall-clock time. Unlike `elapsed`, it keeps advancing while the machine is suspended. */
  wallClock(): number
  /** Returns whether this node has proven that a process has exited. */
  hasExited(instance: number): boolean
  /** Returns for how long the failure detector has missed a process, in milliseconds. */
  suspectedMs(instance: number): number
  /** Called for each message. */
  onHeard(peer: PeerId, instance: number): void
  /** Returns whether the exit of a peer would be proven at once. */
  isWatched(peer: PeerId): boolean
  /** Returns whether the member list has no other live node, of any kind. */
  isAlone(): boolean
  /** Returns whether no cluster can be hiding among the seeds, or among the silent members. */
  hasHeardAll(): boolean
  /**
   * Returns whether the live members may found a cluster: they have heard all, or have replaced the silent ones.
   * @param hasClaim - Whether the record shows that the silent ones no longer serve.
   */
  mayFound(hasClaim: boolean): boolean
  /** Returns whether this process waits for a seed that may hide a cluster. */
  awaitsSeeds(): boolean
  /** Returns for how long this process's data directory has been in use. */
  usedSeconds(): number
  /** Returns whether a `join` name has listed this machine. */
  isListed(): boolean
  /** Returns whether the entries of `join` have recently listed nothing but the hosts of live members. */
  isOnlyLiveListed(): boolean
  /** Returns whether this node runs in order to be a witness. */
  isOnlyWitness(): boolean
  /** Returns whether an operator has removed a member for good. */
  isRemoved(name: string): boolean
}

/** The state that the parts of the protocol share. */
export interface QuorumContext {
  readonly env: Env<QuorumMessage, QuorumEvent>
  readonly owner: QuorumOwner
  readonly ledger: Ledger
  readonly peers: Peers
  /** This process's status. */
  self(): Description
}
