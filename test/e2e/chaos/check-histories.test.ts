import { describe, expect, it } from 'vitest'
import { checkHistories } from './check-histories.ts'
import { checkAggregate, checkCheckpoint, checkOutcome, checkSafety } from './check-state.ts'
import type { Entry, History, Observation, Stream } from './history.ts'
import type { KeyWrite, Snapshot, StateEntry, StateObservation } from './state-history.ts'

const DEADLINE_MS = 1000
const FINISHED: Observation = { type: 'finished' }

const timed = (startAt: number, observations: readonly Observation[]): Entry[] =>
  observations.map((observation, i) => ({ ...observation, at: startAt + i }))

const publish = (stream: Stream, sequence: number): Observation[] => [
  { type: 'publishing', stream, sequence },
  { type: 'published', stream, sequence },
]

const got = (stream: Stream, sequence: number, publisher = 0): Observation => ({
  type: 'delivered',
  stream,
  publisher,
  sequence,
})

const gap = (fields: object): Observation => ({ type: 'gap', stream: 'ordered', reason: 'lost', from: 'p', ...fields })

const client = (node: string, startAt: number, observations: readonly Observation[]): History => [
  { type: 'subscribed', node, at: 0 },
  ...timed(startAt, observations),
]

/** Returns the kinds of violation, if `p` publishes three messages and another client then observes the given ones. */
function violations(stream: Stream, observations: readonly (number | Observation)[], startAt = 100): string[] {
  const published = [1, 2, 3].flatMap((sequence) => publish(stream, sequence))
  const observed = observations.map((item) => (typeof item === 'number' ? got(stream, item) : item))
  const histories = [client('p', 10, published), client('s', startAt, observed)]
  return checkHistories(histories, DEADLINE_MS).violations.map(({ kind }) => kind)
}

describe('the checker of client histories', () => {
  it('accepts each message once, in order or replaced by a gap', () => {
    expect(violations('ordered', [1, 2, 3, FINISHED])).toEqual([])
    expect(violations('unordered', [3, 1, 2, FINISHED])).toEqual([])
    expect(violations('ordered', [gap({ sequence: 1, missed: 2 }), 3, FINISHED])).toEqual([])
    expect(violations('ordered', [gap({}), 3, FINISHED])).toEqual([])
    expect(violations('ordered', [1, gap({ reason: 'unconfirmed', from: undefined }), 2, FINISHED])).toEqual([])
  })

  it('finds duplicates, reordering and invented messages', () => {
    expect(violations('unordered', [1, 2, 1])).toEqual(['duplicate'])
    expect(violations('broadcast', [2, 1])).toEqual(['reordering'])
    expect(violations('unordered', [4])).toEqual(['invention'])
  })

  it('finds an effect that is delivered before its cause', () => {
    const cause = client('a', 10, publish('causal', 1))
    const effect = client('b', 20, [got('causal', 1, 0), ...publish('causal', 1)])
    const check = (publishers: readonly number[]): number => {
      const observed = publishers.map((publisher) => got('causal', 1, publisher))
      return checkHistories([cause, effect, client('c', 30, observed)], DEADLINE_MS).violations.length
    }
    expect([check([0, 1]), check([1, 0])]).toEqual([0, 1])
  })

  it('finds a loss once a later message arrives, the deadline passes or the run ends', () => {
    expect(violations('ordered', [1, 2])).toEqual([])
    expect(violations('ordered', [1, 3])).toEqual(['loss'])
    expect(violations('ordered', [1, 2], 2 * DEADLINE_MS)).toEqual(['loss'])
    expect(violations('unordered', [2, 3, FINISHED])).toEqual(['loss'])
  })

  it('does not excuse a loss with a gap of another range, publisher, topic or kind, or one at the wrong time', () => {
    const gaps = [{ sequence: 1, missed: 1 }, { from: 'other' }, { stream: 'quiet' }, { reason: 'slow' }].map(gap)
    for (const other of gaps) expect(violations('ordered', [1, other, 3])).toEqual(['loss'])
    expect(violations('ordered', [1, 3, gap({ sequence: 2, missed: 1 })])).toEqual(['loss'])
    expect(violations('ordered', [gap({ reason: 'unconfirmed' }), FINISHED], 1)).toEqual(['loss', 'loss', 'loss'])
  })
})

/** An observation of client 0, the writer, unless it names another client. */
type Step = StateObservation & { readonly client?: number }

const CHECKPOINT: Step = { type: 'checkpoint', cutoff: 0 }
const KILLED: Step = { type: 'killed', isDiskLost: false }
const DISK_LOST: Step = { type: 'killed', isDiskLost: true }

const stateHistory = (steps: readonly (Step | Step[])[]): StateEntry[] =>
  steps.flat().map((step, at) => ({ client: 0, ...step, at, ...(step.type === 'checkpoint' && { cutoff: at }) }))

const writing = (id: string, fields: Partial<KeyWrite> = {}): Step => ({
  type: 'writing',
  id,
  name: 'sessions',
  key: 'k',
  ...fields,
})

const write = (id: string, fields?: Partial<KeyWrite>): Step[] => [writing(id, fields), { type: 'acknowledged', id }]

const add = (id: string, amount: number): Step[] => [
  { type: 'writing', id, name: 'balance', amount },
  { type: 'acknowledged', id },
]

/** A snapshot in which the key `k` of the in-memory store has the value of the write `id`. */
const reads = (id?: string, fields: Partial<Snapshot> & { client?: number } = {}): Step => ({
  type: 'snapshot',
  client: 1,
  wallMs: 1000,
  collections: { sessions: id === undefined ? {} : { k: id }, orders: {}, tags: {}, prices: {} },
  counters: { visits: 0, balance: 0 },
  stocks: { tickets: 0, vouchers: 0 },
  digests: [],
  ...fields,
})

const kindsOf = (found: readonly { kind: string }[]): string[] => found.map(({ kind }) => kind)
const safety = (...steps: (Step | Step[])[]): string[] => kindsOf(checkSafety(stateHistory(steps)))
const outcome = (...steps: (Step | Step[])[]): string[] => kindsOf(checkOutcome(stateHistory(steps), [1]))

describe('the checkers of replicated state', () => {
  it('find an acknowledged write that is missing, or whose predecessor is back', () => {
    expect(outcome(write('a'), reads('a'))).toEqual([])
    expect(outcome(writing('a'), reads())).toEqual([])
    expect(outcome(write('a'), reads())).toEqual(['loss'])
    expect(outcome(write('a'), write('b', { replaces: 'a' }), reads('a'))).toEqual(['loss'])
    expect(outcome(write('a', { removal: 'ttl' }), write('b', { replaces: 'a' }), reads())).toEqual(['loss'])
  })

  it('let any of several concurrent writes win', () => {
    const writes = [write('a'), write('b', { replaces: 'a' }), write('c', { replaces: 'a', removal: 'delete' })]
    expect([outcome(...writes, reads('b')), outcome(...writes, reads())]).toEqual([[], []])
  })

  it('excuse a loss only if the only copy was destroyed, reported or quarantined', () => {
    const reported: Step = { type: 'left', unconfirmed: ['sessions'] }
    const quarantined: Step = { type: 'quarantined', ids: ['a'] }
    for (const event of [KILLED, reported, quarantined]) {
      expect(outcome(write('a'), event, reads())).toEqual([])
      expect(outcome(write('a'), CHECKPOINT, event, reads())).toEqual(['loss'])
    }
    expect(outcome(write('a', { name: 'orders' }), DISK_LOST, reads())).toEqual([])
    expect(outcome(write('a', { name: 'orders' }), KILLED, reads())).toEqual(['loss'])
    expect(outcome(write('a', { isReplicated: true }), DISK_LOST, reads())).toEqual(['loss'])
    expect(outcome(write('a'), { ...DISK_LOST, client: 2 }, reads())).toEqual(['loss'])
    expect(outcome(write('a'), { type: 'left', unconfirmed: ['orders'] }, reads())).toEqual(['loss'])
  })

  it.each(['delete', 'ttl'] as const)('find a value that returns after a %s, even for a moment', (removal) => {
    const writes = [write('a'), writing('b', { replaces: 'a' }), write('c', { replaces: 'b', removal })]
    expect(outcome(...writes, reads())).toEqual([])
    expect(outcome(...writes, reads('a'))).toEqual(['resurrection'])
    expect(safety(...writes, reads('a'), CHECKPOINT, reads())).toEqual([])
    expect(safety(...writes, CHECKPOINT, reads('a'), reads())).toEqual(['resurrection'])
  })

  it('hold a checkpoint back only for the writes before its cutoff', () => {
    const history = stateHistory([write('a'), reads()])
    expect([1, 2].map((cutoff) => kindsOf(checkCheckpoint(history, [1], cutoff)))).toEqual([[], ['loss']])
  })

  it('find values that were never written or have expired', () => {
    const expiring = (expiresBy: number): Step[] => [
      writing('a', { removal: 'ttl' }),
      { type: 'acknowledged', id: 'a', expiresBy },
    ]
    expect(safety(reads('a'))).toEqual(['invention'])
    expect(safety(write('a', { key: 'other' }), reads('a'))).toEqual(['invention'])
    expect([safety(expiring(1001), reads('a')), safety(expiring(999), reads('a'))]).toEqual([[], ['expiry']])
  })

  it('find a counter outside the bounds that its writes allow', () => {
    const check = (balance: number): string[] =>
      outcome(add('a', 7), CHECKPOINT, add('b', -5), KILLED, reads(undefined, { counters: { visits: 0, balance } }))
    expect([0, 2, 7, 14].map(check)).toEqual([['loss'], [], [], ['invention']])
  })

  it('find a limit that is not enforced, or is enforced too early', () => {
    const refused: Step = { type: 'rejected', id: 'a', code: 'ERR_TOO_LARGE' }
    expect(safety(writing('a', { isOverLimit: true }), refused)).toEqual([])
    expect(safety(write('a', { isOverLimit: true }))).toEqual(['limit'])
    expect(safety(writing('a'), refused)).toEqual(['limit'])
    expect(safety(writing('a', { isOverLimit: true }), refused, reads('a'))).toEqual(['invention'])
  })

  it('find replicas that differ, although each is valid', () => {
    const check = (second: Step): string[] =>
      kindsOf(checkOutcome(stateHistory([writing('a'), reads('a'), { ...second, client: 2 }]), [1, 2]))
    expect(check(reads('a'))).toEqual([])
    for (const other of [reads(), reads('a', { digests: ['x'] }), reads('a', { stocks: { tickets: 1, vouchers: 0 } })])
      expect(check(other)).toEqual(['divergence'])
  })

  it('find stock that is oversold at any time, or cannot be sold after graceful leaves', () => {
    const units = (type: 'stocked' | 'sold', count: number): Step => ({ type, name: 'vouchers', units: count })
    expect(safety(units('stocked', 2), units('sold', 2))).toEqual([])
    expect(safety(units('stocked', 2), units('sold', 3), units('stocked', 2))).toEqual(['oversold'])
    expect(outcome(units('stocked', 2), units('sold', 2), reads())).toEqual([])
    expect(outcome(units('stocked', 2), units('sold', 1), reads())).toEqual(['unsold'])
  })

  it('find a payload that is missing or corrupt', () => {
    const shared: Step = { type: 'shared', id: 'p', sha256: 'good' }
    const fetched = (sha256: string): Step => ({ type: 'fetched', client: 1, id: 'p', sha256 })
    const results = [[fetched('good')], [fetched('bad')], []].map((fetches) => outcome(shared, fetches, reads()))
    expect(results).toEqual([[], ['payload'], ['payload']])
  })

  it('find an aggregate that is missing or counts other clients', () => {
    const check = (aggregate: Snapshot['aggregate']): number =>
      checkAggregate(stateHistory([reads(undefined, { aggregate })]), [1]).length
    const results = [{ contributors: 1, sum: 2 }, { contributors: 2, sum: 2 }, { contributors: 1, sum: 3 }, undefined]
    expect(results.map(check)).toEqual([0, 1, 1, 1])
  })
})
