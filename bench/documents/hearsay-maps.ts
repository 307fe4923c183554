import { randomInt } from 'node:crypto'
import { HybridClock, LwwMap, MvRegister, OrMap, Replica } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { Batch, MapCopy, MapKind } from './map-kind.ts'
import { exchangeOutlines, type Outlined } from './outlines.ts'

/** A copy of a replicated type. */
interface HearsayCopy extends MapCopy, Outlined {}

/** hearsay's map in which the last write wins. */
export const lwwMap: MapKind<HearsayCopy> = kindOf(() => {
  const replica = new Replica(LwwMap, someReplica())
  return copyOf(replica, {
    get: (key) => replica.value.get(key) as string | undefined,
    set: (key, value) => replica.value.set(key, value),
  })
})

/** hearsay's map of replicated values, here of registers. */
export const orMap: MapKind<HearsayCopy> = kindOf(() => {
  const replica = new Replica(OrMap, someReplica())
  return copyOf(replica, {
    get: (key) => replica.value.at(key, MvRegister).values[0] as string | undefined,
    set: (key, value) => replica.value.at(key, MvRegister).set(value),
  })
})

function kindOf(create: () => HearsayCopy): MapKind<HearsayCopy> {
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
    reconcile: exchangeOutlines,
  }
}

function copyOf(replica: Outlined & Pick<MapCopy, 'encode'>, { get, set }: Pick<MapCopy, 'get' | 'set'>): HearsayCopy {
  return {
    get,
    set,
    encode: () => replica.encode(),
    outline: () => replica.outline(),
    since: (outline) => replica.since(outline),
    receive: (delta) => replica.receive(delta),
  }
}

function someReplica(): { replica: string; clock: HybridClock } {
  const node = randomInt(2 ** 32)
  return { replica: `copy-${node}`, clock: new HybridClock(Date.now, { node }) }
}
