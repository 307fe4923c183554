import type { Experiment, Measurement, RunContext } from '../experiment.ts'
import { allCells, runGrid } from '../lifeguard/grid.ts'

const MEMBERS = 128
const DURATIONS_MS = [32_768, 16_384] as const
const INTERVALS_MS = [64, 1024, 4096] as const
const RUN_MS = 120_000

/** Checks that healthy members are not declared dead when one member is repeatedly overloaded. */
export const flapping: Experiment = {
  id: 'flapping',
  title: 'One overloaded member causes healthy members to be declared dead',
  source: 'HashiCorp Consul, issues 5567 and 5928; Lifeguard (DSN-W 2018), section V, with one anomaly',
  seconds: 12,
  parameters: {
    members: MEMBERS,
    'overloaded members': 1,
    'blocked for, ms': DURATIONS_MS.join(', '),
    'between blocks, ms': INTERVALS_MS.join(', '),
    'virtual seconds per run': RUN_MS / 1000,
  },
  claims: [
    {
      id: 'swim-flaps',
      text: 'With plain SWIM, healthy members declare other healthy members dead',
      measure: 'false deaths at healthy members, SWIM',
      unit: 'deaths',
      provenance: 'source',
      band: { min: 1 },
    },
    {
      id: 'lifeguard-no-flapping',
      text: 'With Lifeguard and alpha 5, healthy members declare no healthy member dead',
      measure: 'false deaths at healthy members, Lifeguard',
      unit: 'deaths',
      provenance: 'pilot',
      band: { max: 0 },
    },
    {
      id: 'hearsay-no-flapping',
      text: 'Beyond the paper: the same is true with hearsay’s extensions enabled',
      measure: 'false deaths at healthy members, hearsay',
      unit: 'deaths',
      provenance: 'pilot',
      band: { max: 0 },
    },
  ],
  run: measure,
}

async function measure(context: RunContext): Promise<Record<string, Measurement>> {
  const { seed, scale, signal } = context
  const all = allCells([1], DURATIONS_MS, INTERVALS_MS)
  const cells = all.slice(0, Math.max(1, Math.round(all.length * scale)))
  const members = Math.max(16, Math.round(MEMBERS * Math.min(1, 2 * scale)))
  const onCell = (done: number): void => context.progress(done)
  const grid = { seed, members, runMs: RUN_MS, blocking: 'messages' as const, signal, onCell }
  const { swim, lifeguard, hearsay } = await runGrid(['swim', 'lifeguard', 'hearsay'], cells, grid)
  return {
    'false deaths at healthy members, SWIM': { value: swim.atHealthy, n: cells.length },
    'false deaths at healthy members, Lifeguard': { value: lifeguard.atHealthy, n: cells.length },
    'false deaths at healthy members, hearsay': { value: hearsay.atHealthy, n: cells.length },
    'false deaths at any member, SWIM': { value: swim.falsePositives, n: cells.length },
    'false deaths at any member, Lifeguard': { value: lifeguard.falsePositives, n: cells.length },
    'false deaths at any member, hearsay': { value: hearsay.falsePositives, n: cells.length },
  }
}
