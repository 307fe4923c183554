import { randomBytes } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import {
  type ClientRequest,
  createServer,
  type IncomingMessage,
  type RequestListener,
  type RequestOptions,
  request as httpRequest,
  type Server,
  type ServerResponse,
} from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import express, { type Request } from 'express'
import Fastify, { type FastifyInstance, type FastifyRequest } from 'fastify'
import { HearsayError } from 'hearsay-common'
import { afterEach, beforeAll, describe, expect, it } from 'vitest'
import { freePorts } from '../../../../../test/support/free-ports.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import type { KeyHold, RingMember } from '../../features/ring/api.ts'
import { type OpenRing, ring } from '../../features/ring/index.ts'
import type { Member } from '../../node/api.ts'
import { createNode } from '../create-node.ts'
import { type ForwardOptions, forwardToOwner } from './index.ts'
import type { KeyOwners } from './next-hop.ts'

/** The cluster key of the running suite, and the context of a node that has it. */
let keyed: { readonly key: Uint8Array; readonly plugin: OpenRing['plugin'] } | undefined

/** Runs a suite with plain HTTP, and again with encrypted connections. */
function describeBoth(name: string, suite: () => void): void {
  describe(`${name}, without a key`, suite)
  describe(`${name}, with a key`, () => {
    beforeAll(async () => {
      const key = randomBytes(32)
      const node = await createNode({ bind: '127.0.0.1:0', key, plugins: [ring()] })
      keyed = { key, plugin: (node.ring('any') as OpenRing).plugin }
      return () => {
        keyed = undefined
        return node.close()
      }
    })
    suite()
  })
}

/** One member's view of a ring, which the test sets. `examples/forward-http` is tested with real rings. */
class View extends EventEmitter {
  /** The HTTP port of the owner of every key. */
  ownerPort: number | 'self' = 'self'
  readonly plugin = keyed?.plugin
  held = 0
  asked = 0
  eviction = new AbortController()
  gate: Promise<void> | undefined
  async acquire(_key: string, options?: { signal?: AbortSignal }): Promise<KeyHold | undefined> {
    this.asked++
    if (this.gate) await Promise.race([this.gate, once(options?.signal as AbortSignal, 'abort')])
    options?.signal?.throwIfAborted()
    if (this.ownerPort !== 'self') return undefined
    this.held++
    this.eviction = new AbortController()
    return { release: async () => void this.held--, signal: this.eviction.signal }
  }
  members(): RingMember[] {
    return [{ member: this.owner(), weight: 1, movedShards: 0 }]
  }
  owner(): Member {
    const tags: Member['tags'] = { http: String(this.ownerPort) }
    return { name: 'owner', host: '127.0.0.1', self: this.ownerPort === 'self', tags } as Member
  }
}

interface Site {
  readonly view: View
  readonly port: number
  readonly server: Server
  readonly errors: HearsayError[]
}

const servers: Server[] = []
afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections()
})

async function listen(server: Server, port = 0): Promise<number> {
  servers.push(server)
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

const echo: RequestListener = (request, response) =>
  void text(request).then(
    (body) => response.end(JSON.stringify({ url: request.url, headers: request.headers, body })),
    () => undefined,
  )

async function site(handler: RequestListener, options: Partial<ForwardOptions> = {}, port = 0): Promise<Site> {
  const view = new View()
  const errors: HearsayError[] = []
  const forward = forwardToOwner(view, { key: ({ url }) => url, onError: (error) => errors.push(error), ...options })
  const server = createServer((request, response) => forward(request, response, () => handler(request, response)))
  return { view, server, errors, port: await listen(server, port) }
}

/** Starts an owner, and a member that forwards to it. */
async function pair(handler = echo, options: Partial<ForwardOptions> = {}): Promise<[entry: Site, owner: Site]> {
  const entry = await site((_, response) => response.end('entry'), options)
  const owner = await site(handler)
  entry.view.ownerPort = owner.port
  return [entry, owner]
}

function open({ port }: { port: number }, options: RequestOptions = {}): ClientRequest {
  return httpRequest({ host: '127.0.0.1', port, agent: false, ...options }).on('error', () => undefined)
}

async function responseTo(request: ClientRequest): Promise<IncomingMessage> {
  return ((await once(request, 'response')) as [IncomingMessage])[0]
}

async function call(to: { port: number }, options: RequestOptions = {}, body?: string): Promise<[number?, string?]> {
  const response = await responseTo(open(to, options).end(body))
  return [response.statusCode as number, await text(response)]
}

async function echoed(...args: Parameters<typeof call>): Promise<Pick<IncomingMessage, 'url' | 'headers'>> {
  return JSON.parse((await call(...args))[1] as string)
}

const failure = (status: number, code: string): unknown[] => [status, expect.stringContaining(`{"code":"${code}"`)]

describeBoth('forwarding', () => {
  it('passes on the method, the URL, the body, the status and repeated headers', async () => {
    const [entry] = await pair((request, response) => {
      response.writeHead(201, 'Made', { 'set-cookie': ['a=1', 'b=2'], 'x-method': request.method })
      echo(request, response)
    })
    const response = await responseTo(open(entry, { method: 'PATCH', path: '/a%20b?c=1' }).end('hello'))
    expect(response).toMatchObject({ statusCode: 201, statusMessage: 'Made' })
    expect(response.headers).toMatchObject({ 'set-cookie': ['a=1', 'b=2'], 'x-method': 'PATCH' })
    expect(JSON.parse(await text(response))).toMatchObject({ url: '/a%20b?c=1', body: 'hello' })
    expect(await call(entry, { method: 'HEAD' })).toEqual([201, ''])
  })

  it('serves a request without a key where it arrives', async () => {
    const [entry] = await pair(echo, { key: () => undefined })
    expect(await call(entry)).toEqual([200, 'entry'])
  })

  it('prefers a numeric port to the tag', async () => {
    const other = await site((_, response) => response.end('other'))
    expect(await call((await pair(echo, { port: other.port }))[0])).toEqual([200, 'other'])
  })

  it('streams in both directions at once', async () => {
    const [entry] = await pair((request, response) => {
      response.flushHeaders()
      request.pipe(response)
    })
    const request = open(entry, { method: 'POST' })
    request.flushHeaders()
    const response = await responseTo(request)
    for (const word of ['one', 'two']) {
      request.write(word)
      expect(String(await once(response, 'data'))).toBe(word)
    }
    request.end()
    await once(response, 'end')
  })

  it('reuses its connection to the owner', async () => {
    const [entry, owner] = await pair()
    const ports = new Set<unknown>()
    owner.server.on('connection', ({ remotePort }) => ports.add(remotePort))
    for (let i = 0; i < 20; i++) await call(entry, { method: 'POST' }, 'body')
    expect(ports.size).toBe(1)
  })

  it('removes hop-by-hop headers in both directions, and appends to X-Forwarded-For', async () => {
    const [entry] = await pair((request, response) => {
      response.writeHead(200, { connection: 'X-Inner', 'x-inner': '1', 'proxy-authenticate': 'Basic' })
      echo(request, response)
    })
    const headers = { connection: 'Upgrade', upgrade: 'websocket', te: 'trailers', host: 'shop' }
    const response = await responseTo(open(entry, { headers: { ...headers, 'x-forwarded-for': '192.0.2.1' } }).end())
    expect(Object.keys(response.headers).sort()).toEqual(['connection', 'date', 'keep-alive', 'transfer-encoding'])
    expect(JSON.parse(await text(response)).headers).toEqual({
      host: 'shop',
      connection: 'keep-alive',
      'x-forwarded-for': '192.0.2.1, 127.0.0.1',
      'x-forwarded-proto': 'http',
      'hearsay-hops': '1',
      'hearsay-timeout-ms': expect.stringMatching(/^\d+$/),
    })
  })

  // regression: forwarded-request-loses-client-address
  it('lets no client push its address out with other headers', async () => {
    const [entry, owner] = await pair()
    const padded = (length: number) => ({
      headers: { host: 'shop', ...Object.fromEntries(Array.from({ length }, (_, i) => [`p${i}`, '1'])) },
    })
    expect(await call(entry, padded(1000))).toEqual([431, '']) // Node.js refuses these itself
    expect(await call(entry, padded(300))).toEqual(failure(400, 'ERR_TOO_LARGE'))
    owner.server.maxHeadersCount = 50
    expect(await call(entry, padded(200))).toEqual([431, ''])
    owner.server.maxHeadersCount = 1000
    expect((await echoed(entry, padded(200))).headers['x-forwarded-for']).toBe('127.0.0.1')
  })

  // regression: forwarded-request-loses-client-address
  it.each([{}, { 'x-user': 'guest' }])('lets no client remove a header that middleware has set: %o', async (sent) => {
    const [entry] = await pair()
    entry.server.prependListener('request', ({ headers }) => (headers['x-user'] = 'guest'))
    expect((await echoed(entry, { headers: { ...sent, connection: 'x-user' } })).headers['x-user']).toBe('guest')
  })

  it.each(['content-length', 'transfer-encoding'])('lets no client smuggle a request by removing %s', async (name) => {
    const [entry] = await pair()
    const body = 'GET /smuggled HTTP/1.1\r\nhost: a\r\n\r\n'
    const headers = { connection: name, [name]: name === 'content-length' ? body.length : 'chunked' }
    expect(await echoed(entry, { headers }, body)).toMatchObject({ body })
  })

  it.each(['-5', '1e3', 'NaN', '0', '99999999999999999999'])('ignores the forged budget %s', async (value) => {
    const [entry] = await pair(echo, { timeoutMs: 20_000 })
    const { headers } = await echoed(entry, { headers: { 'hearsay-hops': value, 'hearsay-timeout-ms': value } })
    expect(headers['hearsay-hops']).toBe('1')
    expect(Number(headers['hearsay-timeout-ms'])).toBeGreaterThan(1000)
  })

  it('lets no client extend its deadline, or be served by a member that is not the owner', async () => {
    const [entry] = await pair(echo, { timeoutMs: 20_000 })
    const { headers } = await echoed(entry, { headers: { 'hearsay-timeout-ms': '999999', connection: 'hearsay-hops' } })
    expect(Number(headers['hearsay-timeout-ms'])).toBeLessThanOrEqual(20_000)
    expect(headers['hearsay-hops']).toBe('1')
    expect(await call(entry, { headers: { 'hearsay-hops': '16', 'hearsay-timeout-ms': '4000' } })).toEqual(
      failure(508, 'ERR_TOO_MANY_HOPS'),
    )
  })

  it('relays an early response, and discards the rest of the upload', async () => {
    const [entry, owner] = await pair((_, response) => response.writeHead(413).end('too large'))
    const closed = once(owner.server, 'connection').then(([socket]) => new Promise((end) => socket.on('close', end)))
    const request = open(entry, { method: 'POST', headers: { connection: 'keep-alive' } })
    request.write('start')
    const response = await responseTo(request)
    await closed
    await once(request.end(Buffer.alloc(16 << 20)), 'finish')
    expect([response.statusCode, await text(response)]).toEqual([413, 'too large'])
  })

  it('relays a rejection from an owner that closes the connection during the upload', async () => {
    const [entry] = await pair((request, response) => {
      response.writeHead(413, { connection: 'close' }).end('too large', () => request.socket.resetAndDestroy())
    })
    for (let i = 0; i < 5; i++) {
      const request = open(entry, { method: 'POST', headers: { connection: 'keep-alive' } }).end(Buffer.alloc(5e6))
      expect((await responseTo(request)).statusCode).toBe(413)
    }
  })
})

describe('holding the key', () => {
  async function started(): Promise<{ owner: Site; request: ClientRequest; response: ServerResponse }> {
    let response: ServerResponse | undefined
    const [entry, owner] = await pair((_, pending) => (response = pending))
    const request = open(entry).end()
    await waitUntil('the handler runs', () => response !== undefined)
    return { owner, request, response: response as ServerResponse }
  }

  it('lasts until the response has finished', async () => {
    const { owner, request, response } = await started()
    response.write('start')
    await responseTo(request)
    expect(owner.view.held).toBe(1)
    response.end()
    await waitUntil('the key is released', () => owner.view.held === 0)
  })

  it('ends with 502 if the key moves before the handler has finished', async () => {
    const { owner, request, response } = await started()
    owner.view.eviction.abort()
    response.end('saved')
    expect((await responseTo(request)).statusCode).toBe(502)
  })

  it('lasts until the handler has finished if the client disconnects first', async () => {
    const { owner, request, response } = await started()
    request.destroy()
    await once(response, 'close')
    await sleep(60)
    expect(owner.view.held).toBe(1)
    response.end()
    await waitUntil('the key is released', () => owner.view.held === 0, { timeoutMs: 3000 })
  })

  type Handler = () => Promise<void>
  const options: ForwardOptions<IncomingMessage | FastifyRequest> = { key: () => 'k' }
  async function fastify(view: View, addRoute: (app: FastifyInstance) => unknown): Promise<Server> {
    const app = Fastify()
    app.addHook('onRequest', forwardToOwner(view, options))
    addRoute(app)
    await app.ready()
    return app.server
  }
  const FRAMEWORKS: Record<string, (view: View, handler: Handler) => Server | Promise<Server>> = {
    'node:http'(view, handler) {
      const forward = forwardToOwner(view, options)
      return createServer((request, response) => forward(request, response, handler as () => void))
    },
    Express: (view, handler) => createServer(express().use(forwardToOwner(view, options)).get('/', handler)),
    Fastify: (view, handler) => fastify(view, (app) => app.get('/', handler)),
    "a hook in a Fastify route's first request": (view, handler) =>
      fastify(view, (app) => app.addHook('onRequest', handler).get('/', () => '')),
    "Fastify's setNotFoundHandler()": (view, handler) => fastify(view, (app) => app.setNotFoundHandler(handler)),
  }

  it.each(Object.keys(FRAMEWORKS))('lasts for as long as an asynchronous handler runs: %s', async (name) => {
    const view = new View()
    const calls: (() => void)[] = []
    const port = await listen(
      (await FRAMEWORKS[name]?.(view, () => new Promise((end) => void calls.push(end)))) as Server,
    )
    const request = open({ port }).end()
    await waitUntil('the handler runs', () => calls.length === 1)
    request.destroy()
    // This key is released after the longest wait for a handler that gives no sign.
    const control = await started()
    control.request.destroy()
    await waitUntil('the control is released', () => control.owner.view.held === 0)
    expect(view.held).toBe(1)
    calls[0]?.()
    await sleep(120)
    if (name === 'node:http') expect(view.held).toBe(1) // a step without a promise may follow
    await waitUntil('the key is released', () => view.held === 0)
  })

  // Fastify's `return reply` never settles once the client has gone.
  it("ends after timeoutMs, with an error, if the client has gone and the handler's promise never settles", async () => {
    const owner = await site((): unknown => new Promise(() => {}), { timeoutMs: 200 })
    const request = open(owner).end()
    await waitUntil('the key is held', () => owner.view.held === 1)
    request.destroy()
    await waitUntil('the key is released', () => owner.view.held === 0)
    expect(owner.errors).toMatchObject([{ code: 'ERR_TIMEOUT' }])
  })

  it('lasts a while, but not for ever, if the client leaves an endless response', async () => {
    const { owner, request, response } = await started()
    response.write('event')
    ;(await responseTo(request)).destroy()
    await once(response, 'close')
    await sleep(60)
    expect(owner.view.held).toBe(1)
    await waitUntil('the key is released', () => owner.view.held === 0)
  })

  it('ends for pipelined requests whose client disconnects', async () => {
    const owner = await site((_, response) => response.write('event'))
    const socket = connect(owner.port, '127.0.0.1')
    socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(3))
    await once(socket, 'data')
    socket.destroy()
    await waitUntil('the key is released', () => owner.view.held === 0)
  })

  it('does not start for a client that disconnects during the handoff', async () => {
    let runs = 0
    const owner = await site((_, response) => response.end(String(++runs)))
    let finishHandoff = (): void => undefined
    owner.view.gate = new Promise((resolve) => (finishHandoff = resolve))
    const request = open(owner).end()
    const [, response] = await once(owner.server, 'request')
    request.destroy()
    await once(response, 'close')
    finishHandoff()
    expect([await call(owner), owner.errors]).toEqual([[200, '1'], []])
    await waitUntil('the key is released', () => owner.view.held === 0)
  })
})

describeBoth('retries and errors', () => {
  it('stops a request that two members pass back and forth', async () => {
    const [entry, owner] = await pair(echo, { maxHops: 4, timeoutMs: 4000 })
    owner.view.ownerPort = entry.port
    expect(await call(entry, { method: 'POST' }, 'body')).toEqual(failure(508, 'ERR_TOO_MANY_HOPS'))
  })

  it('waits for the members to agree for a time, however few hops are allowed', async () => {
    const [entry, owner] = await pair(echo, { maxHops: 2 })
    owner.view.ownerPort = entry.port
    const response = call(entry, { method: 'POST' }, 'body')
    await sleep(300)
    entry.view.ownerPort = 'self'
    expect(await response).toEqual([200, 'entry'])
  })

  it('slows such a request down until the members agree', async () => {
    const [entry, owner] = await pair()
    owner.view.ownerPort = entry.port
    const response = echoed(entry, { method: 'POST' }, 'body')
    await waitUntil('the request has returned', () => entry.view.asked > 1)
    await sleep(150)
    owner.view.ownerPort = 'self'
    expect(await response).toMatchObject({ body: 'body' })
  })

  it.each(['the owner listens', 'the key moves here'])('retries a refused POST until %s', async (ending) => {
    const entry = await site(echo)
    const [port] = (await freePorts(1)) as [number]
    entry.view.ownerPort = port
    const response = echoed(entry, { method: 'POST' }, 'body')
    await waitUntil('it has retried', () => entry.view.asked > 2)
    if (ending === 'the owner listens') await site(echo, {}, port)
    else entry.view.ownerPort = 'self'
    expect(await response).toMatchObject({ body: 'body' })
  })

  it('answers 503 if the owner never accepts a connection, and tells only onError its address', async () => {
    const entry = await site(echo, { timeoutMs: 300 })
    entry.view.ownerPort = (await freePorts(1))[0] as number
    const response = await call(entry)
    expect(response).toEqual(failure(503, 'ERR_UNAVAILABLE'))
    expect(response[1]).not.toContain('127.0.0.1')
    expect(entry.errors).toMatchObject([{ code: 'ERR_UNAVAILABLE' }])
  })

  it('names the tag that the owner lacks', async () => {
    const [entry] = await pair(echo, { port: 'web', timeoutMs: 100 })
    expect(await call(entry)).toEqual([503, expect.stringContaining('no port in its tag \\"web\\"')])
  })

  it.each([
    ['GET', undefined, 2],
    ['DELETE', undefined, 2],
    ['POST', undefined, 1],
    ['PUT', 'body', 1],
  ])('sends %s with the body %s %i times if a reused connection breaks', async (method, body, expected) => {
    let runs = 0
    const [entry] = await pair((request, response) => {
      if (request.url === '/warm') return void setTimeout(() => response.end(), 10)
      runs++
      request.socket.destroy()
    })
    await Promise.all([1, 2, 3].map(() => call(entry, { path: '/warm' })))
    expect([await call(entry, { method }, body), runs]).toEqual([failure(502, 'ERR_MEMBER_LOST'), expected])
  })

  it('hides a stale connection from an idempotent request', async () => {
    let runs = 0
    const [entry] = await pair((request, response) => (++runs === 2 ? request.socket.destroy() : response.end('ok')))
    await call(entry)
    expect(await call(entry)).toEqual([200, 'ok'])
  })

  it('answers 504 and disconnects from an owner that does not respond', async () => {
    const [entry, owner] = await pair(() => undefined)
    const closed = once(owner.server, 'connection').then(([socket]) => once(socket, 'close'))
    const headers = { 'hearsay-timeout-ms': 1000 }
    expect(await call(entry, { headers })).toEqual(failure(504, 'ERR_TIMEOUT'))
    await closed
  })

  it.each(['breaks off', 'stalls'])('does not let a response that %s look complete', async (fault) => {
    const [entry] = await pair(
      (request, response) => response.write('start', () => fault === 'stalls' || request.socket.destroy()),
      { timeoutMs: 1000 },
    )
    await expect(call(entry)).rejects.toMatchObject({ code: 'ECONNRESET' })
    expect(entry.errors).toMatchObject([{ code: 'ERR_MEMBER_LOST' }])
  })

  it('answers 502 if the response of the owner is invalid', async () => {
    const [entry] = await pair((request) => request.socket.end('HTTP/1.1 099 Odd\r\ncontent-length: 0\r\n\r\n'))
    expect(await call(entry)).toEqual(failure(502, 'ERR_MEMBER_LOST'))
  })

  it.each(['ERR_EMPTY_RING', 'ERR_BUSY', 'ERR_CLOSED'] as const)('answers 503 after %s', async (code) => {
    const owner = await site(echo)
    owner.view.acquire = () => Promise.reject(new HearsayError(code, 'no'))
    expect(await call(owner)).toEqual(failure(503, code))
  })

  it('answers 400 for a key that is too long', async () => {
    const owner = await site(echo)
    owner.view.acquire = () => Promise.reject(new HearsayError('ERR_TOO_LARGE', 'no'))
    expect(await call(owner)).toEqual(failure(400, 'ERR_TOO_LARGE'))
  })

  it('still forwards after its ring has closed', async () => {
    const [entry] = await pair()
    entry.view.emit('change', { members: entry.view.members() })
    entry.view.ownerPort = 'self'
    entry.view.acquire = () => Promise.reject(new HearsayError('ERR_CLOSED', 'closed'))
    expect(await echoed(entry, { path: '/a' })).toMatchObject({ url: '/a' })
  })

  it('answers 400 if the key function throws', async () => {
    const owner = await site(echo, { key: ({ url = '' }) => decodeURIComponent(url) })
    expect(await call(owner, { path: '/%' })).toEqual(failure(400, 'ERR_BAD_OPTION'))
  })

  it('rejects invalid arguments', () => {
    const key = (): string => ''
    const invalid = [{ key: undefined }, { port: 0 }, { port: '8080' }, { maxHops: 0 }, { timeoutMs: 0 }, { prot: 1 }]
    const error = expect.objectContaining({ code: 'ERR_BAD_OPTION' })
    for (const options of invalid) expect(() => forwardToOwner(new View(), { key, ...options } as never)).toThrow(error)
    expect(() => forwardToOwner({} as never, { key })).toThrow(error)
  })
})

describeBoth('frameworks', () => {
  const post = { method: 'POST', path: '/carts/7?x=1', headers: { 'content-type': 'application/json' } }

  async function expressSite(name: string, view: KeyOwners, parsesFirst = false): Promise<{ port: number }> {
    const app = express()
    if (parsesFirst) app.use(express.json())
    app.use('/carts/:id', forwardToOwner(view, { key: (request: Request<{ id: string }>) => request.params.id }))
    app.post('/carts/:id', express.json(), ({ params, body }, response) => response.json([name, params.id, body]))
    return { port: await listen(createServer(app)) }
  }

  async function fastifySite(name: string, view: KeyOwners): Promise<{ port: number }> {
    type Route = { Params: { id: string } }
    const app = Fastify()
    app.addHook('onRequest', forwardToOwner(view, { key: (request: FastifyRequest<Route>) => request.params.id }))
    app.post<Route>('/carts/:id', ({ params, body }) => [name, params.id, body])
    await app.ready()
    return { port: await listen(app.server) }
  }

  it.each([
    ['Express', expressSite],
    ['Fastify', fastifySite],
  ])('%s forwards by a route parameter, and parses the body on the owner', async (_, start) => {
    const entryView = new View()
    const ownerView = new View()
    const entry = await start('entry', entryView)
    const owner = await start('owner', ownerView)
    entryView.ownerPort = owner.port
    for (const to of [entry, owner]) expect(await call(to, post, '{"a":1}')).toEqual([200, '["owner","7",{"a":1}]'])
    expect((await call(entry, post, '{'))[0]).toBe(400)
    await waitUntil('the key is released', () => ownerView.held === 0)
    entryView.acquire = () => Promise.reject(new HearsayError('ERR_EMPTY_RING', 'empty'))
    expect(await call(entry, post, '{}')).toEqual(failure(503, 'ERR_EMPTY_RING'))
  })

  it('Express and Fastify forward to each other through a real ring, also after one has left it', async () => {
    const options = { bind: '127.0.0.1:0', key: keyed?.key, plugins: [ring()] }
    await using a = await createNode({ name: 'a', ...options })
    await using b = await createNode({ name: 'b', join: a.address, ...options })
    const ringA = a.ring('carts')
    const ringB = b.ring('carts')
    const sites = [await expressSite('a', ringA), await fastifySite('b', ringB)]
    for (const [i, node] of [a, b].entries()) node.setTags({ http: String(sites[i]?.port) })
    await Promise.all([ringA.ready(), ringB.ready()])
    const ownersOf = (id: string): Promise<unknown[]> =>
      Promise.all(
        sites.map(async (to) => JSON.parse((await call(to, { ...post, path: `/carts/${id}` }, '{}'))[1] ?? '')[0]),
      )
    const ids = ['a', 'b'].map((name) => '0123456789'.split('').find((id) => ringA.owner(id).name === name) as string)
    expect((await Promise.all(ids.map(ownersOf))).flat()).toEqual(['a', 'a', 'b', 'b'])
    await ringA.close()
    expect((await Promise.all(ids.map(ownersOf))).flat()).toEqual(['b', 'b', 'b', 'b'])
  })

  it('reports a body parser that runs first, even on the owner', async () => {
    const owner = await expressSite('owner', new View(), true)
    expect(await call(owner, post, '{}')).toEqual([500, expect.stringContaining('before any body parser')])
  })

  it('lets a request pass twice, and fails a handler that waits for its own key', async () => {
    await using node = await createNode({ bind: '127.0.0.1:0', plugins: [ring()] })
    const pages = node.ring('pages', { handle: () => 'served' })
    const app = express()
    for (let i = 0; i < 2; i++) app.use(forwardToOwner(pages, { key: () => 'k', port: 1 }))
    app.use((_, response) => void pages.request('k').catch(({ code }: HearsayError) => response.end(code)))
    expect((await call({ port: await listen(createServer(app)) }, { path: '/' }))[1]).toBe('ERR_DEADLOCK')
  })

  it('completes requests whose handlers call each other while their keys move', async () => {
    const started = new Set<string>()
    const errors = [] as unknown[]
    let isMoving = false
    const start = async (name: string, join: string[], weight: number) => {
      const server = createServer()
      const port = await listen(server)
      const node = await createNode({
        name,
        bind: '127.0.0.1:0',
        join,
        key: keyed?.key,
        tags: { http: `${port}` },
        plugins: [ring()],
      })
      const pages = node.ring('pages', { weight, state: new Map(), handoffTimeoutMs: 20_000, concurrent: true })
      const forward = forwardToOwner(pages, { key: ({ url }) => url?.split('/')[1] })
      const handle = async (path: string): Promise<string | undefined> => {
        const [, key = '', partner] = path.split('/')
        if (partner === undefined) return key
        started.add(key)
        await waitUntil('the keys to move', () => isMoving)
        return (await call({ port }, { path: `/${partner}` }))[1]
      }
      server.on('request', (request, response) =>
        forward(request, response, () => void handle(request.url ?? '').then((body) => response.end(body))),
      )
      node.on('warning', ({ code }) => code.includes('HANDOFF') && errors.push(code))
      await pages.ready()
      return { node, pages, port }
    }
    const a = await start('a', [], 1)
    const b = await start('b', [a.node.address], 0)
    try {
      const responses = Promise.all(['/x/y', '/y/x'].map((path) => call(a, { path })))
      await waitUntil('both handlers', () => started.size === 2)
      b.pages.setWeight(1)
      const drained = a.pages.drain()
      await waitUntil('the new owner', () => a.pages.members()[0]?.member.name === 'b')
      isMoving = true
      expect((await responses).map(([, body]) => body)).toEqual(['y', 'x'])
      expect([await drained, errors]).toEqual([{ unconfirmed: [] }, []])
    } finally {
      await Promise.all([a.node.close(), b.node.close()])
    }
  })
})
