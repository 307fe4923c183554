import type { Versions } from '../../../../hearsay/src/protocols/membership/swim/messages.ts'
import { BARE_VERSIONS } from '../../../../hearsay/src/protocols/membership/swim/versions.ts'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf, shareOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { ToldCluster, type ToldOptions } from './told-cluster.ts'

const NODES = 32
const RUNS = 200
/** memberlist's versions before gossip had checksums. */
const UNCHECKED: Versions = [1, 4, 2, 0, 0, 0]

const OURS: readonly Claim[] = [
  {
    id: 'believed-by-any',
    text: 'Without checksums, any bit: share of flips after which somebody believes something false',
    measure: 'any bit, believed by any',
    provenance: 'pilot',
    band: { least: 0.2, most: 0.6 },
    informative: 'it depends on how much of a message is state, and how much is names of fields and padding',
  },
  {
    id: 'believed-by-all',
    text: 'The same: share after which all do',
    measure: 'any bit, believed by all',
    provenance: 'pilot',
    band: { least: 0.02, most: 0.3 },
    informative: 'most of what is false of a member that lives is contradicted by it, before all have heard it',
  },
  {
    id: 'believed-for-ever',
    text: 'The same: share after which it is believed still three minutes later',
    measure: 'any bit, believed for ever',
    published: 0,
    provenance: 'pilot',
    band: { most: 0 },
  },
  {
    id: 'beside-probes',
    text: 'With checksums, in news that travels beside a probe: share of flips of a name that all come to believe',
    measure: 'beside a probe, believed by all',
    published: 0,
    provenance: 'source',
    band: { most: 0 },
  },
]

/** One flipped bit in what members tell of each other. */
export const corruptedState: Experiment = {
  id: 'corrupted-state',
  title: 'One flipped bit in gossiped state: without checksums it spreads to everybody',
  source: 'Amazon S3 Availability Event: July 20, 2008 (the operator’s own report)',
  parameters: {
    members: `${NODES}, SWIM as it ships; one tells something new of itself`,
    flip: 'one bit of the first datagram that carries it',
    checksums: 'memberlist’s, of version 5; without: all members say that they understand version 4',
    runs: `${RUNS} of each`,
  },
  claims: [
    {
      id: 'with-checksums',
      text: 'With checksums, whatever bit is flipped: the greatest share of members that believe something false',
      measure: 'with checksums',
      published: 0,
      provenance: 'source',
      band: { most: 0 },
    },
    {
      id: 'without-checksums',
      text: 'Without, in the member’s name: share of members that come to believe in one who does not exist',
      measure: 'without checksums',
      published: 1,
      provenance: 'source',
      band: { least: 0.995 },
    },
    ...OURS,
  ],
  run: measure,
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 4)
  const clusters = async <T>(options: Flip, one: (cluster: ToldCluster) => T): Promise<T[]> =>
    await runner.run(RUNS, 4, (_, seed) => one(new ToldCluster({ ...options, seed, nodes: NODES })))
  const tell = (cluster: ToldCluster): number => cluster.tell()
  const checked = await clusters({ versions: BARE_VERSIONS, carrier: 'gossip', bit: 'any' }, tell)
  const named = await clusters({ versions: UNCHECKED, carrier: 'gossip', bit: 'name' }, tell)
  const probed = await clusters({ versions: BARE_VERSIONS, carrier: 'probe', bit: 'name' }, tell)
  const any = await clusters({ versions: UNCHECKED, carrier: 'gossip', bit: 'any' }, (cluster) => {
    const deceived = cluster.tell()
    return { deceived, isForEver: deceived === 1 && !cluster.recovers() }
  })
  return {
    'with checksums': maxOf(checked),
    'without checksums': meanOf(named),
    'beside a probe, believed by all': shareWhere(probed, (deceived) => deceived === 1),
    'any bit, believed by any': shareWhere(any, ({ deceived }) => deceived > 0),
    'any bit, believed by all': shareWhere(any, ({ deceived }) => deceived === 1),
    'any bit, believed for ever': shareWhere(any, ({ isForEver }) => isForEver),
  }
}

type Flip = Omit<ToldOptions, 'seed' | 'nodes'>

function shareWhere<T>(runs: readonly T[], is: (run: T) => boolean): Measurement {
  return shareOf(runs.filter(is).length, runs.length)
}
