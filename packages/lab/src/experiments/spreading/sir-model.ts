import { type EpidemicPoint, finalResidue, sir } from '../../population/index.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { maxOf } from '../measure.ts'
import { meanOver, SpreadRepeater } from './repeat-spread.ts'

const NODES = 1_000_000
const INFORMED = 1000
const RUNS = 40
/** The values of β/γ. The unit of time is chosen so that β is 1. */
const RATIOS = [2, 3, 5] as const
/** The equations have no rounds. Short rounds, in each of which only a few calls succeed, approximate them. */
const ROUNDS_PER_UNIT = 50
const TIMES = Array.from({ length: 25 }, (_, i) => i + 1)
const PLOTTED_RATIO = 3

/** Solves the SIR equations, and compares the solution with a simulation of random calls. */
export const sirModel: Experiment = {
  id: 'sir-model',
  title: 'The SIR equations predict how a rumor spreads by random calls, and how many nodes it misses',
  source: 'Kermack and McKendrick, A contribution to the mathematical theory of epidemics, 1927',
  seconds: 1,
  parameters: {
    equations: 'ds/dt = −βsi, di/dt = βsi − γi, dr/dt = γi',
    'β/γ': RATIOS.join(', '),
    nodes: `${NODES}, of which ${INFORMED} start with the rumor`,
    simulation: `push, blind coin, ${ROUNDS_PER_UNIT} rounds per 1/β`,
    runs: RUNS,
  },
  claims: RATIOS.flatMap(claimsFor),
  figures: [
    {
      title: `An epidemic with β/γ = ${PLOTTED_RATIO}`,
      xLabel: 'time, in units of 1/β',
      yLabel: 'share of the nodes',
      series: ['susceptible, equations', 'susceptible, simulation', 'infected, equations', 'removed, equations'].map(
        (label) => ({ label, points: TIMES.map((x) => ({ x, measure: `${label}, t = ${x}` })) }),
      ),
    },
  ],
  run,
}

function claimsFor(ratio: number): Claim[] {
  const published = finalResidue(ratio)
  const missed = (method: string, tolerance: number): Claim => ({
    id: `missed-by-${method}-${ratio}`,
    text: `β/γ = ${ratio}, ${method}: the share s that never gets the rumor solves s = exp(−(β/γ)(1 − s))`,
    measure: `missed, ${method}, ${ratio}`,
    published,
    unit: 'fraction',
    provenance: 'formula',
    band: { min: published * (1 - tolerance), max: published * (1 + tolerance) },
  })
  const curve: Claim = {
    id: `curves-agree-${ratio}`,
    text: `β/γ = ${ratio}: the largest difference between the susceptible shares of the simulation and the equations`,
    measure: `largest difference, ${ratio}`,
    unit: 'fraction',
    provenance: 'pilot',
    band: { max: 0.03 },
  }
  // The formula is for a negligible initial share. Starting with 0.1 % lowers the result by up to 0.2 %.
  return [missed('equations', 0.005), missed('simulation', 0.02), curve]
}

async function run(context: RunContext): Promise<Measurements> {
  const repeater = new SpreadRepeater(context, RATIOS.length)
  const all: Record<string, Measurement> = {}
  for (const ratio of RATIOS) {
    const stop = { kind: 'blind-coin', k: ratio * ROUNDS_PER_UNIT } as const
    const plan = { nodes: NODES, informed: INFORMED, mode: 'push', loss: 1 - 1 / ROUNDS_PER_UNIT, stop } as const
    const results = await repeater.run({ plan, runs: RUNS, engine: 'counts' })
    const differences = TIMES.map((time) => {
      const { susceptible, infective } = solve(ratio, time)
      const simulated = meanOver(results, ({ informedByRound, residue }) => {
        const informed = informedByRound[time * ROUNDS_PER_UNIT]
        return informed === undefined ? residue : 1 - informed / NODES
      })
      if (ratio === PLOTTED_RATIO) {
        all[`susceptible, simulation, t = ${time}`] = simulated
        all[`susceptible, equations, t = ${time}`] = { value: susceptible }
        all[`infected, equations, t = ${time}`] = { value: infective }
        all[`removed, equations, t = ${time}`] = { value: 1 - susceptible - infective }
      }
      return Math.abs(simulated.value - susceptible)
    })
    all[`largest difference, ${ratio}`] = maxOf(differences)
    all[`missed, equations, ${ratio}`] = { value: solve(ratio).susceptible }
    all[`missed, simulation, ${ratio}`] = meanOver(results, ({ residue }) => residue)
  }
  return all
}

/** Returns the solution at `maxTime`, or by default when the epidemic has ended. */
function solve(ratio: number, maxTime?: number): EpidemicPoint {
  const options = { infective: INFORMED / NODES, ...(maxTime !== undefined && { maxTime }) }
  return sir(1, 1 / ratio, options).at(-1) as EpidemicPoint
}
