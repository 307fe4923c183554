import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import { type PushPullReply, SWIM_TAGS } from './messages.ts'
import { SERF_VERSIONS } from './versions.ts'
import { NOTHING, cluster, sentWithTag } from '../../../../../test/support/swim-fixture.ts'

describe('push-pull', () => {
  it('replies with the table from before the merge', () => {
    const { swim, env } = cluster(1)
    const record = {
      node: 'z',
      peer: 26 as PeerId,
      meta: NOTHING,
      incarnation: 4,
      state: 'alive',
      versions: SERF_VERSIONS,
    } as const
    swim.onMessage(30 as PeerId, { tag: SWIM_TAGS.pushPull, join: true, members: [record], state: undefined })
    const [reply] = sentWithTag<PushPullReply>(env.takeSent(), SWIM_TAGS.pushPullReply)
    expect(reply?.to).toBe(30)
    expect(reply?.message.members.map((m) => m.node).sort()).toEqual(['a', 'self'])
    expect(swim.find('z')?.incarnation).toBe(4)
  })

  it('reports the outcome of each join', () => {
    const { swim, env } = cluster(0)
    swim.join(1 as PeerId)
    swim.join(2 as PeerId)
    swim.join(3 as PeerId)
    const [, second] = env.takeSent()
    const reply = { tag: SWIM_TAGS.pushPullReply, join: true, members: [], state: undefined } as const
    swim.onMessage(1 as PeerId, reply)
    swim.onEvent({
      type: 'undeliverable',
      to: 2 as PeerId,
      message: second?.message,
      reason: 'refused',
      refused: true,
    } as {
      type: string
    })
    swim.onMessage(3 as PeerId, { tag: SWIM_TAGS.refusal, reason: 'no key' })
    expect(env.takeEvents().filter((e) => e.type.startsWith('join'))).toEqual([
      { type: 'joined', peer: 1 },
      { type: 'join-failed', peer: 2, reason: 'refused', refused: true },
      { type: 'join-failed', peer: 3, reason: 'refused: no key', refused: false },
    ])
  })

  it('rejects a table with incompatible versions and names the member', () => {
    const { swim, env } = cluster(0)
    swim.join(1 as PeerId)
    const odd = {
      node: 'odd',
      peer: 1 as PeerId,
      meta: NOTHING,
      incarnation: 1,
      state: 'alive',
      versions: [7, 9, 8, 2, 5, 5],
    } as const
    swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.pushPullReply, join: true, members: [odd], state: undefined })
    expect(swim.find('odd')).toBeUndefined()
    const failed = env.takeEvents().find((e) => e.type === 'join-failed') as { reason?: string } | undefined
    expect(failed?.reason).toMatch(/odd|self/)
  })
})
