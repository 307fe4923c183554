import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http'
import * as api from '@opentelemetry/api'
import { ExportResultCode } from '@opentelemetry/core'
import { NodeSDK } from '@opentelemetry/sdk-node'
import * as tracing from '@opentelemetry/sdk-trace'
import { createNode } from 'hearsay'
import { forwardToOwner } from 'hearsay/http'
import { openTelemetry } from 'hearsay/opentelemetry'
import { ring } from 'hearsay/plugins'

// One of three processes: `web` takes HTTP requests, `shard` owns all keys, and `audit` subscribes. Each prints its spans.
const [name = '', ...join] = process.argv.slice(2)
const print = (line: object): void => void process.stdout.write(`${JSON.stringify(line)}\n`)
const exporter: tracing.SpanExporter = {
  export(spans, done) {
    for (const span of spans) {
      const { traceId, spanId, traceState } = span.spanContext()
      const place = { traceId, spanId, parent: span.parentSpanContext?.spanId, state: traceState?.serialize() }
      print({ label: `${name}: ${api.SpanKind[span.kind]} ${span.name}`, ...place })
    }
    done({ code: ExportResultCode.SUCCESS })
  },
  shutdown: async () => {},
}
new NodeSDK({
  autoDetectResources: false,
  spanProcessors: [new tracing.SimpleSpanProcessor({ exporter })],
  metricReaders: [],
  logRecordProcessors: [],
  instrumentations: [new HttpInstrumentation({ disableOutgoingRequestInstrumentation: true })],
}).start()
const { createServer } = createRequire(import.meta.url)('node:http') as typeof import('node:http')
const work = (span: string): void => api.trace.getTracer('application').startSpan(span).end()

const node = await createNode({
  name,
  join,
  bind: '127.0.0.1:0',
  key: new Uint8Array(32),
  plugins: [ring(), openTelemetry()],
})
const orders = node.topic('orders')
const carts = node.ring('carts', {
  weight: name === 'shard' ? 1 : 0,
  handle: async (key) => void (await orders.publish(key)),
})
node.handle('confirm', () => work('confirmation'))
if (name === 'audit')
  orders.on('message', async () => {
    await node.request('web', 'confirm')
    work('audit entry')
  })

const forward = forwardToOwner(carts, { key: ({ url }) => (url === '/forwarded' ? url : undefined) })
const server = createServer((request, response) =>
  forward(request, response, () => void carts.request('cart').then(() => response.end())),
).listen(0, '127.0.0.1')
await new Promise((resolve) => server.once('listening', resolve))
const { port } = server.address() as AddressInfo
node.setTags({ http: String(port) })
print({ address: node.address, port })
await orders.ready({ minPeers: 2 })
while (carts.members().every(({ member }) => member.tags['http'] === undefined))
  await new Promise((resolve) => setTimeout(resolve, 20))
await carts.ready()
print({ isReady: true })
