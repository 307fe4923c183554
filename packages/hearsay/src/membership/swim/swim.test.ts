import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import { type Suspect, SWIM_TAGS } from './messages.ts'
import { PLAIN_SWIM, type SwimOptions, swimOptions } from './options.ts'
import { Swim } from './swim.ts'
import {
  NOTHING,
  cluster,
  alive,
  sentWithTag,
  refusalEvent,
  nextPing,
} from '../../../../../test/support/swim-fixture.ts'

describe('a suspicion', () => {
  function suspect(swim: Swim, from: string): void {
    swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.suspect, incarnation: 1, node: 'a', from })
  }

  it('lasts six times its minimum unless other members confirm it', () => {
    const { swim, env } = cluster(8, { probeSuspectsFirst: false, probeIntervalMs: 1000, probeTimeoutMs: 1000 })
    suspect(swim, 'b')
    env.advance(swim, 3900)
    expect(swim.find('a')?.state).toBe('suspect')
    suspect(swim, 'b') // the original accuser does not count
    suspect(swim, 'c')
    suspect(swim, 'd')
    env.advance(swim, 50)
    expect(swim.find('a')?.state).toBe('suspect')
    env.advance(swim, 100)
    expect(swim.find('a')?.state).toBe('dead')
  })

  it('uses the minimum timeout in plain SWIM', () => {
    const { swim, env } = cluster(8, PLAIN_SWIM)
    suspect(swim, 'b')
    env.advance(swim, 4001)
    expect(swim.find('a')?.state).toBe('dead')
  })

  it('is included in the ping to the suspect', () => {
    for (const buddySystem of [true, false]) {
      const { swim, env } = cluster(1, { buddySystem, eagerGossip: false })
      suspect(swim, 'x')
      swim.pruneBroadcasts(0)
      for (let ms = 0; ms < 2000 && env.sent.length === 0; ms += 10) env.advance(swim, 10)
      const isNotified = sentWithTag<Suspect>(env.takeSent(), SWIM_TAGS.suspect).length > 0
      expect([buddySystem, isNotified]).toEqual([buddySystem, buddySystem])
    }
  })

  it('makes the next probe go to the suspect while confirmations are missing', () => {
    let first = 0
    for (let seed = 0; seed < 20; seed++) {
      const { swim, env } = cluster(4)
      env.advance(swim, seed * 37)
      env.takeSent()
      suspect(swim, 'b')
      if (nextPing(swim, env).to === 1) first++
    }
    expect(first).toBe(20)
  })
})

describe('leaving', () => {
  it('completes at the transmit limit and is not refuted', () => {
    const { swim, env } = cluster(4)
    swim.leave(5000)
    env.advance(swim, 1000)
    expect(env.takeEvents().map((e) => e.type)).toContain('left')
    swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.suspect, incarnation: 1, node: 'self', from: 'a' })
    swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.dead, incarnation: 1, node: 'self', from: 'a' })
    expect(swim.find('self')?.state).toBe('left')
  })

  it('is not canceled by a metadata change', () => {
    const { swim, env } = cluster(4)
    swim.leave(5000)
    swim.setMeta(Uint8Array.of(1))
    env.advance(swim, 1000)
    expect(swim.find('self')?.state).toBe('left')
    const sent = env.takeSent()
    expect(sentWithTag(sent, SWIM_TAGS.dead)).not.toEqual([])
    expect(sentWithTag(sent, SWIM_TAGS.alive)).toEqual([])
  })

  it('completes immediately when the node is alone', () => {
    const { swim, env } = cluster(0)
    swim.leave(5000)
    env.advance(swim, 1)
    expect(env.takeEvents().map((e) => e.type)).toContain('left')
  })
})

describe('swimOptions', () => {
  it('names the invalid option', () => {
    expect(() => swimOptions('lan', { probeIntervalMs: 0 })).toThrow(/swim\.probeIntervalMs is 0/)
    expect(() => swimOptions('lan', { probeTimeoutMs: 2000 })).toThrow(/at most probeIntervalMs/)
    expect(() => swimOptions('lan', { indirectChecks: 1.5 })).toThrow(/integer/)
    expect(() => swimOptions('lan', { speed: 3 } as Partial<SwimOptions>)).toThrow(/unknown swim option/)
    expect(() => swimOptions('lan', { toString: 3 } as Partial<SwimOptions>)).toThrow(/unknown swim option/)
    expect(() => swimOptions('moon' as 'lan')).toThrow(/lan, wan, local/)
    expect(() => swimOptions('constructor' as 'lan')).toThrow(/lan, wan, local/)
  })
})

describe('a returning member', () => {
  it('is not reported as firewalled because of connections refused while it was down', () => {
    const { swim, env } = cluster(1)
    swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.dead, incarnation: 1, node: 'a', from: 'b' })
    swim.join(1 as PeerId)
    const attempts = env.takeSent().filter(({ message }) => message.tag === SWIM_TAGS.pushPull)
    expect(attempts).toHaveLength(1)
    for (const { to, message } of attempts) swim.onEvent(refusalEvent(to, message))
    alive(swim, 1, 2)
    const { to, message } = nextPing(swim, env)
    swim.onMessage(to, { tag: SWIM_TAGS.ack, sequence: message.sequence, payload: NOTHING })
    expect(env.takeEvents().filter(({ type }) => type === 'transport')).toEqual([])
    expect(swim.transportsTo(to)).toEqual({ datagram: 'up', stream: 'unknown' })
  })
})
