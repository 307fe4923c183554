import type { SpreadOptions, SpreadResult } from '../../population/index.ts'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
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
} from './karp-figures.ts'
import { meanOver, sentPerNode, SpreadRepeater, type SpreadSeries } from './repeat-spread.ts'

/**
 * The number of runs, keyed by log2 of the cluster size. Large clusters need fewer runs, because their results vary
 * less.
 */
const RUNS: Readonly<Record<number, number>> = { 10: 1000, 12: 300, 14: 150, 16: 100, 18: 40 }
const LIMITED_NODES = 10_000
/**
 * The counter limit for runs in which some calls are lost. The paper's formula, log2 ln n, gives this value for 2^10
 * nodes.
 */
const LOSSY_COUNTER = 3

/** Measures the median-counter rule of Karp et al., which lets push-pull terminate without coordination. */
export const medianCounter: Experiment = {
  id: 'karp-median-counter',
  title: 'The median counter: self-terminating push-pull',
  source: KARP_SOURCE,
  seconds: 60,
  parameters: {
    nodes: '2^10 to 2^18, complete graph',
    calls: 'one per node per round, to a uniformly random peer, in both directions',
    sent: 'transmissions of the rumor in either direction of a call, needed or not',
    'state C': 'lasts ctrMax + 1 rounds',
    'state D': 'counts as a lower counter when computing the median',
    'cut-off': `${SILENT_WITHIN} log2 n rounds`,
    runs: '1,000 at 2^10 down to 40 at 2^18',
  },
  claims: [
    ...COUNTERS.map((ctrMax) => sentClaim(ctrMax)),
    {
      id: 'sent-flat',
      text: 'transmissions per node, counter limit 2: change from 2^12 to 2^18 nodes',
      measure: 'sent-change',
      published: 0,
      provenance: 'pilot',
      band: { min: -0.01, max: 0.01 },
    },
    ...COUNTERS.slice(1).map(allClaim),
    ...Object.entries(KARP_ROUNDS).map(([power, rounds]) =>
      roundsClaim(`rounds-${power}`, `2^${power} nodes`, rounds, Number(power) > 14 ? 0.3 : 0.2),
    ),
    ...Object.entries(KARP_LOSSY_ROUNDS).map(([power, rounds]) =>
      roundsClaim(`lossy-rounds-${power}`, `2^${power} nodes, 20 % of calls lost`, rounds, 0.3),
    ),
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
      text: 'counter limit 2, with the cut-off: maximum rounds until spreading stops, in units of log2 n',
      measure: 'silent',
      provenance: 'pilot',
      band: { max: SILENT_WITHIN },
      informative: 'the cut-off guarantees this',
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

async function run(context: RunContext): Promise<Measurements> {
  const powers = Object.keys(KARP_ROUNDS).length + Object.keys(KARP_LOSSY_ROUNDS).length
  const repeater = new SpreadRepeater(context, COUNTERS.length + powers + 2)
  return {
    ...(await measureCounters(repeater)),
    ...(await measureSizes(repeater)),
    ...(await measureLoss(repeater)),
    'connection-limit': await measureLimit(repeater),
  }
}

async function measureCounters(repeater: SpreadRepeater): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  for (const ctrMax of COUNTERS) {
    const results = await repeater.run(seriesOf(10, ctrMax))
    all[`sent-c${ctrMax}`] = meanOver(results, sentPerNode(2 ** 10))
    all[`all-c${ctrMax}`] = shareThatReachedAll(results)
  }
  return all
}

async function measureSizes(repeater: SpreadRepeater): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  const sent: Record<number, number> = {}
  const after: number[] = []
  const silences: number[] = []
  for (const power of Object.keys(KARP_ROUNDS).map(Number)) {
    const results = await repeater.run(seriesOf(power, 2))
    all[`rounds-${power}`] = roundsToAll(results)
    sent[power] = meanOver(results, sentPerNode(2 ** power)).value
    silences.push(...results.map(({ rounds }) => rounds / power))
    after.push(...results.map(({ rounds, tLast }) => rounds - tLast))
  }
  const change = (sent[18] as number) / (sent[12] as number) - 1
  return {
    ...all,
    'sent-change': { value: change },
    silent: maxOf(silences),
    'silent-after': { value: quantile(after, 0.5) },
  }
}

async function measureLoss(repeater: SpreadRepeater): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  const allResults: SpreadResult[] = []
  for (const power of Object.keys(KARP_LOSSY_ROUNDS).map(Number)) {
    const { plan, runs } = seriesOf(power, LOSSY_COUNTER)
    const results = await repeater.run({ plan: { ...plan, loss: 0.2 }, runs })
    all[`lossy-rounds-${power}`] = roundsToAll(results)
    allResults.push(...results)
  }
  return { ...all, 'lossy-all': shareThatReachedAll(allResults) }
}

async function measureLimit(repeater: SpreadRepeater): Promise<Measurement> {
  const plan = { nodes: LIMITED_NODES, mode: 'push-pull' } as const
  const free = await repeater.run({ plan, runs: 200, engine: 'contacts' })
  const limited = await repeater.run({ plan: { ...plan, maxIncomingCalls: 1 }, runs: 200, engine: 'contacts' })
  const means = [limited, free].map((results) => meanOver(results, ({ rounds }) => rounds).value) as [number, number]
  return { value: means[0] - means[1], n: limited.length }
}

function seriesOf(power: number, ctrMax: number): SpreadSeries {
  const stop = { kind: 'median-counter', ctrMax, cutOff: SILENT_WITHIN * power } as const
  const plan: Omit<SpreadOptions, 'seed'> = { nodes: 2 ** power, mode: 'push-pull', stop }
  return { plan, runs: RUNS[power] as number, engine: 'contacts' }
}

function shareThatReachedAll(results: readonly SpreadResult[]): Measurement {
  return proportionOf(results.filter(({ residue }) => residue === 0).length, results.length)
}

/** Returns the mean number of rounds, counting only the runs that reached every node. */
function roundsToAll(results: readonly SpreadResult[]): Measurement {
  return meanOf(results.filter(({ residue }) => residue === 0).map(({ tLast }) => tLast))
}
