import { randomInt } from 'node:crypto'
import { HybridClock } from '../../packages/hearsay/src/replication/clocks/hybrid-clock.ts'
import { LwwMap } from '../../packages/hearsay/src/features/crdt/protocol/types/lww-map.ts'
import { MvRegister } from '../../packages/hearsay/src/features/crdt/protocol/types/mv-register.ts'
import { OrMap } from '../../packages/hearsay/src/features/crdt/protocol/types/or-map.ts'
import { CrdtReplica } from '../../packages/hearsay/src/features/crdt/protocol/types/replica.ts'
import { exchangeDeltas, type DeltaReplica } from './delta-sync.ts'
import type { Batch, MapReplica, MapImplementation } from './map-implementation.ts'

/** A replica of a hearsay CRDT. */
interface HearsayReplica extends MapReplica, DeltaReplica {}

/** hearsay's last-writer-wins map. */
export const lwwMap: MapImplementation<HearsayReplica> = createImplementation(() => {
  const replica = new CrdtReplica(LwwMap, randomIdentity())
  return adapt(replica, {
    get: (key) => replica.value.get(key) as string | undefined,
    set: (key, value) => replica.value.set(key, value),
  })
})

/** hearsay's observed-remove map, with multi-value registers as values. */
export const orMap: MapImplementation<HearsayReplica> = createImplementation(() => {
  const replica = new CrdtReplica(OrMap, randomIdentity())
  return adapt(replica, {
    get: (key) => replica.value.at(key, MvRegister).values[0] as string | undefined,
    set: (key, value) => replica.value.at(key, MvRegister).set(value),
  })
})

function createImplementation(create: () => HearsayReplica): MapImplementation<HearsayReplica> {
  return {
    build(batches: readonly Batch[]) {
      const copy = create()
      for (const [key, value] of batches.flat()) copy.set(key, value)
      return copy
    },
    load(encoded) {
      const copy = create()
      copy.receive(encoded)
      return copy
    },
    reconcile: exchangeDeltas,
  }
}

function adapt(
  replica: DeltaReplica & Pick<MapReplica, 'encode'>,
  { get, set }: Pick<MapReplica, 'get' | 'set'>,
): HearsayReplica {
  return {
    get,
    set,
    encode: () => replica.encode(),
    summary: () => replica.summary(),
    since: (summary) => replica.since(summary),
    receive: (delta) => replica.receive(delta),
  }
}

function randomIdentity(): { replica: string; clock: HybridClock } {
  const node = randomInt(2 ** 32)
  return { replica: `copy-${node}`, clock: new HybridClock(Date.now, { node }) }
}
