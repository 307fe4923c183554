import { BARE_VERSIONS, type Versions } from 'hearsay/unstable'
import type { Claim, Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { maxOf, meanOf, proportionOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { BitFlipCluster, type BitFlipOptions } from './bit-flip-cluster.ts'

const NODES = 32
const RUNS = 200
/** The protocol versions of an old memberlist release that did not checksum its gossip. */
const NO_CHECKSUM_VERSIONS: Versions = [1, 4, 2, 0, 0, 0]

const OWN_CLAIMS: readonly Claim[] = [
  {
    id: 'corrupts-any',
    text: 'Without checksums, any bit: share of flips after which some member has corrupt state',
    measure: 'any bit, some members corrupted',
    provenance: 'pilot',
    band: { min: 0.2, max: 0.6 },
    informative: 'depends on how much of a message is state rather than field names and padding',
  },
  {
    id: 'corrupts-all',
    text: 'Without checksums, any bit: share of flips after which every member has corrupt state',
    measure: 'any bit, all members corrupted',
    provenance: 'pilot',
    band: { min: 0.02, max: 0.3 },
    informative: 'a live member refutes most false state about itself before it reaches every member',
  },
  {
    id: 'corruption-persists',
    text: 'Without checksums, any bit: share of flips after which the corruption persists for three minutes',
    measure: 'any bit, corrupted permanently',
    published: 0,
    provenance: 'pilot',
    band: { max: 0 },
  },
  {
    id: 'piggybacked-on-probes',
    text: 'With checksums, in an update piggybacked on a probe: share of flips in a name that corrupt every member',
    measure: 'piggybacked on a probe, all members corrupted',
    published: 0,
    provenance: 'pilot',
    band: { max: 0 },
  },
]

/** Measures the effect of one flipped bit in gossiped membership state. */
export const corruptedState: Experiment = {
  id: 'corrupted-state',
  title: 'One flipped bit in gossiped state spreads to every member unless there are checksums',
  source: 'Amazon S3 Availability Event: July 20, 2008 (the operator’s own report)',
  seconds: 12,
  parameters: {
    members: `${NODES}, running the production SWIM layer; one member updates its metadata`,
    flip: 'one bit of the first datagram that carries the update',
    checksums: 'memberlist’s, from protocol version 5; to disable them, all members advertise version 4',
    runs: `${RUNS} of each`,
  },
  claims: [
    {
      id: 'with-checksums',
      text: 'With checksums, any bit: maximum share of members with corrupt state',
      measure: 'with checksums',
      published: 0,
      provenance: 'pilot',
      band: { max: 0 },
    },
    {
      id: 'without-checksums',
      text: 'Without checksums, a bit in the member’s name: share of members that add a nonexistent member',
      measure: 'without checksums',
      published: 1,
      provenance: 'source',
      band: { min: 0.995, max: 1 },
    },
    ...OWN_CLAIMS,
  ],
  run: measure,
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 4)
  const clusters = async <T>(options: Flip, run: (cluster: BitFlipCluster) => T): Promise<T[]> =>
    await runner.run(RUNS, 4, (_, seed) => run(new BitFlipCluster({ ...options, seed, nodes: NODES })))
  const publish = (cluster: BitFlipCluster): number => cluster.publishUpdate()
  const checked = await clusters({ versions: BARE_VERSIONS, carrier: 'gossip', bit: 'any' }, publish)
  const named = await clusters({ versions: NO_CHECKSUM_VERSIONS, carrier: 'gossip', bit: 'name' }, publish)
  const probed = await clusters({ versions: BARE_VERSIONS, carrier: 'probe', bit: 'name' }, publish)
  const any = await clusters({ versions: NO_CHECKSUM_VERSIONS, carrier: 'gossip', bit: 'any' }, (cluster) => {
    const corrupted = cluster.publishUpdate()
    return { corrupted, isPermanent: corrupted === 1 && !cluster.recovers() }
  })
  return {
    'with checksums': maxOf(checked),
    'without checksums': meanOf(named),
    'piggybacked on a probe, all members corrupted': shareWhere(probed, (corrupted) => corrupted === 1),
    'any bit, some members corrupted': shareWhere(any, ({ corrupted }) => corrupted > 0),
    'any bit, all members corrupted': shareWhere(any, ({ corrupted }) => corrupted === 1),
    'any bit, corrupted permanently': shareWhere(any, ({ isPermanent }) => isPermanent),
  }
}

type Flip = Omit<BitFlipOptions, 'seed' | 'nodes'>

function shareWhere<T>(runs: readonly T[], predicate: (run: T) => boolean): Measurement {
  return proportionOf(runs.filter(predicate).length, runs.length)
}
