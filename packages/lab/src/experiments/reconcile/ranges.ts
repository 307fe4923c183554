import { RangeInitiator, RangeResponder, type Reconciler } from 'hearsay-extras/reconcile'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { maxOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { ReplicaPair } from './replica-pair.ts'
import { runReconciliation } from './run-reconciliation.ts'

/** The base-2 logarithm of the largest set size. The smallest set has 2^5 items. */
const MAX_LOG = 17
const DIFFERENCES = [1, 8, 64, 512, 4096]
/** A range is split into 2^`PARTS_LOG` subranges, as in Negentropy. */
const PARTS_LOG = 4

/** Measures the messages and bytes of range-based set reconciliation. */
export const ranges: Experiment = {
  id: 'reconcile-ranges',
  title: 'Range-based reconciliation: few messages, and bytes that grow with the difference',
  source: 'Meyer, "Range-Based Set Reconciliation", 2022; hoytech/negentropy, protocol version 1',
  seconds: 2,
  parameters: {
    items: `2^5 to 2^${MAX_LOG}, 32 bytes each`,
    difference: `one key with a different value; with 2^${MAX_LOG} items also ${DIFFERENCES.slice(1).join(', ')} keys`,
    parts: `${2 ** PARTS_LOG} per range; below ${2 * 2 ** PARTS_LOG} items, all ids are sent`,
  },
  claims: [
    {
      id: 'messages',
      text: 'Messages in both directions in excess of ⌈log16 n⌉ + 1 (maximum over all sizes)',
      measure: 'messages beyond the bound',
      published: 0,
      provenance: 'formula',
      band: { max: 0 },
    },
    {
      id: 'bytes-scale-with-difference',
      text: 'Bytes are proportional to d log(n/d): ratio of the largest to the smallest constant factor over all differences',
      measure: 'largest factor / smallest factor',
      provenance: 'pilot',
      band: { max: 2 },
    },
    {
      id: 'found',
      text: 'The exact difference is found (missing or extra keys)',
      measure: 'incorrect keys',
      published: 0,
      provenance: 'guarantee',
      band: { min: 0, max: 0 },
    },
  ],
  figures: [
    {
      title: `Bytes to reconcile 2^${MAX_LOG} items by ranges`,
      xLabel: 'keys that differ',
      yLabel: 'bytes',
      isLogarithmic: true,
      series: [{ label: 'ranges', points: DIFFERENCES.map((x) => ({ x, measure: nameOf(x) })) }],
    },
  ],
  run: measure,
}

function nameOf(difference: number): string {
  return `bytes, ${difference} differ`
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 1)
  const maxLog = Math.max(13, MAX_LOG + Math.round(Math.log2(context.scale)))
  const [measured] = await runner.run(1, 1, (_, seed) => measureSets(seed, maxLog))
  return measured as Measurements
}

function measureSets(seed: number, maxLog: number): Measurements {
  const replicas = new ReplicaPair(seed, 0)
  const excess: number[] = []
  for (let log = 5; log <= maxLog; log++) {
    replicas.grow(2 ** log)
    excess.push(2 * reconcileDifference(replicas, 1).roundTrips - Math.ceil(log / PARTS_LOG) - 1)
  }
  const runs = DIFFERENCES.map((difference) => ({ difference, run: reconcileDifference(replicas, difference) }))
  const factors = runs.map(({ difference, run }) => run.bytes / difference / (maxLog - Math.log2(difference)))
  const errors = runs.map(({ difference, run: { difference: found } }) =>
    Math.max(Math.abs(found.have.length - difference), Math.abs(found.need.length - difference)),
  )
  return {
    'messages beyond the bound': maxOf(excess),
    'largest factor / smallest factor': { value: Math.max(...factors) / Math.min(...factors) },
    'incorrect keys': maxOf(errors),
    ...Object.fromEntries(
      runs.map(({ difference, run }): [string, Measurement] => [nameOf(difference), { value: run.bytes }]),
    ),
  }
}

function reconcileDifference(replicas: ReplicaPair, keys: number): Reconciler {
  const { ours, theirs } = replicas
  return replicas.whileDiffering(keys, () => runReconciliation(new RangeInitiator(ours), new RangeResponder(theirs)))
}
