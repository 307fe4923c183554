import { RUMOR_DEFAULTS, type RumorOptions } from 'hearsay-extras/unstable'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { meanOf, proportionOf } from '../measure.ts'
import { meanOfRuns, RumorRepeater } from './repeat-rumors.ts'
import type { RumorRun } from './rumor-cluster.ts'

const NODES = 1000
const RUNS = 300
const FEWER_RUNS = 100
/**
 * The median-counter algorithm needs at least this many transmissions per node to reach every node. Measured by the
 * `karp-median-counter` experiment.
 */
const MEDIAN_COUNTER = 12.2

/**
 * Measures how few transmissions the production rumor layer needs to reach every node. No node has global knowledge.
 */
export const fewestTransmissions: Experiment = {
  id: 'rumor-layer-fewest-transmissions',
  title: 'Reaching every node with fewer transmissions: push-pull with feedback and a counter',
  source:
    'Karp, Schindelhauer, Shenker, Vöcking: Randomized rumor spreading, FOCS 2000 (the baseline); Demers et al., PODC 1987, section 1.4 (feedback, counter)',
  seconds: 60,
  parameters: {
    nodes: NODES,
    layer: 'packages/extras/src/rumor/protocol, push-pull, feedback-counter, payloads on request',
    transmissions: 'rumor ids in requests and responses, needed or not; a response omits the ids in its request',
    'not counted': 'feedback, which repeats each id once, and requests without any ids',
    runs: `${RUNS} with k = 4, the default; ${FEWER_RUNS} for the other settings`,
  },
  claims: [
    {
      id: 'all',
      text: 'k = 4: share of runs that reach every node',
      measure: 'all-k4',
      published: 0.999,
      provenance: 'pilot',
      band: { min: 1 },
    },
    {
      id: 'transmissions',
      text: 'Beyond the paper: k = 4: transmissions per node; the median counter needs 12.2',
      measure: 'transmissions-k4',
      published: MEDIAN_COUNTER,
      provenance: 'pilot',
      band: { max: MEDIAN_COUNTER },
    },
    {
      id: 'payloads',
      text: 'Beyond the paper: payloads sent in excess of the necessary n − 1',
      measure: 'payloads-k4',
      published: 0,
      provenance: 'pilot',
      band: { min: 0, max: 0 },
    },
    {
      id: 'rounds',
      text: 'k = 4: rounds to reach every node, the same as plain push-pull (9.15)',
      measure: 'rounds-k4',
      published: 9.15,
      unit: 'rounds',
      provenance: 'pilot',
      band: { min: 9, max: 9.3 },
    },
    {
      id: 'named',
      text: 'k = 4: transmissions plus feedback per node',
      measure: 'named-k4',
      provenance: 'pilot',
      band: { max: MEDIAN_COUNTER },
    },
    {
      id: 'pull-all',
      text: 'pull only, k = 4: share of runs that reach every node',
      measure: 'all-pull-k4',
      provenance: 'pilot',
      band: { min: 1 },
    },
    {
      id: 'pull-transmissions',
      text: 'Beyond the paper: pull only, k = 4: transmissions per node',
      measure: 'transmissions-pull-k4',
      published: MEDIAN_COUNTER,
      provenance: 'pilot',
      band: { max: MEDIAN_COUNTER },
    },
    {
      id: 'defaults-all',
      text: 'default settings (unsynchronized cycles, contacts evaluated immediately): share of runs that reach every node',
      measure: 'all-defaults',
      provenance: 'pilot',
      band: { min: 0.999 },
    },
    {
      id: 'defaults-transmissions',
      text: 'Beyond the paper: default settings: transmissions per node',
      measure: 'transmissions-defaults',
      published: MEDIAN_COUNTER,
      provenance: 'pilot',
      band: { max: MEDIAN_COUNTER },
    },
    {
      id: 'k3',
      text: 'k = 3: transmissions per node',
      measure: 'transmissions-k3',
      provenance: 'pilot',
      band: { max: 6 },
      informative: 'in the model about one run in 700 misses a node, which falls short of .999',
    },
  ],
  run,
}

async function run(context: RunContext): Promise<Measurements> {
  const repeater = new RumorRepeater(context, 4)
  const runWithCounter = (mode: RumorOptions['mode'], k: number, runs: number, overrides = {}): Promise<RumorRun[]> => {
    const options = { mode, stop: 'feedback-counter', k, ...overrides } as const
    return repeater.run({ plan: { nodes: NODES, options }, runs })
  }
  const { mode, k, stop, evaluateAt, phase } = RUMOR_DEFAULTS
  const four = await runWithCounter('push-pull', 4, RUNS)
  return {
    ...measurementsOf('k4', four),
    'payloads-k4': meanOf(four.map(({ bodies, missed }) => bodies - (NODES - 1 - missed))),
    'rounds-k4': meanOfRuns(four, ({ tLast }) => tLast),
    'named-k4': meanOfRuns(four, ({ transmissions, feedbackCount }) => (transmissions + feedbackCount) / NODES),
    ...measurementsOf('k3', await runWithCounter('push-pull', 3, FEWER_RUNS)),
    ...measurementsOf('pull-k4', await runWithCounter('pull', 4, FEWER_RUNS)),
    ...measurementsOf('defaults', await runWithCounter(mode, k, FEWER_RUNS, { stop, evaluateAt, phase })),
  }
}

function measurementsOf(key: string, runs: readonly RumorRun[]): Record<string, Measurement> {
  return {
    [`all-${key}`]: proportionOf(runs.filter(({ missed }) => missed === 0).length, runs.length),
    [`transmissions-${key}`]: meanOfRuns(runs, ({ transmissions }) => transmissions / NODES),
  }
}
