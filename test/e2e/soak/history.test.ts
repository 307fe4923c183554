import { describe, expect, it } from 'vitest'
import { type FaultKind, type History, judge, type Operation, type Sample, WATCHED_CUSTOMER } from './history.ts'

const at = (second: number, value?: number, server = 'a'): Operation => ({
  server,
  start: 1000 * second,
  end: 1000 * second + 5,
  ...(value === undefined ? {} : { value }),
})
const during = (kind: FaultKind): Partial<History> => ({
  faults: [{ kind, victim: 'b', start: 1500, end: 2500 }],
})
const samples = (growth: Partial<Sample>): Partial<History> => ({
  samples: {
    a: Array.from({ length: 44 }, (_, i) => ({
      heap: 3e7 + i * (growth.heap ?? 0),
      descriptors: 40 + i * (growth.descriptors ?? 0),
      timers: 50 + i * (growth.timers ?? 0),
      disk: 1e6 + i * (growth.disk ?? 0),
    })),
  },
})
const lost = { carts: { ada: [at(1, 1), at(2, 1)] } }
const conflict = { warnings: [{ server: 'a', at: 2000, code: 'ERR_HANDOFF_CONFLICT', member: '', line: '' }] }
const aborted = (server: string, line: string): Partial<History> => ({
  warnings: [{ server, at: 2000, code: 'ERR_SINGLETON_FAILED', member: '', line }],
  ...during('long pause'),
})
const keysLost = (server: string): Partial<History> => ({
  warnings: [{ server, at: 2000, code: 'ERR_KEYS_LOST', member: '', line: '' }],
})
const gaveUp = (member: string, time: number): Partial<History> => ({
  warnings: [
    {
      server: 'a',
      at: time,
      code: 'ERR_MEMBER_LOST',
      member: '',
      line: `the caches have stopped waiting for ${member}:`,
    },
  ],
  ...during('kill of a shop'),
})
const empty = {
  faults: [],
  carts: {},
  events: [],
  invalidations: [],
  reads: [],
  runs: [],
  warnings: [],
  problems: [],
  samples: {},
}

describe('the judge of the soak', () => {
  it.for<[string, Partial<History>]>([
    ['wrong cart', lost],
    ['wrong cart', { ...lost, ...during('deploy of shops') }],
    ['wrong cart', { ...lost, ...during('kill of a shop') }],
    ['wrong cart', { ...lost, ...during('partition of a shop') }],
    ['wrong cart', { carts: { ada: [at(1, 1), at(2, 1, 'b')] }, ...during('long pause') }],
    ['wrong cart', { carts: { ada: [at(1, 1), at(2, 3)] }, ...during('kill of a shop') }],
    ['failed request', { carts: { ada: [at(2)] }, ...during('kill of a shop') }],
    ['failed request', { carts: { ada: [at(2)] }, ...during('short pause') }],
    ['wrong events', { carts: { [WATCHED_CUSTOMER]: [at(1, 1)] } }],
    ['stale read', { invalidations: [at(1, 2)], reads: [at(12, 1)], ...during('partition of a shop') }],
    ['wrong schedule', { runs: [1000, 3000], ...during('deploy of shops') }],
    ['wrong schedule', { runs: [1000, 1000] }],
    ['unexplained warning', { ...conflict, ...during('deploy of shops') }],
    [
      'unexplained warning',
      { warnings: [{ server: 'a', at: 2000, code: 'member failed', member: 'c', line: '' }], ...during('long pause') },
    ],
    ['unexplained warning', aborted('a', 'the process had paused')],
    ['unexplained warning', aborted('b', 'the task threw')],
    ['unexplained warning', { ...keysLost('a'), ...during('partition of a shop') }],
    ['unexplained warning', { ...keysLost('b'), ...during('long pause') }],
    ['unexplained warning', gaveUp('c', 302_000)],
    ['unexplained warning', gaveUp('b', 200_000)],
    ['growth', samples({ heap: 2e5 })],
    ['growth', samples({ descriptors: 1 })],
    ['growth', samples({ timers: 1 })],
    ['growth', samples({ disk: 2e4 })],
  ])('finds a planted violation: %s', ([kind, planted]) => {
    expect(judge({ ...empty, ...samples({}), ...planted })).toEqual([expect.stringContaining(kind)])
  })

  it.for<Partial<History>>([
    { carts: { ada: [at(2, undefined, 'b')] }, ...during('kill of a shop') },
    { carts: { ada: [at(1, 1), at(2, 1, 'b')] }, ...during('partition of a shop') },
    { invalidations: [at(1, 2)], reads: [at(10, 1)] },
    { ...conflict, ...during('long pause') },
    aborted('b', 'the process had paused'),
    { ...keysLost('b'), ...during('partition of a shop') },
    gaveUp('b', 302_000),
  ])('accepts what the guarantees allow', (history) => {
    expect(judge({ ...empty, ...samples({}), ...history })).toEqual([])
  })
})
