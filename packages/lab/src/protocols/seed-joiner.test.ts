import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../hearsay/src/core/env.ts'
import type { Layer } from '../../../hearsay/src/core/layer.ts'
import type { Membership, MemberView } from '../../../hearsay/src/core/ports.ts'
import { RecordingEnv } from '../../../hearsay/src/core/recording-env.ts'
import { type SeedJoinOptions, SeedJoiner } from './seed-joiner.ts'

const SEEDS = [0, 1, 2].map((peer) => peer as PeerId)

/** Starts a joiner with a fake membership. */
function joinerOf(
  self: number,
  joining: SeedJoinOptions,
): { joined: number[]; live: Set<string>; advance: (ms: number) => void } {
  const env = new RecordingEnv({ self })
  const live = new Set([`n${self}`])
  const joined: number[] = []
  const membership = {
    get liveCount() {
      return live.size
    },
    find: (node: string) => ({ state: live.has(node) ? 'suspect' : 'dead' }) as MemberView,
  } as Membership
  const serf = { join: (peer: PeerId) => void joined.push(peer) }
  const joiner: Layer = new SeedJoiner(env, membership, serf, joining, (peer) => `n${peer}`)
  joiner.start()
  return { joined, live, advance: (ms) => env.advance(joiner, ms) }
}

describe('SeedJoiner', () => {
  it('tries all other seeds immediately and retries while alone', () => {
    const { joined, advance } = joinerOf(1, { seeds: SEEDS, alone: [1000, 2000] })
    expect(joined).toEqual([0, 2])
    advance(999)
    expect(joined).toEqual([0, 2])
    advance(1001)
    expect(joined).toEqual([0, 2, 0, 2])
  })

  it('after joining, periodically retries the seeds that are not live members', () => {
    const { joined, live, advance } = joinerOf(5, { seeds: SEEDS, alone: [1000, 1000], later: [30_000, 30_000] })
    live.add('n0').add('n2')
    advance(1000)
    expect(joined).toEqual([0, 1, 2, 1])
    advance(29_999)
    live.add('n1')
    advance(30_000)
    expect(joined).toEqual([0, 1, 2, 1])
  })

  it('stops after joining if later is not set, and does nothing as the only seed', () => {
    const { joined, live, advance } = joinerOf(5, { seeds: [SEEDS[0] as PeerId], alone: [1000, 1000] })
    live.add('n7')
    advance(1000)
    live.delete('n7')
    advance(60_000)
    expect(joined).toEqual([0])
    const only = joinerOf(0, { seeds: [SEEDS[0] as PeerId], alone: [1000, 1000] })
    only.advance(60_000)
    expect(only.joined).toEqual([])
  })
})
