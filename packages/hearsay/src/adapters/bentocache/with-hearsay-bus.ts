import { badOption } from 'hearsay-common'
import { checkNode } from '../../plugin-api/check-node.ts'
import { BusDriver, type BusNode } from './bus-driver.ts'
import type { LocalCache } from './staleness-guard.ts'

/** The parts of a `bentostore()` that the bus uses. */
export interface BentoStoreLike {
  readonly entry: {
    readonly l1: { readonly options: object; factory(config: object): LocalCache } | undefined
    readonly l2: object | undefined
  }
  useL1Layer(driver: never): unknown
  useBus(bus: never): unknown
}

/**
 * Adds a bus to a bentocache store, and returns the store. When one member writes or deletes a key, every other member
 * invalidates that key in its L1 layer. Stores on different members are matched by name.
 *
 * The whole L1 layer is cleared whenever invalidations may have been missed. This function needs the store because a
 * plain `useBus()` driver cannot clear that layer.
 *
 * @param store - A `bentostore()` that already has its L1 layer.
 * @throws {HearsayError} `ERR_BAD_OPTION` if an argument is invalid.
 * @example
 * import { BentoCache, bentostore } from 'bentocache'
 * import { memoryDriver } from 'bentocache/drivers/memory'
 *
 * const users = withHearsayBus(node, bentostore().useL1Layer(memoryDriver()))
 * const bento = new BentoCache({ default: 'users', stores: { users } })
 * await bento.delete({ key: '42' })
 */
export function withHearsayBus<Store extends BentoStoreLike>(node: BusNode, store: Store): Store {
  checkNode(node)
  const l1 = (store as Partial<BentoStoreLike> | undefined)?.entry?.l1
  if (l1 === undefined) throw badOption('the store must have an L1 layer: pass bentostore().useL1Layer(memoryDriver())')
  let local: LocalCache | undefined // bentocache creates each L1 driver just before its bus driver
  const createL1 = (config: { prefix?: string }): LocalCache =>
    // without a prefix, the memory driver's clear() removes nothing
    (local = l1.factory({ ...config, prefix: config.prefix || 'bentocache' }))
  const createBus = (): BusDriver => {
    if (local === undefined) throw badOption('the L1 layer was replaced: call useL1Layer() before withHearsayBus()')
    return new BusDriver(node, local, store.entry.l2 !== undefined)
  }
  store.useL1Layer({ options: l1.options, factory: createL1 } as never)
  // topics retransmit by themselves, and a publish fails only if the node has closed
  store.useBus({ options: { retryQueue: { enabled: false } }, factory: createBus } as never)
  return store
}
