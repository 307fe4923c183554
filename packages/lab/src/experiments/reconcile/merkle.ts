import { AnyAnswerer, CodedSet, MerkleAsker } from '../../../../hearsay/src/protocols/state/index.ts'
import type { Claim, Experiment, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { repairByLeaves } from './leaf-repair.ts'
import { reconciled } from './reconciled.ts'
import { Replicas } from './replicas.ts'

const PARTITIONS = 1_000_000
/** Cassandra's: 32,768 leaves. */
const DEPTH = 15
const SHARING = PARTITIONS / 2 ** DEPTH
/** How many are damaged, and how often that is tried. */
const DAMAGES: readonly (readonly [damaged: number, runs: number])[] = [
  [100, 30],
  [1000, 10],
  [10_000, 2],
]
const KEY = Uint8Array.from({ length: 16 }, (_, i) => i)

/** What a Merkle tree whose leaves hold many keys streams in vain, and the tree that ships. */
export const merkle: Experiment = {
  id: 'reconcile-merkle',
  title: 'Merkle trees: what a repair by whole leaves streams in vain, and one that goes down to the keys',
  source: 'Apache Cassandra, MerkleTree.java and its repair; DataStax, "Manual repair: anti-entropy repair"',
  parameters: {
    partitions: PARTITIONS,
    tree: `depth ${DEPTH}, ${2 ** DEPTH} leaves`,
    damaged: `1 (2000 times), ${DAMAGES.map(([damaged]) => damaged).join(', ')}: other values on one replica`,
  },
  claims: [
    {
      id: 'over-streaming',
      text: 'One damaged partition: sound ones that are streamed with it, partitions over leaves',
      measure: 'streamed in vain, 1 damaged',
      published: 30.5,
      unit: 'partitions',
      provenance: 'formula',
      band: { least: 29.5, most: 31.5 },
    },
    ...DAMAGES.map(([damaged]) => streamedClaim(damaged)),
    {
      id: 'exact',
      text: 'The tree that ships names only what differs: keys named in vain, 1000 damaged',
      measure: 'named in vain',
      published: 0,
      provenance: 'formula',
      band: { least: 0, most: 0 },
    },
    {
      id: 'exact-bytes',
      text: 'One damaged partition: bytes until the tree that ships has found it; Cassandra’s leaves alone are 1 MiB',
      measure: 'bytes, 1 damaged',
      unit: 'bytes',
      provenance: 'pilot',
      band: { most: 2000 },
    },
  ],
  run: measure,
}

function streamedClaim(damaged: number): Claim {
  return {
    id: `streamed-${damaged}`,
    text: `${damaged} damaged partitions: what is streamed, as a share of what balls in bins give`,
    measure: nameOf(damaged),
    published: 1,
    provenance: 'formula',
    band: { least: 0.97, most: 1.03 },
  }
}

function nameOf(damaged: number): string {
  return `streamed, ${damaged} damaged`
}

async function measure(context: RunContext): Promise<Measurements> {
  const depth = Math.max(5, DEPTH + Math.round(Math.log2(context.scale)))
  const partitions = Math.round(SHARING * 2 ** depth)
  const runner = new SeriesRunner(context, 4 + DAMAGES.length)
  const [replicas] = (await runner.run(1, 1, (_, seed) => new Replicas(seed, partitions))) as [Replicas]
  const streamedWith = (damaged: number): number =>
    replicas.whileDiffering(damaged, () => repairByLeaves(replicas.ours, replicas.theirs, depth).streamed)
  const measured = { 'streamed in vain, 1 damaged': meanOf(await runner.run(2000, 20, () => streamedWith(1) - 1)) }
  for (const [damaged, runs] of DAMAGES) {
    const count = Math.max(1, Math.round((damaged * partitions) / PARTITIONS))
    const shares = await runner.run(runs, 1, () => streamedWith(count) / expectedStreamed(partitions, depth, count))
    Object.assign(measured, { [nameOf(damaged)]: meanOf(shares) })
  }
  return { ...measured, ...(await measureOurs(runner, replicas)) }
}

/** A partition is not streamed if neither it nor any other of its leaf is damaged. */
function expectedStreamed(partitions: number, depth: number, damaged: number): number {
  return partitions * (1 - (1 - damaged / partitions) * Math.exp(-damaged / 2 ** depth))
}

async function measureOurs(runner: SeriesRunner, replicas: Replicas): Promise<Measurements> {
  const { ours, theirs } = replicas
  const answerer = new AnyAnswerer(new CodedSet(theirs, KEY))
  const find = (damaged: number): ReturnType<typeof reconciled> =>
    replicas.whileDiffering(damaged, () => reconciled(new MerkleAsker(ours, KEY), answerer))
  const many = Math.min(1000, Math.floor(ours.size / 10))
  const named = await runner.run(1, 1, () => find(many).difference)
  return {
    'named in vain': maxOf(named.map(({ have, need }) => have.length + need.length - 2 * many)),
    'bytes, 1 damaged': meanOf(await runner.run(20, 3, () => find(1).bytes)),
  }
}
