import { isDeepStrictEqual } from 'node:util'
import { CATALOG_CHECKERS } from './catalog.ts'
import {
  type Arrival,
  type Checker,
  type Gap,
  type History,
  type MemberEvent,
  type Process,
  type Published,
  seconds,
  type Subscription,
} from './history.ts'
import { MAILBOX_CHECKERS } from './mailbox.ts'
import { MINUTE, SECOND } from './plan.ts'
import { SHARDING_RUN_CHECKERS } from './sharding/checkers.ts'
import { STATE_CHECKERS } from './state/checkers.ts'
import { type Cause, OUTAGES, PROMPT_MS } from './timeline.ts'
import { WARNING_CHECKERS } from './warnings.ts'

/** The limits that the documentation states. They are not imported, so that a changed default is noticed. */
const RETENTION_MS = 60 * SECOND
const SNAPSHOT_RETRY_MS = 30 * SECOND
const EVENT_BUFFER = 512
/** A generous reading of "one network delay", and of the "most recent" events that a snapshot can lack after a crash. */
const MOMENT_MS = SECOND

/** All checkers. */
export const CHECKERS: readonly Checker[] = [
  { name: 'member lists converge', withinMs: 2 * MINUTE, violations: divergentMembers },
  { name: 'one member event per change', violations: wrongMemberEvents },
  { name: 'only an unreachable member fails', violations: ({ timeline }) => timeline.falseVerdicts },
  { name: 'incarnations never decrease', violations: ({ regressions }) => regressions },
  { name: 'gossip queues drain', withinMs: 2 * MINUTE, violations: undrainedQueues },
  { name: 'user events arrive at most once', violations: (history) => repeats(history, 'userEvents') },
  { name: 'user events arrive after a heal', withinMs: 5 * MINUTE, violations: missingUserEvents },
  { name: 'queries run at most once', violations: wrongQueries },
  { name: 'messages arrive at most once', violations: duplicateMessages },
  { name: 'publisher order', violations: reorderedMessages },
  { name: 'causal order', violations: effectsBeforeCauses },
  { name: 'a message or a gap', withinMs: 2 * MINUTE, violations: silentLosses },
  { name: 'gap counts are exact', violations: wrongGapCounts },
  { name: 'every gap has a cause', violations: needlessGaps },
  { name: 'prompt delivery', violations: lateMessages },
  { name: 'no history for a late subscriber', violations: oldMessages },
  ...CATALOG_CHECKERS,
  ...STATE_CHECKERS,
  ...SHARDING_RUN_CHECKERS,
  ...MAILBOX_CHECKERS,
  ...WARNING_CHECKERS,
  { name: 'no honest member is blamed', violations: ({ blames }) => blames },
  { name: 'no errors', violations: errors },
  { name: 'every promise settles', withinMs: 2 * MINUTE, violations: pendingCalls },
]

// Membership

function isListedLive(status: string): boolean {
  return status !== 'failed' && status !== 'left'
}

function* divergentMembers({ live }: History): Iterable<string> {
  const expected = live.map(
    ({ name, instance, address, version }) => `${name} ${instance} ${address} v${version} alive`,
  )
  for (const { name, view } of live) {
    const listed = (view?.members ?? [])
      .filter(({ status }) => isListedLive(status))
      .map(
        (member) => `${member.name} ${member.instance} ${member.address} v${member.tags['version']} ${member.status}`,
      )
    for (const row of listed) if (!expected.includes(row)) yield `${name} lists "${row}"`
    for (const row of expected) if (!listed.includes(row)) yield `${name} does not list "${row}"`
  }
}

/** The events that can follow each event about a member. A failed member can turn out to have left. */
const NEXT_EVENTS: Readonly<Record<MemberEvent['type'], readonly MemberEvent['type'][]>> = {
  join: ['update', 'leave', 'fail'],
  update: ['update', 'leave', 'fail'],
  fail: ['join', 'leave', 'reap'],
  leave: ['join', 'reap'],
  reap: ['join'],
}

function* wrongMemberEvents({ processes }: History): Iterable<string> {
  for (const { name, memberEvents, view, end } of processes) {
    const latest = new Map<string, MemberEvent>()
    for (const event of memberEvents) {
      const previous = latest.get(event.member.name)
      const problem = problemOf(event, previous)
      if (problem !== undefined)
        yield `${name} emitted ${event.type} for ${event.member.name} at ${seconds(event.at)} ${problem}`
      latest.set(event.member.name, event)
    }
    if (end !== undefined || view?.isClosed !== false) continue
    const byEvents = [...latest.values()].filter(({ type }) => type === 'join' || type === 'update')
    const byList = view.members.filter((member) => member.name !== name && isListedLive(member.status))
    const [emitted, listed] = [byEvents.map(({ member }) => member), byList].map((members) =>
      members.map((member) => `${member.name} ${member.instance} v${member.tags['version']}`).sort(),
    )
    if (!isDeepStrictEqual(emitted, listed))
      yield `${name} lists [${listed?.join()}], but its events add up to [${emitted?.join()}]`
  }
}

function problemOf({ type, member }: MemberEvent, previous: MemberEvent | undefined): string | undefined {
  if (!NEXT_EVENTS[previous?.type ?? 'reap'].includes(type)) return `after ${previous?.type ?? 'no event'}`
  if (previous === undefined || previous.member.instance !== member.instance) return undefined
  const change = Number(member.tags['version']) - Number(previous.member.tags['version'])
  if (change < 0) return 'with older tags than before'
  return type === 'update' && change === 0 ? 'without a change' : undefined
}

/** On a lossy network, the queues are rarely all empty at once, but each must be empty from time to time. */
function* undrainedQueues({ live, rounds }: History): Iterable<string> {
  const healedAt = rounds.at(-1)?.healedAt ?? 0
  for (const { name, drainedAt } of live)
    if (drainedAt < healedAt) yield `the queue of ${name} has not been empty since ${seconds(drainedAt)}`
}

// User events and queries

/** Returns the arrivals that a process's snapshot is sure to reflect. A power cut loses whatever was not synced, and a bad disk what it refused. */
function remembered({ predecessor }: Process, kind: 'userEvents' | 'queries'): Arrival[] {
  if (predecessor?.end === undefined || predecessor.end.how === 'power cut') return []
  if (predecessor.diskFaults.some(({ to }) => to + SNAPSHOT_RETRY_MS >= (predecessor.end?.at ?? 0))) return []
  const { how, at: endedAt } = predecessor.end
  const own = predecessor[kind].filter(({ at }) => how === 'leave' || at < endedAt - MOMENT_MS)
  return [...remembered(predecessor, kind), ...own]
}

function* repeats({ processes }: History, kind: 'userEvents' | 'queries'): Iterable<string> {
  for (const process of processes) {
    const seen = new Map(remembered(process, kind).map(({ id, at }) => [id, at]))
    for (const { id, at } of process[kind]) {
      const first = seen.get(id)
      if (first !== undefined) yield `${process.name} got number ${id} at ${seconds(first)} and at ${seconds(at)}`
      seen.set(id, at)
    }
  }
}

/** An event is owed if a live member has it, it is newer than all from before the node's join, and it is still buffered. */
function* missingUserEvents({ live, userEvents }: History): Iterable<string> {
  const known = new Set(live.flatMap((process) => process.userEvents.map(({ id }) => id)))
  const latestBefore = (time: number): number =>
    Math.max(0, ...userEvents.filter(({ at }) => at <= time).map(({ ltime }) => ltime))
  const expired = latestBefore(Number.POSITIVE_INFINITY) - EVENT_BUFFER + 1
  for (const { name, settledAt, userEvents: arrivals } of live) {
    if (settledAt === undefined) continue
    const floor = Math.max(expired, latestBefore(settledAt))
    const got = new Set(arrivals.map(({ id }) => id))
    for (const [id, { ltime, at }] of userEvents.entries()) {
      if (known.has(id) && ltime > floor && !got.has(id)) yield `${name} lacks event ${id}, sent at ${seconds(at)}`
    }
  }
}

function* wrongQueries(history: History): Iterable<string> {
  yield* repeats(history, 'queries')
  for (const { name, queries } of history.processes) {
    for (const { id } of queries) {
      if ((history.queries[id]?.only ?? name) !== name) yield `${name} ran query ${id}, which was for another member`
    }
  }
  for (const [id, { responders }] of history.queries.entries()) {
    if (new Set(responders).size < responders.length) yield `query ${id} got responses from [${responders.join()}]`
  }
}

// Topics and broadcasts

function subscriber({ process, topic }: Subscription): string {
  return `${process.name} on "${topic}"`
}

function label({ process, sequence, at }: Published): string {
  return `message ${sequence} of ${process.name} (published at ${seconds(at)})`
}

function deliveries({ received }: Subscription): { message: Published; at: number }[] {
  return received.flatMap(({ message, at }) => (message === undefined ? [] : [{ message, at }]))
}

function gaps({ received }: Subscription): (Gap & { at: number })[] {
  return received.flatMap(({ gap, at }) => (gap === undefined ? [] : [{ ...gap, at }]))
}

function isInRange({ sequence: first, missed = 0 }: Gap, { sequence = 0 }: Published): boolean {
  return first !== undefined && sequence >= first && sequence < first + missed
}

/** Returns whether a gap tells the subscriber that it may have missed a message. */
function covers(gap: Gap & { at: number }, message: Published): boolean {
  if (gap.at < message.at) return false
  if (gap.from !== undefined && gap.from !== message.process.name) return false
  return gap.sequence === undefined || isInRange(gap, message)
}

function* duplicateMessages({ subscriptions }: History): Iterable<string> {
  for (const subscription of subscriptions) {
    const seen = new Set<Published>()
    for (const { message, at } of deliveries(subscription)) {
      if (seen.has(message)) yield `${subscriber(subscription)} got ${label(message)} again at ${seconds(at)}`
      seen.add(message)
    }
  }
}

function* reorderedMessages({ subscriptions }: History): Iterable<string> {
  for (const subscription of subscriptions.filter(({ order }) => order !== 'none')) {
    const latest = new Map<Process, Published>()
    for (const { message } of deliveries(subscription)) {
      const previous = latest.get(message.process)
      if (previous !== undefined && previous.id > message.id) {
        yield `${subscriber(subscription)} got ${label(message)} after ${label(previous)}`
      }
      latest.set(message.process, message)
    }
  }
}

/** A cause may come late only if a gap had announced that it might be missing. */
function* effectsBeforeCauses({ subscriptions }: History): Iterable<string> {
  const causal = subscriptions.filter(({ order }) => order === 'causal')
  const sources = new Map(causal.map(({ process, received }) => [process, received]))
  for (const subscription of causal) {
    const delivered = deliveries(subscription)
    const positions = new Map(delivered.map(({ message }, position) => [message, position]))
    const reported = gaps(subscription)
    /** How much of what each publisher had received is known to precede its later messages here. */
    const checked = new Map<Process, number>()
    for (const [position, { message, at }] of delivered.entries()) {
      const causes = sources.get(message.process)?.slice(checked.get(message.process) ?? 0, message.seen) ?? []
      checked.set(message.process, message.seen)
      for (const { message: cause } of causes) {
        if (cause === undefined || (positions.get(cause) ?? -1) < position) continue
        if (reported.some((gap) => gap.at <= at && covers(gap, cause))) continue
        yield `${subscriber(subscription)} got ${label(message)} at ${seconds(at)}, before its cause, ${label(cause)}`
      }
    }
  }
}

/** Returns the messages that were published after a subscription began, and that it has not got. */
function undelivered({ published }: History, subscription: Subscription): Published[] {
  const got = new Set(subscription.received.map(({ message }) => message))
  return published.filter(
    (message) => message.topic === subscription.topic && message.id >= subscription.firstId && !got.has(message),
  )
}

/** The documented exception is a publisher that is gone without a clean leave, before any surviving member has heard from it on the topic. */
function* silentLosses(history: History): Iterable<string> {
  const live = history.subscriptions.filter(({ process }) => process.end === undefined)
  const isKnown = ({ process, topic }: Published): boolean =>
    process.end === undefined ||
    (process.leave?.unconfirmed.length === 0 &&
      history.timeline.around(process, process.startedAt, process.leave.at).length === 0) ||
    live.some((other) => other.topic === topic && other.received.some(({ message }) => message?.process === process))
  for (const subscription of live) {
    const reported = gaps(subscription)
    const lost = undelivered(history, subscription).filter(
      (message) =>
        message.resolvedAt !== undefined && !reported.some((gap) => covers(gap, message)) && isKnown(message),
    )
    if (lost.length === 0) continue
    yield `${subscriber(subscription)} has no gap for ${lost.length} missing, such as ${label(lost[0] as Published)}`
  }
}

function* wrongGapCounts(history: History): Iterable<string> {
  for (const subscription of history.subscriptions) {
    const reported = gaps(subscription)
    if (reported.length === 0) continue
    const got = new Set(subscription.received.map(({ message }) => message))
    const missing = new Set(history.published.filter((m) => m.topic === subscription.topic && !got.has(m)))
    for (const gap of reported.filter(({ sequence }) => sequence !== undefined)) {
      // A gap names its publisher, so it can be about any process that had the name.
      const ranges = history.processes
        .filter(({ name }) => name === gap.from)
        .map((process) => [...missing].filter((m) => m.process === process && m.at <= gap.at && isInRange(gap, m)))
      const range = ranges.findLast(({ length }) => length > 0 && length === gap.missed)
      if (range === undefined) yield `${subscriber(subscription)} did not miss exactly ${JSON.stringify(gap)}`
      for (const message of range ?? []) missing.delete(message)
    }
  }
}

function* needlessGaps(history: History): Iterable<string> {
  for (const subscription of history.subscriptions) {
    for (const gap of gaps(subscription)) {
      if (!hasCause(history, subscription, gap)) yield `${subscriber(subscription)} got ${JSON.stringify(gap)}`
    }
  }
}

/** Only an overflow, a publisher's unclean end, or an outage between the two that outlasts the retention can cause a gap. */
function hasCause(history: History, { process, topic, overflow }: Subscription, gap: Gap & { at: number }): boolean {
  if (gap.reason === 'slow') return overflow === 'drop'
  if (gap.reason !== 'lost' && gap.reason !== 'unconfirmed') return false
  const { timeline, published } = history
  const messages = published.filter((message) => message.topic === topic && covers(gap, message))
  return [...new Set(messages.map((message) => message.process))].some((publisher) => {
    const { end, leave } = publisher
    if (end !== undefined && end.at <= gap.at) {
      const until = leave?.at ?? gap.at
      const outages =
        process.startedAt < end.at
          ? timeline.between(process, publisher, end.at, until)
          : timeline.around(publisher, end.at, until)
      if (end.how !== 'leave' || outages.length > 0) return true
    }
    const causes = timeline.between(process, publisher, 0, gap.at)
    return causes.some(({ from }) => {
      const endedAt = endOfOutage(causes, from, ({ to }) => to)
      return Math.min(endedAt, gap.at) - from >= RETENTION_MS - MOMENT_MS && gap.at <= endedAt + RETENTION_MS
    })
  })
}

/** Returns the first time from `at` on that none of the causes covers. They must be in the order of their starts. */
function endOfOutage(causes: readonly Cause[], at: number, endOf: (cause: Cause) => number): number {
  return causes.reduce((end, cause) => (cause.from <= end ? Math.max(end, endOf(cause)) : end), at)
}

/**
 * A message or its gap arrives promptly after it was published, after the end of an outage between its publisher and its
 * subscriber, or after their traffic has found a relay. Nothing is promised for a slow or lossy link.
 */
function* lateMessages({ subscriptions, published, timeline, rounds, live }: History): Iterable<string> {
  const since = rounds.at(-1)?.startedAt ?? 0
  const now = live[0]?.view?.at ?? 0
  for (const subscription of subscriptions) {
    const { process, topic, order, overflow } = subscription
    if (overflow !== undefined) continue
    const arrivals = new Map(deliveries(subscription).map(({ message, at }) => [message, at]))
    const reported = gaps(subscription)
    for (const message of published.slice(subscription.firstId)) {
      if (message.topic !== topic || message.at < since || message.resolvedAt === undefined) continue
      const gapAt = reported.find((gap) => covers(gap, message))?.at ?? now
      const arrivedAt = Math.min(
        arrivals.get(message) ?? now,
        gapAt,
        process.end?.at ?? now,
        message.process.end?.at ?? now,
      )
      if (arrivedAt <= message.at + PROMPT_MS) continue
      // A causal message also waits for the messages of other publishers.
      const kinds = [...OUTAGES, 'delay', 'broken link'] as const
      const causes = (
        order === 'causal'
          ? timeline.around(process, message.at - RETENTION_MS, arrivedAt, kinds)
          : timeline.between(process, message.process, message.at, arrivedAt, kinds)
      ).sort((a, b) => a.from - b.from)
      const endOf = ({ kind, from, healedAt, to }: Cause): number => {
        if (kind === 'broken link') return from + 2 * PROMPT_MS
        if (kind === 'crash') return to + RETENTION_MS
        return kind === 'partition' || kind === 'pause' ? healedAt + PROMPT_MS : to
      }
      const dueAt = endOfOutage(causes, message.at + PROMPT_MS, endOf)
      if (arrivedAt > dueAt)
        yield `${subscriber(subscription)} got ${label(message)} ${seconds(arrivedAt - dueAt)} late`
    }
  }
}

function* oldMessages({ subscriptions }: History): Iterable<string> {
  for (const subscription of subscriptions) {
    for (const { message } of deliveries(subscription)) {
      if ((message.resolvedAt ?? subscription.at) >= subscription.at - MOMENT_MS) continue
      yield `${subscriber(subscription)} subscribed at ${seconds(subscription.at)}, and got ${label(message)}`
    }
  }
}

// The node as a whole

function* errors(history: History): Iterable<string> {
  for (const { process, text } of history.errors) yield `${process.name}: ${text}`
  for (const { name, view } of history.live) if (view?.isClosed === true) yield `${name} closed by itself`
}

function* pendingCalls({ calls }: History): Iterable<string> {
  for (const { process, name, at, isSettled } of calls) {
    if (!isSettled) yield `${name}, called on ${process.name} at ${seconds(at)}, is still pending`
  }
}
