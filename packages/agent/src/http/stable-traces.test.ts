import type { MessageTrace } from 'hearsay'
import { expect, it } from 'vitest'
import { stableTraces } from './stable-traces.ts'

/** Traces one message repeatedly. Each measurement has the arrival times of the members that respond; `a` publishes. */
async function lastOf(...measurements: Record<string, number>[]): Promise<unknown[]> {
  const traces = measurements.map(
    (times): MessageTrace => ({
      id: 'id',
      publisher: 'a' in times ? 'a' : undefined,
      publishedAt: 0,
      arrivals: Object.entries(times).map(([member, afterMs]) => {
        return { member, afterMs, errorMs: 0, hops: 1, via: 'a', duplicates: 0 }
      }),
      noRecord: [],
      silent: ['a', 'b', 'c'].filter((member) => !(member in times)),
    }),
  )
  const trace = stableTraces({ trace: () => Promise.resolve(traces.shift() as MessageTrace) })
  const last = (await Promise.all(measurements.map(() => trace('id', {})))).at(-1)
  return [last?.arrivals.map(({ member, afterMs }) => `${member}${afterMs}`).join(' '), last?.silent]
}

it('keeps the first times, and adds later arrivals in order', async () => {
  expect(await lastOf({ a: 0, b: 18 }, { a: 0, c: 5, b: 107 })).toEqual(['a0 c5 b18', []])
})

it('keeps the arrival of a member that has stopped responding', async () => {
  expect(await lastOf({ a: 0, b: 18 }, { b: 0 })).toEqual(['a0 b18', ['c']])
})

it('does not combine times that count from different moments', async () => {
  expect(await lastOf({ b: 0, c: 2 }, { a: 0, b: 18, c: 20 })).toEqual(['a0 b18 c20', []])
})
