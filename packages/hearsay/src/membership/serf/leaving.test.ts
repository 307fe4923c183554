import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { Message } from '../../core/message.ts'
import { SWIM_TAGS } from '../swim/messages.ts'
import { SERF_TAGS, type SerfState } from './messages.ts'
import {
  type Node,
  node,
  alive,
  dead,
  joinIntent,
  leaveIntent,
  sentTags,
  partsOf,
} from '../../../../../test/support/serf-fixture.ts'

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

// regression: restarted-member-stays-leaving-for-a-minute
describe('a member that has restarted', () => {
  it("stays alive if a peer's push-pull still lists it as left", () => {
    const n = node()
    alive(n, 'a', 1)
    leaveIntent(n, 'a', 5)
    dead(n, 'a', 'a')
    alive(n, 'a', 1, 2)
    joinIntent(n, 'a', 6)
    n.env.takeEvents()
    reportLeft(n, 'a', 6) // each push-pull between the peers that list it as left has added 1
    expect(n.serf.member('a')?.status).toBe('alive')
    expect(n.env.takeEvents().map(({ type }) => type)).not.toContain('leaving')
  })

  it('is alive to a new node that first heard that it had left', () => {
    const n = node()
    reportLeft(n, 'a', 6)
    expect(n.serf.hasLeft('a')).toBe(true)
    alive(n, 'a', 1, 2)
    joinIntent(n, 'a', 6)
    expect(n.serf.member('a')?.status).toBe('alive')
  })

  it.each([
    ['its late intent', (n: Node) => [alive(n, 'a', 1), leaveIntent(n, 'a', 5)]],
    ['an intent that came before it', (n: Node) => [leaveIntent(n, 'a', 5), alive(n, 'a', 1)]],
    ['a push-pull', (n: Node) => [alive(n, 'a', 1), reportLeft(n, 'a', 4)]],
  ])('is asked about the leave in %s until it answers, and can then fail', (_name, hear) => {
    const n = node()
    hear(n)
    const check = { tag: SERF_TAGS.leaveIntent, ltime: 5, node: 'a', prune: false }
    expect(checksDuring(n, 2500)).toEqual([check, check])
    joinIntent(n, 'a', 6)
    expect([n.serf.member('a')?.status, checksDuring(n, 2500)]).toEqual(['alive', []])
    dead(n, 'a', 'self')
    expect(n.serf.member('a')?.status).toBe('failed')
  })

  // A push-pull lists a `leaving` member with the time of its leave, which the member then takes for that of its join.
  it.each([4, 5, 6])('answers a leave intent of time %i with a later join, if its own time is 5', (ltime) => {
    const n = node()
    joinIntent(n, 'self', 5)
    n.env.takeSent()
    leaveIntent(n, 'self', ltime)
    const join = { tag: SERF_TAGS.joinIntent, node: 'self', ltime: ltime + 1 }
    expect(n.env.takeSent().map(({ to, message }) => [to, partsOf(message)[0]])).toEqual([[1, join]])
  })
})

describe('a leave that is real', () => {
  it("counts if only a peer's push-pull has reported it", () => {
    const n = node()
    alive(n, 'a', 1)
    joinIntent(n, 'a', 3)
    reportLeft(n, 'a', 5)
    joinIntent(n, 'a', 4) // from a peer that has missed the leave too
    dead(n, 'a', 'self')
    expect(n.serf.member('a')).toMatchObject({ status: 'left', statusLtime: 6 })
    expect(n.env.takeEvents().map(({ type }) => type)).not.toContain('fail')
  })

  it('is not refuted when a peer asks about it', () => {
    const n = node()
    alive(n, 'a', 1)
    n.serf.leave()
    leaveIntent(n, 'self', n.serf.clocks.member - 1)
    n.env.advance(n.stack, 500)
    expect(sentTags(n)).not.toContain(SERF_TAGS.joinIntent)
  })
})

/** Delivers the push-pull of a third member that lists `name` as left. */
function reportLeft({ stack }: Node, name: string, ltime: number): void {
  const clocks = { ltime: ltime + 1, eventLtime: 1, queryLtime: 1 }
  const members = { statusLtimes: new Map([[name, ltime]]), leftMembers: [name] }
  const state: SerfState = { tag: SERF_TAGS.state, ...clocks, ...members, events: [] }
  stack.onMessage(9 as PeerId, { tag: SWIM_TAGS.pushPullReply, join: false, members: [], state } as Message)
}

/** Returns the leave intents that a node sends to peer 1, apart from gossip. */
function checksDuring(n: Node, ms: number): Message[] {
  n.swim.pruneBroadcasts(0)
  n.env.takeSent()
  n.env.advance(n.stack, ms)
  const sent = n.env.takeSent().flatMap(({ to, message }) => (to === 1 ? partsOf(message) : []))
  return sent.filter(({ tag }) => tag === SERF_TAGS.leaveIntent)
}
