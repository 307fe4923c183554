import type { Plugin } from 'hearsay/plugin-api'
import type { Trust } from '../../../packages/hearsay/src/node/trust.ts'
import { describe, expect, it } from 'vitest'
import { encodeTags } from '../../../packages/hearsay/src/codec/index.ts'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { SERF_TAGS } from '../../../packages/hearsay/src/membership/serf/messages.ts'
import { SWIM_TAGS } from '../../../packages/hearsay/src/membership/swim/messages.ts'
import { withoutTrailer } from '../../../packages/hearsay/src/node/metadata.ts'
import { type VirtualNetwork, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { type AdmissionAttacks, admissionAttacker } from './admission.ts'
import { type Liar, liar } from './membership.ts'

const KEY = new Uint8Array(32).fill(3)
const trust = (): Plugin<{ trust: Trust }> => ({
  name: 'trust',
  setup: (context) => ({ trust: context.trust as Trust }),
})

interface Scene {
  readonly net: VirtualNetwork
  readonly a: HearsayNode
  readonly b: HearsayNode
  readonly mallory: HearsayNode & { readonly admissionAttacks: AdmissionAttacks }
  readonly lie: Liar
  /** The membership events of `a`, such as `fail b`. */
  readonly events: string[]
}

/** Three honest members and a liar. Quarantine is off, so that only the signatures protect. */
async function scene(strict: boolean, swim = {}): Promise<Scene> {
  const net = virtualNetwork({ strict })
  const options = { key: KEY, reputation: false, swim } as const
  const a = await net.createNode({ ...options, name: 'a' })
  const b = await net.createNode({ ...options, name: 'b', join: 'a', tags: { role: 'db' } })
  await net.createNode({ ...options, name: 'c', join: 'a' })
  const mallory = await net.createNode({
    ...options,
    name: 'mallory',
    join: 'a',
    plugins: [liar(), admissionAttacker()],
    swim: { probeIntervalMs: 3_600_000 },
  })
  await net.advance(5000)
  const events: string[] = []
  for (const type of ['join', 'leave', 'fail', 'update'] as const)
    a.on(type, ({ name }) => events.push(`${type} ${name}`))
  return { net, a, b, mallory, lie: mallory.liar, events }
}

/** Each attack returns whether it has succeeded. */
const ATTACKS: Readonly<Record<string, (scene: Scene) => Promise<boolean>>> = {
  async "change another member's tags"({ net, a, lie }) {
    const record = lie.recordOf('b')
    const meta = Uint8Array.of(
      ...encodeTags({ role: 'evil' }),
      ...record.meta.slice(withoutTrailer(record.meta).length),
    )
    const roles: unknown[] = []
    a.on('update', ({ tags }) => roles.push(tags['role']))
    lie.send('a', { ...record, meta, incarnation: record.incarnation + 1 })
    await net.advance(2000)
    return roles.includes('evil')
  },
  async 'invent a member'({ net, lie, events }) {
    lie.send('a', { ...lie.recordOf('mallory'), node: 'ghost', meta: new Uint8Array(0) })
    await net.advance(2000)
    return events.includes('join ghost')
  },
  async 'declare a member dead'({ net, lie, events }) {
    for (const from of ['mallory', 'a']) lie.accuse('a', 'b', 'dead', from) // a node trusts its own verdict at once
    await net.advance(10_000)
    return events.includes('fail b')
  },
  async "leave in another member's name"({ net, lie, events }) {
    lie.accuse('a', 'b', 'dead', 'b')
    await net.advance(2000)
    return events.includes('leave b')
  },
  async 'announce that another member is leaving'({ net, a, lie }) {
    let wasLeaving = false
    lie.send('a', { tag: SERF_TAGS.leaveIntent, ltime: 100, node: 'b', prune: false })
    await net.advance(2000, () => (wasLeaving = a.member('b')?.status === 'leaving'))
    return wasLeaving
  },
  async "accuse in another member's name"({ net, b, lie }) {
    const before = b.incarnation
    lie.accuse('a', 'b', 'suspect', 'c')
    await net.advance(2000)
    return b.incarnation > before
  },
  async 'keep the cluster busy with accusations'({ net, b, lie }) {
    const before = b.incarnation
    for (let i = 0; i < 40; i++) {
      lie.accuse('a', 'b', 'suspect')
      await net.advance(250)
    }
    return b.incarnation - before > 20
  },
  async 'accuse an incarnation that does not exist yet'({ net, b, lie }) {
    lie.send('a', { tag: SWIM_TAGS.suspect, incarnation: b.incarnation + 1000, node: 'b', from: 'mallory' })
    await net.advance(2000)
    return b.incarnation > 1000
  },
  async 'keep a crashed member alive'({ net, b, lie, events }) {
    const record = lie.recordOf('b')
    net.cutPower(b)
    for (let i = 1; i <= 60; i++) {
      for (const to of ['a', 'c']) lie.send(to, { ...record, incarnation: record.incarnation + 2 * i })
      await net.advance(500)
    }
    return !events.includes('fail b')
  },
  async 'answer indirect probes for a crashed member'({ net, b, mallory, events }) {
    mallory.admissionAttacks.vouchForAll()
    net.cutPower(b)
    await net.advance(30_000)
    return !events.includes('fail b')
  },
  async "take another member's address"({ net, a, mallory, lie }) {
    const { peer } = lie.recordOf('b')
    const own = lie.recordOf('mallory')
    await net.settle(mallory.leave())
    const returned = await net.restart(mallory, { join: [], plugins: [liar()] })
    const record = returned.liar.recordOf('mallory')
    returned.liar.send(lie.recordOf('a').peer, { ...record, peer, incarnation: own.incarnation + 5 })
    await net.advance(50)
    return a.protocols().every(({ compatible }) => !compatible.includes('b'))
  },
  async "answer a query in another member's name"({ net, a, lie }) {
    const answers = respondersOf(a.query('who', undefined, { ack: false }))
    await net.advance(100)
    const { ltime, id } = lie.lastQuery
    lie.send('a', { tag: SERF_TAGS.queryResponse, ltime, id, from: 'b', flags: 0, payload: Uint8Array.of(1) })
    return (await net.settle(answers)).includes('b')
  },
}

describe('a malicious member', () => {
  it.each(Object.entries(ATTACKS))('can %s only without strict mode', async (_, attack) => {
    expect(await attack(await scene(false))).toBe(true)
    expect(await attack(await scene(true))).toBe(false)
  })

  it.each([false, true])("is believed under memberlist's rules, except in strict mode (%s)", async (strict) => {
    const { net, lie, events } = await scene(strict, { pauseToleranceMs: 0 })
    lie.accuse('a', 'b', 'dead')
    await net.advance(10_000)
    expect(events.includes('fail b')).toBe(!strict)
  })

  it("cannot replay a member's earlier record in strict mode", async () => {
    const { net, a, b, lie } = await scene(true)
    const old = lie.recordOf('b')
    b.setTags({ role: 'web' })
    await net.until(() => a.member('b')?.tags['role'] === 'web')
    lie.replay('a', old)
    await net.advance(1000)
    expect(a.member('b')?.tags).toEqual({ role: 'web' })
  })
})

describe('strict mode', () => {
  it('carries joins, tags, events, queries, leaves and failures', async () => {
    const { net, a, b, mallory, events } = await scene(true)
    const received: string[] = []
    a.on('event', ({ name }) => received.push(name))
    b.on('query', (query) => query.respond('yes'))
    b.setTags({ role: 'web' })
    void b.sendEvent('deploy')
    const answers = await net.settle(respondersOf(a.query('ready', undefined, { relay: 1 })))
    expect(answers).toContain('b')
    await net.settle(b.leave())
    net.cutPower(mallory)
    await net.until(() => events.length === 3)
    expect([events, received]).toEqual([['update b', 'leave b', 'fail mallory'], ['deploy']])
    expect(Object.keys(a.stats().dropped)).toEqual([])
  })

  it('does not suspect a member that answers only indirect probes', async () => {
    const { net, a, b } = await scene(true)
    net.partition([a], [b])
    await net.advance(30_000)
    expect([a.stats().suspicions, b.stats().suspicions]).toEqual([0, 0])
  })

  it.each(['udp+tcp', 'tcp'] as const)(
    'lets a new member take the address of a dead one over %s',
    async (transport) => {
      const net = virtualNetwork({ strict: true })
      const [a, b] = (await net.createCluster(4, { transport })) as [HearsayNode, HearsayNode]
      await net.advance(3000)
      const successor = await net.replace(b, { name: 'new', keepAddress: true, join: a.address })
      const elapsedMs = await net.until(() => a.member('new')?.status === 'alive')
      successor.handle('echo', () => 'new')
      await net.settle(a.request('new', 'echo', ''))
      expect(elapsedMs).toBeLessThan(100)
    },
  )

  it.each([
    ['has no identity', () => undefined, /only one of the two nodes runs in strict mode|strict mode, but/],
    ['vouches for itself', ownAuthority, /vouches for/],
  ] as const)('refuses a node with the cluster key that %s, and says why', async (_, identity, reason) => {
    const net = virtualNetwork()
    const a = await net.createNode({ name: 'a', key: KEY, strict: net.identity('a') })
    const b = await net.createNode({ name: 'b', key: KEY, strict: await identity(net) })
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const)
      expect((await net.settle(from.join(to.address))).failed[0]?.reason).toMatch(reason)
    expect([a.members().length, b.members().length]).toEqual([1, 1])
  })

  it('accepts a member through the allow-list, under its own name only', async () => {
    const net = virtualNetwork()
    const strict = await ownAuthority(net)
    const publicKey = strict.allow['b'] as string
    const a = await net.createNode({ name: 'a', key: KEY, strict: { ...net.identity('a'), allow: { b: publicKey } } })
    const options = { key: KEY, join: 'a' }
    const operators = [net.operator.publicKey]
    await net.createNode({ ...options, name: 'b', strict: { ...strict, operators } })
    await net.createNode({ ...options, name: 'c', strict: { ...strict, operators, allow: { c: publicKey } } })
    await net.advance(5000)
    expect(a.members().map(({ name }) => name)).toEqual(['a', 'b'])
  })

  it('cuts off a revoked member, and accepts its name with a new key', async () => {
    const net = virtualNetwork({ strict: true })
    const nodes = await net.createCluster(3, { plugins: [trust()] })
    const [a, b, c] = nodes as [(typeof nodes)[0], (typeof nodes)[0], (typeof nodes)[0]]
    const received: string[] = []
    c.on('event', ({ name }) => received.push(name))
    c.topic('news').on('message', () => received.push('message'))
    await net.settle(a.topic('news').ready({ minPeers: 1 }))
    for (const node of [a, b]) node.trust.revoke(c.trust.publicKey)
    void a.sendEvent('secret')
    void a.topic('news').publish('secret')
    await net.advance(120_000)
    expect([a.member(c.name)?.status, received]).toEqual(['failed', []])
    expect((await net.settle(c.join(a.address))).failed[0]?.reason).toMatch(/revoked this node's key/)
    await net.restart(c, { strict: net.identity(c.name, 1) })
    await net.until(() => b.member(c.name)?.status === 'alive')
  })
})

/** Returns the identity of a node `b` that is on its own allow-list. */
async function ownAuthority(net: VirtualNetwork): Promise<{ privateKey: string; allow: Record<string, string> }> {
  const strict = net.identity('b', 7)
  const node = await net.createNode({ name: 'b', key: KEY, strict, plugins: [trust()] })
  net.crash(node)
  return { privateKey: strict.privateKey, allow: { b: node.trust.publicKey } }
}

async function respondersOf(query: AsyncIterable<{ readonly from: string }>): Promise<string[]> {
  const names: string[] = []
  for await (const { from } of query) names.push(from)
  return names
}
