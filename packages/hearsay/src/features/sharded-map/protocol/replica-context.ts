import type { Env, PeerId } from '../../../core/env.ts'
import type { ShardOwnership, ViewRegister } from '../../../core/ports.ts'
import type { AccountOwner } from './budget.ts'
import type { Disk, DiskOwner } from './disk.ts'
import type { History } from './history.ts'
import type { Link } from './link.ts'
import type { Primary } from './primary.ts'
import type { ReplicationBatch, ReplicationEvent } from './protocol.ts'
import type { ReplicaStatus } from './replica-status.ts'
import type { Shard } from './shard.ts'
import type { ShardTable } from './shard-table.ts'
import type { Replica } from './view.ts'
import type { ViewChange } from './view-change.ts'

/** The services that `Replication` needs from its plugin. */
export interface ReplicationOwner
  extends Pick<Replica, 'host' | 'backups'>,
    Pick<DiskOwner, 'readOlder'>,
    AccountOwner {
  readonly instance: number
  wallClock(): number
  /** Undefined with `requireQuorum: false`. */
  readonly register: ViewRegister | undefined
  /** Returns a monotonic time in milliseconds that keeps advancing while the process is paused. */
  elapsed(): number
  hasQuorum(): boolean
  /** Returns for how long this node has suspected a member that has not answered since, in milliseconds. */
  silentMs(instance: number): number
  /** Returns whether a member of the cluster has gone silent less than `OUTAGE_MS` ago, and may return. */
  hasSilentMembers(): boolean
  /** Returns how long this node has waited for its seeds, in milliseconds. */
  seedWaitMs(): number
  /** Returns the number of live members of the cluster, whether or not they have the map open. */
  liveCount(): number
  /** How long a view change waits for a member that may be about to open its disk, in milliseconds. */
  readonly graceMs: number
}

/** The events that carry nothing but the map's ring. */
export type PlainEvent = Exclude<ReplicationEvent['type'], 'diverged' | 'loss' | 'gave-up' | 'answers'>

/** What `Replication` shares with the parts of the protocol. */
export interface ReplicaContext {
  readonly env: Env<ReplicationBatch, ReplicationEvent>
  readonly ownership: ShardOwnership
  readonly owner: ReplicationOwner
  readonly self: Replica
  /**
   * Whether the voters have put the map's views in one order, so that the newest copy of a shard has every acknowledged
   * write. Otherwise copies can diverge. That includes the first view of a map that was stored without a
   * quorum.
   */
  readonly isOrdered: boolean
  readonly status: Readonly<ReplicaStatus>
  readonly links: ReadonlyMap<PeerId, Link>
  readonly history: History
  readonly local: ShardTable
  readonly primary: Primary
  readonly disk: Disk | undefined
  readonly failover: { readonly isActive: boolean }
  readonly change: Readonly<ViewChange>
  readonly viewChanger: { restart(minNumber?: number, digest?: number): void }
  readonly isAlone: boolean
  readonly isClosed: boolean
  readonly hasDiskFailed: boolean
  /** Returns whether a member on another host than `sick` keeps keys, and has a disk that works. */
  canFailOver(sick: Replica): boolean
  /** Discards this node's copy of a shard. */
  drop(shard: Shard): void
  /** Asks for a flush, which continues the view change. */
  wake(): void
  emit(type: PlainEvent): void
}
