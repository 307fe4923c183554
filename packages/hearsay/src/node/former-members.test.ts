import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { FormerMembers } from './former-members.ts'

const NAMES = ['a', 'b', 'c', 'd', 'e']

function former(): FormerMembers {
  const rng = new Rng(1)
  return new FormerMembers(new Map(NAMES.map((name) => [name, `${name}:1`])), () => rng.next())
}

describe('FormerMembers', () => {
  it('cycles through the addresses three at a time until the node has found a cluster', () => {
    const members = former()
    const asked = [1, 2, 3, 4, 5].flatMap(() => members.next(new Set(), false))
    expect(asked).toHaveLength(15)
    for (const name of NAMES) expect(asked.filter((other) => other === `${name}:1`)).toHaveLength(3)
  })

  it('returns each missing address once after that', () => {
    const members = former()
    const live = new Set(['b:1', 'd:1'])
    const asked = [1, 2, 3, 4].map(() => members.next(live, true))
    expect(asked.slice(0, 3).flat().toSorted()).toEqual(['a:1', 'c:1', 'e:1'])
    expect(asked[3]).toEqual([])
  })

  it('has a majority only while more than half of the former cluster is live', () => {
    const members = former()
    for (const name of ['a', 'b', 'newcomer']) members.onMember(name, true)
    expect(members.hasMajority).toBe(false)
    members.onMember('c', true)
    expect(members.hasMajority).toBe(true)
    members.onMember('a', false)
    expect(members.hasMajority).toBe(false)
  })
})
