import type { ReplicaContext } from './replica-context.ts'
import type { ReplicatedShards } from './replicated-shards.ts'
import type { Tombstones } from './tombstones.ts'
import type { Work } from './work.ts'

const BACKUP_SWEEP_MS = 60_000

type SweptReplica = Pick<ReplicaContext, 'ownership' | 'owner' | 'local' | 'primary' | 'change'> &
  Pick<ReplicatedShards, 'remove'>

/**
 * Removes the expired entries of the shards that this node owns. Each removal is replicated like a write, so that a
 * backup that becomes the owner cannot bring the entry back.
 */
export function* removeExpired(replica: SweptReplica, tombstones: Tombstones): Work {
  const { ownership, owner, local, primary } = replica
  const now = owner.elapsed()
  local.startSweep()
  for (const shard of local) {
    const { id, copy, pending } = shard
    const isDue = copy.nextExpiry <= now && pending === undefined && ownership.serves(id)
    let keys = isDue && !tombstones.isMerging && primary.availabilityOf(id) === 'serving' ? copy.expired(now) : []
    // Keep expired tombstones while a missing member may return, because its disk may still have the deleted keys.
    if (keys.length > 0 && !owner.register && replica.change.outages?.isAway(id))
      keys = keys.filter((key) => copy.get(key)?.isTombstone === false)
    // Only an owner renews `nextExpiry`, so that of a backup can be long past.
    const isOwner = ownership.placement.owner(id) === ownership.self
    local.expireAt(isOwner ? copy.nextExpiry : Math.max(copy.nextExpiry, now + BACKUP_SWEEP_MS))
    if (keys.length > 0) replica.remove(shard, keys)
    yield 1 + 8 * keys.length
  }
}
