import { collectDefaultMetrics, Gauge, Registry } from 'prom-client'
import type { DurationStats } from '../../../hearsay/src/node/durations.ts'
import type { Family, Labels, Reading, TimesFamily } from './family.ts'

type MetricObject = Awaited<ReturnType<Gauge['get']>>
type Value = MetricObject['values'][number] & { readonly metricName?: string }

/** Metrics that are read when they are asked for, beside those of the process. */
export class ReadRegistry {
  readonly #registry = new Registry()
  #reading: Reading | undefined

  constructor(families: readonly Family[], times: readonly TimesFamily[]) {
    collectDefaultMetrics({ register: this.#registry })
    for (const { name, help, type, read } of families)
      this.#add(name, help, type, (reading) => read(reading).map(([labels, value]) => ({ labels, value })))
    for (const { name, help, read } of times)
      this.#add(name, help, 'histogram', (reading) =>
        read(reading).flatMap(([labels, stats]) => histogram(name, labels, stats)),
      )
  }

  get contentType(): string {
    return this.#registry.contentType
  }

  /** Everything, in Prometheus's text format. */
  textOf(reading: Reading): Promise<string> {
    this.#reading = reading
    return this.#registry.metrics()
  }

  #add(name: string, help: string, type: string, read: (reading: Reading) => Value[]): void {
    const values = (): Value[] => (this.#reading === undefined ? [] : read(this.#reading))
    this.#registry.registerMetric(new ReadMetric(name, help, type, values))
  }
}

/** The library's own metrics keep their values; this one is asked for them. */
class ReadMetric extends Gauge {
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

function histogram(name: string, labels: Labels, { count, sumMs, within }: DurationStats): Value[] {
  const limits: (readonly [limit: number | string, count: number])[] = within.map(([ms, few]) => [ms / 1000, few])
  return [
    ...limits
      .concat([['+Inf', count]])
      .map(([le, value]) => ({ metricName: `${name}_bucket`, labels: { ...labels, le }, value })),
    { metricName: `${name}_sum`, labels, value: sumMs / 1000 },
    { metricName: `${name}_count`, labels, value: count },
  ]
}
