import fc from 'fast-check'
import { expect, it } from 'vitest'
import { candidate, Placement } from './placement.ts'

it('gives the same owners in every order of joins, even if all hashes collide', () => {
  const colliding = ['a', 'b', 'c', 'd', 'e'].map((name, i) => ({ ...candidate(name), seedLow: i % 2, seedHigh: 0 }))
  const ownersIn = (placement: Placement): string[][] =>
    Array.from({ length: 50 }, (_, shard) =>
      [placement.owner(shard), ...placement.owners(shard, 5)].map((owner) => owner?.name ?? ''),
    )
  fc.assert(
    fc.property(fc.shuffledSubarray(colliding, { minLength: 1 }), (members) => {
      const owners = ownersIn(new Placement(members))
      expect(owners).toEqual(ownersIn(new Placement(colliding.filter((member) => members.includes(member)))))
      for (const [owner, first] of owners) expect(owner).toBe(first)
    }),
  )
})
