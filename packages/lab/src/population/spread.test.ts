import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { SpreadOptions } from './options.ts'
import { spread, type SpreadEngine } from './spread.ts'

const ENGINES: readonly SpreadEngine[] = ['contacts', 'blocks', 'counts']

const plans: fc.Arbitrary<SpreadOptions> = fc.record({
  nodes: fc.integer({ min: 2, max: 400 }),
  mode: fc.constantFrom('push', 'pull', 'push-pull'),
  fanout: fc.integer({ min: 1, max: 4 }),
  loss: fc.constantFrom(0, 0.3),
  seed: fc.integer(),
  informed: fc.integer({ min: 1, max: 2 }),
})

describe.each(ENGINES)('the engine %s', (engine) => {
  it('informs all nodes, with a non-decreasing curve', () => {
    fc.assert(
      fc.property(plans, (options) => {
        const { informedByRound: curve, rounds, coverage, residue, tLast } = spread(options, engine)
        expect([curve[0], curve.at(-1), coverage, residue]).toEqual([options.informed, options.nodes, 1, 0])
        expect([curve.length - 1, tLast]).toEqual([rounds, rounds])
        expect(curve.every((count, i) => i === 0 || count >= (curve[i - 1] as number))).toBe(true)
      }),
    )
  })

  it('sends at least one message per informed node, and counts pushes and pulls per caller', () => {
    fc.assert(
      fc.property(plans, (options) => {
        const { messages, informedByRound } = spread(options, engine)
        const calls = informedByRound.slice(0, -1).map((count) => count * (options.fanout as number))
        const speaking = calls.reduce((sum, count) => sum + count, 0)
        const asking = options.nodes * (options.fanout as number) * calls.length - speaking
        expect(messages.pushes).toBe(options.mode === 'pull' ? 0 : speaking)
        expect(messages.pulls).toBe(options.mode === 'push' ? 0 : asking)
        expect(messages.pushes + messages.responses).toBeGreaterThanOrEqual(
          options.nodes - (options.informed as number),
        )
        expect(messages.responses).toBeLessThanOrEqual(messages.pulls)
      }),
    )
  })

  it('is deterministic for a seed, and differs between seeds', () => {
    const options: SpreadOptions = { nodes: 5000, mode: 'push', seed: 1 }
    expect(spread(options, engine)).toEqual(spread(options, engine))
    expect(spread(options, engine)).not.toEqual(spread({ ...options, seed: 2 }, engine))
  })

  it('stops after maxRounds', () => {
    const { rounds, residue } = spread({ nodes: 1000, mode: 'pull', seed: 1, maxRounds: 3 }, engine)
    expect([rounds, residue > 0.9]).toEqual([3, true])
  })

  it('finishes immediately if all nodes start informed', () => {
    const { rounds, messages, tAve } = spread({ nodes: 40, mode: 'push-pull', seed: 1, informed: 40 }, engine)
    expect([rounds, messages, tAve]).toEqual([0, { pushes: 0, pulls: 0, responses: 0 }, 0])
  })

  it('rejects invalid options', () => {
    const options: SpreadOptions = { nodes: 100, mode: 'push', seed: 1 }
    const invalid: Record<string, unknown>[] = [
      { mode: 'pull-push' },
      { maxIncomingCalls: 2 },
      { nodes: 1 },
      { nodes: 2.5 },
      { fanout: 0 },
      { loss: 1 },
      { loss: Number.NaN },
      { informed: 101 },
      { stop: { kind: 'never' } },
      { stop: { kind: 'blind-coin' } },
      { stop: { kind: 'blind-coin', k: 0.5 } },
      { stop: { kind: 'feedback-counter', k: 1.5 } },
      { stop: { kind: 'median-counter', ctrMax: 0, cutOff: 5 } },
    ]
    for (const change of invalid) expect(() => spread({ ...options, ...change }, engine)).toThrow(RangeError)
  })
})

describe('an engine', () => {
  it('is chosen according to the options', () => {
    const options: SpreadOptions = { nodes: 300, mode: 'pull', seed: 4 }
    const rule = { ...options, stop: { kind: 'feedback-counter', k: 1 } } as const
    expect(spread(options)).toEqual(spread(options, 'counts'))
    expect(spread(rule)).toEqual(spread(rule, 'contacts'))
  })

  it('with an unknown name is rejected', () => {
    const options: SpreadOptions = { nodes: 300, mode: 'push', seed: 4 }
    expect(() => spread(options, 'toString' as SpreadEngine)).toThrow('engine must be one of contacts, blocks, counts')
  })

  it('rejects options that it does not support', () => {
    const median = { kind: 'median-counter', ctrMax: 2, cutOff: 50 } as const
    const options: SpreadOptions = { nodes: 300, mode: 'push-pull', seed: 4, stop: median }
    expect(() => spread(options, 'counts')).toThrow('use the "contacts" engine')
    expect(() => spread(options, 'blocks')).toThrow('use the "contacts" engine')
    expect(() => spread({ nodes: 1e9, mode: 'push', seed: 1 }, 'contacts')).toThrow('up to')
  })
})
