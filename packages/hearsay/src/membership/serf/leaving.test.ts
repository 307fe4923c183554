import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { Message } from '../../core/message.ts'
import { SWIM_TAGS } from '../swim/messages.ts'
import { SERF_TAGS, type SerfState } from './messages.ts'
import { node, alive, dead, leaveIntent, sentTags, partsOf } from '../../../../../test/support/serf-fixture.ts'

describe('leaving', () => {
  it('sends the leave intent before the dead message, then waits for both to propagate', () => {
    const n = node()
    alive(n, 'a', 1)
    alive(n, 'b', 2)
    alive(n, 'c', 3)
    n.env.advance(n.stack, 3000)
    n.env.takeSent()
    n.serf.leave()
    n.env.advance(n.stack, 600)
    const tags = sentTags(n).filter((tag) => tag === SERF_TAGS.leaveIntent || tag === SWIM_TAGS.dead)
    expect(tags.indexOf(SWIM_TAGS.dead)).toBeGreaterThan(tags.lastIndexOf(SERF_TAGS.leaveIntent))
    n.env.advance(n.stack, 1600)
    expect(n.env.takeEvents().map((e) => e.type)).toContain('leave-done')
  })
})

describe('a push-pull with a leaving node', () => {
  it('reports the leave even if the intent arrives later', () => {
    const leaving = node()
    alive(leaving, 'a', 1)
    leaving.env.advance(leaving.stack, 3000)
    leaving.serf.leave()
    leaving.env.takeSent()
    const request = { tag: SWIM_TAGS.pushPull, join: false, members: [], state: undefined } as Message
    leaving.stack.onMessage(1 as PeerId, request)
    const [reply] = leaving.env.takeSent()
    const state = (reply?.message as { readonly state?: SerfState } | undefined)?.state
    expect(state?.leftMembers).toEqual(['self'])
    const other = node()
    alive(other, 'b', 2)
    const [ltime = 0] = state?.statusLtimes.values() ?? []
    const received = { ...(state as SerfState), statusLtimes: new Map([['b', ltime]]), leftMembers: ['b'] }
    other.stack.onMessage(2 as PeerId, { ...request, tag: SWIM_TAGS.pushPullReply, state: received } as Message)
    leaveIntent(other, 'b', ltime)
    dead(other, 'b', 'x')
    expect(other.serf.member('b')?.status).toBe('left')
  })
})

describe('a leave during a join', () => {
  it('is not canceled when the join completes', () => {
    const n = node()
    alive(n, 'a', 1)
    n.env.advance(n.stack, 3000)
    n.serf.join(7 as PeerId)
    n.serf.leave()
    n.env.takeSent()
    const reply = { tag: SWIM_TAGS.pushPullReply, join: true, members: [], state: undefined } as Message
    n.stack.onMessage(7 as PeerId, reply)
    n.env.advance(n.stack, 500)
    expect(n.serf.member('self')?.status).toBe('leaving')
    expect(sentTags(n)).not.toContain(SERF_TAGS.joinIntent)
  })
})

describe('a leave in a small cluster', () => {
  it('is sent directly to every member', () => {
    const n = node()
    const peers = [1, 2, 3, 4, 5, 6, 7, 8]
    for (const peer of peers) alive(n, `m${peer}`, peer)
    n.env.advance(n.stack, 3000)
    n.env.takeSent()
    n.serf.leave()
    const received = n.env
      .takeSent()
      .filter(({ message }) => partsOf(message).some(({ tag }) => tag === SERF_TAGS.leaveIntent))
    expect(new Set(received.map(({ to }) => to))).toEqual(new Set(peers))
  })
})
