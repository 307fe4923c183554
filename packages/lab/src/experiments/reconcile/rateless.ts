import { AnyAnswerer, CodedSet, RatelessAsker } from '../../../../hearsay/src/protocols/state/index.ts'
import type { Claim, Experiment, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { codedOverhead } from './coded-overhead.ts'
import { reconciled } from './reconciled.ts'
import { Replicas } from './replicas.ts'
import { trieBytes } from './trie-bytes.ts'

interface Overhead {
  readonly difference: number
  readonly runs: number
  readonly published: number
  /** What chance leaves open, here and in the pilot's 500 runs. */
  readonly off: number
}

/** Means of our pilot. */
const OVERHEADS: readonly Overhead[] = [
  { difference: 1, runs: 10, published: 1, off: 0 },
  { difference: 2, runs: 10_000, published: 1.57, off: 0.05 },
  { difference: 4, runs: 4000, published: 1.745, off: 0.06 },
  { difference: 8, runs: 4000, published: 1.77, off: 0.06 },
  { difference: 16, runs: 2000, published: 1.66, off: 0.04 },
  { difference: 32, runs: 1000, published: 1.57, off: 0.03 },
  { difference: 128, runs: 1000, published: 1.43, off: 0.02 },
  { difference: 256, runs: 1000, published: 1.405, off: 0.015 },
  { difference: 10_000, runs: 5, published: 1.357, off: 0.015 },
  { difference: 100_000, runs: 1, published: 1.353, off: 0.01 },
]
const WORST = 1.72
const KEYS = 100_000
/** One key in a hundred. */
const SHARE = 100
const KEY = Uint8Array.from({ length: 16 }, (_, i) => i)

/** How many coded symbols a difference takes, and how many bytes beside a trie. */
export const rateless: Experiment = {
  id: 'reconcile-rateless',
  title: 'Rateless IBLTs: coded symbols for each item that differs, bytes beside a Merkle trie',
  source: 'Yang, Gilad, Alizadeh, "Practical Rateless Set Reconciliation", SIGCOMM 2024, sections 5 to 7',
  parameters: {
    overhead: `coded symbols until all is known, for each item that differs, ${OVERHEADS.map(({ difference }) => difference).join(', ')} of them`,
    items: '32 bytes',
    trie: `${KEYS} keys on both sides, one in ${SHARE} with another value; hashes of 32 bytes, sixteen children`,
  },
  claims: [
    ...OVERHEADS.map(overheadClaim),
    {
      id: 'worst-overhead',
      text: 'In the mean no difference needs more than 1.72 coded symbols for each item: the greatest mean',
      measure: 'greatest mean overhead',
      published: WORST,
      provenance: 'source',
      band: { least: WORST - 0.08, most: WORST + 0.08 },
    },
    {
      id: 'bytes-to-trie',
      text: 'Bytes that healing a Merkle trie takes, in those of coded symbols (Ethereum’s state: 4.4)',
      measure: 'bytes, trie to coded symbols',
      published: 4.4,
      provenance: 'source',
      band: { least: 4 },
    },
  ],
  figures: [
    {
      title: 'Coded symbols for each item that differs',
      xLabel: 'items that differ',
      yLabel: 'coded symbols for each',
      series: [
        { label: 'here', points: OVERHEADS.map(({ difference }) => ({ x: difference, measure: nameOf(difference) })) },
        { label: 'pilot', points: OVERHEADS.map(({ difference, published }) => ({ x: difference, value: published })) },
      ],
    },
  ],
  run: measure,
}

function overheadClaim({ difference, published, off }: Overhead): Claim {
  return {
    id: `overhead-${difference}`,
    text: `Coded symbols for each of ${difference} items that differ`,
    measure: nameOf(difference),
    published,
    provenance: difference === 1 ? 'formula' : 'pilot',
    band: { least: published - off, most: published + off },
  }
}

function nameOf(difference: number): string {
  return `overhead, ${difference} differ`
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, OVERHEADS.length + 1)
  const overheads: Record<string, ReturnType<typeof meanOf>> = {}
  for (const { difference, runs } of OVERHEADS) {
    const size = Math.max(Math.min(difference, 1000), Math.round(difference * context.scale))
    overheads[nameOf(difference)] = meanOf(await runner.run(runs, 1, (_, seed) => codedOverhead(size, seed)))
  }
  const keys = Math.max(10 * SHARE, Math.round(KEYS * context.scale))
  return {
    ...overheads,
    'greatest mean overhead': maxOf(Object.values(overheads).map(({ value }) => value)),
    'bytes, trie to coded symbols': meanOf(await runner.run(1, 1, (_, seed) => bytesToTrie(seed, keys))),
  }
}

function bytesToTrie(seed: number, keys: number): number {
  const replicas = new Replicas(seed, keys)
  const { ours, theirs } = replicas
  return replicas.whileDiffering(keys / SHARE, () => {
    const asker = new RatelessAsker(new CodedSet(ours, KEY))
    return trieBytes(ours, theirs) / reconciled(asker, new AnyAnswerer(new CodedSet(theirs, KEY))).bytes
  })
}
