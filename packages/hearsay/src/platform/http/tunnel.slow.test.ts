import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type RequestListener, request as httpRequest } from 'node:http'
import { type AddressInfo, connect, createServer as createTcpServer, type Server, Socket } from 'node:net'
import { buffer, text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import type { HearsayError } from 'hearsay-common'
import { describe, expect, it, onTestFinished } from 'vitest'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { type OpenRing, ring } from '../../features/ring/index.ts'
import { createNode } from '../create-node.ts'
import { createKeyPair } from '../identity.ts'
import type { NodeOptions } from '../options.ts'
import { type ForwardOptions, forwardToOwner } from './index.ts'

const KEY = randomBytes(32)
const echo: RequestListener = (request, response) => request.pipe(response.setHeader('set-cookie', 'new=secret'))

async function listen(server: Server): Promise<number> {
  const sockets: Socket[] = []
  server.on('connection', (socket) => sockets.push(socket))
  onTestFinished(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

/** Starts a TCP relay, which stands for the network between two members. */
async function startWire(port: number) {
  const wire = {
    target: port,
    bytes: '',
    connections: 0,
    /** Changes the bytes from the owner. Returning undefined closes the connection instead. */
    alter: (chunk: Buffer): Buffer | undefined => chunk,
  }
  const relay = createTcpServer((near) => {
    wire.connections++
    const far = connect(wire.target, '127.0.0.1')
    near.on('data', (chunk: Buffer) => (wire.bytes += chunk.toString('latin1'))).pipe(far)
    far.on('data', (chunk: Buffer) => {
      wire.bytes += chunk.toString('latin1')
      const altered = wire.alter(chunk)
      if (altered === undefined) near.end()
      else near.write(altered)
    })
    far.on('error', () => undefined).on('close', () => near.end())
    near.on('error', () => undefined).on('close', () => far.destroy())
  })
  return Object.assign(wire, { port: await listen(relay) })
}

async function startMember(node: NodeOptions, weight: number, handler = echo, options: Partial<ForwardOptions> = {}) {
  const server = createServer()
  const port = await listen(server)
  const wire = await startWire(port)
  const own = await createNode({
    bind: '127.0.0.1:0',
    key: KEY,
    ...node,
    tags: { http: `${wire.port}` },
    plugins: [ring()],
  })
  onTestFinished(() => own.close())
  const pages = own.ring('pages', { weight, concurrent: true })
  const errors: HearsayError[] = []
  const forward = forwardToOwner(pages, { key: () => 'k', onError: (error) => errors.push(error), ...options })
  server.on('request', (request, response) => forward(request, response, () => handler(request, response)))
  await pages.ready()
  return { node: own, pages, server, port, wire, errors, keyring: (pages as OpenRing).plugin.keyring }
}

/** Starts the owner of all keys, and a member that forwards to it. */
async function pair(handler = echo, options: Partial<ForwardOptions> = {}, nodes: readonly NodeOptions[] = []) {
  const owner = await startMember({ name: 'owner', ...nodes[0] }, 1, handler)
  const entry = await startMember({ name: 'entry', join: owner.node.address, ...nodes[1] }, 0, handler, options)
  await waitUntil('the entry knows the owner', () => entry.pages.members().some(({ member }) => !member.self))
  return { owner, entry, wire: owner.wire }
}

async function send({ port }: { port: number }, body?: string | Buffer): Promise<IncomingMessage> {
  const method = body === undefined ? 'GET' : 'POST'
  const headers = { cookie: 'old=secret' }
  const request = httpRequest({ host: '127.0.0.1', port, method, path: '/secret', headers, agent: false }).end(body)
  request.on('error', () => undefined)
  return (await once(request, 'response'))[0] as IncomingMessage
}

function strictPair(): NodeOptions[] {
  const [owner, entry] = [createKeyPair(), createKeyPair()]
  const allow = { owner: owner.publicKey, entry: entry.publicKey }
  return [owner, entry].map(({ privateKey }) => ({ strict: { privateKey, allow } }))
}

describe('the bytes between two members', () => {
  it.each([
    ['a key', (): NodeOptions[] => []],
    ['strict mode', strictPair],
  ])('show no URL, cookie or body with %s', async (_, nodes) => {
    const { entry, wire } = await pair(echo, {}, nodes())
    const response = await send(entry, 'secret body')
    expect([response.headers['set-cookie'], await text(response)]).toEqual([['new=secret'], 'secret body'])
    expect(wire.connections).toBe(1)
    expect(wire.bytes).not.toContain('secret')
  })

  it('show nothing when a request is repeated on a new connection', async () => {
    let runs = 0
    const { entry, wire } = await pair((request, response) =>
      ++runs === 2 ? request.socket.destroy() : response.end(),
    )
    for (let i = 0; i < 2; i++) await text(await send(entry))
    expect([runs, wire.connections]).toEqual([3, 2])
    expect(wire.bytes).not.toContain('secret')
  })

  it('are plain HTTP with the option insecure', async () => {
    const { entry, wire } = await pair(echo, { insecure: true })
    expect(await text(await send(entry, 'secret body'))).toBe('secret body')
    expect(wire.bytes).toContain('cookie: old=secret')
  })

  it('cannot be changed', async () => {
    const { entry, wire } = await pair()
    await text(await send(entry, 'first'))
    wire.alter = (chunk) => chunk.fill(~(chunk.at(-1) as number), chunk.length - 1)
    const outcome = await send(entry, 'second').then(text).catch(String)
    expect(outcome).toMatch(/ERR_MEMBER_LOST|aborted|hang up/)
    expect(entry.errors).toMatchObject([{ cause: expect.any(Error), code: 'ERR_MEMBER_LOST' }])
  })

  it.each([false, true])('show whether a response without a length is complete (cut: %s)', async (isCut) => {
    let socket: Socket | undefined
    const { entry, wire } = await pair((request) => (socket = request.socket).write('HTTP/1.1 200 OK\r\n\r\nstart'))
    const response = await send(entry)
    if (isCut) wire.alter = () => undefined
    socket?.end(' and end')
    expect(await text(response).catch(({ code }: HearsayError) => code)).toBe(isCut ? 'ECONNRESET' : 'start and end')
  })
})

describe('a server in place of the owner gets no request', () => {
  async function expectRefusal({ entry, wire }: Awaited<ReturnType<typeof pair>>, cause: string): Promise<void> {
    const response = await send(entry, 'secret body')
    expect([response.statusCode, await text(response)]).toEqual([503, expect.stringContaining('no encrypted')])
    expect(String(entry.errors[0]?.cause)).toContain(cause)
    expect(wire.bytes).not.toContain('secret')
  }

  it.each([
    ['refuses the tunnel', 'HTTP/1.1 405 Method Not Allowed\r\n\r\n', '405'],
    ['lacks the key', `HTTP/1.1 200 OK\r\n\r\n\0\x30${'x'.repeat(48)}`, 'lacks the cluster key'],
  ])('if it %s', async (_, reply, cause) => {
    const members = await pair(echo, { timeoutMs: 500 })
    members.wire.target = await listen(createTcpServer((socket) => socket.on('error', () => undefined).write(reply)))
    await expectRefusal(members, cause)
  })

  it('in strict mode, if it has only the cluster key', async () => {
    await startMember({ name: 'outsider' }, 1) // the first node of a process that has the key accepts the tunnel
    await expectRefusal(await pair(echo, { timeoutMs: 500 }, strictPair()), 'not a trusted member')
  })
})

describe('a tunnel', () => {
  it('looks like a plain connection from the forwarding member to the handler', async () => {
    const { entry, owner } = await pair(({ socket }, response) =>
      response.end(
        JSON.stringify([socket instanceof Socket, 'encrypted' in socket, socket.remoteAddress, socket.localPort]),
      ),
    )
    expect(JSON.parse(await text(await send(entry)))).toEqual([true, false, '127.0.0.1', owner.port])
  })

  it("closes the owner's response if the client disconnects", async () => {
    let isClosed = false
    const { entry } = await pair((_, response) => response.on('close', () => (isClosed = true)).write('event'))
    const response = await send(entry)
    expect(isClosed).toBe(false)
    response.destroy()
    await waitUntil('the response closes', () => isClosed)
  })

  it('closes without an error when it is idle', async () => {
    const { entry, owner } = await pair()
    const errors: unknown[] = []
    Object.assign(owner.server, { keepAliveTimeout: 2000, keepAliveTimeoutBuffer: 0 })
    owner.server.on('clientError', (error) => errors.push(error))
    await text(await send(entry))
    await waitUntil(
      'the connection closes',
      async () => (await promisify(owner.server.getConnections.bind(owner.server))()) === 0,
    )
    expect([await text(await send(entry, 'again')), errors, entry.errors]).toEqual(['again', [], []])
  })

  it('carries bodies of many records', async () => {
    const body = randomBytes(3_000_001)
    expect((await buffer(await send((await pair()).entry, body))).equals(body)).toBe(true)
  })

  it.each(['request', 'response'])('stops the writer of a %s that is not read', async (direction) => {
    const piece = Buffer.alloc(1 << 16)
    let writer: NodeJS.WritableStream | undefined
    let reader: IncomingMessage | undefined
    const { entry, owner } = await pair((request, response) => {
      if (direction === 'request') reader = request
      else (writer = response).write(piece)
    })
    owner.node.setTags({ http: `${owner.port}` }) // the relay has no backpressure
    await waitUntil('the tag arrives', () => entry.node.member('owner')?.tags['http'] === `${owner.port}`)
    if (direction === 'response') reader = await send(entry)
    else writer = httpRequest({ host: '127.0.0.1', port: entry.port, method: 'POST' }).on('error', () => undefined)
    const total = 1024 * piece.length
    let written = 0
    const writing = (async () => {
      for (; written < total; written += piece.length) if (!writer?.write(piece)) await once(writer as Socket, 'drain')
      writer?.end()
    })()
    let before = -1
    await waitUntil('the writer stops', () => reader !== undefined && before === (before = written))
    expect(written).toBeLessThan(total)
    expect((await buffer(reader as IncomingMessage)).length).toBeGreaterThanOrEqual(total)
    await writing
  })

  it('works during a change of the key, and is not kept after its key was removed', async () => {
    const { entry, owner, wire } = await pair()
    const next = randomBytes(32)
    owner.keyring?.replace([next, KEY])
    entry.keyring?.replace([KEY, next])
    expect(await text(await send(entry, 'during'))).toBe('during')
    for (const { keyring } of [entry, owner]) keyring?.replace([next])
    for (const body of ['last', 'after']) expect(await text(await send(entry, body))).toBe(body)
    expect(wire.connections).toBe(2)
  })

  it("leaves other CONNECT requests and upgrades to the application's listeners", async () => {
    const { entry, owner } = await pair()
    const ask = (head: string): Promise<string> =>
      text(connect(owner.port, '127.0.0.1').end(`${head}\r\nhost: a\r\n\r\n`))
    expect(await ask('CONNECT a:1 HTTP/1.1')).toBe('')
    expect(await ask('CONNECT hearsay.invalid:1 HTTP/1.1')).toBe('')
    expect(await ask(`CONNECT hearsay.invalid:1 HTTP/1.1\r\nhearsay-handshake: ${'A'.repeat(64)}`)).toBe('')
    const seen: unknown[] = []
    for (const event of ['connect', 'upgrade'])
      owner.server.on(event, ({ url }: IncomingMessage, socket: Socket) => seen.push(url) && socket.end(event))
    expect(await ask('CONNECT a:1 HTTP/1.1')).toBe('connect')
    expect(await ask('GET /ws HTTP/1.1\r\nconnection: upgrade\r\nupgrade: websocket')).toBe('upgrade')
    expect([await text(await send(entry, 'body')), seen]).toEqual(['body', ['a:1', '/ws']])
  })
})
