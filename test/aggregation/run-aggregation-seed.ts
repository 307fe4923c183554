import { AggregatingCluster } from '../../packages/lab/src/experiments/aggregation/aggregating-cluster.ts'
import { applySchedule } from '../../packages/hearsay/src/sim/index.ts'
import type { Aggregates, AggregatedEvent } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { RunOutcome } from '../support/seed.ts'
import { endFaults } from '../swarm/heal.ts'
import { planOf, SETTLE_MS } from '../swarm/plan.ts'

/** How one seed ended. */
export interface AggregationOutcome extends RunOutcome {
  /** Results that were told, each as often as it was. */
  readonly results: number
  /** Nodes that are dead in the end, and talked to still. */
  readonly dead: number
  /** Once the faults are over: the greatest relative error of a count or a mean. */
  readonly maxError: number
}

const EPOCH_MS = 30_000
/** Epochs in peace: one that the faults have still touched, one to begin anew, one that tells the truth. */
const EPOCHS = 3
/** The dead are asked too, so that a few nodes among many dead ones have fewer exchanges that work. */
const MAX_ERROR = 0.05

/** One random cluster that aggregates, random faults, then peace: all must know what all have. */
export function runAggregationSeed(seed: number): AggregationOutcome {
  const { nodes, durationMs, loss, schedule } = planOf(seed)
  const cluster = new AggregatingCluster({ seed, nodes, network: { loss, duplication: 0.02 } })
  const { sim } = cluster
  let results = 0
  let nonsense: string | undefined
  sim.onEvent(({ index }, event) => {
    results++
    const { aggregates } = event as AggregatedEvent
    if (!isPossible(aggregates, nodes)) nonsense ??= `node ${index} told ${JSON.stringify(aggregates.nodes)}`
  })
  applySchedule(sim, schedule, { restart: cluster.make })
  sim.run(SETTLE_MS + durationMs)
  endFaults(sim)
  sim.run(EPOCHS * EPOCH_MS)
  const live = sim.nodes.filter(({ state }) => state === 'up').map(({ index }) => index)
  const maxError = Math.max(...live.map((node) => errorOf(cluster.layers[node]?.latest, live)))
  const wrong = maxError <= MAX_ERROR ? undefined : `somebody is off by ${maxError} in peace`
  return {
    ...{ nodes, faults: schedule.length, results, dead: nodes - live.length, maxError },
    ...{ traceHash: sim.traceHash, failure: nonsense ?? wrong },
  }
}

/** Whatever happens, a result is made of numbers, and of loads that somebody has. */
function isPossible({ nodes, quantities }: Aggregates, count: number): boolean {
  const load = quantities.get('load')
  if (load === undefined) return false
  const { least, greatest, mean } = load
  const isWithin = least >= 0 && greatest < count && mean.value >= least - DUST && mean.value <= greatest + DUST
  return isWithin && nodes.value > 0 && Number.isFinite(nodes.value) && nodes.error >= 0
}

/** The greatest relative error of a node's result; infinite if it has none or the extremes are not exact. */
function errorOf(latest: Aggregates | undefined, live: readonly number[]): number {
  const load = latest?.quantities.get('load')
  if (latest === undefined || load === undefined) return Number.POSITIVE_INFINITY
  if (load.least !== live[0] || load.greatest !== live.at(-1)) return Number.POSITIVE_INFINITY
  const mean = live.reduce((sum, one) => sum + one, 0) / live.length
  return Math.max(Math.abs(latest.nodes.value / live.length - 1), Math.abs(load.mean.value - mean) / Math.max(1, mean))
}

const DUST = 1e-9
