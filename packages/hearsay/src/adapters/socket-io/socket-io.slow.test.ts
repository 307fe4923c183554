import { EventEmitter } from 'node:events'
import { deserialize, serialize } from 'node:v8'
import { Server, type ServerOptions } from 'socket.io'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { waitUntilCollected } from '../../../../../test/support/heap.ts'
import { DirectClient, withoutNetwork } from '../../../../../test/support/socket-io-client.ts'
import type { HearsayNode, TopicGap } from '../../index.ts'
import { shardedMap, type ShardedMapApi } from '../../plugins.ts'
import { virtualNetwork, type VirtualNetworkOptions } from '../../testing/index.ts'
import { type AdapterOptions, createAdapter } from './index.ts'

const TOPIC = '_hearsay_socket.io/socket.io'
const NEVER = { requestsTimeout: 600_000 }

interface Site {
  readonly node: HearsayNode
  readonly io: Server
  readonly client: DirectClient
  readonly gaps: TopicGap[]
  readonly errors: Error[]
}

/** Starts three servers with one client each. socket.io's timers, and the adapter's, run in virtual time. */
async function start(
  network: VirtualNetworkOptions = {},
  adapter: AdapterOptions = {},
  server: Partial<ServerOptions> = {},
) {
  const net = virtualNetwork(network)
  vi.stubGlobal('setTimeout', (action: () => void, ms = 1) => {
    const timer = { cancel: net.setTimeout(action, ms), unref: () => timer }
    return timer
  })
  vi.stubGlobal('clearTimeout', (timer?: { cancel?(): void }) => timer?.cancel?.())
  const connect = async (io: Server, nsp?: string): Promise<DirectClient> => {
    const client = new DirectClient(io, nsp)
    while (client.id === '') await new Promise((resolve) => setImmediate(resolve))
    client.acknowledge = () => client.id
    return client
  }
  const serve = async (node: HearsayNode, options = adapter): Promise<Site> => {
    const gaps = [] as TopicGap[]
    const errors = [] as Error[]
    const io = withoutNetwork(new Server(server))
    io.adapter(
      createAdapter(node, { onGap: (gap) => gaps.push(gap), onError: (error) => errors.push(error), ...options }),
    )
    return { node, io, client: await connect(io), gaps, errors }
  }
  const nodes = await net.createCluster(3, (i) => ({ name: 'abc'[i] as string }))
  const [a, b, c] = (await Promise.all(nodes.map((node) => serve(node)))) as [Site, Site, Site]
  await net.advance(1000)
  const fetchIds = async (io: Server): Promise<string[]> => (await io.fetchSockets()).map(({ id }) => id).sort()
  return { net, a, b, c, serve, connect, fetchIds }
}

const idsOf = (...sites: Site[]): string[] => sites.map(({ client }) => client.id).sort()
const withCode = (code: string): unknown => expect.objectContaining({ name: 'HearsayError', code })

afterEach(() => void vi.unstubAllGlobals())

describe('events', () => {
  it('reach the selected rooms on every server, and only this one with the local flag', async () => {
    const { net, a, b, c } = await start()
    a.io.in([a.client.id, b.client.id]).socketsJoin('room')
    a.io.to('room').emit('in')
    a.io.except('room').emit('out')
    a.io.local.emit('local')
    a.io.in(b.client.id).socketsLeave('room')
    a.io.to('room').emit('left')
    a.io.in(c.client.id).disconnectSockets()
    await net.advance(100)
    expect([a, b, c].map(({ client }) => client.events.flat())).toEqual([['in', 'local', 'left'], ['in'], ['out']])
    expect([a, b, c].map(({ io }) => io.sockets.sockets.size)).toEqual([1, 1, 0])
  })

  it('reach remote clients in the same bytes as local ones', async () => {
    const { net, a, b } = await start()
    class Price {
      cents = 5
      get dollars(): number {
        return this.cents / 100
      }
    }
    let calls = 0
    const values = [new Date(5), new Price(), new Map([[1, 2]]), Number.NaN, undefined, '\ud800é\n', { f() {} }]
    const outgoing: unknown[] = []
    b.io.sockets.sockets.get(b.client.id)?.onAnyOutgoing((...event) => outgoing.push(event))
    a.io.emit('values', ...values, { toJSON: () => ++calls })
    a.io.emit('binary', values, Buffer.from([1]), { view: Buffer.from([1, 2, 3]).subarray(1) }, Buffer.alloc(0))
    await net.settle(a.io.timeout(1000).emitWithAck('acknowledged', values, Buffer.from([4])))
    expect(b.client.frames.slice(1)).toEqual(a.client.frames.slice(1))
    expect(b.client.events.map(([name]) => name)).toEqual(['values', 'binary', 'acknowledged'])
    expect(outgoing).toEqual(b.client.events)
  })

  it('leave for the other servers before the local clients are served', async () => {
    const { net, a } = await start()
    await net.advance(1000)
    const before = a.node.stats().bytesSent
    let sent = 0
    a.io.sockets.sockets.get(a.client.id)?.onAnyOutgoing(() => (sent = a.node.stats().bytesSent - before))
    a.io.emit('event', 'x'.repeat(1000))
    expect(sent).toBeGreaterThan(2000)
  })

  it('are encoded by a custom parser', async () => {
    class Encoder {
      encode = (packet: object): Buffer[] => [serialize({ ...packet })]
    }
    class Decoder extends EventEmitter {
      add = (frame: Buffer): boolean => this.emit('decoded', deserialize(frame))
      destroy(): void {}
    }
    const { net, a, b } = await start({}, {}, { parser: { Encoder, Decoder } })
    b.client.acknowledge = (_name, date) => date
    a.io.emit('at', new Date(5))
    const acks = await net.settle(a.io.to(b.client.id).timeout(1000).emitWithAck('echo', 7n))
    expect([b.client.events[0], acks]).toEqual([['at', new Date(5)], [7n]])
  })

  it.each([1, 2, 3, 4, 5])('follow socketsJoin() in order under loss and resets (seed %i)', async (seed) => {
    const { net, a, b, c } = await start({ seed, loss: 0.1, jitterMs: 20 })
    const expected: unknown[][] = []
    for (let i = 0; i < 40; i++) {
      a.io.socketsJoin(`room ${i}`)
      if (i % 7 === 3) net.resetConnections(b.node)
      if (i % 2 === 0) a.io.to(`room ${i}`).emit('event', i)
      else
        a.io
          .to(`room ${i}`)
          .timeout(60_000)
          .emit('event', i, () => {})
      a.io.socketsLeave(`room ${i}`)
      a.io.to(`room ${i}`).emit('too late')
      expected.push(['event', i])
      await net.advance(15)
    }
    await net.advance(10_000)
    for (const { client, gaps } of [a, b, c]) expect([client.events, gaps]).toEqual([expected, []])
  })

  it('are recovered after a short partition, and reported as a gap after a long one', async () => {
    const { net, a, b, c } = await start()
    for (const ms of [20_000, 100_000]) {
      net.partition([a.node, c.node], [b.node])
      a.io.emit('after', ms)
      await net.advance(ms)
      net.heal()
      await net.advance(20_000)
      expect(b.client.events).toEqual([['after', 20_000]])
      expect(b.gaps.some(({ reason, from }) => reason === 'lost' && from === 'a')).toBe(ms > 60_000)
    }
    expect(await net.settle(b.io.sockets.adapter.serverCount())).toBe(3)
  })

  it('stay within their key', async () => {
    const { net, a, b, serve, fetchIds } = await start()
    const other = await serve(b.node, { key: 'other' })
    a.io.emit('event')
    expect(await net.settle(fetchIds(other.io))).toEqual(idsOf(other))
    expect([b.client.events, other.client.events]).toEqual([[['event']], []])
  })
})

describe('calls', () => {
  it('collect sockets, acknowledgements and responses', async () => {
    const { net, a, b, c } = await start()
    Object.assign(b.io.sockets.sockets.get(b.client.id)?.data, { user: 'b', key: Buffer.from([1]) })
    const [remote] = await net.settle(a.io.in(b.client.id).fetchSockets())
    expect(remote).toMatchObject({ data: { user: 'b', key: Buffer.from([1]) }, rooms: new Set([b.client.id]) })
    expect(await net.settle(Promise.resolve(remote?.timeout(100)).then((to) => to?.emitWithAck('who')))).toBe(
      b.client.id,
    )
    expect((await net.settle(a.io.timeout(100).emitWithAck('who'))).sort()).toEqual(idsOf(a, b, c))
    expect(await net.settle(a.io.local.timeout(100).emitWithAck('who'))).toEqual(idsOf(a))
    b.io.on('double', (n, ack) => ack(2 * n))
    c.io.on('double', (_n, ack) => ack())
    expect(new Set(await net.settle(a.io.serverSideEmitWithAck('double', 4)))).toEqual(new Set([8, undefined]))
    expect(await net.settle(a.io.sockets.adapter.serverCount())).toBe(3)
  })

  it('time out with the responses so far, and leave nothing behind', async () => {
    const { net, a, b, c } = await start()
    c.client.acknowledge = undefined
    b.io.on('ask', (ack) => ack('b'))
    const { responses } = await net.settle(
      a.io
        .timeout(100)
        .emitWithAck('who')
        .catch((error) => error),
    )
    expect(responses.sort()).toEqual(idsOf(a, b))
    const error = await net.settle(a.io.serverSideEmitWithAck('ask').catch((thrown) => thrown))
    expect(error).toMatchObject({ code: 'ERR_TIMEOUT', message: expect.stringContaining('from c'), responses: ['b'] })
    expect(Reflect.get(c.io.sockets.sockets.get(c.client.id) as object, 'acks').size).toBe(0)
    expect(a.errors).toEqual([])
  })

  it.each(['response', 'confirmation'])('get each response once if a reset loses the %s', async (lost) => {
    const { net, a, b, c, fetchIds } = await start({ latency: 10 })
    await net.settle(fetchIds(a.io))
    await net.advance(1000)
    c.client.acknowledge = undefined
    const acks = a.io
      .timeout(3000)
      .emitWithAck('who')
      .catch(({ responses }) => responses)
    await net.advance(5)
    const heal = net.drop('tcp', [b.node], [a.node])
    await net.advance(50)
    if (lost === 'response') net.resetConnections(a.node) // otherwise it still arrives, after b has given up
    net.resetConnections(b.node)
    heal()
    expect((await net.settle(acks)).sort()).toEqual(idsOf(a, b))
  })

  it('fetch more than the limit of one message', async () => {
    const { net, a, b, connect } = await start()
    b.io.on('connection', (socket) => (socket.data = 'x'.repeat(1_000_000)))
    for (let i = 0; i < 18; i++) await connect(b.io)
    expect(await net.settle(a.io.fetchSockets())).toHaveLength(21)
  })

  const exits: Record<string, (net: ReturnType<typeof virtualNetwork>, site: Site) => Promise<unknown>> = {
    'closes its socket.io server': (net, { io }) => io.close().then(() => net.advance(20)),
    leaves: (net, { node }) => net.settle(node.leave()),
    crashes: async (net, { node }) => net.crash(node),
    'loses power': async (net, { node }) => net.cutPower(node),
    restarts: (net, { node }) => net.restart(node),
  }

  describe.each(Object.entries(exits))('stop waiting for a server that %s', (name, exit) => {
    it.each(['before', 'during'])('%s them', async (when) => {
      const { net, a, b, c, fetchIds } = await start({}, NEVER)
      await net.settle(fetchIds(a.io))
      await net.advance(100)
      c.client.acknowledge = undefined
      b.io.on('ask', (ack) => ack('b'))
      const exiting = when === 'before' ? exit(net, c) : undefined
      const results = Promise.all([
        a.io
          .timeout(600_000)
          .emitWithAck('who')
          .then((ids) => ids.sort()),
        a.io.serverSideEmitWithAck('ask'),
        fetchIds(a.io),
      ])
      const count = a.io.of('/').adapter.serverCount()
      let isSettled = false
      const outcome = results.catch(() => 'failed').finally(() => (isSettled = true))
      if (exiting === undefined) await net.advance(100)
      await (exiting ?? exit(net, c))
      const isKnown = (): boolean => {
        const member = a.node.member('c')
        return (
          c.io.sockets.sockets.size === 0 || member?.instance !== c.node.instance || /left|failed/.test(member.status)
        )
      }
      await net.until(isKnown)
      await net.advance(10)
      expect(isSettled).toBe(true)
      // A silent server may only be unreachable, and still have clients.
      const hasFailed = name === 'loses power'
      expect(await outcome).toEqual(hasFailed ? 'failed' : [idsOf(a, b), ['b'], expect.arrayContaining(idsOf(a, b))])
      expect(await count).toBeGreaterThanOrEqual(2) // it counts only the servers that respond
      expect(await net.settle(fetchIds(a.io), 20)).toEqual(idsOf(a, b))
    })
  })

  it.each([false, true])('succeed in time right after a crash (with a sharded map: %s)', async (hasMap) => {
    const { net, a, b, c, fetchIds } = await start({ plugins: hasMap ? [shardedMap()] : [] } as never)
    if (hasMap) for (const { node } of [a, b, c]) (node as HearsayNode & ShardedMapApi).shardedMap('sessions')
    await net.advance(10_000)
    net.crash(c.node)
    expect(await net.settle(fetchIds(a.io))).toEqual(idsOf(a, b))
  })

  it('list the rooms of all servers, like the Redis adapter', async () => {
    const { net, a, b, c } = await start()
    await c.io.sockets.sockets.get(c.client.id)?.join('lobby')
    const adapter = a.io.sockets.adapter as unknown as { allRooms(): Promise<Set<string>> }
    expect(await net.settle(adapter.allRooms())).toEqual(new Set([...idsOf(a, b, c), 'lobby']))
  })

  it('count all servers on a server that has not joined yet', async () => {
    const { net, a, b, c, serve, fetchIds } = await start()
    const d = await serve(await net.createNode({ name: 'd', join: 'a' }))
    expect(await net.settle(fetchIds(d.io))).toEqual(idsOf(a, b, c, d))
  })

  it('time out on a server that cannot reach its seeds', async () => {
    const { net, serve } = await start()
    const d = await serve(await net.createNode({ name: 'd', join: '10.9.9.9:7946' }))
    await net.advance(30_000)
    await expect(net.settle(d.io.fetchSockets())).rejects.toEqual(withCode('ERR_TIMEOUT'))
  })

  it('do not wait for a server without a port that has closed', async () => {
    const { net, a } = await start()
    const io = new Server({ adapter: createAdapter(await net.createNode({ join: 'a' })) })
    await net.advance(1000)
    await io.close()
    expect(await net.settle(a.io.sockets.adapter.serverCount())).toBe(3)
  })

  it('count a member whose server has just started, before its announcement arrives', async () => {
    const { net, a, b, c, serve, fetchIds } = await start()
    const node = await net.createNode({ name: 'd', join: 'a' })
    await net.advance(1000)
    net.addLatency(50, [node], [a.node])
    const d = await serve(node)
    expect(await net.settle(fetchIds(a.io))).toEqual(idsOf(a, b, c, d))
  })

  it('do not wait for a member without a server, or for a server that started too late for them', async () => {
    const { net, a, b, c, serve, fetchIds } = await start({}, NEVER)
    const node = await net.createNode({ name: 'd', join: 'a' })
    await net.createNode({ name: 'worker', join: 'a' })
    await net.advance(1000)
    const release = net.holdMessages(node)
    const early = fetchIds(a.io)
    await net.advance(500)
    const d = await serve(node)
    release()
    expect(await net.settle(early, 5000)).toEqual(idsOf(a, b, c))
    expect(await net.settle(fetchIds(a.io))).toEqual(idsOf(a, b, c, d))
  })

  it('count a server that replaces a closed one on the same node', async () => {
    const { net, a, b, c, serve, fetchIds } = await start()
    await c.io.close()
    expect(await net.settle(fetchIds(a.io))).toEqual(idsOf(a, b))
    const again = await serve(c.node)
    await net.settle(again.io.sockets.adapter.serverCount())
    expect(await net.settle(fetchIds(a.io))).toEqual(idsOf(a, b, again))
  })

  it('work in a disconnect listener while the server closes, as do events', async () => {
    const { net, a, b, c, fetchIds } = await start()
    c.io.sockets.sockets.get(c.client.id)?.on('disconnect', async () => c.io.emit('remaining', await fetchIds(c.io)))
    await c.io.close()
    await net.advance(100)
    expect([a.client.events, c.errors]).toEqual([[['remaining', idsOf(a, b)]], []])
    await net.advance(10_000)
    expect(c.node.stats().broadcasts?.subscriptions).toBe(0)
  })

  it('reject when the node closes, and later events are reported', async () => {
    const { net, a } = await start({}, NEVER)
    const pending = a.io.serverSideEmitWithAck('unanswered').catch((error) => error)
    await net.settle(a.node.close())
    expect(await net.settle(pending, 100)).toEqual(withCode('ERR_CLOSED'))
    await expect(a.io.fetchSockets()).rejects.toEqual(withCode('ERR_CLOSED'))
    expect(a.errors.splice(0)).toMatchObject([{ code: 'ERR_CLOSED', message: expect.stringContaining('miss events') }])
    a.io.emit('late')
    await net.advance(1)
    expect([a.client.events, a.errors]).toEqual([[['late']], [withCode('ERR_CLOSED')]])
  })
})

describe('dynamic namespaces', () => {
  it('work across servers, emit after their last socket has gone, and are released', async () => {
    const { net, a, b, connect } = await start({}, {}, { cleanupEmptyChildNamespaces: true })
    const namespaces: WeakRef<object>[] = []
    for (const { io } of [a, b])
      io.of(/^\/team/).on('connection', (socket) => {
        namespaces.push(new WeakRef(socket.nsp))
        socket.on('disconnect', () => socket.nsp.emit('gone'))
      })
    const visit = async (name: string): Promise<void> => {
      const first = await connect(a.io, name)
      const second = await connect(b.io, name)
      expect(await net.settle(a.io.of(name).fetchSockets())).toHaveLength(2) // c does not have the namespace
      first.close()
      await net.until(() => second.events.length === 1)
      second.close()
    }
    for (let i = 0; i < 30; i++) await visit(`/team-${i}`)
    await net.advance(6000)
    await waitUntilCollected(namespaces)
    expect([a.node.stats().broadcasts?.subscriptions, a.client.events]).toEqual([1, []])
  })
})

describe('bad input', () => {
  const circular: unknown[] = []
  circular.push(circular)
  const values: [string, unknown, string][] = [
    ['a circular value', circular, 'ERR_NOT_PLAIN'],
    ['a bigint', 1n, 'ERR_NOT_PLAIN'],
    ['a Blob', new Blob([]), 'ERR_NOT_PLAIN'],
    ['an oversized value', Buffer.alloc(16 * 1024 * 1024), 'ERR_TOO_LARGE'],
  ]

  it('an oversized event reaches the local clients, and is reported', async () => {
    const { net, a, b } = await start()
    const value = Buffer.alloc(16 * 1024 * 1024)
    const room = 'x'.repeat(16 * 1024 * 1024)
    a.io.emit('large', value)
    const acks = a.io.timeout(100).emitWithAck('acknowledged', value)
    await expect(net.settle(acks)).rejects.toMatchObject({ responses: [a.client.id] })
    a.io.socketsJoin(room)
    a.io.to(room).emit('in the room')
    await net.advance(200)
    expect(a.client.events.map(([name]) => name)).toEqual(['large', 'acknowledged', 'in the room'])
    expect([a.errors, b.client.events, b.gaps]).toEqual([Array(4).fill(withCode('ERR_TOO_LARGE')), [], []])
    expect(() => a.io.serverSideEmit('bad', value)).toThrow(withCode('ERR_TOO_LARGE'))
    await expect(a.io.serverSideEmitWithAck('bad', value)).rejects.toEqual(withCode('ERR_TOO_LARGE'))
  })

  const fromClients: typeof values = [
    ...values,
    ['a deeply nested value', JSON.parse(`${'['.repeat(20_000)}${']'.repeat(20_000)}`), 'ERR_NOT_PLAIN'],
    ['a forged attachment', [{ _placeholder: true, num: 9 }, Buffer.from([1])], 'ERR_NOT_PLAIN'],
  ]

  it.each(fromClients)('%s in a socket is left out of fetchSockets(), and reported', async (_name, value, code) => {
    const { net, a, b, connect } = await start()
    const other = await connect(b.io)
    Object.assign(b.io.sockets.sockets.get(b.client.id)?.data, { value, user: 'a' })
    Object.assign(b.io.sockets.sockets.get(other.id)?.handshake.auth ?? {}, { value })
    Object.assign(b.io.sockets.sockets.get(other.id)?.data, { user: 'b' })
    const sockets = await net.settle(a.io.fetchSockets())
    expect(sockets).toHaveLength(4)
    expect(sockets.find(({ id }) => id === b.client.id)?.data).toEqual({ user: 'a' })
    expect(sockets.find(({ id }) => id === other.id)).toMatchObject({ handshake: { url: '/' }, data: { user: 'b' } })
    expect(b.errors).toEqual([withCode(code), withCode(code)])
  })

  it.each(fromClients)("%s in a client's acknowledgement affects no other", async (_name, value, code) => {
    const { net, a, b, c, connect } = await start()
    const other = await connect(b.io)
    b.client.acknowledge = undefined
    const socket = b.io.sockets.sockets.get(b.client.id) as object
    const acks = a.io.timeout(1000).emitWithAck('who')
    await net.until(() => b.client.events.length > 0)
    for (const ack of Reflect.get(socket, 'acks').values()) ack(value)
    expect((await net.settle(acks)).sort()).toEqual([...[...idsOf(a, c), other.id].sort(), undefined])
    expect(b.errors).toEqual([withCode(code)])
  })

  it('a forged attachment in serverSideEmit() is an error for the caller, and no gap for the others', async () => {
    const { a } = await start()
    expect(() => a.io.serverSideEmit('bad', fromClients.at(-1)?.[1])).toThrow(withCode('ERR_NOT_PLAIN'))
  })

  it.each(values.slice(0, 3))('%s is an error for the caller, and reaches no client', async (_name, value, code) => {
    const { net, a, b } = await start()
    expect(() => a.io.emit('bad', value)).toThrow(withCode(code))
    expect(() => a.io.serverSideEmit('bad', value)).toThrow(withCode(code))
    await expect(a.io.timeout(100).emitWithAck('bad', value)).rejects.toEqual(withCode(code))
    await expect(a.io.serverSideEmitWithAck('bad', value)).rejects.toEqual(withCode(code))
    a.io.emit('good')
    await net.advance(200)
    expect([a.client.events, b.client.events, a.errors, b.gaps]).toEqual([[['good']], [['good']], [], []])
  })

  it.each(values)('%s in a response is an error for the caller', async (_name, value, code) => {
    const { net, a, b, c } = await start({}, NEVER)
    b.io.on('ask', (ack) => ack(value))
    await expect(net.settle(a.io.serverSideEmitWithAck('ask'))).rejects.toEqual(withCode(code))
    expect(await net.settle(a.io.in(c.client.id).fetchSockets())).toHaveLength(1)
  })

  it('from another member is a gap', async () => {
    const { net, a, b } = await start()
    const payloads = [
      '',
      'text',
      '[null,[]]\n',
      '[{"type":"join","nsp":"/","targets":1},[]]\n',
      '[{"type":"remind","instance":"1"},[]]\n',
      '[{"type":"fetch","nsp":"/","call":null},[]]\n',
      '[{"type":"broadcast","nsp":"/"},[9]]\nshort',
      '[{"type":"emit","nsp":"/"},[1]]\n?',
    ]
    for (const payload of payloads) await a.node.topic(TOPIC).publish(payload)
    a.io.emit('good')
    await net.advance(100)
    expect(b.gaps.map(({ reason }) => reason)).toEqual(payloads.map(() => 'undecodable'))
    expect(b.client.events).toEqual([['good']])
  })

  it('for createAdapter() is rejected', async () => {
    const { net, a } = await start()
    const invalid = [null, { key: '' }, { key: 7 }, { requestsTimeout: 0 }, { onGap: 1 }, { parser: {} }]
    for (const options of invalid)
      expect(() => createAdapter(a.node, options as never)).toThrow(withCode('ERR_BAD_OPTION'))
    for (const node of [undefined, Promise.resolve(a.node)])
      expect(() => createAdapter(node as never)).toThrow(withCode('ERR_BAD_OPTION'))
    expect(() => new Server({ adapter: createAdapter(a.node) })).toThrow(withCode('ERR_BAD_OPTION'))
    const adapter = createAdapter(a.node, { key: 'other' })
    expect(() => new Server({ adapter, connectionStateRecovery: {} })).toThrow(withCode('ERR_UNSUPPORTED'))
    const silent = await net.createNode({ broadcasts: false })
    expect(() => createAdapter(silent)).toThrow(withCode('ERR_UNSUPPORTED'))
  })
})
