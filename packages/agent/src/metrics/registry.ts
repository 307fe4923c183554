import type { DurationStats } from 'hearsay-common'
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client'
import type { MetricFamily, Labels, MetricsSnapshot, HistogramFamily } from './family.ts'

type MetricObject = Awaited<ReturnType<Gauge['get']>>
type Value = MetricObject['values'][number] & { readonly metricName?: string }

/** A Prometheus registry with the process metrics, and metrics computed from a snapshot at scrape time. */
export class SnapshotRegistry {
  readonly #registry = new Registry()
  #snapshot: MetricsSnapshot | undefined

  constructor(families: readonly MetricFamily[], histograms: readonly HistogramFamily[]) {
    collectDefaultMetrics({ register: this.#registry })
    for (const { name, help, type, read } of families)
      this.#add(name, help, type, (snapshot) => read(snapshot).map(([labels, value]) => ({ labels, value })))
    for (const { name, help, read } of histograms)
      this.#add(name, help, 'histogram', (snapshot) =>
        read(snapshot).flatMap(([labels, stats]) => histogram(name, labels, stats)),
      )
  }

  get contentType(): string {
    return this.#registry.contentType
  }

  /** Renders all metrics in the Prometheus text format. */
  render(snapshot: MetricsSnapshot): Promise<string> {
    this.#snapshot = snapshot
    return this.#registry.metrics()
  }

  #add(name: string, help: string, type: string, read: (snapshot: MetricsSnapshot) => Value[]): void {
    const values = (): Value[] => (this.#snapshot === undefined ? [] : read(this.#snapshot))
    this.#registry.registerMetric(new CallbackMetric(name, help, type, values))
  }
}

/** A metric whose values come from a callback. prom-client's own metrics store their values. */
class CallbackMetric extends Gauge {
  readonly #type: string
  readonly #read: () => Value[]

  constructor(name: string, help: string, type: string, read: () => Value[]) {
    super({ name, help, registers: [] })
    this.#type = type
    this.#read = read
  }

  override async get(): Promise<MetricObject> {
    const metric = await super.get()
    return { ...metric, type: this.#type as unknown as MetricObject['type'], values: this.#read() }
  }
}

function histogram(name: string, labels: Labels, { count, sumMs, buckets }: DurationStats): Value[] {
  const limits: (readonly [limit: number | string, count: number])[] = buckets.map(([ms, bucketCount]) => [
    ms / 1000,
    bucketCount,
  ])
  return [
    ...limits
      .concat([['+Inf', count]])
      .map(([le, value]) => ({ metricName: `${name}_bucket`, labels: { ...labels, le }, value })),
    { metricName: `${name}_sum`, labels, value: sumMs / 1000 },
    { metricName: `${name}_count`, labels, value: count },
  ]
}
