import { Rng } from 'hearsay-common'
import type { FaultSchedule } from '../../../packages/hearsay/src/sim/faults/fault.ts'
import {
  type NetworkOptions,
  poissonChurn,
  RANDOM_FAULTS,
  type RandomFault,
  randomSchedule,
} from '../../../packages/hearsay/src/sim/index.ts'
import type { VirtualNetworkOptions } from '../../../packages/hearsay/src/testing/index.ts'
import { NodeCluster, type SharedNodeOptions } from '../../../packages/lab/src/experiments/cluster/node-cluster.ts'

/** A run that must be fully determined by its seed. */
export interface Scenario {
  readonly name: string
  readonly network: VirtualNetworkOptions
  readonly options: SharedNodeOptions
  readonly schedule: FaultSchedule
}

const NODES = 6
const RUN_MS = 20_000
const FAULTS_MS = 15_000
const ENCRYPTED = { key: 'AAECAwQFBgcICQoLDA0ODw==' }

/** Ten diverse scenarios that cover the network models and fault kinds, with and without encryption. */
export const SCENARIOS: readonly Scenario[] = [
  scenario('calm', {}),
  scenario('calm, encrypted', {}, { options: ENCRYPTED }),
  scenario('loss', { loss: 0.2, duplication: 0.1, jitterMs: 20 }),
  scenario('bursts, encrypted', { loss: { kind: 'bursts', goodMs: 2000, badMs: 300 } }, { options: ENCRYPTED }),
  scenario('long tails, reordering', {
    latency: { kind: 'log-normal', medianMs: 5, sigma: 1 },
    reordering: { probability: 0.1, maxMs: 100 },
  }),
  scenario(
    'zones, bandwidth, crashes',
    { latency: zones(), bandwidth: { bytesPerSecond: 20_000 } },
    faults(1, 'crash'),
  ),
  scenario('measured latencies, pauses', { latency: { kind: 'samples', samplesMs: [1, 2, 2, 9] } }, faults(2, 'pause')),
  scenario(
    'partitions, encrypted',
    { loss: 0.05 },
    {
      ...faults(3, 'partition', 'flapping', 'ring', 'cut'),
      options: ENCRYPTED,
    },
  ),
  scenario(
    'slow and held nodes, wrong clocks',
    { loss: 0.05, serviceMs: 2, driftPpm: 500 },
    faults(4, 'hold', 'cpu', 'clock'),
  ),
  scenario(
    'churn and everything, encrypted',
    { loss: 0.05, jitterMs: 5 },
    {
      schedule: [...churn(), ...faults(5, ...RANDOM_FAULTS).schedule],
      options: ENCRYPTED,
    },
  ),
]

/** Runs a scenario, with a topic and a store in use, and returns its trace hash and counters as text. */
export async function runScenario({ network, options, schedule }: Scenario, seed: number): Promise<string> {
  const cluster = new NodeCluster({ ...network, seed }, options)
  const { net } = cluster
  net.onNode((node) => {
    const topic = node.topic('news')
    const store = node.store('settings')
    net.setTimeout(() => {
      cluster.background(topic.publish(node.name))
      cluster.background(store.then((opened) => opened.set(node.name, 'up')))
    }, 3000)
  })
  await cluster.start(NODES)
  net.applyFaults(schedule)
  await net.advance(RUN_MS)
  const { events, datagramsDelivered, streamsOpened, bytes } = net.counters
  return `${net.traceHash} ${events} ${datagramsDelivered} ${streamsOpened} ${bytes}`
}

/** Runs all scenarios and returns their outcomes in order. */
export async function runScenarios(seed: number): Promise<string[]> {
  const outcomes: string[] = []
  for (const one of SCENARIOS) outcomes.push(await runScenario(one, seed))
  return outcomes
}

function scenario(name: string, network: VirtualNetworkOptions, more: Partial<Scenario> = {}): Scenario {
  return { name, network, options: {}, schedule: [], ...more }
}

function zones(): NonNullable<NetworkOptions['latency']> {
  const far = { kind: 'uniform', minMs: 40, maxMs: 60 } as const
  return {
    kind: 'zones',
    zones: [0, 0, 1],
    between: [
      [1, far],
      [far, 2],
    ],
  }
}

function faults(seed: number, ...kinds: readonly RandomFault[]): { readonly schedule: FaultSchedule } {
  const scheduleOptions = { nodes: NODES, durationMs: FAULTS_MS, intensity: 40, kinds }
  return { schedule: randomSchedule(new Rng(seed), scheduleOptions) }
}

function churn(): FaultSchedule {
  return poissonChurn(6, { nodes: NODES, meanUpMs: 20_000, meanDownMs: 2000, durationMs: FAULTS_MS })
}
