import { MemoryTransport } from '@boringnode/bus/transports/memory'
import { BentoCache, bentostore } from 'bentocache'
import { MemoryDriver, memoryDriver } from 'bentocache/drivers/memory'
import { withHearsayBus } from 'hearsay/bentocache'
import { cache as cachePlugin } from 'hearsay/plugins'
import { virtualNetwork } from 'hearsay/testing'
import { LRUCache } from 'lru-cache'
import { chooser } from './choose.ts'
import type { Parity, Step } from './parity.ts'

type Store = ReturnType<typeof bentostore>
type Cache = ReturnType<BentoCache<{ main: Store }>['namespace']>

interface Settings {
  readonly hasL2: boolean
  readonly hasCachePlugin: boolean
  readonly grace: string | false
}

const KEYS = ['a', 'b', 'users:a', 'Great 😀'.slice(0, 7)]
const VALUES: readonly unknown[] = [1, 'text', { at: new Date(5) }, { toJSON: () => 'id-1' }, null]

const OPERATIONS: Record<string, (cache: Cache, key: string, value: unknown) => Promise<unknown>> = {
  set: (cache, key, value) => cache.set({ key, value, tags: [key] }),
  'set quietly': (cache, key, value) => cache.set({ key, value, skipBusNotify: true }),
  'set only L1': (cache, key, value) => cache.set({ key, value, skipL2Write: true }),
  getOrSet: (cache, key, value) => cache.getOrSet({ key, factory: () => value, timeout: null }),
  has: (cache, key) => cache.has({ key }),
  pull: (cache, key) => cache.pull(key),
  expire: (cache, key) => cache.expire({ key }),
  delete: (cache, key) => cache.delete({ key }),
  deleteMany: (cache, key) => cache.deleteMany({ keys: [key, 'b'] }),
  deleteByTag: (cache, key) => cache.deleteByTag({ tags: [key] }),
  clear: (cache) => cache.clear(),
}

/** Returns the caches of two servers. */
function createSide({ hasL2, grace }: Settings, addBus: (store: Store, server: number) => Store) {
  const cacheInstance = new LRUCache({ max: 1000 })
  const l2 = { options: {}, factory: (config: object) => new MemoryDriver({ ...config, cacheInstance } as never) }
  return [0, 1].map((server) => {
    const store = bentostore({ prefix: 'shop' }).useL1Layer(memoryDriver({ maxItems: 100 }))
    const main = addBus(hasL2 ? store.useL2Layer(l2 as never) : store, server)
    return new BentoCache({ default: 'main', stores: { main }, grace })
  })
}

/** bentocache compares the times of entries and tags, so two operations must not share a millisecond. */
function nextMillisecond(): void {
  for (const start = Date.now(); Date.now() === start; );
}

async function compare(seed: number, settings: Settings): Promise<Step[]> {
  const choose = chooser(seed)
  const net = virtualNetwork({ seed, plugins: settings.hasCachePlugin ? [cachePlugin()] : [] })
  const nodes = await net.createCluster(2)
  await net.advance(5000)
  const sides = [
    createSide(settings, (store, server) => withHearsayBus(nodes[server] as never, store)),
    createSide(settings, (store) => store.useBus({ options: {}, factory: () => new MemoryTransport() })),
  ]
  const partsOf = (bento: (typeof sides)[0][0]): Cache[] => [bento.use(), bento.namespace('users')]
  for (const bento of sides.flat()) partsOf(bento)
  await net.advance(5000)
  const operations = Object.entries(OPERATIONS).filter(([name]) => settings.hasL2 || name !== 'deleteByTag')
  const steps: Step[] = []
  while (steps.length < 30) {
    const [name, operate] = choose([...operations, ...operations.slice(0, 4)])
    const part = choose([0, 1, 2, 3])
    const key = choose(KEYS)
    const value = choose(VALUES)
    const results: unknown[] = []
    for (const side of sides) {
      const parts = side.flatMap(partsOf)
      nextMillisecond()
      const seen = [await operate(parts[part] as Cache, key, value)]
      await net.advance(50)
      for (const reader of parts) {
        for (const each of KEYS) seen.push(await reader.get({ key: each }))
        await net.advance(50)
      }
      results.push(seen)
    }
    const operation = `${name} ${JSON.stringify(key)} in part ${part}, ${JSON.stringify(settings)}`
    steps.push({ operation, ours: results[0], original: results[1] })
  }
  await Promise.all(sides.flat().map((bento) => bento.disconnectAll()))
  await net.settle(Promise.all(nodes.map((node) => node.close())))
  return steps
}

export const parities: Parity[] = [
  {
    name: 'bentocache 1 against its in-memory bus',
    needsRedis: false,
    differences: [
      'Without L2, deleteByTag() clears the namespace on the other members. The original leaves their entries stale.',
      'A member that may have missed invalidations clears its L1 layer. The original leaves its entries stale.',
      'There is no retry queue, because topics retransmit by themselves.',
    ],
    async run(seed) {
      const choose = chooser(seed)
      const steps: Step[] = []
      for (const hasL2 of [true, false]) {
        const flags = { hasCachePlugin: choose([true, false]) }
        steps.push(...(await compare(seed, { hasL2, ...flags, grace: choose(['1h', false] as const) })))
      }
      return steps
    },
  },
]
