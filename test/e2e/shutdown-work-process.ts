// A service whose work outlasts the start of a shutdown, and then needs both its database pool and its node. The
// argument selects the server.
import cluster from 'node:cluster'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import type { AddressInfo, Server } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import express from 'express'
import { fastify } from 'fastify'
import { createNode, createProbes, handlePrimaryShutdown, handleShutdown, optionsFromEnv } from 'hearsay'
import { fastifyHearsay } from 'hearsay/fastify'
import { ring, singleton, store } from 'hearsay/plugins'
import { createAdapter } from 'hearsay/socket.io'
import { Server as SocketServer } from 'socket.io'

const mode = process.argv[2] ?? ''
const fault = process.env['FAULT']
if (mode === 'PM2') {
  process.env['pm_id'] = '0'
  // As in PM2's ProcessContainer.js.
  process.on('unhandledRejection', function uncaughtListener() {
    console.log('PM2 has logged a rejection')
  })
}

if (mode.startsWith('cluster') && cluster.isPrimary) {
  cluster.on('exit', (worker) => worker.exitedAfterDisconnect || console.log('a worker has died'))
  for (let i = 0; i < 2; i++) cluster.fork()
  if (mode === 'cluster with helper') handlePrimaryShutdown()
} else await serve()

async function serve(): Promise<void> {
  const node = await createNode({ ...optionsFromEnv(), plugins: [ring(), singleton(), store()] })
  const done = await node.store('done')
  const { ready } = createProbes(node)
  let isPoolOpen = true
  const closePool = async (): Promise<void> => {
    isPoolOpen = false
    console.log('pool closed, node closed:', node.isClosed)
    if (fault === 'pool') throw new Error('the pool is stuck')
  }
  const query = async (): Promise<void> => {
    await sleep(700)
    if (!isPoolOpen) throw new Error('the pool is closed')
  }
  const work = async (name: string): Promise<void> => {
    console.log('working on', name)
    while (ready().status === 200) await sleep(10)
    if (fault === 'stuck') await new Promise(() => {})
    await query()
    await done.set(name, '')
  }

  const state = new Map<string, number>()
  const counts = node.ring('counts', {
    state,
    handle: (key) => (key.startsWith('cart') ? void state.set(key, 1) : work('ring')),
  })
  node.ring('slow', { state: new Map(), handoffTimeoutMs: 200, handle: () => work('slow ring') })
  node.handle('work', () => work('call'))
  node.topic('listener').on('message', () => work('listener'))
  void (async () => {
    for await (const { topic } of node.topic('loop')) await work(topic)
  })()
  const orders = await node.store('orders')
  void (async () => {
    for await (const { key } of orders.watch()) await work(key)
  })()
  const echoes = node.topic('echoes')
  node.topic('ticks').on('message', async () => void (await sleep(5), await echoes.publish('')))
  if (fault === 'singleton')
    node.singleton('feed', async ({ signal }) => {
      console.log('feeding')
      await once(signal, 'abort')
      throw new Error('the position was not saved')
    })

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url } = request
    if (url === '/upload') await text(request).catch(() => work('cleanup').then(() => sleep(6000)))
    if (url === '/throw') throw new Error('a bug')
    if (url === '/stream') response.writeHead(200, { 'content-type': 'text/event-stream' }).write('first ')
    if (url === '/early') response.end()
    await work('request')
    if (url === '/stream') await sleep(1500)
    if (url !== '/unanswered' && url !== '/early') response.end('last')
  }
  const options = { timeoutMs: fault === 'stuck' ? 15_000 : 120_000, afterLeave: closePool }
  let server: Server
  if (mode.startsWith('fastify')) {
    const app = fastify(mode === 'fastify with HTTP/2' ? ({ http2: true } as object) : {})
    app.addHook('onClose', closePool)
    app.all('/', () => work('request').then(() => 'last'))
    app.all('/unanswered', () => work('request'))
    app.all('/early', async (_request, reply) => {
      reply.send()
      await work('request')
    })
    app.all('/timeout', { handlerTimeout: 10 }, () => work('request'))
    app.all('/error', () => Promise.reject(new Error('a bug')))
    app.setErrorHandler(async (_error, { url }, reply) => {
      reply.code(500).send()
      if (url === '/error') await work('request')
    })
    app.all('/hook', async () => '')
    app.addHook('onResponse', async ({ url }) => url === '/hook' && work('request'))
    await app.register(fastifyHearsay, { node, timeoutMs: 120_000, signals: mode !== 'fastify closed by hand' })
    app.addHook('onClose', closePool)
    app.addHook('preClose', () => done.set('preClose', ''))
    if (mode === 'fastify closed by hand') process.on('SIGTERM', () => void app.close().then(() => process.exit(0)))
    await app.listen({ host: '127.0.0.1', port: 0 })
    server = app.server
  } else {
    if (mode === 'express') server = createServer(express().use((request, response) => answer(request, response)))
    else if (mode === 'HTTP/2') server = createHttp2Server(answer as never)
    else if (mode === 'HTTP/2 streams')
      server = createHttp2Server().on('stream', (stream) => work('request').then(() => stream.end('last')))
    else server = createServer(answer)
    handleShutdown(node, { ...options, server: mode === 'discovered' ? undefined : server })
    await once(server.listen(0, '127.0.0.1'), 'listening')
  }
  if (mode === 'socket.io') {
    const io = new SocketServer(server as never, { adapter: createAdapter(node) })
    if (fault === 'late write') node.on('close', () => void io.emit('late'))
    io.on('connection', (socket) => {
      socket.on('buy', async (ack: () => void) => work('purchase').then(ack))
      socket.on('save', () => work('event')).once('disconnect', () => work('disconnect'))
    })
  }

  process.on('SIGUSR2', () => {
    if (fault === 'exception') throw new Error('a bug')
    void Promise.reject(new Error('a bug'))
  })
  if (fault === 'exit') process.on('SIGTERM', () => process.exit(0))
  if (fault === 'late write' && mode !== 'socket.io') node.on('close', () => void done.set('late', ''))
  if (fault === 'not ready')
    process.on(
      'SIGTERM',
      () => void createNode({ join: '127.0.0.1:1' }).then((other) => Promise.all([other.ready(), other.close()])),
    )
  if (fault === 'two nodes') handleShutdown(await createNode(), { server: [] })
  if (fault === 'handled') process.on('unhandledRejection', () => console.log('handled'))
  await Promise.all([counts.ready(), done.ready()])
  console.log('port', (server.address() as AddressInfo).port)
}
