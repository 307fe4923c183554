import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { REPUTATION_DEFAULTS } from './options.ts'
import { Scores } from './scores.ts'

function seeded(): () => number {
  const rng = new Rng(1)
  return () => rng.next() / 2 ** 32
}

/** Returns how many of `runs` members reach the threshold, if each sends `messages` with a share of invalid ones. */
function caught(runs: number, messages: number, rate: number, intervalMs = 0): number {
  const random = seeded()
  const isCaught = (): boolean => {
    const scores = new Scores(REPUTATION_DEFAULTS)
    for (let sent = 0; ; ) {
      const valid = Math.floor(Math.log(1 - random()) / Math.log(1 - rate))
      sent += valid + 1
      if (sent > messages) return false
      scores.add('m', 'topic', false, valid, (sent - 1) * intervalMs)
      if (scores.add('m', 'topic', true, 1, sent * intervalMs) !== undefined) return true
    }
  }
  return Array.from({ length: runs }, isCaught).filter(Boolean).length
}

/** The common alternative: start at 50, add 1 for a valid message up to 100, subtract a penalty, quarantine below 10. */
function caughtByPoints(runs: number, messages: number, rate: number, penalty: number): number {
  const random = seeded()
  const isCaught = (): boolean => {
    let points = 50
    for (let sent = 0; sent < messages && points >= 10; sent++)
      points = Math.min(100, points + (random() < rate ? -penalty : 1))
    return points < 10
  }
  return Array.from({ length: runs }, isCaught).filter(Boolean).length
}

const rejectsUntilThreshold = (scores: Scores, scope: (i: number) => string, now = 0): number => {
  for (let i = 1; i < 1000; i++) if (scores.add('m', scope(i), true, 1, now) !== undefined) return i
  return Number.POSITIVE_INFINITY
}

describe('scores', () => {
  it.each([0, 1000])('catch 99%% of members with 5%% invalid messages within 500, at intervals of %i ms', (ms) => {
    expect(caught(4000, 500, 0.05, ms)).toBeGreaterThanOrEqual(3960)
  })

  it('catch no member at the tolerated rate in 100 million messages', () => {
    expect(caught(100, 1_000_000, 0.001)).toBe(0)
  })

  it('catch the members that a points rule misses', () => {
    expect(Math.abs(caughtByPoints(600, 20_000, 0.05, 10) / 10 - 4)).toBeLessThanOrEqual(3)
    expect(caughtByPoints(60, 20_000, 0.08, 5)).toBe(0)
    expect([caught(60, 20_000, 0.05), caught(60, 20_000, 0.08)]).toEqual([60, 60])
  })

  it('give no credit for earlier good conduct', () => {
    const scores = new Scores(REPUTATION_DEFAULTS)
    scores.add('m', 'topic', true, 1, 0)
    scores.add('m', 'topic', false, 1e9, 0)
    expect(scores.has('m')).toBe(false)
    expect(rejectsUntilThreshold(scores, () => 'topic')).toBe(8)
  })

  it('are not offset by another scope', () => {
    const scores = new Scores(REPUTATION_DEFAULTS)
    const busy = (): string => (scores.add('m', 'busy', false, 1e6, 0), 'topic')
    expect(rejectsUntilThreshold(scores, busy)).toBe(8)
  })

  it('add up across scopes', () => {
    expect(rejectsUntilThreshold(new Scores(REPUTATION_DEFAULTS), (i) => `topic ${i}`)).toBe(8)
  })

  it('decay', () => {
    const scores = new Scores(REPUTATION_DEFAULTS)
    scores.add('m', 'topic', true, 6, 0)
    expect(scores.list(3_600_000)[0]?.score).toBeCloseTo(3 * Math.log(50))
    expect(rejectsUntilThreshold(scores, () => 'topic', 3_600_000)).toBe(5)
  })

  it('are bounded, and keep the highest', () => {
    const scores = new Scores(REPUTATION_DEFAULTS)
    scores.add('m', 'worst', true, 2, 0)
    for (let i = 0; i < 100; i++) scores.add('m', `topic ${i}`, true, 1, 0)
    expect(scores.list(0)).toHaveLength(32)
    expect(scores.list(0)[1]?.scope).toBe('worst')
    for (let i = 0; i < 2000; i++) scores.add(`member ${i}`, 'topic', true, 1, 0)
    expect(new Set(scores.list(0).map(({ name }) => name)).size).toBe(1024)
  })
})
