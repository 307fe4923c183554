import type { Coordinate } from 'hearsay'
import { randomInt, Rng } from 'hearsay-common'
import { DIMENSIONS, distance, origin, Vivaldi } from 'hearsay/unstable'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { quantile, proportionOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { circle, grid, line, type RttMatrix, scattered, split } from './topologies.ts'

const CYCLES = 1000

/**
 * Runs Vivaldi and returns the coordinates. In each cycle, every node picks a random node and measures the RTT to it. A
 * node that picks itself skips the cycle.
 */
function settle(truth: RttMatrix, dimensions: number, random: () => number): readonly Coordinate[] {
  const nodes = truth.map(() => new Vivaldi(random, origin(dimensions)))
  for (let cycle = 0; cycle < CYCLES; cycle++) {
    for (const [i, node] of nodes.entries()) {
      const j = randomInt(random, nodes.length)
      if (j !== i) node.update((nodes[j] as Vivaldi).coordinate, truth[i]?.[j] as number)
    }
  }
  return nodes.map(({ coordinate }) => coordinate)
}

/** Returns the mean and the maximum of the estimates' relative errors, over all pairs. */
function errorsOf(
  truth: RttMatrix,
  coordinates: readonly Coordinate[],
): { readonly mean: number; readonly max: number } {
  const errors = coordinates.flatMap((from, i) =>
    coordinates.slice(i + 1).map((to, k) => {
      const rtt = truth[i]?.[i + 1 + k] as number
      return Math.abs(distance(from, to) - rtt) / rtt
    }),
  )
  return { mean: errors.reduce((sum, error) => sum + error, 0) / errors.length, max: Math.max(...errors) }
}

const SEEDS = 100
const RADIUS = 0.1
/** The maximum ratio of a measured median to its reference value. It allows for sampling error. */
const ALLOWANCE = 1.15
/** How far the fraction of passing seeds may fall below Serf's. This is about three standard deviations. */
const SHARE_TOLERANCE = 0.15
/**
 * The limits in Serf's circle test: the minimum Vivaldi height of the center node, and the maximum height of any other
 * node. Both are fractions of the circle's radius.
 */
const MIN_CENTER_HEIGHT = 0.97
const MAX_OTHER_HEIGHT = 0.03

/** The mean and the maximum relative error of the RTT estimates, over all pairs of nodes. */
interface Errors {
  readonly mean: number
  readonly max: number
}

/** One of Serf's tests: a topology and its error bounds. */
interface Trial {
  readonly name: string
  readonly text: string
  readonly dimensions: number
  readonly truth: (random: () => number) => RttMatrix
  readonly bounds: Errors
  /**
   * The results from Serf's own implementation, run with 2,000 random seeds (see the README). The `passing` field is
   * the fraction of seeds that pass Serf's test.
   */
  readonly serf: Errors & { readonly passing: number }
}

const TRIALS: readonly Trial[] = [
  {
    name: 'line',
    text: '10 nodes in a row, 10 ms apart',
    dimensions: DIMENSIONS,
    truth: () => line(10, 0.01),
    bounds: { mean: 0.0031, max: 0.013 },
    serf: { mean: 0.002141, max: 0.0109, passing: 0.626 },
  },
  {
    name: 'grid',
    text: '25 nodes in a square, 10 ms apart',
    dimensions: DIMENSIONS,
    truth: () => grid(25, 0.01),
    bounds: { mean: 0.0016, max: 0.023 },
    serf: { mean: 0.001482, max: 0.01219, passing: 0.617 },
  },
  {
    name: 'split',
    text: '25 nodes at two sites, 1 ms within a site and 11 ms between sites',
    dimensions: DIMENSIONS,
    truth: () => split(25, 0.001, 0.01),
    bounds: { mean: 0.00006, max: 0.00048 },
    serf: { mean: 0.000056, max: 0.00037, passing: 0.709 },
  },
  {
    name: 'circle',
    text: '24 nodes on a circle with a radius of 100 ms and one above its center, two dimensions',
    dimensions: 2,
    truth: () => circle(25, RADIUS),
    bounds: { mean: 0.0028, max: 0.064 },
    serf: { mean: 0.003243, max: 0.05776, passing: 0.161 },
  },
  {
    name: 'random',
    text: '25 nodes with random round trips, 100 ± 10 ms',
    dimensions: DIMENSIONS,
    truth: (random) => scattered(25, 0.1, 0.01, random),
    bounds: { mean: 0.075, max: 0.33 },
    serf: { mean: 0.050349, max: 0.25413, passing: 0.862 },
  },
]

/**
 * The result for one seed. `center` and `others` are Vivaldi heights, as fractions of the circle's radius. They apply
 * only to the circle topology.
 */
interface Outcome extends Errors {
  readonly center: number
  readonly others: number
}

/** Checks that hearsay's Vivaldi coordinates are as accurate as Serf's. */
export const coordinates: Experiment = {
  id: 'coordinates',
  title: 'Network coordinates: estimating round-trip times without measuring them',
  source:
    'Dabek, Cox, Kaashoek, Morris, "Vivaldi: A Decentralized Network Coordinate System", SIGCOMM 2004; figures from the tests of HashiCorp Serf, coordinate/performance_test.go',
  seconds: 20,
  parameters: { cycles: 1000, seeds: SEEDS, measurements: 'one random peer per cycle, without jitter' },
  claims: [...TRIALS.flatMap(errorClaims), ...heightClaims(), ...TRIALS.flatMap(seedsClaims)],
  run: measure,
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, TRIALS.length)
  const measured: Record<string, Measurement> = {}
  for (const trial of TRIALS) {
    const runs = await runner.run(SEEDS, 1, (_, seed) => runTrial(trial, seed))
    for (const metric of ['mean', 'max', 'center', 'others'] as const) {
      const value = quantile(
        runs.map((run) => run[metric]),
        0.5,
      )
      measured[`${trial.name}, ${metric}`] = { value, n: runs.length }
    }
    measured[`${trial.name}, seeds`] = proportionOf(runs.filter((run) => passes(trial, run)).length, runs.length)
  }
  return measured
}

function runTrial({ truth, dimensions }: Trial, seed: number): Outcome {
  const rng = new Rng(seed)
  const random = (): number => rng.next()
  const rtts = truth(random)
  const settled = settle(rtts, dimensions, random)
  const [center = 0, ...others] = settled.map(({ height }) => height / RADIUS)
  return { ...errorsOf(rtts, settled), center, others: Math.max(...others) }
}

function passes({ name, bounds }: Trial, run: Outcome): boolean {
  const isExact = run.mean <= bounds.mean && run.max <= bounds.max
  return isExact && (name !== 'circle' || (run.center >= MIN_CENTER_HEIGHT && run.others <= MAX_OTHER_HEIGHT))
}

function errorClaims({ name, text, serf }: Trial): readonly Claim[] {
  const claim = (metric: keyof Errors): Claim => ({
    id: `${name}-${metric}`,
    text: `${text}: ${metric === 'mean' ? 'mean' : 'maximum'} relative error over all pairs, median over the seeds`,
    measure: `${name}, ${metric}`,
    published: serf[metric],
    provenance: 'pilot',
    band: { max: ALLOWANCE * serf[metric] },
  })
  return [claim('mean'), claim('max')]
}

function heightClaims(): readonly Claim[] {
  return [
    {
      id: 'height-center',
      text: 'A node too far from all others to fit in the plane is placed above it (height / radius)',
      measure: 'circle, center',
      published: MIN_CENTER_HEIGHT,
      provenance: 'source',
      band: { min: MIN_CENTER_HEIGHT },
    },
    {
      id: 'height-others',
      text: 'The other nodes stay in the plane (maximum height / radius)',
      measure: 'circle, others',
      published: MAX_OTHER_HEIGHT,
      provenance: 'pilot',
      band: { max: ALLOWANCE * MAX_OTHER_HEIGHT },
    },
  ]
}

/**
 * Creates the claims about how many random seeds pass Serf's test. Serf's own code fails the test for many seeds, so
 * hearsay only needs a similar pass rate.
 */
function seedsClaims({ name, text, serf }: Trial): readonly Claim[] {
  const seeds = `${name}, seeds`
  return [
    {
      id: `${name}-seeds`,
      text: `${text}: every seed meets all bounds of Serf’s test`,
      measure: seeds,
      published: 1,
      provenance: 'source',
      band: { min: 1 },
      informative: `Serf’s test uses one seed; Serf’s own code meets the bounds for ${Math.round(100 * serf.passing)} % of 2,000 seeds`,
    },
    {
      id: `${name}-like-serf`,
      text: `${text}: about as many seeds meet the bounds as with Serf’s code`,
      measure: seeds,
      published: serf.passing,
      provenance: 'pilot',
      band: { min: serf.passing - SHARE_TOLERANCE },
    },
  ]
}
