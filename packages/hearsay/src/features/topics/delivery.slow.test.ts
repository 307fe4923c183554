import { describe, expect, it } from 'vitest'
import type { HearsayNode, Topic, TopicGap, TopicOptions } from '../../index.ts'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'
import { bySize, sample } from '../../../../../test/support/size.ts'

type Three = [HearsayNode, HearsayNode, HearsayNode]
type Four = [HearsayNode, HearsayNode, HearsayNode, HearsayNode]

const MINUTE = 60_000
const MIB = 1024 * 1024

/** The items that a handle has received. `lines` has the messages and the gaps, in order. */
interface Inbox {
  readonly topic: Topic
  readonly lines: string[]
  readonly gaps: TopicGap[]
}

function subscribe(node: HearsayNode, name = 't', options: Omit<TopicOptions, 'codec'> = {}): Inbox {
  const inbox: Inbox = { topic: node.topic(name, options), lines: [], gaps: [] }
  inbox.topic.on('message', ({ payload, text }) =>
    inbox.lines.push(payload.length > 100 ? `${payload.length} bytes` : text),
  )
  inbox.topic.on('gap', (gap) => {
    inbox.gaps.push(gap)
    inbox.lines.push(`${gap.reason} ${gap.from} ${gap.missed ?? '?'}`)
  })
  return inbox
}

async function cluster(net: VirtualNetwork, size: number): Promise<HearsayNode[]> {
  const nodes = await net.createCluster(size)
  await net.advance(1000)
  return nodes
}

async function publish(net: VirtualNetwork, node: HearsayNode, text: string, thenMs = 100): Promise<void> {
  await net.settle(node.topic('t').publish(text))
  await net.advance(thenMs)
}

function total(nodes: readonly HearsayNode[], counter: 'sent' | 'duplicates'): number {
  return nodes.reduce((sum, node) => sum + (node.stats().broadcasts?.[counter] ?? 0), 0)
}

describe('a new subscriber', () => {
  it('gets no old messages from a member that read them after a pause', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    subscribe(b)
    await publish(net, a, 'first')
    net.pause(b)
    await publish(net, a, 'old', 5000)
    const { lines } = subscribe(c)
    await net.advance(100)
    net.cutPower(a)
    const newcomer = await net.restart(a, { join: c.address })
    const late = subscribe(newcomer)
    await net.advance(1000)
    net.resume(b)
    await net.advance(10_000)
    expect([...lines, ...late.lines]).not.toContain('old')
  })

  it('gets no old messages because a member that it asked had missed them', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    subscribe(b, 't', { order: 'causal' })
    await publish(net, a, 'first')
    const heal = net.partition([a], [b, c])
    await publish(net, a, 'old', 30_000)
    const { lines } = subscribe(c, 't', { order: 'causal' })
    await net.settle(b.topic('t', { order: 'causal' }).publish('reply'))
    await net.until(() => lines.includes('reply'), 3000)
    heal()
    await publish(net, a, 'new', 10_000)
    expect(lines).toEqual(['reply', 'new'])
  })
})

describe('a subscriber that was away', () => {
  it('gets the messages that are still retained, and no gap', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const { lines } = subscribe(c)
    await publish(net, a, 'first')
    const heal = net.partition([a, b], [c])
    await publish(net, a, 'second', 50_000)
    heal()
    await net.until(() => lines.length === 2, 3000)
    await net.advance(3 * MINUTE)
    expect(lines).toEqual(['first', 'second'])
  })

  // regression: cut-without-gap
  it.each(sample([90_000, 30 * MINUTE]))(
    'gets an exact gap within 3 s of a partition of %i ms, from a quiet publisher',
    async (ms) => {
      const net = virtualNetwork()
      const [a, b, c] = (await cluster(net, 3)) as Three
      const { gaps, lines } = subscribe(c)
      await publish(net, a, 'first')
      const heal = net.partition([a, b], [c])
      await publish(net, a, 'second', ms)
      heal()
      await net.until(() => gaps.length === 2, 3000)
      await net.advance(3 * MINUTE)
      expect(lines).toEqual(['first', `unconfirmed ${a.name} ?`, `lost ${a.name} 1`])
      expect(gaps[1]).toEqual({ topic: 't', reason: 'lost', from: a.name, sequence: 2, missed: 1 })
    },
  )

  // regression: deaf-after-return
  it('gets new messages within 3 s, and every message is delivered or counted', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const { lines, gaps } = subscribe(c)
    await publish(net, a, '0')
    const heal = net.partition([a, b], [c])
    for (let i = 1; i <= 90; i++) await publish(net, a, `${i}`, 1000)
    heal()
    await publish(net, a, 'fresh', 0)
    await net.until(() => lines.includes('fresh'), 3000)
    const missed = gaps.at(-1)?.missed as number
    expect(missed).toBeGreaterThanOrEqual(30)
    expect(lines.slice(3)).toEqual([...Array.from({ length: 90 - missed }, (_, i) => `${missed + 1 + i}`), 'fresh'])
  })

  it('gets a gap from a publisher that it has never heard from', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const { lines } = subscribe(c)
    const heal = net.partition([a, b], [c])
    await publish(net, a, 'only', 2 * MINUTE)
    heal()
    await net.until(() => lines.length > 0, 3000)
    expect(lines).toEqual([`lost ${a.name} 1`])
  })

  it.each(['leaves', 'crashes'])('gets a gap for a publisher that joins, publishes and %s meanwhile', async (end) => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const { lines } = subscribe(c)
    const other = subscribe(c, 'other')
    net.pause(c)
    await net.advance(20_000)
    const job = await net.createNode({ name: 'job', join: a.address })
    await net.settle(job.ready())
    await publish(net, job, 'only', 1000)
    if (end === 'leaves') await net.settle(job.leave())
    else net.crash(job)
    await net.advance(5 * MINUTE)
    // the evidence also survives a replacement of every witness
    for (const old of [a, b]) {
      await net.createNode({ name: `new-${old.name}`, join: [b.address, c.address] })
      await net.advance(15_000)
      await net.settle(old.leave())
    }
    net.resume(c)
    await net.until(() => lines.length > 0, 2 * MINUTE)
    await net.advance(3 * MINUTE)
    expect([lines, other.lines]).toEqual([['unconfirmed job ?'], []])
  })

  it('gets the message of a publisher that has come and gone, although it has declared no member failed', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as Three
    const away = await net.createNode({ join: a.address, pauseToleranceMs: MINUTE })
    const { lines } = subscribe(away)
    subscribe(b)
    await net.advance(5000)
    net.partition([a, b], [away])
    await net.until(() => a.member(away.name)?.status === 'failed', MINUTE)
    const publisher = await net.createNode({ join: a.address })
    net.partition([publisher], [away])
    await publish(net, publisher, 'missed', 1000)
    await net.settle(publisher.leave())
    await net.advance(5000)
    expect(away.members().map(({ status }) => status)).not.toContain('failed')
    net.heal()
    await net.advance(MINUTE)
    expect(lines[0]).toBe('missed')
  })

  it.for([
    { paused: 6, idleMs: 3 * MINUTE },
    { paused: 6, laterJobs: 30 },
    { paused: 1, idleMs: 3 * MINUTE, isWitnessReplaced: true },
    { paused: 1, losesPower: true, isWitnessReplaced: true },
  ])('gets a gap from a publisher that only one member has met: %o', async (plan) => {
    for (let seed = 2; seed <= 3; seed++) {
      const net = virtualNetwork({ seed })
      const [witness, ...away] = (await cluster(net, 1 + plan.paused)) as Three
      const inboxes = away.map((node) => subscribe(node))
      await net.advance(5000)
      for (const node of away) net.pause(node)
      await net.advance(MINUTE)
      const publisher = await net.createNode({ name: 'job', join: witness.address })
      await publish(net, publisher, 'missed', 1000)
      if (plan.losesPower) net.cutPower(publisher)
      else await net.settle(publisher.leave())
      await net.advance(plan.idleMs ?? 0)
      for (let i = 0; i < (plan.laterJobs ?? 0); i++) {
        const job = await net.createNode({ name: String(i).padEnd(50, 'x'), join: witness.address })
        await net.settle(
          job
            .topic('other')
            .publish('')
            .then(() => job.leave()),
        )
      }
      const successor = plan.isWitnessReplaced ? await net.createNode({ join: witness.address }) : undefined
      if (successor !== undefined) await net.settle(successor.ready().then(() => witness.leave()))
      for (const node of away) net.resume(node)
      if (successor !== undefined) await net.settle(away[0].join(successor.address))
      await net.advance(3 * MINUTE)
      expect(inboxes.filter(({ gaps }) => gaps.length === 0).length).toBe(0)
    }
  })

  it('gets a second gap if the publisher went on after the first, and then crashed', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const { lines } = subscribe(c)
    await publish(net, a, 'first')
    const heal = net.partition([a, b], [c])
    await net.advance(3 * MINUTE)
    expect(lines).toEqual(['first', `unconfirmed ${a.name} ?`])
    await publish(net, a, 'second')
    net.crash(a)
    await net.advance(3 * MINUTE)
    heal()
    await net.until(() => lines.length === 3, 5000)
    expect(lines[2]).toBe(`unconfirmed ${a.name} ?`)
  })

  it('gets a gap on a topic that the publisher first used behind the partition, before it crashed', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const other = subscribe(c, 'other')
    await publish(net, a, 'on another topic')
    const heal = net.partition([a, b], [c])
    await net.advance(15_000)
    await net.settle(a.topic('other').publish('first'))
    await net.advance(1000)
    net.crash(a)
    await net.advance(3 * MINUTE)
    heal()
    await net.until(() => other.lines.length > 0, 5000)
    expect(other.lines).toEqual([`unconfirmed ${a.name} ?`])
  })

  it('gets one gap for all publishers if too many have come and gone', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const { lines } = subscribe(c)
    net.pause(c)
    await net.advance(20_000)
    for (let i = 0; i < 12; i++) {
      const job = await net.createNode({ name: `${i}`.padEnd(120, '-'), join: [a.address, b.address] })
      await net.settle(job.ready())
      await net.settle(job.topic(i === 0 ? 't' : 'other').publish('x'))
      await net.settle(job.leave())
    }
    await net.advance(3 * MINUTE)
    net.resume(c)
    await net.until(() => lines.length > 0, 3000)
    expect(lines).toEqual(['unconfirmed undefined ?'])
  })
})

describe('a publisher that goes away', () => {
  it('causes no gap if it leaves, even right after its first message', async () => {
    const net = virtualNetwork({ loss: 0.1 })
    const nodes = await cluster(net, 5)
    const inboxes = nodes.map((node) => subscribe(node))
    const job = await net.createNode({ name: 'job', join: nodes.map(({ address }) => address) })
    await net.settle(job.ready())
    for (const text of ['1', '2', '3']) void job.topic('t').publish(text)
    await net.settle(job.leave())
    await net.advance(3 * MINUTE)
    for (const { lines } of inboxes) expect(lines).toEqual(['1', '2', '3'])
  })

  it('delivers its message if it leaves before it has joined, or else warns', async () => {
    const net = virtualNetwork({ latency: 20 })
    const [a, b] = (await cluster(net, 2)) as Three
    const inboxes = [subscribe(a), subscribe(b)]
    const warnings: string[] = []
    for (const [name, seed] of Object.entries({ joins: a.address, alone: '10.9.9.9:7946' })) {
      const job = await net.createNode({ name, join: seed })
      job.on('warning', ({ code }) => code === 'ERR_UNCONFIRMED' && warnings.push(name))
      await job.topic('t').publish(name)
      await net.settle(job.leave())
    }
    await net.advance(3 * MINUTE)
    expect([...inboxes.map(({ lines }) => lines), warnings]).toEqual([['joins'], ['joins'], ['alone']])
  })

  it('causes no gap if it leaves while a slow subscriber still has a backlog', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as Three
    const { lines, gaps, topic } = subscribe(b)
    topic.on('message', () => net.block(b, 5))
    for (let i = 0; i < 1500; i++) void a.topic('t').publish('x')
    await net.settle(a.leave())
    await net.advance(20_000)
    expect([lines.length, gaps]).toEqual([1500, []])
  })

  it('warns when it leaves while it is cut off from everyone', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const warnings: string[] = []
    a.on('warning', ({ code }) => warnings.push(code))
    net.partition([a], [b, c])
    await net.advance(MINUTE)
    await publish(net, a, 'unheard')
    await net.settle(a.leave())
    expect(warnings).toContain('ERR_UNCONFIRMED')
  })

  it('warns when it leaves without a confirmation, and the subscriber gets a gap', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const { lines } = subscribe(b)
    const warnings: string[] = []
    a.on('warning', ({ code }) => warnings.push(code))
    await publish(net, a, 'first')
    const heal = net.partition([b], [a, c])
    await publish(net, a, 'second', 0)
    await net.settle(a.leave())
    await net.advance(20_000)
    heal()
    await net.until(() => lines.length === 2, 5000)
    expect([lines, warnings]).toEqual([['first', `unconfirmed ${a.name} ?`], ['ERR_UNCONFIRMED']])
  })

  it('has its last messages recovered from other subscribers after a crash', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const near = subscribe(b)
    const far = subscribe(c)
    const other = subscribe(c, 'other')
    await publish(net, a, 'first')
    net.partition([a], [c])
    await publish(net, a, 'second')
    net.cutPower(a)
    await net.advance(3 * MINUTE)
    for (const { lines } of [near, far]) expect(lines).toEqual(['first', 'second', `unconfirmed ${a.name} ?`])
    expect(other.lines).toEqual([])
  })

  it('causes a gap within seconds if it restarts', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 3)) as Three
    const { lines } = subscribe(a)
    await publish(net, b, 'before')
    net.crash(b)
    const restarted = await net.restart(b)
    const own = subscribe(restarted)
    await publish(net, restarted, 'after', 5000)
    expect(lines.toSorted()).toEqual(['after', 'before', `unconfirmed ${b.name} ?`])
    await net.advance(3 * MINUTE)
    expect([lines.length, own.lines]).toEqual([3, ['after']])
  })

  it('sends the messages of the current turn when it is closed', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as Three
    const { lines } = subscribe(b)
    await publish(net, a, '1')
    for (const text of ['2', '3', '4']) void a.topic('t').publish(text)
    await net.settle(a.close())
    await net.advance(100)
    expect(lines).toEqual(['1', '2', '3', '4'])
  })
})

describe('a new subscriber', () => {
  // regression: newcomer-out-of-order
  it.each([1, 2, 3, 4, 5, 6])('gets every message from its subscription on, in order (seed %i)', async (seed) => {
    const net = virtualNetwork({ seed, latency: { kind: 'uniform', minMs: 1, maxMs: 11 } })
    const [a, b] = (await cluster(net, 2)) as Three
    let sent = 0
    const talk = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) await publish(net, a, `${++sent}`, 3)
    }
    await talk(100)
    const { lines } = subscribe(await net.createNode({ name: 'late', join: b.address }))
    const sentBefore = sent
    await talk(200)
    await net.advance(1000)
    const first = Number(lines[0])
    expect(first).toBeLessThanOrEqual(sentBefore + 1)
    expect(first).toBeGreaterThan(sentBefore - 30) // the delay of setting up a connection
    expect(lines).toEqual(Array.from({ length: sent - first + 1 }, (_, i) => `${first + i}`))
  })

  it('gets neither history nor a gap for it', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    await publish(net, a, 'expired', 2 * MINUTE)
    await publish(net, b, 'of a publisher that has left')
    await net.settle(b.leave())
    await publish(net, a, 'retained', 1000)
    const inboxes = [subscribe(c), subscribe(await net.createNode({ name: 'late', join: a.address }))]
    await publish(net, a, 'new', 3 * MINUTE)
    for (const { lines } of inboxes) expect(lines).toEqual(['new'])
  })

  it('gets a gap of unknown size if it subscribed during a partition, to an older stream', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    await publish(net, a, 'before')
    const heal = net.partition([a, b], [c])
    await net.advance(MINUTE)
    const { lines } = subscribe(c)
    await publish(net, a, 'expired', 2 * MINUTE)
    await publish(net, a, 'retained')
    heal()
    await net.until(() => lines.includes('retained'), 3000)
    expect(lines).toEqual([`lost ${a.name} ?`, 'retained'])
  })

  it('does not get what its node recovers for an older handle', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const older = subscribe(c)
    const heal = net.partition([a, b], [c])
    await publish(net, a, 'earlier', 20_000)
    const newer = subscribe(c)
    await publish(net, a, 'later')
    heal()
    await net.advance(3000)
    expect([older.lines, newer.lines]).toEqual([['earlier', 'later'], ['later']])
  })

  it('does not get a message twice by closing and reopening the topic', async () => {
    const net = virtualNetwork({ latency: 20 })
    const [a, b] = (await cluster(net, 2)) as Three
    const inboxes = [subscribe(b)]
    for (let i = 1; i <= 20; i++) {
      await publish(net, a, `${i}`, 30)
      void inboxes.at(-1)?.topic.close()
      inboxes.push(subscribe(b))
    }
    await net.advance(1000)
    expect(inboxes.flatMap(({ lines }) => lines)).toEqual(Array.from({ length: 20 }, (_, i) => `${i + 1}`))
  })
})

describe('causal order', () => {
  // regression: causal-topic-loses
  it.each([1, 2, 3])('loses nothing in a short partition, and keeps causes first (seed %i)', async (seed) => {
    const net = virtualNetwork({ seed })
    const nodes = (await cluster(net, 4)) as Four
    const inboxes = nodes.map((node) => subscribe(node, 't', { order: 'causal' }))
    const causes = new Map<string, string | undefined>()
    const talk = async (ms: number): Promise<void> => {
      for (let at = 0; at < ms; at += 100) {
        const { topic, lines } = inboxes[causes.size % 4] as Inbox
        const text = `${causes.size}`
        causes.set(text, lines.at(-1))
        void topic.publish(text)
        await net.advance(100)
      }
    }
    const heal = net.partition(nodes.slice(0, 2), nodes.slice(2))
    await talk(15_000)
    heal()
    await talk(10_000)
    await net.advance(130_000)
    for (const { lines } of inboxes) {
      expect(lines.toSorted()).toEqual([...causes.keys()].toSorted())
      expect(lines.filter((text, i) => lines.indexOf(causes.get(text) ?? '') > i)).toEqual([])
    }
  })

  it('fetches a cause from the node that answered it, if its publisher has crashed', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const [near, far] = [b, c].map((node) => subscribe(node, 't', { order: 'causal' })) as [Inbox, Inbox]
    net.partition([a], [c])
    await publish(net, a, 'question')
    net.cutPower(a)
    await near.topic.publish('answer')
    await net.until(() => far.lines.length === 2, 3000)
    expect(far.lines).toEqual(['question', 'answer'])
  })

  it('does not make a newcomer wait for causes that precede it', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 3)) as Three
    const { topic } = subscribe(a, 't', { order: 'causal' })
    await publish(net, b, 'old')
    await net.settle(b.leave())
    const { lines } = subscribe(await net.createNode({ name: 'late', join: a.address }), 't', { order: 'causal' })
    await topic.publish('new')
    await net.until(() => lines.length > 0, 1000)
    await net.advance(3 * MINUTE)
    expect(lines).toEqual(['new'])
  })
})

describe('routing by interest', () => {
  it('sends one copy per subscriber, and none to other members', async () => {
    const net = virtualNetwork()
    const nodes = await cluster(net, 40)
    const [publisher, only] = nodes as Three
    const sendTen = async (): Promise<number> => {
      const before = total(nodes, 'sent')
      for (let i = 0; i < 10; i++) await publish(net, publisher, 'x', 300)
      return total(nodes, 'sent') - before
    }
    const inboxes = [subscribe(only)]
    expect(await sendTen()).toBe(10)
    inboxes.push(...nodes.slice(2).map((node) => subscribe(node)))
    await net.advance(1000)
    const sentByPublisher = total([publisher], 'sent')
    expect([await sendTen(), total([publisher], 'sent') - sentByPublisher]).toEqual([390, 240])
    expect(inboxes.map(({ lines }) => lines.length)).toEqual([20, ...Array.from({ length: 38 }, () => 10)])
    // some of the frozen subscribers forward to others
    for (const node of nodes.slice(2, 12)) net.pause(node)
    await publish(net, publisher, 'around', 2500)
    for (const { lines } of inboxes.slice(11)) expect(lines.at(-1)).toBe('around')
    for (const { topic } of inboxes) void topic.close()
    for (const node of nodes.slice(2, 12)) net.resume(node)
    await net.advance(10_000)
    expect(await sendTen()).toBe(0)
  })

  it('goes through one hub while many nodes publish, and loses nothing when the hub freezes', async () => {
    const net = virtualNetwork()
    const nodes = (await cluster(net, 10)).toSorted((a, b) => a.instance.localeCompare(b.instance))
    const [hub, ...others] = nodes as [HearsayNode, ...HearsayNode[]]
    const [, ...inboxes] = nodes.map((node) => subscribe(node))
    const talk = async (): Promise<void> => {
      for (let round = 0; round < 20; round++) {
        for (const { topic } of inboxes) void topic.publish('x')
        await net.advance(5)
      }
    }
    await talk()
    expect(total([hub], 'sent')).toBeGreaterThan(3 * total(others, 'sent'))
    net.pause(hub)
    await talk()
    await net.advance(2500)
    expect(inboxes.map(({ lines }) => lines.join(''))).toEqual(others.map(() => 'x'.repeat(2 * 20 * 9)))
  })

  it.each(['everything', 'TCP'])('goes through another member while %s is blocked on the direct path', async (way) => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 4)) as Four
    const { lines } = subscribe(b)
    const heal = way === 'TCP' ? net.drop('tcp', [a], [b]) : net.partition([a], [b])
    for (let i = 1; i <= 100; i++) {
      await publish(net, a, `${i}`, 1000)
      expect(lines.length).toBeGreaterThanOrEqual(i - 3)
    }
    heal()
    await net.advance(2 * MINUTE)
    expect(lines).toEqual(Array.from({ length: 100 }, (_, i) => `${i + 1}`))
    const before = total(net.nodes, 'sent')
    await publish(net, a, 'direct')
    expect(total(net.nodes, 'sent') - before).toBe(1)
  })

  it('keeps the direct path to a subscriber that was merely slow', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const { lines } = subscribe(b)
    await publish(net, a, 'first', 1000)
    net.setInterval(() => void a.topic('t').publish('next'), 100)
    net.block(b, 3500)
    await net.advance(8000)
    expect([lines.length > 75, c.stats().broadcasts?.sent]).toEqual([true, 0])
  })

  it('does not give up on a retained message because a later subscriber lacks it', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const received: string[] = []
    b.topic('t')
      .on('message', ({ text }) => received.push(text))
      .on('gap', ({ reason }) => received.push(reason))
    const send = (text: string): Promise<void> => (void a.topic('t').publish(text), net.advance(1000))
    await send('first')
    net.partition([a], [b, c])
    await send('only on a')
    net.heal()
    net.partition([a], [b])
    net.partition([c], [b])
    c.topic('t').on('message', () => {})
    await net.advance(3000)
    await send('also on c')
    net.heal()
    net.partition([a], [b, c])
    await net.advance(45_000)
    expect(b.member(a.name)?.status).toBe('failed')
    net.heal()
    await net.advance(5000)
    expect(received).toEqual(['first', 'only on a', 'also on c'])
  })

  it('sends nothing once every message is acknowledged and has expired', async () => {
    const net = virtualNetwork()
    const nodes = await cluster(net, 3)
    for (const node of nodes) subscribe(node)
    for (const node of nodes) await publish(net, node, 'x', 1000)
    const sent = (): unknown => nodes.map((node) => JSON.stringify(node.stats().messagesSent).match(/"topics[^,}]*/g))
    const before = sent()
    await net.advance(2 * MINUTE)
    expect(sent()).toEqual(before)
    expect(String(before)).toContain('topics')
    expect(nodes.map((node) => node.stats().broadcasts?.retainedBytes)).toEqual([0, 0, 0])
  })
})

describe('many topics', () => {
  // regression: duplicates-with-many-topics
  it('deliver each message once', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as Three
    const ids: string[] = []
    for (let i = 0; i < 12_000; i++) b.topic(`t${i}`, { order: 'none' }).on('message', ({ id }) => ids.push(id))
    await net.advance(1000)
    for (let i = 0; i < 12_000; i++) {
      void a.topic(`t${i}`).publish('x')
      if (i % 100 === 0) await net.advance(10)
    }
    await net.advance(6000)
    expect([ids.length, new Set(ids).size, total([b], 'duplicates')]).toEqual([12_000, 12_000, 0])
  })

  it('share retention fairly', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await net.createCluster(3, { broadcasts: { maxRetainedBytes: MIB } })) as Three
    const quiet = subscribe(c)
    const busy = subscribe(c, 'busy')
    const heal = net.partition([a, b], [c])
    await net.advance(20_000)
    await publish(net, a, 'quiet')
    for (let i = 0; i < 200; i++) await net.settle(a.topic('busy').publish(new Uint8Array(50_000)))
    expect(a.stats().broadcasts?.retainedBytes).toBeLessThanOrEqual(MIB)
    heal()
    await net.advance(3000)
    expect(quiet.lines).toEqual(['quiet'])
    expect((busy.gaps[0]?.missed as number) + busy.lines.length - 1).toBe(200)
    expect(busy.lines.length).toBeGreaterThan(15)
  })
})

describe('large messages', () => {
  it('arrive intact and in order, once each, even on a slow link', async () => {
    const net = virtualNetwork({ bandwidth: { bytesPerSecond: 4 * MIB } })
    const [a, b] = (await cluster(net, 3)) as Three
    const { lines, topic } = subscribe(b)
    const large = new Uint8Array(16 * MIB).fill(7)
    topic.on('message', ({ payload }) =>
      expect(payload.length < 100 || Buffer.compare(payload, large) === 0).toBe(true),
    )
    await publish(net, a, 'before')
    await net.settle(a.topic('t').publish(large))
    await publish(net, a, 'after', 10_000)
    expect([lines, total(net.nodes, 'sent')]).toEqual([['before', `${16 * MIB} bytes`, 'after'], 3])
  })
})

describe('broadcasts', () => {
  it('report a loss as broadcast-gap', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    const gaps: TopicGap[] = []
    c.on('broadcast-gap', (gap) => gaps.push(gap))
    const heal = net.partition([a, b], [c])
    await net.settle(a.broadcast('reload'))
    await net.advance(2 * MINUTE)
    heal()
    await net.until(() => gaps.length > 0, 3000)
    expect(gaps).toEqual([{ topic: '', reason: 'lost', from: a.name, sequence: 1, missed: 1 }])
  })
})

describe('codecs', () => {
  it('convert values, and report a message that cannot be decoded', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as Three
    const received: unknown[] = []
    b.topic<{ cents: number }>('t', { codec: 'json' })
      .on('message', ({ value }) => received.push(value.cents))
      .on('gap', ({ reason, sequence, error }) => received.push([reason, sequence, error instanceof SyntaxError]))
    b.topic('t', { codec: 'text' }).on('message', ({ value }) => received.push(value))
    await a.topic('t', { codec: 'json' }).publish({ cents: 1 })
    await a.topic('t').publish('né')
    await a.topic('t', { codec: { encode: (cents: number) => `{"cents":${cents}}`, decode: () => 0 } }).publish(2)
    await net.advance(100)
    expect(received).toEqual([1, '{"cents":1}', ['undecodable', 2, true], 'né', 2, '{"cents":2}'])
  })

  // regression: bad-publish-stalls-topic
  it('reject a bad value or option before it uses up a sequence number', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as Three
    const { lines } = subscribe(b)
    const bytes = a.topic('t')
    const json = a.topic('t', { codec: 'json' })
    const attempts = [
      bytes.publish({} as string),
      bytes.publish('x', { signal: {} as AbortSignal }),
      bytes.publish('x', null as never),
      bytes.ready({ minPeers: -1 }),
      json.publish(undefined),
      json.publish(1n),
      a.topic('t', { codec: 'text' }).publish(1 as never),
      a.topic('t', { codec: { encode: () => 1 as never, decode: () => 1 } }).publish(1),
    ]
    for (const attempt of attempts) await expect(attempt).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
    expect(() => a.topic('t', { codec: 'xml' as 'json' })).toThrow(
      'codec is "xml", but must be one of bytes, text, json',
    )
    expect(() => a.topic('room-😀'.slice(0, 6))).toThrow('surrogate')
    expect(() => bytes.messages({ limit: 0 })).toThrow('limit is 0')
    expect(await bytes.publish('good')).toMatchObject({ sequence: 1 })
    await net.until(() => lines.includes('good'), 100)
  })

  it('cannot corrupt a retransmission by modifying a payload', async () => {
    const net = virtualNetwork()
    const [a, b, c] = (await cluster(net, 3)) as Three
    for (const node of [a, b]) node.topic('t').on('message', ({ payload }) => payload.fill(0))
    const { lines } = subscribe(c)
    net.partition([a], [c])
    const payload = Buffer.from('intact')
    await a.topic('t').publish(payload)
    payload.fill(0)
    await net.advance(100)
    net.cutPower(a)
    await net.until(() => lines.length > 0)
    expect(lines).toEqual(['intact'])
  })
})

describe('a departed publisher', () => {
  it('causes one gap, although paused members pass on the news late', async () => {
    const net = virtualNetwork()
    const [a, b, c, d] = (await cluster(net, 4)) as Four
    const { lines } = subscribe(b)
    await publish(net, a, 'last', 1000)
    net.crash(a)
    const newcomer = subscribe(await net.restart(a))
    await net.advance(700)
    for (const node of [c, d, c, d]) {
      net.pause(node)
      await net.advance(3000)
      net.resume(node)
      await net.advance(100)
    }
    await net.advance(10_000)
    expect(lines).toEqual(['last', `unconfirmed ${a.name} ?`])
    expect(newcomer.gaps.length).toBeLessThanOrEqual(1)
  })

  it('causes no gap for a later causal subscriber on a slow link', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 3)) as Three
    const { topic } = subscribe(b, 't', { order: 'causal' })
    await publish(net, a, 'cause', 1000)
    await net.settle(a.leave())
    await net.advance(5000)
    const newcomer = await net.createNode({ join: b.name })
    const { lines } = subscribe(newcomer, 't', { order: 'causal' })
    await net.advance(1000)
    net.addLatency(900, [newcomer])
    await net.settle(topic.publish('effect'))
    await net.advance(10_000)
    expect(lines).toEqual(['effect'])
  })
})

describe('topic.ready()', () => {
  it.each(['publishes', 'subscribes'])('does not take silence for an answer, if the handle %s', async (role) => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 3)) as Three
    const release = net.holdMessages(b)
    const topic = role === 'subscribes' ? subscribe(a).topic : a.topic('t')
    const error = { code: 'ERR_TIMEOUT', message: expect.stringContaining(b.name) }
    await expect(net.settle(topic.ready({ timeoutMs: 3000 }))).rejects.toMatchObject(error)
    release()
    await net.settle(topic.ready(), 3000)
  })

  it('does not time out early because a member joins just as all others have responded', async () => {
    for (let seed = 1; seed <= bySize(10, 40); seed++) {
      const net = virtualNetwork({ seed })
      const start = async (name: string, join: string[]) => {
        const node = await net.createNode({ name, join })
        return node.topic('t').on('message', () => {})
      }
      const topics = [await start('a', []), await start('b', ['a']), await start('c', ['a'])]
      await net.advance(500)
      for (const topic of topics) void topic.publish('x')
      await net.advance(200)
      await net.settle((await start('d', ['a', 'b', 'c'])).ready())
    }
  })

  it('waits for a publisher whose hello has been lost', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as Three
    const publisher = a.topic('t', { delivery: 'best-effort' })
    net.setTimeout(net.drop('udp', [a], [b]), 1500)
    net.setTimeout(net.drop('tcp', [a], [b]), 1500)
    await publisher.publish('early')
    await net.advance(1300)
    const { topic, lines } = subscribe(b)
    await net.settle(topic.ready())
    await net.settle(publisher.publish('late'))
    await net.advance(3000)
    expect(lines).toEqual(['late'])
  })

  it('has a deadline that covers the join', async () => {
    const net = virtualNetwork()
    const node = await net.createNode({ join: '10.9.9.9:7946' })
    await expect(net.settle(node.topic('t').ready(), 61_000)).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
  })
})

describe('a publisher that was replaced before a subscriber started', () => {
  it('causes no gap in strict mode when its successor returns from a partition', async () => {
    const net = virtualNetwork({ strict: true })
    const [a, b] = (await cluster(net, 2)) as Three
    await publish(net, a, 'old')
    await net.settle(a.leave())
    const successor = await net.createNode({ name: a.name, join: b.name })
    await net.advance(10_000)
    const c = await net.createNode({ name: 'c', join: b.name })
    const { gaps } = subscribe(c)
    await net.advance(5000)
    const heal = net.partition([successor], [b, c])
    await net.advance(20_000)
    heal()
    await net.advance(30_000)
    expect([c.member(a.name)?.status, gaps]).toEqual(['alive', []])
  })
})

describe('a publisher that stops right after publish()', () => {
  it('causes a gap, also on a topic that it has only just begun to use', async () => {
    const net = virtualNetwork()
    const [a, b] = (await net.createCluster(3)) as Three
    const { gaps } = subscribe(b, 'second')
    await net.settle(a.topic('first').publish('x'))
    await net.advance(1000)
    void a.topic('second').publish('last words')
    net.crash(a)
    await net.advance(2 * MINUTE)
    expect(gaps).toMatchObject([{ reason: 'unconfirmed', from: a.name }])
  })

  it('warns if it has not joined yet, because no subscriber can learn of the loss', async () => {
    const net = virtualNetwork()
    const seed = await net.createNode()
    const script = await net.createNode({ join: seed.name })
    const codes: string[] = []
    script.on('warning', ({ code }) => codes.push(code))
    await script.topic('t').publish('last words')
    await net.settle(script.close())
    expect(codes).toEqual(['ERR_UNCONFIRMED'])
  })
})
