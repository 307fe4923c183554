import type { Claim, Experiment, Measurements, RunContext } from '../experiment.ts'
import { maxOf, minOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { type Absence, KEYS, NODES, returning } from './absence.ts'

const MINUTE = 60_000
const RUNS = 5

/** Deleted keys, and nodes that were away and still have them. */
export const deathCertificates: Experiment = {
  id: 'death-certificates',
  title: 'Death certificates: what is deleted stays so when somebody comes back who still has it',
  source:
    'Demers, Greene, Hauser, Irish, Larson, Shenker, Sturgis, Swinehart, Terry, "Epidemic algorithms for replicated database maintenance", PODC 1987, section 2',
  parameters: {
    nodes: `${NODES}, of which two are away together and hear nothing of the deletion`,
    keys: KEYS,
    certificates: 'count for 1 minute, are dormant for 10 more',
    away: '5 minutes; 15 minutes, when there are no certificates any more',
    runs: `${RUNS} of each`,
  },
  claims: [
    noneReturns('dormant', 'Away for less than certificates are kept', 'source'),
    noneReturns('one-site', 'The same, when all but one node have lost their dormant certificates', 'source'),
    {
      id: 'without',
      text: 'Away for longer, so that nobody has certificates: the least share of deleted keys that come back',
      measure: 'without',
      provenance: 'source',
      band: { least: 0.001 },
    },
    noneReturns('alone', 'Away for longer, but alone: such a node begins anew', 'pilot'),
  ],
  run: measure,
}

function noneReturns(id: string, when: string, provenance: Claim['provenance']): Claim {
  const text = `${when}: the greatest share of deleted keys that come back`
  return { id, text, measure: id, published: 0, provenance, band: { most: 0 } }
}

async function measure(context: RunContext): Promise<Measurements> {
  const runner = new SeriesRunner(context, 4)
  const shares = async (absence: Omit<Absence, 'seed'>): Promise<number[]> =>
    await runner.run(RUNS, 1, (_, seed) => returning({ ...absence, seed }))
  return {
    dormant: maxOf(await shares({ away: 2, awayMs: 5 * MINUTE })),
    'one-site': maxOf(await shares({ away: 2, awayMs: 5 * MINUTE, retaining: 1 })),
    without: minOf(await shares({ away: 2, awayMs: 15 * MINUTE })),
    alone: maxOf(await shares({ away: 1, awayMs: 15 * MINUTE })),
  }
}
