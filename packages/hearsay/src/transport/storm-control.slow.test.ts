import { describe, expect, it } from 'vitest'
import { type Burst, flooding } from '../../../../test/simulation/byzantine/storm.ts'
import type { TrafficClass } from '../core/protocol.ts'
import type { BaseNodeOptions } from '../node/api.ts'
import { catalog } from '../features/catalog/index.ts'
import { crossValidation } from '../plugins.ts'
import type { HearsayNode } from '../assembly/plan-node.ts'
import { SERF_TAGS, type UserEvent } from '../membership/serf/messages.ts'
import { type Ping, SWIM_TAGS } from '../membership/swim/messages.ts'
import { type VirtualNetwork, virtualNetwork } from '../testing/index.ts'
import type { Storm } from './storm-api.ts'

type Node = HearsayNode<[ReturnType<typeof flooding>]>

interface Cluster extends Record<'victim' | 'loud' | 'quiet', Node> {
  readonly net: VirtualNetwork
  readonly storms: Storm[]
  /** The suspicions on any node. */
  readonly suspects: string[]
  /** Sends a burst to the victim every 10 ms, until the result is called. */
  readonly flood: (from: Node, burst: Burst) => () => void
}

/** Three members. Each message of the flood protocol takes the victim `costMs`. */
async function cluster(storm: BaseNodeOptions['storm'], costMs = 2, claimedClass?: TrafficClass): Promise<Cluster> {
  const net = virtualNetwork({ seed: 1 })
  const victim = await net.createNode({ name: 'victim', storm, plugins: [flooding()] })
  const loud = await net.createNode({ name: 'loud', join: 'victim', plugins: [flooding(claimedClass)] })
  const quiet = await net.createNode({ name: 'quiet', join: 'victim', plugins: [flooding()] })
  await net.advance(2000)
  const storms: Storm[] = []
  const suspects: string[] = []
  victim.on('storm', (event) => storms.push(event))
  for (const node of net.nodes) node.on('suspect', ({ name }) => suspects.push(name))
  if (costMs > 0) victim.flood.onMessage = () => net.block(victim, costMs)
  const flood: Cluster['flood'] = (from, burst) => net.setInterval(() => from.flood.send('victim', burst), 10)
  return { net, victim, loud, quiet, storms, suspects, flood }
}

describe.each([true, false])('with storm: %s', (isOn) => {
  it.each(['connection', 'datagram'] as const)('a flood of %ss leaves another member its share', async (channel) => {
    const { net, victim, loud, quiet, flood } = await cluster(isOn)
    flood(loud, { count: channel === 'datagram' ? 50 : 20, channel, queues: 200 })
    await net.advance(1000)
    flood(quiet, { channel }) // a fifth of the victim's time
    await net.advance(2000)
    expect((victim.flood.received['quiet'] ?? 0) > 190).toBe(isOn)
    expect(victim.flood.received['loud']).toBeGreaterThan(1000) // the rest is not wasted
  })

  it('shares time, not messages, so expensive messages gain nothing', async () => {
    const { net, victim, loud, quiet, flood } = await cluster(isOn)
    victim.flood.onMessage = (type) => net.block(victim, type === 'control' ? 10 : 1)
    flood(loud, { count: 2, type: 'control' })
    flood(quiet, { count: 10 })
    await net.advance(2000)
    expect((victim.flood.received['quiet'] ?? 0) > 900).toBe(isOn)
  })

  it('takes the class from the message, not from its queue id', async () => {
    const { net, victim, loud } = await cluster(isOn, 2, 'control')
    loud.flood.send('victim', { count: 1000, queues: 50 })
    await net.advance(500)
    const before = victim.flood.received['loud'] as number
    let position = 0
    victim.flood.onMessage = (type) => {
      net.block(victim, 2)
      if (type === 'control') position = (victim.flood.received['loud'] as number) - before
    }
    loud.flood.send('victim', { type: 'control' })
    await net.until(() => position > 0)
    expect(position < 20).toBe(isOn)
  })
})

describe('a storm', () => {
  it('is reported once with its causes, loses nothing on connections, and ends by itself', async () => {
    const { net, victim, loud, storms, suspects, flood } = await cluster(true)
    const stop = flood(loud, { count: 10 })
    await net.advance(4005)
    expect(storms).toMatchObject([{ isActive: true, count: 1, senders: { 0: { name: 'loud' } } }])
    expect(storms[0]?.types[0]).toMatchObject({ name: 'flood_data', load: expect.closeTo(1, 1) as number })
    expect(victim.findings()).toMatchObject([{ code: 'ERR_OVERLOADED', message: /flood_data from loud/ }])
    stop()
    await net.until(() => storms.length === 2, 10_000)
    expect(victim.stats().storm).toMatchObject({ isActive: false, count: 1, shed: 0 })
    expect([victim.flood.received, victim.findings(), suspects]).toEqual([{ loud: 4000 }, [], []])
  })

  it('counts every datagram that it sheds, and drops the backlog after the flood', async () => {
    const { net, victim, loud, storms, suspects, flood } = await cluster(true, 10)
    const stop = flood(loud, { count: 10, channel: 'datagram' })
    await net.advance(4005)
    stop()
    await net.until(() => storms.length === 2, 10_000)
    const { storm, dropped } = victim.stats()
    expect([storm.shed + (victim.flood.received['loud'] as number), suspects]).toEqual([4000, []])
    expect(dropped).toEqual({ ERR_OVERLOADED: storm.shed })
  })

  it.each(['listener', 'validator', 'vote'])('charges a publisher for the slow part: %s', async (kind) => {
    const net = virtualNetwork({ seed: 1 })
    const nodes = await net.createCluster(3, (i) => ({ name: `n${i}`, plugins: [crossValidation()] }))
    const [victim, loud, voter] = nodes as unknown as [Node, Node, Node]
    const validate = async (): Promise<'accept'> => {
      net.block(victim, kind === 'validator' ? 2 : 0)
      return 'accept'
    }
    const storms: Storm[] = []
    victim.on('storm', (storm) => storms.push(storm))
    voter.topic('orders', { validate: () => 'accept' }).on('message', () => {})
    victim
      .topic('orders', kind === 'vote' ? { confirm: { quorum: 1, names: ['n2'] } } : { validate })
      .on('message', () => net.block(victim, kind === 'validator' ? 0 : 2))
    const topic = loud.topic('orders')
    await net.settle(topic.ready())
    await net.advance(1000)
    for (let i = 0; i < 1000; i++) void topic.publish('order')
    await net.advance(2000)
    expect(storms[0]).toMatchObject({ senders: { 0: { name: 'n1' } }, types: { 0: { name: 'topics_data' } } })
    expect(storms[0]?.senders[0]?.load).toBeGreaterThan(0.9)
  })

  it('includes the time of topic listeners', async () => {
    const { net, victim, loud, storms } = await cluster(true)
    victim.topic('orders').on('message', () => net.block(victim, 2))
    const topic = loud.topic('orders')
    await net.settle(topic.ready())
    for (let i = 0; i < 1500; i++) void topic.publish('order')
    await net.until(() => storms.length === 2, 10_000)
    expect(storms[0]).toMatchObject({ senders: { 0: { name: 'loud' } }, types: { 0: { name: 'topics_data' } } })
  })

  it('is not one slow handler, or traffic that the node can handle', async () => {
    const { net, victim, loud, storms, flood } = await cluster(true, 3000)
    loud.flood.send('victim')
    await net.advance(5000)
    victim.flood.onMessage = () => net.block(victim, 1)
    flood(loud, { count: 5, channel: 'datagram' })
    await net.advance(3000)
    expect([storms, victim.stats().dropped]).toEqual([[], {}])
  })

  it('halves the fanout once, however long it lasts, and restores it', async () => {
    const net = virtualNetwork({ seed: 1 })
    const options = { plugins: [flooding(), catalog()], broadcasts: false } as const
    const victim = await net.createNode({ ...options, name: 'victim' })
    const loud = await net.createNode({ ...options, name: 'loud', join: 'victim' })
    for (let i = 0; i < 8; i++) await net.createNode({ ...options, name: `n${i}`, join: 'victim' })
    await net.advance(3000)
    const pushes = (): number => victim.stats().messagesSent.datagram?.['catalog_push'] ?? 0
    const fanout = async (): Promise<number> => {
      const before = pushes()
      victim.catalog.register({ name: 'web', port: 1 + before })
      await net.advance(3000)
      return pushes() - before
    }
    const fanouts = [await fanout()]
    victim.flood.onMessage = () => net.block(victim, 10)
    const stop = net.setInterval(() => loud.flood.send('victim'), 10)
    await net.until(() => victim.stats().storm.isActive, 5000, 100)
    fanouts.push(await fanout(), await fanout())
    stop()
    await net.until(() => !victim.stats().storm.isActive, 10_000, 100)
    expect([...fanouts, await fanout()]).toEqual([7, 4, 4, 7])
  })
})

describe('packets', () => {
  it('of a member that floods with control messages are shed before they are decoded', async () => {
    const { net, victim, loud, quiet, suspects, flood } = await cluster(true, 1)
    flood(loud, { count: 20, channel: 'datagram', type: 'control' })
    await net.advance(2000)
    flood(quiet, { channel: 'datagram', type: 'control' })
    const before = victim.flood.received['loud'] as number
    await net.advance(3000)
    expect(victim.flood.received['quiet']).toBeGreaterThan(290)
    expect((victim.flood.received['loud'] as number) - before).toBeLessThan(1700)
    expect(suspects).toEqual([])
  })

  it.each(['datagram', 'connection'] as const)('obey packetRate in a flood of pings by %s', async (channel) => {
    const { net, victim, loud, quiet, flood } = await cluster({ packetRate: 200 }, 0)
    const ping: Ping = { tag: SWIM_TAGS.ping, sequence: 0, node: 'victim' }
    net.setInterval(() => loud.flood.sendPacket('victim', ping, channel), 1)
    flood(quiet, { channel: 'datagram' })
    await net.advance(3005)
    expect(victim.stats().storm).toMatchObject({ isActive: true, shed: expect.closeTo(2200, -2) as number })
    expect(victim.flood.received).toEqual({ quiet: 300 })
  })

  it('from all other addresses share one budget', async () => {
    const { net, victim, quiet, flood } = await cluster({ packetRate: 200 }, 0)
    const outsiders: Node[] = []
    for (let i = 1; i <= 5; i++)
      outsiders.push(await net.createNode({ join: 'victim', sourceAddress: `10.9.9.${i}:1`, plugins: [flooding()] }))
    await net.advance(1000)
    for (const node of [...outsiders, quiet]) flood(node, { channel: 'datagram' })
    await net.advance(3005)
    const { quiet: fromQuiet, ...others } = victim.flood.received
    expect([fromQuiet, victim.stats().storm.senders[0]?.name]).toEqual([300, '(non-members)'])
    expect(Object.values(others).reduce((sum, count) => sum + count)).toBeLessThan(810)
  })
})

describe('rate limits', () => {
  it('memberRate slows a connection down without loss, and counts large messages by size', async () => {
    const { net, victim, loud, quiet } = await cluster({ memberRate: 100 }, 0)
    loud.flood.send('victim', { count: 1000, queues: 100 })
    quiet.flood.send('victim', { count: 100, bytes: 10_000 })
    await net.advance(3000)
    expect(victim.flood.received).toEqual({
      loud: expect.closeTo(400, -1) as number,
      quiet: expect.closeTo(40, -1) as number,
    })
    await net.advance(10_000)
    expect([victim.flood.received, victim.stats().dropped]).toEqual([{ loud: 1000, quiet: 100 }, {}])
  })

  it('totalRate is divided max-min fairly', async () => {
    const { net, victim, loud, quiet, flood } = await cluster({ totalRate: 500 }, 0)
    flood(loud, { count: 20, queues: 100 })
    await net.advance(1000)
    const stop = flood(quiet, { count: 1 })
    const rates = async (): Promise<number[]> => {
      const before = { ...victim.flood.received }
      await net.advance(1000)
      return ['loud', 'quiet'].map((name) => (victim.flood.received[name] as number) - (before[name] ?? 0))
    }
    expect(await rates()).toEqual([400, 100].map((rate) => expect.closeTo(rate, -1.4) as number))
    stop()
    flood(quiet, { count: 5 })
    expect(await rates()).toEqual([250, 250].map((rate) => expect.closeTo(rate, -1.4) as number))
  })

  it('apply to user events, but never to probes or heartbeats', async () => {
    const { net, victim, loud, suspects, flood } = await cluster({ totalRate: 10 }, 0)
    let ltime = 0
    let events = 0
    victim.on('event', () => events++)
    const event = { tag: SERF_TAGS.userEvent, name: 'e', payload: new Uint8Array(0), coalesce: false }
    net.setInterval(() => loud.flood.sendPacket('victim', { ...event, ltime: ++ltime } as UserEvent), 10)
    flood(loud, { channel: 'datagram', type: 'control' })
    await net.advance(10_005)
    expect(events).toBeGreaterThan(20)
    expect(events).toBeLessThan(112)
    expect([victim.flood.received, suspects, victim.stats().failedProbes]).toEqual([{ loud: 1000 }, [], 0])
  })

  it.each([{ memberRate: 0 }, { packetRate: 10 }, { rate: 1 }, 5])('reject %j', async (storm) => {
    await expect(virtualNetwork().createNode({ storm } as never)).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })
})
