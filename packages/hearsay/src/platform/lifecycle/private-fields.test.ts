import { once } from 'node:events'
import { createServer, get, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { fastify } from 'fastify'
import { fastify as fastify4 } from 'fastify-4'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { hideField } from '../../../../../test/support/hide-field.ts'
import { fastifyHearsay } from '../../adapters/fastify/index.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { Exchange } from './exchange.ts'
import { FrameworkHandlers, type Tracked } from './framework-handlers.ts'
import { ServerDrain } from './server-drain.ts'

describe('a server of Node.js', () => {
  async function serve(listener: RequestListener, isWatched = true) {
    const server = createServer(listener)
    const drain = new ServerDrain(isWatched ? [server] : [])
    onTestFinished(() => {
      drain.dispose()
      server.close().closeAllConnections()
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return { server, drain, address: { host: '127.0.0.1', port: (server.address() as AddressInfo).port } }
  }

  it('sets `parser` on a connection, and `_httpMessage` only while a request runs', async () => {
    const { server, address } = await serve(() => {})
    const client = connect(address).resume()
    const [socket] = (await once(server, 'connection')) as [Socket]
    const fields = (): boolean[] => ['parser', '_httpMessage'].map((name) => Boolean(Reflect.get(socket, name)))
    expect(fields()).toEqual([true, false])
    client.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n')
    const [, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse]
    expect(fields()).toEqual([true, true])
    await once(response.end(), 'close')
    expect(fields()).toEqual([true, false])
  })

  it.each(['parser', '_httpMessage'])('answers a running request during a drain without `%s`', async (field) => {
    hideField(field)
    const { server, drain, address } = await serve(() => {})
    const responded = once(get(address), 'response')
    const [, response] = await once(server, 'request')
    const hasClosedIdle = new Promise<void>((resolve) => (server.closeIdleConnections = resolve))
    const closing = drain.close(AbortSignal.timeout(30_000))
    await hasClosedIdle // the drain reads the fields next
    response.end('done')
    expect([await text((await responded)[0]), await closing]).toEqual(['done', []])
  })

  it.each([
    ['writeHead()', true, []],
    ['writeHead()', false, ['GET /']],
    ['setHeader()', false, []],
  ])('recognizes an event stream by the type from %s (has `_header`: %s)', async (method, hasField, unfinished) => {
    if (!hasField) hideField('_header')
    const { drain, address } = await serve((_request, response) => {
      if (method === 'setHeader()') response.setHeader('content-type', 'text/event-stream')
      response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
    })
    await once(
      get(address).on('error', () => {}),
      'response',
    )
    expect(await drain.close(AbortSignal.abort())).toEqual(unfinished)
  })

  it.each([true, false])('is adopted only if its socket names it (has `server`: %s)', async (hasField) => {
    if (!hasField) hideField('server')
    const { server, drain, address } = await serve(() => {}, false)
    get(address).on('error', () => {})
    drain.adopt(...((await once(server, 'request')) as [IncomingMessage, ServerResponse]))
    await drain.close(AbortSignal.abort())
    expect(server.listening).toBe(!hasField)
  })
})

describe('Fastify', () => {
  it.each([
    [true, ['preHandler', 'handler', 'errorHandler']],
    [false, []],
  ])("shows the promises of a route's functions (has `fastify.context`: %s)", async (hasField, expected) => {
    if (!hasField) hideField('fastify.context')
    const exchanges = new WeakMap<object, Exchange>()
    const handlers = new FrameworkHandlers(exchanges)
    onTestFinished(() => handlers.dispose())
    const awaited: string[] = []
    const step = async (name: string, { raw }: { raw: object }): Promise<void> => {
      await new Promise((resolve) => setImmediate(resolve))
      if (exchanges.get(raw)?.pending === 1) awaited.push(name)
    }
    const app = fastify()
      .addHook('onRequest', (request, reply, done) => {
        const exchange = new Exchange(request.raw, reply.raw, new Set())
        exchanges.set(request.raw, exchange).set(reply.raw, exchange)
        handlers.watchFastifyRoute(request)
        done()
      })
      .addHook('preHandler', (request) => step('preHandler', request))
      .setErrorHandler((_error, request) => step('errorHandler', request).then(() => 'handled'))
      .get('/', (request) => step('handler', request).then(() => Promise.reject(new Error('failed'))))
    expect([(await app.inject('/')).body, awaited]).toEqual(['handled', expected])
  })

  it('shows the end of an asynchronous handler in version 4, which has no diagnostics channel for it', async () => {
    const exchanges = new WeakMap<object, Tracked>()
    const handlers = new FrameworkHandlers(exchanges)
    onTestFinished(() => handlers.dispose())
    const onHandled = vi.fn()
    const app = fastify4()
      .addHook('onRequest', (request, reply, done) => {
        exchanges.set(reply.raw, { extend: () => () => {}, onHandled })
        handlers.watchFastifyRoute(request)
        done()
      })
      .addHook('preHandler', async () => {})
      .get('/', async () => onHandled.mock.calls.length)
    expect((await app.inject('/')).body).toBe('0')
    await new Promise((resolve) => setImmediate(resolve))
    expect(onHandled).toHaveBeenCalledOnce()
  })

  it.each([null, { handler: {} }, { errorHandler: { func: {} }, onSend: [{}] }])(
    'keeps the parts of a route that have another shape: %j',
    (parts) => {
      const handlers = new FrameworkHandlers(new WeakMap())
      onTestFinished(() => handlers.dispose())
      const route = parts && { handler() {}, ...structuredClone(parts) }
      handlers.watchFastifyRoute({ [Symbol('fastify.context')]: route })
      expect(JSON.stringify(route)).toBe(JSON.stringify(parts))
    },
  )

  it('is refused without `onClose`', async () => {
    const node = await virtualNetwork().createNode()
    hideField('onClose')
    await expect(fastifyHearsay(fastify(), { node })).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED' })
  })
})
