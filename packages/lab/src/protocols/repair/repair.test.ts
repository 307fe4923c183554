import type { PeerId } from 'hearsay/core'
import { expect, it } from 'vitest'
import { RecordingEnv } from '../../../../hearsay/src/core/recording-env.ts'
import { REPAIR_TAGS } from './messages.ts'
import { BroadcastRepair } from './repair.ts'

it('responds to members by datagram, and to non-members, whose address may be spoofed, over a connection', () => {
  const [member, nonMember] = [1, 2] as [PeerId, PeerId]
  const env = new RecordingEnv()
  const sampler = { neighbors: [member], sample: () => [member], includes: (peer: PeerId) => peer === member }
  const repair = new BroadcastRepair(env, { broadcast: () => 0 }, sampler)
  repair.start()
  const digest = { tag: REPAIR_TAGS.digest, logs: [], isAnswer: false, hasMore: false } as const
  for (const peer of [member, nonMember]) repair.onMessage(peer, digest)
  expect(env.sent.map(({ to, channel }) => [to, channel])).toEqual([
    [member, 'datagram'],
    [nonMember, 'connection'],
  ])
})
