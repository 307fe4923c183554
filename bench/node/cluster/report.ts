import type { ClusterBenchResult } from './measure-cluster.ts'
import { describeSummary } from '../../support/statistics.ts'

/** A comparison of hearsay with Serf on one metric. */
export interface Comparison {
  readonly metric: string
  readonly serf: string
  readonly hearsay: string
  /** Named hearsay / Serf ratios, each with its upper limit. Empty if the metric is only informational. */
  readonly ratios: readonly { readonly name: string; readonly value: number; readonly limit: number }[]
}

/** Returns the comparison table for a run. Times are given as min / median / p95 / max. */
export function compareClusters(serf: ClusterBenchResult, hearsay: ClusterBenchResult): Comparison[] {
  const ratio = (name: string, ours: number, theirs: number, limit: number): Comparison['ratios'] => [
    { name, value: ours / theirs, limit },
  ]
  const summaries = (key: 'detection' | 'paused' | 'event' | 'join'): { serf: string; hearsay: string } => ({
    serf: describeSummary(serf[key]),
    hearsay: describeSummary(hearsay[key]),
  })
  const numbers = (key: 'packetsPerSecond' | 'residentMiB' | 'cpuPercent'): { serf: string; hearsay: string } => ({
    serf: serf[key].toFixed(2),
    hearsay: hearsay[key].toFixed(2),
  })
  return [
    {
      metric: 'crash detected by all',
      ...summaries('detection'),
      ratios: [
        ...ratio('median', hearsay.detection.median, serf.detection.median, 1.0),
        ...ratio('worst', hearsay.detection.max, serf.detection.max, 1.1),
      ],
    },
    {
      metric: 'pause detected by all',
      ...summaries('paused'),
      ratios: [],
    },
    {
      metric: 'event delivered to all',
      ...summaries('event'),
      ratios: ratio('median', hearsay.event.median, serf.event.median, 0.3),
    },
    {
      metric: 'join to full view',
      ...summaries('join'),
      // Five new Node.js processes share the cores, and each runs its join code for the first time.
      ratios: ratio('median', hearsay.join.median, serf.join.median, 2.5),
    },
    {
      metric: 'idle packets/s, no catalog',
      ...numbers('packetsPerSecond'),
      ratios: ratio('mean', hearsay.packetsPerSecond, serf.packetsPerSecond, 1.1),
    },
    { metric: 'resident MiB per agent', ...numbers('residentMiB'), ratios: [] },
    { metric: 'CPU % per agent, idle', ...numbers('cpuPercent'), ratios: [] },
  ]
}

/** Formats a comparison as one line. */
export function describeComparison({ metric, serf, hearsay, ratios }: Comparison): string {
  const shown = ratios.map(({ name, value, limit }) => `  ${name} hearsay/serf ${value.toFixed(2)} (at most ${limit})`)
  return `${metric.padEnd(27)} serf ${serf.padEnd(38)} hearsay ${hearsay.padEnd(38)}${shown.join('')}`.trimEnd()
}
