import { expect, it } from 'vitest'
import { cluster, NOTHING, sentWithTag } from '../../../../../../test/support/swim-fixture.ts'
import type { PeerId } from '../../../core/env.ts'
import { SWIM_TAGS } from './messages.ts'
import { SERF_VERSIONS } from './versions.ts'

it('passes alternating claims to a name on to its holder only once per probe interval', () => {
  const { swim, env } = cluster(3)
  const claim = { tag: SWIM_TAGS.alive, incarnation: 1, node: 'a', meta: NOTHING, versions: SERF_VERSIONS }
  for (const peer of [2, 3, 2, 3, 2, 3] as PeerId[]) swim.onMessage(peer, { ...claim, peer })
  expect(sentWithTag(env.takeSent(), SWIM_TAGS.alive)).toMatchObject([{ to: 1, message: { peer: 2 } }])
})
