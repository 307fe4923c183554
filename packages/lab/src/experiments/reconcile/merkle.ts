import { AnyResponder, CodedSet, MerkleInitiator } from 'hearsay-extras/reconcile'
import type { Claim, Experiment, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { repairByLeaves } from './leaf-repair.ts'
import { ReplicaPair } from './replica-pair.ts'
import { runReconciliation } from './run-reconciliation.ts'

const PARTITIONS = 1_000_000
/** Cassandra's tree depth, which gives 32,768 leaves. */
const DEPTH = 15
const PARTITIONS_PER_LEAF = PARTITIONS / 2 ** DEPTH
/** The cases to measure. Each has a number of damaged partitions and a number of runs. */
const DAMAGE_CASES: readonly (readonly [damaged: number, runs: number])[] = [
  [100, 30],
  [1000, 10],
  [10_000, 2],
]
const KEY = Uint8Array.from({ length: 16 }, (_, i) => i)

/**
 * Measures how much unnecessary data is transferred when a Merkle tree has many keys per leaf. Compares the result with
 * hearsay's tree.
 */
export const merkle: Experiment = {
  id: 'reconcile-merkle',
  title: 'Merkle trees: over-streaming in leaf-level repair, compared with descending to individual keys',
  source: 'Apache Cassandra, MerkleTree.java and its repair; DataStax, "Manual repair: anti-entropy repair"',
  seconds: 14,
  parameters: {
    partitions: PARTITIONS,
    tree: `depth ${DEPTH}, ${2 ** DEPTH} leaves`,
    damaged: `1 (2000 runs), ${DAMAGE_CASES.map(([damaged]) => damaged).join(', ')}: partitions with a different value on one replica`,
  },
  claims: [
    {
      id: 'over-streaming',
      text: 'One damaged partition: intact partitions streamed with it, which equals partitions / leaves',
      measure: 'over-streamed, 1 damaged',
      published: 30.5,
      unit: 'partitions',
      provenance: 'formula',
      band: { min: 29.5, max: 31.5 },
    },
    ...DAMAGE_CASES.map(([damaged]) => streamedClaim(damaged)),
    {
      id: 'exact',
      text: 'hearsay’s tree reports only keys that differ: extra keys reported with 1000 damaged',
      measure: 'extra keys reported',
      published: 0,
      provenance: 'guarantee',
      band: { min: 0, max: 0 },
    },
    {
      id: 'exact-bytes',
      text: 'One damaged partition: bytes for hearsay’s tree to find it; Cassandra’s leaf hashes alone are 1 MiB',
      measure: 'bytes, 1 damaged',
      unit: 'bytes',
      provenance: 'pilot',
      band: { max: 2000 },
    },
  ],
  run: measure,
}

function streamedClaim(damaged: number): Claim {
  return {
    id: `streamed-${damaged}`,
    text: `${damaged} damaged partitions: partitions streamed, relative to the balls-into-bins prediction`,
    measure: nameOf(damaged),
    published: 1,
    provenance: 'formula',
    band: { min: 0.97, max: 1.03 },
  }
}

function nameOf(damaged: number): string {
  return `streamed, ${damaged} damaged`
}

async function measure(context: RunContext): Promise<Measurements> {
  const depth = Math.max(5, DEPTH + Math.round(Math.log2(context.scale)))
  const partitions = Math.round(PARTITIONS_PER_LEAF * 2 ** depth)
  const runner = new SeriesRunner(context, 4 + DAMAGE_CASES.length)
  const [replicas] = (await runner.run(1, 1, (_, seed) => new ReplicaPair(seed, partitions))) as [ReplicaPair]
  const streamedWith = (damaged: number): number =>
    replicas.whileDiffering(damaged, () => repairByLeaves(replicas.ours, replicas.theirs, depth).streamed)
  const measured = { 'over-streamed, 1 damaged': meanOf(await runner.run(2000, 20, () => streamedWith(1) - 1)) }
  for (const [damaged, runs] of DAMAGE_CASES) {
    const count = Math.max(1, Math.round((damaged * partitions) / PARTITIONS))
    const shares = await runner.run(runs, 1, () => streamedWith(count) / expectedStreamed(partitions, depth, count))
    Object.assign(measured, { [nameOf(damaged)]: meanOf(shares) })
  }
  return { ...measured, ...(await measureExactTree(runner, replicas)) }
}

/**
 * Returns the expected number of streamed partitions. One damaged partition causes all partitions in its Merkle leaf to
 * be streamed.
 */
function expectedStreamed(partitions: number, depth: number, damaged: number): number {
  return partitions * (1 - (1 - damaged / partitions) * Math.exp(-damaged / 2 ** depth))
}

async function measureExactTree(runner: SeriesRunner, replicas: ReplicaPair): Promise<Measurements> {
  const { ours, theirs } = replicas
  const responder = new AnyResponder(new CodedSet(theirs, KEY))
  const find = (damaged: number): ReturnType<typeof runReconciliation> =>
    replicas.whileDiffering(damaged, () => runReconciliation(new MerkleInitiator(ours, KEY), responder))
  const many = Math.min(1000, Math.floor(ours.size / 10))
  const reported = await runner.run(1, 1, () => find(many).difference)
  return {
    'extra keys reported': maxOf(reported.map(({ have, need }) => have.length + need.length - 2 * many)),
    'bytes, 1 damaged': meanOf(await runner.run(20, 3, () => find(1).bytes)),
  }
}
