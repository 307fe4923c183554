import { AnyResponder, CodedSet, RatelessInitiator } from 'hearsay-extras/reconcile'
import type { Claim, Experiment, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { codedOverhead } from './coded-overhead.ts'
import { ReplicaPair } from './replica-pair.ts'
import { runReconciliation } from './run-reconciliation.ts'
import { trieBytes } from './trie-bytes.ts'

interface Overhead {
  readonly difference: number
  readonly runs: number
  readonly published: number
  /**
   * The allowed deviation from `published`. It covers the sampling error in both the measured value and the published
   * value.
   */
  readonly tolerance: number
}

/** Mean overheads from our pilot runs. */
const OVERHEADS: readonly Overhead[] = [
  { difference: 1, runs: 10, published: 1, tolerance: 0 },
  { difference: 2, runs: 10_000, published: 1.57, tolerance: 0.05 },
  { difference: 4, runs: 4000, published: 1.745, tolerance: 0.06 },
  { difference: 8, runs: 4000, published: 1.77, tolerance: 0.06 },
  { difference: 16, runs: 2000, published: 1.66, tolerance: 0.04 },
  { difference: 32, runs: 1000, published: 1.57, tolerance: 0.03 },
  { difference: 128, runs: 1000, published: 1.43, tolerance: 0.02 },
  { difference: 256, runs: 1000, published: 1.405, tolerance: 0.015 },
  { difference: 10_000, runs: 5, published: 1.357, tolerance: 0.015 },
  { difference: 100_000, runs: 1, published: 1.353, tolerance: 0.01 },
]
const WORST = 1.72
const KEYS = 100_000
/** The number of keys per differing key. */
const DIFFERENCE_RATIO = 100
const KEY = Uint8Array.from({ length: 16 }, (_, i) => i)

/**
 * Measures how many coded symbols are needed per differing item. Also compares the traffic with a Merkle trie repair.
 */
export const rateless: Experiment = {
  id: 'reconcile-rateless',
  title: 'Rateless IBLTs: coded symbols per differing item, and bytes compared with a Merkle trie',
  source: 'Yang, Gilad, Alizadeh, "Practical Rateless Set Reconciliation", SIGCOMM 2024, sections 5 to 7',
  seconds: 11,
  parameters: {
    overhead: `coded symbols needed per differing item, for differences of ${OVERHEADS.map(({ difference }) => difference).join(', ')}`,
    items: '32 bytes',
    trie: `${KEYS} keys per side, one in ${DIFFERENCE_RATIO} with a different value; 32-byte hashes, sixteen children per node`,
  },
  claims: [
    ...OVERHEADS.map(overheadClaim),
    {
      id: 'worst-overhead',
      text: 'The mean overhead is at most 1.72 coded symbols per item for any difference (maximum mean)',
      measure: 'maximum mean overhead',
      published: WORST,
      provenance: 'source',
      band: { min: WORST - 0.08, max: WORST + 0.08 },
    },
    {
      id: 'bytes-to-trie',
      text: 'Bytes to heal a Merkle trie, relative to coded symbols (4.4 for Ethereum’s state)',
      measure: 'bytes, trie to coded symbols',
      published: 4.4,
      provenance: 'pilot',
      band: { min: 4 },
    },
  ],
  figures: [
    {
      title: 'Coded symbols per differing item',
      xLabel: 'items that differ',
      yLabel: 'coded symbols per item',
      series: [
        { label: 'here', points: OVERHEADS.map(({ difference }) => ({ x: difference, measure: nameOf(difference) })) },
        { label: 'pilot', points: OVERHEADS.map(({ difference, published }) => ({ x: difference, value: published })) },
      ],
    },
  ],
  run: measure,
}

function overheadClaim({ difference, published, tolerance }: Overhead): Claim {
  return {
    id: `overhead-${difference}`,
    text: `Coded symbols per item for a difference of ${difference}`,
    measure: nameOf(difference),
    published,
    provenance: difference === 1 ? 'formula' : 'pilot',
    band: { min: published - tolerance, max: published + tolerance },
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
  const keys = Math.max(10 * DIFFERENCE_RATIO, Math.round(KEYS * context.scale))
  return {
    ...overheads,
    'maximum mean overhead': maxOf(Object.values(overheads).map(({ value }) => value)),
    'bytes, trie to coded symbols': meanOf(await runner.run(1, 1, (_, seed) => bytesToTrie(seed, keys))),
  }
}

function bytesToTrie(seed: number, keys: number): number {
  const replicas = new ReplicaPair(seed, keys)
  const { ours, theirs } = replicas
  return replicas.whileDiffering(keys / DIFFERENCE_RATIO, () => {
    const asker = new RatelessInitiator(new CodedSet(ours, KEY))
    return trieBytes(ours, theirs) / runReconciliation(asker, new AnyResponder(new CodedSet(theirs, KEY))).bytes
  })
}
