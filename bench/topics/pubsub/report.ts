import type { LoadKind, PubSubRow } from './measure-pubsub.ts'
import type { ContestantName } from './contestant.ts'
import type { LoadStats } from './trial.ts'
import { summarize } from '../../support/statistics.ts'

/** A metric to compare. `limits` holds the maximum ratio of hearsay to each contestant, where one is required. */
interface Metric {
  readonly label: string
  readonly kind: LoadKind
  readonly key: keyof LoadStats
  readonly limits: Partial<Record<ContestantName, number>>
}

const METRICS: readonly Metric[] = [
  { label: 'µs CPU per delivery', kind: 'full', key: 'cpuPerDelivery', limits: { libp2p: 0.1 } },
  { label: 'deliveries per second', kind: 'full', key: 'deliveriesPerSecond', limits: {} },
  { label: 'p50 latency, ms', kind: 'steady', key: 'p50Ms', limits: {} },
  { label: 'p99 latency, ms', kind: 'steady', key: 'p99Ms', limits: { libp2p: 0.5 } },
  { label: 'resident MiB per node', kind: 'steady', key: 'residentMiB', limits: { libp2p: 1 } },
  { label: 'heap MiB per node', kind: 'steady', key: 'heldMiB', limits: {} },
  { label: 'copies per delivery', kind: 'steady', key: 'copies', limits: {} },
]

/** The ratio of hearsay to another contestant. */
export interface PubSubRatio {
  readonly baseline: ContestantName
  /** The median of the per-round ratios. Background load affects both contestants within a round. */
  readonly value: number
  readonly limit?: number | undefined
}

/** The comparison of one metric at one message size. */
export interface PubSubComparison {
  readonly label: string
  readonly bytes: number
  readonly medians: readonly { readonly contestant: ContestantName; readonly value: number }[]
  readonly ratios: readonly PubSubRatio[]
}

/** Compares the contestants on every metric and message size. */
export function comparePubSub(rows: readonly PubSubRow[]): PubSubComparison[] {
  const sizes = [...new Set(rows.map(({ bytes }) => bytes))]
  return METRICS.flatMap((metric) => sizes.map((bytes) => compareMetric(metric, bytes, rows)))
}

function compareMetric(
  { label, kind, key, limits }: Metric,
  bytes: number,
  rows: readonly PubSubRow[],
): PubSubComparison {
  const all = rows
    .filter((row) => row.kind === kind && row.bytes === bytes)
    .map(({ contestant, rounds }) => ({ contestant, values: rounds.flatMap((figures) => figures[key] ?? []) }))
    .filter(({ values }) => values.length > 0)
  const ours = all.find(({ contestant }) => contestant === 'hearsay')?.values ?? []
  const others = all.filter(({ contestant }) => contestant !== 'hearsay' && ours.length > 0)
  return {
    label,
    bytes,
    medians: all.map(({ contestant, values }) => ({ contestant, value: summarize(values).median })),
    ratios: others.map(({ contestant, values }) => {
      const ratios = ours.map((value, i) => value / (values[i] as number))
      return { baseline: contestant, value: summarize(ratios).median, limit: limits[contestant] }
    }),
  }
}

/** Formats a comparison as one line. */
export function describePubSub({ label, bytes, medians, ratios }: PubSubComparison): string {
  const figures = medians.map(({ contestant, value }) => `${contestant} ${round(value)}`.padEnd(16)).join('')
  const shown = ratios.map(({ baseline, value, limit }) => {
    return `  /${baseline} ${round(value)}${limit === undefined ? '' : ` (at most ${limit})`}`
  })
  return `${label.padEnd(25)} ${`${bytes} B`.padEnd(8)}${figures}${shown.join('')}`.trimEnd()
}

/** Rounds to three significant digits, or to an integer from 100 up. */
function round(value: number): string {
  return value >= 100 ? value.toFixed(0) : String(Number(value.toPrecision(3)))
}
