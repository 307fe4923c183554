import { expect, it } from 'vitest'
import type { PeerId } from '../../core/env.ts'
import type { ProbedEvent } from '../../core/ports.ts'
import type { Member } from '../../node/api.ts'
import { MemberHistoryLog } from './member-history-log.ts'

const PROBE = { type: 'probe-failed', node: 'b', afterMs: 500, helpers: 1, nacks: 0 } as const

it('records the events that led to a failure without repeats', () => {
  let now = 0
  const history = new MemberHistoryLog(
    'a',
    () => ++now,
    () => undefined,
  )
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
  const history = new MemberHistoryLog(
    'a',
    () => 0,
    () => undefined,
  )
  for (let i = 0; i < 100; i++) history.onDetection({ type: 'suspected', node: 'b', from: `n${i}`, refused: true })
  expect(history.get('b').entries).toHaveLength(32)
  expect(history.get('b').entries.at(-1)).toMatchObject({ by: 'n99', refused: true })
  for (let i = 0; i < 1024; i++) history.onDetection({ type: 'suspected', node: `m${i}`, from: 'a', refused: false })
  expect([history.names.length, history.get('b').entries]).toEqual([1024, []])
})

it('keeps the join and last ack of a healthy member when it gets more entries or its address is reused', () => {
  let now = 0
  const peer = 20 as PeerId
  const history = new MemberHistoryLog(
    'a',
    () => ++now,
    () => peer,
  )
  const join = (name: string): void =>
    history.onEvent({ type: 'join', at: 0, member: { name, incarnation: 3 } as Member })
  join('b')
  const joined = { at: 1, type: 'join', incarnation: 3 }
  expect(history.get('b')).toEqual({ name: 'b', entries: [joined], lastAck: null, phi: null })
  history.onProbed({ member: { node: 'b', peer }, rttMs: 0.3 } as ProbedEvent)
  join('c')
  expect([history.names, history.get('c').lastAck]).toEqual([['b', 'c'], null])
  history.onDetection({ type: 'suspected', node: 'b', from: 'a', refused: false })
  expect(history.get('b')).toMatchObject({ entries: [joined, { type: 'suspect' }], lastAck: { at: 2, rttMs: 0.3 } })
  expect(history.names).toEqual(['b', 'c'])
})
