import type { Member } from 'hearsay'
import type { HistoryEntry } from 'hearsay/unstable/admin'
import { formatDurationUnits } from 'hearsay-common'
import type { OpinionResponse } from './responses.ts'

/** A time range, in milliseconds since the Unix epoch. */
export interface Span {
  readonly from: number
  readonly to: number
}

/** The evidence used to explain a member's status. */
export interface Evidence {
  readonly name: string
  /** The member whose status is explained. Undefined if it has been reaped. */
  readonly member: Member | undefined
  readonly entries: readonly HistoryEntry[]
  /** Milliseconds since the Unix epoch. */
  readonly now: number
  /** The member's uptime in milliseconds, if it reported one. */
  readonly upMs: number | undefined
  /**
   * The periods during which the member considered this node suspect or failed. Undefined if the member did not report
   * them.
   */
  readonly suspectedUs: readonly Span[] | undefined
  /** Reports from a few live members about the member that is being diagnosed. */
  readonly witnesses: readonly (OpinionResponse & { readonly from: string })[]
  /** Other members that went silent at about the same time as this member. */
  readonly alsoFailed: readonly string[]
  readonly others: number
  /** How many packets this node could not decrypt since it started. */
  readonly undecrypted?: number | undefined
  /** Why this node has refused other nodes in strict mode. Each reason is one sentence. */
  readonly refusals?: readonly string[]
}

/** An explanation and a suggested action, one sentence each. */
export interface Conclusion {
  readonly conclusion: string
  readonly advice: string
  /** Whether the reported cause is inferred rather than observed. */
  readonly isGuess: boolean
}

type Explanation = Omit<Conclusion, 'isGuess'> & { readonly isGuess?: true }

type EntryOfType<T extends HistoryEntry['type']> = HistoryEntry & { readonly type: T }

/** Suspicions older than this are left out when explaining a member's status. */
const RECENT_MS = 600_000
const NO_ACTION = 'No action is needed.'

/** Explains a member's status. */
export function explain(evidence: Evidence): Conclusion {
  const { member, refusals = [] } = evidence
  const status = { isGuess: false, ...explainStatus(evidence) }
  const isMissing = member === undefined || member.status === 'failed' || member.status === 'left'
  return isMissing ? { ...status, conclusion: [status.conclusion, ...refusals].join(' ') } : status
}

function explainStatus(evidence: Evidence): Explanation {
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

function explainSelf({ name, entries, now }: Evidence): Explanation {
  const accused = entries.filter((entry) => entry.type === 'accused').filter(({ at }) => now - at < RECENT_MS)
  if (accused.length === 0)
    return { conclusion: `${name} is this node, and has not been suspected recently.`, advice: NO_ACTION }
  const by = formatList([...new Set(accused.map((entry) => entry.by))])
  const conclusion = `${name} is this node: ${by} suspected it ${formatDurationUnits(now - (accused.at(-1)?.at ?? now))} ago, and it has refuted that.`
  return {
    conclusion,
    advice: 'If this recurs, this host is probably overloaded or its network drops packets: run "hearsay doctor".',
  }
}

function explainAlive(evidence: Evidence): Explanation {
  const { name, member, entries, now } = evidence
  const doubters = witnessesWith(evidence, ['suspect', 'failed'])
  if (doubters !== undefined) {
    const conclusion = `${name} is alive for this node, but suspect or failed for ${doubters}: probably it has just stopped, or cannot be reached from there.`
    return { conclusion, advice: 'Run this command again in a few seconds, with --all-views.', isGuess: true }
  }
  const joinedAt = entries.findLastIndex(({ type }) => type === 'join')
  const failed = last(entries.slice(0, Math.max(0, joinedAt)), 'fail')
  if (failed !== undefined) return explainReturn(evidence, failed, entries[joinedAt] as HistoryEntry)
  const blocked = (['datagram', 'stream'] as const).find((transport) => member?.transports[transport] === 'down')
  if (blocked !== undefined) {
    const [kind, protocol] = blocked === 'datagram' ? ['datagrams', 'UDP'] : ['streams', 'TCP']
    const conclusion = `${name} is alive, but ${kind} (${protocol}) from this node do not reach it.`
    return { conclusion, advice: `A firewall is the likely cause: allow ${protocol} to ${member?.address}.` }
  }
  const refuted = entries.filter(({ type, at }) => type === 'refute' && now - at < RECENT_MS).length
  if (refuted === 0) return { conclusion: `${name} is alive, and has had no recent problems.`, advice: NO_ACTION }
  const times = refuted === 1 ? 'once' : `${refuted} times`
  const conclusion = `${name} is alive: it was suspected ${times} in the last ten minutes, and refuted the suspicion.`
  return {
    conclusion,
    advice: 'If this recurs, its host is probably overloaded or drops packets: run "hearsay doctor" there.',
  }
}

/** Explains an earlier failure of a member that has since come back. */
function explainReturn(evidence: Evidence, failed: EntryOfType<'fail'>, joined: HistoryEntry): Explanation {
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
    const cause = wasRefused(evidence) ? 'its process had exited' : 'its process had exited or its host was down'
    return { conclusion: `${since}: ${cause}, and it was restarted.`, advice: 'Check its log for why it stopped.' }
  }
  const isMutual = suspectedUs?.some(({ from, to }) => from < joined.at && to > suspectedAt) === true
  if (!isMutual) {
    const conclusion = `${since}: its process was not restarted and never suspected this node, so probably it was paused, or only its responses were lost.`
    return {
      conclusion,
      isGuess: true,
      advice: 'Check whether its host was stopped, suspended or overloaded at that time.',
    }
  }
  const conclusion = `${since}: its process kept running and could not reach this node either, so the network was probably partitioned.`
  return {
    conclusion,
    isGuess: true,
    advice: 'Check the switches and firewalls between the two for that period; the members need no action.',
  }
}

function explainSuspect(evidence: Evidence): Explanation {
  const suspicion = last(evidence.entries, 'suspect')
  const since = elapsed(evidence, 'suspect', (time) => `, for ${time}`)
  const by = suspicion === undefined ? '' : ` by ${suspicion.by}${since}`
  const conclusion = `${evidence.name} is suspected${by}: it missed a probe, and has not refuted the suspicion yet.`
  return { conclusion, advice: 'Wait: within about 30 seconds it will refute the suspicion or be marked failed.' }
}

function explainFailed(evidence: Evidence): Explanation {
  const { name, member, alsoFailed, others } = evidence
  const since = `${name} was marked failed${elapsed(evidence, 'fail', (time) => ` ${time} ago`)}`
  const believers = witnessesWith(evidence, ['alive'])
  if (believers !== undefined)
    return guess(
      `${since}, but is alive for ${believers}: probably it has just returned, or only this node cannot reach it.`,
      `If this lasts, check the network between this host and ${member?.host}.`,
    )
  if (evidence.undecrypted && !wasRefused(evidence))
    return guess(
      `${since}, and this node has received ${evidence.undecrypted} packets that it cannot decrypt: if ${name} is running, it probably has another key.`,
      `Compare "hearsay keys list" here and on ${member?.host}. If the keys match, check that host and the network to it.`,
    )
  if (wasRefused(evidence))
    return guess(
      `${since}: its host refused connections on ${member?.address}, so its process has probably exited.`,
      'Check its log for why it exited, and restart it. If it is still running, check for a firewall.',
    )
  if (others > 0 && alsoFailed.length === others)
    return guess(
      `${since}, as was every other member at about that time: probably this node is the one that is isolated.`,
      'Check the network of this host. The members reconnect automatically once it works.',
    )
  const shared =
    alsoFailed.length === 0
      ? ''
      : ` ${formatList(alsoFailed)} went silent at about that time, possibly for the same reason.`
  return guess(
    `${since}: it responds to neither direct nor indirect probes, so probably its process is frozen, its host is down or paused, or the network to it is partitioned.${shared}`,
    `Check whether its host responds ("ping ${member?.host}"), and if so, run "hearsay status" there.`,
  )
}

function guess(conclusion: string, advice: string): Explanation {
  return { conclusion, advice, isGuess: true }
}

/** Lists the peers that report one of `statuses` for the member. Returns undefined if there are none. */
function witnessesWith({ witnesses }: Evidence, statuses: readonly OpinionResponse['status'][]): string | undefined {
  const names = witnesses.filter(({ status }) => statuses.includes(status)).map(({ from }) => from)
  return names.length === 0 ? undefined : formatList(names)
}

/** Observations count as one incident if they are less than this many milliseconds apart. */
export const INCIDENT_WINDOW_MS = 60_000

/** Returns the start time of the suspicion that led to the failure. */
function suspectedSince(entries: readonly HistoryEntry[], failed: EntryOfType<'fail'>): number {
  return last(entries.slice(0, entries.indexOf(failed)), 'suspect')?.at ?? failed.at
}

/**
 * Returns whether the member refused a connection just before its latest failure. Connection attempts by this node and
 * by its peers both count.
 */
export function wasRefused({ entries, witnesses }: Pick<Evidence, 'entries' | 'witnesses'>): boolean {
  return [entries, ...witnesses.map((witness) => witness.entries)].some(showsRefusal)
}

/** Returns whether `entries` show that the member refused a connection just before its latest failure. */
function showsRefusal(entries: readonly HistoryEntry[]): boolean {
  const untilFailure = entries.slice(0, entries.findLastIndex(({ type }) => type === 'fail') + 1)
  const before = untilFailure.slice(untilFailure.findLastIndex(({ type }) => type === 'join' || type === 'refute') + 1)
  return before.some(
    (entry) =>
      (entry.type === 'probe' && entry.stream === 'refused') ||
      ((entry.type === 'suspect' || entry.type === 'second') && entry.refused),
  )
}

function last<T extends HistoryEntry['type']>(entries: readonly HistoryEntry[], type: T): EntryOfType<T> | undefined {
  return entries.findLast((entry): entry is EntryOfType<T> => entry.type === type)
}

/**
 * Formats the time since the last history entry of the given type. Returns an empty string if there is no such entry.
 */
function elapsed({ entries, now }: Evidence, type: HistoryEntry['type'], text: (duration: string) => string): string {
  const entry = last(entries, type)
  return entry === undefined ? '' : text(formatDurationUnits(now - entry.at))
}

function formatList(names: readonly string[]): string {
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}
