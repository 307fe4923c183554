import { type HearsayNode } from 'hearsay'
import type { CatalogApi, StoreApi } from 'hearsay/plugins'
import type { DnsStats } from '../dns/dns-server.ts'
import type { AdjustableLogger } from '../log/log-level.ts'
import { VERSION } from '../version.ts'
import { Beacons } from './beacons.ts'
import { FAMILIES, MEMBERLIST_CLIENT, HISTOGRAMS } from './families.ts'
import type { Labels, MetricFamily, MetricsSnapshot } from './family.ts'
import { observeFamilies, type OpenTelemetryMeter } from './open-telemetry.ts'
import type { SnapshotRegistry } from './registry.ts'
import { RequestTimer } from './request-times.ts'
import { StateChanges } from './state-changes.ts'

/** Additional metric naming schemes that the agent can export. */
export const COMPATIBLE_METRICS = ['memberlist_client'] as const

/** One of {@link COMPATIBLE_METRICS}. */
export type CompatibleMetrics = (typeof COMPATIBLE_METRICS)[number]

/** The response to `GET /metrics`. */
export interface MetricsText {
  readonly contentType: string
  readonly text: string
}

/** An agent's metrics. Until the first scrape, only a few counters are maintained and prom-client is not loaded. */
export class AgentMetrics {
  readonly requests: RequestTimer = new RequestTimer()
  httpsExpiresAt: () => number | undefined = () => undefined
  wan: HearsayNode | undefined
  readonly #node: HearsayNode & CatalogApi & StoreApi
  readonly #dns: DnsStats
  readonly #compat: readonly CompatibleMetrics[]
  readonly #logger: Partial<AdjustableLogger> | undefined
  readonly #changes: StateChanges
  readonly #beacons: Beacons
  #registry: Promise<SnapshotRegistry> | undefined

  constructor(
    node: HearsayNode & CatalogApi & StoreApi,
    dns: DnsStats,
    compat: readonly CompatibleMetrics[] = [],
    logger?: Partial<AdjustableLogger>,
  ) {
    this.#logger = logger
    this.#node = node
    this.#dns = dns
    this.#compat = compat
    this.#changes = new StateChanges(node)
    this.#beacons = new Beacons(node)
  }

  async read(): Promise<MetricsText> {
    this.#registry ??= this.#createRegistry()
    const registry = await this.#registry
    this.#beacons.onScrape()
    return { contentType: registry.contentType, text: await registry.render(this.#snapshot()) }
  }

  /** Returns the current value of every gauge and counter. */
  series(): (readonly [name: string, labels: Labels, value: number])[] {
    const snapshot = this.#snapshot()
    return this.#families.flatMap(({ name, read }) => read(snapshot).map((each) => [name, ...each] as const))
  }

  /** Exports gauges and counters through OpenTelemetry. @returns A function that stops the export. */
  observe(meter: OpenTelemetryMeter): () => void {
    return observeFamilies(meter, this.#families, () => this.#snapshot())
  }

  get #families(): readonly MetricFamily[] {
    return this.#compat.includes('memberlist_client') ? [...FAMILIES, ...MEMBERLIST_CLIENT] : FAMILIES
  }

  async #createRegistry(): Promise<SnapshotRegistry> {
    const { SnapshotRegistry } = await import('./registry.ts')
    return new SnapshotRegistry(this.#families, HISTOGRAMS)
  }

  #snapshot(): MetricsSnapshot {
    const node = this.#node
    return {
      version: VERSION,
      stats: node.stats(),
      members: node.members(),
      findings: node.findings(),
      catalog: node.catalog.view,
      stores: node.stores(),
      partition: node.partition,
      keys: node.keys.ring.length,
      keyUsage: { lan: node.keys.usage, ...(this.wan && { wan: this.wan.keys.usage }) },
      httpsExpiresAt: this.httpsExpiresAt(),
      changes: this.#changes,
      dns: this.#dns,
      droppedLogLines: this.#logger?.droppedLines?.() ?? 0,
      requests: this.requests.all,
      propagation: this.#beacons.times.stats,
    }
  }
}
