import { describe, expect, it } from 'vitest'
import { type Violation, violationsIn } from './consistency.ts'
import type { Operation } from './history.ts'

/** Parses one string per client. `x=1 y- Z?2,3 Z?` writes 1, deletes y, reads 2 and 3, and reads nothing. */
function historyOf(...clients: readonly string[]): Operation[] {
  const history: Operation[] = []
  for (const client of clients) {
    let previous: number | undefined
    for (const text of client.split(' ')) {
      const [, key = '', sign, rest = ''] = /^(\w)([=?-])(.*)$/.exec(text) ?? []
      const values = rest === '' ? [] : rest.split(',')
      if (sign === '?') history.push({ kind: 'read', previous, key, values })
      else history.push({ kind: 'write', previous, key, value: sign === '=' ? rest : undefined })
      previous = history.length - 1
    }
  }
  return history
}

/** Returns the violations in a history. Upper-case keys keep all concurrent values. */
function evaluated(...clients: readonly string[]): Violation[] {
  return violationsIn(historyOf(...clients), (key) => key === key.toUpperCase())
}

/** Returns the pattern and broken guarantee of each violation. */
function found(...clients: readonly string[]): string[] {
  return evaluated(...clients).map(({ pattern, breaks }) => `${pattern}, ${breaks}`)
}

describe('the causal consistency checker', () => {
  it('accepts histories that respect causality and order concurrent writes consistently', () => {
    expect(found('x=1 y=2', 'y?2 x?1 z=3', 'z? x? z?3 x?1 y?2')).toEqual([])
    expect(found('x=1 x?2', 'x=2 x?2', 'x?1 x?2')).toEqual([])
    expect(found('X=1 X?1,2', 'X=2 X?1,2 X=3', 'X?3')).toEqual([])
  })

  it('rejects a read of a value that was never written to that key', () => {
    expect(found('x=1', 'x?2')).toEqual(['ThinAirRead, causal consistency'])
    expect(found('x=1', 'y?1')).toEqual(['ThinAirRead, causal consistency'])
  })

  it('rejects a causal cycle', () => {
    expect(found('x?1 y=1', 'y?1 x=1')).toEqual(['CyclicCO, causal consistency'])
  })

  it('rejects an empty read after an observed write', () => {
    expect(found('x=1 x?')).toEqual(['WriteCOInitRead, read your writes'])
    expect(found('x=1', 'x?1 x?')).toEqual(['WriteCOInitRead, monotonic reads'])
    expect(found('x=1 y=2', 'y?2 x?')).toEqual(['WriteCOInitRead, monotonic writes'])
    expect(found('x=1', 'x?1 y=2', 'y?2 x?')).toEqual(['WriteCOInitRead, writes follow reads'])
    expect(found('x=1', 'x?1 y=2', 'y?2 z=3', 'z?3 x?')).toEqual(['WriteCOInitRead, causal consistency'])
  })

  it('rejects a read of a value that an observed write had replaced', () => {
    expect(found('x=1 x=2 x?1')).toEqual(['WriteCORead, read your writes'])
    expect(found('x=1 x=2', 'x?2 x?1')).toEqual(['WriteCORead, monotonic reads'])
    expect(found('x=1 x=2 y=3', 'y?3 x?1')).toEqual(['WriteCORead, monotonic writes'])
    expect(found('x=1 x=2', 'x?2 y=3', 'y?3 x?1')).toEqual(['WriteCORead, writes follow reads'])
    expect(found('X=1 X=2', 'X?2 X?1,2')).toEqual(['WriteCORead, monotonic reads'])
  })

  it('rejects clients that disagree on the winning write', () => {
    expect(found('x=1 x?2', 'x=2 x?1')).toEqual(['CyclicCF, causal consistency'])
    expect(found('x=1 y=1 y?2', 'y=2 x=2 x?1')).toEqual(['CyclicCF, causal consistency'])
  })

  it('infers no winner if a deletion may have replaced one of several values', () => {
    const clients = ['y=1 X=1 X?2', 'X=2 y=2 y?1']
    expect(found(...clients)).toEqual(['CyclicCF, causal consistency'])
    expect(found(...clients, 'X-')).toEqual([])
    expect(found('y=1 X- X=1 X?2', 'X=2 y=2 y?1')).toEqual(['CyclicCF, causal consistency'])
    expect(found('y=1 x=1 x?2', 'x=2 y=2 y?1', 'x?1 x-')).toEqual(['CyclicCF, causal consistency'])
  })

  it('reports the shortest cycle', () => {
    const [violation] = evaluated('y=1 a=3 a?3 X=1 X?2', 'X=2 b=4 b?4 y=2 y?1', 'y?1 c=5')
    expect(violation?.text).toBe('y=1 before X=1 before X=2 before y=2 before y=1')
    const [other] = evaluated('x?1 z=3 y=1', 'y?1 x=1')
    expect(other?.text).toBe('x?1 before z=3 before y=1 before y?1 before x=1 before x?1')
  })

  it('accepts an empty read that a deletion explains', () => {
    expect(found('x=1 x- x?')).toEqual([])
    expect(found('x=1 x?', 'x-')).toEqual([])
    expect(found('x- x=1 x?')).toEqual(['WriteCOInitRead, read your writes'])
    expect(found('x=1 x?', 'x?1 x- x=2', 'x?2 x?')).toEqual(['WriteCOInitRead, monotonic reads'])
  })

  it('checks long histories quickly', () => {
    const client = Array.from({ length: 2000 }, (_, i) => `${'abcdefgh'[i % 8]}=${i} ${'abcdefgh'[i % 8]}?${i}`).join(
      ' ',
    )
    expect(found(client, 'a?0 h?1999 a?0')).toEqual(['WriteCORead, monotonic writes'])
    expect(found(`x?1 ${client} x=1`)).toEqual(['CyclicCO, causal consistency'])
  })

  it('requires each value to be written once', () => {
    expect(() => found('x=1', 'x=1')).toThrow('x=1 is written twice')
  })
})
