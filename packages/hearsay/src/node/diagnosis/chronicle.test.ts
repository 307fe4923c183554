import { expect, it } from 'vitest'
import { Chronicle } from './chronicle.ts'

const PROBE = { type: 'probe-failed', node: 'b', afterMs: 500, helpers: 1, nacks: 0 } as const

it('keeps what led to a verdict, once each, however often it is said', () => {
  let now = 0
  const chronicle = new Chronicle('a', () => ++now)
  chronicle.onDetection({ ...PROBE, stream: 'silent' })
  chronicle.onDetection({ type: 'suspected', node: 'b', from: 'a', refused: false })
  for (const from of ['a', 'c', 'c', 'd']) chronicle.onDetection({ type: 'seconded', node: 'b', from, refused: false })
  chronicle.onDetection({ ...PROBE, stream: 'silent' })
  chronicle.onDetection({ ...PROBE, stream: 'silent' })
  expect(
    chronicle.of('b').facts.map((fact) => [fact.type, 'by' in fact ? fact.by : 'times' in fact && fact.times]),
  ).toEqual([
    ['probe', 1],
    ['suspect', 'a'],
    ['second', 'c'],
    ['second', 'd'],
    ['probe', 2],
  ])
})

it('remembers the last facts of each, and the members of whom it heard last', () => {
  const chronicle = new Chronicle('a', () => 0)
  for (let i = 0; i < 100; i++) chronicle.onDetection({ type: 'suspected', node: 'b', from: `n${i}`, refused: true })
  expect(chronicle.of('b').facts).toHaveLength(32)
  expect(chronicle.of('b').facts.at(-1)).toMatchObject({ by: 'n99', refused: true })
  for (let i = 0; i < 1024; i++) chronicle.onDetection({ type: 'suspected', node: `m${i}`, from: 'a', refused: false })
  expect([chronicle.names.length, chronicle.of('b').facts]).toEqual([1024, []])
})
