import type { WaitOptions } from 'hearsay-common/io'

/** The API that the plugins for maps, rings, singletons and witnesses add to a node. */
export interface QuorumApi {
  /** The voters, which decide what side of a partition serves the maps, singletons and rings with state. */
  readonly quorum: Quorum
}

/** A node's view of the voters. Available as `node.quorum`. */
export interface Quorum {
  /**
   * Returns the voters, and whether this node reaches enough of them.
   *
   * @example
   * const node = await createNode({ plugins: [shardedMap()] })
   * await node.shardedMap('sessions').ready()
   * console.log(node.quorum.status().voters)
   */
  status(): QuorumState
  /**
   * Declares that the missing machines are dead, so that the members which this node reaches go on without them. Call it on
   * one node, and only once you know that those machines are off. If they still serve, both sides accept writes until they
   * meet, and theirs are then lost.
   *
   * Keys that only the missing machines had are lost, and so is all that they have changed since this node last heard from
   * them. A machine that returns afterward discards its copies.
   *
   * @returns The missing voters.
   * @throws {HearsayError} `ERR_NO_QUORUM` if this node has opened nothing that needs a quorum; `ERR_TIMEOUT`, by default
   *   after 30 seconds; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [shardedMap()] })
   * const sessions = node.shardedMap('sessions')
   * await node.quorum.takeOver()
   * await sessions.ready()
   */
  takeOver(options?: WaitOptions): Promise<{ readonly missing: readonly QuorumVoter[] }>
}

/** The result of `node.quorum.status()`. */
export interface QuorumState {
  /** Whether this node reaches enough voters to serve. Also true if it has opened nothing that needs a quorum. */
  readonly hasQuorum: boolean
  /** Oldest first. It is empty until a member opens something that needs a quorum. */
  readonly voters: readonly QuorumVoter[]
  /** The record of the option `witness`. Undefined without that option. */
  readonly record?: QuorumRecord | undefined
}

/** A node's view of the record that votes as a witness. */
export interface QuorumRecord {
  readonly name: string
  /** The time since this node last read or wrote it, in milliseconds. Undefined if it never has. The voters take turns. */
  readonly lastContactMs?: number | undefined
  /** Why this node cannot use it. Undefined if it can, or has not tried yet. */
  readonly problem?: string | undefined
}

/** A machine that votes. The processes that share a data directory are one machine. Without one, each process is. */
export interface QuorumVoter {
  /** The name of one of its members. */
  readonly name: string
  /** Its IP address. It is empty for a record. */
  readonly host: string
  readonly isLive: boolean
  readonly isWitness: boolean
  /** Whether it is the record of the option `witness`, and not a machine. */
  readonly isRecord: boolean
  /** Whether it is the one of two voters that goes on when they lose each other. Only a machine with a disk can be. */
  readonly breaksTies: boolean
  /** Whether the others would stop if it lost its power or its network now. */
  readonly isCritical: boolean
}
