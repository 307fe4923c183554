import { swimOptions } from 'hearsay/unstable'
import { measured } from '../measured.ts'
import { recommendSettings } from '../planner.ts'
import { meanOf, quantile, type Study, type StudyContext, type StudyResult } from '../study.ts'
import { answer, LABELS, type Setting } from './answer.ts'
import { claims } from './claims.ts'
import { LATENCY_MS, runTrial, type TrialResult, type TrialSetup } from './layer-trial.ts'
import { MEMBERLIST, type Settings, baselineSettings } from './settings.ts'
import { runWholeNodes, type WholeNodeResult } from './whole-nodes.ts'

type Parameter = 'layerNodes' | 'loss' | 'crashes' | 'pauses' | 'pauseSeconds' | 'targetSeconds' | 'speedUp'

/**
 * The study that compares SWIM configurations for large clusters: four baselines, memberlist's rules,
 * hearsay's defaults and the planner's recommendation.
 */
export const study: Study<Parameter> = {
  name: 'swim-at-scale',
  aliases: ['netflix'],
  title: 'SWIM settings for a large cluster',
  question:
    'Which SWIM settings detect a crash quickly without declaring live nodes dead, and how much traffic do they cost?',
  seconds: 12,
  parameters: {
    nodes: { default: 16, min: 4, max: 500, integer: true, description: 'Complete nodes that run the failure log' },
    layerNodes: { default: 600, min: 30, max: 50_000, integer: true, description: 'Nodes that run only SWIM' },
    loss: { default: 0.01, min: 0, max: 0.1, description: 'The share of datagrams that are lost' },
    crashes: { default: 2, min: 1, max: 6, integer: true, description: 'Hosts that lose power in each trial' },
    pauses: { default: 4, min: 1, max: 16, integer: true, description: 'Nodes that pause, for evenly spaced times' },
    pauseSeconds: { default: 8, min: 0.1, max: 60, description: 'The longest pause, in seconds' },
    targetSeconds: { default: 10, min: 2, max: 60, description: 'The planner’s limit for detection, in seconds' },
    speedUp: { default: 1, min: 1, max: 5, description: 'Divides all durations of the complete nodes' },
  },
  sizes: {
    small: { nodes: 4, layerNodes: 30, crashes: 1, pauses: 2 },
    real: { nodes: 8, layerNodes: 50, speedUp: 5 },
    full: { nodes: 64, layerNodes: 2500, crashes: 4, pauses: 8 },
  },
  claims,
  memoryBytes: ({ nodes, layerNodes }) => 100e6 + nodes * (1e6 + 5000 * nodes) + layerNodes * 80_000,
  run,
}

async function run(context: StudyContext<Parameter>): Promise<StudyResult> {
  const { parameters, seed, checkpoint, progress } = context
  const { nodes, layerNodes, loss, crashes, pauses, pauseSeconds, speedUp } = parameters
  const pausesMs = Array.from({ length: pauses }, (_, i) => (1000 * pauseSeconds * (i + 1)) / pauses)
  const setup: TrialSetup = { seed, nodes: layerNodes, loss, crashes, pausesMs, checkpoint }

  progress(0, 'searching for settings')
  const plan = await recommend(context, setup)
  const trials = new Map<string, TrialResult>()
  const compared = { ...baselineSettings(layerNodes), memberlist: MEMBERLIST, default: {}, plan: plan.swim }
  for (const [name, settings] of Object.entries(compared)) {
    progress(0.25 + 0.09 * trials.size, `${name} with ${layerNodes} nodes`)
    trials.set(name, await runTrial(settings, setup))
  }
  const idleRate = async (size: number): Promise<number> => {
    const idle = { ...setup, nodes: size, loss: 0, crashes: 0, pausesMs: [] }
    return (await runTrial(baselineSettings(size)['yaml-scaled'], idle)).datagramsPerSecond
  }
  const growth = (await idleRate(2 * layerNodes)) / (await idleRate(Math.round(layerNodes / 10)))

  progress(0.9, `${nodes} complete nodes`)
  const whole = new Map<string, WholeNodeResult>()
  const wholeSettings = { 'yaml-3-periods': baselineSettings(nodes)['yaml-3-periods'], plan: plan.swim }
  const wholeSetup = { nodes, isolationMs: 4000, speedUp }
  for (const [name, settings] of Object.entries(wholeSettings))
    whole.set(name, await context.withNetwork({ loss }, (net) => runWholeNodes(net, settings, wholeSetup)))

  const rows = [...trials].map(([name, { detectionsMs, falseDeaths, bytesPerSecond }]) => {
    const seconds = detectionsMs.flat().map((ms) => ms / 1000)
    return { name, mean: meanOf(seconds).value, p99: quantile(seconds, 0.99), falseDeaths, bytesPerSecond }
  })
  type Row = (typeof rows)[number]
  const { pauseToleranceMs } = swimOptions()
  const { fatalPausesMs } = trials.get('default') as TrialResult
  const measurements: Record<string, number> = {
    'undetected-crashes':
      sum([...trials], ([name, { undetected }]) => (name === 'sketch' ? 0 : undetected)) +
      sum([...whole.values()], ({ undetected }) => undetected),
    'members-not-returned': sum([...whole.values()], ({ notReturned }) => notReturned),
    'whole-node-reports': sum([...whole.values()], ({ detectionSeconds }) => detectionSeconds.length),
    'message-growth-ratio': growth,
    'default-tolerable-pause-deaths': fatalPausesMs.filter((ms) => ms <= pauseToleranceMs).length,
    'plan-is-feasible': Number(plan.isFeasible),
  }
  for (const { name, mean, p99, falseDeaths, bytesPerSecond } of rows) {
    measurements[`${name}-detection-mean-s`] = mean
    measurements[`${name}-detection-p99-s`] = p99
    measurements[`${name}-false-deaths`] = falseDeaths
    measurements[`${name}-sent-bytes-per-s`] = bytesPerSecond
  }
  for (const [name, { detectionSeconds, falseReports }] of whole) {
    measurements[`whole-${name}-detection-max-s`] = Math.max(0, ...detectionSeconds)
    measurements[`whole-${name}-false-reports`] = falseReports
  }
  const bars = (label: string, value: (row: Row) => number): StudyResult['figures'][number]['series'][number] => ({
    label,
    points: rows.map((row) => ({ x: LABELS[row.name as Setting], value: value(row) })),
  })
  return {
    summary: answer(measured(measurements), {
      ...parameters,
      pausesMs,
      isolationMs: wholeSetup.isolationMs,
      defaultToleranceMs: pauseToleranceMs,
      plan: swimOptions('lan', plan.swim),
    }),
    measurements,
    figures: [
      {
        title: `Detection time and false positives among ${layerNodes} nodes`,
        xLabel: 'settings',
        yLabel: 'seconds, or nodes',
        series: [
          bars('mean detection time, s', ({ mean }) => mean),
          bars(`live nodes declared dead (${pauses} paused)`, ({ falseDeaths }) => falseDeaths),
        ],
      },
      {
        title: 'Traffic without faults',
        xLabel: 'settings',
        yLabel: 'bytes per node per second',
        series: [bars('sent', ({ bytesPerSecond }) => bytesPerSecond)],
      },
    ],
  }
}

/**
 * Searches for the recommended settings, as `hearsay-lab plan` does. The pause tolerance to keep is the longest pause,
 * but at most 80% of the detection target. The search's random seeds differ from those of the study's final comparison.
 */
function recommend(
  { parameters, random }: StudyContext<Parameter>,
  setup: TrialSetup,
): Promise<{ readonly swim: Settings; readonly isFeasible: boolean }> {
  const conditions = { nodes: setup.nodes, loss: setup.loss, latencyMs: LATENCY_MS, churnPerHour: 0 }
  const targets = { detectP99Ms: 1000 * parameters.targetSeconds, falseDeathsPerDay: 0 }
  const pauseToleranceMs = Math.min(1000 * parameters.pauseSeconds, 800 * parameters.targetSeconds)
  return recommendSettings({ ...conditions, pauseToleranceMs }, targets, async (swim, isConfirmation) => {
    const seed = random(isConfirmation ? 'confirmation' : 'screening').int(1e9)
    const crashes = (isConfirmation ? 2 : 1) * setup.crashes
    const { detectionsMs, durationMs, ...result } = await runTrial(swim, { ...setup, seed, crashes, pausesMs: [] })
    const detectMs = detectionsMs.map((times) => quantile(times, 1))
    return { ...result, detectMs, memberDays: (setup.nodes * durationMs) / 86_400_000 }
  })
}

function sum<T>(items: readonly T[], value: (item: T) => number): number {
  return items.reduce((total, item) => total + value(item), 0)
}
