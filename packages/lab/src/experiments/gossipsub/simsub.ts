import { deriveSeed } from 'hearsay-common'
import type { GossipSubConfig } from 'hearsay-extras/unstable'
import type { Experiment, Measurement, RunContext } from '../experiment.ts'
import { yieldToEventLoop } from '../measure.ts'
import { simsubClaims } from './simsub-claims.ts'
import { LAZY, runSimsub, SIMSUB, type SimsubRun, VERSION_1_0, VERSION_1_1 } from './simsub-run.ts'

/** Reproduces vyzo's GossipSub simulation with hearsay's layer. */
export const simsub: Experiment = {
  id: 'gossipsub-simsub',
  title: 'GossipSub: messages, gossip and latency in vyzo’s simulation, and one copy per node with lazy links',
  source: 'Vyzovitis, gerbil-simsub, GitHub 2018 to 2022, and its published runs of v1.0 and v1.1',
  seconds: 120,
  parameters: {
    nodes: '250 and 1000',
    'outbound connections per node': SIMSUB.dials,
    'link latency': '10 to 150 ms, plus up to 10 % jitter per message',
    'D, D_low, D_high': '6, 4, 12',
    heartbeat: '1 s',
    messages: '60 from 5 publishers, one per second, starting after 10 s',
  },
  scalesNetwork: true,
  claims: simsubClaims,
  run: measure,
}

const VERSIONS: Readonly<Record<string, GossipSubConfig>> = { 'v1.0': VERSION_1_0, 'v1.1': VERSION_1_1, lazy: LAZY }

/** How many networks to simulate, keyed by network size. Small sizes need several networks to yield enough samples. */
const NETWORKS: Readonly<Record<number, number>> = { 250: 8, 1000: 1 }

async function measure(context: RunContext): Promise<Record<string, Measurement>> {
  const { seed, scale, signal, progress } = context
  const measured: Record<string, Measurement> = {}
  const sizes = [250, 1000] as const
  for (const [i, nodes] of sizes.entries()) {
    const runs = new Map<string, SimsubRun>()
    for (const [name, config] of Object.entries(VERSIONS)) {
      await yieldToEventLoop(signal)
      runs.set(name, runSimsub(deriveSeed(seed, nodes), Math.max(40, Math.ceil(nodes * scale)), config))
    }
    for (const [name, run] of runs) Object.assign(measured, measurementsOf(run, `${name}, ${nodes}`))
    Object.assign(measured, await compared(runs, nodes, context))
    progress((i + 1) / sizes.length)
  }
  return measured
}

function measurementsOf(run: SimsubRun, name: string): Record<string, Measurement> {
  return {
    [`delivered, ${name}`]: { value: run.deliveredShare },
    [`messages, ${name}`]: { value: run.messages },
    [`announcements, ${name}`]: { value: run.ihaves },
    [`requests, ${name}`]: { value: run.iwants },
    [`grafts, ${name}`]: { value: run.grafts },
    [`copies, ${name}`]: { value: run.copies },
    [`within 200 ms, ${name}`]: { value: ((run.histogram[0] ?? 0) + (run.histogram[1] ?? 0)) / total(run) },
    [`longest, ${name}`]: { value: run.maxMs },
  }
}

async function compared(
  runs: ReadonlyMap<string, SimsubRun>,
  nodes: number,
  { seed, scale, signal }: RunContext,
): Promise<Record<string, Measurement>> {
  const run = (name: string): SimsubRun => runs.get(name) as SimsubRun
  let plain = early(run('v1.0'))
  let flood = early(run('v1.1'))
  for (let i = 1; i < (NETWORKS[nodes] as number) * scale; i++) {
    await yieldToEventLoop(signal)
    plain += early(runSimsub(deriveSeed(seed, nodes, i), nodes, VERSION_1_0))
    flood += early(runSimsub(deriveSeed(seed, nodes, i), nodes, VERSION_1_1))
  }
  return {
    [`within 100 ms by flooding, times, ${nodes}`]: { value: flood / (plain || 1) },
    [`p99 with lazy links, times, ${nodes}`]: { value: run('lazy').p99Ms / run('v1.0').p99Ms },
  }
}

/** Returns the number of deliveries within 100 ms. */
function early({ histogram }: SimsubRun): number {
  return histogram[0] ?? 0
}

function total({ histogram }: SimsubRun): number {
  return histogram.reduce((sum, count) => sum + count, 0)
}
