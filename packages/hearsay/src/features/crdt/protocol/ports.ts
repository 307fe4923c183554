import type { PeerId } from '../../../core/env.ts'
import type { Dissemination, PeerDiscovery, Peers } from '../../../core/ports.ts'
import type { Signatures } from '../../../core/signatures.ts'
import type { PieceSet } from './piece-set.ts'
import type { CrdtState } from './types/crdt.ts'

/** The dependencies of a `CrdtReplicator`. */
export interface CrdtReplicatorPorts {
  /** Best-effort broadcast for deltas. */
  readonly broadcasts: Dissemination
  /** Finds the peers that have the same value open. */
  readonly rendezvous: PeerDiscovery
  /** The members that support CRDTs. */
  readonly members: Peers
  /** The signing service. Defined only in strict mode. */
  readonly signatures?: Signatures | undefined
  /** Returns whether this node has joined its cluster. Until then, `members` is incomplete. Default: true. */
  hasJoined?(): boolean
  /**
   * Returns whether `members` contains a node with this name. If this method is omitted, the node's membership counts
   * as unknown.
   */
  isMember?(node: string): boolean
  /**
   * Returns the names of the live members that run an incompatible protocol version and might hold a replica. Default:
   * none.
   */
  incompatible?(): readonly string[]
  /** Returns whether a peer is in this node's region. Default: true for all peers. */
  isNearby?(peer: PeerId): boolean
}

/** The content of a durable value's storage. */
export interface SavedValue<S extends CrdtState<S>> {
  readonly state: S
  /** In strict mode, the signed deltas that make up `state`. */
  readonly pieces?: PieceSet<S> | undefined
}

/** The log in which a durable replica records its changes. */
export interface ValueJournal {
  /** Whether the storage is failing. Nothing is saved until it has recovered. */
  readonly hasFailed: boolean
  /** Whether the replica still lacks the saved state. It must not count as synced until it has that state. */
  readonly isLoading?: boolean
  /** Records an encoded delta that `replica` has merged. The journal may store a snapshot of `replica` instead. */
  append(delta: Uint8Array, replica: { encode(): Uint8Array }): void
  /** Calls back once all deltas so far are on disk. Also calls back if the storage fails. */
  whenSaved(callback: () => void): void
}
