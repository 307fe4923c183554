/** The stores of other libraries on a sharded map, against their Redis stores, with 64 operations in flight. */
import type { Part } from '../all/bench.ts'
import type { AdapterName } from './adapter-clients.ts'
import { MapCluster } from './map-cluster.ts'
import type { Load } from './member-process.ts'

const STORES: readonly AdapterName[] = ['express-session', 'Keyv', 'unstorage', 'Better Auth']
const LIMITERS: readonly AdapterName[] = [
  'express-rate-limit',
  'rate-limiter-flexible',
  '@fastify/rate-limit',
  '@nestjs/throttler',
]
const OPERATIONS = 8000

export const part: Part = async (bench) => {
  await using ours = await MapCluster.hearsay()
  await using theirs = await MapCluster.redis()
  const compare = (name: string, size: { size: number; of: string; items?: number }, load: Load): Promise<void> =>
    bench.compare({ name, via: 'adapter', ...size }, () => ours.run(load), {
      name: 'Redis',
      round: () => theirs.run(load),
    })
  const loadOf = (adapter: AdapterName): Omit<Load, 'type' | 'keys' | 'bytes'> => ({
    adapter,
    prefix: `${adapter.replaceAll(/\W/g, '')}-${bench.keyPrefix(adapter, '-')}`,
    count: bench.isQuick ? 500 : OPERATIONS,
    inFlight: 64,
  })

  for (const adapter of STORES.filter((name) => bench.wants(`${name}: set`, `${name}: get`)))
    for (const bytes of bench.sizes(adapter, 50)) {
      const load = { ...loadOf(adapter), keys: 500, bytes }
      for (const cluster of [ours, theirs]) await cluster.run({ ...load, type: 'set', count: load.keys })
      for (const type of ['set', 'get'] as const)
        await compare(`${adapter}: ${type}`, { size: bytes, of: 'bytes', items: bytes }, { ...load, type })
    }
  for (const adapter of LIMITERS)
    for (const keys of bench.sizes(adapter, 100))
      await compare(
        `${adapter}: count`,
        { size: keys, of: 'clients' },
        { ...loadOf(adapter), type: 'increment', keys, bytes: 0 },
      )
}
