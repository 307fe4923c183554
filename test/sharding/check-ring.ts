import { isDeepStrictEqual } from 'node:util'
import { entriesOf } from '../support/history-file.ts'
import {
  disturbancesIn,
  type Entry,
  hadAbsence,
  REQUEST_TIMEOUT_MS,
  type ShardingChecker,
  type ShardingHistory,
  timesOf,
  where,
} from './history.ts'

type Serving = Entry & { readonly type: 'serving' }

/** The documented errors of `ring.request()` that this workload can cause, and whether the handler may have run. */
const MAY_HAVE_RUN: Readonly<Record<string, boolean>> = {
  ERR_EMPTY_RING: false,
  ERR_BUSY: false,
  ERR_TOO_MANY_HOPS: false,
  ERR_MEMBER_LOST: true,
  ERR_TIMEOUT: true,
  ERR_CLOSED: true,
}

/** The checkers of the ring. */
export const RING_CHECKERS: readonly ShardingChecker[] = [
  { name: 'requests settle by their deadline', violations: lateRequests },
  { name: 'requests run at most once', violations: wrongRuns },
  { name: 'requests fail only with a fault', violations: needlessErrors },
  { name: 'one member serves a key', violations: overlappingHandlers },
  { name: 'state moves with its key', violations: wrongCounts },
  { name: 'members agree on owners', isEventual: true, violations: disagreements },
  { name: 'only a crash loses state', isEventual: true, violations: lostIncrements },
]

function outcomesOf({ entries }: ShardingHistory): Map<number, Entry> {
  return new Map([...entriesOf(entries, 'answered'), ...entriesOf(entries, 'rejected')].map((each) => [each.id, each]))
}

function isAffected(history: ShardingHistory, key: number, start: number, end: number): boolean {
  return disturbancesIn(history, start, end).some(({ keys }) => keys?.has(key) ?? true)
}

/** The time in which the caller was paused does not count. */
function* lateRequests(history: ShardingHistory): Iterable<string> {
  const { entries, slackMs } = history
  const outcomes = outcomesOf(history)
  const kills = timesOf(history, 'killed')
  const pauses = entries.filter(({ type }) => type === 'paused' || type === 'resumed')
  for (const request of entriesOf(entries, 'requesting')) {
    const endedAt = outcomes.get(request.id)?.at ?? kills.get(request.client) ?? (entries.at(-1) as Entry).at
    let waitedMs = endedAt - request.at
    if (waitedMs <= REQUEST_TIMEOUT_MS + slackMs) continue
    const own = pauses.filter(({ client }) => client === request.client)
    for (const [i, { type, at }] of own.entries()) {
      if (type !== 'paused') continue
      waitedMs -= Math.max(0, Math.min(own[i + 1]?.at ?? endedAt, endedAt) - Math.max(at, request.at))
    }
    if (waitedMs > REQUEST_TIMEOUT_MS + slackMs)
      yield `request ${request.id} of ${where(request)} waited ${waitedMs} ms`
  }
}

function* wrongRuns(history: ShardingHistory): Iterable<string> {
  const outcomes = outcomesOf(history)
  const runs = new Map<number, Serving[]>()
  for (const run of entriesOf(history.entries, 'serving')) runs.set(run.id, [...(runs.get(run.id) ?? []), run])
  for (const { id, isIdempotent } of entriesOf(history.entries, 'requesting')) {
    const [own = [], outcome] = [runs.get(id), outcomes.get(id)]
    const ran = (): string => `request ${id} ran on [${own.map(where).join(', ')}]`
    if (own.length > 1 && !isIdempotent) yield ran()
    if (outcome?.type === 'answered' && !own.some(({ count }) => count === outcome.count))
      yield `${ran()}, none of which answered ${outcome.count}`
    if (outcome?.type === 'rejected' && MAY_HAVE_RUN[outcome.code] === false && own.length > 0)
      yield `${ran()}, but failed with ${outcome.code}`
  }
}

/** A client's own `leave()` ends its requests. */
function* needlessErrors(history: ShardingHistory): Iterable<string> {
  const outcomes = outcomesOf(history)
  const leaves = timesOf(history, 'leaving')
  for (const request of entriesOf(history.entries, 'requesting')) {
    const outcome = outcomes.get(request.id)
    if (outcome?.type !== 'rejected') continue
    const { code, at, client } = outcome
    const isExplained =
      code === 'ERR_CLOSED'
        ? (leaves.get(client) ?? Number.POSITIVE_INFINITY) <= at
        : code in MAY_HAVE_RUN && isAffected(history, request.key, request.at, at)
    if (!isExplained) yield `request ${request.id} for key ${request.key} failed with ${code} on ${where(outcome)}`
  }
}

function* overlappingHandlers(history: ShardingHistory): Iterable<string> {
  let running: Serving[] = []
  for (const entry of history.entries) {
    if (entry.type === 'killed' || entry.type === 'left') running = running.filter((run) => run.client !== entry.client)
    if (entry.type === 'served') running = running.filter((run) => run.client !== entry.client || run.id !== entry.id)
    if (entry.type !== 'serving') continue
    const other = running.find(({ key, client }) => key === entry.key && client !== entry.client)
    if (other !== undefined && !hadAbsence(history, other.at, entry.at))
      yield `key ${entry.key} was served by ${where(entry)}, while the handler of ${where(other)} was running`
    running.push(entry)
  }
}

/** Each request finds the counter as the previous one left it, wherever that ran. */
function* wrongCounts(history: ShardingHistory): Iterable<string> {
  const latest = new Map<number, Serving>()
  const counted = new Set<number>()
  for (const run of entriesOf(history.entries, 'serving')) {
    const previous = latest.get(run.key)
    const step = run.count - (previous?.count ?? 0)
    const isExact = step === 1 || (step === 0 && counted.has(run.id))
    if (!isExact && !isAffected(history, run.key, previous?.at ?? run.at, run.at)) {
      const before = previous === undefined ? 'nothing' : `${previous.count} on ${where(previous)}`
      yield `key ${run.key} counted ${run.count} on ${where(run)}, after ${before}`
    }
    latest.set(run.key, run)
    counted.add(run.id)
  }
  for (const leave of entriesOf(history.entries, 'left')) {
    const calledAt = history.entries.find(({ type, client }) => type === 'leaving' && client === leave.client)?.at
    if (!leave.isConfirmed && disturbancesIn(history, calledAt ?? leave.at, leave.at).length === 0)
      yield `${where(leave)} left without handing its keys over`
  }
}

function* disagreements({ snapshots }: ShardingHistory): Iterable<string> {
  const { owners = [], name: first } = snapshots[0] ?? {}
  for (const owner of new Set(owners)) if (!snapshots.some(({ name }) => name === owner)) yield `${owner} owns keys`
  for (const { name, owners: own, served, counters } of snapshots) {
    if (own.length === 0) yield `the ring of ${name} is empty`
    if (!isDeepStrictEqual(own, owners)) yield `${name} has the owners [${own.join()}], and ${first} [${owners.join()}]`
    const owned = [...own.keys()].filter((key) => own[key] === name)
    if (!isDeepStrictEqual(served, owned)) yield `${name} owns [${owned.join()}], but serves [${served.join()}]`
    for (const key of Object.keys(counters)) if (own[Number(key)] !== name) yield `${name} still has key ${key}`
  }
}

/** An increment may be lost only if a client that had its key afterward was killed, or reported it when it left. */
function* lostIncrements({ entries, snapshots }: ShardingHistory): Iterable<string> {
  const held = new Map<number, Set<number>>()
  /** By key, the increments since its state was last at risk. */
  const owed = new Map<number, Serving[]>()
  for (const entry of entries) {
    const keys = held.get(entry.client) ?? new Set()
    held.set(entry.client, keys)
    if (entry.type === 'serving' || entry.type === 'received') keys.add(entry.key)
    if (entry.type === 'removed') keys.delete(entry.key)
    if (entry.type === 'serving' && owed.get(entry.key)?.push(entry) === undefined) owed.set(entry.key, [entry])
    if (entry.type === 'killed' || (entry.type === 'left' && !entry.isConfirmed))
      for (const key of keys) owed.delete(key)
  }
  for (const [key, runs] of owed) {
    const kept = new Set(snapshots.flatMap(({ counters }) => counters[key] ?? []))
    const lost = runs.filter(({ id }) => !kept.has(id))
    if (lost[0] !== undefined) yield `key ${key} lacks ${lost.length} increments, the first by ${where(lost[0])}`
  }
}
