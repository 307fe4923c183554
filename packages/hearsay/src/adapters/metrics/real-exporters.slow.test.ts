import { PrometheusExporter, PrometheusSerializer } from '@opentelemetry/exporter-prometheus'
import { MeterProvider } from '@opentelemetry/sdk-metrics'
import { DurationHistogram } from 'hearsay-common'
import { AggregatorRegistry, type OpenMetricsContentType, Registry } from 'prom-client'
import { describe, expect, it } from 'vitest'
import type { Plugin } from '../../node/plugin.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { exportMetrics, observeMetrics } from '../opentelemetry/metrics.ts'
import { prometheus } from '../prom-client/index.ts'

interface Exporter {
  readonly plugin: Plugin
  /** Returns the value of each series, without the labels that OpenTelemetry adds. */
  readonly scrape: () => Promise<Record<string, number>>
}

function parse(text: string): Record<string, number> {
  const lines = text
    .replaceAll(/,otel_scope_name="\w+"|(?<=\{)otel_scope_name="\w+",?/g, '')
    .matchAll(/^(hearsay_.*) (\S+)$/gm)
  return Object.fromEntries([...lines].map(([, name, value]) => [name, Number(value)]))
}

function promClient(): Exporter {
  const registry = new Registry()
  return { plugin: prometheus({ registry }), scrape: async () => parse(await registry.metrics()) }
}

function openTelemetry(): Exporter & { meter: ReturnType<MeterProvider['getMeter']> } {
  const reader = new PrometheusExporter({ preventServerStart: true })
  const meter = new MeterProvider({ readers: [reader] }).getMeter('hearsay')
  return {
    meter,
    plugin: { name: 'metrics', setup: (context) => (exportMetrics(context, meter), {}) },
    scrape: async () => parse(new PrometheusSerializer().serialize((await reader.collect()).resourceMetrics)),
  }
}

const alive = (node: string): string => `hearsay_members{state="alive",hearsay_node="${node}"}`

describe.each([promClient, openTelemetry])('$name', (create) => {
  it('keeps the nodes of one process apart, and follows a node that closes and is created again', async () => {
    const { plugin, scrape } = create()
    const net = virtualNetwork({ plugins: [plugin] })
    const a = await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b' })
    await net.createNode({ name: 'c', join: 'b' })
    await net.advance(5000)
    expect(await scrape()).toMatchObject({ [alive('a')]: 1, [alive('b')]: 2 })
    await net.settle(Promise.all([a.close(), b.close()]))
    expect((await scrape())[alive('a')]).toBe(create === promClient ? undefined : 0)
    await virtualNetwork({ plugins: [plugin] }).createNode({ name: 'b' })
    expect(await scrape()).toMatchObject({ [alive('b')]: 1, [alive('c')]: 2 })
  })

  it('warns of two nodes with one name, and keeps the second when the first closes', async () => {
    const { plugin, scrape } = create()
    const warnings: unknown[] = []
    const logger = { debug() {}, info() {}, error() {}, warn: (...line: unknown[]) => void warnings.push(line) }
    const net = virtualNetwork({ plugins: [plugin] })
    const first = await net.createNode({ name: 'a' })
    await virtualNetwork({ plugins: [plugin] }).createNode({ name: 'a', logger })
    await net.settle(first.close())
    expect(JSON.stringify(warnings)).toContain('is also named')
    expect(await scrape()).toMatchObject({ [alive('a')]: 1 })
  })
})

it('exports the same series and values to both', async () => {
  const prom = promClient()
  const otel = openTelemetry()
  const net = virtualNetwork()
  await net.createNode({ name: 'seed' })
  await net.createNode({ name: 'a', join: 'seed', broadcasts: false, plugins: [prom.plugin, otel.plugin] })
  for (const ms of [5000, 20_000]) {
    await net.advance(ms)
    const sorted = (series: Record<string, number>): string[] =>
      Object.entries(series)
        .filter(([name, value]) => value !== 0 || !name.includes('_duration_')) // an empty histogram has no series in OpenTelemetry
        .map(([name, value]) => `${name} ${value.toPrecision(6)}`)
        .toSorted()
    const expected = sorted(await prom.scrape())
    expect(expected.join()).toContain('hearsay_probe_duration_seconds_sum')
    expect(sorted(await otel.scrape())).toEqual(expected)
  }
})

it('gives OpenTelemetry the exact buckets and sum of a histogram, also beyond the last bucket and after a reset', async () => {
  const { meter, scrape } = openTelemetry()
  let times = new DurationHistogram()
  observeMetrics(meter, [
    { name: 'hearsay_up', help: '', type: 'gauge', read: () => [[{}, 1]] },
    { name: 'hearsay_x', help: '', type: 'histogram', read: () => [[{}, times.stats]] },
  ])
  for (const ms of [0, 0.5, 7, 10, 45_000]) times.add(ms)
  await scrape()
  times = new DurationHistogram()
  times.add(30)
  const series = await scrape()
  const buckets = [0.0005, 0.005, 0.01, 0.05, 10, '+Inf'].map((le) => series[`hearsay_x_bucket{le="${le}"}`])
  expect(buckets).toEqual([2, 2, 4, 5, 5, 6])
  expect(series['hearsay_x_sum{}']).toBeCloseTo(45.0475, 6)
})

it('works with OpenMetrics, with an aggregator and after the registry was cleared', async () => {
  const registry = new Registry<OpenMetricsContentType>()
  registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE)
  const net = virtualNetwork({ plugins: [prometheus({ registry })] })
  await net.createNode({ name: 'a' })
  registry.clear()
  await net.createNode({ name: 'b' })
  expect(parse(await AggregatorRegistry.aggregate([await registry.getMetricsAsJSON()]).metrics())[alive('a')]).toBe(1)
  expect(parse(await registry.metrics())['hearsay_probes_total{hearsay_node="b"}']).toBe(0)
})

it('starts a node whose registry throws, and refuses an option that is not a registry', async () => {
  const registry = new Registry()
  registry.registerMetric = () => {
    throw new Error('broken')
  }
  const node = await virtualNetwork().createNode({ plugins: [prometheus({ registry })] })
  expect(node.isClosed).toBe(false)
  expect(() => prometheus({ registry: {} as Registry })).toThrow('must be a Registry of prom-client')
})
