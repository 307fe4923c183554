import { describe, expect, it } from 'vitest'
import { checkHistories } from './check-histories.ts'
import type { Entry, History, Observation, Stream } from './history.ts'

const DEADLINE_MS = 1000
const FINISHED: Observation = { type: 'finished' }

const timed = (startAt: number, observations: readonly Observation[]): Entry[] =>
  observations.map((observation, i) => ({ ...observation, at: startAt + i }))

const publish = (stream: Stream, sequence: number): Observation[] => [
  { type: 'publishing', stream, sequence },
  { type: 'published', stream, sequence },
]

const got = (stream: Stream, sequence: number, publisher = 0): Observation => ({
  type: 'delivered',
  stream,
  publisher,
  sequence,
})

const gap = (fields: object): Observation => ({ type: 'gap', stream: 'ordered', reason: 'lost', from: 'p', ...fields })

const client = (node: string, startAt: number, observations: readonly Observation[]): History => [
  { type: 'subscribed', node, at: 0 },
  ...timed(startAt, observations),
]

/** Returns the kinds of violation, if `p` publishes three messages and another client then observes the given ones. */
function violations(stream: Stream, observations: readonly (number | Observation)[], startAt = 100): string[] {
  const published = [1, 2, 3].flatMap((sequence) => publish(stream, sequence))
  const observed = observations.map((item) => (typeof item === 'number' ? got(stream, item) : item))
  const histories = [client('p', 10, published), client('s', startAt, observed)]
  return checkHistories(histories, DEADLINE_MS).violations.map(({ kind }) => kind)
}

describe('the checker of client histories', () => {
  it('accepts each message once, in order or replaced by a gap', () => {
    expect(violations('ordered', [1, 2, 3, FINISHED])).toEqual([])
    expect(violations('unordered', [3, 1, 2, FINISHED])).toEqual([])
    expect(violations('ordered', [gap({ sequence: 1, missed: 2 }), 3, FINISHED])).toEqual([])
    expect(violations('ordered', [gap({}), 3, FINISHED])).toEqual([])
    expect(violations('ordered', [1, gap({ reason: 'unconfirmed', from: undefined }), 2, FINISHED])).toEqual([])
  })

  it('finds duplicates, reordering and invented messages', () => {
    expect(violations('unordered', [1, 2, 1])).toEqual(['duplicate'])
    expect(violations('broadcast', [2, 1])).toEqual(['reordering'])
    expect(violations('unordered', [4])).toEqual(['invention'])
  })

  it('finds an effect that is delivered before its cause', () => {
    const cause = client('a', 10, publish('causal', 1))
    const effect = client('b', 20, [got('causal', 1, 0), ...publish('causal', 1)])
    const check = (publishers: readonly number[]): number => {
      const observed = publishers.map((publisher) => got('causal', 1, publisher))
      return checkHistories([cause, effect, client('c', 30, observed)], DEADLINE_MS).violations.length
    }
    expect([check([0, 1]), check([1, 0])]).toEqual([0, 1])
  })

  it('finds a loss once a later message arrives, the deadline passes or the run ends', () => {
    expect(violations('ordered', [1, 2])).toEqual([])
    expect(violations('ordered', [1, 3])).toEqual(['loss'])
    expect(violations('ordered', [1, 2], 2 * DEADLINE_MS)).toEqual(['loss'])
    expect(violations('unordered', [2, 3, FINISHED])).toEqual(['loss'])
  })

  it('does not excuse a loss with a gap of another range, publisher, topic or kind, or one at the wrong time', () => {
    const gaps = [{ sequence: 1, missed: 1 }, { from: 'other' }, { stream: 'quiet' }, { reason: 'slow' }].map(gap)
    for (const other of gaps) expect(violations('ordered', [1, other, 3])).toEqual(['loss'])
    expect(violations('ordered', [1, 3, gap({ sequence: 2, missed: 1 })])).toEqual(['loss'])
    expect(violations('ordered', [gap({ reason: 'unconfirmed' }), FINISHED], 1)).toEqual(['loss', 'loss', 'loss'])
  })
})
