// A service that owns 100 ring keys. The argument selects its server, or a way in which it misbehaves.
import dns from 'node:dns'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { fastify } from 'fastify'
import { createNode, createProbes, handleShutdown, optionsFromEnv } from 'hearsay'
import { fastifyHearsay } from 'hearsay/fastify'
import { ring, shardedMap } from 'hearsay/plugins'
import { createAdapter } from 'hearsay/socket.io'
import { Server } from 'socket.io'

const [, , mode] = process.argv
const reject = (): Promise<never> => Promise.reject(new Error('the log is full'))
const logger = mode === 'faulty logger' ? { debug() {}, info() {}, warn() {}, error: reject } : undefined
const node = await createNode({ ...optionsFromEnv(), logger, plugins: [ring(), shardedMap()] })
if (mode === 'warnings') node.on('warning', ({ code, message }) => console.warn(code, message))
const state = new Map<string, number>()
const counts = node.ring('counts', { state })
const options = {
  timeoutMs: mode === 'default timeout' ? undefined : mode === 'faulty' ? 10_000 : 120_000,
  beforeLeave(): unknown {
    console.log('beforeLeave', node.isClosed)
    if (mode?.startsWith('faulty') === true) void Promise.reject(new Error('a bug'))
    return mode === 'stuck' ? new Promise(() => {}) : undefined
  },
  afterLeave: () => sleep(10).then(() => console.log('afterLeave', node.isClosed)),
}

/** Echoes the body, so that the client decides when the request ends. */
function echo(request: IncomingMessage, response: ServerResponse): void {
  if (request.headers.accept === 'text/event-stream') response.flushHeaders()
  else if (request.url === '/?events') response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
  else if (request.url === '/?download') response.end(Buffer.alloc(30_000_000))
  else request.resume().once('end', () => response.end('done'))
}

// Fastify opens a server for each address of localhost, and the tests connect to the second.
if (mode === 'fastify on localhost') {
  const lookup = (host: string, ...rest: unknown[]): void => {
    const done = rest.at(-1) as (...result: unknown[]) => void
    const found = host === 'localhost' ? ['127.0.0.2', '127.0.0.1'] : [host]
    const addresses = found.map((address) => ({ address, family: 4 }))
    if ((rest[0] as { all?: boolean }).all === true) process.nextTick(done, null, addresses)
    else process.nextTick(done, null, found[0], 4)
  }
  Object.assign(dns, { lookup })
}

/** Resolves once this process has received a SIGTERM from itself. */
async function stopSelf(): Promise<void> {
  process.kill(process.pid, 'SIGTERM')
  await once(process, 'SIGTERM')
}

const probes = createProbes(node)
const app = mode?.startsWith('fastify') === true ? fastify() : undefined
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

if (mode === 'stopped without its directory') {
  await node.shardedMap('sessions').set('alice', 1)
  rmSync(process.env['HEARSAY_DATA_DIR'] as string, { recursive: true })
  await stopSelf().then(() => once(node, 'close'))
}
if (mode === 'fastify, stopped while loading') await app?.register(() => stopSelf().then(() => sleep(50)))
if (mode === 'fastify, stopped before listening') await stopSelf().then(() => once(node, 'close'))
if (app === undefined) await once(server.listen(0, '127.0.0.1'), 'listening')
else await app.listen({ host: mode === 'fastify on localhost' ? 'localhost' : '127.0.0.1', port: 0 })
console.log('port', (server.address() as AddressInfo).port)
if (mode?.includes('stopped') !== true) {
  await counts.ready()
  for (let i = 0; state.size < 100; i++) if (counts.owns(`key-${i}`)) state.set(`key-${i}`, i)
  console.log('ready')
}
