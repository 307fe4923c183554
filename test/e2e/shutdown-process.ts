// A service that owns 100 ring keys. The argument selects its server, or a way in which it misbehaves.
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { fastify } from 'fastify'
import { createNode, createProbes, handleShutdown, optionsFromEnv } from 'hearsay'
import { fastifyHearsay } from 'hearsay/fastify'
import { ring } from 'hearsay/plugins'
import { createAdapter } from 'hearsay/socket.io'
import { Server } from 'socket.io'

const [, , mode] = process.argv
const node = await createNode({ ...optionsFromEnv(), plugins: [ring()] })
const state = new Map<string, number>()
const counts = node.ring('counts', { state })
const options = {
  timeoutMs: mode === 'faulty' ? 10_000 : 120_000,
  beforeLeave(): unknown {
    console.log('beforeLeave', node.isClosed)
    if (mode === 'faulty') void Promise.reject(new Error('a bug'))
    return mode === 'stuck' ? new Promise(() => {}) : undefined
  },
  afterLeave: () => sleep(10).then(() => console.log('afterLeave', node.isClosed)),
}

/** Echoes the body, so that the client decides when the request ends. */
function echo(request: IncomingMessage, response: ServerResponse): void {
  if (request.headers.accept === 'text/event-stream') response.flushHeaders()
  else request.resume().once('end', () => response.end('done'))
}

const probes = createProbes(node)
const app = mode === 'fastify' ? fastify() : undefined
const server =
  app?.server ?? createServer((request, response) => probes(request, response, () => echo(request, response)))
server.on(
  'upgrade',
  (request, socket) => request.url === '/raw' && socket.on('error', () => {}).write('HTTP/1.1 101\r\n\r\n'),
)
if (app === undefined) handleShutdown(node, { ...options, server: mode === 'discovered' ? undefined : server })
else {
  await app.register(fastifyHearsay, { node, ...options })
  app.addContentTypeParser('*', (_request, _body, done) => done(null))
  app.all('/', (request, reply) => echo(request.raw, reply.hijack().raw))
}
new Server({ adapter: createAdapter(node) }).attach(server, { destroyUpgrade: false })

if (app === undefined) await once(server.listen(0, '127.0.0.1'), 'listening')
else await app.listen({ host: '127.0.0.1', port: 0 })
console.log('port', (server.address() as AddressInfo).port)
await counts.ready()
for (let i = 0; state.size < 100; i++) if (counts.owns(`key-${i}`)) state.set(`key-${i}`, i)
console.log('ready')
