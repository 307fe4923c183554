import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import { PACKET, type Message, type Packet } from '../../core/message.ts'
import { RecordingEnv } from '../../core/recording-env.ts'
import { SWIM_TAGS } from './messages.ts'
import { swimOptions } from './options.ts'
import { Swim } from './swim.ts'
import { NOTHING, cluster, name, alive, sentWithTag } from '../../../../../test/support/swim-fixture.ts'

describe('gossip', () => {
  it('sends new broadcasts immediately, then at the gossip interval up to the transmit limit', () => {
    const { swim, env } = cluster(5)
    env.advance(swim, 500)
    env.takeSent()
    const started = env.now()
    swim.broadcast({ tag: SWIM_TAGS.userData, payload: NOTHING } as Message, 3)
    env.advance(swim, 1)
    const atOnce = sentWithTag(env.takeSent(), SWIM_TAGS.userData)
    expect(atOnce).toHaveLength(3)
    expect(env.now() - started).toBeLessThan(2)
    env.advance(swim, 190)
    expect(env.takeSent()).toEqual([])
    env.advance(swim, 20)
    const later = sentWithTag(env.takeSent(), SWIM_TAGS.userData)
    expect([...atOnce, ...later].map(({ to }) => to).sort((a, b) => a - b)).toEqual([1, 2, 3, 4, 5]) // once to each of the five peers
    env.advance(swim, 2000)
    expect(sentWithTag(env.takeSent(), SWIM_TAGS.userData)).toEqual([])
    expect(swim.queuedBroadcasts).toBe(0)
  })

  it('keeps each packet within the budget', () => {
    const env = new RecordingEnv({ packetBudget: 200, sizeOf: () => 48 })
    const swim = new Swim(env, swimOptions('lan', { pushPullIntervalMs: 0 }), { node: 'self' })
    swim.start()
    for (let i = 1; i <= 20; i++) alive(swim, i, 1)
    env.advance(swim, 5000)
    const packets = env.takeSent().filter(({ message }) => message.tag === PACKET)
    expect(packets.length).toBeGreaterThan(3)
    for (const { message } of packets) expect((message as Packet).parts.length * 50).toBeLessThanOrEqual(200)
  })

  it('drops a message that is too large for a packet', () => {
    const env = new RecordingEnv({ packetBudget: 200, sizeOf: ({ tag }) => (tag === SWIM_TAGS.userData ? 199 : 48) })
    const swim = new Swim(env, swimOptions('lan', { pushPullIntervalMs: 0 }), { node: 'self' })
    swim.start()
    alive(swim, 1, 1)
    let sent = 0
    swim.broadcast({ tag: SWIM_TAGS.userData, payload: NOTHING } as Message, 3, () => sent++)
    expect(sent).toBe(1)
    env.advance(swim, 5000)
    expect(sentWithTag(env.takeSent(), SWIM_TAGS.userData)).toEqual([])
    expect(swim.queuedBroadcasts).toBe(0)
  })

  it('reaches dead members for a while but not left ones, and later drops both', () => {
    const { swim, env } = cluster(3)
    swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.dead, incarnation: 1, node: 'a', from: 'x' })
    swim.onMessage(9 as PeerId, { tag: SWIM_TAGS.dead, incarnation: 1, node: 'b', from: 'b' })
    const recipients = new Set<number>()
    for (let i = 0; i < 30; i++) {
      swim.broadcast({ tag: SWIM_TAGS.userData, payload: NOTHING } as Message, 3)
      env.advance(swim, 200)
      for (const { to } of sentWithTag(env.takeSent(), SWIM_TAGS.userData)) recipients.add(to)
    }
    expect([...recipients].sort((a, b) => a - b)).toEqual([1, 3])
    expect(swim.memberCount).toBe(4)
    env.advance(swim, 60_000)
    expect(swim.find('a')).toBeUndefined()
    expect(swim.find('b')).toBeUndefined()
  })

  it('continues when only one of many members is still live', () => {
    const { swim, env } = cluster(40, { probeIntervalMs: 1e9 }) // no peer sends acks in this test
    for (let peer = 2; peer <= 40; peer++) {
      const node = name(peer)
      swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.dead, incarnation: 1, node, from: node })
    }
    env.advance(swim, 30_000)
    let sent = 0
    for (let recipients = 1; recipients <= 20; recipients++) {
      swim.broadcast({ tag: SWIM_TAGS.userData, payload: NOTHING } as Message, 3, () => sent++)
      env.advance(swim, 10_000)
      expect(sent).toBe(recipients)
    }
  })
})
