import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeOptions } from '../../../packages/hearsay/src/index.ts'
import { InProcessCluster } from './in-process-cluster.ts'

/** Parameters for a two-way partition. */
export interface SplitPlan {
  readonly nodes: number
  readonly settings: NodeOptions
  readonly partitionMs: number
  /** Extends the partition up to this length until the halves see each other as failed. Default: `partitionMs`. */
  readonly maxPartitionMs?: number
  readonly healTimeoutMs: number
}

/** The measurements of a partition run. */
export interface SplitResult {
  /** The milliseconds until every node marked the stopped seeds as failed. */
  readonly seedsFailedAfterMs: number
  /** The milliseconds until each half marked the other as failed, or `undefined` if the partition ended first. */
  readonly separatedAfterMs: number | undefined
  /** The number of cross-partition views that were `failed` when the partition ended, out of `views`. */
  readonly failedViews: number
  readonly views: number
  /** The milliseconds from the end of the partition until all nodes saw each other alive, or `undefined` on timeout. */
  readonly mergedAfterMs: number | undefined
  /** The number of nodes that received an event sent after healing. */
  readonly received: number
  readonly live: number
}

const SEEDS = 2
const EVENT_EVERY_MS = 500

/**
 * Forms a cluster, stops its seeds, then partitions and heals the network. The halves must merge without a call to
 * `join()`.
 */
export async function runSplitCluster(plan: SplitPlan, progress: (text: string) => void): Promise<SplitResult> {
  progress(`starting ${plan.nodes} nodes`)
  const cluster = await InProcessCluster.open({ nodes: plan.nodes + SEEDS, seeds: SEEDS, settings: plan.settings })
  try {
    progress('stopping the seeds')
    const seeds = cluster.nodes.slice(0, SEEDS)
    await Promise.all(seeds.map((seed) => seed.close()))
    const seedsFailedAfterMs = await cluster.until(
      'the seeds are marked failed',
      () => failed(cluster, cluster.open, seeds),
      90_000,
    )
    const halves = halve(cluster)
    progress('partitioning the network')
    cluster.partition(halves)
    const separatedAfterMs = await holdPartition(plan, cluster, halves)
    const failedViews = countFailed(halves)
    cluster.heal()
    progress('the network is healed')
    const mergedAfterMs = await cluster
      .until('the halves have merged', () => cluster.agrees(), plan.healTimeoutMs)
      .catch(() => undefined)
    const received = mergedAfterMs === undefined ? 0 : await eventReaches(cluster)
    const views = 2 * halves[0].length * halves[1].length
    return {
      seedsFailedAfterMs,
      separatedAfterMs,
      failedViews,
      views,
      mergedAfterMs,
      received,
      live: cluster.open.length,
    }
  } finally {
    await cluster.close()
  }
}

type Halves = readonly [InProcessCluster['nodes'], InProcessCluster['nodes']]

function halve(cluster: InProcessCluster): Halves {
  const nodes = cluster.open
  return [nodes.filter((_, i) => i % 2 === 0), nodes.filter((_, i) => i % 2 === 1)]
}

async function holdPartition(
  { partitionMs, maxPartitionMs = partitionMs }: SplitPlan,
  cluster: InProcessCluster,
  [a, b]: Halves,
): Promise<number | undefined> {
  const started = performance.now()
  const isSplit = (): boolean => failed(cluster, a, b) && failed(cluster, b, a)
  const after = await cluster.until('the halves see each other failed', isSplit, maxPartitionMs).catch(() => undefined)
  await sleep(Math.max(0, partitionMs - (performance.now() - started)))
  return after
}

function failed(
  cluster: InProcessCluster,
  viewers: InProcessCluster['nodes'],
  seen: InProcessCluster['nodes'],
): boolean {
  return cluster.all(viewers, seen, (member) => member.status === 'failed')
}

function countFailed([a, b]: Halves): number {
  const count = (viewers: InProcessCluster['nodes'], seen: InProcessCluster['nodes']): number =>
    viewers.flatMap((viewer) => seen.filter((node) => viewer.member(node.name)?.status === 'failed')).length
  return count(a, b) + count(b, a)
}

/** Sends the event repeatedly, because a single gossiped event misses a member in about one run in a hundred. */
async function eventReaches(cluster: InProcessCluster): Promise<number> {
  const received = new Set<string>()
  for (const node of cluster.open) node.on('event', () => received.add(node.name))
  const fire = (): unknown => cluster.open[0]?.sendEvent('one-again')
  fire()
  const again = setInterval(fire, EVENT_EVERY_MS)
  try {
    await cluster
      .until('the event reaches all nodes', () => received.size === cluster.open.length, 15_000)
      .catch(() => undefined)
    return received.size
  } finally {
    clearInterval(again)
  }
}
