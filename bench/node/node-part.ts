/** What application processes with a map cost when one starts, while they idle, and for each key. */
import { setTimeout as sleep } from 'node:timers/promises'
import { builtScript } from '../../test/support/project.ts'
import type { Bench, Part } from '../all/bench.ts'
import { MapCluster, type Memory } from '../sharded-map/map-cluster.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import type { Command } from './start-process.ts'

const IDLE_SECONDS = 5
/** V8 collects garbage and returns memory for about this long after a load. */
const SETTLE_MS = 15_000

export const part: Part = async (bench) => {
  if (bench.wants('node: start, and write once')) await compareStarts(bench)
  if (bench.wants('node: idle', 'map: memory in use', 'map: resident memory')) await compareAtRest(bench)
}

async function compareStarts(bench: Bench): Promise<void> {
  await using ours = await MapCluster.hearsay()
  await using theirs = await MapCluster.redis()
  const roundOf = (cluster: MapCluster) => async (): Promise<number> => {
    const startedAt = performance.now()
    const child = new ForkedProcess<Command, boolean>(builtScript('bench/node/start-process.js'))
    if (!(await child.request(cluster.address))) throw new Error('the first write has failed')
    const ms = performance.now() - startedAt
    await child.kill()
    await sleep(1000) // the others take its keys back
    return ms
  }
  await bench.compare(
    { name: 'node: start, and write once', via: 'library', size: 4, of: 'processes', unit: 'ms' },
    roundOf(ours),
    { name: 'Redis', round: roundOf(theirs) },
  )
}

async function compareAtRest(bench: Bench): Promise<void> {
  await using ours = await MapCluster.hearsay()
  await using theirs = await MapCluster.redis()
  const clusters = [ours, theirs]
  const measure = (): Promise<Memory[]> => Promise.all(clusters.map((cluster) => cluster.memory()))
  const idleOf = (cluster: MapCluster) => async (): Promise<number> =>
    (await cluster.cpuOf(() => sleep(1000 * IDLE_SECONDS))) / 1000 / IDLE_SECONDS
  const prefix = bench.keyPrefix('memory', ':')
  const sizes = bench.sizes('memory', 5000)
  const empty = await measure()
  for (const keys of sizes) {
    const load = { type: 'set', prefix, keys, bytes: 200, count: keys, inFlight: 256, ttlMs: 3_600_000 } as const
    for (const cluster of clusters) await cluster.run(load)
    const full = await measure()
    const work = { via: 'library', size: keys, of: 'keys', rounds: 1 }
    const perCopy = (side: number, kind: keyof Memory) => async (): Promise<number> =>
      ((full[side]?.[kind] ?? 0) - (empty[side]?.[kind] ?? 0)) / keys / 2
    const compareMemory = (name: string, kind: keyof Memory): Promise<void> =>
      bench.compare({ ...work, name, unit: 'bytes per copy' }, perCopy(0, kind), {
        name: 'Redis',
        round: perCopy(1, kind),
        target: 1.5,
      })
    await compareMemory('map: memory in use', 'used')
    // With fewer keys, resident memory shows only the size of V8's young generation.
    if (keys === sizes.at(-1)) await compareMemory('map: resident memory', 'resident')
    if (bench.wants('node: idle')) await sleep(bench.isQuick ? 0 : SETTLE_MS)
    await bench.compare({ ...work, name: 'node: idle', unit: 'ms CPU/s' }, idleOf(ours), {
      name: 'Redis',
      round: idleOf(theirs),
    })
  }
}
