import { type MetricData, MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics'
import { expect, it } from 'vitest'
import { createAgent } from '../agent.ts'
import type { MetricFamily, MetricsSnapshot } from './family.ts'
import { observeFamilies } from './open-telemetry.ts'

class Reader extends MetricReader {
  protected onForceFlush(): Promise<void> {
    return Promise.resolve()
  }

  protected onShutdown(): Promise<void> {
    return Promise.resolve()
  }

  async metrics(): Promise<ReadonlyMap<string, MetricData>> {
    const { resourceMetrics } = await this.collect()
    const all = resourceMetrics.scopeMetrics.flatMap(({ metrics }) => metrics)
    return new Map(all.map((metric) => [metric.descriptor.name, metric]))
  }
}

it('exports gauges and counters to an OpenTelemetry meter', async () => {
  const reader = new Reader()
  const provider = new MeterProvider({ readers: [reader] })
  await using agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: false })
  agent.observe(provider.getMeter('hearsay'))
  const metrics = await reader.metrics()
  const alive = metrics.get('hearsay.members')?.dataPoints.find(({ attributes }) => attributes['state'] === 'alive')
  expect(alive?.value).toBe(1)
  expect(metrics.get('hearsay.sent_bytes')?.descriptor).toMatchObject({ unit: 'By', type: 'OBSERVABLE_COUNTER' })
  expect(metrics.get('hearsay.eventloop_lag')?.descriptor).toMatchObject({ unit: 's', type: 'OBSERVABLE_GAUGE' })
  await provider.shutdown()
})

it('stops reading metrics after the export is stopped', async () => {
  const reader = new Reader()
  const provider = new MeterProvider({ readers: [reader] })
  let reads = 0
  const family: MetricFamily = { name: 'hearsay_x', help: '', type: 'gauge', read: () => [[{}, ++reads]] }
  const stop = observeFamilies(provider.getMeter('hearsay'), [family], () => ({}) as MetricsSnapshot)
  await reader.metrics()
  stop()
  await reader.metrics()
  expect(reads).toBe(1)
  await provider.shutdown()
})
