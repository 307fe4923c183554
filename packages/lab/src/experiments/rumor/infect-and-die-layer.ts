import { reachAllProbability } from '../../population/index.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import type { Figure } from '../figure.ts'
import { proportionOf } from '../measure.ts'
import {
  INFECT_AND_DIE_SOURCE,
  INFECT_FANOUTS,
  INFECT_NODES,
  infectAndDieClaims,
  type InfectErrors,
  LOSSY_INFECT,
} from '../spreading/infect-figures.ts'
import { fourStandardErrors, meanOfRuns, RumorRepeater } from './repeat-rumors.ts'
import type { RumorPlan, RumorRun } from './rumor-cluster.ts'

const RUNS = 300
/** The standard deviation of one run's coverage, keyed by fan-out. Estimated with the `population` model. */
const COVERAGE_DEVIATION: Readonly<Record<number, number>> = { 2: 0.0166, 3: 0.0083, 4: 0.0047, 5: 0.0027, 6: 0.0017 }
/** The standard deviation of the largest hop count in a run, keyed by fan-out. */
const HOP_DEVIATION: Readonly<Record<number, number>> = { 3: 0.78, 4: 0.53, 6: 0.35 }
/** The one-way latency. It is constant, so the first copy to arrive has taken the shortest path. */
const HOP_MS = 10
/** The mean fan-outs for Murmur. */
const MURMUR_MEANS = [6, 7, 8, 9, 10]

const ERRORS: InfectErrors = {
  coverage: (fanout) => fourStandardErrors(COVERAGE_DEVIATION[fanout] as number, RUNS),
  all: (fanout) => shareError(reachAllProbability(INFECT_NODES, fanout)),
  lastHop: (fanout) => fourStandardErrors(HOP_DEVIATION[fanout] as number, RUNS),
}

/** Measures infect-and-die and Murmur with the production rumor layer. */
export const infectAndDieLayer: Experiment = {
  id: 'rumor-layer-infect-and-die',
  title: 'Infect-and-die with the production layer, and Murmur with Poisson-distributed fan-outs',
  source: `${INFECT_AND_DIE_SOURCE}; Guerraoui, Kuznetsov, Monti, Pavlovič, Seredinschi: Scalable Byzantine reliable broadcast, DISC 2019, section 3 (Murmur)`,
  seconds: 110,
  parameters: {
    nodes: INFECT_NODES,
    layer: 'packages/extras/src/rumor/protocol, stop "infect-and-die"; Murmur: fanoutDistribution "poisson"',
    network: 'constant latency',
    runs: `${RUNS} per fan-out`,
    bands: 'those of 2,000 runs, or four standard errors of these runs if that is wider',
  },
  claims: [...infectAndDieClaims(ERRORS), ...MURMUR_MEANS.map(murmurClaim)],
  figures: [murmurFigure()],
  run,
}

function shareError(probability: number): number {
  return fourStandardErrors(Math.sqrt(probability * (1 - probability)), RUNS)
}

function murmurClaim(mean: number): Claim {
  const probability = reachAllProbability(INFECT_NODES, mean)
  const tolerance = Math.max(0.03, shareError(probability))
  return {
    id: `murmur-g${mean}`,
    text: `Murmur, G = ${mean}: probability of reaching every node, e^(-n e^-G)`,
    measure: `murmur-g${mean}`,
    published: probability,
    provenance: 'formula',
    band: { min: probability - tolerance, max: probability + tolerance },
  }
}

function murmurFigure(): Figure {
  const series = [
    { label: 'Murmur, measured', points: MURMUR_MEANS.map((x) => ({ x, measure: `murmur-g${x}` })) },
    { label: 'theory', points: MURMUR_MEANS.map((x) => ({ x, value: reachAllProbability(INFECT_NODES, x) })) },
  ]
  return {
    title: 'Runs that reach every member',
    xLabel: 'mean fan-out G',
    yLabel: 'share of the runs',
    series,
  }
}

async function run(context: RunContext): Promise<Measurements> {
  const repeater = new RumorRepeater(context, INFECT_FANOUTS.length + 1 + MURMUR_MEANS.length)
  const all: Record<string, Measurement> = {}
  for (const fanout of INFECT_FANOUTS) {
    const runs = await repeater.run({ plan: planOf(fanout, 'fixed'), runs: RUNS })
    all[`coverage-f${fanout}`] = meanOfRuns(runs, coverage)
    all[`all-f${fanout}`] = reachedAll(runs)
    all[`last-hop-f${fanout}`] = meanOfRuns(runs, ({ lastHop }) => lastHop)
  }
  const { fanout, loss } = LOSSY_INFECT
  const lossy = await repeater.run({ plan: { ...planOf(fanout, 'fixed'), lostCalls: loss }, runs: RUNS })
  all['coverage-lossy'] = meanOfRuns(lossy, coverage)
  for (const mean of MURMUR_MEANS) {
    all[`murmur-g${mean}`] = reachedAll(await repeater.run({ plan: planOf(mean, 'poisson'), runs: RUNS }))
  }
  return all
}

function planOf(fanout: number, fanoutDistribution: 'fixed' | 'poisson'): RumorPlan {
  const options = { mode: 'push', stop: 'infect-and-die', bodies: 'at-once', fanout, fanoutDistribution } as const
  return { nodes: INFECT_NODES, options, latency: HOP_MS }
}

function coverage({ missed }: RumorRun): number {
  return 1 - missed / INFECT_NODES
}

function reachedAll(runs: readonly RumorRun[]): Measurement {
  return proportionOf(runs.filter(({ missed }) => missed === 0).length, runs.length)
}
