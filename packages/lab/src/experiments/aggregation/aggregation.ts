import { deriveSeed, randomFloat, Rng } from 'hearsay-common'
import { Aggregation, AGGREGATION_PROTOCOL, type AggregationOptions, type NetworkOptions } from 'hearsay/unstable'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { uniformPeerSampler } from '../cluster/uniform-peer-sampler.ts'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { aggregationClaims } from './claims.ts'
import { averagingCycle, type Pairing, PushSumRounds, varianceOf } from './rounds.ts'

const ERRORS = ['1e-2', '1e-4', '1e-8']
const PUSH_SUM_NODES = 1000
const AVERAGING_NODES = 100_000
const AVERAGING_CYCLES = 10
const COUNT_CYCLES = 30
const LAYER_NODES = 300
const LAYER_LOSS = 0.1

/** Measures the production aggregation layer. Also measures push-sum and pairwise averaging in synchronous rounds. */
export const aggregation: Experiment = {
  id: 'aggregation',
  title: 'Decentralized averages and counts: push-sum, push-pull averaging, COUNT',
  source:
    'Kempe, Dobra, Gehrke, "Gossip-Based Computation of Aggregate Information", FOCS 2003; Jelasity, Montresor, Babaoglu, "Gossip-based Aggregation in Large Dynamic Networks", ACM TOCS 23(3), 2005',
  seconds: 14,
  parameters: {
    'push-sum': `${PUSH_SUM_NODES} nodes whose values are squares of uniform numbers, synchronous rounds, 500 runs`,
    averaging: `${AVERAGING_NODES} nodes with uniformly distributed values, ${AVERAGING_CYCLES} cycles, 10 runs`,
    count: `the same nodes, ${COUNT_CYCLES} cycles, 3 runs`,
    layer: `${LAYER_NODES} nodes, latency 1 to 50 ms, ${LAYER_LOSS * 100} % message loss, second epoch, 2 runs`,
  },
  claims: aggregationClaims,
  run: measure,
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 7)
  return {
    ...(await measurePushSum(runner)),
    ...(await measureAveraging(runner, Math.max(1000, Math.round(AVERAGING_NODES * context.scale)))),
    ...(await measureLayer(runner, 'push-pull')),
    ...(await measureLayer(runner, 'push-sum')),
  }
}

async function measurePushSum(runner: SeriesRunner): Promise<Measurements> {
  const runs = await runner.run(500, 5, (_, seed) => pushSum(seed))
  const rounds = ERRORS.map((error, i) => [
    `push-sum, rounds to ${error}`,
    meanOf(runs.map((run) => run.rounds[i] as number)),
  ])
  const perDigit = meanOf(runs.map(({ rounds: [, middle, last] }) => ((last as number) - (middle as number)) / 4))
  return {
    ...(Object.fromEntries(rounds) as Measurements),
    'push-sum, rounds per digit': perDigit,
    'push-sum, change of the sums': maxOf(runs.map(({ change }) => change)),
  }
}

/**
 * Runs push-sum, and returns the number of rounds needed to reach each bound in `ERRORS`. Push-sum should conserve two
 * totals: the sum and the weight. `change` is the relative drift of these totals.
 */
function pushSum(seed: number): { readonly rounds: readonly number[]; readonly change: number } {
  const random = createRandom(seed)
  const values = Float64Array.from({ length: PUSH_SUM_NODES }, () => square(randomFloat(random)))
  const nodes = new PushSumRounds(values, random)
  let round = 0
  const rounds = ERRORS.map((error) => {
    for (; nodes.error > Number(error); round++) nodes.step()
    return round
  })
  return { rounds, change: Math.max(...nodes.conserved.map((share) => Math.abs(share - 1))) }
}

async function measureAveraging(runner: SeriesRunner, nodes: number): Promise<Measurements> {
  const factors = async (pairing: Pairing): Promise<number[][]> =>
    await runner.run(10, 2, (_, seed) => varianceFactors(nodes, pairing, createRandom(seed)))
  const matching = await factors('matching')
  const random = await factors('random')
  const sequential = await factors('sequential')
  return {
    'variance left, matching': meanOf(matching.map(geometricMean)),
    'variance left, random': meanOf(random.map(geometricMean)),
    'variance left, sequential': meanOf(sequential.map(geometricMean)),
    'variance left, sequential, first cycle': meanOf(sequential.map(([first]) => first as number)),
    'count, maximum error': maxOf(await runner.run(3, 1, (_, seed) => countError(nodes, createRandom(seed)))),
  }
}

/** Returns the factor by which each cycle reduces the variance. */
function varianceFactors(nodes: number, pairing: Pairing, random: () => number): number[] {
  const values = Float64Array.from({ length: nodes }, () => randomFloat(random))
  let before = varianceOf(values)
  return Array.from({ length: AVERAGING_CYCLES }, () => {
    averagingCycle(values, pairing, random)
    const after = varianceOf(values)
    const factor = after / before
    before = after
    return factor
  })
}

function geometricMean(factors: readonly number[]): number {
  return factors.reduce((product, factor) => product * factor, 1) ** (1 / factors.length)
}

function countError(nodes: number, random: () => number): number {
  const values = new Float64Array(nodes)
  values[0] = 1
  for (let cycle = 0; cycle < COUNT_CYCLES; cycle++) averagingCycle(values, 'sequential', random)
  return values.reduce((worst, value) => Math.max(worst, Math.abs(1 / value / nodes - 1)), 0)
}

async function measureLayer(runner: SeriesRunner, method: AggregationOptions['method']): Promise<Measurements> {
  const errors = await runner.run(2, 1, (_, seed) => layerError(seed, method))
  const error: Measurement = maxOf(errors)
  return { [`layer, ${method}, maximum error`]: error }
}

/** Returns the largest relative error in any node's estimate of the cluster size, after two epochs. */
function layerError(seed: number, method: AggregationOptions['method']): number {
  const cluster = new AggregatingCluster({
    seed,
    nodes: LAYER_NODES,
    network: { loss: LAYER_LOSS },
    settings: { method },
  })
  cluster.sim.run(62_000)
  return Math.max(...cluster.layers.map(({ latest }) => Math.abs((latest?.nodes.value ?? 0) / LAYER_NODES - 1)))
}

function square(x: number): number {
  return x * x
}

function createRandom(seed: number): () => number {
  const rng = new Rng(deriveSeed(seed, 0))
  return () => rng.next()
}

/** Options for {@link AggregatingCluster}. */
export interface AggregatingOptions {
  readonly seed: number
  readonly nodes: number
  readonly network?: NetworkOptions
  readonly settings?: Partial<AggregationOptions>
}

/**
 * A simulated cluster running the production aggregation layer. Each node's load is its index. There is no failure
 * detector.
 */
export class AggregatingCluster extends LayerCluster<Aggregation> {
  constructor({ seed, nodes, network = {}, settings = {} }: AggregatingOptions) {
    super(
      { seed, nodes, network: { latency: { kind: 'uniform', minMs: 1, maxMs: 50 }, ...network } },
      (stack, env, sim) => {
        const layer = stack.mount(
          AGGREGATION_PROTOCOL,
          (own) => new Aggregation(own, uniformPeerSampler(sim, env), settings),
        )
        layer.set('load', env.self)
        return layer
      },
    )
    this.start()
  }
}
