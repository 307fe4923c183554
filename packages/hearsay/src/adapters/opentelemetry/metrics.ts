import type { DurationStats } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import type { MetricLabels } from '../metrics/family.ts'
import { exportNode, type Metric } from '../metrics/node-metrics.ts'

/**
 * The subset of OpenTelemetry's `Meter` that hearsay uses. With this type, hearsay does not need to depend on
 * `@opentelemetry/api`.
 */
export interface OpenTelemetryMeter {
  createObservableGauge(name: string, options: { description: string }): object
  createObservableCounter(name: string, options: { description: string }): object
  createHistogram(
    name: string,
    options: { description: string; advice: { explicitBucketBoundaries: number[] } },
  ): { record(value: number, attributes: MetricLabels): void }
  addBatchObservableCallback(callback: (result: MetricObservations) => void, instruments: object[]): void
  removeBatchObservableCallback(callback: (result: MetricObservations) => void, instruments: object[]): void
}

/** The part of OpenTelemetry's `BatchObservableResult` that hearsay uses. */
export interface MetricObservations {
  observe(instrument: object, value: number, attributes: MetricLabels): void
}

/**
 * What a gauge reports after its series has ended, if 0 would look like a fault. The SDK exports the last value of a
 * series forever, which would keep the alert for a resolved fault firing. NaN cannot mark the end: it is `null` in
 * OTLP's JSON, for which receivers refuse the whole export.
 */
const FINAL_VALUES: Readonly<Record<string, number | 'last'>> = {
  hearsay_cache_confirmed: -1,
  hearsay_federation_up: -1,
  hearsay_federation_gateways: -1,
  hearsay_may_write: -1,
  hearsay_ring_owners: -1,
  hearsay_view_digest: -1,
  hearsay_certificate_expiry_timestamp_seconds: 'last',
  hearsay_https_certificate_expiry_timestamp_seconds: 'last',
}

/** Exports a node's metrics to a meter while the node is open. */
export function exportMetrics(context: PluginContext, meter: OpenTelemetryMeter): void {
  exportNode(context, meter, (metrics, isFirstNode) => isFirstNode && observeMetrics(meter, metrics))
}

/**
 * Exports metrics through OpenTelemetry, under their Prometheus names. The instruments have no unit, because some
 * exporters would append the unit to the name.
 *
 * @returns A function that stops the export.
 * @example
 * const exportTo = (meter: OpenTelemetryMeter) => observeMetrics(meter, nodeMetrics(node))
 */
export function observeMetrics(meter: OpenTelemetryMeter, metrics: readonly Metric[]): () => void {
  const instruments: object[] = []
  let isStopped = false
  const collectors = metrics.map((metric) => {
    if (metric.type === 'histogram') {
      const copy = histogramCollector(meter, metric)
      return () => void (isStopped || copy())
    }
    const { name, help: description, type } = metric
    const instrument = meter[type === 'gauge' ? 'createObservableGauge' : 'createObservableCounter'](name, {
      description,
    })
    instruments.push(instrument)
    const finalValue = type === 'counter' ? 'last' : (FINAL_VALUES[name] ?? 0)
    let previous = new Map<string, MetricLabels>()
    return (result: MetricObservations) => {
      const series = isStopped ? [] : metric.read().filter(([, value]) => Number.isFinite(value))
      for (const [labels, value] of series) result.observe(instrument, value, labels)
      if (finalValue === 'last') return
      const current = new Map(series.map(([labels]) => [JSON.stringify(labels), labels]))
      for (const [key, labels] of previous) if (!current.has(key)) result.observe(instrument, finalValue, labels)
      previous = current
    }
  })
  const collect = (result: MetricObservations): void => {
    for (const collector of collectors) collector(result)
    if (isStopped) meter.removeBatchObservableCallback(collect, instruments)
  }
  meter.addBatchObservableCallback(collect, instruments)
  return () => void (isStopped = true) // the next collection ends the series
}

/**
 * Returns a function that copies new durations from `metric` into an OpenTelemetry histogram. Copying is needed because
 * OpenTelemetry cannot read a histogram through a callback.
 */
function histogramCollector(meter: OpenTelemetryMeter, metric: Metric & { type: 'histogram' }): () => void {
  let histogram: ReturnType<OpenTelemetryMeter['createHistogram']> | undefined
  let previous = new Map<string, DurationStats>()
  return () => {
    const current = new Map<string, DurationStats>()
    for (const [labels, stats] of metric.read()) {
      const advice = { explicitBucketBoundaries: stats.buckets.map(([ms]) => ms / 1000) }
      histogram ??= meter.createHistogram(metric.name, { description: metric.help, advice })
      const key = JSON.stringify(labels)
      for (const [ms, count] of addedDurations(previous.get(key), stats))
        for (let i = 0; i < count; i++) histogram.record(ms / 1000, labels)
      current.set(key, stats)
    }
    previous = current
  }
}

/** Returns synthetic durations that account for the difference between two histograms. */
function addedDurations(before: DurationStats | undefined, after: DurationStats): [ms: number, count: number][] {
  const sumMs = after.sumMs - (before?.sumMs ?? 0)
  const addedUpTo = (i: number): number =>
    i < 0 ? 0 : (after.buckets[i]?.[1] ?? after.count) - (before?.buckets[i]?.[1] ?? before?.count ?? 0)
  const limits = [0, ...after.buckets.map(([ms]) => ms)]
  const buckets = limits.map((min, i) => ({ min, max: limits[i + 1] ?? sumMs, count: addedUpTo(i) - addedUpTo(i - 1) }))
  if (buckets.some(({ count }) => count < 0)) return addedDurations(undefined, after) // a new node has the same name
  const total = (bound: 'min' | 'max'): number => buckets.reduce((sum, bucket) => sum + bucket[bound] * bucket.count, 0)
  const position = Math.min(1, Math.max(1e-9, (sumMs - total('min')) / (total('max') - total('min'))))
  return buckets.map(({ min, max, count }) => [max - (1 - position) * (max - min), count])
}
