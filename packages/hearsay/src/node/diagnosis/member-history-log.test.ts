import { expect, it } from 'vitest'
import { MemberHistoryLog } from './member-history-log.ts'

const PROBE = { type: 'probe-failed', node: 'b', afterMs: 500, helpers: 1, nacks: 0 } as const

it('records the events that led to a failure without repeats', () => {
  let now = 0
  const history = new MemberHistoryLog('a', () => ++now)
  history.onDetection({ ...PROBE, stream: 'silent' })
  history.onDetection({ type: 'suspected', node: 'b', from: 'a', refused: false })
  for (const from of ['a', 'c', 'c', 'd']) history.onDetection({ type: 'seconded', node: 'b', from, refused: false })
  history.onDetection({ ...PROBE, stream: 'silent' })
  history.onDetection({ ...PROBE, stream: 'silent' })
  expect(
    history.get('b').entries.map((entry) => [entry.type, 'by' in entry ? entry.by : 'times' in entry && entry.times]),
  ).toEqual([
    ['probe', 1],
    ['suspect', 'a'],
    ['second', 'c'],
    ['second', 'd'],
    ['probe', 2],
  ])
})

it('keeps the latest entries per member and evicts the least recently updated member', () => {
  const history = new MemberHistoryLog('a', () => 0)
  for (let i = 0; i < 100; i++) history.onDetection({ type: 'suspected', node: 'b', from: `n${i}`, refused: true })
  expect(history.get('b').entries).toHaveLength(32)
  expect(history.get('b').entries.at(-1)).toMatchObject({ by: 'n99', refused: true })
  for (let i = 0; i < 1024; i++) history.onDetection({ type: 'suspected', node: `m${i}`, from: 'a', refused: false })
  expect([history.names.length, history.get('b').entries]).toEqual([1024, []])
})
