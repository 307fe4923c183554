import { Rng } from 'hearsay-common'
import { RegionCluster } from '../../features/store/region-cluster.ts'
import type { Check, Report } from '../check.ts'

const PLANS = {
  small: { nodesPerRegion: 3, seconds: 10 },
  full: { nodesPerRegion: 10, seconds: 60 },
}
const REGIONS = ['eu', 'us', 'asia']
const WRITES_PER_SECOND = 100
const MAX_COPIES = 1.3
const VALUE = new Uint8Array(100)

/** The cost of replicating a store across regions. */
export const check: Check = {
  name: 'store-regions',
  title: `a write crosses into each other region at most ${MAX_COPIES} times, also when it is repaired after a partition`,
  async run(size, report) {
    const { nodesPerRegion, seconds } = PLANS[size]
    const cluster = await RegionCluster.start({ regions: REGIONS, nodesPerRegion })
    const { net, nodes } = cluster
    await measure(report, cluster, 'new keys', () => write(cluster, seconds, 'new', 1e9))
    await measure(report, cluster, 'overwrites of 1,000 keys', () => write(cluster, seconds, 'hot', 1000))
    await measure(report, cluster, 'new keys while one region is cut off', async () => {
      const heal = net.partition(nodes.slice(0, nodesPerRegion), nodes.slice(nodesPerRegion))
      await net.advance(30_000)
      const writes = await write(cluster, seconds, 'cut', 1e9)
      heal()
      return writes
    })
  },
}

/** Writes random keys on random nodes, and returns the number of writes. */
async function write({ net, stores }: RegionCluster, seconds: number, prefix: string, keys: number): Promise<number> {
  const rng = new Rng(1)
  for (let i = 0; i < seconds * WRITES_PER_SECOND; i++) {
    await stores[rng.next() % stores.length]?.set(`${prefix}/${rng.next() % keys}`, VALUE)
    await net.advance(1000 / WRITES_PER_SECOND)
  }
  return seconds * WRITES_PER_SECOND
}

async function measure(
  report: Report,
  cluster: RegionCluster,
  label: string,
  run: () => Promise<number>,
): Promise<void> {
  const before = cluster.crossRegionRecords
  const writes = await run()
  const ms = await cluster.net.until(() => new Set(cluster.stores.map(({ digest }) => digest)).size === 1, 120_000, 50)
  const copies = (cluster.crossRegionRecords - before) / writes / (REGIONS.length - 1)
  report.figure(`${label}: copies per write and remote region`, copies, `(at most ${MAX_COPIES})`)
  report.figure(`${label}: time until all replicas are equal`, ms / 1000, 's')
  report.expect(copies >= 0.99 && copies <= MAX_COPIES, `${label}: ${copies.toFixed(2)} copies`)
}
