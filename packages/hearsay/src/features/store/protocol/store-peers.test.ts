import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { REPLICA_STATUS } from './messages.ts'
import { type StorePeer, StorePeers } from './store-peers.ts'

/** A peer's id is also its instance id. The hundreds select its region, and odd ids are in another zone. */
function peersOf(self: number, ids: readonly number[], failed: ReadonlySet<number> = new Set()): StorePeers {
  const rng = new Rng(1)
  const locationOf = (id: number) => ({ region: `r${Math.floor(id / 100)}`, zone: `z${id % 2}` })
  const members = {
    neighbors: [],
    sample: () => [],
    includes: (id: PeerId) => !failed.has(id),
    locationOf,
    instanceOf: Number,
  }
  const local = { location: locationOf(self), instance: self, random: () => rng.next(), isCatchingUp: () => false }
  const peers = new StorePeers(members, local)
  for (const id of ids) Object.assign(peers.add(id as PeerId, false) ?? {}, { status: 0 })
  peers.invalidate()
  return peers
}

describe('StorePeers', () => {
  it('separates its region from the others, with one gateway for each that is not leaving', () => {
    const peers = peersOf(2, [4, 5, 101, 102, 201])
    const [gateway] = peers.gateways
    expect([peers.neighbors, peers.remotePeers, peers.gateways.length]).toEqual([[5, 4], [101, 102, 201], 2])
    ;(peers.get(gateway as PeerId) as StorePeer).status = REPLICA_STATUS.leaving
    peers.invalidate()
    expect(peers.gateways).toEqual([gateway === 101 ? 102 : 101, 201])
  })

  it('makes the live replica with the lowest instance id the coordinator of its region', () => {
    const all = [103, 104, 105, 1]
    const coordinators = (failed: ReadonlySet<number>): number[] =>
      all.filter(
        (id) =>
          !failed.has(id) &&
          peersOf(
            id,
            all.filter((other) => other !== id),
            failed,
          ).isCoordinator,
      )
    expect([coordinators(new Set()), coordinators(new Set([103]))]).toEqual([
      [103, 1],
      [104, 1],
    ])
  })

  it('compares within its region, and more often within its zone', () => {
    const peers = peersOf(2, [3, 4, 5, 7, 101])
    const picks = Array.from({ length: 400 }, () => peers.sample(1)[0])
    expect(new Set(picks)).toEqual(new Set([3, 4, 5, 7]))
    expect(picks.filter((id) => id === 4).length).toBeGreaterThan(200)
  })

  it('evicts a failed peer from a full region first, and a live one only on request', () => {
    const failed = new Set<number>()
    const peers = peersOf(
      2,
      Array.from({ length: 20 }, (_, i) => 100 + i),
      failed,
    )
    expect(peers.remotePeers).toHaveLength(16)
    failed.add(105)
    for (const id of [150, 151]) peers.add(id as PeerId, id === 151)
    expect([100, 105, 150, 151].map((id) => peers.get(id as PeerId) !== undefined)).toEqual([false, false, true, true])
  })
})
