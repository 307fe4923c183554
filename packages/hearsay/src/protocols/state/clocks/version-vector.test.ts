import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'
import { Departures, VersionVector } from './index.ts'

const names = ['a', 'b', 'c', 'gone']
const vectors = fc
  .array(fc.integer({ min: 0, max: 3 }), { minLength: 4, maxLength: 4 })
  .map((counts) => new VersionVector(counts.flatMap((count, i) => (count > 0 ? [[names[i] as string, count]] : []))))

function entries(vector: VersionVector): [string, number][] {
  return vector.replicas().map((name) => [name, vector.get(name)])
}

describe('a version vector', () => {
  it('is before what it was merged into, unless nothing was new', () => {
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

  it('is after itself once something happened', () => {
    const [older, newer] = [new VersionVector([['a', 1]]), new VersionVector([['a', 1]])]
    expect([newer.advance('a'), newer.advance('b')]).toEqual([2, 1])
    expect(newer.compare(older)).toBe('after')
  })

  it('is the same after it has been bytes', () => {
    fc.assert(
      fc.property(vectors, (vector) => {
        const writer = new ByteWriter()
        vector.write(writer)
        expect(entries(VersionVector.read(new ByteReader(writer.written())))).toEqual(entries(vector))
      }),
    )
    const twice = Uint8Array.of(2, 1, 97, 1, 1, 97, 2)
    expect(() => VersionVector.read(new ByteReader(twice))).toThrow('a replica is out of order, at byte 4')
  })
})

/** Members that gossip their reports and histories, one pair after the other. */
class Member {
  readonly name: string
  readonly seen = new VersionVector()
  readonly departures = new Departures(['a', 'b', 'c'])

  constructor(name: string) {
    this.name = name
  }

  hearFrom(other: Member): void {
    this.seen.merge(other.seen)
    for (const member of [other, this]) {
      const seen = new VersionVector(entries(member.seen))
      this.departures.hear(member.name, { seen, settled: member.departures.settled })
    }
  }
}

describe('the entry of a departed replica', () => {
  it('goes when every member knows that every member has seen all of it, and no comparison changes by that', () => {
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
          reader.hearFrom(writer)
          const sent = writer.departures.prune(writer.seen)
          for (const { departures, seen } of members) {
            expect(departures.compare(departures.prune(seen), sent)).toBe(seen.compare(writer.seen))
          }
        }
      }),
    )
  })

  it('does go, and those of members stay', () => {
    const members = ['a', 'b', 'c'].map((name) => new Member(name))
    for (const member of members) member.seen.advance(member.name)
    members[0]?.seen.advance('gone')
    const prunedBy = (): string[][] => members.map(({ departures, seen }) => departures.prune(seen).replicas())
    for (let round = 0; round < 2; round++) {
      for (const to of members) for (const from of members) to.hearFrom(from)
    }
    expect(prunedBy().some((left) => left.includes('gone'))).toBe(true)
    for (const to of members) for (const from of members) to.hearFrom(from)
    expect(prunedBy()).toEqual([names.slice(0, 3), names.slice(0, 3), names.slice(0, 3)])
  })

  it('stays while a member has not been heard, whoever else speaks', () => {
    const departures = new Departures(['a', 'b'])
    const seen = new VersionVector([['gone', 1]])
    for (const name of ['a', 'stranger']) departures.hear(name, { seen, settled: ['gone'] })
    expect(departures.prune(seen).replicas()).toEqual(['gone'])
  })
})
