import { deriveSeed } from 'hearsay-common'
import type { Measurement, RunContext } from '../experiment.ts'
import { yieldToEventLoop, meanOf } from '../measure.ts'
import { toUndirected, clustering, inDegrees, meanPath, oneSidedLinks } from '../overlay/graph.ts'
import { standardDeviation } from '../overlay/moments.ts'
import { restoreOverlay, MESSAGE_MS, type Protocol } from './runs.ts'
import type { SettledOverlays } from './setup.ts'

/** The number of source nodes sampled for shortest paths. */
const PATH_SOURCES = 100
const MESSAGES = 20
const FANOUTS = [4, 5, 6] as const

/**
 * Measures the graph properties of the settled overlays. Also measures how broadcasts spread when no node fails. See
 * table 1 and figures 1 and 5 of the HyParView paper.
 */
export async function measureSettled(
  settled: SettledOverlays,
  context: RunContext,
): Promise<Record<string, Measurement>> {
  const measured: Record<string, Measurement> = {}
  for (const protocol of ['hyparview', 'cyclon'] as const) {
    await yieldToEventLoop(context.signal)
    Object.assign(measured, graphMetrics(protocol, settled, context.seed))
  }
  for (const fanout of FANOUTS) {
    await yieldToEventLoop(context.signal)
    Object.assign(measured, broadcastMetrics('cyclon', settled, context.seed, fanout))
  }
  return { ...measured, ...broadcastMetrics('hyparview', settled, context.seed) }
}

function graphMetrics(protocol: Protocol, settled: SettledOverlays, seed: number): Record<string, Measurement> {
  const run = restoreOverlay(protocol, settled, { seed: deriveSeed(seed, 6), cycles: false })
  const { links } = run
  const undirected = toUndirected(links)
  const random = (): number => run.sim.workload.next()
  const degrees = inDegrees(links)
  return {
    [`${protocol}: clustering`]: { value: clustering(undirected) },
    [`${protocol}: path, undirected`]: { value: meanPath(undirected, PATH_SOURCES, random), n: PATH_SOURCES },
    [`${protocol}: path, directed`]: { value: meanPath(links, PATH_SOURCES, random), n: PATH_SOURCES },
    [`${protocol}: in-degree, s.d.`]: { value: standardDeviation(degrees) },
    [`${protocol}: nodes with in-degree 5`]: {
      value: (100 * degrees.filter((degree) => degree === 5).length) / degrees.length,
    },
    [`${protocol}: one-sided links`]: { value: oneSidedLinks(links).length },
  }
}

function broadcastMetrics(
  protocol: Protocol,
  settled: SettledOverlays,
  seed: number,
  fanout = 4,
): Record<string, Measurement> {
  const run = restoreOverlay(protocol, settled, { seed: deriveSeed(seed, 7, fanout), cycles: false, fanout })
  const deliveries = Array.from({ length: MESSAGES }, () => run.broadcast(MESSAGE_MS))
  return {
    [`${protocol}: reliability, fan-out ${fanout}`]: meanOf(deliveries.map((delivery) => run.reliability(delivery))),
    [`${protocol}: last hop, fan-out ${fanout}`]: meanOf(deliveries.map(({ lastHop }) => lastHop)),
  }
}
