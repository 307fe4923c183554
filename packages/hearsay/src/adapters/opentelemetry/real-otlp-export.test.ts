import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { OTLPMetricExporter } from '@opentelemetry/exporter-metrics-otlp-http'
import { MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics'
import { expect, it, onTestFinished } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import { openTelemetry } from './index.ts'
import { observeMetrics } from './metrics.ts'

interface Export {
  readonly resourceMetrics: {
    readonly scopeMetrics: { readonly metrics: { name: string; gauge?: { dataPoints: { asDouble: unknown }[] } }[] }[]
  }[]
}

/** Returns a provider, and a function that exports its metrics and returns the gauges that a receiver has got. */
async function startReceiver() {
  let gauges: Record<string, unknown[]> = {}
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      const metrics = (body as Export).resourceMetrics.flatMap((one) => one.scopeMetrics).flatMap((one) => one.metrics)
      gauges = Object.fromEntries(
        metrics.map(({ name, gauge }) => [name, gauge?.dataPoints.map(({ asDouble }) => asDouble) ?? []]),
      )
      return response.end('{}')
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const exporter = new OTLPMetricExporter({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` })
  const meterProvider = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter })] })
  onTestFinished(async () => {
    await meterProvider.shutdown()
    server.close().closeAllConnections()
  })
  return { meterProvider, flush: () => meterProvider.forceFlush().then(() => gauges) }
}

// regression: resolved-finding-stops-all-opentelemetry-metrics
it('exports only numbers after a finding has ended and after the node has closed, and raises no false alarm', async () => {
  const { meterProvider, flush } = await startReceiver()
  const net = virtualNetwork()
  const seed = await net.createNode({ name: 'seed', partition: { expected: 2 } })
  const plugins = [openTelemetry({ meterProvider })]
  net.pause(seed)
  const node = await net.createNode({ join: 'seed', partition: { expected: 2 }, plugins })
  await net.until(() => node.findings().length > 0, 300_000, 1000)
  expect((await flush())['hearsay_finding']).toContain(1)

  net.resume(seed)
  await net.until(() => node.findings().length === 0, 60_000, 1000)
  expect(new Set((await flush())['hearsay_finding'])).toEqual(new Set([0]))

  await net.settle(node.close())
  const gauges = await flush()
  expect(
    Object.values(gauges)
      .flat()
      .filter((value) => typeof value !== 'number'),
  ).toEqual([])
  expect(gauges).toMatchObject({ hearsay_members: [0, 0, 0, 0, 0], hearsay_may_write: [-1] })
})

it('ends a series whose value is not finite, and all series when the export stops', async () => {
  const { meterProvider, flush } = await startReceiver()
  let value = 5
  const stop = observeMetrics(meterProvider.getMeter('hearsay'), [
    { name: 'changing', help: '', type: 'gauge', read: () => [[{}, value]] },
    { name: 'hearsay_finding', help: '', type: 'gauge', read: () => [[{}, 1]] },
    { name: 'hearsay_certificate_expiry_timestamp_seconds', help: '', type: 'gauge', read: () => [[{}, 9]] },
  ])
  expect(Object.values(await flush())).toEqual([[5], [1], [9]])
  value = Number.POSITIVE_INFINITY
  expect(Object.values(await flush())).toEqual([[0], [1], [9]])
  stop()
  expect(Object.values(await flush())).toEqual([[0], [0], [9]])
})
