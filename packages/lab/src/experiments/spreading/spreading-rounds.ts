import { pushRoundsBounds, roundsEstimate, type SpreadMode } from '../../population/index.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { describeSeries, FANOUT_ROUNDS, ROUNDS, ROUNDS_SOURCE, SENT, SPREAD_MODES } from './rounds-figures.ts'
import { meanOver, sentPerNode, SpreadRepeater, type SpreadSeries } from './repeat-spread.ts'

const SIZES = ['1e3', '1e4', '1e5', '1e6', '1e7']
/** How many more rounds the push protocol needs when the cluster grows tenfold: log2 10 + ln 10. */
const PUSH_PER_DECADE = 5.6245

/** Measures the rounds needed to inform every node. */
export const spreadingRounds: Experiment = {
  id: 'spreading-rounds',
  title: 'Rounds to inform every node: push, pull and push-pull',
  source: ROUNDS_SOURCE,
  seconds: 9,
  parameters: {
    nodes: SIZES.map(describeSeries).join('; '),
    calls: 'one per node per round (two or three for the fan-out claims), to uniformly random peers, complete graph',
    start: 'one node',
    end: 'when every node is informed; informed nodes do not pull',
    runs: '2,000 per size',
    engine: 'individual contacts for 1,000 nodes, count chain for larger sizes',
  },
  claims: [
    ...SIZES.map(doerrClaim),
    ...Object.entries(ROUNDS).flatMap(([size, means]) => pilotRounds(size, means)),
    ...Object.entries(FANOUT_ROUNDS).flatMap(([fanout, means]) => pilotRounds(`1e3-f${fanout}`, means)),
    ...Object.entries(SENT).flatMap(([size, [push, pushPull]]) => [
      pilotClaim(`push-${size}-sent`, `push, ${describeSeries(size)}: transmissions per node`, push, 0.15),
      pilotClaim(
        `push-pull-${size}-sent`,
        `push-pull, ${describeSeries(size)}: transmissions per node`,
        pushPull,
        0.15,
      ),
    ]),
    {
      id: 'push-slope',
      text: 'push: additional rounds per tenfold increase in size, log2 10 + ln 10',
      measure: 'push-slope',
      published: PUSH_PER_DECADE,
      unit: 'rounds',
      provenance: 'formula',
      band: { min: PUSH_PER_DECADE - 0.15, max: PUSH_PER_DECADE + 0.15 },
    },
    driftClaim('push', 'log2 n + ln n + O(1)', 'memory'),
    driftClaim('pull', 'log2 n + log2 ln n + O(1)', 'formula'),
    driftClaim('push-pull', 'log3 n + log2 ln n + O(1)', 'memory'),
  ],
  run,
}

function doerrClaim(size: string): Claim {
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

function pilotRounds(key: string, means: readonly number[]): Claim[] {
  const tolerance = key === '1e5' ? 0.3 : 0.15
  return SPREAD_MODES.map((mode, i) =>
    pilotClaim(`${mode}-${key}`, `${mode}, ${describeSeries(key)}: mean rounds`, means[i] as number, tolerance),
  )
}

function pilotClaim(measure: string, text: string, published: number, tolerance: number): Claim {
  const band = { min: published - tolerance, max: published + tolerance }
  return { id: `pilot-${measure}`, text, measure, published, provenance: 'pilot', band }
}

/**
 * Returns the claim that the round count grows as the formula predicts. The claim holds if the formula's error is the
 * same at 10^3 and 10^6 nodes.
 */
function driftClaim(mode: SpreadMode, law: string, provenance: 'memory' | 'formula'): Claim {
  const band = { min: -0.4, max: 0.4 }
  const text = `${mode}: rounds are ${law}; change in the O(1) term from 10^3 to 10^6 nodes`
  return { id: `${mode}-law`, text, measure: `${mode}-drift`, published: 0, unit: 'rounds', provenance, band }
}

async function run(context: RunContext): Promise<Measurements> {
  const all: Record<string, Measurement> = {}
  const plans = SPREAD_MODES.flatMap(seriesOf)
  const repeater = new SpreadRepeater(context, plans.length)
  for (const [key, series] of plans) {
    const results = await repeater.run(series)
    all[key] = meanOver(results, ({ rounds }) => rounds)
    all[`${key}-sent`] = meanOver(results, sentPerNode(series.plan.nodes))
  }
  return { ...all, ...derived(all) }
}

function seriesOf(mode: SpreadMode): [key: string, series: SpreadSeries][] {
  const sizes = SIZES.map((size): [string, SpreadSeries] => {
    const engine = size === '1e3' ? 'contacts' : 'counts'
    return [`${mode}-${size}`, { plan: { nodes: Number(size), mode }, runs: 2000, engine }]
  })
  const fanouts = Object.keys(FANOUT_ROUNDS).map((fanout): [string, SpreadSeries] => {
    const plan = { nodes: 1000, mode, fanout: Number(fanout) }
    return [`${mode}-1e3-f${fanout}`, { plan, runs: 2000, engine: 'contacts' }]
  })
  return [...sizes, ...fanouts]
}

function derived(all: Measurements): Measurements {
  const value = (key: string): number => (all[key] as Measurement).value
  const offset = (mode: SpreadMode, size: string): number =>
    value(`${mode}-${size}`) - roundsEstimate(mode, Number(size))
  const drifts = SPREAD_MODES.map((mode) => [`${mode}-drift`, { value: offset(mode, '1e6') - offset(mode, '1e3') }])
  return { 'push-slope': { value: (value('push-1e6') - value('push-1e3')) / 3 }, ...Object.fromEntries(drifts) }
}
