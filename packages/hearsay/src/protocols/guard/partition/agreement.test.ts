import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { Agreement, type Processes } from './agreement.ts'
import type { Life, Row } from './messages.ts'

/** Nodes that vote, each knowing what it was told. The life of node i is i. */
class Voters {
  readonly nodes: Agreement[] = []
  readonly #rows: Map<Life, Row>[] = []
  readonly #ended: Set<Life>[] = []
  #lastId = 100

  constructor(count: number, expected = count) {
    for (let life = 0; life < count; life++) this.add(expected)
  }

  add(expected: number): void {
    const [rows, ended] = [new Map<Life, Row>(), new Set<Life>()]
    const processes: Processes = { row: (life) => rows.get(life), hasEnded: (life) => ended.has(life) }
    this.nodes.push(new Agreement(this.nodes.length, expected, processes))
    this.#rows.push(rows)
    this.#ended.push(ended)
  }

  node(life: Life): Agreement {
    return this.nodes[life] as Agreement
  }

  propose(by: Life, present: readonly Life[]): void {
    this.node(by).propose(this.#lastId++, new Set(present))
  }

  /** One node hears all that another one knows. */
  tell(from: Life, to: Life): void {
    const { agreed, proposed, vote } = this.node(from)
    const others = { peer: from as PeerId, beat: 0, ended: [], links: [], data: undefined }
    this.#rows[to]?.set(from, { life: from, ...others, ...vote })
    for (const [life, row] of this.#rows[from] ?? []) if (life !== to) this.#rows[to]?.set(life, row)
    this.node(to).learn(agreed, proposed)
  }

  end(life: Life): void {
    for (const ended of this.#ended) ended.add(life)
  }

  /** All of a side talk until nothing changes. */
  meet(side: readonly Life[], rounds = 6): void {
    for (let round = 0; round < rounds; round++) {
      for (const life of side) this.node(life).step()
      for (const from of side) for (const to of side) if (from !== to) this.tell(from, to)
    }
  }

  hasMajority(side: readonly Life[]): boolean[] {
    return side.map((life) => this.node(life).isMajority(new Set(side)))
  }

  agreeOn(side: readonly Life[]): void {
    this.propose(side[0] as Life, side)
    this.meet(side)
  }
}

describe('a configuration', () => {
  it('is agreed on when all its members have voted, and then known to all', () => {
    const voters = new Voters(3)
    voters.propose(0, [0, 1, 2])
    voters.node(0).step()
    voters.tell(0, 1)
    voters.node(1).step()
    expect(voters.node(1).agreed.number).toBe(0)
    voters.meet([0, 1, 2])
    expect(voters.nodes.map(({ agreed }) => [agreed.number, agreed.members])).toEqual(
      [0, 1, 2].map(() => [1, [0, 1, 2]]),
    )
    expect(voters.nodes.map(({ proposed, vote }) => [proposed, vote])).toEqual(
      [0, 1, 2].map(() => [[], { agreed: 1, highest: 1, votes: [] }]),
    )
  })

  it('is the first one only if all are there that are expected', () => {
    const voters = new Voters(4, 5)
    voters.agreeOn([0, 1, 2, 3])
    expect(voters.node(0).agreed.number).toBe(0)
    voters.add(5)
    voters.agreeOn([0, 1, 2, 3, 4])
    expect(voters.node(4).agreed.number).toBeGreaterThan(0)
  })

  it('is followed by one that has more than half of its members, not by one that has half', () => {
    const voters = new Voters(4)
    voters.agreeOn([0, 1, 2, 3])
    expect(voters.hasMajority([0, 1])).toEqual([false, false])
    voters.agreeOn([0, 1])
    expect(voters.node(0).agreed.number).toBe(1)
    voters.agreeOn([0, 1, 2])
    expect(voters.hasMajority([0, 1])).toEqual([true, true])
  })

  it('counts nobody who has ended', () => {
    const voters = new Voters(5)
    voters.agreeOn([0, 1, 2, 3, 4])
    for (const life of [2, 3, 4]) voters.end(life)
    expect(voters.hasMajority([0, 1])).toEqual([true, true])
    expect(voters.hasMajority([0])).toEqual([false])
  })
})

describe('who has voted for what may have been agreed on elsewhere', () => {
  it('brings no second majority to the other side', () => {
    const voters = new Voters(5)
    voters.agreeOn([0, 1, 2, 3, 4])
    voters.propose(0, [0, 1, 2])
    voters.meet([0, 1, 2], 1)
    voters.node(2).step() // 2 has voted, and is cut off before it hears that 0 and 1 have
    voters.tell(2, 0)
    voters.tell(2, 1)
    voters.meet([0, 1])
    expect(voters.node(0).agreed).toMatchObject({ number: 2, members: [0, 1, 2] })
    expect(voters.node(2).agreed.number).toBe(1)
    voters.meet([2, 3, 4])
    expect([voters.hasMajority([0, 1]), voters.hasMajority([2, 3, 4])]).toEqual([
      [true, true],
      [false, false, false],
    ])
    voters.agreeOn([2, 3, 4])
    expect(voters.node(2).agreed.number).toBe(1)
    voters.meet([0, 1, 2, 3, 4])
    expect(voters.hasMajority([0, 1, 2, 3, 4])).not.toContain(false)
  })

  it('is free again when another member has voted otherwise, so that it cannot be agreed on', () => {
    const voters = new Voters(5)
    voters.agreeOn([0, 1, 2, 3, 4])
    voters.propose(0, [0, 1, 2])
    voters.propose(3, [1, 2, 3, 4])
    voters.node(0).step()
    voters.node(3).step()
    voters.tell(3, 1)
    voters.node(1).step()
    voters.tell(1, 0)
    voters.node(0).step()
    expect(voters.node(0).proposed.map(({ members }) => members)).toEqual([[1, 2, 3, 4]])
    expect(voters.node(0).vote).toEqual({ agreed: 1, highest: 2, votes: [] })
  })
})

describe('an operator', () => {
  it('may say that the missing will not come back', () => {
    const voters = new Voters(4)
    voters.agreeOn([0, 1, 2, 3])
    voters.node(0).impose(7, new Set([0, 1]))
    voters.tell(0, 1)
    expect(voters.hasMajority([0, 1])).toEqual([true, true])
  })
})
