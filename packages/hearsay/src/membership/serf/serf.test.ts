import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { Message } from '../../core/message.ts'
import type { MemberView } from '../../core/ports.ts'
import { SWIM_TAGS } from '../swim/messages.ts'
import { SERF_TAGS, type SerfState } from './messages.ts'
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
} from '../../../../../test/support/serf-fixture.ts'

describe('a departing member', () => {
  it('is left if its intent came first, and failed without an intent', () => {
    const n = node()
    alive(n, 'a', 1)
    alive(n, 'b', 2)
    leaveIntent(n, 'a', 5)
    expect(n.serf.member('a')?.status).toBe('leaving')
    dead(n, 'a', 'a')
    dead(n, 'b', 'x')
    expect([n.serf.member('a')?.status, n.serf.member('b')?.status]).toEqual(['left', 'failed'])
  })

  it('changes from failed to left when its intent arrives late', () => {
    const n = node()
    alive(n, 'a', 1)
    dead(n, 'a', 'x')
    leaveIntent(n, 'a', 5)
    expect(n.serf.member('a')?.status).toBe('left')
    expect(n.env.takeEvents().map((e) => e.type)).toContain('leave')
  })

  it('ignores a leave intent from a previous instance', () => {
    const n = node()
    alive(n, 'a', 1)
    joinIntent(n, 'a', 9)
    leaveIntent(n, 'a', 8)
    expect(n.serf.member('a')?.status).toBe('alive')
    leaveIntent(n, 'a', 10)
    joinIntent(n, 'a', 11)
    expect(n.serf.member('a')?.status).toBe('alive')
  })

  it('is retried while failed and eventually reaped', () => {
    const n = node({ reconnectTimeoutMs: 60_000, reconnectIntervalMs: 1000 })
    alive(n, 'a', 1)
    dead(n, 'a', 'x')
    n.env.advance(n.stack, 20_000)
    expect(sentTags(n)).toContain(SWIM_TAGS.pushPull)
    n.env.advance(n.stack, 80_000)
    expect(n.serf.member('a')).toBeUndefined()
    expect(n.env.takeEvents().map((e) => e.type)).toContain('reap')
  })

  it('is retried at different times by nodes that started together', () => {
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

  it('is removed immediately when pruned', () => {
    const n = node()
    alive(n, 'a', 1)
    dead(n, 'a', 'x')
    n.serf.remove('a', true, () => {})
    expect(n.serf.member('a')).toBeUndefined()
  })

  it('returns to alive if it is still running a minute after its intent', () => {
    const n = node()
    alive(n, 'a', 1)
    leaveIntent(n, 'a', 5)
    n.env.advance(n.stack, 1)
    probeAll(n, 80_000)
    expect(n.serf.member('a')?.status).toBe('alive')
  })
})

describe('a removed member', () => {
  it('counts as left, and the callback fires once the broadcast is sent', () => {
    const n = node()
    for (const [i, name] of ['a', 'b', 'c'].entries()) alive(n, name, i + 1)
    dead(n, 'a', 'x')
    n.env.advance(n.stack, 3000)
    n.env.takeSent()
    let sentIntents = 0
    n.serf.remove('a', false, () => sentIntents++)
    expect([n.serf.member('a')?.status, sentIntents]).toEqual(['left', 0])
    n.env.advance(n.stack, 2000)
    expect([sentIntents, sentTags(n).includes(SERF_TAGS.leaveIntent)]).toEqual([1, true])
  })

  it('is also removed by a peer that has seen a later join', () => {
    const [n, peer] = [node(), node()]
    for (const each of [n, peer]) for (const [i, name] of ['a', 'b'].entries()) alive(each, name, i + 1)
    joinIntent(peer, 'a', n.serf.clocks.member + 5)
    for (const each of [n, peer]) dead(each, 'a', 'x')
    n.serf.remove('a', true, () => {})
    for (const part of n.env.takeSent().flatMap(({ message }) => partsOf(message)))
      if (part.tag === SERF_TAGS.leaveIntent) peer.stack.onMessage(2 as PeerId, part)
    expect(peer.serf.member('a')).toBeUndefined()
  })

  it('is deleted once it is gone if it was pruned while leaving', () => {
    const n = node()
    alive(n, 'a', 1)
    leaveIntent(n, 'a', 5, true)
    expect(n.serf.member('a')?.status).toBe('leaving')
    dead(n, 'a', 'a')
    expect(n.serf.member('a')).toBeUndefined()
  })
})

describe('a pruned member', () => {
  /** Returns a node that has pruned `a` and whose SWIM layer has since dropped it. */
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

  it('is not reintroduced by a peer that missed the prune', () => {
    const n = pruner()
    expect(n.swim.find('a')).toBeUndefined()
    alive(n, 'a', 1, 3)
    expect([n.swim.find('a')?.state, n.serf.member('a')]).toEqual(['alive', undefined])
    dead(n, 'a', 'x', 3)
    expect(n.serf.member('a')).toBeUndefined()
    expect(n.env.takeEvents().filter(({ type }) => ['join', 'fail', 'leave'].includes(type))).toEqual([])
  })

  it('returns after a join intent, a higher incarnation or an ack', () => {
    const joined = pruner()
    alive(joined, 'a', 1)
    joinIntent(joined, 'a', joined.serf.clocks.member)
    const raised = pruner()
    alive(raised, 'a', 1, 4)
    const answers = pruner()
    alive(answers, 'a', 1)
    probeAll(answers, 5000)
    expect([joined, raised, answers].map((n) => n.serf.member('a')?.status)).toEqual(['alive', 'alive', 'alive'])
  })

  it('is reported to a peer whose state still includes it', () => {
    const n = pruner()
    const sentIntents = (state: SerfState): Message[] => {
      n.env.takeSent()
      n.stack.onMessage(2 as PeerId, { tag: SWIM_TAGS.pushPull, join: false, members: [], state } as Message)
      const sent = n.env.takeSent().flatMap(({ message }) => partsOf(message))
      return sent.filter(({ tag }) => tag === SERF_TAGS.leaveIntent)
    }
    expect(sentIntents(stateOf({ b: 1, a: 0 }))).toEqual([expect.objectContaining({ node: 'a', prune: true })])
    expect([sentIntents(stateOf({ b: 1 })), sentIntents(stateOf({ b: 1, a: n.serf.clocks.member }))]).toEqual([[], []])
  })
})

describe('a forged maximum Lamport time', () => {
  it('does not block later events', () => {
    const n = node()
    userEvent(n, Number.MAX_SAFE_INTEGER, 'forged')
    expect(n.serf.sendEvent('mine', NOTHING, false)).toBe(1)
    userEvent(n, 2, 'theirs')
    expect(delivered(n)).toEqual(['mine', 'theirs'])
  })
})

describe('a flood of invented members', () => {
  it('stops at the size of the member table', () => {
    const n = node()
    for (let i = 0; i < 65_536; i++)
      n.swim.introduce({ ...(n.swim.find('self') as MemberView), tag: SWIM_TAGS.alive, node: `n${i}` })
    alive(n, 'late', 1)
    expect([n.swim.find('late'), n.env.takeEvents().at(-1)]).toEqual([
      undefined,
      { type: 'input-rejected', code: 'ERR_TABLE_FULL' },
    ])
  })
})

describe('intents', () => {
  it('that arrive before their member are applied when it joins', () => {
    const n = node()
    leaveIntent(n, 'a', 7)
    alive(n, 'a', 1)
    expect(n.serf.member('a')).toMatchObject({ status: 'leaving', statusLtime: 7 })
  })

  it('are rebroadcast only while new', () => {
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

  it('that claim this node is leaving are refuted with a join intent', () => {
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

describe('a resumed node', () => {
  it('delivers missed events but no duplicates', () => {
    const n = node()
    n.serf.resume({ member: 7, event: 20, query: 3 })
    expect(n.serf.clocks).toEqual({ member: 8, event: 21, query: 4 })
    userEvent(n, 20, 'seen')
    userEvent(n, 21, 'missed')
    expect(delivered(n)).toEqual(['missed'])
  })
})

describe('a plain memberlist member', () => {
  it('neither sends nor handles Serf messages', () => {
    const n = node({ enabled: false })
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
