import fc from 'fast-check'
import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { checkSchedule } from '../../../hearsay/src/sim/faults/check-schedule.ts'
import { ddmin, type MinimizedList } from './ddmin.ts'
import type { Fault, FaultSchedule } from '../../../hearsay/src/sim/faults/fault.ts'
import { RANDOM_FAULTS, randomSchedule } from '../../../hearsay/src/sim/faults/random-schedule.ts'
import { shrink, type ShrinkCase, type ShrinkOptions, type ShrinkRun, withoutNodesFrom } from './shrink.ts'

const BUG = 'always/calm'

/** Creates `count` pauses. The nth pauses node n at second n for 16 seconds. */
function pauses(count: number): Fault[] {
  return Array.from({ length: count }, (_, i) => ({ kind: 'pause', at: 1000 * i, durationMs: 16_000, nodes: [i] }))
}

/** Fails if all needed nodes are paused for at least `minMs`. */
function failingWith(needed: readonly number[], minMs = 0): (candidate: ShrinkCase) => ShrinkRun {
  return ({ schedule, nodes }) => {
    const paused = schedule.flatMap((fault) =>
      fault.kind === 'pause' && (fault.durationMs ?? 0) >= minMs ? fault.nodes : [],
    )
    const isFailing = needed.every((node) => node < nodes && paused.includes(node))
    return { fingerprint: isFailing ? BUG : undefined, traceHash: JSON.stringify([schedule, nodes]) }
  }
}

function shrinkPauses(
  count: number,
  options: Partial<ShrinkOptions> & Pick<ShrinkOptions, 'run'>,
): ReturnType<typeof shrink> {
  return shrink({ schedule: pauses(count), nodes: count }, { fingerprint: BUG, ...options })
}

function nodesOf(schedule: FaultSchedule): unknown[] {
  return schedule.map((fault) => ('nodes' in fault ? fault.nodes[0] : undefined))
}

function minimize<T>(all: readonly T[], fails: (part: readonly T[]) => boolean | undefined): MinimizedList<T> {
  const steps = ddmin(all, function* (part): Generator<readonly T[], boolean | undefined, boolean | undefined> {
    return yield part
  })
  let step = steps.next()
  while (step.done !== true) step = steps.next(fails(step.value))
  return step.value
}

describe('ddmin', () => {
  it('finds exactly the required items', () => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 40 }), fc.array(fc.nat(39), { maxLength: 6 }), (length, picked) => {
        const needed = [...new Set(picked)].filter((item) => item < length).sort((a, b) => a - b)
        const all = Array.from({ length }, (_, i) => i)
        const reduced = minimize(all, (part) => needed.every((item) => part.includes(item)))
        expect(reduced.isMinimal).toBe(true)
        if (needed.length > 0) expect(reduced.items).toEqual(needed)
        else expect(reduced.items.length).toBeLessThanOrEqual(length === 0 ? 0 : 1)
      }),
    )
  })

  it('returns a 1-minimal result when any two of three items fail', () => {
    const { items, isMinimal } = minimize(
      [0, 1, 2, 3, 4, 5, 6, 7],
      (part) => [1, 4, 6].filter((x) => part.includes(x)).length >= 2,
    )
    expect([items.length, isMinimal]).toEqual([2, true])
  })

  it('reports a non-minimal result when stopped early', () => {
    let runs = 0
    const reduced = minimize([0, 1, 2, 3, 4, 5, 6, 7], (part) =>
      ++runs > 3 ? undefined : part.includes(0) && part.includes(7),
    )
    expect(reduced.isMinimal).toBe(false)
  })
})

describe('shrink', () => {
  it('keeps only the required faults and reports the result as minimal', () => {
    const shrunk = shrinkPauses(24, { run: failingWith([5, 17]) })
    expect(nodesOf(shrunk.schedule)).toEqual([5, 17])
    expect(shrunk).toMatchObject({ isMinimal: true, flaky: 0, nodes: 24 })
  })

  it('removes all faults if none is required', () => {
    expect(shrinkPauses(24, { run: failingWith([]) }).schedule).toEqual([])
  })

  it('removes nodes only if minNodes is set', () => {
    expect(shrinkPauses(24, { run: failingWith([5, 11]), minNodes: 3 }).nodes).toBe(12)
    expect(shrinkPauses(24, { run: failingWith([]), minNodes: 3 }).nodes).toBe(3)
    expect(shrinkPauses(24, { run: failingWith([5, 11]) }).nodes).toBe(24)
  })

  it('resets the tunables that are not required', () => {
    const tunables = { lag: 20, buffer: 1, isEager: false, drift: 1000 }
    const left = (...needed: readonly string[]): unknown => {
      const run = (candidate: ShrinkCase): ShrinkRun => ({
        fingerprint: needed.every((name) => name in (candidate.tunables ?? {})) ? BUG : undefined,
        traceHash: JSON.stringify(candidate),
      })
      const { isMinimal, ...shrunk } = shrink({ schedule: pauses(3), nodes: 9, tunables }, { fingerprint: BUG, run })
      return [isMinimal, shrunk.schedule, shrunk.tunables]
    }
    expect(left()).toEqual([true, [], {}])
    expect(left('buffer', 'drift')).toEqual([true, [], { buffer: 1, drift: 1000 }])
  })

  it('shortens faults down to minDurationMs', () => {
    const lasting = (minMs: number, minDurationMs: number): unknown[] =>
      shrinkPauses(8, { run: failingWith([3], minMs), minDurationMs }).schedule.map((fault) =>
        'durationMs' in fault ? fault.durationMs : undefined,
      )
    expect([lasting(3000, 1000), lasting(0, 1500), lasting(0, 20_000)]).toEqual([[4000], [1500], [16_000]])
  })

  it('removes triggers, repetitions and jitter that are not required', () => {
    const endless = { periodMs: 1000, jitterMs: 500 }
    const waiting: Fault = { kind: 'pause', at: 0, nodes: [0], when: { deaths: 1 }, every: endless }
    const left = (minTimes: number): unknown[] => {
      const run = (candidate: ShrinkCase): ShrinkRun => {
        const times = candidate.schedule.map(({ every }) => (every === undefined ? 1 : (every.times ?? 1e9)))
        return { fingerprint: times.some((n) => n >= minTimes) ? BUG : undefined, traceHash: 'the same' }
      }
      return [...shrink({ schedule: [waiting], nodes: 1 }, { fingerprint: BUG, run }).schedule]
    }
    const pause: Fault = { kind: 'pause', at: 0, nodes: [0] }
    expect(left(1)).toEqual([pause])
    expect(left(3)).toEqual([{ ...pause, every: { periodMs: 1000, times: 4 } }])
    expect(left(5000)).toEqual([{ ...pause, every: { periodMs: 1000 } }])
  })

  it('rejects candidates that violate a different invariant', () => {
    const run = (candidate: ShrinkCase): ShrinkRun => {
      const fingerprint = candidate.schedule.length > 4 ? BUG : 'never/other'
      return { ...failingWith([])(candidate), fingerprint }
    }
    expect(shrinkPauses(16, { run }).schedule).toHaveLength(5)
  })

  it('rejects candidates whose failure does not reproduce', () => {
    let calls = 0
    const run = (candidate: ShrinkCase): ShrinkRun => {
      const { fingerprint, traceHash } = failingWith([5])(candidate)
      return { fingerprint, traceHash: candidate.schedule.length < 16 ? `${++calls}` : traceHash }
    }
    const shrunk = shrinkPauses(16, { run })
    expect(shrunk.schedule).toHaveLength(16)
    expect(shrunk.flaky).toBeGreaterThan(0)
  })

  it('stops at maxRuns and reports the result as not minimal', () => {
    let calls = 0
    const fails = failingWith([1, 9, 14])
    const run = (candidate: ShrinkCase): ShrinkRun => {
      calls++
      return fails(candidate)
    }
    const shrunk = shrinkPauses(16, { run, maxRuns: 12 })
    expect([calls, shrunk.runs, shrunk.isMinimal]).toEqual([12, 12, false])
    expect(fails(shrunk).fingerprint).toBe(BUG)
  })

  it('rejects invalid options by name', () => {
    const invalid: Partial<ShrinkOptions>[] = [{ maxRuns: 1 }, { minNodes: 0.5 }, { minDurationMs: 0 }]
    for (const options of invalid) {
      const [field] = Object.keys(options)
      expect(() => shrinkPauses(4, { run: failingWith([]), ...options })).toThrow(`${field}: `)
    }
  })

  it('rejects a run that does not fail', () => {
    expect(() => shrinkPauses(4, { run: failingWith([99]) })).toThrow('does not fail twice with always/calm')
  })
})

describe('a fault in a smaller cluster', () => {
  it('refers only to the remaining nodes or is removed', () => {
    for (const fault of randomSchedule(new Rng(4), {
      nodes: 20,
      durationMs: 600_000,
      intensity: 60,
      kinds: RANDOM_FAULTS,
    })) {
      const {
        nodes = [],
        from = [],
        to = [],
        groups = [],
      } = (withoutNodesFrom(fault, 6) ?? {}) as Record<string, number[]>
      for (const node of [...nodes, ...from, ...to, ...groups.flat()]) expect(node).toBeLessThan(6)
      expect(withoutNodesFrom(fault, 20)).toEqual(fault)
    }
  })

  it('is removed when a node list becomes empty', () => {
    expect(withoutNodesFrom({ kind: 'loss', at: 0, probability: 1, to: [7] }, 6)).toBeUndefined()
    expect(withoutNodesFrom({ kind: 'cut', at: 0, from: [7], to: [1] }, 6)).toBeUndefined()
    expect(withoutNodesFrom({ kind: 'partition', at: 0, groups: [[1], [7]] }, 6)).toBeUndefined()
    for (const fault of [
      { kind: 'heal', at: 0 },
      { kind: 'swizzle', at: 0, durationMs: 9 },
    ] as const) {
      expect(withoutNodesFrom(fault, 6)).toEqual(fault)
    }
  })
})

describe('checkSchedule', () => {
  it('accepts valid schedules', () => {
    const scheduleOptions = { nodes: 20, durationMs: 600_000, intensity: 60, kinds: RANDOM_FAULTS }
    const schedule = randomSchedule(new Rng(5), scheduleOptions)
    expect(checkSchedule(JSON.parse(JSON.stringify(schedule)))).toEqual(schedule)
    expect(
      checkSchedule([
        { kind: 'heal', at: 5 },
        { kind: 'restart', at: 1, nodes: [0] },
        { kind: 'swizzle', at: 1, durationMs: 5 },
        { kind: 'heal', at: 5, when: { deaths: 2, events: { tick: 1 }, untilMs: 5 }, every: { periodMs: 2, times: 3 } },
      ]),
    ).toHaveLength(4)
  })

  it('rejects an invalid schedule with the path of the field', () => {
    const invalid: [string, unknown][] = [
      ['schedule', {}],
      ['schedule[0]', [7]],
      ['schedule[0].kind', [{ kind: 'toString', at: 1 }]],
      ['schedule[1].at', [{ kind: 'heal', at: 1 }, { kind: 'heal' }]],
      ['schedule[0].at', [{ kind: 'heal', at: -1 }]],
      ['schedule[0].durationMs', [{ kind: 'heal', at: 1, durationMs: 5 }]],
      ['schedule[0].durationMs', [{ kind: 'crash', at: 1, durationMs: 0, nodes: [1] }]],
      ['schedule[0].nodes', [{ kind: 'crash', at: 1 }]],
      ['schedule[0].nodes[1]', [{ kind: 'crash', at: 1, nodes: [1, -2] }]],
      ['schedule[0].nodes[0]', [{ kind: 'ring', at: 1, nodes: [2 ** 24], reach: 1 }]],
      ['schedule[0].groups', [{ kind: 'partition', at: 1, groups: [[1]] }]],
      ['schedule[0].groups[1][0]', [{ kind: 'partition', at: 1, groups: [[1], ['a']] }]],
      ['schedule[0].probability', [{ kind: 'loss', at: 1, probability: 2 }]],
      ['schedule[0].latencyMs', [{ kind: 'latency', at: 1, latencyMs: '5' }]],
      ['schedule[0].partitionMs', [{ kind: 'flapping', at: 1, groups: [[0], [1]], partitionMs: 0, connectedMs: 1 }]],
      ['schedule[0].connectedMs', [{ kind: 'flapping', at: 1, groups: [[0], [1]], partitionMs: 1, connectedMs: 1e-9 }]],
      ['schedule[0].reach', [{ kind: 'ring', at: 1, nodes: [1], reach: 0.5 }]],
      ['schedule[0].share', [{ kind: 'cpu', at: 1, nodes: [1], share: 1.5 }]],
      ['schedule[0].durationMs', [{ kind: 'swizzle', at: 1, nodes: [1] }]],
      ['schedule[0].driftPpm', [{ kind: 'clock', at: 1, nodes: [1], driftPpm: -1_000_000 }]],
      ['schedule[0].jumpMs', [{ kind: 'clock', at: 1, nodes: [1], jumpMs: null }]],
      ['schedule[0].every', [{ kind: 'heal', at: 1, every: 5 }]],
      ['schedule[0].every.periodMs', [{ kind: 'heal', at: 1, every: { periodMs: 0.5 } }]],
      ['schedule[0].every.jitterMs', [{ kind: 'heal', at: 1, every: { periodMs: 5, jitterMs: 6 } }]],
      ['schedule[0].every.times', [{ kind: 'heal', at: 1, every: { periodMs: 5, times: 0 } }]],
      ['schedule[0].every.untilMs', [{ kind: 'heal', at: 9, every: { periodMs: 5, untilMs: 8 } }]],
      ['schedule[0].every.often', [{ kind: 'heal', at: 1, every: { periodMs: 5, often: true } }]],
      ['schedule[0].when', [{ kind: 'heal', at: 1, when: { untilMs: 5 } }]],
      ['schedule[0].when', [{ kind: 'heal', at: 1, when: { events: {} } }]],
      ['schedule[0].when.deaths', [{ kind: 'heal', at: 1, when: { deaths: 0.5 } }]],
      ['schedule[0].when.events.tick', [{ kind: 'heal', at: 1, when: { events: { tick: '1' } } }]],
      ['schedule[0].when.untilMs', [{ kind: 'heal', at: 9, when: { deaths: 1, untilMs: 8 } }]],
      ['schedule[0].when.births', [{ kind: 'heal', at: 1, when: { births: 1 } }]],
      ['schedule[0].color', [{ kind: 'heal', at: 1, color: 'red' }]],
    ]
    for (const [field, schedule] of invalid) expect(() => checkSchedule(schedule), field).toThrow(`${field}: `)
  })
})
