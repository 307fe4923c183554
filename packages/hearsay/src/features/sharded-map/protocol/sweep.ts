import type { ReplicaContext } from './replica-context.ts'
import type { ReplicatedShards } from './replicated-shards.ts'
import type { Work } from './work.ts'

const BACKUP_SWEEP_MS = 60_000

type SweptReplica = Pick<ReplicaContext, 'ownership' | 'owner' | 'local' | 'primary'> & Pick<ReplicatedShards, 'remove'>

/**
 * Removes the expired entries of the shards that this node owns. Each removal is replicated like a write, so that a
 * backup that becomes the owner cannot bring the entry back.
 */
export function* removeExpired(replica: SweptReplica): Work {
  const { ownership, owner, local, primary } = replica
  const now = owner.elapsed()
  local.startSweep()
  for (const shard of local) {
    const { id, copy, pending } = shard
    const isDue = copy.nextExpiry <= now && pending === undefined && ownership.serves(id)
    const keys = isDue && primary.availabilityOf(id) === 'serving' ? copy.expired(now) : []
    // Only an owner renews `nextExpiry`, so that of a backup can be long past.
    const isOwner = ownership.placement.owner(id) === ownership.self
    local.expireAt(isOwner ? copy.nextExpiry : Math.max(copy.nextExpiry, now + BACKUP_SWEEP_MS))
    if (keys.length > 0) replica.remove(shard, keys)
    yield 1 + 8 * keys.length
  }
}
