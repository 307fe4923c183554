import { expect, it } from 'vitest'
import { cluster, NOTHING, sentWithTag } from '../../../../../test/support/swim-fixture.ts'
import { AddressBook } from '../../core/address-book.ts'
import type { PeerId } from '../../core/env.ts'
import type { AddressEvent, MemberView } from '../../core/ports.ts'
import { SWIM_TAGS } from './messages.ts'
import { SERF_VERSIONS } from './versions.ts'

it('passes alternating claims to a name on to its holder only once per probe interval', () => {
  const { swim, env } = cluster(3)
  const claim = { tag: SWIM_TAGS.alive, incarnation: 1, node: 'a', meta: NOTHING, versions: SERF_VERSIONS }
  for (const peer of [2, 3, 2, 3, 2, 3] as PeerId[]) swim.onMessage(peer, { ...claim, peer })
  expect(sentWithTag(env.takeSent(), SWIM_TAGS.alive)).toMatchObject([{ to: 1, message: { peer: 2 } }])
})

it('tells a node that takes the name of a member that has left to outrank it, so that the old leave cannot remove it', () => {
  const { swim, env } = cluster(3)
  const claim = { tag: SWIM_TAGS.alive, incarnation: 1, node: 'a', meta: NOTHING, versions: SERF_VERSIONS }
  swim.onMessage(1 as PeerId, { tag: SWIM_TAGS.dead, incarnation: 5, node: 'a', from: 'a' })
  env.takeSent()
  swim.onMessage(9 as PeerId, { ...claim, peer: 9 as PeerId })
  expect(sentWithTag(env.takeSent(), SWIM_TAGS.dead)).toMatchObject([{ to: 9, message: { node: 'a', incarnation: 5 } }])
})

it('tells a peer that still gossips about a member that has left, but not one that gossips about its successor', () => {
  const { swim, env } = cluster(3)
  const { peer, meta } = swim.find('a') as MemberView
  const stale = { tag: SWIM_TAGS.alive, incarnation: 1, node: 'a', peer, meta, versions: SERF_VERSIONS }
  const leave = { tag: SWIM_TAGS.dead, incarnation: 1, node: 'a', from: 'a' }
  const answersTo = (alive: typeof stale): unknown[] => {
    env.takeSent()
    swim.onMessage(2 as PeerId, alive)
    return env.takeSent().flatMap(({ to, message }) => (to === 2 && message.tag === SWIM_TAGS.dead ? [message] : []))
  }
  swim.onMessage(peer, leave)
  expect(answersTo(stale)).toEqual([leave])
  expect(answersTo({ ...stale, meta: Uint8Array.of(1) })).toEqual([])
})

it('lets a member that is listed as left refute that when it sends a ping', () => {
  const { swim, env } = cluster(3)
  const { peer } = swim.find('a') as MemberView
  swim.onMessage(2 as PeerId, { tag: SWIM_TAGS.dead, incarnation: 1, node: 'a', from: 'a' })
  env.takeSent()
  swim.onMessage(peer, { tag: SWIM_TAGS.ping, sequence: 1, node: swim.node, source: peer, sourceNode: 'a' })
  expect(env.takeSent()[0]).toMatchObject({ to: peer, message: { tag: SWIM_TAGS.dead, node: 'a', incarnation: 1 } })
})

it('notifies a rejected claimant at its own address, however many addresses have been seen since', () => {
  const { swim, env } = cluster(3, { deadNodeReclaimMs: 1 })
  const book = new AddressBook(4)
  const intern = (port: number): PeerId => book.internText('10.0.0.1', port) as PeerId
  const applyPins = (): void => {
    for (const { type, peer } of env.takeEvents() as AddressEvent[])
      if (type === 'address-retained') book.pin(peer)
      else if (type === 'address-released') book.unpin(peer)
  }
  for (let port = 0; port < 4; port++) book.pin(intern(port))
  const peer = intern(7946)
  swim.onMessage(peer, {
    tag: SWIM_TAGS.alive,
    incarnation: 1,
    node: 'a',
    peer,
    meta: NOTHING,
    versions: SERF_VERSIONS,
  })
  applyPins()
  for (let port = 10; port < 20; port++) intern(port)
  swim.onMessage(2 as PeerId, { tag: SWIM_TAGS.dead, incarnation: 1, node: 'a', from: 'b' })
  env.advance(swim, 5)
  const notices = sentWithTag(env.takeSent(), SWIM_TAGS.dead).filter(({ to }) => to > 3)
  expect(notices.map(({ to }) => book.describe(to))).toEqual(['10.0.0.1:7946'])
  applyPins()
  for (let port = 20; port < 30; port++) intern(port)
  expect(book.describe(peer)).not.toBe('10.0.0.1:7946')
})
