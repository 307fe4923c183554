import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type Candidate, candidate, outranks, Placement, SHARD_COUNT, shardOf } from './placement.ts'

/** More than a placement looks up before it allocates its table. Claims fall on the first few, so that they compete. */
const SHARDS = Array.from({ length: 300 }, (_, i) => (i < 8 ? i : shardOf(`key-${i}`)))

const member: fc.Arbitrary<Candidate> = fc
  .tuple(
    fc.string({ minLength: 1, maxLength: 4 }),
    fc.oneof(fc.constantFrom(0, 1, 1, 2), fc.double({ min: 0, max: 1e6, noNaN: true }), fc.nat(100)),
    fc.constantFrom('', 'a', 'b', 'c'),
    fc.array(fc.tuple(fc.nat(7), fc.integer({ min: 1, max: 3 })), { maxLength: 3 }),
    fc.nat(3),
  )
  .map(([name, weight, zone, claims, collides]) => ({
    ...candidate(name, weight, zone, new Map(claims)),
    ...(collides === 0 && { seedLow: 1, seedHigh: 2 }),
  }))
const members = fc.uniqueArray(member, { minLength: 2, maxLength: 10, selector: ({ name }) => name })

function ownersOf(candidates: readonly Candidate[], shards = SHARDS): (Candidate | undefined)[] {
  const placement = new Placement(candidates)
  return shards.map((shard) => placement.owner(shard))
}

describe('placement', () => {
  it('moves no key between two members that stay, when others join, leave or change', () => {
    const roles = fc.infiniteStream(fc.constantFrom('stays', 'stays', 'joins', 'leaves', 'changes'))
    fc.assert(
      fc.property(members, roles, member, (all, stream, { weight, zone, claims }) => {
        const before: Candidate[] = []
        const after: Candidate[] = []
        for (const one of all) {
          const role = stream.next().value as string
          if (role !== 'joins') before.push(one)
          if (role !== 'leaves') after.push(role === 'changes' ? { ...one, weight, zone, claims } : one)
        }
        const stays = (one: Candidate | undefined): boolean =>
          [before, after].every((list) => list.includes(one as Candidate))
        const next = ownersOf(after)
        expect(ownersOf(before).filter((owner, i) => owner !== next[i] && stays(owner) && stays(next[i]))).toEqual([])
      }),
      { numRuns: 300 },
    )
  })

  it('chooses the member that outranks all others, in any join order and even if hashes collide', () => {
    fc.assert(
      fc.property(members, (all) => {
        const expected = SHARDS.map((shard) =>
          all.find((a) => all.every((b) => a === b || outranks(a, b, shard)) && a.weight > 0),
        )
        const twice = ownersOf([...all].reverse(), [...SHARDS, ...SHARDS])
        expect(twice.map((owner) => owner?.name)).toEqual([...expected, ...expected].map((owner) => owner?.name))
      }),
      { numRuns: 300 },
    )
  })

  it('starts the replicas with the owner, spreads them over zones, and replaces only a replica that leaves', () => {
    fc.assert(
      fc.property(
        members,
        fc.constantFrom(...SHARDS.slice(0, 16)),
        fc.integer({ min: 1, max: 5 }),
        (all, shard, count) => {
          const placement = new Placement(all)
          const replicas = placement.owners(shard, count)
          const zones = (list: readonly Candidate[]): number => new Set(list.map(({ zone }) => zone)).size
          expect(replicas[0]).toBe(placement.owner(shard))
          expect(zones(replicas)).toBe(Math.min(count, zones(placement.candidates)))
          const remaining = replicas.filter((replica) => replica !== all[0])
          expect(new Placement(all.slice(1)).owners(shard, count)).toEqual(expect.arrayContaining(remaining))
        },
      ),
      { numRuns: 1000 },
    )
  })

  it('orders two members whose weights are so small that their scores overflow', () => {
    const a = candidate('a', Number.MIN_VALUE)
    const b = candidate('b', 2 * Number.MIN_VALUE)
    expect(SHARDS.filter((shard) => outranks(a, b, shard) === outranks(b, a, shard))).toEqual([])
  })

  it('gives each member a share that is proportional to its weight', () => {
    const all = [0.5, 1, 1, 2.5, 5].map((weight, i) => candidate(`web-${i}`, weight))
    const owners = ownersOf(
      all,
      Array.from({ length: SHARD_COUNT }, (_, i) => shardOf(`user:${i}`)),
    )
    for (const one of all)
      expect(owners.filter((owner) => owner === one).length / SHARD_COUNT).toBeCloseTo(one.weight / 10, 2)
  })
})
