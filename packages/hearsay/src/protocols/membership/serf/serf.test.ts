import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import { SERF_TAGS, SWIM_TAGS } from '../../../core/tags.ts'
import type { SerfState } from './messages.ts'
import {
  NOTHING,
  type Node,
  node,
  alive,
  dead,
  leaveIntent,
  joinIntent,
  userEvent,
  delivered,
  sentTags,
  partsOf,
  probeAll,
} from '../../../../../../test/support/serf-bench.ts'

describe('a member that goes', () => {
  it('has left if its intent came first, and failed if nothing was said', () => {
    const n = node()
    alive(n, 'a', 1)
    alive(n, 'b', 2)
    leaveIntent(n, 'a', 5)
    expect(n.serf.member('a')?.status).toBe('leaving')
    dead(n, 'a', 'a')
    dead(n, 'b', 'x')
    expect([n.serf.member('a')?.status, n.serf.member('b')?.status]).toEqual(['left', 'failed'])
  })

  it('has left after all when its intent comes late', () => {
    const n = node()
    alive(n, 'a', 1)
    dead(n, 'a', 'x')
    leaveIntent(n, 'a', 5)
    expect(n.serf.member('a')?.status).toBe('left')
    expect(n.env.takeEvents().map((e) => e.type)).toContain('leave')
  })

  it('is not taken for leaving by an intent of an earlier life', () => {
    const n = node()
    alive(n, 'a', 1)
    joinIntent(n, 'a', 9)
    leaveIntent(n, 'a', 8)
    expect(n.serf.member('a')?.status).toBe('alive')
    leaveIntent(n, 'a', 10)
    joinIntent(n, 'a', 11)
    expect(n.serf.member('a')?.status).toBe('alive')
  })

  it('is remembered, tried again while failed, and forgotten in the end', () => {
    const n = node({ reconnectTimeoutMs: 60_000, reconnectIntervalMs: 1000 })
    alive(n, 'a', 1)
    dead(n, 'a', 'x')
    n.env.advance(n.stack, 20_000)
    expect(sentTags(n)).toContain(SWIM_TAGS.pushPull)
    n.env.advance(n.stack, 80_000)
    expect(n.serf.member('a')).toBeUndefined()
    expect(n.env.takeEvents().map((e) => e.type)).toContain('reap')
  })

  it('is not tried by all nodes that started together at one moment', () => {
    const triedAfter = (seed: number): number => {
      const n = node({ reconnectIntervalMs: 1000 }, seed)
      alive(n, 'a', 1)
      dead(n, 'a', 'x')
      let ms = 0
      for (; ms < 1000 && !sentTags(n).includes(SWIM_TAGS.pushPull); ms += 10) n.env.advance(n.stack, 10)
      return ms
    }
    expect(new Set([1, 2, 3, 4, 5, 6, 7, 8].map(triedAfter)).size).toBeGreaterThan(3)
  })

  it('is forgotten at once when an operator prunes it', () => {
    const n = node()
    alive(n, 'a', 1)
    dead(n, 'a', 'x')
    n.serf.remove('a', true, () => {})
    expect(n.serf.member('a')).toBeUndefined()
  })

  it('has not left if it is still there a minute after it said so', () => {
    const n = node()
    alive(n, 'a', 1)
    leaveIntent(n, 'a', 5)
    n.env.advance(n.stack, 1)
    probeAll(n, 80_000)
    expect(n.serf.member('a')?.status).toBe('alive')
  })
})

describe('a member that is removed', () => {
  it('counts as left, and the operator hears when the others have been told', () => {
    const n = node()
    for (const [i, name] of ['a', 'b', 'c'].entries()) alive(n, name, i + 1)
    dead(n, 'a', 'x')
    n.env.advance(n.stack, 3000)
    n.env.takeSent()
    let told = 0
    n.serf.remove('a', false, () => told++)
    expect([n.serf.member('a')?.status, told]).toEqual(['left', 0])
    n.env.advance(n.stack, 2000)
    expect([told, sentTags(n).includes(SERF_TAGS.leaveIntent)]).toEqual([1, true])
  })

  it('is forgotten when it is gone if it was pruned while it left', () => {
    const n = node()
    alive(n, 'a', 1)
    leaveIntent(n, 'a', 5, true)
    expect(n.serf.member('a')?.status).toBe('leaving')
    dead(n, 'a', 'a')
    expect(n.serf.member('a')).toBeUndefined()
  })
})

describe('a member that was pruned', () => {
  /** A node that has pruned `a` and forgotten that it is dead, as SWIM does soon. */
  function pruner(): Node {
    const n = node()
    alive(n, 'b', 2)
    alive(n, 'a', 1, 3)
    dead(n, 'a', 'x', 3)
    n.serf.remove('a', true, () => {})
    probeAll(n, 40_000)
    n.env.takeEvents()
    return n
  }

  function stateOf(statusLtimes: Readonly<Record<string, number>>): SerfState {
    const clocks = { ltime: 9, eventLtime: 1, queryLtime: 1 }
    const times = new Map(Object.entries(statusLtimes))
    return { tag: SERF_TAGS.state, ...clocks, statusLtimes: times, leftMembers: [], events: [] }
  }

  it('does not come back by somebody who has not heard of it', () => {
    const n = pruner()
    expect(n.swim.find('a')).toBeUndefined()
    alive(n, 'a', 1, 3)
    expect([n.swim.find('a')?.state, n.serf.member('a')]).toEqual(['alive', undefined])
    dead(n, 'a', 'x', 3)
    expect(n.serf.member('a')).toBeUndefined()
    expect(n.env.takeEvents().filter(({ type }) => ['join', 'fail', 'leave'].includes(type))).toEqual([])
  })

  it('is back as soon as it says so, raises its incarnation, or answers', () => {
    const joined = pruner()
    alive(joined, 'a', 1)
    joinIntent(joined, 'a', 50)
    const raised = pruner()
    alive(raised, 'a', 1, 4)
    const answers = pruner()
    alive(answers, 'a', 1)
    probeAll(answers, 5000)
    expect([joined, raised, answers].map((n) => n.serf.member('a')?.status)).toEqual(['alive', 'alive', 'alive'])
  })

  it('is told to a peer that was away, once it shows that it knows the member', () => {
    const n = pruner()
    const told = (state: SerfState): Message[] => {
      n.env.takeSent()
      n.stack.onMessage(2 as PeerId, { tag: SWIM_TAGS.pushPull, join: false, members: [], state } as Message)
      const sent = n.env.takeSent().flatMap(({ message }) => partsOf(message))
      return sent.filter(({ tag }) => tag === SERF_TAGS.leaveIntent)
    }
    expect(told(stateOf({ b: 1, a: 0 }))).toEqual([expect.objectContaining({ node: 'a', prune: true })])
    expect([told(stateOf({ b: 1 })), told(stateOf({ b: 1, a: 60 }))]).toEqual([[], []])
  })
})

describe('a forged time at the end of all times', () => {
  it('does not stop the node from sending events that others can take', () => {
    const n = node()
    userEvent(n, Number.MAX_SAFE_INTEGER, 'forged')
    expect(n.serf.sendEvent('mine', NOTHING, false)).toBe(1)
    userEvent(n, 2, 'theirs')
    expect(delivered(n)).toEqual(['forged', 'mine', 'theirs'])
  })
})

describe('intents', () => {
  it('that come before their member count when it comes', () => {
    const n = node()
    leaveIntent(n, 'a', 7)
    alive(n, 'a', 1)
    expect(n.serf.member('a')).toMatchObject({ status: 'leaving', statusLtime: 7 })
  })

  it('are passed on once, and only while they are news', () => {
    const n = node()
    alive(n, 'a', 1)
    alive(n, 'b', 2)
    n.swim.pruneBroadcasts(0)
    joinIntent(n, 'a', 4)
    const first = n.swim.queuedBroadcasts
    joinIntent(n, 'a', 4)
    joinIntent(n, 'a', 3)
    expect([first, n.swim.queuedBroadcasts]).toEqual([1, 1])
  })

  it('that say this node leaves are answered with a join', () => {
    const n = node()
    alive(n, 'a', 1)
    n.swim.pruneBroadcasts(0)
    leaveIntent(n, 'self', 40)
    n.env.advance(n.stack, 1)
    expect(n.serf.member('self')?.status).toBe('alive')
    expect(sentTags(n)).toContain(SERF_TAGS.joinIntent)
    expect(n.serf.clocks.member).toBeGreaterThan(40)
  })
})

describe('a node that goes on from an earlier life', () => {
  it('delivers nothing again, and what it has missed', () => {
    const n = node()
    n.serf.resume({ member: 7, event: 20, query: 3 })
    expect(n.serf.clocks).toEqual({ member: 8, event: 21, query: 4 })
    userEvent(n, 20, 'seen')
    userEvent(n, 21, 'missed')
    expect(delivered(n)).toEqual(['missed'])
  })
})

describe('a bare memberlist member', () => {
  it('sends nothing of Serf and heeds nothing of it', () => {
    const n = node({ speaks: false })
    alive(n, 'a', 1)
    n.swim.pruneBroadcasts(0)
    leaveIntent(n, 'a', 5)
    userEvent(n, 3, 'deploy')
    n.serf.join(1 as PeerId)
    const [exchange] = n.env.takeSent()
    expect((exchange?.message as { state?: unknown } | undefined)?.state).toBeUndefined()
    n.stack.onMessage(
      1 as PeerId,
      { tag: SWIM_TAGS.pushPullReply, join: true, members: [], state: undefined } as Message,
    )
    n.env.advance(n.stack, 1000)
    expect(n.serf.member('a')?.status).toBe('alive')
    expect(sentTags(n).filter((tag) => tag >= SERF_TAGS.joinIntent)).toEqual([])
  })
})
