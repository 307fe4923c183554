/** The methods of a sharded map, called from one of three processes. The CPU time of all processes counts. */
import { CertificateAuthority } from '../../test/support/certificates.ts'
import { findPeer } from '../../test/support/peers.ts'
import type { Part, Work } from '../all/bench.ts'
import { MapCluster } from './map-cluster.ts'
import type { Load } from './member-process.ts'

const IN_FLIGHT = 64
const OPERATIONS = 20_000
/** The bytes of all values in a round. */
const ROUND_BYTES = 40e6
const SMALL_BYTES = 200

export const part: Part = async (bench) => {
  using authority = await CertificateAuthority.create(findPeer('openssl') ?? 'openssl')
  await using ours = await MapCluster.hearsay()
  await using plain = await MapCluster.redis()
  await using secure = await MapCluster.redis(await authority.issue('redis'))
  const prefix = bench.keyPrefix('map', ':')

  /** Writes the load's keys before a load that needs them, and deletes them afterward. */
  const compare = async (work: Omit<Work, 'via'>, given: Partial<Load> & Pick<Load, 'type'>): Promise<void> => {
    if (!bench.wants(work.name)) return
    const load = { prefix, keys: 10_000, bytes: SMALL_BYTES, count: OPERATIONS, inFlight: IN_FLIGHT, ...given }
    if (bench.isQuick) load.count = Math.min(load.count, 500)
    const on = (cluster: MapCluster, type: 'set' | 'delete', count: number): Promise<number> =>
      cluster.run({ ...load, type, count, inFlight: 4 * IN_FLIGHT })
    const roundOf = (cluster: MapCluster) => async (): Promise<number> => {
      const cost = await cluster.run(load)
      if (load.type === 'delete') await on(cluster, 'set', load.count)
      return cost
    }
    const clusters = [ours, plain, secure]
    const isBatched = load.inFlight > 1
    for (const cluster of load.type === 'increment' ? [] : clusters) await on(cluster, 'set', load.keys)
    await bench.compare(
      { ...work, via: 'library' },
      roundOf(ours),
      { name: 'Redis', round: roundOf(plain), target: isBatched ? 1.5 : 2 },
      { name: 'Redis, TLS, WAIT', round: roundOf(secure), target: isBatched ? 0.5 : 2 },
    )
    const written = load.type === 'increment' ? Math.min(load.keys, load.count) : load.keys
    for (const cluster of clusters) await on(cluster, 'delete', written)
  }

  for (const bytes of bench.sizes('values', 1000)) {
    const count = Math.min(OPERATIONS, Math.round(ROUND_BYTES / bytes))
    for (const type of ['set', 'get'] as const)
      await compare(
        { name: `map: ${type} a value`, size: bytes, of: 'bytes', items: bytes },
        { type, bytes, count, keys: Math.ceil(count / 4) },
      )
  }
  for (const keys of bench.sizes('keys', 700)) {
    const size = { size: keys, of: 'keys' }
    await compare({ name: 'map: set with a TTL', ...size }, { type: 'set', keys, ttlMs: 3_600_000 })
    await compare({ name: 'map: get', ...size }, { type: 'get', keys })
    await compare({ name: 'map: delete', ...size }, { type: 'delete', keys, count: Math.min(keys, OPERATIONS) })
    await compare({ name: 'map: increment', ...size }, { type: 'increment', keys, count: Math.max(keys, OPERATIONS) })
  }
  // These differ in contention, and not in size: the callers of one key share a request.
  for (const [keys, what] of [
    [1, 'one key'],
    [10, '10 keys'],
    [100, '100 keys'],
  ] as const)
    await compare({ name: `map: increment ${what}`, size: IN_FLIGHT, of: 'callers' }, { type: 'increment', keys })
  for (const keys of bench.sizes('scans', 500))
    for (const type of ['getMany', 'entries'] as const)
      await compare(
        { name: `map: ${type}`, size: keys, of: 'keys', items: keys },
        { type, keys, bytes: 20, count: Math.ceil(OPERATIONS / keys), inFlight: 1 },
      )
  for (const bytes of bench.sizes('single values', SMALL_BYTES))
    for (const type of ['set', 'get'] as const)
      await compare(
        { name: `map: ${type}, one at a time`, size: bytes, of: 'bytes', items: bytes },
        { type, bytes, keys: 500, count: 2000, inFlight: 1 },
      )

  for (const [inFlight, count, how] of [
    [1, 3000, 'one at a time'],
    [IN_FLIGHT, OPERATIONS, `${IN_FLIGHT} in flight`],
  ] as const)
    for (const type of ['set', 'get'] as const) {
      const name = `map: ${type}, ${how}`
      if (!bench.wantsTimings(name)) continue
      const load = { type, prefix, keys: 500, bytes: SMALL_BYTES, count: bench.isQuick ? 500 : count, inFlight }
      for (const cluster of [ours, plain, secure]) await cluster.run({ ...load, type: 'set', count: load.keys })
      await bench.compareTimings(
        { name, via: 'library', size: SMALL_BYTES, of: 'bytes' },
        () => ours.time(load),
        { name: 'Redis', round: () => plain.time(load) },
        { name: 'Redis, TLS, WAIT', round: () => secure.time(load) },
      )
    }
}
