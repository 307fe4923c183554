import type { StudyClaim } from '../study.ts'

/** The claims of the study. */
export const claims: readonly StudyClaim[] = [
  {
    id: 'crashes-detected',
    text: 'Every survivor detects every crash. Plain SWIM cannot promise that, because it never repairs a missed update, so it is not checked',
    measure: 'undetected-crashes',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'members-return',
    text: 'A complete hearsay node that was isolated is listed as alive again by all members',
    measure: 'members-not-returned',
    provenance: 'guarantee',
    band: { max: 0 },
  },
  {
    id: 'real-work',
    text: 'The complete hearsay nodes have reported crashes',
    measure: 'whole-node-reports',
    provenance: 'guarantee',
    band: { min: 6 },
  },
  {
    id: 'fifteen-seconds',
    text: 'An unsourced report claims that a crash is detected within 15 s on average. We test that figure on the setting "scaled timeout"',
    measure: 'yaml-scaled-detection-mean-s',
    provenance: 'unsourced',
    band: { max: 15 },
  },
  {
    id: 'three-periods',
    text: 'An unsourced report claims that a suspicion timeout of three probe intervals suits a large cluster. We test that by counting the live nodes that the setting "short timeout" declares dead',
    measure: 'yaml-3-periods-false-deaths',
    provenance: 'unsourced',
    band: { max: 0 },
  },
  {
    id: 'bandwidth',
    text: 'An unsourced report claims that SWIM uses no more than 0.05% of the bandwidth, which is 62.5 KB/s of 1 Gbit/s',
    measure: 'yaml-scaled-sent-bytes-per-s',
    provenance: 'unsourced',
    band: { max: 62_500 },
  },
  {
    id: 'linear',
    text: 'An unsourced report claims that a node sends no more messages in a larger cluster. We test that by the factor by which its messages grow in a cluster that is 20 times larger',
    measure: 'message-growth-ratio',
    provenance: 'unsourced',
    band: { max: 1.25 },
  },
  {
    id: 'scaled-detection',
    text: 'The setting "scaled timeout" detects a crash in well under 15 s',
    measure: 'yaml-scaled-detection-mean-s',
    provenance: 'pilot',
    band: { min: 4, max: 9 },
  },
  {
    id: 'defaults-tolerate-pauses',
    text: 'With the defaults, no node is declared dead after a pause within the default pause tolerance',
    measure: 'default-tolerable-pause-deaths',
    provenance: 'pilot',
    band: { max: 0 },
  },
  {
    id: 'defaults-report-long-pauses',
    text: 'With the defaults, nodes are declared dead after longer pauses',
    measure: 'default-false-deaths',
    provenance: 'pilot',
    band: { min: 1 },
  },
  {
    id: 'plan-tolerates-pauses',
    text: 'With the planner’s settings, no live node is declared dead',
    measure: 'plan-false-deaths',
    provenance: 'pilot',
    band: { max: 0 },
  },
  {
    id: 'plan-is-feasible',
    text: 'The planner finds settings that meet the target',
    measure: 'plan-is-feasible',
    provenance: 'pilot',
    band: { min: 1 },
  },
]
