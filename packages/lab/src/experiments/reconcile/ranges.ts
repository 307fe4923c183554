import { RangeAnswerer, RangeAsker, type Reconciler } from '../../../../hearsay/src/protocols/state/index.ts'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { maxOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { reconciled } from './reconciled.ts'
import { Replicas } from './replicas.ts'

/** Sets have from 2^5 to so many items. */
const MAX_LOG = 17
const DIFFERENCES = [1, 8, 64, 512, 4096]
/** Parts of a range: Negentropy's. */
const PARTS_LOG = 4

/** Messages and bytes of reconciliation by ranges. */
export const ranges: Experiment = {
  id: 'reconcile-ranges',
  title: 'Reconciliation by ranges: few messages, bytes that grow with the difference',
  source: 'Meyer, "Range-Based Set Reconciliation", 2022; hoytech/negentropy, protocol version 1',
  parameters: {
    items: `2^5 to 2^${MAX_LOG}, 32 bytes each`,
    difference: `one key with another value; with 2^${MAX_LOG} items also ${DIFFERENCES.slice(1).join(', ')}`,
    parts: `${2 ** PARTS_LOG} of each range; below ${2 * 2 ** PARTS_LOG} items all ids are sent`,
  },
  claims: [
    {
      id: 'messages',
      text: 'Messages, in both directions, beyond ⌈log16 n⌉ + 1: the most for any size',
      measure: 'messages beyond the bound',
      published: 0,
      provenance: 'formula',
      band: { most: 0 },
    },
    {
      id: 'bytes-follow-difference',
      text: 'Bytes are proportional to d log(n/d): the greatest factor, in the least, over all differences',
      measure: 'factors, greatest to least',
      provenance: 'formula',
      band: { most: 2 },
    },
    {
      id: 'found',
      text: 'What differs is found: keys that are missing or too many',
      measure: 'keys found wrongly',
      published: 0,
      provenance: 'formula',
      band: { least: 0, most: 0 },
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
  const replicas = new Replicas(seed, 0)
  const beyond: number[] = []
  for (let log = 5; log <= maxLog; log++) {
    replicas.grow(2 ** log)
    beyond.push(2 * differ(replicas, 1).roundTrips - Math.ceil(log / PARTS_LOG) - 1)
  }
  const runs = DIFFERENCES.map((difference) => ({ difference, run: differ(replicas, difference) }))
  const factors = runs.map(({ difference, run }) => run.bytes / difference / (maxLog - Math.log2(difference)))
  const wrong = runs.map(({ difference, run: { difference: found } }) =>
    Math.max(Math.abs(found.have.length - difference), Math.abs(found.need.length - difference)),
  )
  return {
    'messages beyond the bound': maxOf(beyond),
    'factors, greatest to least': { value: Math.max(...factors) / Math.min(...factors) },
    'keys found wrongly': maxOf(wrong),
    ...Object.fromEntries(
      runs.map(({ difference, run }): [string, Measurement] => [nameOf(difference), { value: run.bytes }]),
    ),
  }
}

function differ(replicas: Replicas, keys: number): Reconciler {
  const { ours, theirs } = replicas
  return replicas.whileDiffering(keys, () => reconciled(new RangeAsker(ours), new RangeAnswerer(theirs)))
}
