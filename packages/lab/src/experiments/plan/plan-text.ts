import type { Measurement } from '../experiment.ts'
import type { Settings } from './candidates.ts'
import type { Conditions, Targets } from './conditions.ts'
import type { Performance } from './measure-settings.ts'
import type { PlanResult, Evaluation } from './search.ts'
import type { EvaluatedTarget } from './verdict.ts'

type Metric = Exclude<keyof Performance, 'samples'>

const METRICS: readonly (readonly [key: Metric, label: string, unit: string])[] = [
  ['detectP50Ms', 'host failure detected by all, median', 'ms'],
  ['detectP99Ms', 'host failure detected by all, p99', 'ms'],
  ['killP50Ms', 'process crash detected by all, median', 'ms'],
  ['killP99Ms', 'process crash detected by all, p99', 'ms'],
  ['falseDeathsPerDay', 'false deaths per member per day', ''],
  ['bytesPerSecond', 'sent per member', 'bytes/s'],
  ['eventP50Ms', 'event delivered to all, median', 'ms'],
  ['eventP99Ms', 'event delivered to all, p99', 'ms'],
]

/** Formats a plan as an agent configuration file, with the measurements in comments. */
export function planAsConfig(result: PlanResult): string {
  const { conditions, targets, chosen, isFeasible, conflict, tried } = result
  const lines = [
    `# ${describeConditions(conditions)}`,
    `# targets: ${describeTargets(targets)}`,
    ...(isFeasible ? [] : [`# NOT FEASIBLE: ${conflict}. These settings come closest.`]),
    '#',
    '# measured in simulation, with 95 % intervals:',
    ...METRICS.map(([key, label, unit]) =>
      `#   ${label.padEnd(40)} ${describe(chosen.performance[key])} ${unit}`.trimEnd(),
    ),
    '#',
    `# ${tried.length} settings were simulated:`,
    ...tried.map((item) => `#   ${describeEvaluation(item)}`),
    'profile: lan',
    'swim:',
    ...Object.entries(chosen.settings).map(([key, value]) => `  ${key}: ${String(value)}`),
  ]
  return `${lines.join('\n')}\n`
}

/**
 * Returns one table row per metric: name, value with interval, unit, and the target and verdict if there is a target.
 */
export function performanceRows(performance: Performance, evaluated: readonly EvaluatedTarget[]): string[][] {
  return METRICS.map(([key, label, unit]) => {
    const target = evaluated.find((item) => item.target === key)
    const verdict = target === undefined ? ['', ''] : [String(target.limit), target.verdict]
    return [label, describe(performance[key]), unit, ...verdict]
  })
}

/** For example: "500 members, 1 % loss, 1 ms one way, 12 members replaced per hour". */
function describeConditions({ nodes, loss, latencyMs, churnPerHour }: Conditions): string {
  const network = `${nodes} members, ${round(100 * loss)} % loss, ${round(latencyMs)} ms one way`
  return churnPerHour === 0 ? network : `${network}, ${round(churnPerHour)} members replaced per hour`
}

function describeTargets(targets: Targets): string {
  const names: Readonly<Record<keyof Targets, string>> = {
    detectP99Ms: 'host failure detection (p99, ms)',
    falseDeathsPerDay: 'false deaths per member per day',
    bytesPerSecond: 'bytes/s sent per member',
    eventP99Ms: 'event delivery (p99, ms)',
  }
  return (Object.keys(names) as (keyof Targets)[])
    .filter((key) => targets[key] !== undefined)
    .map((key) => `${names[key]} at most ${String(targets[key])}`)
    .join('; ')
}

function describeEvaluation({ settings, performance, evaluated }: Evaluation): string {
  const verdicts = evaluated.map(({ target, verdict }) => `${target} ${verdict}`).join(', ')
  return `${describeSettings(settings)}: detect p99 ${round(performance.detectP99Ms.value)} ms, ${round(performance.bytesPerSecond.value)} bytes/s, event p99 ${round(performance.eventP99Ms.value)} ms (${verdicts})`
}

function describeSettings({ probeIntervalMs, suspicionMult, gossipIntervalMs }: Settings): string {
  return `probe ${probeIntervalMs} ms, suspicion × ${suspicionMult}, gossip ${gossipIntervalMs} ms`
}

function describe({ value, low, high }: Measurement): string {
  return low === undefined || high === undefined ? round(value) : `${round(value)} (${round(low)} … ${round(high)})`
}

function round(value: number): string {
  if (!Number.isFinite(value)) return 'unknown'
  return value >= 100 || value === 0 ? String(Math.round(value)) : String(Number(value.toPrecision(3)))
}
