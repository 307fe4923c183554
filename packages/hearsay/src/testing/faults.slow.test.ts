import { decodeUtf8 } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { rawMessages } from '../../../../test/support/raw-messages.ts'
import type { Host, NodeHost } from '../host/host.ts'
import type { Socket, SocketListener } from '../host/network.ts'
import type { Plugin } from '../node/plugin.ts'
import { poissonChurn, randomSchedule } from '../sim/index.ts'
import { MemoryDisk, type VirtualNodeOptions } from './index.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../test/support/data-node.ts'

const KEY = new Uint8Array(32).fill(1)
const exposeHost: Plugin<{ host: Host }> = { name: 'host', setup: ({ host }) => ({ host }) }
type Node = DataNode<[typeof exposeHost]>

/** Starts the nodes `a` and `b`, which answer `echo` requests. */
async function pair(net: DataNetwork, options: VirtualNodeOptions = {}): Promise<[Node, Node]> {
  net.onNode((node) => node.handle('echo', (payload) => payload))
  const a = await net.createNode({ name: 'a', ...options, plugins: [exposeHost] })
  const b = await net.createNode({ name: 'b', join: 'a', ...options, plugins: [exposeHost] })
  await net.settle(b.ready())
  await net.settle(b.request('a', 'echo')) // opens the connection
  await net.advance(3000)
  return [a, b]
}

/** Returns the virtual milliseconds until a promise resolves. */
async function time(net: DataNetwork, promise: Promise<unknown>): Promise<number> {
  const startedAt = net.now
  await net.settle(promise)
  return net.now - startedAt
}

function hasConverged(net: DataNetwork, size: number): boolean {
  const isComplete = (node: DataNode): boolean => node.members().filter((m) => m.status === 'alive').length === size
  return net.nodes.length === size && net.nodes.every(isComplete)
}

describe('TCP in the virtual cluster', () => {
  it('takes a round trip to connect', async () => {
    const net = dataNetwork({ latency: 50 })
    const [, b] = [await net.createNode({ name: 'a' }), await net.createNode()]
    expect(await time(net, b.join('a'))).toBeCloseTo(200, -1)
  })

  it('delivers in order despite loss and jitter', async () => {
    const net = dataNetwork({ jitterMs: 20 })
    const [a] = await pair(net, { key: KEY })
    net.addLoss(0.1)
    const payload = Uint8Array.from({ length: 300_000 }, (_, i) => i % 251)
    const echo = await net.settle(a.request('b', 'echo', payload))
    expect(Buffer.compare(echo, payload)).toBe(0)
  })

  it('retransmits across a partition, with backoff', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    net.setTimeout(net.partition([a], [b]), 700)
    expect(await time(net, a.request('b', 'echo'))).toBeCloseTo(200 + 400 + 800, -2)
  })

  it('resets and refuses connections after a crash, but leaves them half-open after a power cut', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    net.crash(b)
    await net.advance(5)
    expect(a.stats().connections).toBe(0)
    expect((await net.settle(a.join('b'), 10)).failed[0]?.reason).toMatch(/refused/i)
    const restarted = await net.restart(b)
    await net.until(() => a.member('b')?.instance === restarted.instance)
    await net.settle(a.request('b', 'echo'))
    expect(a.stats().connections).toBe(1)
    await net.advance(1000)
    net.cutPower(restarted)
    await net.advance(1000)
    expect(a.stats().connections).toBe(1)
    expect(await time(net, a.join('b'))).toBeCloseTo(10_000, -1)
  })

  it('resets a half-open connection once the machine is back', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    await net.settle(a.topic('t').ready())
    net.cutPower(b)
    await net.restart(b, { join: [] })
    expect(a.stats().connections).toBe(1)
    a.broadcast('hello').catch(() => {})
    await net.until(() => a.stats().connections === 0, 5)
  })

  it('reconnects after a reset', async () => {
    const net = dataNetwork()
    const [a] = await pair(net)
    const opened = net.counters.streamsOpened
    net.resetConnections(a)
    await net.advance(5)
    await net.settle(a.request('b', 'echo'))
    expect(net.counters.streamsOpened).toBeGreaterThan(opened)
  })

  it('sends no more than its buffer to a process that does not read', async () => {
    const net = dataNetwork({ sendBufferBytes: 10_000 })
    const [a, b] = await pair(net)
    const before = net.counters.streamBytes
    net.pause(b)
    const echo = a.request('b', 'echo', new Uint8Array(1_000_000))
    await net.advance(500)
    expect(net.counters.streamBytes - before).toBeGreaterThan(7500)
    expect(net.counters.streamBytes - before).toBeLessThan(11_000) // other connections may send, too
    expect(a.stats().bytesSent).toBeLessThan(100_000)
    net.resume(b)
    expect(await net.settle(echo)).toHaveLength(1_000_000)
  })

  it('fills the send buffer while a socket is paused, and drains it afterwards', async () => {
    const net = dataNetwork({ sendBufferBytes: 1000 })
    const [a, b] = await pair(net)
    const sender = (a.host as NodeHost).network
    const receiver = (b.host as NodeHost).network
    const log: string[] = []
    const listener = (side: string): SocketListener => ({
      onConnect: () => log.push(`${side} connect`),
      onData: ({ length }) => log.push(`${side} ${length} bytes`),
      onDrain: () => log.push(`${side} drain`),
      onEnd: () => log.push(`${side} end`),
      onClose: (error) => log.push(`${side} close ${error?.message ?? 'ok'}`),
    })
    let accepted: Socket | undefined
    const onSocket = (socket: Socket): SocketListener => {
      accepted = socket
      socket.pause()
      return listener('b')
    }
    receiver.listen({ onSocket, onDatagram() {}, onDrop() {}, onWarning() {} })
    const socket = sender.connect(receiver.self, listener('a'))
    expect([socket.write(new Uint8Array(600)), socket.write(new Uint8Array(600))]).toEqual([true, false])
    socket.end()
    await net.advance(100)
    expect(log.splice(0)).toEqual(['a connect'])
    accepted?.resume()
    await net.advance(10)
    expect(log.splice(0)).toEqual(['b 600 bytes', 'b 400 bytes', 'a drain', 'b 200 bytes', 'b end'])
    accepted?.end()
    await net.advance(10)
    expect(log).toEqual(['b close ok', 'a end', 'a close ok'])
  })

  it('is limited by the bandwidth, and leaves room for probes', async () => {
    const net = dataNetwork({ bandwidth: { bytesPerSecond: 100_000 } })
    const [a, b] = await pair(net)
    b.handle('upload', () => {})
    expect(await time(net, a.request('b', 'upload', new Uint8Array(400_000)))).toBeCloseTo(4000, -3)
    expect(a.stats().failedProbes + b.stats().failedProbes).toBe(0)
  })

  it.each([
    ['udp', 'datagram'],
    ['tcp', 'stream'],
  ] as const)('lets a node notice that only %s is blocked', async (protocol, transport) => {
    const net = dataNetwork()
    const [a] = await pair(net)
    net.drop(protocol)
    await net.until(() => a.member('b')?.transports[transport] === 'down', 300_000, 100)
    expect(a.member('b')?.status).toBe('alive')
  })

  it('carries all traffic with transport "tcp"', async () => {
    const net = dataNetwork()
    const [a] = await pair(net, { transport: 'tcp', label: 'blue', compress: false })
    await net.advance(10_000)
    expect(a.stats()).toMatchObject({ liveMembers: 2, failedProbes: 0 })
    expect(net.counters.datagramsSent).toBe(0)
  })
})

describe('datagrams in the virtual cluster', () => {
  it('are lost if they exceed the MTU', async () => {
    const net = dataNetwork({ mtu: 300 })
    const [a, b] = await net.createCluster(2, { plugins: [rawMessages()] })
    for (const size of [10, 400]) a?.raw.send('node-2', { body: new Uint8Array(size) }, 'datagram')
    await net.advance(2000)
    expect(b?.raw.received.map(({ body }) => body.length)).toEqual([10])
  })

  it('are corrupted and duplicated, which a node with a key survives', async () => {
    const net = dataNetwork({ corruption: 0.1, duplication: 0.3 })
    const [a, b] = await pair(net, { key: KEY })
    await net.advance(60_000)
    expect(net.counters.datagramsDuplicated).toBeGreaterThan(10)
    expect(Object.values(a.stats().dropped).reduce((sum, count) => sum + count, 0)).toBeGreaterThan(3)
    expect(b.members().map(({ name, status }) => [name, status])).toEqual([
      ['a', 'alive'],
      ['b', 'alive'],
    ])
  })

  it('can come from another address than the advertised one', async () => {
    const net = dataNetwork()
    const [a] = await pair(net, { key: KEY })
    const peers = new Set<string | undefined>()
    a.on('warning', ({ peer }) => peers.add(peer))
    const c = await net.createNode({ join: 'a', key: KEY, sourceAddress: '192.0.2.1:4000' })
    await net.createNode({ join: 'a', key: new Uint8Array(32), sourceAddress: '192.0.2.2' })
    await net.advance(10_000)
    await net.settle(c.request('a', 'echo'))
    expect(a.member(c.name)).toMatchObject({ status: 'alive', address: c.address })
    expect(a.stats().failedProbes + c.stats().failedProbes).toBe(0)
    expect(peers).toEqual(new Set(['192.0.2.2']))
  })
})

describe('slow nodes in the virtual cluster', () => {
  it('delay the response and later requests while a handler blocks', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    const elapsed: number[] = []
    b.handle('slow', () => {
      const startedAt = (b.host as NodeHost).elapsed()
      net.block(b, 30)
      elapsed.push((b.host as NodeHost).elapsed() - startedAt)
    })
    const requests = Array.from({ length: 5 }, () => a.request('b', 'slow'))
    expect(await time(net, Promise.all(requests))).toBeCloseTo(152, -1)
    expect(elapsed.map(Math.round)).toEqual([30, 30, 30, 30, 30])
  })

  it('delay timers, notice the lag and do not blame their peers', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    const startedAt = b.host.now()
    const timer = new Promise<void>((resolve) => b.host.schedule(10, resolve))
    net.block(b, 2500)
    expect(await time(net, timer)).toBeCloseTo(2500, -1)
    expect(b.host.now() - startedAt).toBeLessThan(1000)
    expect(b.stats().eventLoopLagMs).toBeGreaterThan(1500)
    expect(b.health).toBeGreaterThan(0)
    await net.advance(10_000)
    expect(a.stats().failedProbes).toBeGreaterThan(0)
    expect(b.stats().failedProbes).toBe(0)
  })

  it('answer late while their messages are held or their CPU is limited', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    net.setTimeout(net.holdMessages(b), 300)
    expect(await time(net, b.request('a', 'echo'))).toBeCloseTo(302, -1)
    net.limitCpu(b, 0.001)
    expect(await time(net, a.request('b', 'echo'))).toBeGreaterThan(50)
  })
})

describe('machines in the virtual cluster', () => {
  it('have their own wall clocks, which outlast a restart', async () => {
    const net = dataNetwork()
    const node = await net.createNode({ clockOffsetMs: 5000, plugins: [exposeHost] })
    const stopDrift = net.driftClock(node, 100_000)
    await net.advance(1000)
    stopDrift()
    net.jumpClock(node, -2000)
    net.applyFaults([{ kind: 'clock', at: 1500, nodes: [0], jumpMs: 30 }])
    await net.advance(1000)
    const store = await (await net.restart(node)).store('config')
    await store.set('key', 'value')
    expect(store.get('key')?.writtenAt).toBe(2000 + 5000 + 100 - 2000 + 30)
  })

  it('count fast-forwarded time in their timeouts, without lag, and stay paused through it', async () => {
    const net = dataNetwork()
    const [a, b, c] = (await net.createCluster(3)) as [DataNode, DataNode, DataNode]
    net.crash(b)
    await net.until(() => [a, c].every((node) => node.member(b.name)?.status === 'failed'))
    net.pause(c)
    const { events } = net.counters
    await net.fastForward(23 * 3_600_000)
    expect(net.counters.events - events).toBeLessThan(100)
    await net.advance(20_000)
    expect([a.member(b.name)?.status, a.stats().eventLoopLagMs]).toEqual(['failed', 0])
    await net.fastForward(2 * 3_600_000)
    await net.advance(20_000)
    expect([a.member(b.name), c.member(b.name)?.status]).toEqual([undefined, 'failed'])
  })

  it('keep acknowledged writes through a power cut, and lose them with the machine', async () => {
    const net = dataNetwork()
    const node = await net.createNode()
    const store = await node.store('config', { durable: 'data' })
    await store.set('acknowledged', 'yes')
    const pending = store.set('pending', 'yes')
    net.cutPower(node)
    await expect(pending).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    const restarted = await net.restart(node)
    const reopened = await restarted.store('config', { durable: 'data' })
    expect([reopened.get('acknowledged')?.text, reopened.get('pending')]).toEqual(['yes', undefined])
    const replaced = await net.replace(restarted, { keepAddress: true })
    expect((await replaced.store('config', { durable: 'data' })).size).toBe(0)
    expect([replaced.name, replaced.address]).toEqual(['node-2', node.address])
  })

  it('transfer files, and fail when the disk is full', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    const text = 'weights '.repeat(50_000)
    net.disk(a).writeFile('/model.bin', text)
    const { id } = await net.settle(a.share('/model.bin'))
    const free = net.disk(b).fill(100_000)
    await expect(net.settle(b.fetch(id, '/copy.bin'))).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
    free()
    await net.settle(b.fetch(id, '/copy.bin'))
    net.cutPower(b)
    expect(decodeUtf8(net.disk(b).readFile('/copy.bin') as Uint8Array, 0, text.length) === text).toBe(true)
  })

  it('rejoin from a snapshot, with the keys from a keyring file', async () => {
    const net = dataNetwork()
    const disk = new MemoryDisk()
    disk.writeFile('/keyring', JSON.stringify([Buffer.from(KEY).toString('base64')]))
    const a = await net.createNode({ name: 'a', key: KEY })
    const b = await net.createNode({ name: 'b', join: 'a', disk, keyring: '/keyring', snapshot: '/snapshot' })
    await net.advance(5000)
    net.crash(b)
    const restarted = await net.restart(b, { join: [] })
    await net.until(() => restarted.member('a') !== undefined, 100)
    await net.until(() => a.member('b')?.instance === restarted.instance)
  })

  it('send and write nothing after a crash', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    const { streamBytes, datagramBytes } = net.counters
    const request = b.request('a', 'echo')
    net.crash(b)
    net.pause(a)
    await expect(request).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await expect(b.host.files.open('/late', 'w')).rejects.toMatchObject({ code: 'EIO' })
    await net.advance(5000)
    expect(net.counters).toMatchObject({ streamBytes, datagramBytes })
    expect(net.nodes).toEqual([a])
  })

  it('can be replaced by one with the same name and a new address', async () => {
    const net = dataNetwork()
    const [a, b] = await pair(net)
    const successor = await net.replace(b, { name: 'b' })
    expect(successor.address).not.toBe(b.address)
    await net.until(() => a.member('b')?.address === successor.address, 120_000, 100)
  })
})

describe('fault schedules in the virtual cluster', () => {
  async function run(): Promise<string> {
    const net = dataNetwork({ seed: 4, loss: 0.01 })
    await net.createCluster(6, { key: KEY })
    expect(hasConverged(net, 6)).toBe(true)
    let restarts = 0
    net.onNode(() => restarts++)
    net.applyFaults(randomSchedule(net.simulation.faults, { nodes: 6, durationMs: 40_000, intensity: 10 }))
    net.applyFaults(poissonChurn(4, { nodes: 6, meanUpMs: 40_000, meanDownMs: 5000, durationMs: 40_000 }))
    await net.advance(40_001)
    await net.until(() => hasConverged(net, 6), 300_000, 1000)
    expect(restarts).toBeGreaterThan(1)
    return net.traceHash
  }

  it('crash, restart and disturb real nodes, reproducibly', async () => {
    expect(await run()).toBe(await run())
  })

  it('can wait for membership events', async () => {
    const net = dataNetwork()
    const [a] = await pair(net)
    const started: [string, string | undefined][] = []
    const at = net.now
    net.applyFaults(
      [
        { kind: 'crash', at, nodes: [1] },
        { kind: 'restart', at, nodes: [1], when: { deaths: 1 } },
      ],
      ({ kind }) => started.push([kind, a.member('b')?.status]),
    )
    await net.until(() => started.length === 2 && hasConverged(net, 2))
    expect(started).toEqual([
      ['crash', 'alive'],
      ['restart', 'failed'],
    ])
  })
})

describe('a fault schedule', () => {
  it('is validated before any fault is scheduled', async () => {
    const net = dataNetwork()
    const node = await net.createNode()
    const crash = { kind: 'crash', at: 10, nodes: [0] } as const
    expect(() => net.applyFaults([crash, { ...crash, kind: 'crush' as 'crash' }])).toThrow('unknown fault "crush"')
    await net.advance(100)
    expect(net.nodes).toEqual([node])
  })
})
