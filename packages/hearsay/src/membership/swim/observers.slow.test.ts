import { describe, expect, it } from 'vitest'
import { alive, name, NOTHING, sentWithTag } from '../../../../../test/support/swim-fixture.ts'
import type { PeerId } from '../../core/env.ts'
import { RecordingEnv } from '../../core/recording-env.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { type IndirectPing, type Ping, SWIM_TAGS } from './messages.ts'
import { swimOptions } from './options.ts'
import { Swim } from './swim.ts'
import { SERF_VERSIONS } from './versions.ts'
import { bySize } from '../../../../../test/support/size.ts'

/** A node among 20 members, with a suspicion of "a". Its own probes are acked, and its tolerance is 1 s. */
class Judge {
  readonly env = new RecordingEnv()
  readonly swim: Swim
  /** The requests to the observers of "a". */
  readonly requests: { to: PeerId; message: IndirectPing }[] = []

  constructor(accusers: readonly string[], hasSerfMember = false) {
    const options = swimOptions('lan', { pushPullIntervalMs: 0, pauseToleranceMs: 1000, probeSuspectsFirst: false })
    const wallClock = (): number => this.env.now()
    this.swim = new Swim(this.env, options, { node: 'self', wallClock, isHearsay: (meta) => meta.length === 0 })
    this.swim.start()
    for (let peer = 1; peer < 20; peer++) alive(this.swim, peer, 1)
    const meta = hasSerfMember ? Uint8Array.of(1) : NOTHING
    const last = { node: name(20), peer: 20 as PeerId, incarnation: 1, meta, versions: SERF_VERSIONS }
    this.swim.onMessage(last.peer, { tag: SWIM_TAGS.alive, ...last })
    this.advance(1000)
    for (const from of accusers)
      this.swim.onMessage(2 as PeerId, { tag: SWIM_TAGS.suspect, node: 'a', incarnation: 1, from })
  }

  get state(): string | undefined {
    return this.swim.find('a')?.state
  }

  advance(ms: number): void {
    for (let elapsed = 0; elapsed < ms; elapsed += 50) {
      const { probes } = this.swim.counters
      this.env.advance(this.swim, 50)
      const sent = this.env.takeSent()
      this.requests.push(...sentWithTag<IndirectPing>(sent, SWIM_TAGS.indirectPing))
      if (this.swim.counters.probes === probes) continue
      for (const { to, message } of sentWithTag<Ping>(sent, SWIM_TAGS.ping))
        this.swim.onMessage(to, { tag: SWIM_TAGS.ack, sequence: message.sequence, payload: NOTHING })
    }
  }

  /** Delivers the replies of observers, by their position. */
  reply(kind: 'ack' | 'nack', ...observers: number[]): void {
    for (const observer of observers) {
      const { to, message } = this.requests[observer] as Judge['requests'][number]
      this.swim.onMessage(to, { tag: SWIM_TAGS[kind], sequence: message.sequence, payload: NOTHING })
    }
  }
}

const CONFIRMED = ['b', 'c', 'd']

describe('observers', () => {
  it('declare a suspect dead by a majority, in which each counts once', () => {
    const judge = new Judge(CONFIRMED)
    judge.advance(1900)
    judge.reply('nack', 0, 0, 0, 1)
    expect(judge.state).toBe('suspect')
    judge.reply('nack', 2)
    expect(judge.state).toBe('dead')
  })

  it('acquit a suspect that one of them reaches', () => {
    const judge = new Judge(CONFIRMED)
    judge.advance(1900)
    judge.reply('ack', 0)
    judge.reply('nack', 1, 2, 3, 4)
    expect(judge.state).toBe('suspect')
  })

  it('cannot get ahead of an ack with premature nacks', () => {
    const judge = new Judge(CONFIRMED)
    judge.advance(1550)
    judge.reply('nack', 0, 1, 2, 3, 4)
    expect(judge.state).toBe('suspect')
  })

  it('are not asked about the accusations of one member', () => {
    const judge = new Judge(['b', 'b', 'b'])
    judge.advance(30_000)
    expect([judge.state, judge.requests]).toEqual(['suspect', []])
  })

  it('must be heard from before a confirmed suspicion times out', () => {
    const judge = new Judge(CONFIRMED)
    judge.advance(8000)
    expect(judge.state).toBe('suspect')
    judge.reply('nack', judge.requests.length - 1)
    expect(judge.state).toBe('dead')
  })

  it('have no part in a cluster with a Serf member', () => {
    const judge = new Judge(CONFIRMED, true)
    judge.advance(5200) // 4 × log10(21) s is 5.29 s
    expect(judge.state).toBe('suspect')
    judge.advance(100)
    expect([judge.state, judge.requests]).toEqual(['dead', []])
  })
})

describe('the pause tolerance', () => {
  it.each([
    { members: 2, paused: 1, strict: false },
    { members: 5, paused: 1, strict: true },
    { members: 8, paused: 6, strict: false },
  ])('holds for $paused of $members members (strict: $strict)', async ({ members, paused, strict }) => {
    const net = virtualNetwork({ strict })
    const nodes = await net.createCluster(members, { pauseToleranceMs: 40_000, broadcasts: false })
    const failed: string[] = []
    for (const node of nodes) node.on('fail', (member) => failed.push(member.name))
    await net.advance(6000)
    for (const node of nodes.slice(0, paused)) net.pause(node)
    await net.advance(40_000)
    expect(failed).toEqual([])
    await net.until(() => failed.length > 0, paused === 1 ? 3000 : 20_000)
  })
})

it.each([1, 2, 3])(
  'keeps the pause tolerance for half of the members, just after UDP was blocked (%i)',
  async (seed) => {
    const net = virtualNetwork({ seed })
    const nodes = await net.createCluster(6)
    await net.advance(15_000 + 377 * seed)
    net.drop('udp')
    for (const node of nodes.slice(3)) net.block(node, 3900)
    await net.advance(5000)
    expect(nodes.flatMap((node) => node.members()).filter(({ status }) => status !== 'alive')).toEqual([])
  },
)

describe('a partition that heals just after a verdict', () => {
  it.each([
    { members: 3, minority: 1, strict: false },
    { members: 5, minority: 2, strict: false },
    { members: 5, minority: 2, strict: true },
    { members: 12, minority: 5, strict: false },
  ])('fails no member on its own side ($minority of $members, strict: $strict)', async (plan) => {
    for (let seed = 1; seed <= bySize(1, 4); seed++) {
      const net = virtualNetwork({ seed, strict: plan.strict })
      const nodes = await net.createCluster(plan.members, { broadcasts: false })
      const sides = [nodes.slice(0, plan.minority), nodes.slice(plan.minority)] as const
      const wronglyFailed: string[] = []
      for (const side of sides)
        for (const node of side)
          node.on('fail', (member) => {
            if (side.some((other) => other.name === member.name)) wronglyFailed.push(`${member.name}, by ${node.name}`)
          })
      await net.advance(6000)
      for (const node of nodes.slice(0, plan.minority)) node.once('fail', () => net.heal())
      net.partition(...sides)
      await net.advance(60_000)
      expect(wronglyFailed, `seed ${seed}`).toEqual([])
    }
  })

  /** Splits four nodes in half, and heals the partition at the first verdict. Returns its subject, and the neighbor. */
  async function healAtFirstVerdict(seed: number) {
    const net = virtualNetwork({ seed })
    const nodes = await net.createCluster(4, { broadcasts: false })
    let index = -1
    for (const node of nodes)
      node.on('fail', (member) => (index = nodes.findIndex((other) => other.name === member.name)))
    await net.advance(6000)
    net.partition(nodes.slice(0, 2), nodes.slice(2))
    await net.until(() => index >= 0, 60_000)
    const [subject, neighbor] = [nodes[index], nodes[index ^ 1]] as [(typeof nodes)[0], (typeof nodes)[0]]
    const hasFailed = (): boolean =>
      neighbor.members().find((member) => member.name === subject.name)?.status === 'failed'
    return { net, subject, neighbor, hasFailed }
  }

  it.each([1, 2, 3, 4])('keeps the pause tolerance (seed %i)', async (seed) => {
    const { net, subject, neighbor } = await healAtFirstVerdict(seed)
    const failed: string[] = []
    neighbor.on('fail', (member) => failed.push(member.name))
    net.heal()
    net.pause(subject)
    await net.advance(3900)
    net.resume(subject)
    await net.advance(10_000)
    expect(failed).not.toContain(subject.name)
  })

  it.each([0, 100, 1000, 3000])(
    'does not wait out the suspicion of an exit %i ms after the verdict',
    async (afterMs) => {
      for (let seed = 1; seed <= 4; seed++) {
        const { net, subject, hasFailed } = await healAtFirstVerdict(seed)
        await net.advance(afterMs)
        net.heal()
        net.crash(subject)
        await net.until(hasFailed, 5000) // the neighbor's failed probes have slowed its probing
      }
    },
  )
})
