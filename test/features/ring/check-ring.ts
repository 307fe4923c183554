import { isDeepStrictEqual } from 'node:util'
import { entriesOf } from '../../support/history-file.ts'
import {
  concerns,
  type Disturbance,
  disturbancesIn,
  type Entry,
  mayOverlap,
  REQUEST_TIMEOUT_MS,
  type ShardingChecker,
  type ShardingHistory,
  timesOf,
  where,
} from './history.ts'

type Serving = Entry & { readonly type: 'serving' }
type Request = Entry & { readonly type: 'requesting' }

/** The documented errors of `ring.request()` that this workload can cause, and whether the handler may have run. */
const MAY_HAVE_RUN: Readonly<Record<string, boolean>> = {
  ERR_EMPTY_RING: false,
  ERR_BUSY: false,
  ERR_TOO_MANY_HOPS: false,
  ERR_MEMBER_LOST: true,
  ERR_TIMEOUT: true,
  ERR_NO_QUORUM: true,
  ERR_CLOSED: true,
  ERR_ABORTED: true,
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

/** The entries that change who has a key, by history and key. */
const HOLDINGS = new WeakMap<ShardingHistory, Map<number, Entry[]>>()

function holdingsOf(history: ShardingHistory, key: number): Entry[] {
  const byKey = HOLDINGS.get(history) ?? new Map<number, Entry[]>()
  const isRelevant = (entry: Entry): boolean =>
    entry.type === 'serving' || entry.type === 'received' || entry.type === 'removed'
      ? entry.key === key
      : entry.type === 'killed' || entry.type === 'left'
  const entries = byKey.get(key) ?? history.entries.filter(isRelevant)
  HOLDINGS.set(history, byKey.set(key, entries))
  return entries
}

/** Returns the clients that served a key or had its state in a time span, or that served it last before. */
function holdersOf(history: ShardingHistory, key: number, start: number, end: number): Set<number> {
  const holders = new Set<number>()
  let latest: number | undefined
  for (const { type, client, at } of holdingsOf(history, key)) {
    if (at > end) break
    if (type === 'serving' || type === 'received') holders.add(client)
    else if (at < start) holders.delete(client)
    if (type === 'serving' && at < start) latest = client
  }
  return latest === undefined ? holders : holders.add(latest)
}

function isAbout({ keys }: Disturbance, key: number): boolean {
  return keys?.has(key) ?? true
}

function isAmong({ clients = [] }: Disturbance, some: ReadonlySet<number>): boolean {
  return clients.every((client) => some.has(client))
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
    const own = runs.get(id) ?? []
    const outcome = outcomes.get(id)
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
  const requests = entriesOf(history.entries, 'requesting')
  const starts = entriesOf(history.entries, 'started')
  for (const request of requests) {
    const outcome = outcomes.get(request.id)
    if (outcome?.type !== 'rejected') continue
    const { code, at, client } = outcome
    // A handler passes its signal on, and the request of that handler is judged itself.
    if (code === 'ERR_ABORTED' && request.parent !== undefined) continue
    const isHeldUp = (each: Request): boolean => hadFault(history, starts, each, outcome)
    const isExplained =
      code === 'ERR_CLOSED'
        ? (leaves.get(client) ?? Number.POSITIVE_INFINITY) <= at
        : code in MAY_HAVE_RUN &&
          (isHeldUp(request) || requests.filter(({ parent }) => parent === request.id).some(isHeldUp))
    if (!isExplained) yield `request ${request.id} for key ${request.key} failed with ${code} on ${where(outcome)}`
  }
}

/**
 * Returns whether a fault came between the caller and the owner of a key. A key that moves also waits for the other
 * members, each of which must confirm that it no longer has the key, and a lease needs a majority of them.
 */
function hadFault(
  history: ShardingHistory,
  starts: readonly (Entry & { type: 'started' })[],
  request: Request,
  rejection: Entry & { type: 'rejected' },
): boolean {
  const { key, client, at } = request
  const names = rejection.owners
  const holders = holdersOf(history, key, at, rejection.at)
  const owners = starts.filter(({ name }) => names.includes(name))
  const isMoving =
    holders.size !== 1 ||
    new Set(names).size > 1 ||
    !holders.has(owners.findLast((owner) => owner.at <= rejection.at)?.client ?? -1)
  // A key's last receiver is still its owner after a crash, also for a caller that has not heard of the move.
  const receiver = entriesOf(history.entries, 'received').findLast((one) => one.key === key && one.at <= at)
  const parties = new Set([client, ...holders, ...owners.map((owner) => owner.client), receiver?.client ?? client])
  const kinds: Disturbance['kind'][] = ['absence', 'pause', 'crash', 'heavy loss', 'minority']
  if (rejection.code === 'ERR_MEMBER_LOST') kinds.push('reset')
  const needsOthers = ({ kind }: Disturbance): boolean =>
    isMoving || (kind === 'heavy loss' && history.isExclusive === true)
  return disturbancesIn(history, kinds, at, rejection.at).some(
    (each) =>
      isAbout(each, key) &&
      (isAmong(each, parties) || (needsOthers(each) && [...parties].some((party) => concerns(each, party)))),
  )
}

function* overlappingHandlers(history: ShardingHistory): Iterable<string> {
  const ends = new Map(entriesOf(history.entries, 'served').map((end) => [`${end.client} ${end.id}`, end]))
  let running: Serving[] = []
  for (const entry of history.entries) {
    if (entry.type === 'killed' || entry.type === 'left') running = running.filter((run) => run.client !== entry.client)
    if (entry.type === 'served') running = running.filter((run) => run.client !== entry.client || run.id !== entry.id)
    if (entry.type !== 'serving') continue
    for (const other of running.filter(({ key, client }) => key === entry.key && client !== entry.client)) {
      const end = ends.get(`${other.client} ${other.id}`)
      if (!mayOverlap(history, other, entry, end?.isAborted === true ? end.at : undefined, 0))
        yield `key ${entry.key} was served by ${where(entry)}, while the handler of ${where(other)} was running`
    }
    running.push(entry)
  }
}

/** Each request finds the counter as the previous one left it, wherever that ran. */
function* wrongCounts(history: ShardingHistory): Iterable<string> {
  const latest = new Map<number, Serving>()
  const counted = new Set<number>()
  const leaves = timesOf(history, 'leaving')
  for (const run of entriesOf(history.entries, 'serving')) {
    const previous = latest.get(run.key)
    const step = run.count - (previous?.count ?? 0)
    const isExact = step === 1 || (step === 0 && counted.has(run.id))
    if (!isExact && !mayHaveDiverged(history, leaves, run.key, previous?.at ?? run.at, run.at)) {
      const before = previous === undefined ? 'nothing' : `${previous.count} on ${where(previous)}`
      yield `key ${run.key} counted ${run.count} on ${where(run)}, after ${before}`
    }
    latest.set(run.key, run)
    counted.add(run.id)
  }
  for (const leave of entriesOf(history.entries, 'left')) {
    const calledAt = leaves.get(leave.client)
    const faults = disturbancesIn(
      history,
      ['absence', 'pause', 'crash', 'heavy loss', 'minority'],
      calledAt ?? leave.at,
      leave.at,
    )
    if (
      !leave.isConfirmed &&
      !faults.some((each) => concerns(each, leave.client)) &&
      hadOwner(history, calledAt ?? leave.at, leave.at)
    )
      yield `${where(leave)} left without handing its keys over`
  }
}

/** Returns whether some client was a member throughout a time span, and had not begun to leave. */
function hadOwner(history: ShardingHistory, start: number, end: number): boolean {
  const leaves = timesOf(history, 'leaving')
  const kills = timesOf(history, 'killed')
  return [...timesOf(history, 'joined')].some(
    ([client, joinedAt]) => joinedAt < start && [leaves, kills].every((times) => (times.get(client) ?? end + 1) > end),
  )
}

/** Returns whether a client that had a key was lost, or could not reach another that had it. */
function mayHaveDiverged(
  history: ShardingHistory,
  leaves: ReadonlyMap<number, number>,
  key: number,
  start: number,
  end: number,
): boolean {
  const holders = holdersOf(history, key, start, end)
  const isLost = (entry: Entry): boolean =>
    (entry.type === 'killed' || (entry.type === 'left' && !entry.isConfirmed)) &&
    holders.has(entry.client) &&
    entry.at >= start &&
    (leaves.get(entry.client) ?? entry.at) <= end
  return (
    holdingsOf(history, key).some(isLost) ||
    disturbancesIn(history, ['absence', 'pause', 'minority'], start, end).some((each) => isAmong(each, holders))
  )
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
