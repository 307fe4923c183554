import type { HistoryEntry, Member } from 'hearsay'
import { formatDurationUnits } from 'hearsay/internal/base'

/** A time range, in milliseconds since the Unix epoch. */
export interface Span {
  readonly from: number
  readonly to: number
}

/** The evidence from which a member's status is explained. */
export interface Evidence {
  readonly name: string
  /** Undefined if the member has been reaped. */
  readonly member: Member | undefined
  readonly entries: readonly HistoryEntry[]
  /** Milliseconds since the Unix epoch. */
  readonly now: number
  /** The member's uptime in milliseconds, if it reported one. */
  readonly upMs: number | undefined
  /** The periods in which the member considered this node suspect or failed, if it reported them. */
  readonly suspectedUs: readonly Span[] | undefined
  /** Other members that failed at about the same time. `others` is the total number of other members. */
  readonly alsoFailed: readonly string[]
  readonly others: number
}

/** An explanation and a suggested action, one sentence each. */
export interface Conclusion {
  readonly conclusion: string
  readonly advice: string
}

type EntryOfType<T extends HistoryEntry['type']> = HistoryEntry & { readonly type: T }

/** Older suspicions say nothing about a member's current state. */
const RECENT_MS = 600_000
const NO_ACTION = 'No action is needed.'

/** Explains a member's status. */
export function explain(evidence: Evidence): Conclusion {
  const { member, name } = evidence
  if (member?.self === true) return explainSelf(evidence)
  switch (member?.status) {
    case undefined:
      return {
        conclusion: `${name} was a member, and has been removed from the member list.`,
        advice: 'Start it again if it should rejoin.',
      }
    case 'alive':
      return explainAlive(evidence)
    case 'suspect':
      return explainSuspect(evidence)
    case 'failed':
      return explainFailed(evidence)
    case 'leaving':
      return { conclusion: `${name} is leaving gracefully.`, advice: NO_ACTION }
    case 'left':
      return {
        conclusion: `${name} left gracefully${elapsed(evidence, 'leave', (time) => `, ${time} ago`)}.`,
        advice: 'Start it again if it should rejoin.',
      }
  }
}

function explainSelf({ name, entries, now }: Evidence): Conclusion {
  const accused = entries.filter((entry) => entry.type === 'accused').filter(({ at }) => now - at < RECENT_MS)
  if (accused.length === 0)
    return { conclusion: `${name} is this node, and has not been suspected recently.`, advice: NO_ACTION }
  const by = formatList([...new Set(accused.map((entry) => entry.by))])
  const conclusion = `${name} is this node: ${by} suspected it ${formatDurationUnits(now - (accused.at(-1)?.at ?? now))} ago, and it has refuted that.`
  return {
    conclusion,
    advice: 'If this recurs, this host is overloaded or its network drops packets: run "hearsay doctor".',
  }
}

function explainAlive(evidence: Evidence): Conclusion {
  const { name, member, entries, now } = evidence
  const joinedAt = entries.findLastIndex(({ type }) => type === 'join')
  const failed = last(entries.slice(0, Math.max(0, joinedAt)), 'fail')
  if (failed !== undefined) return explainReturn(evidence, failed, entries[joinedAt] as HistoryEntry)
  const blocked = (['datagram', 'stream'] as const).find((transport) => member?.transports[transport] === 'down')
  if (blocked !== undefined) {
    const [kind, protocol] = blocked === 'datagram' ? ['datagrams', 'UDP'] : ['streams', 'TCP']
    const conclusion = `${name} is alive, but ${kind} (${protocol}) from this node do not reach it.`
    return { conclusion, advice: `Allow ${protocol} to ${member?.address} in the firewalls between the two.` }
  }
  const refuted = entries.filter(({ type, at }) => type === 'refute' && now - at < RECENT_MS).length
  if (refuted === 0) return { conclusion: `${name} is alive, and has had no recent problems.`, advice: NO_ACTION }
  const times = refuted === 1 ? 'once' : `${refuted} times`
  const conclusion = `${name} is alive: it was suspected ${times} in the last ten minutes, and refuted the suspicion.`
  return { conclusion, advice: 'If this recurs, its host is overloaded or drops packets: run "hearsay doctor" there.' }
}

/** Explains a member that was marked as failed and is alive again. */
function explainReturn(evidence: Evidence, failed: EntryOfType<'fail'>, joined: HistoryEntry): Conclusion {
  const { name, now, upMs, suspectedUs } = evidence
  const suspectedAt = suspectedSince(evidence.entries, failed)
  const since = `${name} has been alive again for ${formatDurationUnits(now - joined.at)}, after being marked failed for ${formatDurationUnits(joined.at - failed.at)}`
  if (upMs === undefined) {
    return {
      conclusion: `${since}.`,
      advice: `Check its log for the cause: it does not respond to diagnostic queries.`,
    }
  }
  if (now - upMs > suspectedAt) {
    const cause = wasRefused(evidence, failed.at)
      ? 'its process had exited'
      : 'its process had exited or its host was down'
    return { conclusion: `${since}: ${cause}, and it was restarted.`, advice: 'Check its log for why it stopped.' }
  }
  const isMutual = suspectedUs?.some(({ from, to }) => from < joined.at && to > suspectedAt) === true
  if (!isMutual) {
    const conclusion = `${since}: its process was not restarted and never suspected this node, so it was paused, or only its responses were lost.`
    return { conclusion, advice: 'Check whether its host was stopped, suspended or overloaded at that time.' }
  }
  const conclusion = `${since}: its process kept running and could not reach this node either, so the network was partitioned.`
  return {
    conclusion,
    advice: 'Check the switches and firewalls between the two for that period; the members need no action.',
  }
}

function explainSuspect(evidence: Evidence): Conclusion {
  const suspicion = last(evidence.entries, 'suspect')
  const since = elapsed(evidence, 'suspect', (time) => `, for ${time}`)
  const by = suspicion === undefined ? '' : ` by ${suspicion.by}${since}`
  const conclusion = `${evidence.name} is suspected${by}: it missed a probe, and has not refuted the suspicion yet.`
  return { conclusion, advice: 'Wait: within about 30 seconds it will refute the suspicion or be marked failed.' }
}

function explainFailed(evidence: Evidence): Conclusion {
  const { name, member, alsoFailed, others } = evidence
  const since = `${name} was marked failed${elapsed(evidence, 'fail', (time) => ` ${time} ago`)}`
  if (wasRefused(evidence, last(evidence.entries, 'fail')?.at ?? 0)) {
    const advice = 'Check its log for why it exited, and restart it.'
    return {
      conclusion: `${since}: its host refuses connections on ${member?.address}, so its process has exited.`,
      advice,
    }
  }
  if (others > 0 && alsoFailed.length === others) {
    const conclusion = `${since}, as was every other member at about that time: this node is the one that is isolated.`
    return {
      conclusion,
      advice: 'Check the network of this host. The members reconnect automatically once it works.',
    }
  }
  if (alsoFailed.length > 0) {
    const conclusion = `${since}, as was ${formatList(alsoFailed)} at about that time: a host or network that they share is down.`
    return { conclusion, advice: 'Check what they share: a switch, a rack or a zone.' }
  }
  const conclusion = `${since}: it responds to neither direct nor indirect probes, so its host is down or paused, or the network to it is partitioned.`
  return {
    conclusion,
    advice: `Check whether its host responds ("ping ${member?.host}"), and if so, run "hearsay status" there.`,
  }
}

/** Observations within this window are attributed to the same incident, in milliseconds. */
export const INCIDENT_WINDOW_MS = 60_000

/** Returns when the suspicion that led to the failure began. */
function suspectedSince(entries: readonly HistoryEntry[], failed: EntryOfType<'fail'>): number {
  return last(entries.slice(0, entries.indexOf(failed)), 'suspect')?.at ?? failed.at
}

/** Returns whether the member's host refused a connection shortly before the failure. */
function wasRefused({ entries }: Evidence, failedAt: number): boolean {
  const before = entries.filter(({ at }) => at <= failedAt && at > failedAt - INCIDENT_WINDOW_MS)
  return before.some(
    (entry) =>
      (entry.type === 'probe' && entry.stream === 'refused') ||
      ((entry.type === 'suspect' || entry.type === 'second') && entry.refused),
  )
}

function last<T extends HistoryEntry['type']>(entries: readonly HistoryEntry[], type: T): EntryOfType<T> | undefined {
  return entries.findLast((entry): entry is EntryOfType<T> => entry.type === type)
}

/** Formats the time since the last entry of a type. Returns an empty string if there is none. */
function elapsed({ entries, now }: Evidence, type: HistoryEntry['type'], text: (duration: string) => string): string {
  const entry = last(entries, type)
  return entry === undefined ? '' : text(formatDurationUnits(now - entry.at))
}

function formatList(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}
