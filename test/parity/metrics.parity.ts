import type { Meter } from '@opentelemetry/api'
import * as sdk3 from '@opentelemetry/sdk-metrics'
import { type Metric, registerMetrics } from 'hearsay/prom-client'
import { observeMetrics } from 'hearsay/unstable/admin'
import { DurationHistogram } from 'hearsay-common'
import * as prom15 from 'prom-client'
import prom13 from 'prom-client-13'
import prom14 from 'prom-client-14'
import * as sdk1 from 'sdk-metrics-1'
import * as sdk2 from 'sdk-metrics-2'
import { chooser } from './choose.ts'
import type { Parity, Step } from './parity.ts'

type Labels = Readonly<Record<string, string>>

/** The host library's own instruments, and a way to read them and ours. */
interface Host {
  set(labels: Labels, value: number): void
  remove(labels: Labels): void
  add(labels: Labels, value: number): void
  record(labels: Labels, seconds: number): void
  scrape(): Promise<[ours: unknown, original: unknown]>
}

const NAMES = ['a', 'b', 'with "quotes"', 'back\\slash\nand line', 'é']
const VALUES = [0, 1, 0.25, 1e21, 2 ** 53 - 1]
/** Multiples of 125 ms add up without a rounding error, in seconds too. */
const DURATIONS_MS = [0, 125, 250, 500, 1000, 10_000, 45_000]
const BUCKETS = new DurationHistogram().stats.buckets.map(([ms]) => ms / 1000)

async function compare(seed: number, start: (metrics: Metric[]) => Host): Promise<Step[]> {
  const choose = chooser(seed)
  const gauges = new Map<string, number>()
  const counters = new Map<string, number>()
  const histograms = new Map<string, DurationHistogram>()
  const series = <T>(values: Iterable<[string, T]>): [Labels, T][] =>
    [...values].map(([name, value]) => [{ name }, value])
  const host = start([
    { name: 'level', help: 'A gauge.', type: 'gauge', read: () => series(gauges) },
    { name: 'events_total', help: 'A counter.', type: 'counter', read: () => series(counters) },
    {
      name: 'duration_seconds',
      help: 'A histogram.',
      type: 'histogram',
      read: () => series(histograms).map(([labels, { stats }]) => [labels, stats]),
    },
  ])
  const operations: Record<string, (name: string) => void> = {
    set(name) {
      gauges.set(name, choose(VALUES))
      host.set({ name }, gauges.get(name) ?? 0)
    },
    remove: (name) => void (gauges.delete(name) && host.remove({ name })),
    add(name) {
      const value = choose([1, 2, 1000])
      counters.set(name, (counters.get(name) ?? 0) + value)
      host.add({ name }, value)
    },
    record(name) {
      const histogram = histograms.get(name) ?? new DurationHistogram()
      histograms.set(name, histogram)
      for (const ms of [choose(DURATIONS_MS), choose(DURATIONS_MS)]) {
        histogram.add(ms)
        host.record({ name }, ms / 1000)
      }
    },
  }
  const steps: Step[] = []
  while (steps.length < 20) {
    const [operation, apply] = choose(Object.entries(operations))
    const name = choose(NAMES)
    apply(name)
    const [ours, original] = await host.scrape()
    steps.push({ operation: `${operation} ${JSON.stringify(name)}`, ours, original })
  }
  return steps
}

/** Sorts the lines of an exposition, and the labels of each line. */
function sortedLines(text: string): string[] {
  const sortLabels = (labels: string): string => String(labels.match(/\w+="(?:[^"\\]|\\.)*"/g)?.toSorted())
  return text
    .split('\n')
    .map((line) => line.replace(/(?<=^\w+\{).*(?=\})/, sortLabels))
    .toSorted()
}

function promClient(library: typeof prom15, metrics: Metric[], isOpenMetrics: boolean): Host {
  const create = (): prom15.Registry => {
    const registry = new library.Registry()
    if (isOpenMetrics) registry.setContentType(library.Registry.OPENMETRICS_CONTENT_TYPE as never)
    return registry
  }
  const ours = create()
  const original = create()
  registerMetrics(ours, metrics)
  const common = { labelNames: ['name'], registers: [original] }
  const gauge = new library.Gauge({ ...common, name: 'level', help: 'A gauge.' })
  const counter = new library.Counter({ ...common, name: 'events_total', help: 'A counter.' })
  const histogram = new library.Histogram({
    ...common,
    name: 'duration_seconds',
    help: 'A histogram.',
    buckets: BUCKETS,
  })
  /** Reads a registry directly, merged with another one, and as the primary of `node:cluster` does. */
  const read = async (registry: prom15.Registry): Promise<string[][]> => {
    registry.setDefaultLabels({ app: 'shop' })
    const workers = [await registry.getMetricsAsJSON()]
    const views = [registry, library.Registry.merge([registry]), library.AggregatorRegistry.aggregate(workers)]
    for (const view of views.slice(1)) view.setDefaultLabels({ app: 'shop' })
    return Promise.all(views.map(async (view) => sortedLines(await view.metrics())))
  }
  return {
    set: (labels, value) => gauge.set(labels, value),
    remove: (labels) => gauge.remove(...Object.values(labels)),
    add: (labels, value) => counter.inc(labels, value),
    record: (labels, seconds) => histogram.observe(labels, seconds),
    scrape: async () => [await read(ours), await read(original)],
  }
}

function openTelemetry(sdk: typeof sdk3, metrics: Metric[], temporality: 'CUMULATIVE' | 'DELTA'): Host {
  class Reader extends sdk.MetricReader {
    protected async onForceFlush(): Promise<void> {}
    protected async onShutdown(): Promise<void> {}
  }
  const create = (): { meter: Meter; read: () => Promise<unknown> } => {
    const reader = new Reader({ aggregationTemporalitySelector: () => sdk.AggregationTemporality[temporality] })
    const read = async (): Promise<unknown> => {
      const { resourceMetrics, errors } = await reader.collect()
      const points = resourceMetrics.scopeMetrics
        .flatMap((scope) => scope.metrics)
        .flatMap(({ descriptor, dataPointType, dataPoints }) =>
          dataPoints.map(({ attributes, value }) => {
            const { buckets, count, sum } = value as sdk3.Histogram
            const data = typeof value === 'number' ? value : [buckets, count, sum?.toFixed(5)]
            return JSON.stringify([descriptor, dataPointType, attributes, data])
          }),
        )
      return [errors, points.toSorted()]
    }
    return { meter: new sdk.MeterProvider({ readers: [reader] }).getMeter('hearsay'), read }
  }
  const ours = create()
  const { meter, read } = create()
  observeMetrics(ours.meter, metrics)
  const levels = new Map<string, [number, Labels]>()
  const totals = new Map<string, [number, Labels]>()
  const ended: Labels[] = []
  meter.createObservableGauge('level', { description: 'A gauge.' }).addCallback((result) => {
    for (const labels of ended.splice(0)) result.observe(0, labels)
    for (const entry of levels.values()) result.observe(...entry)
  })
  meter.createObservableCounter('events_total', { description: 'A counter.' }).addCallback((result) => {
    for (const entry of totals.values()) result.observe(...entry)
  })
  const advice = { explicitBucketBoundaries: BUCKETS }
  const histogram = meter.createHistogram('duration_seconds', { description: 'A histogram.', advice })
  const key = JSON.stringify
  return {
    set: (labels, value) => void levels.set(key(labels), [value, labels]),
    remove: (labels) => void (levels.delete(key(labels)) && ended.push(labels)),
    add: (labels, value) => void totals.set(key(labels), [(totals.get(key(labels))?.[0] ?? 0) + value, labels]),
    record: (labels, seconds) => histogram.record(seconds, labels),
    scrape: async () => [await ours.read(), await read()],
  }
}

export const parities: Parity[] = [
  ...Object.entries({ 13: prom13, 14: prom14, 15: prom15 }).map(
    ([major, library]): Parity => ({
      name: `prom-client ${major} against its own instruments`,
      needsRedis: false,
      differences: ['resetMetrics() leaves the values as they are, because they are read from the node.'],
      async run(seed) {
        const run = (isOpenMetrics: boolean): Promise<Step[]> =>
          compare(seed, (metrics) => promClient(library as never, metrics, isOpenMetrics))
        return [...(await run(false)), ...(major === '15' ? await run(true) : [])]
      },
    }),
  ),
  ...Object.entries({ 1: sdk1, 2: sdk2, 3: sdk3 }).map(
    ([major, sdk]): Parity => ({
      name: `OpenTelemetry with SDK ${major} against its own instruments`,
      needsRedis: false,
      differences: [
        'A gauge whose series has ended gets a final value, where the SDK would repeat the last value for ever.',
        'The minimum and maximum of a histogram are estimates, because a node keeps only buckets and sums.',
      ],
      async run(seed) {
        const run = (temporality: 'CUMULATIVE' | 'DELTA'): Promise<Step[]> =>
          compare(seed, (metrics) => openTelemetry(sdk as never, metrics, temporality))
        return [...(await run('CUMULATIVE')), ...(await run('DELTA'))]
      },
    }),
  ),
]
