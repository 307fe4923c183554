import { describe, expect, it } from 'vitest'
import { IGNORE, NETWORK_TAP } from '../../../../test/support/network-tap.ts'
import { rawMessages } from '../../../../test/support/raw-messages.ts'
import type { NodeWarning } from '../errors.ts'
import type { PeerId } from '../../../hearsay/src/core/env.ts'
import type { Socket } from '../../../hearsay/src/host/network.ts'
import { virtualNetwork } from '../../../hearsay/src/testing/index.ts'
import { CONNECTION_MARKER } from '../../../hearsay/src/transport/connection.ts'
import { type Slot, SocketBudget, UNAUTHENTICATED_LIMITS } from './socket-budget.ts'

const KEY = new Uint8Array(32).fill(1)
const MIB = 2 ** 20
/** Announces an encrypted message of 20 MiB. */
const LARGE_HEADER = Uint8Array.of(10, 1, 0x40, 0, 0)

function setUp() {
  const clock = { now: 0 }
  const budget = new SocketBudget(UNAUTHENTICATED_LIMITS, () => clock.now)
  const open = (host: string, bytes = 0): Slot => {
    const slot = budget.add(host, () => {})
    budget.charge(slot, bytes)
    return slot
  }
  return { clock, budget, open }
}

describe('SocketBudget', () => {
  it('lets a thousand members dial at once while other hosts open sockets without end', () => {
    const { budget, open } = setUp()
    const members = Array.from({ length: 1000 }, (_, i) => open(`member-${i}`))
    const outsiders = Array.from({ length: 10_000 }, (_, i) => open(`outsider-${i % 100}`))
    expect(members.every((slot) => budget.has(slot))).toBe(true)
    expect(outsiders.filter((slot) => budget.has(slot))).toHaveLength(2048 - 1000)
  })

  it.each([
    ['the same host', () => 'member'],
    ['many hosts', (i: number) => `outsider-${i}`],
  ])('lets a large request through while %s fill the memory with smaller ones', (_, hostOf) => {
    const { clock, budget, open } = setUp()
    const stalled = Array.from({ length: 96 }, (_slot, i) => open(hostOf(i), MIB / 2))
    clock.now = 5000
    const large = open('member')
    for (let size = MIB; size <= 20 * MIB; size += MIB, clock.now += 5) budget.charge(large, size)
    expect([budget.has(large), stalled.filter((slot) => budget.has(slot)).length]).toEqual([true, 56])
  })

  it('prefers a host that has authenticated before, even if outsiders keep replacing their sockets', () => {
    const { clock, budget, open } = setUp()
    budget.trust('member')
    const large = open('member', 20 * MIB)
    for (let i = 0; i < 500; i++, clock.now++) open(`outsider-${i}`, 2 * MIB)
    expect(budget.has(large)).toBe(true)
  })
})

/** A node with the key, and a machine without it whose sockets redial as soon as they are closed. */
async function underAttack(count: number, bytes: readonly Uint8Array[]) {
  const net = virtualNetwork({ latency: 1 })
  const plugins = [rawMessages()] as const
  const a = await net.createNode({ name: 'a', key: KEY, plugins })
  const { network } = await net.createNode({ name: 'outsider', plugins: [NETWORK_TAP] })
  const [to] = (await network.resolve('a', 0)) as [PeerId]
  const warnings: NodeWarning[] = []
  a.on('warning', (warning) => warnings.push(warning))
  const open = new Set<Socket>()
  const hold = (redialMs: number): void => {
    const socket = network.connect(to, {
      ...IGNORE,
      onConnect() {
        open.add(socket)
        for (const chunk of bytes) socket.write(chunk)
      },
      onEnd: () => socket.destroy(),
      onClose() {
        open.delete(socket)
        net.setTimeout(() => hold(redialMs), redialMs)
      },
    })
  }
  for (let i = 0; i < count; i++) hold(bytes.length > 1 ? 60_000 : 100)
  const b = await net.createNode({ name: 'b', key: KEY, plugins })
  return { net, a, b, open, warnings }
}

describe('a client without the key', () => {
  // regression: idle-connections
  it.each([
    ['silent', []],
    ['unfinished handshake', [Uint8Array.of(CONNECTION_MARKER)]],
    ['unfinished request', [LARGE_HEADER]],
  ])('cannot block a distant member with %s sockets, and causes a warning', async (_, bytes) => {
    const { net, a, b, warnings } = await underAttack(400, bytes)
    net.addLatency(150, [b], [a])
    for (let i = 0; i < 3; i++) expect((await net.settle(b.join(a.address))).joined).toEqual([a.address])
    b.raw.send('a', {})
    await net.until(() => a.raw.received.length === 1, 2000)
    expect(warnings).toMatchObject([{ code: 'ERR_TOO_MANY_CONNECTIONS' }])
  })

  // regression: memory-before-key
  it('cannot make a node hold more than two requests of the maximum size', async () => {
    const { net, a, b, open, warnings } = await underAttack(24, [LARGE_HEADER, new Uint8Array(20 * MIB - 1)])
    await net.advance(2000)
    expect(open.size).toBe(2)
    expect(warnings).toMatchObject([{ message: expect.stringContaining('more than 48 MiB') }])
    expect((await net.settle(b.join(a.address))).joined).toEqual([a.address])
  })

  it('cannot keep a socket by sending slowly, and is counted', async () => {
    const { net, a, open } = await underAttack(1, [LARGE_HEADER, Uint8Array.of(0)])
    net.setInterval(() => [...open][0]?.write(Uint8Array.of(0)), 1000)
    await net.advance(21_000)
    expect([open.size, a.stats().dropped]).toEqual([0, { ERR_TIMEOUT: 1 }])
  })

  it('cannot fill the memory of a node that dials it', async () => {
    const net = virtualNetwork({ latency: 1 })
    const a = await net.createNode({ name: 'a', key: KEY })
    const filler = new Uint8Array(19 * MIB)
    const seeds = await Promise.all([1, 2, 3, 4].map(() => net.createNode({ plugins: [NETWORK_TAP] })))
    for (const { network } of seeds) {
      const onSocket = (socket: Socket) => (socket.write(LARGE_HEADER), socket.write(filler), IGNORE)
      network.listen({ onSocket, onDatagram() {}, onDrop() {}, onWarning() {} })
    }
    await net.settle(a.join(seeds.map(({ address }) => address)))
    expect(a.stats().dropped).toEqual({ ERR_TOO_MANY_CONNECTIONS: 2 })
  })
})
