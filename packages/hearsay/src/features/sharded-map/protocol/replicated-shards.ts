import type { PeerId } from '../../../core/env.ts'
import type { Account } from './budget.ts'
import type { Eviction } from './eviction.ts'
import type { Link, WriteMode } from './link.ts'
import type { Availability, Primary } from './primary.ts'
import type { Change, Stamp } from './change.ts'
import type { Entry } from './entry.ts'
import type { Origin } from './protocol.ts'
import type { OnCommit, Shard } from './shard.ts'
import type { ShardTable } from './shard-table.ts'
import type { View, ViewMember } from './view.ts'

/** A member's copy of a shard, as the map sees it. */
export interface LocalShard
  extends Pick<
    Shard,
    | 'id'
    | 'bytes'
    | 'get'
    | 'keys'
    | 'acknowledgedEntries'
    | 'hasPending'
    | 'relayed'
    | 'isCommitted'
    | 'afterPending'
    | 'hasRemoved'
  > {
  readonly copy: Readonly<
    Pick<
      Shard['copy'],
      'entries' | 'bytes' | 'size' | 'tombstones' | 'nextExpiry' | 'origin' | 'hasRemoved' | 'hasForgottenChange'
    >
  >
  /** On the owner: the other members that have a copy. */
  readonly backups: readonly Readonly<Pick<Link, 'name' | 'isFull' | 'backlog' | 'isClosed'>>[]
}

/**
 * All that a map's operations see of the replication protocol. `read()`, `open()` and `write()` can send messages, so
 * call them within the plugin's `run()`.
 */
export interface ReplicatedShards {
  /** The copies of shards that this node has, as their owner or as a backup. */
  readonly local: Iterable<LocalShard, undefined> &
    Readonly<Pick<ShardTable, 'bytes' | 'keys' | 'tombstones' | 'forgottenUntil' | 'lastImport' | 'resultOf'>> & {
      get(id: number): LocalShard | undefined
    }
  /** This node's writes that are not on all holders yet. */
  readonly pending: Readonly<Primary['pending']>
  /** The view under which this node writes. */
  readonly view: View | undefined
  /** The missing members that have the only copies of some keys. */
  readonly awaited: readonly ViewMember[]
  /** Whether some of those keys are unavailable. With `requireQuorum: false`, they are served empty after a timeout. */
  readonly hasUnavailable: boolean
  /** Whether they have been unavailable for so long that their operations fail instead of waiting. */
  readonly isOverdue: boolean
  /** The time from which TTLs count, in milliseconds. It also advances while the process is paused. */
  readonly now: number
  readonly isInBatch: boolean
  /** The map's clock, in microseconds. */
  readonly time: number
  readonly account: Pick<Account, 'maxBytes' | 'usedBytes' | 'maxTombstones' | 'exceeds'>
  readonly eviction: Pick<Eviction, 'counts' | 'limitTombstones'>
  /**
   * Runs `action` as if it took no time: the clock is read once, and the lease is checked once. That is correct for
   * operations that were called before, because each of them then takes effect at that instant.
   */
  batch<T>(action: () => T): T
  availabilityOf(id: number): Availability
  /** Returns the name of a shard's holder whose disk has failed, unless another host is about to take its keys over. */
  failedDiskOf(shard: LocalShard): string | undefined
  /**
   * Returns whether this node has ever been in a view without a member. That member may come from the other side of a
   * partition, and lack writes that this node has seen. It must merge with this side before it answers this node.
   * Otherwise this node could read an old value, and write it back as the later change.
   *
   * Always false with a quorum, where copies cannot diverge.
   */
  hasRunWithout(member: string): boolean
  /**
   * Returns whether this node's copy of a shard has the writes that a member has seen. An owner has them once it has
   * taken the shard over in a view with that member. A backup has them only once such a view has settled.
   */
  hasMergedWith(member: string, id: number): boolean
  /**
   * Returns a key's entry, or undefined if the key has none. Returns false if this node cannot answer at once.
   * @param allowsPending - Whether the entry may come from a write that is not on all holders yet.
   */
  read(id: number, key: string, allowsPending: boolean): Entry | undefined | false
  /** Returns a shard that this node may read as its owner, or undefined if it is empty. Returns false if it may not. */
  readShard(id: number): LocalShard | undefined | false
  /** Records that a client has read this node's copy of a key, which protects it from eviction. */
  onRead(id: number, key: string): void
  /** Advances the map's clock to that of another member. */
  adoptTime(time: number): void
  /**
   * Returns a shard for writing, or undefined if this node cannot serve it as its owner now. If this node has just
   * become the owner, the call starts the shard's takeover.
   */
  open(id: number): LocalShard | undefined
  /** Returns the stamp for the next change of an open shard. */
  nextStamp(shard: LocalShard): Stamp
  /** Returns whether the backup of an open shard can answer a member's write, which saves a message. */
  mayRelay(shard: LocalShard, caller: PeerId): boolean
  /**
   * Changes an open shard on all of its holders.
   * @param origin - Set exactly if the mode is `relayed`.
   */
  write(shard: LocalShard, change: Change, onCommit?: OnCommit, mode?: WriteMode, origin?: Origin): void
  /** Removes expired or evicted entries from an open shard. */
  remove(shard: LocalShard, keys: readonly string[], mode?: WriteMode): void
}
