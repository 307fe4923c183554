import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { FormerMembers } from './snapshot.ts'

const ADDRESSES = ['a:1', 'b:1', 'c:1', 'd:1', 'e:1']

function former(): FormerMembers {
  const rng = new Rng(1)
  return new FormerMembers(ADDRESSES, () => rng.next())
}

describe('FormerMembers', () => {
  it('cycles through the addresses three at a time while the node is alone', () => {
    const members = former()
    const asked = [1, 2, 3, 4, 5].flatMap(() => members.next(undefined))
    expect(asked).toHaveLength(15)
    for (const address of ADDRESSES) expect(asked.filter((other) => other === address)).toHaveLength(3)
  })

  it('returns each missing address once after the node has joined', () => {
    const members = former()
    const live = new Set(['b:1', 'd:1'])
    const asked = [1, 2, 3, 4].map(() => members.next(live))
    expect(asked.slice(0, 3).flat().toSorted()).toEqual(['a:1', 'c:1', 'e:1'])
    expect([asked[3], members.isEmpty]).toEqual([[], true])
  })
})
