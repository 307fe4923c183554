import { SHARD_COUNT as RING_SHARD_COUNT, shardOf as ringShardOf } from '../../../core/placement.ts'

/**
 * The number of shards of a map. A ring has more, because an empty shard costs it nothing. A map needs memory for each
 * shard, and visits each in every change of the members.
 */
export const SHARD_COUNT = 4096

/**
 * Returns the shard of a map's key. As in Redis Cluster, the hash has no secret, because it must stay the same on every
 * disk, and on both sides of a partition. A client can therefore crowd one shard, so the cost of an operation must not
 * depend on the size of its shard.
 */
export function shardOf(key: string): number {
  return Math.floor(ringShardOf(key) / (RING_SHARD_COUNT / SHARD_COUNT))
}
