import type { MetricFamily, Labels, MetricsSnapshot } from './family.ts'

/** The subset of `Meter` from `@opentelemetry/api` that the agent uses. Declared here to avoid the dependency. */
export interface OpenTelemetryMeter {
  createObservableGauge(name: string, options: InstrumentOptions): object
  createObservableCounter(name: string, options: InstrumentOptions): object
  addBatchObservableCallback(callback: (result: Observations) => void, instruments: object[]): void
  removeBatchObservableCallback(callback: (result: Observations) => void, instruments: object[]): void
}

interface InstrumentOptions {
  readonly description: string
  /** A UCUM unit. */
  readonly unit: string
}

interface Observations {
  observe(instrument: object, value: number, attributes: Labels): void
}

/**
 * Exports gauges and counters through OpenTelemetry. Histograms are omitted, because its API has no observable
 * histogram.
 * @param read - Called at each collection.
 * @returns A function that stops the export.
 */
export function observeFamilies(
  meter: OpenTelemetryMeter,
  families: readonly MetricFamily[],
  read: () => MetricsSnapshot,
): () => void {
  const instruments = families.map((family) => {
    const options = { description: family.help, unit: unitOf(family.name) }
    const name = instrumentName(family.name)
    return family.type === 'gauge'
      ? meter.createObservableGauge(name, options)
      : meter.createObservableCounter(name, options)
  })
  const observe = (result: Observations): void => {
    const snapshot = read()
    for (const [i, family] of families.entries()) {
      for (const [labels, value] of family.read(snapshot)) result.observe(instruments[i] as object, value, labels)
    }
  }
  meter.addBatchObservableCallback(observe, instruments)
  return () => meter.removeBatchObservableCallback(observe, instruments)
}

/**
 * Converts to OpenTelemetry's style, with a dot and without the `_total` or `_seconds` suffix: "hearsay.eventloop_lag".
 */
function instrumentName(name: string): string {
  return name.replace('_', '.').replace(/_(total|seconds)$/, '')
}

function unitOf(name: string): string {
  if (name.endsWith('_seconds')) return 's'
  return name.includes('_bytes_') ? 'By' : '1'
}
