import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { VERSION } from '../version.ts'
import { Beacons } from './beacons.ts'
import { FAMILIES, MEMBERLIST_CLIENT, TIMES } from './families.ts'
import type { Family, Reading } from './family.ts'
import { observeFamilies, type OpenTelemetryMeter } from './open-telemetry.ts'
import type { ReadRegistry } from './registry.ts'
import { RequestTimer } from './request-times.ts'
import { StateChanges } from './state-changes.ts'

/** Sets of names that an agent's figures may have beside its own. */
export const COMPATIBLE_METRICS = ['memberlist_client'] as const

/** One of {@link COMPATIBLE_METRICS}. */
export type CompatibleMetrics = (typeof COMPATIBLE_METRICS)[number]

/** What `GET /metrics` answers. */
export interface MetricsText {
  readonly contentType: string
  readonly text: string
}

/** An agent's metrics. Until somebody asks for them only a few numbers are counted, and no library is loaded. */
export class AgentMetrics {
  readonly requests: RequestTimer = new RequestTimer()
  readonly #node: HearsayNode
  readonly #compat: readonly CompatibleMetrics[]
  readonly #changes: StateChanges
  readonly #beacons: Beacons
  #registry: Promise<ReadRegistry> | undefined

  constructor(node: HearsayNode, compat: readonly CompatibleMetrics[] = []) {
    this.#node = node
    this.#compat = compat
    this.#changes = new StateChanges(node)
    this.#beacons = new Beacons(node)
  }

  async read(): Promise<MetricsText> {
    this.#registry ??= this.#open()
    const registry = await this.#registry
    this.#beacons.onScrape()
    return { contentType: registry.contentType, text: await registry.textOf(this.#reading()) }
  }

  /** Shows gauges and counters through OpenTelemetry. @returns a function that ends it */
  observe(meter: OpenTelemetryMeter): () => void {
    return observeFamilies(meter, this.#families, () => this.#reading())
  }

  get #families(): readonly Family[] {
    return this.#compat.includes('memberlist_client') ? [...FAMILIES, ...MEMBERLIST_CLIENT] : FAMILIES
  }

  async #open(): Promise<ReadRegistry> {
    const { ReadRegistry } = await import('./registry.ts')
    return new ReadRegistry(this.#families, TIMES)
  }

  #reading(): Reading {
    const node = this.#node
    return {
      version: VERSION,
      stats: node.stats(),
      members: node.members(),
      stores: node.stores(),
      partition: node.partition,
      keys: node.keys.ring.length,
      changes: this.#changes,
      requests: this.requests.all,
      propagation: this.#beacons.times.stats,
    }
  }
}
