import { randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { PrometheusExporter } from '@opentelemetry/exporter-prometheus'
import { MeterProvider } from '@opentelemetry/sdk-metrics'
import { createNode } from 'hearsay'
import { openTelemetry } from 'hearsay/opentelemetry'
import { store } from 'hearsay/plugins'
import { prometheus } from 'hearsay/prom-client'
import { collectDefaultMetrics, Registry } from 'prom-client'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { inProject } from '../../support/project.ts'
import { Prometheus } from '../../support/prometheus.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Report } from '../../verify/check.ts'

/** The panels that are not about a node: the agent's HTTP API, and prom-client's metrics of the process. */
const NOT_APPLICABLE = { 'prom-client': /hearsay_http_/, OpenTelemetry: /hearsay_http_|process_/ }

/** Lets a real Prometheus scrape an embedded node through each exporter, and runs the dashboard's queries. */
export async function checkDashboardQueries(report: Report): Promise<void> {
  const program = findPeer('prometheus')
  if (program === undefined) return report.skip(missingPeer('prometheus'))
  const registry = new Registry()
  collectDefaultMetrics({ register: registry })
  const reader = new PrometheusExporter({ preventServerStart: true })
  const meterProvider = new MeterProvider({ readers: [reader] })
  const cluster = { bind: '127.0.0.1:0', key: randomBytes(32) }
  const plugins = [store(), prometheus({ registry }), openTelemetry({ meterProvider })] as const
  await using node = await createNode({ ...cluster, plugins })
  await node.store('flags')
  await using first = await serve((_, response) => void registry.metrics().then((text) => response.end(text)))
  await using second = await serve((request, response) => reader.getMetricsRequestHandler(request, response))
  const targets = { 'prom-client': addressOf(first), OpenTelemetry: addressOf(second) }
  const rules = readFileSync(inProject('deploy/prometheus/hearsay.rules.yaml'), 'utf8')
  await using server = await Prometheus.start(program, Object.values(targets), rules)

  /** A visitor joins, is scraped, which publishes a beacon, and leaves. The node also gets a packet that it must drop. */
  const causeTraffic = async (): Promise<void> => {
    const own = new Registry()
    await using visitor = await createNode({ ...cluster, plugins: [prometheus({ registry: own })] })
    const probes = node.stats().roundTrips.count
    await node.join(visitor.address)
    await visitor.topic('any').ready()
    await own.metrics()
    const socket = createSocket('udp4')
    socket.send('noise', Number(node.address.split(':')[1]), '127.0.0.1', () => socket.close())
    await waitUntil('the node has probed the visitor', () => node.stats().roundTrips.count > probes)
    await visitor.leave()
  }

  for (const exporter of ['prom-client', 'OpenTelemetry'] as const) {
    const queries = dashboardQueries(targets[exporter]).filter((query) => !NOT_APPLICABLE[exporter].test(query))
    let empty = queries
    const haveData = async (): Promise<boolean> => {
      const results = await Promise.all(queries.map((query) => server.query(query)))
      empty = queries.filter((_, i) => !results[i]?.some(Number.isFinite))
      if (empty.length > 0) await causeTraffic()
      return empty.length === 0
    }
    await waitUntil(`every query returns data through ${exporter}`, haveData, { seen: () => empty })
    report.figure(`dashboard queries with data through ${exporter}`, queries.length)
    report.expect(queries.length > 20, 'the queries of the dashboard were not found')
  }
}

function dashboardQueries(instance: string): string[] {
  const dashboard = readFileSync(inProject('deploy/grafana/hearsay.json'), 'utf8')
  return [...dashboard.matchAll(/"expr": (".*")/g)].map(([, expression = '']) =>
    (JSON.parse(expression) as string)
      .replaceAll('job=~"$job"', `instance="${instance}"`)
      .replaceAll('$__rate_interval', '1m'),
  )
}

async function serve(listener: RequestListener): Promise<Server & AsyncDisposable> {
  const server = createServer((request, response) =>
    listener(request, response.setHeader('content-type', 'text/plain')),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return Object.assign(server, { [Symbol.asyncDispose]: async () => server.close().closeAllConnections() })
}

function addressOf(server: Server): string {
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}
