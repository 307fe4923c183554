import { SHARD_COUNT as RING_SHARD_COUNT, shardOf as ringShardOf } from '../../../core/placement.ts'

/**
 * The number of shards of a map. It is lower than for a plain ring, where an empty shard costs nothing. A map needs
 * memory for each shard, and visits each shard whenever the members change.
 */
export const SHARD_COUNT = 4096

/**
 * Returns the shard of a map's key. As in Redis Cluster, the hash has no secret seed, because it must give the same
 * result on every disk, and on both sides of a partition. A client can therefore choose many keys that fall into one
 * shard. For that reason, the cost of an operation must not depend on the size of its shard.
 */
export function shardOf(key: string): number {
  return Math.floor(ringShardOf(key) / (RING_SHARD_COUNT / SHARD_COUNT))
}
