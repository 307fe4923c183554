import { describe, expect, it } from 'vitest'
import { findAnomalies, type Operation, type Transaction } from './check-transactions.ts'

function ok(...operations: Operation[]): Transaction {
  return { operations, outcome: 'ok' }
}

describe('findAnomalies', () => {
  it('accepts a serial history', () => {
    const history = [
      ok(['w', 1, 1], ['w', 2, 1]),
      ok(['r', 1, 1], ['w', 1, 2]),
      ok(['r', 1, 2], ['r', 2, 1], ['r', 3, null]),
    ]
    expect(findAnomalies(history)).toEqual([])
  })

  it('allows lost updates and writes with an unknown outcome', () => {
    const history: Transaction[] = [
      ok(['w', 1, 1]),
      ok(['r', 1, 1], ['w', 1, 2]),
      ok(['r', 1, 1], ['w', 1, 3]),
      { operations: [['w', 2, 9]], outcome: 'info' },
      ok(['r', 2, 9]),
    ]
    expect(findAnomalies(history)).toEqual([])
  })

  it.each([
    ['a value that was never written', [ok(['r', 1, 7])], 'never written'],
    ['a read from an aborted transaction', [{ operations: [['w', 1, 1]], outcome: 'fail' }, ok(['r', 1, 1])], 'G1a'],
    ['a read of an intermediate value', [ok(['w', 1, 1], ['w', 1, 2]), ok(['r', 1, 1])], 'G1b'],
    ['a transaction that misses its own write', [ok(['w', 1, 1], ['r', 1, null])], 'internal'],
    ['two transactions that read from each other', [ok(['w', 1, 1], ['r', 2, 1]), ok(['w', 2, 1], ['r', 1, 1])], 'G1c'],
    [
      'writes in different orders',
      [ok(['w', 1, 1], ['r', 2, 2], ['w', 2, 1]), ok(['r', 1, 1], ['w', 1, 2], ['w', 2, 2])],
      'G0',
    ],
  ] as [string, Transaction[], string][])('finds %s', (_name, history, message) => {
    expect(findAnomalies(history).join('; ')).toContain(message)
  })
})
