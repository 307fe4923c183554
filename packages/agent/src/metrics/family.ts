import type { Finding, Member, NodeStats, Partition, StoreInfo } from 'hearsay'
import type { DurationStats } from 'hearsay-common'
import type { CatalogView, FederationStats } from 'hearsay/plugins'
import type { DnsStats } from '../dns/dns-server.ts'
import type { RequestTimes } from './request-times.ts'
import type { StateChanges } from './state-changes.ts'

/** The agent's state at the time of a scrape. */
export interface MetricsSnapshot {
  readonly version: string
  readonly stats: NodeStats & { readonly federation?: FederationStats }
  readonly members: readonly Member[]
  readonly findings: readonly Finding[]
  readonly catalog: CatalogView
  readonly stores: readonly StoreInfo[]
  readonly partition: Partition | undefined
  /** The number of installed keys; 0 without encryption. */
  readonly keys: number
  /** `node.keys.usage` by gossip pool. */
  readonly keyUsage: Readonly<Record<string, number>>
  /** When the certificate of the HTTPS port expires, in milliseconds since the Unix epoch. */
  readonly httpsExpiresAt: number | undefined
  readonly changes: StateChanges
  readonly droppedLogLines: number
  readonly dns: DnsStats
  readonly requests: readonly RequestTimes[]
  /** The propagation delays of beacons. */
  readonly propagation: DurationStats
}

/** The labels of one time series. */
export type Labels = Readonly<Record<string, string>>

/** A gauge or counter, with one value per label set. */
export interface MetricFamily {
  readonly name: string
  readonly help: string
  readonly type: 'gauge' | 'counter'
  /** Returns no series if the feature is disabled. */
  readonly read: (snapshot: MetricsSnapshot) => readonly (readonly [labels: Labels, value: number])[]
}

/** A histogram of durations. */
export interface HistogramFamily {
  readonly name: string
  readonly help: string
  readonly read: (snapshot: MetricsSnapshot) => readonly (readonly [labels: Labels, times: DurationStats])[]
}

/** Defines an unlabeled metric from a node statistic. */
export function unlabeled(
  type: MetricFamily['type'],
  name: string,
  help: string,
  value: (stats: MetricsSnapshot['stats']) => number,
): MetricFamily {
  return { name: `hearsay_${name}`, help, type, read: ({ stats }) => [[{}, value(stats)]] }
}
