import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf, quantile, proportionOf } from '../measure.ts'
import {
  allClaim,
  COUNTERS,
  KARP_LOSSY_ROUNDS,
  KARP_ROUNDS,
  KARP_SOURCE,
  roundsClaim,
  sentClaim,
  SILENT_WITHIN,
} from '../spreading/karp-figures.ts'
import { fourStandardErrors, meanOfRuns, RumorRepeater, type RumorSeries } from './repeat-rumors.ts'
import type { RumorRun } from './rumor-cluster.ts'

/** The number of runs, keyed by log2 of the cluster size. */
const RUNS: Readonly<Record<number, number>> = { 10: 60, 12: 12 }
const POWERS = [10, 12] as const
/**
 * The standard deviation of the round count across runs of the `population` model. Runs that lose 20% of their calls
 * use `LOSSY_DEVIATION` instead.
 */
const DEVIATION = 0.53
const LOSSY_DEVIATION = 0.79
const LOSS = 0.2
const LOSSY_COUNTER = 3
const LIMITED_NODES = 10_000
const LIMITED_RUNS = 4
/** The maximum age of a rumor. This limit is only a safeguard, in case a node never stops spreading the rumor. */
const NO_CUT_OFF = 150 // in cycles
/**
 * The number of runs that test for endless spreading. About one run in twelve has a node that never stops spreading the
 * rumor.
 */
const ENDLESS_RUNS = 60

/** Measures the median-counter rule of Karp et al. with the production rumor layer. */
export const medianCounterLayer: Experiment = {
  id: 'rumor-layer-median-counter',
  title: 'The median counter with the production layer',
  source: KARP_SOURCE,
  seconds: 110,
  parameters: {
    nodes: '2^10 and 2^12, complete graph',
    layer:
      'packages/extras/src/rumor/protocol, stop "median-counter", evaluateAt "cycle-start", phase "in-step", bodies "at-once"',
    'cut-off': `${SILENT_WITHIN} log2 n cycles`,
    sent: 'rumor transmissions in requests and responses, needed or not',
    runs: `${RUNS[10]} at 2^10, ${RUNS[12]} at 2^12; ${LIMITED_RUNS} each with and without a call limit at ${LIMITED_NODES}`,
    bands: 'those of many runs, or four standard errors of these runs if that is wider',
  },
  claims: [
    ...COUNTERS.map((ctrMax) => sentClaim(ctrMax)),
    ...COUNTERS.slice(1).map(allClaim),
    ...POWERS.flatMap(roundsClaims),
    {
      id: 'sent-flat',
      text: 'transmissions per node, counter limit 2: change from 2^10 to 2^12 nodes',
      measure: 'sent-change',
      published: 0,
      provenance: 'pilot',
      band: { min: -0.01, max: 0.01 },
    },
    {
      id: 'lossy-all',
      text: `counter limit ${LOSSY_COUNTER}, 20 % of calls lost: runs that reach every node`,
      measure: 'lossy-all',
      published: 1,
      provenance: 'pilot',
      band: { min: 1 },
    },
    {
      id: 'silent',
      text: 'with the cut-off: maximum rounds until spreading stops, in units of log2 n',
      measure: 'silent',
      // A node finishes the cycle in which the rumor reaches the cut-off age.
      provenance: 'pilot',
      band: { max: SILENT_WITHIN + 0.1 },
    },
    {
      id: 'cut-off-needed',
      text: `counter limit ${LOSSY_COUNTER}, 20 % lost, no cut-off: maximum rounds until spreading stops`,
      measure: 'endless',
      unit: 'rounds',
      provenance: 'pilot',
      band: { min: 100 },
    },
    {
      id: 'self-terminates',
      text: 'counter limit 2: rounds from the last receipt until spreading stops, median run',
      measure: 'silent-after',
      unit: 'rounds',
      provenance: 'pilot',
      band: { min: 4, max: 12 },
    },
    {
      id: 'connection-limit',
      text: `push-pull, ${LIMITED_NODES} nodes that accept one call per round: additional rounds compared with no limit`,
      measure: 'connection-limit',
      unit: 'rounds',
      provenance: 'pilot',
      band: { min: 3 },
    },
  ],
  run,
}

function roundsClaims(power: (typeof POWERS)[number]): Claim[] {
  const runs = RUNS[power] as number
  const tolerance = Math.max(0.2, fourStandardErrors(DEVIATION, runs))
  const lossyTolerance = Math.max(0.3, fourStandardErrors(LOSSY_DEVIATION, runs))
  const lossy = `2^${power} nodes, 20 % of calls lost`
  return [
    roundsClaim(`rounds-${power}`, `2^${power} nodes`, KARP_ROUNDS[power] as number, tolerance),
    roundsClaim(`lossy-rounds-${power}`, lossy, KARP_LOSSY_ROUNDS[power] as number, lossyTolerance),
  ]
}

async function run(context: RunContext): Promise<Measurements> {
  const repeater = new RumorRepeater(context, COUNTERS.length + 2 * POWERS.length - 1 + 3)
  return {
    ...(await measureCounters(repeater)),
    ...(await measureLoss(repeater)),
    ...(await measureLimit(repeater)),
  }
}

async function measureCounters(repeater: RumorRepeater): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  for (const ctrMax of COUNTERS) {
    const runs = await repeater.run(seriesOf(10, ctrMax))
    all[`sent-c${ctrMax}`] = sentPerNode(runs, 10)
    all[`all-c${ctrMax}`] = reachedAll(runs)
    if (ctrMax === 2) Object.assign(all, await measureSizes(repeater, runs))
  }
  return all
}

/**
 * Runs the experiment with 2^12 nodes, and compares the results with those for 2^10 nodes.
 *
 * @param small - The results for 2^10 nodes.
 */
async function measureSizes(repeater: RumorRepeater, small: readonly RumorRun[]): Promise<Measurements> {
  const large = await repeater.run(seriesOf(12, 2))
  const silences = [...small.map((one) => one.silentAfter / 10), ...large.map((one) => one.silentAfter / 12)]
  const after = [...small, ...large].map(({ silentAfter, tLast }) => silentAfter - tLast)
  return {
    'rounds-10': roundsToAll(small),
    'rounds-12': roundsToAll(large),
    'sent-change': { value: sentPerNode(large, 12).value / sentPerNode(small, 10).value - 1 },
    silent: maxOf(silences),
    'silent-after': { value: quantile(after, 0.5) },
  }
}

async function measureLoss(repeater: RumorRepeater): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  const allRuns: RumorRun[] = []
  for (const power of POWERS) {
    const runs = await repeater.run(seriesOf(power, LOSSY_COUNTER, LOSS))
    all[`lossy-rounds-${power}`] = roundsToAll(runs)
    allRuns.push(...runs)
  }
  const { plan } = seriesOf(10, LOSSY_COUNTER, LOSS)
  const endless = { ...plan, options: { ...plan.options, cutOff: NO_CUT_OFF } }
  const latest = maxOf(
    (await repeater.run({ plan: endless, runs: ENDLESS_RUNS })).map(({ silentAfter }) => silentAfter),
  )
  return { ...all, 'lossy-all': reachedAll(allRuns), endless: latest }
}

async function measureLimit(repeater: RumorRepeater): Promise<Measurements> {
  const rounds: number[] = []
  for (const maxIncomingCalls of [1, 16]) {
    const options = { mode: 'push-pull', stop: 'no-end', bodies: 'at-once', maxIncomingCalls } as const
    const series = { plan: { nodes: LIMITED_NODES, options }, runs: LIMITED_RUNS, perCluster: 1 }
    rounds.push(meanOfRuns(await repeater.run({ ...series, until: 'all-know' }), ({ tLast }) => tLast).value)
  }
  return { 'connection-limit': { value: (rounds[0] as number) - (rounds[1] as number), n: LIMITED_RUNS } }
}

function seriesOf(power: 10 | 12, ctrMax: number, lostCalls = 0): RumorSeries {
  const cutOff = SILENT_WITHIN * power
  const options = { mode: 'push-pull', stop: 'median-counter', k: ctrMax, cutOff, bodies: 'at-once' } as const
  return { plan: { nodes: 2 ** power, options, lostCalls }, runs: RUNS[power] as number }
}

function sentPerNode(runs: readonly RumorRun[], power: number): Measurement {
  return meanOfRuns(runs, ({ transmissions }) => transmissions / 2 ** power)
}

function reachedAll(runs: readonly RumorRun[]): Measurement {
  return proportionOf(runs.filter(({ missed }) => missed === 0).length, runs.length)
}

/** Returns the mean number of rounds needed to reach every node. Runs that missed a node are ignored. */
function roundsToAll(runs: readonly RumorRun[]): Measurement {
  return meanOf(runs.filter(({ missed }) => missed === 0).map(({ tLast }) => tLast))
}
