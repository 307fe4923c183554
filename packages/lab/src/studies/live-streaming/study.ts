import type { Gauge, HearsayNode } from 'hearsay'
import { measured } from '../measured.ts'
import { quantile, type Study, type StudyContext, type StudyNetwork, type StudyResult } from '../study.ts'
import { answer } from './answer.ts'
import { BitrateController, enterCell, HOLD_SEGMENTS, levelFor, openCellGauge } from './app.ts'
import { Player, type Policy, playSecond } from './playback.ts'
import { createRadio } from './radio.ts'

type Parameter = 'cellSize' | 'durationS' | 'bufferS' | 'congestion' | 'steady' | 'liars' | 'roundS' | 'speed'
type Context = StudyContext<Parameter>

/**
 * The number of gossip exchanges per aggregation round. A low number keeps reports fresh, at a small cost in accuracy.
 */
const CYCLES = 8
/**
 * The safety factors to try. A safety factor is the largest fraction of its estimated throughput that a viewer uses.
 * Viewers that ignore their cell's throughput reports are tested with every factor. The other viewers always use the
 * first factor.
 */
const SAFETIES = [0.9, 0.75, 0.6, 0.45]

/**
 * Returns the baseline's policy: play the highest quality level that the mean reported throughput allows.
 * The level changes only if there are more than five reports.
 */
function sketch(cell: Gauge): Policy {
  const meter = new BitrateController({ cell })
  let level = 0
  return {
    record: (kbps) => meter.record(kbps),
    choose() {
      const { latest } = cell
      if (latest !== undefined && Math.round(latest.contributors.value) > 5) level = levelFor(0.9 * latest.mean.value)
      return level
    },
  }
}

const gossip = (cell: Gauge): Policy => new BitrateController({ cell })

/** The policies that use reports from other viewers. `falseKbps` is the throughput that dishonest viewers report. */
const REPORTING: readonly { name: string; create: (cell: Gauge) => Policy; falseKbps?: number }[] = [
  { name: 'gossip', create: gossip },
  { name: 'gossip-low-lies', create: gossip, falseKbps: 1 },
  { name: 'gossip-high-lies', create: gossip, falseKbps: 1e6 },
  { name: 'sketch', create: sketch },
  { name: 'sketch-high-lies', create: sketch, falseKbps: 1e6 },
]

/**
 * Plays the stream once for each bitrate policy. All policies run on the same nodes, but each policy has its own gauge
 * and radio capacity.
 */
async function stream(context: Context, net: StudyNetwork) {
  const { nodes: count, durationS, bufferS, liars, roundS, speed } = context.parameters
  const radio = createRadio(context)
  const nodes = await net.createCluster(count, (i) => ({
    tags: { cell: `${radio.cellOf(i, 0)}` },
    aggregation: { periodMs: (roundS * 1000) / speed / CYCLES, cycles: CYCLES },
    swim: { probeIntervalMs: 10_000 },
    broadcasts: false,
    compress: false,
  }))
  let second = 0
  const probe = (node: HearsayNode, name: string, value: () => number): Gauge => {
    const gauge = openCellGauge(node, name)
    gauge.set(value)
    return gauge
  }
  const origins = nodes.map((node) => probe(node, 'cell', () => Number(node.tags['cell'])))
  const times = nodes.map((node) => probe(node, 'time', () => second))
  const informed = new Set<Gauge>()
  await net.until(
    () => {
      for (const gauge of origins) if (gauge.latest !== undefined) informed.add(gauge)
      return informed.size === count
    },
    60_000 + 3000 * roundS,
    200,
  )

  const isLiar = (i: number): boolean => Math.floor((i + 1) * liars) > Math.floor(i * liars)
  const audiences = new Map<string, Player[]>()
  // No policy can avoid the stalls that happen at the lowest level.
  audiences.set(
    'lowest',
    nodes.map(() => new Player({ record() {}, choose: () => 0 }, bufferS)),
  )
  for (const safety of SAFETIES)
    audiences.set(
      `alone-${safety * 100}`,
      nodes.map(() => new Player(new BitrateController({ safety }), bufferS)),
    )
  for (const { name, create, falseKbps } of REPORTING) {
    const players = nodes.map((node, i) => {
      const cell = openCellGauge(node, name)
      const policy = create(cell)
      if (falseKbps !== undefined && isLiar(i)) cell.set(falseKbps)
      return new Player(policy, bufferS)
    })
    audiences.set(name, players)
  }

  const ages: number[] = []
  let foreignReports = 0
  for (; second < durationS; second++) {
    for (const [i, node] of nodes.entries()) {
      const cell = radio.cellOf(i, second)
      if (node.tags['cell'] !== `${cell}`) enterCell(node, `${cell}`)
      const origin = origins[i]?.latest
      const time = times[i]?.latest
      if (origin !== undefined && (origin.min !== cell || origin.max !== cell)) foreignReports++
      if (time !== undefined) ages.push(second - time.min)
    }
    for (const players of audiences.values()) playSecond(players, radio, second)
    context.progress(second / durationS, 'streaming')
    await net.sleep(1000 / speed)
  }
  const scores = [...audiences].map(([name, players]) => [name, score(players.filter((_, i) => !isLiar(i)))] as const)
  return { scores: new Map(scores), ages, foreignReports, uninformed: count - informed.size }
}

/**
 * Summarizes the results of the honest viewers. The bitrate is a geometric mean, so that 4G viewers do not outweigh 3G
 * viewers.
 */
function score(players: readonly Player[]) {
  const sum = (name: keyof Player['counts']): number => players.reduce((total, { counts }) => total + counts[name], 0)
  const watchedS = Math.max(1, sum('playedS') + sum('stalledS'))
  return {
    'bitrate-kbps': Math.exp(sum('logKbps') / sum('segments')),
    'rebuffering-percent': (100 * sum('stalledS')) / watchedS,
    'switches-per-minute': (60 * sum('switches')) / watchedS,
    flaps: sum('flaps'),
    'misled-segments': sum('misled'),
  }
}

type Score = ReturnType<typeof score>

/** Estimates the score field `key` at the bitrate `kbps`, by linear interpolation between the measured scores. */
function interpolate(alone: readonly Score[], kbps: number, key: keyof Score): number {
  const curve = alone.toSorted((a, b) => a['bitrate-kbps'] - b['bitrate-kbps'])
  const low = curve.reduce((last, point) => (point['bitrate-kbps'] <= kbps ? point : last))
  const high = curve.find((point) => point['bitrate-kbps'] > kbps) ?? low
  const fraction = high === low ? 0 : (kbps - low['bitrate-kbps']) / (high['bitrate-kbps'] - low['bitrate-kbps'])
  return low[key] + fraction * (high[key] - low[key])
}

async function run(context: Context): Promise<StudyResult> {
  const { scores, ages, foreignReports, uninformed } = await context.withNetwork({ latency: 40 }, (net) =>
    stream(context, net),
  )
  const of = (name: string): Score => scores.get(name) as Score
  const alone = of('alone-90')
  const ours = of('gossip')
  const curve = SAFETIES.map((safety) => of(`alone-${safety * 100}`))
  const rivalPercent = interpolate(curve, ours['bitrate-kbps'], 'rebuffering-percent')
  const rivalSwitches = interpolate(curve, ours['bitrate-kbps'], 'switches-per-minute')
  const gain = rivalPercent - ours['rebuffering-percent']
  const withGossip = REPORTING.filter(({ create }) => create === gossip).map(({ name }) => of(name))
  const point = (from: Score) => ({ x: Math.round(from['bitrate-kbps']), value: from['rebuffering-percent'] })
  const measurements = {
    ...Object.fromEntries(
      [...scores].flatMap(([name, values]) =>
        Object.entries(values)
          .filter(([key]) => REPORTING.some((one) => one.name === name) || key !== 'misled-segments')
          .map(([key, value]) => [`${name}-${key}`, value]),
      ),
    ),
    'rebuffering-saved-points': gain,
    'sketch-extra-rebuffering-points': of('sketch')['rebuffering-percent'] - alone['rebuffering-percent'],
    'extra-switches-per-minute': ours['switches-per-minute'] - rivalSwitches,
    'bitrate-kept-with-low-lies-ratio': of('gossip-low-lies')['bitrate-kbps'] / ours['bitrate-kbps'],
    'bitrate-saved-percent': 100 * (1 - ours['bitrate-kbps'] / alone['bitrate-kbps']),
    'report-age-p90-s': ages.length === 0 ? context.parameters.durationS : quantile(ages, 0.9),
    flaps: withGossip.reduce((sum, { flaps }) => sum + flaps, 0),
    'misled-segments': withGossip.reduce((sum, one) => sum + one['misled-segments'], 0),
    'foreign-reports': foreignReports,
    'uninformed-viewers': uninformed,
  }
  return {
    summary: answer(measured(measurements), context.parameters.liars),
    measurements,
    figures: [
      {
        title: 'Rebuffering against quality',
        xLabel: 'Bitrate (geometric mean, kbit/s)',
        yLabel: 'Time spent rebuffering (%)',
        series: [
          { label: 'Alone, by safety margin', points: curve.map(point).reverse() },
          { label: 'Gossip', points: [point(ours)] },
          { label: 'Gossip, liars report too little', points: [point(of('gossip-low-lies'))] },
          { label: 'Gossip, liars report too much', points: [point(of('gossip-high-lies'))] },
          { label: 'The baseline', points: [point(of('sketch'))] },
        ],
      },
      {
        title: 'Rebuffering by policy',
        xLabel: 'Policy',
        yLabel: 'Time spent rebuffering (%)',
        series: [
          {
            label: 'Honest viewers',
            points: [...scores].map(([x, one]) => ({ x, value: one['rebuffering-percent'] })),
          },
        ],
      },
    ],
  }
}

const never = (id: string, text: string) =>
  ({ id, text, measure: id, provenance: 'guarantee', band: { max: 0 } }) as const

/** A study of live streaming. Viewers choose their bitrates based on the throughput in their radio cell. */
export const study: Study<Parameter> = {
  name: 'live-streaming',
  aliases: ['hotstar'],
  title: 'Bitrate selection from local aggregates',
  question:
    'Does a live stream stall less if nearby viewers tell each other their download speed than if each viewer decides alone?',
  seconds: 10,
  parameters: {
    nodes: { default: 48, min: 2, max: 5000, integer: true, description: 'Viewers' },
    cellSize: { default: 12, min: 2, max: 50, integer: true, description: 'Viewers per radio cell at the start' },
    durationS: { default: 240, min: 20, max: 14_400, integer: true, description: 'Length of the stream in seconds' },
    bufferS: { default: 6, min: 4, max: 60, description: 'Seconds of video that a player may buffer' },
    congestion: { default: 0.7, min: 0, max: 0.95, description: 'Share of its capacity that a congested cell loses' },
    steady: {
      default: 0,
      min: 0,
      max: 1,
      integer: true,
      description: 'Constant links and congestion, to expose feedback loops',
    },
    liars: { default: 0.25, min: 0, max: 0.9, description: 'Share of the viewers that lie, in the runs with lies' },
    roundS: { default: 10, min: 2, max: 120, description: 'Seconds of the stream per round of aggregation' },
    speed: { default: 1, min: 1, max: 20, description: 'Seconds of the stream per second of network time' },
  },
  sizes: {
    small: { nodes: 10, cellSize: 7, durationS: 40 },
    real: { nodes: 12, cellSize: 6, durationS: 120, speed: 15 },
    full: { nodes: 200, cellSize: 20, durationS: 360 },
  },
  claims: [
    never('flaps', `No oscillation: no viewer steps up within ${HOLD_SEGMENTS} segments after a step down.`),
    never(
      'misled-segments',
      'Whatever others report, a viewer plays the level that it would choose alone, or one below.',
    ),
    never(
      'foreign-reports',
      'A viewer uses only the speed reports from its own cell, also after it has moved to another cell.',
    ),
    never('uninformed-viewers', 'Every viewer receives the speed reports of its cell.'),
    {
      id: 'no-gain',
      text: 'At the same bitrate, gossip changes the time spent rebuffering by less than one percentage point.',
      measure: 'rebuffering-saved-points',
      provenance: 'pilot',
      band: { min: -1, max: 1 },
    },
    {
      id: 'no-extra-switches',
      text: 'At the same bitrate, gossip adds less than one switch of quality in two minutes.',
      measure: 'extra-switches-per-minute',
      provenance: 'pilot',
      band: { max: 0.5 },
    },
    {
      id: 'low-lies',
      text: 'Viewers that report too little cost the others less than a fifth of their bitrate.',
      measure: 'bitrate-kept-with-low-lies-ratio',
      provenance: 'pilot',
      band: { min: 0.8 },
    },
    {
      id: 'mean-is-optimal',
      text: 'An unsourced report claims that the mean throughput of nearby viewers gives the best quality. The baseline follows that mean, so its viewers should stall no more than viewers that decide alone. We measure how much more of their time they stall, in percentage points.',
      measure: 'sketch-extra-rebuffering-points',
      provenance: 'unsourced',
      band: { max: 0 },
    },
    {
      id: 'rebuffering',
      text: 'An unsourced report claims that viewers rebuffer less than 2% of the time.',
      measure: 'gossip-rebuffering-percent',
      provenance: 'unsourced',
      band: { max: 2 },
    },
    {
      id: 'propagation',
      text: 'An unsourced report claims that recommendations reach 90% of the viewers within 45 seconds.',
      measure: 'report-age-p90-s',
      provenance: 'unsourced',
      band: { max: 45 },
    },
    {
      id: 'bandwidth',
      text: 'An unsourced report claims that adapting to nearby viewers saves 35% of the bandwidth. We test that figure on how much gossip lowers the bitrate.',
      measure: 'bitrate-saved-percent',
      provenance: 'unsourced',
      band: { min: 35 },
    },
  ],
  memoryBytes: ({ nodes, durationS }) => 120e6 + nodes * (400e3 + 24 * durationS) + nodes * nodes * 6e3,
  run,
}
