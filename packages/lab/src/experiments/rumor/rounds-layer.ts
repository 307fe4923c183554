import type { RumorMode } from 'hearsay-extras/unstable'
import { pushRoundsBounds } from '../../population/index.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import {
  describeSeries,
  FANOUT_ROUNDS,
  ROUNDS,
  ROUNDS_SOURCE,
  SENT,
  SPREAD_MODES,
} from '../spreading/rounds-figures.ts'
import { fourStandardErrors, meanOfRuns, RumorRepeater, type RumorSeries } from './repeat-rumors.ts'

/** The standard deviation of the round count for each mode, as measured in pilot runs. */
const DEVIATION: Readonly<Record<RumorMode, number>> = { push: 1.3, pull: 1.33, 'push-pull': 0.5 }
/** The standard deviation of transmissions per node. */
const SENT_DEVIATION: Readonly<Record<string, number>> = { push: 1.3, 'push-pull': 0.5 }
const RUNS: Readonly<Record<string, number>> = { '1e3': 100, '1e4': 6 }
const SIZES = ['1e3', '1e4'] as const

/** Measures how many rounds the production rumor layer needs to inform every node. */
export const roundsLayer: Experiment = {
  id: 'rumor-layer-rounds',
  title: 'Rounds to inform every node, with the production layer',
  source: ROUNDS_SOURCE,
  seconds: 80,
  parameters: {
    nodes: SIZES.map(describeSeries).join('; '),
    layer: 'packages/extras/src/rumor/protocol, stop "no-end", evaluateAt "cycle-start", phase "in-step"',
    end: 'the cycle in which the last node is informed; transmissions are counted until then',
    runs: `${RUNS['1e3']} with 1,000 nodes, ${RUNS['1e4']} with 10,000`,
    bands: 'those of 2,000 runs of the model, or four standard errors of these runs if that is wider',
  },
  claims: [
    ...SIZES.map(boundsClaim),
    ...SIZES.flatMap((size) => roundsClaims(size, size, ROUNDS[size] as readonly number[])),
    ...Object.entries(FANOUT_ROUNDS).flatMap(([fanout, means]) => roundsClaims(`1e3-f${fanout}`, '1e3', means)),
    ...SIZES.flatMap((size) => sentClaims(size)),
  ],
  run,
}

function boundsClaim(size: string): Claim {
  const { min, max } = pushRoundsBounds(Number(size))
  return {
    id: `doerr-${size}`,
    text: `push, ${describeSeries(size)}: mean rounds between Doerr and Künnemann's bounds`,
    measure: `push-${size}`,
    unit: 'rounds',
    provenance: 'source',
    band: { min, max },
  }
}

function roundsClaims(key: string, size: string, means: readonly number[]): Claim[] {
  return SPREAD_MODES.map((mode, i) => {
    const tolerance = Math.max(0.15, fourStandardErrors(DEVIATION[mode], RUNS[size] as number))
    return pilotClaim(`${mode}-${key}`, `${mode}, ${describeSeries(key)}: mean rounds`, means[i] as number, tolerance)
  })
}

function sentClaims(size: string): Claim[] {
  const [push, pushPull] = SENT[size] as readonly [number, number]
  return [
    { mode: 'push', mean: push },
    { mode: 'push-pull', mean: pushPull },
  ].map(({ mode, mean }) => {
    const tolerance = Math.max(0.15, fourStandardErrors(SENT_DEVIATION[mode] as number, RUNS[size] as number))
    return pilotClaim(
      `${mode}-${size}-sent`,
      `${mode}, ${describeSeries(size)}: transmissions per node`,
      mean,
      tolerance,
    )
  })
}

function pilotClaim(measure: string, text: string, published: number, tolerance: number): Claim {
  const band = { min: published - tolerance, max: published + tolerance }
  return { id: `pilot-${measure}`, text, measure, published, provenance: 'pilot', band }
}

async function run(context: RunContext): Promise<Measurements> {
  const plans = SPREAD_MODES.flatMap(seriesOf)
  const repeater = new RumorRepeater(context, plans.length)
  const all: Record<string, Measurement> = {}
  for (const [key, series] of plans) {
    const runs = await repeater.run(series)
    all[key] = meanOfRuns(runs, ({ tLast }) => tLast)
    all[`${key}-sent`] = meanOfRuns(runs, ({ transmissions }) => transmissions / series.plan.nodes)
  }
  return all
}

function seriesOf(mode: RumorMode): [key: string, series: RumorSeries][] {
  const sizes = SIZES.map((size): [string, RumorSeries] => [`${mode}-${size}`, oneSeries(mode, size, 1)])
  const fanouts = Object.keys(FANOUT_ROUNDS).map((fanout): [string, RumorSeries] => [
    `${mode}-1e3-f${fanout}`,
    oneSeries(mode, '1e3', Number(fanout)),
  ])
  return [...sizes, ...fanouts]
}

/** Describes a series of runs. Each run needs a new cluster, because nodes never stop spreading a rumor. */
function oneSeries(mode: RumorMode, size: string, fanout: number): RumorSeries {
  const options = { mode, stop: 'no-end', bodies: 'at-once', fanout } as const
  return { plan: { nodes: Number(size), options }, runs: RUNS[size] as number, perCluster: 1, until: 'all-know' }
}
