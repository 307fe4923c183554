/** Replicated stores and stored maps, beside Redis with a replica. The CPU time of all processes counts. */
import type { Bench, Part, Work } from '../all/bench.ts'
import { FILL_ROUNDS, IN_FLIGHT, KeySet } from './key-set.ts'
import { MapSystem, RedisSystem, StoreSystem } from './systems.ts'

const SINGLE_WRITES = 500
const WARM_UP_KEYS = 500
const TIMED_WRITES = [
  { name: `stored map: write, ${IN_FLIGHT} in flight`, inFlight: IN_FLIGHT, count: 10_000 },
  { name: 'stored map: write, one at a time', inFlight: 1, count: 1000 },
] as const

/** A store in memory. */
export const store: Part = (bench) => compareStore(bench, 'store', false)

/** A store in a folder. */
export const durableStore: Part = (bench) => compareStore(bench, 'durable store', true)

/** A sharded map with data directories: on three processes, and the restart of a single one. */
export const storedMap: Part = async (bench) => {
  if (bench.wants(...writeRows('stored map'))) await compareMapWrites(bench)
  if (TIMED_WRITES.some(({ name }) => bench.wantsTimings(name))) await compareMapTimings(bench)
  if (bench.wants('stored map: restart')) await compareRestarts(bench)
}

async function compareStore(bench: Bench, feature: string, isDurable: boolean): Promise<void> {
  const [read, sync, memory] = [`${feature}: read`, `${feature}: first sync`, `${feature}: memory per key`] as const
  const shrunk = `${memory}, heap shrunk`
  if (!bench.wants(...writeRows(feature), read, sync, memory, shrunk)) return
  await using ours = new StoreSystem()
  await using redis = new RedisSystem()
  await Promise.all([ours.start(isDurable), redis.start({ isDurable, hasReplica: true })])
  const name = isDurable ? 'Redis, appendfsync always' : 'Redis'
  const empty = [await ours.residentBytes(false), await ours.residentBytes(true)]
  const emptyRedis = await redis.residentBytes()
  const sets = await warmUp(bench, ours, redis)
  const sizes = bench.sizes('store', 2000)
  for (const size of sizes) {
    await compareWrites(bench, feature, size, sets, name)
    await bench.compare(workOf(read, size), () => sets[0].read(), { name, round: () => sets[1].read() })
    // With fewer keys, the figure would show only the fixed growth of V8's heap and code.
    for (const [i, row] of size === sizes.at(-1) ? [memory, shrunk].entries() : [])
      await bench.compare(
        { ...workOf(row, size), unit: 'bytes', rounds: 1 },
        async () => ((await ours.residentBytes(row === shrunk)) - (empty[i] as number)) / size,
        { name, round: async () => ((await redis.residentBytes()) - emptyRedis) / size, target: 1.5 },
      )
    await bench.compare({ ...workOf(sync, size), unit: 'ms CPU', items: size }, () => ours.sync(sets[0].sample), {
      name,
      round: () => redis.sync(),
    })
  }
}

async function compareMapWrites(bench: Bench): Promise<void> {
  await using ours = new MapSystem()
  await using redis = new RedisSystem()
  await Promise.all([ours.start(3), redis.start({ isDurable: true, hasReplica: true })])
  const sets = await warmUp(bench, ours, redis)
  for (const size of bench.sizes('stored map', 1000))
    await compareWrites(bench, 'stored map', size, sets, 'Redis, appendfsync always')
}

async function compareMapTimings(bench: Bench): Promise<void> {
  await using ours = new MapSystem()
  await using redis = new RedisSystem()
  await Promise.all([ours.start(3), redis.start({ isDurable: true, hasReplica: true })])
  const sets = await warmUp(bench, ours, redis)
  for (const { name, count, inFlight } of TIMED_WRITES)
    await bench.compareTimings(workOf(name, WARM_UP_KEYS), () => sets[0].timeWrites(count, inFlight), {
      name: 'Redis, appendfsync always',
      round: () => sets[1].timeWrites(count, inFlight),
    })
}

async function compareRestarts(bench: Bench): Promise<void> {
  await using ours = new MapSystem()
  await using redis = new RedisSystem()
  await Promise.all([ours.start(1), redis.start({ isDurable: true, hasReplica: false })])
  const sets = await warmUp(bench, ours, redis)
  for (const size of bench.sizes('stored map', 1000)) {
    for (const set of sets) await set.growTo(size)
    await bench.compare(
      { ...workOf('stored map: restart', size), unit: 'ms', items: size },
      () => ours.restart({ ...sets[0].sample, count: 100 }),
      { name: 'Redis, appendfsync always', round: () => redis.restart({ ...sets[1].sample, count: 100 }) },
    )
  }
}

async function warmUp(bench: Bench, ours: StoreSystem | MapSystem, redis: RedisSystem): Promise<[KeySet, KeySet]> {
  const prefix = bench.keyPrefix('store', '/')
  const sets: [KeySet, KeySet] = [new KeySet(ours, prefix), new KeySet(redis, prefix)]
  for (const set of sets) await set.warmUp(WARM_UP_KEYS)
  return sets
}

/** Grows both sets to `size`, and then overwrites their keys. */
async function compareWrites(
  bench: Bench,
  feature: string,
  size: number,
  [ours, theirs]: readonly [KeySet, KeySet],
  name: string,
): Promise<void> {
  const [fill, single, write] = writeRows(feature)
  await bench.compare({ ...workOf(fill, size), rounds: FILL_ROUNDS }, ours.fill(size), {
    name,
    round: theirs.fill(size),
  })
  for (const set of [ours, theirs]) await set.growTo(size)
  await bench.compare(workOf(single, size), () => ours.overwrite(SINGLE_WRITES, 1), {
    name,
    round: () => theirs.overwrite(SINGLE_WRITES, 1),
  })
  await bench.compare(workOf(write, size), () => ours.overwrite(), { name, round: () => theirs.overwrite() })
}

function writeRows(feature: string): [fill: string, single: string, write: string] {
  return [`${feature}: fill`, `${feature}: write, one at a time`, `${feature}: write`]
}

function workOf(name: string, size: number): Work {
  return { name, via: 'library', size, of: 'keys' }
}
