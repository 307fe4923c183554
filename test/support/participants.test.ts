import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { LayerEvent } from '../../packages/hearsay/src/core/event.ts'
import type { MemberView, NeighborEvent } from '../../packages/hearsay/src/core/ports.ts'
import { RecordingEnv } from '../../packages/hearsay/src/core/recording-env.ts'
import { Participants } from './participants.ts'

function memberEvent(type: string, peer: number, incarnation: number, node = `n${peer}`): LayerEvent {
  const member: MemberView = {
    node,
    peer: peer as PeerId,
    meta: new Uint8Array(0),
    versions: [],
    incarnation,
    state: 'alive',
  }
  return { type, member } as LayerEvent
}

/** Creates a layer in which members with an even incarnation participate. */
function participants(areNeighbors = false): [Participants, RecordingEnv] {
  const env = new RecordingEnv({ self: 0 })
  return [new Participants(env, { isParticipant: ({ incarnation }) => incarnation % 2 === 0, areNeighbors }), env]
}

describe('Participants', () => {
  it('tracks the live participating members through any sequence of joins, updates and departures', () => {
    const step = fc.record({
      type: fc.constantFrom('member-joined', 'member-updated', 'member-gone'),
      peer: fc.nat(6),
      incarnation: fc.nat(3),
    })
    fc.assert(
      fc.property(fc.array(step), (steps) => {
        const [layer] = participants()
        const expected = new Set<number>()
        for (const { type, peer, incarnation } of steps) {
          layer.onEvent(memberEvent(type, peer, incarnation))
          if (type === 'member-gone' || incarnation % 2 === 1 || peer === 0) expected.delete(peer)
          else expected.add(peer)
        }
        expect(new Set(layer.neighbors)).toEqual(expected)
        expect(layer.liveCount).toBe(expected.size + 1)
        for (let peer = 0; peer < 7; peer++) expect(layer.includes(peer as PeerId)).toBe(expected.has(peer))
        expect(new Set(layer.sample(3)).size).toBe(Math.min(3, expected.size))
      }),
    )
  })

  it('replaces a member when a new name appears on its address, and ignores the old name’s departure', () => {
    const [layer, env] = participants(true)
    const named = (type: string, node: string): LayerEvent => memberEvent(type, 1, 0, node)
    for (const event of [named('member-joined', 'old'), named('member-joined', 'new'), named('member-gone', 'old')])
      layer.onEvent(event)
    expect([layer.neighbors, layer.nameOf(1 as PeerId)]).toEqual([[1], 'new'])
    expect([layer.peerOf('old'), layer.peerOf('new')]).toEqual([undefined, 1])
    expect((env.takeEvents() as NeighborEvent[]).map(({ isUp }) => isUp)).toEqual([true, false, true])
  })

  it('samples uniformly, and returns nothing when there are no participants', () => {
    const [layer] = participants()
    expect([layer.randomLive(), layer.sample(2)]).toEqual([undefined, []])
    for (let peer = 1; peer <= 4; peer++) layer.onEvent(memberEvent('member-joined', peer, 0))
    const counts = [0, 0, 0, 0, 0]
    for (let i = 0; i < 4000; i++) (counts[layer.randomLive() as number] as number)++
    for (const count of counts.slice(1)) expect(Math.abs(count - 1000)).toBeLessThan(150)
  })

  it('emits one neighbor event per join and departure, only if areNeighbors is set', () => {
    for (const areNeighbors of [true, false]) {
      const [layer, env] = participants(areNeighbors)
      for (const type of ['member-joined', 'member-updated', 'member-gone', 'member-gone']) {
        for (const peer of [0, 1, 2]) layer.onEvent(memberEvent(type, peer, 0))
      }
      layer.onEvent(memberEvent('member-joined', 3, 1))
      const events = (env.takeEvents() as NeighborEvent[]).map(({ type, peer, isUp }) => [type, peer, isUp])
      const [up, down] = [true, false].map((isUp) => [1, 2].map((peer) => ['neighbor', peer, isUp]))
      expect(events).toEqual(areNeighbors ? [...(up ?? []), ...(down ?? [])] : [])
    }
  })
})
