import { Rng } from '../../../../hearsay/src/base/rng.ts'
import { DIMENSIONS } from '../../../../hearsay/src/protocols/membership/coordinates/coordinate.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { quantile, shareOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { circle, grid, type Landscape, line, scattered, split } from './landscapes.ts'
import { errorsOf, settle } from './settle.ts'

const SEEDS = 100
const RADIUS = 0.1
/** What chance may add to a median of so many seeds. */
const ALLOWANCE = 1.15
/** What chance may take from the share of seeds that keep to all bounds: about three standard deviations. */
const FEWER = 0.15
/** Least height of the node above the circle, and greatest of the others, as shares of the radius (Serf). */
const [LIFTED, FLAT] = [0.97, 0.03]

/** How far off estimates are, as shares of the truth: on average over all pairs, and for the worst pair. */
interface Errors {
  readonly mean: number
  readonly greatest: number
}

/** One of Serf's tests: where the nodes are, and what it allows. */
interface Trial {
  readonly name: string
  readonly text: string
  readonly dimensions: number
  readonly truth: (random: () => number) => Landscape
  readonly bounds: Errors
  /** What Serf's own code comes to with 2,000 seeds (README): medians, and the share of seeds within all bounds. */
  readonly serf: Errors & { readonly passing: number }
}

const TRIALS: readonly Trial[] = [
  {
    name: 'line',
    text: '10 nodes in a row, 10 ms apart',
    dimensions: DIMENSIONS,
    truth: () => line(10, 0.01),
    bounds: { mean: 0.0031, greatest: 0.013 },
    serf: { mean: 0.002141, greatest: 0.0109, passing: 0.626 },
  },
  {
    name: 'grid',
    text: '25 nodes in a square, 10 ms apart',
    dimensions: DIMENSIONS,
    truth: () => grid(25, 0.01),
    bounds: { mean: 0.0016, greatest: 0.023 },
    serf: { mean: 0.001482, greatest: 0.01219, passing: 0.617 },
  },
  {
    name: 'split',
    text: '25 nodes in two places, 1 ms within and 11 ms between',
    dimensions: DIMENSIONS,
    truth: () => split(25, 0.001, 0.01),
    bounds: { mean: 0.00006, greatest: 0.00048 },
    serf: { mean: 0.000056, greatest: 0.00037, passing: 0.709 },
  },
  {
    name: 'circle',
    text: '24 nodes on a circle of 100 ms and one above its centre, two dimensions',
    dimensions: 2,
    truth: () => circle(25, RADIUS),
    bounds: { mean: 0.0028, greatest: 0.064 },
    serf: { mean: 0.003243, greatest: 0.05776, passing: 0.161 },
  },
  {
    name: 'random',
    text: '25 nodes with random round trips, 100 ± 10 ms',
    dimensions: DIMENSIONS,
    truth: (random) => scattered(25, 0.1, 0.01, random),
    bounds: { mean: 0.075, greatest: 0.33 },
    serf: { mean: 0.050349, greatest: 0.25413, passing: 0.862 },
  },
]

/** What came of one seed. Heights are shares of the radius, and mean something on the circle only. */
interface Outcome extends Errors {
  readonly centre: number
  readonly others: number
}

/** Whether nodes find their places as well as Serf's do. */
export const coordinates: Experiment = {
  id: 'coordinates',
  title: 'Network coordinates: round trips that nobody has measured',
  source:
    'Dabek, Cox, Kaashoek, Morris, "Vivaldi: A Decentralized Network Coordinate System", SIGCOMM 2004; figures from the tests of HashiCorp Serf, coordinate/performance_test.go',
  parameters: { cycles: 1000, seeds: SEEDS, measurements: 'one random other in each cycle, without jitter' },
  claims: [...TRIALS.flatMap(errorClaims), ...heightClaims(), ...TRIALS.flatMap(seedsClaims)],
  run: measure,
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, TRIALS.length)
  const measured: Record<string, Measurement> = {}
  for (const trial of TRIALS) {
    const runs = await runner.run(SEEDS, 1, (_, seed) => tryOnce(trial, seed))
    for (const what of ['mean', 'greatest', 'centre', 'others'] as const) {
      const value = quantile(
        runs.map((run) => run[what]),
        0.5,
      )
      measured[`${trial.name}, ${what}`] = { value, n: runs.length }
    }
    measured[`${trial.name}, seeds`] = shareOf(runs.filter((run) => passes(trial, run)).length, runs.length)
  }
  return measured
}

function tryOnce({ truth, dimensions }: Trial, seed: number): Outcome {
  const rng = new Rng(seed)
  const random = (): number => rng.next()
  const landscape = truth(random)
  const settled = settle(landscape, dimensions, random)
  const [centre = 0, ...others] = settled.map(({ height }) => height / RADIUS)
  return { ...errorsOf(landscape, settled), centre, others: Math.max(...others) }
}

function passes({ name, bounds }: Trial, run: Outcome): boolean {
  const isExact = run.mean <= bounds.mean && run.greatest <= bounds.greatest
  return isExact && (name !== 'circle' || (run.centre >= LIFTED && run.others <= FLAT))
}

function errorClaims({ name, text, serf }: Trial): readonly Claim[] {
  const claim = (what: keyof Errors): Claim => ({
    id: `${name}-${what}`,
    text: `${text}: ${what} relative error of all pairs, median of the seeds`,
    measure: `${name}, ${what}`,
    published: serf[what],
    provenance: 'pilot',
    band: { most: ALLOWANCE * serf[what] },
  })
  return [claim('mean'), claim('greatest')]
}

function heightClaims(): readonly Claim[] {
  return [
    {
      id: 'height-centre',
      text: 'Who is farther from all than anybody on the plane can be is lifted above it: height over radius',
      measure: 'circle, centre',
      published: LIFTED,
      provenance: 'source',
      band: { least: LIFTED },
    },
    {
      id: 'height-others',
      text: 'The others stay on the plane: greatest height over radius',
      measure: 'circle, others',
      published: FLAT,
      provenance: 'source',
      band: { most: ALLOWANCE * FLAT },
    },
  ]
}

/** Serf's test as it is asks more of other seeds than Serf's own code gives; what decides is that hearsay is as good. */
function seedsClaims({ name, text, serf }: Trial): readonly Claim[] {
  const seeds = `${name}, seeds`
  return [
    {
      id: `${name}-seeds`,
      text: `${text}: all bounds of Serf’s test hold with every seed`,
      measure: seeds,
      published: 1,
      provenance: 'source',
      band: { least: 1 },
      informative: `Serf’s test has one seed; its own code keeps to them with ${Math.round(100 * serf.passing)} % of 2,000`,
    },
    {
      id: `${name}-like-serf`,
      text: `${text}: they hold with about as many seeds as with Serf’s code`,
      measure: seeds,
      published: serf.passing,
      provenance: 'pilot',
      band: { least: serf.passing - FEWER },
    },
  ]
}
