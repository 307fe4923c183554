import { Grounds } from '../../../packages/hearsay/src/features/quorum/protocol/grounds.ts'
import { Lease } from '../../../packages/hearsay/src/features/quorum/protocol/lease.ts'
import { QuorumLayer } from '../../../packages/hearsay/src/features/quorum/protocol/quorum-layer.ts'
import { Disk } from '../../../packages/hearsay/src/features/sharded-map/protocol/disk.ts'
import type { StoredCopy } from '../../../packages/hearsay/src/features/sharded-map/protocol/stored-copy.ts'
import { Outages } from '../../../packages/hearsay/src/features/sharded-map/protocol/history.ts'
import { Lineage } from '../../../packages/hearsay/src/features/sharded-map/protocol/lineage.ts'
import { Link } from '../../../packages/hearsay/src/features/sharded-map/protocol/link.ts'
import { Replication } from '../../../packages/hearsay/src/features/sharded-map/protocol/replication.ts'
import { Shard } from '../../../packages/hearsay/src/features/sharded-map/protocol/shard.ts'
import { ShardTable } from '../../../packages/hearsay/src/features/sharded-map/protocol/shard-table.ts'
import { type DiskWorld, runDisks } from './disks.ts'
import { wrap } from './instruments.ts'
import { runPartitions } from './partitions.ts'
import { runKills } from './run.ts'

/** The number of seeds in which a bug must show. */
const SEEDS = 60
const MAP = { backups: 1, requireQuorum: true } as const

/** A bug, the world in which it shows, and how the checker's verdict starts. */
export interface PlantedBug {
  /** Returns a function that removes the bug. */
  plant(): () => void
  /** The number of members in the world `partitions`. Default: the world `kills`. */
  readonly size?: number
  /** The world with data directories, in place of those. On one host, the map has no backups. */
  readonly disks?: DiskWorld
  /** False if the safeguard is needed only without a quorum. */
  readonly requireQuorum?: boolean
  readonly verdict?: RegExp
}

/** The first five break primary-backup replication, the next five one safety rule each, then two the storage, one the merge, and two the quorum. */
export const PLANTED_BUGS: Readonly<Record<string, PlantedBug>> = {
  "a response before the backup's acknowledgment": {
    plant: () => wrap(Shard.prototype, 'afterPending', (_, __, callback) => void callback(true)),
  },
  'a takeover from an older copy': {
    plant: () =>
      wrap(Link.prototype, 'send', (_, send, ...args) => (args[0].type === 'offer' ? undefined : send(...args))),
  },
  'a retry that applies twice': { plant: () => wrap(ShardTable.prototype, 'resultOf', () => undefined) },
  'a read that overlooks a relayed write': {
    plant: () =>
      wrap(Replication.prototype, 'read', (self, read, id, key, allowsPending) => {
        const shard = self.local.get(id)
        return !allowsPending && shard !== undefined && shard.relayed > 0
          ? shard.copy.get(key)
          : read(id, key, allowsPending)
      }),
  },
  'readiness before the copies exist': {
    verdict: /^(not linearizable|an operation failed|a loss was reported)/, // the killed members had the only copies
    plant() {
      // A new member also waits for a running handover before it enters, which would hide the bug.
      const { isSettled, isMovingKeys } = Object.getOwnPropertyDescriptors(Replication.prototype)
      Object.defineProperties(Replication.prototype, {
        isSettled: { get: () => true },
        isMovingKeys: { get: () => false },
      })
      return () => void Object.defineProperties(Replication.prototype, { isSettled, isMovingKeys })
    },
  },
  'a write in a view that is not recorded': {
    size: 3,
    plant: () => wrap(QuorumLayer.prototype, 'write', (_, write, record) => write({ ...record, members: [] })),
  },
  'a takeover without a holder of each view': {
    size: 5,
    plant: () => wrap(Outages.prototype, 'isAwaited', () => false),
  },
  'a drop before the view has settled': {
    size: 5,
    plant: () =>
      wrap(Replication.prototype, 'flush', (self, flush) => {
        const { local, view, change } = self
        for (const shard of change.phase === 'restoring' && view?.number === change.number ? local : []) {
          const isOther = (id: number): boolean => change.participants.some(({ replica }) => replica.id === id)
          if (view?.holdersOf(shard.id).every(({ id }) => isOther(id)) !== true) continue
          self.primary.demote(shard)
          local.drop(shard)
        }
        flush()
      }),
  },
  'views that are ordered by the wall clock': {
    size: 3,
    plant() {
      const lagOf = new Map<QuorumLayer, number>() // every other member's clock is 100 seconds behind
      return wrap(QuorumLayer.prototype, 'write', (self, write, record) => {
        if (!lagOf.has(self)) lagOf.set(self, 100 * (lagOf.size % 2))
        const { number, digest } = record.accepted
        write({ ...record, accepted: { number: Math.max(0, number - (lagOf.get(self) ?? 0)), digest } })
      })
    },
  },
  'a loss that only the owners report': {
    size: 5,
    verdict: /has not reported a loss/,
    plant: () =>
      wrap(Replication.prototype, 'flush', (self, flush) => {
        const { outages } = self.change
        if (outages !== undefined && self.isSettled) outages.findLost = () => new Outages([], true).findLost()
        flush()
      }),
  },
  'an acknowledgment before the disk': {
    disks: 'hosts',
    plant: () =>
      wrap(Disk.prototype, 'afterStored', (_, afterStored, onStored, isLazy) => {
        afterStored(() => {}, isLazy)
        onStored()
      }),
  },
  'a copy that is deleted before another is stored': {
    disks: 'one host',
    verdict: /^(not linearizable|a loss was reported)/,
    plant() {
      const adopted = new Map<Disk, StoredCopy[]>()
      const restores = [
        wrap(Disk.prototype, 'adopt', (self, adopt, copy) => {
          adopted.set(self, [...(adopted.get(self) ?? []), copy])
          adopt(copy)
        }),
        wrap(Disk.prototype, 'load', function* (self, load, ...args) {
          yield* load(...args)
          for (const copy of adopted.get(self)?.splice(0) ?? []) self.directory.release(copy)
        }),
      ]
      return () => restores.forEach((restore) => restore())
    },
  },
  "a merge that overlooks the other side's writes": {
    requireQuorum: false,
    disks: 'hosts',
    plant: () => wrap(Lineage.prototype, 'includes', () => true),
  },
  'two voters that both break ties': {
    disks: 'storms',
    plant() {
      const { breaksTies } = Object.getOwnPropertyDescriptors(Grounds.prototype)
      Object.defineProperty(Grounds.prototype, 'breaksTies', { get: () => true })
      return () => void Object.defineProperties(Grounds.prototype, { breaksTies })
    },
  },
  'a lease that never ends': { disks: 'storms', plant: () => wrap(Lease.prototype, 'remainingOf', () => 5000) },
}

/** Returns what the checker says about a planted bug, or undefined if it misses the bug. */
export async function findPlantedBug(bug: PlantedBug): Promise<string | undefined> {
  const { size, disks, requireQuorum = true, verdict = /^not linearizable/ } = bug
  const restore = bug.plant()
  try {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const [{ failure = '' }] = await (disks
        ? runDisks(seed, { ...MAP, requireQuorum, backups: Number(disks !== 'one host'), hasDisks: true }, disks)
        : size
          ? runPartitions(seed, MAP, size)
          : runKills(seed, MAP))
      if (verdict.test(failure)) return `seed ${seed}: ${failure}`
    }
    return undefined
  } finally {
    restore()
  }
}
