import fc from 'fast-check'
import { ByteReader, ByteWriter } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { VersionVectorPruner } from './version-vector-pruner.ts'
import { VersionVector } from './version-vector.ts'

const names = ['a', 'b', 'c', 'gone']
const vectors = fc
  .array(fc.integer({ min: 0, max: 3 }), { minLength: 4, maxLength: 4 })
  .map((counts) => new VersionVector(counts.flatMap((count, i) => (count > 0 ? [[names[i] as string, count]] : []))))

function entries(vector: VersionVector): [string, number][] {
  return vector.replicas().map((name) => [name, vector.get(name)])
}

describe('VersionVector', () => {
  it('is before or equal to any vector that it was merged into', () => {
    fc.assert(
      fc.property(vectors, vectors, (a, b) => {
        const both = new VersionVector(entries(a))
        both.merge(b)
        expect(['before', 'equal']).toContain(a.compare(both))
        expect(both.compare(b) === 'equal').toBe(b.covers(a))
        expect(a.compare(b) === 'concurrent').toBe(!a.covers(b) && !b.covers(a))
        expect(a.compare(b) === 'before').toBe(b.compare(a) === 'after')
      }),
    )
  })

  it('is after its earlier state once advanced', () => {
    const [older, newer] = [new VersionVector([['a', 1]]), new VersionVector([['a', 1]])]
    expect([newer.advance('a'), newer.advance('b')]).toEqual([2, 1])
    expect(newer.compare(older)).toBe('after')
  })

  it('round-trips through its encoding', () => {
    fc.assert(
      fc.property(vectors, (vector) => {
        const writer = new ByteWriter()
        vector.write(writer)
        expect(entries(VersionVector.read(new ByteReader(writer.toBytes())))).toEqual(entries(vector))
      }),
    )
    const twice = Uint8Array.of(2, 1, 97, 1, 1, 97, 2)
    expect(() => VersionVector.read(new ByteReader(twice))).toThrow('a replica is out of order, at byte 4')
  })
})

/** A member that gossips its report and version vector pairwise. */
class Member {
  readonly name: string
  readonly seen = new VersionVector()
  readonly pruner = new VersionVectorPruner(['a', 'b', 'c'])

  constructor(name: string) {
    this.name = name
  }

  receiveFrom(other: Member): void {
    this.seen.merge(other.seen)
    for (const member of [other, this]) {
      const seen = new VersionVector(entries(member.seen))
      this.pruner.addReport(member.name, { seen, settled: member.pruner.settled })
    }
  }
}

describe('VersionVectorPruner', () => {
  it('never changes the result of a comparison by pruning', () => {
    const pairs = fc.array(fc.tuple(fc.nat(2), fc.nat(2)), { maxLength: 40 })
    fc.assert(
      fc.property(pairs, fc.array(fc.nat(3), { minLength: 3, maxLength: 3 }), (steps, known) => {
        const members = ['a', 'b', 'c'].map((name) => new Member(name))
        for (const [i, member] of members.entries()) {
          member.seen.merge(new VersionVector([['gone', 1 + (known[i] as number)]]))
        }
        for (const [to, from] of steps) {
          const [reader, writer] = [members[to] as Member, members[from] as Member]
          writer.seen.advance(writer.name)
          reader.receiveFrom(writer)
          const sent = writer.pruner.prune(writer.seen)
          for (const { pruner, seen } of members) {
            expect(pruner.compare(pruner.prune(seen), sent)).toBe(seen.compare(writer.seen))
          }
        }
      }),
    )
  })

  it('removes departed replicas and keeps current members', () => {
    const members = ['a', 'b', 'c'].map((name) => new Member(name))
    for (const member of members) member.seen.advance(member.name)
    members[0]?.seen.advance('gone')
    const prunedBy = (): string[][] => members.map(({ pruner, seen }) => pruner.prune(seen).replicas())
    for (let round = 0; round < 2; round++) {
      for (const to of members) for (const from of members) to.receiveFrom(from)
    }
    expect(prunedBy().some((left) => left.includes('gone'))).toBe(true)
    for (const to of members) for (const from of members) to.receiveFrom(from)
    expect(prunedBy()).toEqual([names.slice(0, 3), names.slice(0, 3), names.slice(0, 3)])
  })

  it('keeps an entry until every member has reported, ignoring non-members', () => {
    const pruner = new VersionVectorPruner(['a', 'b'])
    const seen = new VersionVector([['gone', 1]])
    for (const name of ['a', 'stranger']) pruner.addReport(name, { seen, settled: ['gone'] })
    expect(pruner.prune(seen).replicas()).toEqual(['gone'])
  })
})
