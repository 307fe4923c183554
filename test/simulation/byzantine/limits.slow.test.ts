import { avalanche, hashText } from 'hearsay-common'
import { clock, endpointState, mailbox, rumor } from 'hearsay-extras'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { CLOCK_PROTOCOL, CLOCK_TAGS } from '../../../packages/extras/src/clock/protocol.ts'
import { ENDPOINT_TAGS } from '../../../packages/extras/src/endpoint-state/protocol/messages.ts'
import { ENDPOINT_PROTOCOL } from '../../../packages/extras/src/endpoint-state/protocol/protocol.ts'
import type { Message, PeerId } from '../../../packages/hearsay/src/core/index.ts'
import { envelope, isEnvelope, type Protocol } from '../../../packages/hearsay/src/core/protocol.ts'
import {
  INVALIDATION_PROTOCOL,
  INVALIDATION_TAGS,
} from '../../../packages/hearsay/src/features/cache/protocol/messages.ts'
import { CRDT_TAGS } from '../../../packages/hearsay/src/features/crdt/protocol/messages.ts'
import { CRDT_PROTOCOL } from '../../../packages/hearsay/src/features/crdt/protocol/protocol.ts'
import type { QuorumMessage } from '../../../packages/hearsay/src/features/quorum/protocol/messages.ts'
import { GCounter } from '../../../packages/hearsay/src/index.ts'
import { SERF_TAGS } from '../../../packages/hearsay/src/membership/serf/messages.ts'
import { Layers } from '../../../packages/hearsay/src/node/layers.ts'
import type { AnyPlugin } from '../../../packages/hearsay/src/node/plugin.ts'
import { type Cache, cache, catalog, embeddedStore, ring } from '../../../packages/hearsay/src/plugins.ts'
import type { VirtualNodeOptions } from '../../../packages/hearsay/src/testing/virtual-network.ts'
import { Router } from '../../../packages/hearsay/src/transport/router.ts'
import { type Segment, TUNNEL_PROTOCOL, TUNNEL_TAGS } from '../../../packages/hearsay/src/transport/tunnel-protocol.ts'
import { text } from '../../support/plugin-cluster.ts'
import { liar } from './membership.ts'
import { dataNetwork, type DataNode } from '../../support/data-node.ts'

const instanceOf = ({ instance }: DataNode): number => Number.parseInt(instance, 16)
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value)
const refused = (node: DataNode): number => node.stats().dropped['ERR_WRONG_SENDER'] ?? 0

/** Starts the honest members a, b and so on, and mallory. Quarantine is off, so that only strict mode protects. */
async function scene<const P extends readonly AnyPlugin[]>(
  plugins: () => P,
  options: VirtualNodeOptions = {},
  size = 3,
) {
  const net = dataNetwork({ strict: true })
  const names = ['mallory', 'a', 'b', 'c', 'd'].slice(0, size)
  const nodes = await net.createCluster(size, (i) => ({
    ...options,
    name: names[i] as string,
    reputation: false,
    plugins: [liar(), ...plugins()] as const,
  }))
  type Node = (typeof nodes)[number]
  const [mallory, a, b, ...others] = nodes as [Node, Node, Node, ...Node[]]
  const forge = <M extends Message>(to: Node, protocol: Protocol<M>, message: NoInfer<M>): void =>
    mallory.liar.replay(to.name, envelope(protocol, message), 'connection')
  const peerOf = (node: Node): PeerId => net.indexOf(node) as PeerId
  /** `rewrite` returns what mallory sends in place of a protocol's message. */
  const tap = { rewrite: (message: Message, _protocol: string): Message => message }
  const send = Reflect.get(Layers.prototype, 'send')
  const spy = vi.spyOn(Layers.prototype, 'send').mockImplementation(function (this: Layers, to, sent, channel) {
    if (this.self !== peerOf(mallory) || !isEnvelope(sent)) return send.call(this, to, sent, channel)
    send.call(this, to, envelope(sent.protocol, tap.rewrite(sent.message, sent.protocol.name)), channel)
  })
  onTestFinished(() => spy.mockRestore())
  await net.advance(2000)
  return { net, nodes, mallory, a, b, others, forge, peerOf, tap }
}

it('the verdicts after a partition cause no storm of packets', async () => {
  const { net, mallory, a, b, others } = await scene(() => [] as const, {}, 5)
  net.partition([mallory, a], [b, ...others])
  const before = net.counters.datagramsSent
  await net.advance(8000)
  expect(net.counters.datagramsSent - before).toBeLessThan(2000)
})

describe('quorums', () => {
  /** Five voters, of which mallory and a are cut off from the rest. */
  async function split() {
    const cluster = await scene(() => [ring()] as const, { partition: { expected: 5 } }, 5)
    const { net, nodes, mallory, a, b, others } = cluster
    const rings = nodes.map((node) => node.ring('r', { requireQuorum: true, handle: () => node.name }))
    await net.until(() => nodes.every(({ partition }) => partition?.view.quorumStatus === 'majority'), 60_000, 100)
    await net.advance(5000)
    const served = (i: number): number =>
      Array.from({ length: 100 }, (_, key) => `${key}`).filter((key) => rings[i]?.owns(key)).length
    expect(served(1)).toBeGreaterThan(0)
    return { ...cluster, served, cut: () => net.partition([mallory, a], [b, ...others]) }
  }

  it('count a request for a lease only for the member that has sent it', async () => {
    const { net, a, b, tap } = await split()
    const before = refused(a)
    let forged = 0
    tap.rewrite = (sent, protocol) => {
      const message = sent as QuorumMessage
      if (protocol !== 'quorum' || !('lease' in message) || message.lease === undefined) return sent
      forged++
      return { ...message, lease: { ...message.lease, instance: instanceOf(b), round: 1e6, hasExited: true } }
    }
    await net.advance(3000)
    expect([forged > 0, refused(a) > before, b.quorum.status().hasQuorum]).toEqual([true, true, true])
  })

  it('give a minority neither a majority nor keys, whatever voters a member announces', async () => {
    const { net, mallory, a, served, cut } = await split()
    cut()
    await net.advance(20_000)
    mallory.partition?.forgetMissing()
    await net.advance(60_000)
    expect(a.quorum.status()).toMatchObject({ hasQuorum: true, voters: { length: 2 } })
    expect([a.partition?.view.quorumStatus, served(1)]).toEqual(['minority', 0])
    a.partition?.forgetMissing() // its own operator may still decide that
    await net.until(() => a.partition?.view.quorumStatus === 'majority' && served(1) > 0, 60_000, 100)
  })

  it('serve a new cluster only once the expected members run', async () => {
    const { net, a } = await scene(() => [ring()] as const, { partition: { expected: 4 } })
    const ready = a.ring('r', { requireQuorum: true, handle: () => 1 }).ready({ timeoutMs: 20_000 })
    await expect(net.settle(ready)).rejects.toThrow(/strict mode also needs a majority/)
  })

  it('can be taken from the majority by a false takeover', async () => {
    const { net, mallory, b, cut } = await split()
    const heal = cut()
    await net.advance(20_000)
    await net.settle(mallory.quorum.takeOver())
    heal()
    await net.until(() => b.quorum.status().voters.length < 3, 60_000, 1)
    cut()
    await net.until(() => b.partition?.view.quorumStatus === 'minority', 15_000, 100)
  })
})

describe('cache invalidations', () => {
  async function cached() {
    const cluster = await scene(() => [cache()] as const)
    const [ofMallory, ofA, ofB] = cluster.nodes.map((node) => node.cache('c')) as [Cache, Cache, Cache]
    await cluster.net.until(() => ofA.isConfirmed && ofB.isConfirmed, 60_000, 100)
    await ofB.wrap('k', () => 'old')
    return { ...cluster, ofMallory, ofA, ofB }
  }

  it("cannot be suppressed by a batch with the publisher's next number", async () => {
    const { net, a, b, forge, ofA, ofB } = await cached()
    const batch = { publisher: instanceOf(a), sequence: 1, items: [] }
    forge(b, INVALIDATION_PROTOCOL, { tag: INVALIDATION_TAGS.push, id: 1, batch, forward: [] })
    await net.advance(100)
    await net.settle(ofA.invalidate('k'))
    await net.advance(100)
    expect([ofB.get('k'), refused(b)]).toEqual([undefined, 1])
  })

  it("cannot be acknowledged in another member's name", async () => {
    const { net, a, b, peerOf, tap, ofA, ofB } = await cached()
    tap.rewrite = (message, protocol) =>
      protocol === 'invalidation' && message.tag === INVALIDATION_TAGS.ack
        ? ({ ...message, reached: [peerOf(b)] } as Message)
        : message
    const heal = net.drop('udp', [a], [b])
    void ofA.invalidate('k')
    await net.advance(50)
    heal()
    await net.advance(1000)
    expect([ofB.get('k'), refused(a) > 0]).toEqual([undefined, true])
  })

  it('reach another region and pass a broken link without a member that could alter them', async () => {
    const net = dataNetwork({ strict: true })
    const nodes = await net.createCluster(4, (i) => ({ region: i < 1 ? 'x' : 'y', plugins: [cache()] as const }))
    const caches = nodes.map((node) => node.cache('c'))
    await net.until(() => caches.every(({ isConfirmed }) => isConfirmed), 60_000, 100)
    await Promise.all(caches.map((one) => one.wrap('k', () => 'old')))
    net.partition(nodes.slice(0, 1), nodes.slice(1, 2))
    void caches[0]?.invalidate('k')
    await net.until(() => caches.every((one) => one.get('k') === undefined), 8000, 100)
    expect(nodes.map(refused)).toEqual([0, 0, 0, 0])
  })

  it("can empty any cache in the sender's own name", async () => {
    const { net, ofMallory, ofB } = await cached()
    await net.settle(ofMallory.clear())
    await net.until(() => ofB.get('k') === undefined, 1000)
  })
})

describe('the cluster time', () => {
  it.each([
    ['relayed readings', (keys: number[]) => keys],
    ['its own clock', () => []],
  ])('does not follow a member that lies about %s', async (_, keysOf) => {
    const { net, a, tap } = await scene(() => [clock()] as const, {}, 5)
    const keys = ['a', 'b', 'c', 'd'].map((name) => avalanche(hashText(name)) >>> 0)
    await net.settle(a.clock.ready())
    const startedAt = a.clock.now() - net.now
    const timeMs = startedAt + 1e9
    tap.rewrite = (message, protocol) =>
      protocol === CLOCK_PROTOCOL.name && message.tag === CLOCK_TAGS.response
        ? { ...message, timeMs, readings: keysOf(keys).map((key) => ({ key, timeMs, errorMs: 0, ageMs: 0 })) }
        : message
    let worstMs = 0
    for (let i = 0; i < 200; i++) {
      await net.advance(100)
      worstMs = Math.max(worstMs, Math.abs(a.clock.now() - net.now - startedAt))
    }
    expect(worstMs).toBeLessThan(100)
  })

  it('follows liars that are most of the references', async () => {
    const { net, nodes, a } = await scene(() => [clock()] as const)
    await net.settle(a.clock.ready())
    const before = a.clock.now()
    for (const node of nodes) if (node !== a) net.jumpClock(node, 1e9)
    await net.until(() => a.clock.now() - before > 1e9, 10_000, 100)
  })
})

describe('a member', () => {
  it("cannot exchange a CRDT as another member's replica", async () => {
    const { net, a, b, forge } = await scene(() => [] as const)
    const [, { replica }] = [a.crdt('n', GCounter), b.crdt('n', GCounter)]
    const header = { name: 'n', kind: '', replica, isSynced: true, canTakeOver: true, isDurable: true, hasDraft: false }
    forge(a, CRDT_PROTOCOL, { tag: CRDT_TAGS.status, ...header, request: 1, hasMerged: true, isEqual: true })
    await net.advance(100)
    expect([refused(a), refused(b)]).toEqual([1, 0])
  })

  it("can send any user event and push others out of the window, but not a query in another's name", async () => {
    const { net, mallory, a, b, peerOf } = await scene(() => [] as const)
    const seen: string[] = []
    a.on('event', ({ name }) => seen.push(name)).on('query', ({ name }) => seen.push(name))
    const query = { tag: SERF_TAGS.query, ltime: 5, id: 1, source: peerOf(b), filters: [], flags: 0 }
    const rest = { relayFactor: 0, timeoutMs: 1000, payload: bytes('') }
    mallory.liar.send('a', { ...query, ...rest, sourceNode: 'b', name: 'as b' })
    mallory.liar.send('a', { ...query, ...rest, sourceNode: 'mallory', name: 'as mallory' })
    await net.advance(100)
    net.addLatency(500, [b])
    b.sendEvent('in flight')
    mallory.liar.replay('a', {
      tag: SERF_TAGS.userEvent,
      ltime: 1000,
      name: 'any',
      payload: bytes(''),
      coalesce: false,
    })
    await net.advance(3000)
    expect(seen).toEqual(['as mallory', 'any'])
  })

  it("can forge another member's endpoint state, but only for the instance that is running", async () => {
    const { net, a, b, forge, peerOf } = await scene(() => [endpointState()] as const)
    const delta = (generation: number, key: string) => {
      const values = [{ key, value: bytes('forged'), version: 100 }]
      return { peer: peerOf(b), generation, base: 0, heartbeat: 100, values }
    }
    const deltas = [delta(instanceOf(b) + 1, 'invented'), delta(instanceOf(b), 'running')]
    forge(a, ENDPOINT_PROTOCOL, { tag: ENDPOINT_TAGS.ack2, deltas })
    await net.advance(100)
    expect(['invented', 'running'].map((key) => text(a.endpointState.get('b', key)))).toEqual([undefined, 'forged'])
  })

  it('can give an aggregate any value, until the epoch after it stops', async () => {
    const { net, nodes, a, tap } = await scene(() => [] as const)
    for (const node of nodes) node.aggregate('load').set(1)
    tap.rewrite = (message, protocol) => {
      const { share } = message as { share?: { quantities: object[] } }
      if (share === undefined || !protocol.startsWith('aggregat')) return message
      return { ...message, share: { ...share, quantities: share.quantities.map((one) => ({ ...one, max: 1e9 })) } }
    }
    await net.until(() => a.aggregate('load').latest?.max === 1e9, 70_000, 100)
    tap.rewrite = (message) => message
    await net.until(() => a.aggregate('load').latest?.max === 1, 100_000, 100)
  })

  it('can alter a rumor that it passes on, but not a topic message', async () => {
    const { net, mallory, a, b, tap } = await scene(() => [rumor()] as const)
    const seen: unknown[] = []
    b.rumor.on('message', ({ payload }) => seen.push(text(payload)))
    b.topic('t').on('message', ({ from }) => seen.push(from))
    tap.rewrite = (message) => {
      const { rumors } = message as { rumors?: { payload?: Uint8Array }[] }
      const alter = (one: { payload?: Uint8Array }) => (one.payload ? { ...one, payload: bytes('altered') } : one)
      return rumors === undefined ? message : { ...message, rumors: rumors.map(alter) }
    }
    net.drop('udp', [a], [b])
    net.addLatency(3000, [a], [b])
    await net.settle(a.rumor.publish('original'))
    await net.advance(2500)
    await net.settle(mallory.topic('t').publish('x'))
    await net.advance(5000)
    expect(seen).toEqual(['altered', 'mallory'])
  })

  it('can take the keys of a ring, and send requests to it only in its own name', async () => {
    const { net, mallory, a } = await scene(() => [ring()] as const)
    const honest = a.ring('r', { handle: (_key: string, _request: unknown, { from }) => from })
    await net.settle(honest.ready())
    const client = mallory.ring('r', { weight: 0, handle: () => 'taken' })
    expect(await net.settle(client.request('k', ''))).toBe('mallory')
    client.setWeight(1_000_000)
    await net.advance(5000)
    expect(await net.settle(honest.request('k', ''))).toBe('taken')
  })

  it("can acknowledge another's mail, and write any key of the embedded strong store", async () => {
    const { net, mallory, a } = await scene(() => [mailbox(), embeddedStore({ server: 'a' })] as const)
    const [ofA, ofMallory] = await net.settle(Promise.all([a.mailbox('m'), mallory.mailbox('m')]))
    const { id } = await net.settle(ofA.send('bob', 'hello'))
    await net.advance(1000)
    await net.settle(ofMallory.ack('bob', id))
    await net.settle(mallory.strongStore.transact({ operations: [{ type: 'put', key: 'lock', value: bytes('mine') }] }))
    await net.advance(1000)
    expect([
      ofA.status('bob', id),
      text((await net.settle(a.strongStore.read({ prefix: 'lock' }))).entries[0]?.value),
    ]).toEqual(['acknowledged', 'mine'])
  })

  it('can register any service, but only on its own node', async () => {
    const { net, mallory, a } = await scene(() => [catalog()] as const)
    mallory.catalog.register({ name: 'db', port: 1 })
    await net.advance(2000)
    expect(await net.settle(a.catalog.discover('db'))).toMatchObject([{ node: { name: 'mallory' } }])
  })

  it('can break a connection that it relays, but not add to it', async () => {
    const { net, mallory, a, b, forge } = await scene(() => [] as const)
    const calls: string[] = []
    b.handle('call', (payload) => void calls.push(text(payload) as string))
    let segment: Message | undefined
    const onMessage = Reflect.get(Router.prototype, 'onMessage')
    const spy = vi.spyOn(Router.prototype, 'onMessage').mockImplementation(function (this: Router, from, message) {
      const isFromA = this.host.network.book.describe(from) === a.address
      if (isFromA && message.tag === TUNNEL_TAGS.segment && message.bytes.length > 0) segment = message
      onMessage.call(this, from, message)
    })
    net.partition([a], [b])
    await net.settle(a.request('b', 'call', 'once', { timeoutMs: 20_000 }))
    await net.advance(100)
    spy.mockRestore()
    const last = segment as Segment
    forge(b, TUNNEL_PROTOCOL, { ...last, offset: last.offset + last.bytes.length, isFirst: false })
    await net.advance(100)
    expect([calls, b.stats().dropped['ERR_MALFORMED'], mallory.stats().bytesRelayed > 0]).toEqual([['once'], 1, true])
  })
})
