import type { Claim, Experiment, Measurements, RunContext } from '../experiment.ts'
import { maxOf, minOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { type PartitionScenario, KEYS, NODES, resurrectedShare } from './partition-scenario.ts'

const MINUTE = 60_000
const RUNS = 5

/** Checks that deleted keys stay deleted when nodes that missed the deletion return from a partition. */
export const deathCertificates: Experiment = {
  id: 'death-certificates',
  title: 'Death certificates: deleted keys stay deleted when a node that still has them rejoins',
  source:
    'Demers, Greene, Hauser, Irish, Larson, Shenker, Sturgis, Swinehart, Terry, "Epidemic algorithms for replicated database maintenance", PODC 1987, section 2',
  seconds: 2,
  parameters: {
    nodes: `${NODES}, of which two are partitioned together and miss the deletion`,
    keys: KEYS,
    certificates: 'kept for 10 minutes',
    partition: '5 minutes; or 15 minutes, by which time the certificates have expired',
    runs: `${RUNS} of each`,
  },
  claims: [
    noResurrectionClaim('kept', 'Partition shorter than the certificate lifetime', 'source'),
    noResurrectionClaim(
      'one-site',
      'Partition shorter than the certificate lifetime, with certificates left on only one node',
      'source',
    ),
    {
      id: 'without',
      text: 'No certificates left on any node: minimum share of deleted keys that reappear',
      measure: 'without',
      provenance: 'source',
      band: { min: 0.001 },
    },
    noResurrectionClaim(
      'expired',
      'Partition longer than the certificate lifetime, after which the nodes quarantine the keys',
      'pilot',
    ),
  ],
  run: measure,
}

function noResurrectionClaim(id: string, condition: string, provenance: Claim['provenance']): Claim {
  const text = `${condition}: maximum share of deleted keys that reappear`
  return { id, text, measure: id, published: 0, provenance, band: { max: 0 } }
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 4)
  const shares = async (scenario: Omit<PartitionScenario, 'seed'>): Promise<number[]> =>
    await runner.run(RUNS, 1, (_, seed) => resurrectedShare({ ...scenario, seed }))
  return {
    kept: maxOf(await shares({ partitioned: 2, partitionMs: 5 * MINUTE })),
    'one-site': maxOf(await shares({ partitioned: 2, partitionMs: 5 * MINUTE, retaining: 1 })),
    without: minOf(await shares({ partitioned: 2, partitionMs: 5 * MINUTE, retaining: 0 })),
    expired: maxOf(await shares({ partitioned: 2, partitionMs: 15 * MINUTE })),
  }
}
