import { claim } from '../claim.ts'
import { measured } from '../measured.ts'
import type { Study, StudyResult } from '../study.ts'
import { answer } from './answer.ts'
import { type Context, gossipSigned, gossipUpdates } from './scenario.ts'
import { loadGraph, loadMessages } from './workload.ts'

const METHODS = [
  { id: 'staggered', label: 'Flooding every 60 s', floodMs: 60_000 },
  { id: 'fast-flood', label: 'Flooding every 5 s', floodMs: 5000 },
  { id: 'reconciled', label: 'Reconciliation', floodMs: undefined },
]
const FIGURES = [
  { key: 'mean-s', title: 'Mean delay of a channel update', yLabel: 'Seconds' },
  { key: 'bytes', title: 'Traffic for a channel update of 138 bytes', yLabel: 'Bytes per node' },
  { key: 'failed-percent', title: 'Routes that fail through stale views', yLabel: 'Percent' },
]

/** Gossips signed channel messages, and measures how stale views break routes. */
export const study: Study<keyof Context['parameters']> = {
  name: 'lightning',
  title: 'Lightning: channel gossip and route finding',
  question:
    'Does reconciliation spread updates better than flooding, and how many payment routes fail because of outdated information?',
  seconds: 13,
  parameters: {
    nodes: { default: 4, min: 3, max: 1000, integer: true, description: 'Complete nodes, of which one is an attacker' },
    layerNodes: { default: 150, min: 2, max: 17_324, integer: true, description: 'Nodes that run only the layers' },
    channels: { default: 50_808, min: 1000, max: 200_000, integer: true, description: 'Size of a generated graph' },
    announcements: { default: 89, min: 1, max: 89, integer: true, description: 'Signed channel announcements' },
    updateRate: { default: 1, min: 0.01, max: 20, description: 'Channel updates per second in the whole network' },
    durationS: { default: 150, min: 1, max: 3000, description: 'Seconds of updates before the payments' },
    reconcileMs: { default: 4000, min: 50, max: 60_000, description: 'Interval between a node’s reconciliations' },
    payers: { default: 10, min: 1, max: 10_000, integer: true, description: 'Nodes that route to all other nodes' },
  },
  sizes: {
    small: { nodes: 3, layerNodes: 12, channels: 1500, announcements: 3, durationS: 10, payers: 1 },
    real: { nodes: 3, layerNodes: 12, channels: 5000, durationS: 10, reconcileMs: 200, payers: 1 },
    full: { nodes: 20, layerNodes: 17_324, updateRate: 0.5, durationS: 160, payers: 200 },
  },
  claims: [
    claim('guarantee', 'unverified-signatures', { max: 0 }, 'Every honest node verifies every genuine signature'),
    claim('guarantee', 'tampered-messages-accepted', { max: 0 }, 'No honest node accepts a tampered message'),
    claim('guarantee', 'rejected-messages', { min: 1 }, 'Tampered messages reached an honest node'),
    claim('guarantee', 'failed-routes-without-gossip', { min: 1 }, 'Routes used the channels that were disabled'),
    claim('guarantee', 'failed-routes-after-gossip', { max: 0 }, 'Every node routes around disabled channels'),
    claim('guarantee', 'missing-deliveries', { max: 0 }, 'Every update reaches every node with every method'),
    claim('pilot', 'verified-signatures', { min: 364, max: 364 }, '89 announcements and 8 updates: 364 signatures'),
    claim('pilot', 'reconciled-p95-s', { max: 60 }, 'Reconciliation delivers 95% of the updates within a minute'),
    claim('unsourced', 'staggered-last-s', { max: 3600 }, 'that a message is visible everywhere within an hour'),
    claim(
      'unsourced',
      'staggered-p95-s',
      { max: 60 },
      'that updates spread in 30 to 60 s. We test that figure on flooding every 60 s, and take the 95th percentile of the delay',
    ),
  ],
  memoryBytes: ({ nodes, layerNodes, updateRate, durationS }) =>
    2e8 + nodes * 5e6 + layerNodes * (20_000 + 900 * updateRate * durationS),
  run,
}

async function run(context: Context): Promise<StudyResult> {
  const snapshot = loadGraph(context.data, context.random('graph'), context.parameters.channels)
  const messages = loadMessages(context.data, context.random('messages'), context.parameters.announcements)
  context.progress(0.1, 'signed messages')
  const measurements = await gossipSigned(context, snapshot, messages)
  for (const [i, { id, label, floodMs }] of METHODS.entries()) {
    context.progress(0.4 + 0.15 * i, label)
    const { missing = 0, ...spread } = await gossipUpdates(context, snapshot, floodMs)
    measurements['missing-deliveries'] = (measurements['missing-deliveries'] ?? 0) + Math.abs(missing)
    for (const [key, value] of Object.entries(spread)) measurements[`${id}-${key}`] = value
  }
  return {
    summary: answer(measured(measurements)),
    measurements,
    figures: FIGURES.map(({ key, ...labels }) => {
      const points = METHODS.map(({ id, label }) => ({ x: label, measure: `${id}-${key}` }))
      return { ...labels, xLabel: 'Method', series: [{ label: labels.yLabel, points }] }
    }),
  }
}
