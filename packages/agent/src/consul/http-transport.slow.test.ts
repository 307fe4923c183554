import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import { KeyedListeners, parseGoDuration } from 'hearsay-common'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { AgentAccess } from '../access/agent-access.ts'
import { serveClients } from '../http/serve-clients.ts'
import { RecentLog } from '../log/recent-log.ts'
import { RequestTimer } from '../metrics/request-times.ts'
import { Acl } from './acl.ts'
import { BlockingQueries } from './blocking.ts'
import { formatGoDuration } from './go-duration.ts'
import { HttpTransport } from './http-transport.ts'
import { jsonBody } from './json-body.ts'
import type { ConsulRequest, ConsulRoute } from './route.ts'
import { ConsulRouter } from './router.ts'

afterEach(() => void vi.useRealTimers())

/** Serves one route under `/x/`, as if its clients were at `address`. */
async function serve(handle: ConsulRoute['handle'], address = '127.0.0.1', acl = new Acl()) {
  const router = new ConsulRouter('dc1', new RecentLog(undefined))
  router.add([{ methods: ['GET', 'PUT'], path: '/x/', maxBodyBytes: 100, handle }])
  const access = new AgentAccess({})
  const authorizer = { hosts: () => [], permissionsOf: (request: ConsulRequest) => acl.permissionsOf(request, access) }
  const transport = new HttpTransport(router, new RequestTimer(), authorizer)
  const server = createServer()
  const sockets: Socket[] = []
  server.on('connection', (socket) => sockets.push(Object.defineProperty(socket, 'remoteAddress', { value: address })))
  const policy = { tokenNameOf: () => undefined, onEvicted: () => {} }
  serveClients(server, policy, (request, response) => transport.serve(request, response))
  await once(server.listen({ port: 0, host: '127.0.0.1', backlog: 2000 }), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const send = (text: string): Socket => {
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {})
    socket.write(text)
    return socket
  }
  const ask = async (text: string): Promise<string> => String((await once(send(text), 'data'))[0])
  return { server, sockets, send, ask }
}

const head = (line: string, ...headers: string[]): string =>
  [`${line} HTTP/1.1`, 'Host: localhost', ...headers, '', ''].join('\r\n')

describe('the HTTP transport of the Consul-compatible API', () => {
  it('decodes the path once without normalizing it, and keeps all digits of a bigint', async () => {
    const { ask } = await serve(({ rest }) => ({ json: { rest, flags: 3304740253564472344n } }))
    expect(await ask(head('GET /x/a/../b%2F%2520'))).toMatch(/\{"rest":"a\/..\/b\/%20","flags":3304740253564472344\}$/)
    expect(await ask(head('GET /x/?pretty'))).toContain('\n    "flags": 3304740253564472344\n')
  })

  it('refuses a body that is too large, whether or not its length is declared', async () => {
    const { ask } = await serve(() => ({}))
    expect(await ask(head('PUT /x/', 'Content-Length: 1000000000'))).toMatch(/^HTTP\/1.1 413/)
    const endless = `${head('PUT /x/', 'Transfer-Encoding: chunked')}ffff\r\n${'x'.repeat(101)}`
    expect(await ask(endless)).toMatch(/^HTTP\/1.1 413/)
  })

  it('gives up on a client that does not send its body, or does not read the response', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const { ask, send, sockets } = await serve(() => ({ body: Buffer.alloc(32 << 20) }))
    send(head('GET /x/')).pause()
    while (!sockets[0]?.writableLength) await nextTurn()
    const answer = ask(head('PUT /x/', 'Content-Length: 10'))
    while (vi.getTimerCount() < 2) await nextTurn()
    vi.advanceTimersByTime(30_000)
    expect(sockets[0].destroyed).toBe(true)
    expect(await answer).toMatch(/^HTTP\/1.1 408/)
  })

  it('closes a connection with too many pipelined requests', async () => {
    const { server, send, sockets } = await serve(() => new Promise(() => {}))
    send(head('GET /x/').repeat(33))
    await once(server, 'request')
    await nextTurn()
    expect(sockets[0]?.destroyed).toBe(true)
  })

  it('gives a remote client only the remote rules, and compresses its responses', async () => {
    const acl = new Acl({ openLoopback: true, anonymousRemote: ['kv:public/:read'] })
    const handle: ConsulRoute['handle'] = ({ permissions }) => ({ body: permissions.rules.join().padEnd(2000) })
    const { send } = await serve(handle, '::ffff:10.0.0.9', acl)
    const response = await buffer(send(head('GET /x/', 'Accept-Encoding: gzip', 'Connection: close')))
    expect(String(gunzipSync(response.subarray(response.indexOf('\r\n\r\n') + 4))).trim()).toBe('kv:public/:read')
  })
})

describe('blocking queries', () => {
  it('wakes 10,000 waiters over many turns of the event loop', async () => {
    const blocking = new BlockingQueries(() => ({ isConnected: true, lastContactMs: 0 }))
    const watchers = new KeyedListeners<string>()
    let index = 5
    const run = (seen: number): Promise<unknown> => {
      const request = { query: new URLSearchParams(`index=${seen}`), signal: new AbortController().signal }
      return blocking.run(
        request as ConsulRequest,
        { index: () => index, subscribe: (wake: () => void) => watchers.add('key', wake) },
        () => ({}),
      )
    }
    const waiting = Array.from({ length: 10_000 }, () => run(5))
    while (blocking.waiters < 10_000) await nextTurn()
    await expect(run(4)).resolves.toMatchObject({ headers: { 'X-Consul-Index': '5' } })
    index++
    watchers.notify('key')
    await waiting[0]
    await nextTurn()
    expect(blocking.waiters).toBeGreaterThan(9000)
    await Promise.all(waiting)
    expect(blocking.waiters).toBe(0)
  })
})

describe("Go's formats", () => {
  it('parses and prints durations', () => {
    const valid = ['120000ms', '1m0s', '1.5h', '1500µs', '-.5s', '0']
    expect(valid.map(parseGoDuration)).toEqual([120_000, 60_000, 5_400_000, 1.5, -500, 0])
    for (const text of ['', '5', '1d', 's', '1s ', '1e3s', '9999999h']) expect(parseGoDuration(text)).toBeUndefined()
    expect([0, 250, 1500, 60_000, 3_601_000].map(formatGoDuration)).toEqual(['0s', '250ms', '1.5s', '1m0s', '1h0m1s'])
  })

  it('reads JSON fields in any case, and names a field of the wrong type', () => {
    const body = jsonBody({ body: Buffer.from('{"name":"a","TAGS":null,"check":{"ttl":2000000,"port":"x"}}') })
    expect([body.string('Name'), body.strings('Tags'), body.object('Check')?.duration('TTL')]).toEqual([
      'a',
      undefined,
      2,
    ])
    expect(() => body.object('Check')?.integer('Port')).toThrow('Request decode failed: Check.Port must be an integer')
  })
})
