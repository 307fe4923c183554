/** What three application processes with a map cost while they start and idle, and for each key. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Part } from '../all/bench.ts'
import { MapCluster } from '../sharded-map/map-cluster.ts'

const IDLE_SECONDS = 5
/** V8 collects garbage in idle time for about this long after a load. */
const SETTLE_MS = 15_000

export const part: Part = async (bench) => {
  const startOf = (start: () => Promise<MapCluster>) => async (): Promise<number> => {
    const startedAt = performance.now()
    await using cluster = await start()
    await cluster.run({ type: 'set', prefix: 'first', keys: 1, bytes: 1, count: 1, inFlight: 1 })
    return performance.now() - startedAt
  }
  await bench.compare(
    { name: 'node: start, and write once', via: 'library', size: 3, of: 'processes', unit: 'ms' },
    startOf(() => MapCluster.hearsay()),
    { name: 'Redis', round: startOf(() => MapCluster.redis()) },
  )
  if (!bench.wants('node: idle', 'map: memory per copy of a key')) return

  await using ours = await MapCluster.hearsay()
  await using theirs = await MapCluster.redis()
  const clusters = [ours, theirs]
  const residentBytes = (): Promise<number[]> => Promise.all(clusters.map((cluster) => cluster.residentBytes()))
  const idleOf = (cluster: MapCluster) => async (): Promise<number> =>
    (await cluster.cpuOf(() => sleep(1000 * IDLE_SECONDS))) / 1000 / IDLE_SECONDS
  const prefix = bench.keyPrefix('memory', ':')
  const writes = { type: 'set', prefix, bytes: 200, inFlight: 256, ttlMs: 3_600_000 } as const
  // Compiled code and V8's young generation do not grow with the keys.
  for (const cluster of bench.isQuick ? [] : clusters) await cluster.run({ ...writes, keys: 500, count: 150_000 })
  const empty = await residentBytes()
  for (const keys of bench.sizes('memory', 5000)) {
    for (const cluster of clusters) await cluster.run({ ...writes, keys, count: keys })
    const [ourBytes = 0, theirBytes = 0] = (await residentBytes()).map((bytes, i) => bytes - (empty[i] ?? 0))
    const work = { via: 'library', size: keys, of: 'keys', rounds: 1 }
    await bench.compare(
      { ...work, name: 'map: memory per copy of a key', unit: 'bytes' },
      async () => ourBytes / keys / 2,
      { name: 'Redis', round: async () => theirBytes / keys / 2, target: 1.5 },
    )
    if (bench.wants('node: idle')) await sleep(bench.isQuick ? 0 : SETTLE_MS)
    await bench.compare({ ...work, name: 'node: idle', unit: 'ms CPU/s' }, idleOf(ours), {
      name: 'Redis',
      round: idleOf(theirs),
    })
  }
}
