import type { Family, Labels, Reading } from './family.ts'

/** What is used of a `Meter` of `@opentelemetry/api`, so that hearsay does not need the package. */
export interface OpenTelemetryMeter {
  createObservableGauge(name: string, options: InstrumentOptions): object
  createObservableCounter(name: string, options: InstrumentOptions): object
  addBatchObservableCallback(callback: (result: Observations) => void, instruments: object[]): void
  removeBatchObservableCallback(callback: (result: Observations) => void, instruments: object[]): void
}

interface InstrumentOptions {
  readonly description: string
  /** In UCUM. */
  readonly unit: string
}

interface Observations {
  observe(instrument: object, value: number, attributes: Labels): void
}

/**
 * Shows gauges and counters through OpenTelemetry. There are no times among them: its API has no histogram that is read.
 * @param read what is known at the moment when somebody collects
 * @returns a function that ends it
 */
export function observeFamilies(
  meter: OpenTelemetryMeter,
  families: readonly Family[],
  read: () => Reading,
): () => void {
  const instruments = families.map((family) => {
    const options = { description: family.help, unit: unitOf(family.name) }
    const name = instrumentName(family.name)
    return family.type === 'gauge'
      ? meter.createObservableGauge(name, options)
      : meter.createObservableCounter(name, options)
  })
  const observe = (result: Observations): void => {
    const reading = read()
    for (const [i, family] of families.entries()) {
      for (const [labels, value] of family.read(reading)) result.observe(instruments[i] as object, value, labels)
    }
  }
  meter.addBatchObservableCallback(observe, instruments)
  return () => meter.removeBatchObservableCallback(observe, instruments)
}

/** OpenTelemetry's names have dots, and say neither unit nor kind: "hearsay.eventloop_lag". */
function instrumentName(name: string): string {
  return name.replace('_', '.').replace(/_(total|seconds)$/, '')
}

function unitOf(name: string): string {
  if (name.endsWith('_seconds')) return 's'
  return name.includes('_bytes_') ? 'By' : '1'
}
