import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { SnapshotState } from './snapshot-state.ts'

function stateOf(lines: readonly string[], rejoins = false): SnapshotState {
  const state = new SnapshotState(rejoins)
  for (const line of lines) state.apply(line)
  return state
}

const LINES = ['alive: web 1 10.0.0.1:7946', 'alive: db [::1]:7946', 'clock: 4', 'event-clock: 9', 'query-clock: 2']

describe('SnapshotState', () => {
  it('tracks live members and clocks', () => {
    const state = stateOf([...LINES, 'not-alive: db', 'event-clock: 10'])
    expect([...state.alive]).toEqual([['web 1', '10.0.0.1:7946']])
    expect(state.clocks).toEqual({ clock: 4, 'event-clock': 10, 'query-clock': 2 })
  })

  it('forgets the members at a leave unless rejoins is set, but keeps the clocks', () => {
    expect(stateOf([...LINES, 'leave']).toText()).toBe('clock: 4\nevent-clock: 9\nquery-clock: 2\nleave\n')
    expect(stateOf([...LINES, 'leave'], true).toText()).toBe([...LINES, 'leave', ''].join('\n'))
  })

  it('accepts valid lines only', () => {
    const state = new SnapshotState(false)
    const known = ['# a remark', 'coordinate: {}', 'not-alive: unknown', 'alive: a 10.0.0.1:1']
    const unknown = [
      '',
      'alive: a',
      'alive: a nowhere',
      'alive: a 10.0.0.1',
      'clock: -1',
      'clock: x',
      'clock: 9007199254740991',
      'dead: a',
    ]
    expect([...known, ...unknown].filter((line) => state.apply(line))).toEqual(known)
  })

  it('keeps the lines that follow a leave', () => {
    const text = stateOf(['leave', ...LINES]).toText()
    expect(text).toBe([...LINES, ''].join('\n'))
  })

  it('never throws, and round-trips through toText()', () => {
    const word = fc.oneof(
      fc.constantFrom('alive: ', 'not-alive: ', 'clock: ', 'leave', ' ', '10.0.0.1:7946', '7'),
      fc.string(),
    )
    const line = fc.array(word, { maxLength: 5 }).map((words) => words.join('').replaceAll('\n', ''))
    fc.assert(
      fc.property(fc.array(line), fc.boolean(), (lines, rejoins) => {
        const text = stateOf(lines, rejoins).toText()
        expect(stateOf(text.split('\n'), rejoins).toText()).toBe(text)
      }),
    )
  })
})
