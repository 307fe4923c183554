import { createSocket } from 'node:dgram'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, describe, expect, it } from 'vitest'
import { statuses } from '../../../../test/support/statuses.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { PacketCodec } from '../codec/index.ts'
import { AddressBook } from '../core/address-book.ts'
import { SWIM_TAGS } from '../core/tags.ts'
import { SERF_VERSIONS } from '../protocols/membership/swim/versions.ts'
import type { NodeOptions } from './api.ts'
import { openNode } from './create-node.ts'
import type { HearsayNode } from './hearsay-node.ts'
import { WriteBatcher } from './write-batcher.ts'
import { PacketConnectionPool } from './packet-connection-pool.ts'
import type { PacketFilter } from './socket-runtime.ts'
import { PLAIN_STREAMS } from './tls/stream-transport.ts'

const KEY = Buffer.alloc(32, 1).toString('base64')
const FAST = {
  probeIntervalMs: 100,
  probeTimeoutMs: 40,
  gossipIntervalMs: 20,
  suspicionMult: 4,
  pushPullIntervalMs: 400,
}
const open: HearsayNode[] = []

async function startNode(name: string, options: NodeOptions = {}, packetFilter?: PacketFilter): Promise<HearsayNode> {
  const settings = { bind: '127.0.0.1:0', swim: FAST, serf: { leavePropagateMs: 50 } }
  const node = await openNode({ name, ...settings, ...options }, packetFilter)
  open.push(node)
  return node
}

function allSeeAllAlive(nodes: readonly HearsayNode[]): boolean {
  return nodes.every((node) => nodes.every(({ name }) => statuses(node)[name] === 'alive'))
}

/** Creates three nodes; the second and third join the first. */
async function startThree(
  optionsFor: (name: string) => NodeOptions,
  packetFilter?: PacketFilter,
): Promise<[HearsayNode, HearsayNode, HearsayNode]> {
  const a = await startNode('a', optionsFor('a'), packetFilter)
  const b = await startNode('b', { ...optionsFor('b'), join: a.address }, packetFilter)
  const c = await startNode('c', { ...optionsFor('c'), join: a.address }, packetFilter)
  await waitUntil('all nodes are alive everywhere', () => allSeeAllAlive([a, b, c]))
  return [a, b, c]
}

async function eventReaches(from: HearsayNode, others: readonly HearsayNode[]): Promise<void> {
  const received = others.map((node) => new Promise((resolve) => node.once('event', resolve)))
  from.sendEvent('deploy')
  await Promise.all(received)
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()))
})

describe('nodes without UDP', () => {
  it('join, gossip, and detect failures and leaves', async () => {
    const [a, b, c] = await startThree(() => ({ transport: 'tcp', key: KEY }))
    await eventReaches(c, [a, b])
    await c.leave()
    await waitUntil('c has left', () => [a, b].every((node) => statuses(node)['c'] === 'left'))
    await b.close()
    await waitUntil('b is marked failed', () => statuses(a)['b'] === 'failed')
    expect(a.stats()).toMatchObject({ dropped: {}, packetsSent: a.stats().connectionPacketsSent })
    expect(a.stats().connectionPacketsReceived).toBeGreaterThan(0)
  })

  it('bind no UDP port', async () => {
    const node = await startNode('a', { transport: 'tcp' })
    const socket = createSocket('udp4')
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject)
      socket.bind({ address: '127.0.0.1', port: Number(node.address.split(':')[1]), exclusive: true }, resolve)
    })
    socket.close()
  })

  it('interoperate with nodes that use UDP', async () => {
    const [a, b, c] = await startThree((name) => ({ transport: name === 'b' ? 'tcp' : 'udp+tcp' }))
    const fails: string[] = []
    for (const node of [a, b, c]) node.on('fail', (member) => fails.push(member.name))
    await sleep(1500)
    await eventReaches(b, [a, c])
    expect(fails).toEqual([])
    expect(allSeeAllAlive([a, b, c])).toBe(true)
    expect(a.stats().packetsSent).toBeGreaterThan(a.stats().connectionPacketsSent)
  })
})

describe('a network that blocks one transport', () => {
  const blocked = { datagram: false, stream: false }
  const packetFilter: PacketFilter = (_address, _direction, transport) => !blocked[transport]

  it('falls back to TCP without false failures when UDP is blocked, and reports both changes', async () => {
    const nodes = await startThree(() => ({}), packetFilter)
    const [a, b, c] = nodes
    await waitUntil('datagrams get through', () => a.member('b')?.transports.datagram === 'up')
    const fails: string[] = []
    const changes: string[] = []
    for (const node of nodes) node.on('fail', (member) => fails.push(member.name))
    a.on('transport', (member, transport, isUp) => changes.push(`${member.name} ${transport} ${isUp ? 'up' : 'down'}`))
    blocked.datagram = true
    await waitUntil('a detects that UDP is down', () =>
      ['b', 'c'].every((name) => a.member(name)?.transports.datagram === 'down'),
    )
    await eventReaches(a, [b, c])
    a.aggregate('load').set(1)
    await waitUntil('aggregation gossip arrives over a connection', () =>
      Object.keys(b.stats().messagesReceived.connection ?? {}).some((name) => name.startsWith('aggregation')),
    )
    await sleep(1000)
    expect(fails).toEqual([])
    expect(allSeeAllAlive(nodes)).toBe(true)
    expect(a.stats().connectionPacketsSent).toBeGreaterThan(0)
    blocked.datagram = false
    await waitUntil('a detects that UDP is up', () =>
      ['b', 'c'].every((name) => a.member(name)?.transports.datagram === 'up'),
    )
    // on a busy machine, a late ack can look like another outage
    expect([...new Set(changes)].toSorted()).toEqual([
      'b datagram down',
      'b datagram up',
      'c datagram down',
      'c datagram up',
    ])
  })

  it('delivers aggregation gossip to a member whose inbound UDP is blocked', async () => {
    const dropInboundUdp: PacketFilter = (_address, direction, transport) =>
      transport === 'stream' || direction === 'out'
    const a = await startNode('a')
    const b = await startNode('b', { join: a.address }, dropInboundUdp)
    await waitUntil('both nodes are alive everywhere', () => allSeeAllAlive([a, b]))
    await waitUntil('b detects that UDP is down', () => b.member('a')?.transports.datagram === 'down')
    a.aggregate('load').set(1)
    await waitUntil('aggregation gossip arrives over a connection', () =>
      Object.keys(b.stats().messagesReceived.connection ?? {}).some((name) => name.startsWith('aggregation')),
    )
    expect(statuses(a)['b']).toBe('alive')
  })

  it('keeps members alive and warns when TCP is blocked', async () => {
    const [a, b] = await startThree(() => ({ swim: { ...FAST, streamTimeoutMs: 200 } }), packetFilter)
    const warnings: string[] = []
    a.on('warning', (warning) => warnings.push(warning.code))
    blocked.stream = true
    await waitUntil('a detects that TCP is down', () => a.member('b')?.transports.stream === 'down')
    expect(statuses(a)['b']).toBe('alive')
    expect(warnings).toContain('ERR_TRANSPORT_DOWN')
    blocked.stream = false
    await waitUntil('a detects that TCP is up', () => a.member('b')?.transports.stream === 'up')
    expect(b.isClosed).toBe(false)
  })
})

describe('nodes that dial each other simultaneously', () => {
  it('keep one connection and lose no messages', async () => {
    const count = 5
    const first = await startNode('n0')
    const rest = await Promise.all([1, 2, 3, 4].map((i) => startNode(`n${i}`, { join: first.address })))
    const nodes = [first, ...rest]
    const got = new Map<string, number>()
    const topics = nodes.map((node) => node.topic('updates'))
    for (const topic of topics) topic.on('message', ({ id }) => got.set(id, (got.get(id) ?? 0) + 1))
    await Promise.all(topics.map((topic) => topic.ready({ minPeers: count - 1 })))
    const ids: string[] = []
    const openSockets = (): number => process.getActiveResourcesInfo().filter((name) => name === 'TCPSocketWrap').length
    await waitUntil('each pair has one connection', async () => {
      for (const topic of topics) ids.push((await topic.publish('something')).id)
      return openSockets() === count * (count - 1)
    })
    await waitUntil('every node has every message', () => ids.every((id) => got.get(id) === count))
  })
})

/** Encodes an alive message for a member on loopback. */
function aliveMessage(node: string, port: number): Uint8Array {
  const book = new AddressBook()
  const codec = new PacketCodec({ book, bindPort: () => port })
  const peer = book.intern(Uint8Array.of(127, 0, 0, 1), port)
  const body = { incarnation: 1, node, peer, meta: Uint8Array.of(0xff, 0x80), versions: SERF_VERSIONS }
  return codec.encode({ tag: SWIM_TAGS.alive, ...body })
}

describe('a persistent connection', () => {
  async function dial(node: HearsayNode): Promise<{ socket: Socket; isClosed: () => boolean; read: () => string }> {
    const [host, port] = node.address.split(':')
    const socket = connect({ host: host ?? '', port: Number(port) })
    let isClosed = false
    let text = ''
    socket.on('error', () => {})
    socket.on('close', () => (isClosed = true))
    socket.on('data', (chunk: Buffer) => (text += chunk.toString('latin1')))
    await new Promise((resolve) => socket.once('connect', resolve))
    return { socket, isClosed: () => isClosed, read: () => text }
  }

  it('is closed after an invalid hello or packet length', async () => {
    const a = await startNode('a')
    for (const bytes of [
      Buffer.from('hello'),
      Buffer.from('hearsay-link/2\n\0\0'),
      Buffer.from('hearsay-link/1\n\x01\x02\0\0\0\0'),
      Buffer.from('hearsay-link/1\n\x01\x02\x7f\xff\xff\xff', 'latin1'),
    ]) {
      const { socket, isClosed } = await dial(a)
      socket.write(bytes)
      await waitUntil('the connection is closed', isClosed)
    }
    expect(statuses(a)).toEqual({ a: 'alive' })
    expect(a.stats().dropped).toEqual({ ERR_BAD_CONNECTION: 4 })
  })

  it('accepts input byte by byte, and counts and skips malformed packets', async () => {
    const a = await startNode('a', { compress: false })
    const { socket, read } = await dial(a)
    const ping = Buffer.from('0082a44e6f6465a161a55365714e6f05', 'hex') // ping for "a" with sequence number 5
    const frame = (bytes: Buffer): Buffer => Buffer.concat([Buffer.from([0, 0, 0, bytes.length]), bytes])
    const bytes = Buffer.concat([
      Buffer.from('hearsay-link/1\n\x01\x02'),
      frame(Buffer.from([0xff, 1, 2])),
      frame(Buffer.from([0])),
      frame(ping),
    ])
    for (const byte of bytes) {
      socket.write(Uint8Array.of(byte))
      await new Promise((resolve) => setImmediate(resolve))
    }
    await waitUntil('the ack arrives', () => read().includes('SeqNo'))
    expect(read().startsWith('hearsay-link/1\n')).toBe(true)
    expect(Object.values(a.stats().dropped).reduce((sum, count) => sum + count, 0)).toBe(2)
    socket.destroy()
  })

  it('is closed if it delivers no valid packet', async () => {
    const a = await startNode('a', { swim: { ...FAST, streamTimeoutMs: 200 } })
    for (const bytes of ['h', 'hearsay-link/1\n\x01\x02', 'hearsay-link/1\n\x01\x02\0\0\0\x01\xff']) {
      const { socket, isClosed } = await dial(a)
      socket.write(Buffer.from(bytes, 'latin1'))
      await waitUntil('the connection is closed', isClosed)
    }
    const { socket, isClosed } = await dial(a)
    const alive = aliveMessage('b', 0x102)
    socket.write(Buffer.concat([Buffer.from('hearsay-link/1\n\x01\x02\0\0\0'), Buffer.from([alive.length]), alive]))
    await sleep(600)
    expect(isClosed()).toBe(false)
    socket.destroy()
  })

  it('to a peer without support is abandoned, with a warning if there is no UDP', async () => {
    const server = createServer((socket) => {
      socket.on('error', () => {})
      socket.once('data', (first) => (first[0] === 0x68 ? socket.destroy() : undefined))
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const { port } = server.address() as { port: number }
    const a = await startNode('a', { transport: 'tcp' })
    const warnings: string[] = []
    a.on('warning', (warning) => warnings.push(warning.code))
    // announce a member at that port
    const { socket } = await dial(a)
    const alive = aliveMessage('b', port)
    socket.write(Buffer.concat([Buffer.from('hearsay-link/1\n\x01\x02\0\0\0'), Buffer.from([alive.length]), alive]))
    await waitUntil('a warns that b does not support connections', () => warnings.includes('ERR_NO_CONNECTION'))
    socket.destroy()
    server.close()
  })
})

describe('PacketConnectionPool', () => {
  const ip = Uint8Array.of(127, 0, 0, 1)
  const toClose: (() => void)[] = []
  afterEach(() => {
    for (const close of toClose.splice(0)) close()
  })

  /** Creates a listening pool that records the packets it receives. */
  async function peer(): Promise<{ pool: PacketConnectionPool; port: number; book: AddressBook; got: string[] }> {
    const got: string[] = []
    const book = new AddressBook()
    const server = createServer((socket) => socket.once('data', (first) => pool.accept(socket, ip, first)))
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const { port } = server.address() as { port: number }
    const batcher = new WriteBatcher(({ tag }) => Uint8Array.of(tag))
    const pool: PacketConnectionPool = new PacketConnectionPool({
      ...{ book, self: book.intern(ip, port), timeoutMs: 1000, idleMs: 400, transport: PLAIN_STREAMS },
      onPacket(bytes, _from, trust) {
        trust(false)
        got.push(bytes.join())
      },
      pack: (outgoing) => batcher.of(outgoing).bytes,
      onUnsupported: () => {},
      onFailed: () => {},
      onMalformed: () => {},
      onFallback: () => {},
    })
    toClose.push(() => {
      pool.close()
      server.close()
    })
    return { pool, port, book, got }
  }

  it('keeps a connection while either side sends, closes it when idle, and redials on demand', async () => {
    const [a, b] = [await peer(), await peer()]
    const openSockets = (): number => process.getActiveResourcesInfo().filter((name) => name === 'TCPSocketWrap').length
    const send = (from: typeof a, to: typeof a, tag: number): void =>
      from.pool.send(from.book.intern(ip, to.port), { message: { tag }, bytes: 1 })
    send(a, b, 1)
    await waitUntil('the first packet arrives', () => b.got.length === 1)
    for (let tag = 1; tag <= 10; tag++) {
      send(b, a, tag)
      await sleep(100)
    }
    expect([a.got.length, openSockets()]).toEqual([10, 2])
    await waitUntil('the idle connection closes', () => openSockets() === 0)
    send(b, a, 11)
    await waitUntil('the last packet arrives', () => a.got.length === 11)
  })
})
