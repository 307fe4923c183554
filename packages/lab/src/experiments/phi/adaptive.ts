import { deriveSeed } from 'hearsay-common'
import { SwimCluster } from '../cluster/swim-cluster.ts'
import type { Experiment, Measurement, Measurements, RunContext } from '../experiment.ts'
import { meanOf, yieldToEventLoop } from '../measure.ts'

const MEMBERS = 8
const CLUSTERS = 8
const LOSS = 0.1
/** Tolerates one lost heartbeat. The defaults tolerate two, and raise too few false alarms for a short comparison. */
const HEARTBEATS = { acceptablePauseMs: 500, minDeviationMs: 50 } as const
const OBSERVED_MS = 300_000
const TIMEOUT_MS = 120_000
const VARIANTS = ['fixed', 'adaptive'] as const

/** Compares the adaptive φ threshold with the fixed one, on a network that loses packets. */
export const phiAdaptive: Experiment = {
  id: 'phi-adaptive',
  title: 'An adaptive φ threshold raises fewer false alarms on a lossy network, and detects a crash later',
  source: 'hearsay’s own: the option accrual.adaptive',
  seconds: 2,
  parameters: {
    members: MEMBERS,
    'loss, %': 100 * LOSS,
    'acceptable pause, ms': HEARTBEATS.acceptablePauseMs,
    'minimum deviation, ms': HEARTBEATS.minDeviationMs,
    'clusters of each variant': CLUSTERS,
    'virtual minutes until one host loses power': OBSERVED_MS / 60_000,
  },
  claims: [
    {
      id: 'fixed-false-alarms',
      text: 'With the fixed threshold, lost heartbeats raise false alarms',
      measure: 'fixed: false alarms per member per hour',
      unit: 'per h',
      provenance: 'pilot',
      band: { min: 1 },
    },
    {
      id: 'adaptive-false-alarms',
      text: 'The adaptive threshold raises fewer than half as many',
      measure: 'false alarms, relative to fixed',
      unit: '×',
      provenance: 'pilot',
      band: { max: 0.5 },
    },
    {
      id: 'adaptive-detection-time',
      text: 'In return, the heartbeats of a dead host are missed later, but by less than half',
      measure: 'time to the alarm, relative to fixed',
      unit: '×',
      provenance: 'pilot',
      band: { min: 1, max: 1.5 },
    },
  ],
  run,
}

async function run({ seed, scale, signal, progress }: RunContext): Promise<Measurements> {
  const clusters = Math.max(1, Math.round(CLUSTERS * scale))
  const trials: Record<(typeof VARIANTS)[number], Trial[]> = { fixed: [], adaptive: [] }
  for (let i = 0; i < clusters; i++) {
    await yieldToEventLoop(signal)
    for (const variant of VARIANTS) trials[variant].push(runTrial(deriveSeed(seed, i), variant === 'adaptive'))
    progress((i + 1) / clusters)
  }
  const mean = (variant: keyof typeof trials, name: keyof Trial): Measurement =>
    meanOf(trials[variant].map((trial) => trial[name]))
  const relative = (name: keyof Trial): Measurement => ({
    value: mean('adaptive', name).value / mean('fixed', name).value,
  })
  return {
    'fixed: false alarms per member per hour': mean('fixed', 'falseAlarmRate'),
    'false alarms, relative to fixed': relative('falseAlarmRate'),
    'time to the alarm, relative to fixed': relative('alarmAfterMs'),
  }
}

interface Trial {
  /** Alarms about running members, per member and hour. */
  readonly falseAlarmRate: number
  /** The time from the loss of power until a watcher's φ for that host reaches the threshold. */
  readonly alarmAfterMs: number
}

function runTrial(seed: number, adaptive: boolean): Trial {
  const cluster = new SwimCluster({
    seed,
    size: MEMBERS,
    network: { loss: LOSS },
    accrual: { ...HEARTBEATS, adaptive },
  })
  const { sim } = cluster
  const accused: unknown[] = []
  sim.onEvent((_node, event) => {
    if (event.type === 'accrual-suspect' && 'peer' in event) accused.push(event.peer)
  })
  sim.run(OBSERVED_MS)
  const falseAlarms = accused.splice(0).length
  const others = Array.from({ length: MEMBERS - 1 }, (_, i) => i + 1)
  sim.network.partition([0], others)
  cluster.node(0).crash()
  sim.runUntil(() => accused.includes(0), TIMEOUT_MS, 10)
  return { falseAlarmRate: (falseAlarms / MEMBERS) * (3_600_000 / OBSERVED_MS), alarmAfterMs: sim.now - OBSERVED_MS }
}
