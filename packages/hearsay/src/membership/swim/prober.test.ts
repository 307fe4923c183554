import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import { type Ack, type IndirectPing, type Nack, type Ping, type StreamPing, SWIM_TAGS } from './messages.ts'
import {
  NOTHING,
  cluster,
  name,
  alive,
  sentWithTag,
  refusalEvent,
  nextPing,
} from '../../../../../test/support/swim-fixture.ts'

describe('the failure detector', () => {
  it('probes every member once per pass, in a new order each time', () => {
    const { swim, env } = cluster(6)
    const turns = [0, 1, 2].map(() =>
      Array.from({ length: 6 }, () => {
        const { to, message } = nextPing(swim, env)
        swim.onMessage(to, { tag: SWIM_TAGS.ack, sequence: message.sequence, payload: NOTHING })
        return to
      }),
    )
    for (const turn of turns.slice(1)) expect([...turn].sort((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6])
    expect(turns[1]).not.toEqual(turns[2])
  })

  it('probes in every period, even after a failed probe', () => {
    const { swim, env } = cluster(6, { localHealth: false })
    nextPing(swim, env)
    const waitsMs = Array.from({ length: 8 }, () => {
      const sinceMs = env.now()
      nextPing(swim, env)
      return env.now() - sinceMs
    })
    expect(waitsMs).toEqual(Array(8).fill(1000))
  })

  it('does not suspect a newer incarnation for a probe of the previous one', () => {
    const { swim, env } = cluster(4)
    const { to } = nextPing(swim, env)
    env.advance(swim, 600)
    alive(swim, to, 2)
    env.takeEvents()
    env.advance(swim, 300)
    expect(swim.find(name(to))?.state).toBe('alive')
    env.advance(swim, 200)
    expect(env.takeEvents().filter((event) => event.type === 'member-suspected')).toEqual([])
  })

  it('ends a probe early on connection refused, without a health penalty', () => {
    const { swim, env } = cluster(5)
    const { to } = nextPing(swim, env)
    env.advance(swim, 500)
    const [streamPing] = sentWithTag<StreamPing>(env.takeSent(), SWIM_TAGS.streamPing)
    swim.onEvent(refusalEvent(to, streamPing?.message))
    env.advance(swim, 95)
    expect(swim.find(name(to))?.state).toBe('alive')
    env.advance(swim, 10)
    expect(swim.find(name(to))?.state).toBe('suspect')
    expect(swim.health).toBe(0)
  })

  it('accepts an indirect ack despite a refused connection', () => {
    const { swim, env } = cluster(5)
    const { to, message: ping } = nextPing(swim, env)
    env.advance(swim, 500)
    const [streamPing] = sentWithTag<StreamPing>(env.takeSent(), SWIM_TAGS.streamPing)
    swim.onEvent(refusalEvent(to, streamPing?.message))
    env.advance(swim, 50)
    swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.ack, sequence: ping.sequence, payload: NOTHING })
    env.advance(swim, 100)
    expect(swim.find(name(to))?.state).toBe('alive')
  })

  it('probes indirectly when an ack is late, and ends once all helpers have sent nacks', () => {
    const { swim, env } = cluster(5, { streamPing: false })
    const { to, message: ping } = nextPing(swim, env)
    env.advance(swim, 190)
    expect(sentWithTag<IndirectPing>(env.takeSent(), SWIM_TAGS.indirectPing)).toEqual([])
    env.advance(swim, 10)
    const helpers = sentWithTag<IndirectPing>(env.takeSent(), SWIM_TAGS.indirectPing)
    expect(helpers).toHaveLength(3)
    for (const helper of helpers) {
      expect(swim.find(name(to))?.state).toBe('alive')
      swim.onMessage(helper.to, { tag: SWIM_TAGS.nack, sequence: ping.sequence })
    }
    expect([swim.find(name(to))?.state, swim.health]).toEqual(['suspect', 0])
  })

  it('ignores unsolicited nacks', () => {
    const { swim, env } = cluster(5, { streamPing: false })
    const { to, message: ping } = nextPing(swim, env)
    const nack = (): void => swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.nack, sequence: ping.sequence })
    nack() // before any indirect probe
    env.advance(swim, 100)
    expect(swim.find(name(to))?.state).toBe('alive')
    env.advance(swim, 110)
    for (let i = 0; i < 2; i++) nack()
    expect(swim.find(name(to))?.state).toBe('alive') // the third helper may still reach it
  })

  it('does not improve health through duplicate nacks', () => {
    const { swim, env } = cluster(2, { streamPing: false, earlyIndirectProbes: false, refusalEvidence: false })
    swim.onEvent({ type: 'lag', ms: 500 } as { type: string })
    const { message: ping } = nextPing(swim, env)
    env.advance(swim, 510)
    for (let i = 0; i < 4; i++) swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.nack, sequence: ping.sequence })
    env.advance(swim, 2000)
    expect([swim.find(ping.node)?.state, swim.health]).toEqual(['suspect', 1])
  })

  it('accepts a direct ack after indirect probes have started', () => {
    const { swim, env } = cluster(5)
    const { to, message: ping } = nextPing(swim, env)
    env.advance(swim, 300)
    swim.onMessage(to, { tag: SWIM_TAGS.ack, sequence: ping.sequence, payload: NOTHING })
    env.advance(swim, 690)
    expect(swim.find(name(to))?.state).toBe('alive')
    expect(swim.transportsTo(to).datagram).toBe('up')
  })

  it('waits for the end of the period after a refusal if refusalEvidence is off', () => {
    const { swim, env } = cluster(5, { refusalEvidence: false })
    const { to } = nextPing(swim, env)
    env.advance(swim, 500)
    const [streamPing] = sentWithTag<StreamPing>(env.takeSent(), SWIM_TAGS.streamPing)
    swim.onEvent(refusalEvent(to, streamPing?.message))
    env.advance(swim, 480)
    expect(swim.find(name(to))?.state).toBe('alive')
    env.advance(swim, 30)
    expect(swim.find(name(to))?.state).toBe('suspect')
  })

  it('falls back to indirect and TCP pings, then suspects the target', () => {
    const { swim, env } = cluster(5)
    const { to, message: ping } = nextPing(swim, env)
    env.advance(swim, 510)
    const sent = env.takeSent()
    const requests = sentWithTag<IndirectPing>(sent, SWIM_TAGS.indirectPing)
    expect(requests).toHaveLength(3)
    for (const { message } of requests)
      expect(message).toMatchObject({ sequence: ping.sequence, target: to, nack: true })
    expect(sentWithTag(sent, SWIM_TAGS.streamPing).map((s) => s.to)).toEqual([to])
    env.advance(swim, 500)
    expect(swim.find(ping.node)?.state).toBe('suspect')
  })

  it('accepts an ack through a helper or over TCP', () => {
    for (const answer of ['helper', 'stream'] as const) {
      const { swim, env } = cluster(5)
      const { message: ping } = nextPing(swim, env)
      env.advance(swim, 600)
      if (answer === 'helper')
        swim.onMessage(4 as PeerId, { tag: SWIM_TAGS.ack, sequence: ping.sequence, payload: NOTHING })
      else swim.onMessage(4 as PeerId, { tag: SWIM_TAGS.streamAck, sequence: ping.sequence })
      env.advance(swim, 900)
      expect([answer, swim.find(ping.node)?.state]).toEqual([answer, 'alive'])
    }
  })

  it('ignores an ack with an unknown sequence number', () => {
    const { swim, env } = cluster(5)
    const { to, message: ping } = nextPing(swim, env)
    for (const sequence of [0, ping.sequence + 1])
      swim.onMessage(to, { tag: SWIM_TAGS.ack, sequence, payload: NOTHING })
    env.advance(swim, 1010)
    expect(swim.find(name(to))?.state).toBe('suspect')
  })

  it("acks to the ping's source address and ignores pings for other names", () => {
    const { swim, env } = cluster(1)
    swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.ping, sequence: 7, node: 'self', source: 5 as PeerId })
    swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.ping, sequence: 8, node: 'other' })
    swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.ping, sequence: 9, node: '' })
    expect(sentWithTag<Ack>(env.takeSent(), SWIM_TAGS.ack).map(({ to, message }) => [to, message.sequence])).toEqual([
      [5, 7],
      [9, 9],
    ])
    expect(swim.counters.misdirectedPings).toBe(1)
  })

  it('relays indirect pings and sends a nack if the target is silent', () => {
    const { swim, env } = cluster(2)
    const request = { tag: SWIM_TAGS.indirectPing, target: 2 as PeerId, node: 'b', nack: true } as const
    swim.onMessage(1 as PeerId, { ...request, sequence: 70 })
    swim.onMessage(1 as PeerId, { ...request, sequence: 71 })
    const pings = sentWithTag<Ping>(env.takeSent(), SWIM_TAGS.ping)
    expect(pings.map(({ to, message }) => [to, message.node])).toEqual([
      [2, 'b'],
      [2, 'b'],
    ])
    swim.onMessage(2 as PeerId, { tag: SWIM_TAGS.ack, sequence: pings[0]?.message.sequence ?? 0, payload: NOTHING })
    env.advance(swim, 399)
    const sent = env.takeSent()
    expect(sentWithTag<Ack>(sent, SWIM_TAGS.ack).map(({ to, message }) => [to, message.sequence])).toEqual([[1, 70]])
    expect(sentWithTag<Nack>(sent, SWIM_TAGS.nack)).toEqual([])
    env.advance(swim, 2)
    const nacks = sentWithTag<Nack>(env.takeSent(), SWIM_TAGS.nack)
    expect(nacks.map(({ to, message }) => [to, message.sequence])).toEqual([[1, 71]])
  })

  it('forwards an ack that arrives after the nack, until the timeout', () => {
    const { swim, env } = cluster(2)
    const request = { tag: SWIM_TAGS.indirectPing, target: 2 as PeerId, node: 'b', nack: true } as const
    swim.onMessage(1 as PeerId, { ...request, sequence: 70 })
    swim.onMessage(1 as PeerId, { ...request, sequence: 71 })
    const [first, second] = sentWithTag<Ping>(env.takeSent(), SWIM_TAGS.ping).map(({ message }) => message.sequence)
    env.advance(swim, 450)
    swim.onMessage(2 as PeerId, { tag: SWIM_TAGS.ack, sequence: first ?? 0, payload: NOTHING })
    env.advance(swim, 51)
    swim.onMessage(2 as PeerId, { tag: SWIM_TAGS.ack, sequence: second ?? 0, payload: NOTHING })
    const acks = sentWithTag<Ack>(env.takeSent(), SWIM_TAGS.ack)
    expect(acks.map(({ to, message }) => [to, message.sequence])).toEqual([[1, 70]])
  })
})

describe('local health', () => {
  it('worsens with each missing nack and recovers with each successful probe', () => {
    const { swim, env } = cluster(5)
    const { message: ping } = nextPing(swim, env)
    env.advance(swim, 510)
    const [helper] = sentWithTag<IndirectPing>(env.takeSent(), SWIM_TAGS.indirectPing)
    swim.onMessage(helper?.to as PeerId, { tag: SWIM_TAGS.nack, sequence: ping.sequence })
    env.advance(swim, 500)
    expect(swim.health).toBe(2) // two of three nacks are missing
    for (let i = 0; i < 2; i++) {
      const { to, message } = nextPing(swim, env)
      swim.onMessage(to, { tag: SWIM_TAGS.ack, sequence: message.sequence, payload: NOTHING })
    }
    expect(swim.health).toBe(0)
  })

  it('is unaffected by a probe whose target has been declared dead', () => {
    const { swim, env } = cluster(5)
    const { message: ping } = nextPing(swim, env)
    const fields = { incarnation: 9, node: ping.node, from: 'n9' }
    swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.dead, ...fields })
    env.advance(swim, 1100)
    expect([swim.find(ping.node)?.state, swim.counters.failedProbes, swim.health]).toEqual(['dead', 1, 0])
  })

  it('lengthens the probes of an unhealthy node', () => {
    const { swim, env } = cluster(2)
    swim.onEvent({ type: 'lag', ms: 2000 } as { type: string })
    expect(swim.health).toBe(3)
    const { message: ping } = nextPing(swim, env)
    env.advance(swim, 3900)
    expect(swim.find(ping.node)?.state).toBe('alive')
    env.advance(swim, 200)
    expect(swim.find(ping.node)?.state).toBe('suspect')
  })

  it('can be disabled', () => {
    const { swim } = cluster(2, { localHealth: false })
    swim.onEvent({ type: 'lag', ms: 5000 } as { type: string })
    expect(swim.health).toBe(0)
  })
})
