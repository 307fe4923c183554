import { expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { REPAIR_TAGS } from '../../../core/tags.ts'
import { Repair } from './repair.ts'

it('repair answers members in datagrams, and strangers, whose address may be another’s, over connections', () => {
  const [member, stranger] = [1, 2] as [PeerId, PeerId]
  const env = new RecordingEnv()
  const partners = { neighbours: [member], sample: () => [member], includes: (peer: PeerId) => peer === member }
  const repair = new Repair(env, 'x', { broadcast: () => 0 }, partners)
  repair.start()
  const question = { tag: REPAIR_TAGS.digest, logs: [], isAnswer: false, hasMore: false } as const
  for (const peer of [member, stranger]) repair.onMessage(peer, question)
  expect(env.sent.map(({ to, channel }) => [to, channel])).toEqual([
    [member, 'datagram'],
    [stranger, 'link'],
  ])
})
