import { describe, expect, it } from 'vitest'
import { mapViolations } from './checker.ts'
import { type Fault, type Input, MapHistory } from './history.ts'

/** An operation's input, start, end, and output or code. */
type Row = readonly [Input, number, number, (number | boolean | string)?]

const GET = { type: 'get' } as const
const ADD = { type: 'increment' } as const
const set = (value: number, ttlMs?: number): Input => ({ type: 'set', value, ...(ttlMs !== undefined && { ttlMs }) })
const CRASH: Fault = { kind: 'crash', client: 2, from: 5, to: 50 }
const PARTITION: Fault = { kind: 'partition', from: 1000, to: 5000 }

function judge(rows: readonly Row[], faults: readonly Fault[], requireQuorum = false, clients = 3): string[] {
  const history = new MapHistory({ backups: 1, requireQuorum })
  history.members.push(...[0, 1, 2].map(() => ({ startedAt: 0, readyAt: 0 })))
  for (const [i, [input, start, end, result]] of rows.entries()) {
    const outcome = typeof result === 'string' ? { code: result } : { output: result }
    history.operations.push({ client: i % clients, key: 'k', input, start, end, ...outcome })
  }
  return [...mapViolations(history, faults, 100_000)]
}

describe('the checker', () => {
  it("rejects a read that overtakes its own client's write", () => {
    expect(
      judge(
        [
          [set(1), 0, 10, true],
          [GET, 1, 2],
        ],
        [],
        false,
        1,
      ),
    ).toHaveLength(1)
  })

  it.each<[string, Row[], Fault[]]>([
    [
      'either value during a write',
      [
        [set(1), 0, 10, true],
        [GET, 1, 2],
        [GET, 3, 4, 1],
      ],
      [],
    ],
    [
      'concurrent increments in any order',
      [
        [ADD, 0, 10, 2],
        [ADD, 1, 9, 1],
      ],
      [],
    ],
    [
      'an expiry on time',
      [
        [set(1, 1000), 0, 1, true],
        [GET, 900, 901, 1],
        [GET, 1002, 1003],
      ],
      [],
    ],
    [
      'a write that timed out and took effect',
      [
        [set(1), 1500, 2000, 'ERR_TIMEOUT'],
        [GET, 6000, 6001, 1],
      ],
      [PARTITION],
    ],
    [
      'two sides, of which the later wins',
      [
        [set(1), 2000, 2001, true],
        [GET, 2500, 2501],
        [set(2), 3000, 3001, true],
        [GET, 6000, 6001, 2],
      ],
      [PARTITION],
    ],
  ])('accepts %s', (_, rows, faults) => {
    expect(judge(rows, faults)).toEqual([])
  })

  it.each<[string, Row[], Fault[]]>([
    [
      'a read that goes back in time',
      [
        [set(1), 0, 10, true],
        [GET, 1, 2, 1],
        [GET, 3, 4],
      ],
      [],
    ],
    [
      'a write that one crash loses',
      [
        [set(1), 0, 1, true],
        [GET, 60, 61],
      ],
      [CRASH],
    ],
    [
      'an increment that applies twice',
      [
        [ADD, 0, 60, 1],
        [GET, 70, 71, 2],
      ],
      [CRASH],
    ],
    ['an operation that one crash fails', [[ADD, 0, 60, 'ERR_MEMBER_LOST']], [CRASH]],
    [
      'an early expiry',
      [
        [set(1, 1000), 0, 1, true],
        [GET, 900, 901],
      ],
      [],
    ],
    [
      'a late expiry',
      [
        [set(1, 1000), 0, 1, true],
        [GET, 2000, 2001, 1],
      ],
      [],
    ],
    [
      'a key that returns after its expiry',
      [
        [set(1, 1000), 0, 1, true],
        [GET, 1002, 1003],
        [GET, 1004, 1005, 1],
      ],
      [],
    ],
    [
      'an unchanged copy that wins',
      [
        [set(1), 0, 1, true],
        [set(2), 3000, 3001, true],
        [GET, 6000, 6001, 1],
      ],
      [PARTITION],
    ],
  ])('rejects %s', (_, rows, faults) => {
    expect(judge(rows, faults)).toHaveLength(1)
  })

  describe('with requireQuorum, and without disks,', () => {
    const LONG = { kind: 'partition', from: 1000, to: 90_000 } as const
    const cutOff = (minority: readonly number[], to: number = LONG.to): Fault[] =>
      minority.flatMap((client) => [2, 3, 4].map((peer) => ({ ...LONG, client, peer, to })))

    it.each<[string, number, Fault[]]>([
      ['accepts a loss once more members than backups have been cut off for a minute', 0, cutOff([0, 1])],
      ['rejects a loss after less than a minute', 1, cutOff([0, 1], 50_000)],
      ['rejects a loss while one member is cut off', 1, [...cutOff([0]), { ...LONG, client: 0, peer: 1 }]],
      ['rejects a loss after a long series of short partitions', 1, [LONG]],
    ])('%s', (_, violations, faults) => {
      const history = new MapHistory({ backups: 1, requireQuorum: true })
      history.members.push(...Array.from({ length: 5 }, () => ({ startedAt: 0, readyAt: 0 })))
      history.losses.push(70_000)
      expect([...mapViolations(history, faults, 100_000)]).toHaveLength(violations)
    })
  })

  it('rejects two sides with requireQuorum', () => {
    expect(
      judge(
        [
          [set(1), 2000, 2001, true],
          [GET, 2500, 2501],
        ],
        [PARTITION],
        true,
      ),
    ).toHaveLength(1)
  })
})
