import { createSocket } from 'node:dgram'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, describe, expect, it } from 'vitest'
import { statuses } from '../../../../test/support/statuses.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { PacketCodec } from '../codec/index.ts'
import { AddressBook } from '../core/address-book.ts'
import { writeTrailer } from '../node/metadata.ts'
import type { HearsayNode } from '../assembly/plan-node.ts'
import { type Alive, SWIM_TAGS } from '../membership/swim/messages.ts'
import { SERF_VERSIONS } from '../membership/swim/versions.ts'
import { openNode } from './create-node.ts'
import type { NodeOptions } from './options.ts'
import type { PacketFilter } from './packet-filter.ts'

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
    expect(a.stats()).toMatchObject({ packetsSent: a.stats().connectionPacketsSent })
    const { dropped } = a.stats()
    expect(dropped).toEqual({})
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
  afterEach(() => void Object.assign(blocked, { datagram: false, stream: false }))

  // A busy machine can delay any probe, so assembly/pause-tolerance.slow.test.ts checks the timing in virtual time.
  it('falls back to TCP when UDP is blocked, and reports both changes', async () => {
    const nodes = await startThree(() => ({ swim: { ...FAST, pauseToleranceMs: 10_000 } }), packetFilter)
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
    const answeredProbes = (): number => a.stats().probes - a.stats().failedProbes
    const before = answeredProbes()
    await waitUntil('probes succeed without UDP', () => answeredProbes() > before + 10 && allSeeAllAlive(nodes))
    expect(fails).toEqual([])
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
    await waitUntil('b is alive', () => statuses(a)['b'] === 'alive') // a busy machine can cause a brief suspicion
  })

  it('keeps members alive and warns when TCP is blocked', async () => {
    const [a, b] = await startThree(
      () => ({ swim: { ...FAST, pauseToleranceMs: 10_000, streamTimeoutMs: 200 } }),
      packetFilter,
    )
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

/** Encodes an alive message for a member on loopback: a hearsay node if it has an instance id, else a Serf agent. */
function aliveMessage(node: string, port: number, instance?: number): Uint8Array {
  const book = new AddressBook()
  const codec = new PacketCodec({ book, bindPort: () => port })
  const peer = book.intern(Uint8Array.of(127, 0, 0, 1), port)
  const meta = Uint8Array.of(0xff, 0x80, ...(instance === undefined ? [] : writeTrailer(instance, [])))
  const alive: Alive = { tag: SWIM_TAGS.alive, incarnation: 1, node, peer, meta, versions: SERF_VERSIONS }
  return codec.encode(alive)
}

function withLength(bytes: Iterable<number>): number[] {
  const all = [...bytes]
  return [all.length >> 8, all.length & 255, ...all]
}

/** The marker, the wire version, and a handshake record without a label or a key. */
const HANDSHAKE = [0x68, 2, ...withLength([0])]
const HELLO = [...HANDSHAKE, ...withLength([0, ...aliveMessage('client', 0x102, 77)])]

function packetRecord(packet: Iterable<number>): number[] {
  return withLength([0, ...withLength(packet)])
}

/** A raw TCP client. */
class Client {
  readonly socket: Socket
  isClosed = false
  received = ''

  constructor(node: HearsayNode, bytes: readonly number[] = []) {
    const [host = '', port] = node.address.split(':')
    this.socket = connect({ host, port: Number(port), noDelay: true })
    this.socket.on('error', () => {}) // a reset also counts as a close
    this.socket.on('close', () => (this.isClosed = true))
    this.socket.on('data', (chunk: Buffer) => (this.received += chunk.toString('latin1')))
    this.socket.write(Uint8Array.from(bytes))
  }
}

function clients(count: number, node: HearsayNode, bytes?: readonly number[]): Client[] {
  return Array.from({ length: count }, () => new Client(node, bytes))
}

describe('a persistent connection', () => {
  it('is closed after an invalid version, handshake, hello or frame', async () => {
    const a = await startNode('a')
    const inputs = [
      [...Buffer.from('hearsay-link/1\n')],
      [0x68, 2, 0xff, 0xff],
      [0x68, 2, ...withLength([0, 1, 2])],
      [...HANDSHAKE, ...withLength([0, 0xff])],
      [...HANDSHAKE, ...withLength([0, ...aliveMessage('serf', 0x102)])],
      [...HELLO, ...withLength([99])],
      [...HELLO, ...withLength([0, 0, 5, 1])],
    ]
    for (const bytes of inputs) {
      const client = new Client(a, bytes)
      await waitUntil('the connection is closed', () => client.isClosed)
    }
    expect(statuses(a)).toEqual({ a: 'alive' })
    expect(a.stats().dropped).toEqual({ ERR_MALFORMED: inputs.length })
  })

  it('accepts input byte by byte, and counts and skips malformed packets', async () => {
    const a = await startNode('a', { compress: false })
    const client = new Client(a)
    const ping = Buffer.from('0082a44e6f6465a161a55365714e6f05', 'hex') // ping for "a" with sequence number 5
    for (const byte of [...HELLO, ...packetRecord([0xff, 1, 2]), ...packetRecord([0]), ...packetRecord(ping)]) {
      client.socket.write(Uint8Array.of(byte))
      await new Promise((resolve) => setImmediate(resolve))
    }
    await waitUntil('the ack arrives', () => client.received.includes('SeqNo'))
    expect(client.received.startsWith('h\x02\0\x01\0')).toBe(true)
    expect(Object.values(a.stats().dropped).reduce((sum, count) => sum + count, 0)).toBe(2)
  })

  it('is closed if the handshake is not completed in time', async () => {
    const a = await startNode('a', { swim: { ...FAST, streamTimeoutMs: 200 } })
    const complete = new Client(a, [...HELLO, ...withLength([4])])
    for (const bytes of [[], [0x68], HANDSHAKE, HELLO]) {
      const client = new Client(a, bytes)
      await waitUntil('the connection is closed', () => client.isClosed)
    }
    expect(complete.isClosed).toBe(false)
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
    const announcer = new Client(a, [...HELLO, ...packetRecord(aliveMessage('b', port))])
    await waitUntil('a warns that b does not support connections', () => warnings.includes('ERR_PROTOCOL_MISMATCH'))
    announcer.socket.destroy()
    server.close()
  })

  it('that a former member closes unanswered, as while it exits, does not count as unsupported', async () => {
    const [a, b] = await startThree(() => ({ transport: 'tcp' }))
    await b.close()
    await waitUntil('b is marked failed', () => statuses(a)['b'] === 'failed')
    await Promise.all(open.splice(2).map((node) => node.close()))
    let attempts = 0
    const server = createServer((socket) => {
      socket.on('error', () => {})
      socket.once('data', (first) => ((attempts += Number(first[0] === 0x68)), socket.destroy()))
    }).listen(Number(b.address.split(':')[1]), '127.0.0.1')
    const dropped = (): number | undefined => a.stats().dropped['ERR_PROTOCOL_MISMATCH']
    await waitUntil('a has gossiped to b twice', () => (a.sendEvent('deploy'), attempts > 1 || dropped() !== undefined))
    server.close()
    expect(dropped()).toBeUndefined()
  })

  it.each([
    ['ERR_NOT_ENCRYPTED', { key: KEY }, HANDSHAKE, 2],
    ['ERR_ENCRYPTED', {}, [0x68, 2, ...withLength(new Uint8Array(49))], 3],
    ['ERR_WRONG_KEY', { key: KEY }, [0x68, 2, ...withLength(new Uint8Array(49).fill(9, 1))], 4],
    ['ERR_FOREIGN_LABEL', { label: 'prod' }, HANDSHAKE, 1],
  ])('is refused with %s', async (code, options, bytes, status) => {
    const a = await startNode('a', options)
    const client = new Client(a, bytes)
    await waitUntil('the connection is closed', () => client.isClosed)
    expect([client.received, a.stats().dropped]).toEqual([`h\x02\0\x01${String.fromCharCode(status)}`, { [code]: 1 }])
  })
})

describe('the limit on inbound streams', () => {
  /** memberlist's limit. */
  const LIMIT = 128

  it('closes and counts the oldest silent sockets, so that a member can still join', async () => {
    const a = await startNode('a')
    const oldest = clients(LIMIT, a)
    await waitUntil('the limit is reached', () => a.stats().streamsAccepted === LIMIT)
    expect(a.stats().streamsRejected).toBe(0)
    const newest = clients(LIMIT, a)
    await waitUntil('the oldest sockets are closed', () => oldest.every(({ isClosed }) => isClosed))
    expect(a.stats()).toMatchObject({ streamsRejected: LIMIT, dropped: { ERR_TOO_MANY_CONNECTIONS: LIMIT } })
    expect(newest.filter(({ isClosed }) => isClosed)).toEqual([])
    const b = await startNode('b', { join: a.address })
    await b.ready()
    expect(a.members().length).toBe(2)
  })

  it('does not apply to persistent connections', async () => {
    const a = await startNode('a')
    const all: Client[] = []
    for (let group = 1; group <= 3; group++) {
      for (let id = 100 * group; id < 100 * group + 100; id++) {
        const hello = withLength([0, ...aliveMessage(`client-${id}`, id, id)])
        all.push(new Client(a, [...HANDSHAKE, ...hello, ...withLength([4])]))
      }
      await waitUntil('all connections are open', () => a.stats().connections === all.length)
    }
    expect(all.filter(({ isClosed }) => isClosed)).toEqual([])
    expect(a.stats().streamsRejected).toBe(0)
  })
})
