import { expect, it } from 'vitest'
import type { PeerId } from '../core/env.ts'
import type { MemberView } from '../core/ports.ts'
import { MemberDirectory } from './directory.ts'
import { NO_LOCATION } from './location.ts'
import { writeTrailer } from './metadata.ts'

it('restores only one of several displaced members that claim the same instance id', () => {
  const peer = 1 as PeerId
  const ids = { a: 7, b: 7, c: 8 }
  const members = Object.entries(ids).map(([node, id]) => ({ node, peer, meta: writeTrailer(id, []) }) as MemberView)
  let replaced = 0
  const directory = new MemberDirectory({
    self: 0 as PeerId,
    location: NO_LOCATION,
    random: () => 0,
    find: (name) => members.find(({ node }) => node === name),
    onGone: () => expect(++replaced).toBeLessThanOrEqual(3), // ends what would otherwise be an endless loop
    warn: () => {},
  })
  for (const member of members) directory.onAlive(member)
  expect(directory.findSender(7)).toEqual({ peer, isLive: true })
  expect(directory.nameAt(peer)).toBe('a')
})
