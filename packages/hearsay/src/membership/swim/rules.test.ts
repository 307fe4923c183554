import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  checkEveryPair,
  checkOrdersWithoutDeaths,
  checkOrdersWithDeaths,
} from '../../../../../test/features/membership/rules/check-orders.ts'
import {
  afterRepeats,
  agree,
  CLAIMS,
  type MemberClaim,
  deliver,
  isPossible,
  START,
  strongest,
} from '../../../../../test/features/membership/rules/override-rules.ts'
import { SwimMachine } from '../../../../../test/support/swim-machine.ts'
import { SWIM_TAGS } from './messages.ts'
import { BARE_VERSIONS } from './versions.ts'

describe('the override rules of SWIM', () => {
  it('are correct for every stored state and message with incarnations 0 to 3', () => {
    expect(checkEveryPair()).toMatchObject({ tried: CLAIMS.length * CLAIMS.length, failures: [] })
  })

  it('are order-independent while no member is declared dead', () => {
    expect(checkOrdersWithoutDeaths(4).failures).toEqual([])
  })

  it('are order-independent with deaths, after gossip repeats', () => {
    expect(checkOrdersWithDeaths(3).failures).toEqual([])
  })

  it('converge for any set of messages repeated in random orders', () => {
    const possible = fc.subarray([...CLAIMS]).filter(isPossible)
    const rounds = possible.chain((set) =>
      fc.tuple(...Array.from({ length: 8 }, () => fc.shuffledSubarray(set, { minLength: set.length }))),
    )
    fc.assert(
      fc.property(rounds, (orders) => {
        expect(agree(afterRepeats(orders), strongest([START, ...(orders[0] as MemberClaim[])]))).toBe(true)
      }),
      { numRuns: 500 },
    )
  })
})

describe('StateRules', () => {
  it('refutes a suspicion with a higher incarnation than the accusation', () => {
    for (const accused of [1, 2, 7]) {
      const machine = new SwimMachine()
      machine.rules.onSuspect({ tag: SWIM_TAGS.suspect, incarnation: accused, node: 'self', from: 'x' })
      const { table, selfRow } = machine.context
      expect(table.incarnation(selfRow)).toBe(accused + 1)
      expect(table.state(selfRow)).toBe('alive')
      expect(machine.updates).toHaveLength(1)
      expect(machine.health).toBe(1)
    }
  })

  it('rejects a member with an empty name', () => {
    const machine = new SwimMachine()
    const peer = machine.peer('127.0.0.2', 7946)
    const meta = new Uint8Array(0)
    machine.rules.onAlive({ tag: SWIM_TAGS.alive, incarnation: 1, node: '', peer, meta, versions: BARE_VERSIONS })
    expect([machine.context.table.find(''), machine.updates]).toEqual([-1, []])
  })

  it('lets another address take a name only after its holder has been dead long enough', () => {
    const machine = new SwimMachine(10)
    const { table } = machine.context
    const hearFrom = (host: string): void => {
      const peer = machine.peer(host, 7946)
      const meta = new Uint8Array(0)
      machine.rules.onAlive({ tag: SWIM_TAGS.alive, incarnation: 1, node: 'a', peer, meta, versions: BARE_VERSIONS })
    }
    hearFrom('127.0.0.2')
    hearFrom('127.0.0.3')
    expect(machine.env.takeEvents().map((e) => e.type)).toContain('name-conflict')
    deliver(machine, { kind: 'dead', incarnation: 1 })
    machine.advance(11)
    hearFrom('127.0.0.3')
    expect(machine.book.describe(table.peer(table.find('a')))).toBe('127.0.0.3:7946')
  })

  it('restarts the suspicion timer for a higher incarnation', () => {
    const machine = new SwimMachine()
    const { table } = machine.context
    const elapsedMs = (): number | undefined => table.suspicion(table.find('a'))?.elapsedMs(machine.env.now())
    deliver(machine, { kind: 'alive', incarnation: 1 })
    deliver(machine, { kind: 'suspect', incarnation: 1 })
    machine.advance(3000)
    deliver(machine, { kind: 'suspect', incarnation: 1 })
    expect(elapsedMs()).toBe(3000)
    deliver(machine, { kind: 'suspect', incarnation: 2 })
    expect(elapsedMs()).toBe(0)
    expect(table.incarnation(table.find('a'))).toBe(2)
  })
})
