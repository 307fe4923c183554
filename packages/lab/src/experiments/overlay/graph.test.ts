import { describe, expect, it } from 'vitest'
import {
  toUndirected,
  clustering,
  deadShare,
  distancesFrom,
  inDegrees,
  type Links,
  meanPath,
  oneSidedLinks,
  reachedByFlood,
} from './graph.ts'
import { standardDeviation, shareNearMean } from './moments.ts'

/** A triangle 1, 2, 3 with a tail to 4. Node 1 also links to 9, which is dead. */
const LINKS: Links = new Map([
  [1, [2, 3, 9]],
  [2, [1, 3]],
  [3, [1, 2, 4]],
  [4, []],
])

describe('overlay graph', () => {
  it('lists one-sided links, including links to dead nodes', () => {
    expect(oneSidedLinks(LINKS)).toEqual(['1 knows 9', '3 knows 4'])
  })

  it('computes distances and the reach of a flood', () => {
    expect(Object.fromEntries(distancesFrom(LINKS, 1))).toEqual({ 1: 0, 2: 1, 3: 1, 4: 2 })
    expect(reachedByFlood(LINKS)).toBe(4)
    expect(reachedByFlood(new Map())).toBe(0)
    expect(
      meanPath(
        new Map([
          [1, [2]],
          [2, [1]],
        ]),
        5,
        () => 0,
      ),
    ).toBe(1)
  })

  it('converts to an undirected graph without dead nodes', () => {
    const both = toUndirected(LINKS)
    expect(oneSidedLinks(both)).toEqual([])
    expect(both.get(4)).toEqual([3])
    expect(both.get(1)).toEqual([2, 3])
  })

  it('computes the clustering coefficient', () => {
    expect(clustering(toUndirected(LINKS))).toBeCloseTo((1 + 1 + 1 / 3 + 0) / 4, 9)
  })

  it('computes in-degrees and the share of dead links', () => {
    expect(inDegrees(LINKS)).toEqual([2, 2, 2, 1])
    expect(deadShare(LINKS)).toBe(1 / 8)
    expect(deadShare(new Map())).toBe(0)
  })
})

describe('moments', () => {
  it('computes the standard deviation and the share near the mean', () => {
    expect(standardDeviation([1, 1, 3, 3])).toBe(1)
    expect(shareNearMean([10, 10, 10, 14], 0.1)).toBe(0.75)
  })
})
