import { type Checker, type History, type Process, seconds, type StateView } from '../history.ts'
import { MINUTE } from '../plan.ts'
import { hadDiskFault } from './disk-faults.ts'
import { type Anomaly, type Contents, describe, mayReplace, type Reading, type Write } from './ledger.ts'

const AGGREGATE_TOLERANCE = 0.01

/** The checkers for stores, CRDTs, aggregates and payloads. */
export const STATE_CHECKERS: readonly Checker[] = [
  { name: 'stores converge', withinMs: 2 * MINUTE, violations: (history) => divergent(history, 'stores') },
  { name: 'CRDTs converge', withinMs: 2 * MINUTE, violations: divergentCrdts },
  { name: 'no acknowledged write is lost', withinMs: 2 * MINUTE, violations: lostWrites },
  { name: 'no deleted value returns', violations: returnedValues },
  { name: 'every value was written', violations: (history) => anomalies(history, 'unwritten') },
  { name: 'every quarantine has a cause', violations: (history) => anomalies(history, 'quarantined') },
  { name: 'unknown is never empty', violations: (history) => anomalies(history, 'unready') },
  { name: 'a reachable peer confirms everything', violations: needlessDoubts },
  { name: 'nothing is oversold', violations: oversold },
  { name: 'all stock can be sold', violations: unsoldStock },
  { name: 'limits apply when writing', violations: wrongLimits },
  { name: 'aggregates are right', withinMs: 2 * MINUTE, violations: wrongAggregates },
  { name: 'payloads arrive intact', violations: wrongFetches },
]

function* views({ live }: History): Iterable<StateView & { name: string }> {
  for (const { name, view } of live) if (view?.state !== undefined) yield { name, ...view.state }
}

function* anomalies({ ledger }: History, kind: Anomaly['kind']): Iterable<string> {
  for (const anomaly of ledger.anomalies) if (anomaly.kind === kind) yield anomaly.text
}

function* divergent(history: History, kind: 'stores' | 'crdts'): Iterable<string> {
  const [first, ...others] = views(history)
  for (const [object, { contents, digest }] of first?.[kind] ?? []) {
    for (const view of others) {
      const other = view[kind].get(object) as Reading
      for (const key of new Set([...contents.keys(), ...other.contents.keys()])) {
        const [own, theirs] = [contents, other.contents].map((each) => each.get(key)?.toSorted().join())
        if (own !== theirs) yield `${object}[${key}] is ${own} on ${first?.name}, and ${theirs} on ${view.name}`
      }
      if (digest !== other.digest) yield `the digests of ${object} differ on ${first?.name} and ${view.name}`
    }
  }
}

function* divergentCrdts(history: History): Iterable<string> {
  yield* divergent(history, 'crdts')
  const [first] = views(history)
  for (const { name, escrows } of views(history)) {
    for (const [object, value] of escrows) {
      const expected = mayBeLost(history, object) ? first?.escrows.get(object) : unsold(history, object)
      if (value !== expected) yield `${object} is ${value} on ${name}, not ${expected}`
    }
  }
}

function* lostWrites(history: History): Iterable<string> {
  const { ledger } = history
  yield* anomalies(history, 'unread')
  for (const { name, at, stores, crdts } of views(history)) {
    for (const write of ledger.writes) {
      if (write.isExcused || write.value === undefined) continue
      const { contents } = (stores.get(write.object) ?? crdts.get(write.object)) as Reading
      if (isShown(write, contents) || write.mayExpireAt <= at) continue
      // By time, only a write that is still there, or that leaves nothing to see, explains the absence of another.
      const isWinner = (other: Write): boolean =>
        other.isLastWriter !== true ||
        other.value === undefined ||
        other.mayExpireAt <= at ||
        other.wasQuarantined ||
        isShown(other, contents)
      if (!ledger.writesTo(write.object, write.key).some((other) => mayReplace(other, write) && isWinner(other)))
        yield `${name} lacks ${describe(write)}`
    }
  }
}

function isShown({ key, value }: Write, contents: Contents): boolean {
  return value !== undefined && contents.get(key)?.includes(value) === true
}

/** No replica may ever go back to a value that it has seen replaced. Once they have converged, none may show one. */
function* returnedValues(history: History): Iterable<string> {
  const { ledger } = history
  yield* anomalies(history, 'returned')
  for (const { name, at, stores, crdts } of views(history)) {
    for (const write of ledger.writes) {
      const { contents } = (stores.get(write.object) ?? crdts.get(write.object)) as Reading
      if (!isShown(write, contents) || ledger.find(write.object, write.key, write.value ?? '') !== write) continue
      if (write.mustExpireAt < at) yield `${name} still shows ${describe(write)} at ${seconds(at)}`
      for (const other of ledger.writesTo(write.object, write.key)) {
        if (!other.isExcused && other.replaced.has(write))
          yield `${name} shows ${describe(write)} despite ${describe(other)}`
      }
    }
  }
}

/** Returns whether a peer ran, could be reached and could write throughout a time span. */
function wasAvailable({ timeline }: History, process: Process, peer: Process, from: number, to: number): boolean {
  return (
    runsUntil(peer, to) &&
    timeline.between(process, peer, from, to).length === 0 &&
    ![process, peer].some((each) => hadDiskFault(each, from, to))
  )
}

function runsUntil({ end }: Process, at: number): boolean {
  return end === undefined || end.at > at
}

/** The kinds of state that any one peer can take over. The others need particular members. */
const TRANSFERABLE = ['store', 'crdt']

/** With a peer that is ready and stays, `leave()` reports nothing, and a write for two replicas does not time out. */
function* needlessDoubts(history: History): Iterable<string> {
  const { processes, timeline, skews } = history
  for (const process of processes) {
    const { name, end, leave } = process
    if (end === undefined || leave === undefined) continue
    const peer = leave.readyPeers.find((each) => wasAvailable(history, process, each, end.at, leave.at))
    const hadSkew = skews.some(({ from, to }) => from <= leave.at && to >= end.at)
    const missedAny =
      timeline.around(process, end.at, leave.at).length > 0 ||
      processes.some((each) => hadDiskFault(each, end.at, leave.at))
    for (const { kind, name: object, reason } of peer === undefined ? [] : leave.unconfirmed) {
      if (kind === 'store' && hadSkew) continue
      if (object.endsWith('stock') && mayLackWitnesses(history, process, object, end.at, leave.at)) continue
      if (kind === 'quarantine' ? process.mayQuarantine : !TRANSFERABLE.includes(kind) && missedAny) continue
      yield `${name} left at ${seconds(end.at)} beside ${peer?.name}, and reported ${kind} "${object}" (${reason})`
    }
  }
  for (const { process, startedAt, at } of history.timeouts) {
    const hasPeer = processes.some(
      (peer) =>
        peer !== process && (peer.settledAt ?? at) <= startedAt && wasAvailable(history, process, peer, startedAt, at),
    )
    const hadSkew = skews.some(({ from, to }) => from <= at && to >= startedAt)
    if (hasPeer && !hadSkew && runsUntil(process, at))
      yield `a write for two replicas on ${process.name} timed out at ${seconds(at)}`
  }
}

/** A stock's reserve needs half of its witnesses, of which there are two or more. */
function mayLackWitnesses(
  { processes, timeline }: History,
  process: Process,
  object: string,
  from: number,
  to: number,
): boolean {
  const isLost = (other: Process): boolean =>
    other !== process &&
    (timeline.between(process, other, from, to).length > 0 ||
      (timeline.haveMet(process, other) && mayLose(other, object) && !runsUntil(other, to)))
  return processes.filter(isLost).length >= 2
}

function unsold({ sales }: History, object: string): number {
  return sales.reduce((sum, { name, added, sold }) => (name === object ? sum + added - sold : sum), 0)
}

/** Returns whether a process ended without handing an object over. */
function mayLose({ end, leave }: Process, object: string): boolean {
  return end !== undefined && (leave?.unconfirmed.some(({ name }) => name === object) ?? true)
}

function mayBeLost({ processes }: History, object: string): boolean {
  return processes.some((process) => mayLose(process, object))
}

function* oversold({ sales }: History): Iterable<string> {
  const left = new Map<string, number>()
  for (const { name, added, sold } of sales) {
    const rest = (left.get(name) ?? 0) + added - sold
    if (rest < 0) yield `${name} was oversold by ${-rest}`
    left.set(name, rest)
  }
}

function* unsoldStock(history: History): Iterable<string> {
  for (const object of new Set(history.isSoldOut ? history.sales.map(({ name }) => name) : [])) {
    const rest = unsold(history, object)
    if (rest > 0 && !mayBeLost(history, object)) yield `${rest} units of ${object} cannot be sold`
  }
}

function* wrongLimits({ limits }: History): Iterable<string> {
  for (const { what, exceeded, error, hadEffect } of limits) {
    if (exceeded === undefined) {
      if (error !== undefined || !hadEffect) yield `${what} did not replicate: ${error ?? 'no error'}`
    } else if (error === undefined || hadEffect) yield `${what} was not refused without any change`
    else if (!new RegExp(`\\b(${exceeded}|${exceeded / 2 ** 20} MiB)\\b`).test(error.replaceAll(',', '')))
      yield `the error for ${what} does not name the limit of ${exceeded}: ${error}`
  }
}

function* wrongAggregates(history: History): Iterable<string> {
  const loads = history.live.map(({ load }) => load)
  const sum = loads.reduce((all, load) => all + load, 0)
  const expected = {
    nodes: loads.length,
    sum,
    mean: sum / loads.length,
    min: Math.min(...loads),
    max: Math.max(...loads),
  }
  for (const { name, aggregate } of views(history)) {
    for (const [field, value] of Object.entries(aggregate ?? {}) as [keyof typeof expected, number | undefined][]) {
      if (!(Math.abs((value ?? 0) / expected[field] - 1) <= AGGREGATE_TOLERANCE))
        yield `the ${field} is ${value} on ${name}, not ${expected[field]}`
    }
  }
}

function* wrongFetches(history: History): Iterable<string> {
  for (const { id, holders } of history.payloads) {
    if (!holders.some((holder) => holder.end === undefined || mayLose(holder, id)))
      yield `payload ${id} is gone, although ${holders.map(({ name }) => name).join()} left without reporting it`
  }
  for (const { process, holders, startedAt, result } of history.fetches) {
    if (result === undefined || result.is === 'intact') continue
    if (
      result.is === 'damaged' ||
      holders.some((holder) => wasAvailable(history, process, holder, startedAt, result.at))
    )
      yield `the payload that ${process.name} fetched at ${seconds(startedAt)} was ${result.is}`
  }
}
