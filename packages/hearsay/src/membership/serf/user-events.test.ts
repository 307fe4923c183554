import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { Message } from '../../core/message.ts'
import { SWIM_TAGS } from '../swim/messages.ts'
import { SERF_TAGS, type SerfState } from './messages.ts'
import { NOTHING, type Node, node, alive, userEvent, delivered } from '../../../../../test/support/serf-fixture.ts'

describe('user events', () => {
  it('are delivered once and rebroadcast', () => {
    const n = node()
    alive(n, 'a', 1)
    n.swim.pruneBroadcasts(0)
    userEvent(n, 3, 'deploy', 'v1')
    userEvent(n, 3, 'deploy', 'v1')
    userEvent(n, 3, 'deploy', 'v2')
    expect(delivered(n)).toEqual(['deploy', 'deploy'])
    expect(n.swim.queuedBroadcasts).toBe(2)
  })

  it('are delivered to their sender, with increasing Lamport times', () => {
    const n = node()
    userEvent(n, 10, 'other')
    const times = [n.serf.sendEvent('one', NOTHING, false), n.serf.sendEvent('two', NOTHING, false)]
    expect(times).toEqual([11, 12])
    expect(delivered(n)).toEqual(['other', 'one', 'two'])
  })

  it('are not delivered if they are older than the event buffer', () => {
    const n = node()
    userEvent(n, 2000, 'new')
    userEvent(n, 1400, 'old')
    userEvent(n, 1600, 'late')
    expect(delivered(n)).toEqual(['new', 'late'])
  })

  it('are recovered by push-pull, except past events on a join without replay', () => {
    const events = [{ ltime: 5, events: [{ name: 'past', payload: NOTHING }] }]
    const state: SerfState = {
      tag: SERF_TAGS.state,
      ltime: 3,
      statusLtimes: new Map(),
      leftMembers: [],
      eventLtime: 6,
      events,
      queryLtime: 1,
    }
    const reply = { tag: SWIM_TAGS.pushPullReply, join: true, members: [], state } as Message
    const joined = node()
    joined.serf.join(7 as PeerId)
    joined.stack.onMessage(7 as PeerId, reply)
    const replayed = node()
    replayed.serf.join(7 as PeerId, true)
    replayed.stack.onMessage(7 as PeerId, reply)
    const repaired = node()
    repaired.stack.onMessage(7 as PeerId, reply)
    expect([delivered(joined), delivered(replayed), delivered(repaired)]).toEqual([[], ['past'], ['past']])
    userEvent(joined, 6, 'next')
    expect(delivered(joined)).toEqual(['next'])
  })
})

describe('the sender of an event', () => {
  function directRecipients(nodes: Node): PeerId[] {
    return nodes.env
      .takeSent()
      .filter(({ message }) => message.tag === SERF_TAGS.userEvent)
      .map(({ to }) => to)
      .sort((a, b) => a - b)
  }

  it('sends it directly to each member of a small cluster', () => {
    const sender = node()
    for (let peer = 1; peer <= 4; peer++) alive(sender, `n${peer}`, peer)
    sender.env.takeSent()
    sender.serf.sendEvent('deploy', NOTHING, false)
    expect(directRecipients(sender)).toEqual([1, 2, 3, 4])
  })

  it('leaves bursts and large clusters to gossip', () => {
    const sender = node()
    for (let peer = 1; peer <= 4; peer++) alive(sender, `n${peer}`, peer)
    sender.serf.sendEvent('first', NOTHING, false)
    sender.env.takeSent()
    sender.serf.sendEvent('second', NOTHING, false)
    expect(directRecipients(sender)).toEqual([])
    sender.env.advance(sender.stack, 1000)
    for (let peer = 5; peer <= 17; peer++) alive(sender, `n${peer}`, peer)
    sender.env.takeSent()
    sender.serf.sendEvent('third', NOTHING, false)
    expect(directRecipients(sender)).toEqual([])
  })
})
