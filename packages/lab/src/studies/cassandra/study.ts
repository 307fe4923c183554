import { counted, roughly } from '../measured.ts'
import { loadRegions } from '../regions.ts'
import { quantile, type Study, type StudyContext, type StudyResult } from '../study.ts'
import { claims } from './claims.ts'
import { type Detection, type LayerSetup, measureDetection, measureTraffic } from './detection.ts'
import { runMinority } from './minority.ts'
import { isProtected, LEVEL_NAMES, type OutageParameter, regionOf, runOutage, type Write } from './outage.ts'

type Parameter = OutageParameter | 'layerNodes' | 'watched'

const INTERVALS_MS = [1000, 500, 250]
const CLAIMED_SECONDS = 10
const LIST = new Intl.ListFormat('en')
/**
 * The maximum cluster size for measuring traffic. Larger clusters cost too much, because their endpoint tables need
 * nodes² entries.
 */
const MAX_FULL_TABLE_NODES = 100

/** A study of phi accrual failure detection over gossip. It also covers the loss of a region. */
export const study: Study<Parameter> = {
  name: 'cassandra',
  title: 'Cassandra: phi accrual over gossip, and a regional outage',
  question:
    'How fast do 99% of the nodes learn of a failure, and which acknowledged writes survive the loss of a region?',
  seconds: 10,
  parameters: {
    nodes: { default: 20, min: 6, max: 100, integer: true, description: 'Whole nodes in the outage' },
    phi: { default: 8, min: 4, max: 16, description: 'The conviction threshold of the whole nodes' },
    gossipMs: { default: 1000, min: 100, max: 2000, integer: true, description: 'Their gossip interval, in ms' },
    isolatedRounds: { default: 5, min: 0, max: 60, description: 'Rounds from the isolation to the power cut' },
    outageHours: { default: 3, min: 0, max: 12, description: 'The length of the outage, in hours' },
    backlog: { default: 1000, min: 0, max: 100_000, integer: true, description: 'Rows that the region misses' },
    layerNodes: { default: 1000, min: 20, max: 100_000, integer: true, description: 'Nodes in the detection runs' },
    watched: { default: 2, min: 2, max: 20, integer: true, description: 'Endpoints that those nodes watch' },
  },
  sizes: {
    small: { nodes: 6, backlog: 20, layerNodes: 24 },
    real: { nodes: 10, gossipMs: 150, backlog: 200, layerNodes: 50 },
    full: { nodes: 50, backlog: 10_800, layerNodes: 2500, watched: 8 },
  },
  claims,
  memoryBytes: ({ nodes, backlog, layerNodes, watched }) =>
    100e6 + nodes * (1e6 + 40_000 * nodes + 400 * backlog) + layerNodes * (8000 + 4000 * watched),
  run,
}

async function run(context: StudyContext<Parameter>): Promise<StudyResult> {
  const { parameters, seed, checkpoint, progress } = context
  const { layerNodes, watched } = parameters
  const { names, latencyMs } = loadRegions(context.data, 3)
  const layers = (size: number): LayerSetup => {
    const zones = Array.from({ length: size }, (_, i) => regionOf(i, size))
    const between = names.map((from) => names.map((to) => 0.5 + latencyMs(from, to)))
    return { seed, nodes: size, checkpoint, network: { latency: { kind: 'zones', zones, between }, jitterMs: 1 } }
  }
  const detections: Detection[] = []
  for (const periodMs of INTERVALS_MS) {
    progress(detections.length / 5, `detection with a gossip interval of ${periodMs} ms`)
    detections.push(await measureDetection(layers(layerNodes), periodMs, watched))
  }
  const traffic = await measureTraffic(layers(Math.min(layerNodes, MAX_FULL_TABLE_NODES)))
  progress(0.7, 'regional outage')
  const outage = await context.withNetwork({ regionLatencyMs: latencyMs }, (net) => runOutage(context, net, names))
  progress(0.9, 'read-only minority')
  const minority = await context.withNetwork({ regionLatencyMs: latencyMs }, (net) => runMinority(context, net, names))
  const { inside, outside } = minority.writes

  const settings = detections.flatMap(({ byThreshold, pairHours }, i) =>
    byThreshold.map(({ phi, seconds, ofLiveNodes }) => ({
      phi,
      periodMs: INTERVALS_MS[i] as number,
      p99: quantile(seconds, 0.99),
      falsePerNodeHour: (ofLiveNodes / pairHours) * (layerNodes - 1),
    })),
  )
  type Setting = (typeof settings)[number]
  const defaults = settings.findLast(({ periodMs }) => periodMs === 1000) as Setting
  const inTime = INTERVALS_MS.flatMap(
    (ms) => settings.findLast((s) => s.periodMs === ms && s.p99 <= CLAIMED_SECONDS) ?? [],
  )
  const count = (writes: readonly Write[], level: string): number => writes.filter((w) => w.level === level).length
  const acknowledged = outage.writes.filter(({ isAcknowledged }) => isAcknowledged)
  const measurements = {
    'detection-p99-s': defaults.p99,
    'false-convictions-per-node-hour': defaults.falsePerNodeHour,
    'unfinished-waits': outage.timeouts + detections.reduce((sum, { undetected }) => sum + undetected, 0),
    'sketch-read-only-share': detections[0]?.readOnlyShare ?? 0,
    'traffic-at-2500-nodes-kb-per-s': (2 * 2500 * traffic.bytesPerEndpoint) / 1000,
    'messages-per-node-per-s': traffic.messages,
    'region-phi-s': outage.detectionSeconds.phi,
    'region-swim-s': outage.detectionSeconds.swim,
    'protected-writes': acknowledged.filter(isProtected).length,
    'repair-s': outage.repairSeconds,
    'minority-read-only-s': minority.readOnlySeconds,
    'minority-recovery-s': minority.recoverySeconds,
    'minority-accepted-writes': inside.accepted,
    'minority-refused-writes': inside.refused,
    'majority-refused-writes': outside.refused,
    'minority-faults': minority.lost + minority.timeouts,
    ...Object.fromEntries(LEVEL_NAMES.map((level) => [`lost-${level}-writes`, count(outage.lost, level)])),
  }
  const describe = ({ periodMs, phi, p99, falsePerNodeHour }: Setting): string => {
    const cost =
      falsePerNodeHour === 0
        ? 'and we saw no false alarm'
        : `but each node raises about ${roughly(falsePerNodeHour)} false alarms per hour${falsePerNodeHour > 3600 ? ', which makes that setting useless' : ''}`
    return `Gossip every ${periodMs} ms with threshold ${phi} takes ${p99.toFixed(1)} s, ${cost}.`
  }
  const faster =
    inTime.length === 0
      ? `No setting that we tried detects a crash within ${CLAIMED_SECONDS} s.`
      : `For each gossip interval, we looked for the highest threshold that detects a crash within ${CLAIMED_SECONDS} s. ${inTime.map(describe).join(' ')}`
  const safe = LEVEL_NAMES.filter((level) => count(outage.lost, level) === 0).map((level) => `"${level}"`)
  const survival =
    safe.length === 0
      ? 'Every level lost acknowledged writes with the region.'
      : `All acknowledged writes survived the loss of the region ${safe.length === LEVEL_NAMES.length ? 'at every level' : `only at ${LIST.format(safe)}`}.`
  const losses = LEVEL_NAMES.map((l) => `${count(outage.lost, l)} of ${count(acknowledged, l)} at "${l}"`)
  const cause =
    outage.lost.length > 0
      ? ' While the region was cut off, it still acknowledged the writes that its own replicas could confirm, and no copy of them ever left it.'
      : ''
  const curves = (value: (setting: Setting) => number): StudyResult['figures'][number]['series'] =>
    INTERVALS_MS.map((ms) => ({
      label: `gossip every ${ms} ms`,
      points: settings.filter(({ periodMs }) => periodMs === ms).map((s) => ({ x: s.phi, value: value(s) })),
    }))
  const claimed = { label: 'unsourced claim', points: [1, 8].map((x) => ({ x, value: CLAIMED_SECONDS })) }
  return {
    summary: [
      `With Cassandra’s defaults (gossip every 1000 ms, threshold ${defaults.phi}), 99% of ${layerNodes} nodes learn of a crash within ${defaults.p99.toFixed(1)} s. ${survival}`,
      faster,
      `Of the acknowledged writes, the outage lost ${LIST.format(losses)}.${cause}`,
      `In a second run, the region is cut off but keeps running, and a node refuses writes if it cannot reach a majority. The whole region was read-only after ${minority.readOnlySeconds.toFixed(1)} s. It accepted ${counted(inside.accepted, 'write')} before that, and refused ${inside.refused}. The other regions accepted ${outside.accepted} of ${outside.accepted + outside.refused} writes. After the network was repaired, the cluster recovered in ${minority.recoverySeconds.toFixed(1)} s, and ${counted(minority.lost, 'write was', 'writes were')} lost. A read-only minority limits the writes that exist in only one region, but does not prevent them.`,
    ],
    measurements,
    figures: [
      {
        title: `Time until 99% of ${layerNodes} nodes convict a crashed node`,
        xLabel: 'phi threshold',
        yLabel: 'seconds',
        series: [...curves(({ p99 }) => p99), claimed],
      },
      {
        title: 'Convictions of live nodes',
        xLabel: 'phi threshold',
        yLabel: 'per node and hour',
        isLogarithmic: true,
        series: curves(({ falsePerNodeHour }) => falsePerNodeHour),
      },
    ],
  }
}
