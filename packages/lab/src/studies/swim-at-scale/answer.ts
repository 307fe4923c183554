import { counted, listed, type Measured } from '../measured.ts'

/** The name of each setting in the answer and the plots, by the prefix of its measurements. */
export const LABELS = {
  sketch: 'plain SWIM',
  'yaml-3-periods': 'short timeout',
  'yaml-60-s': 'long timeout',
  'yaml-scaled': 'scaled timeout',
  memberlist: 'memberlist',
  default: 'defaults',
  plan: 'planned',
} as const

/** One of the compared settings. */
export type Setting = keyof typeof LABELS

/** What the answer needs besides the measurements. */
export interface Conditions {
  readonly layerNodes: number
  readonly nodes: number
  readonly crashes: number
  readonly pausesMs: readonly number[]
  readonly isolationMs: number
  readonly targetSeconds: number
  readonly defaultToleranceMs: number
  readonly plan: { readonly pauseToleranceMs: number; readonly probeIntervalMs: number }
}

const SETTINGS = Object.keys(LABELS) as Setting[]

const seconds = (ms: number): string => `${Number((ms / 1000).toFixed(2))} s`

/** Answers the study's question, and then describes each setting next to its results. */
export function answer(measured: Measured, conditions: Conditions): string[] {
  const { value, rough } = measured
  const { layerNodes, nodes, crashes, pausesMs, isolationMs, targetSeconds, defaultToleranceMs, plan } = conditions
  const descriptions: Record<Setting, string> = {
    sketch: 'is the original protocol, with a probe every second and a suspicion timeout of 5 s',
    'yaml-3-periods': 'probes every 0.5 s, and has a suspicion timeout of about three probe intervals',
    'yaml-60-s': 'probes every 0.5 s, and has a suspicion timeout of 60 s',
    'yaml-scaled': 'probes every 0.5 s, and has a suspicion timeout that grows with the size of the cluster',
    memberlist: 'follows HashiCorp’s SWIM library of that name, whose timeout also grows with the cluster',
    default: `is hearsay without options, which waits long enough to tolerate a pause of ${seconds(defaultToleranceMs)}`,
    plan: `is the planner’s ${value('plan-is-feasible') === 1 ? 'choice' : 'closest miss'} for detection within ${targetSeconds} s: it probes every ${seconds(plan.probeIntervalMs)}, and tolerates a pause of ${seconds(plan.pauseToleranceMs)}`,
  }
  const bytes = (name: Setting): number => Math.round(value(`${name}-sent-bytes-per-s`))
  const isPlainCheapest = SETTINGS.every((name) => name === 'sketch' || bytes(name) > bytes('sketch'))
  return [
    conclude(measured),
    `Each setting ran on ${layerNodes} nodes. First ${counted(crashes, 'node')} crashed, and then ${counted(pausesMs.length, 'other node')} paused, for ${listed(pausesMs.map(seconds))}. These pauses show which lengths a setting survives. They are too few to show how often it would be wrong in production.`,
    ...SETTINGS.map(
      (name) =>
        `The setting "${LABELS[name]}" ${descriptions[name]}. It detected a crash in ${rough(`${name}-detection-mean-s`)} s, declared ${counted(value(`${name}-false-deaths`), 'live node')} dead, and sent ${bytes(name)} bytes per node per second.`,
    ),
    ...(isPlainCheapest
      ? [
          'Plain SWIM sends the least because its nodes never exchange their full member lists. The other settings do that regularly, to repair missed updates.',
        ]
      : []),
    `To simulate so many nodes, the comparison runs only the SWIM part of hearsay. As a check, we also ran ${nodes} complete hearsay nodes, and disconnected one of them for ${seconds(isolationMs)}. With "short timeout", ${value('whole-yaml-3-periods-false-reports')} of the others wrongly declared it dead. With "planned", ${value('whole-plan-false-reports')} did.`,
  ]
}

/** Names the fastest setting that declared no live node dead. */
export function conclude({ value, rough }: Measured): string {
  const bySpeed = SETTINGS.toSorted((a, b) => value(`${a}-detection-mean-s`) - value(`${b}-detection-mean-s`))
  const best = bySpeed.find((name) => value(`${name}-false-deaths`) === 0)
  if (best === undefined) return 'None of the seven settings does: each declared at least one live node dead.'
  const name = best === 'plan' ? 'the planner’s choice ("planned")' : `the setting "${LABELS[best]}"`
  const faster =
    best === bySpeed[0]
      ? 'No other setting was faster.'
      : 'Every faster setting declared live nodes dead, because a paused node is as silent as a crashed one.'
  return `In this run, ${name} was the fastest that declared no live node dead. It detected a crash in ${rough(`${best}-detection-mean-s`)} s on average, and each node sent ${Math.round(value(`${best}-sent-bytes-per-s`))} bytes per second. ${faster}`
}
