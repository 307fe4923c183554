import { escapeForTerminal } from 'hearsay-common'
import type { HistoryEntry, MemberHistory, ProbeFailure } from 'hearsay/unstable/admin'

/** A readable description of a history entry, or of the last acknowledged probe. */
export interface TimelineEntry {
  /** Milliseconds since the Unix epoch. */
  readonly at: number
  readonly type: HistoryEntry['type'] | 'ack'
  readonly text: string
}

/** Describes a member's history, oldest first. */
export function describeHistory(
  entries: readonly HistoryEntry[],
  lastAck: MemberHistory['lastAck'] = null,
): TimelineEntry[] {
  const lines = entries.map((entry): TimelineEntry => ({ at: entry.at, type: entry.type, text: describeEntry(entry) }))
  if (lastAck !== null) {
    const text = `last acknowledged a probe from this node, in ${lastAck.rttMs.toFixed(1)} ms`
    lines.push({ at: lastAck.at, type: 'ack', text })
  }
  return lines.sort((a, b) => a.at - b.at)
}

function describeEntry(entry: HistoryEntry): string {
  switch (entry.type) {
    case 'join':
      return `joined with incarnation ${entry.incarnation}`
    case 'leave':
      return 'left gracefully'
    case 'refute':
      return `refuted the suspicion with incarnation ${entry.incarnation}`
    case 'reap':
      return 'removed from the member list'
    case 'probe':
      return describeProbe(entry)
    case 'silence':
      return `heartbeats stopped (φ ${entry.phi.toFixed(1)}, threshold ${entry.threshold})`
    case 'suspect':
      return `suspected by ${escapeForTerminal(entry.by)}${refusalNote(entry.refused)}`
    case 'second':
      return `suspicion confirmed by ${escapeForTerminal(entry.by)}${refusalNote(entry.refused)}`
    case 'fail':
      return entry.by === null ? 'declared failed' : `declared failed by ${escapeForTerminal(entry.by)}`
    case 'transport':
      return `${entry.transport}s from this node ${entry.isUp ? 'arrive again' : 'are blocked, but the other transport works'}`
    case 'quarantine':
      return `quarantined: ${escapeForTerminal(entry.reason)}`
    case 'release':
      return 'released from quarantine'
    case 'conflict':
      return `its name is also claimed by ${escapeForTerminal(entry.claimant)}`
    case 'accused':
      return `refuted a suspicion from ${escapeForTerminal(entry.by)}`
  }
}

function refusalNote(refused: boolean): string {
  return refused ? ' (connection refused)' : ''
}

/**
 * Describes a failed probe, for example "missed a probe from this node: no ack within 1000 ms, no ack through 1 other
 * member".
 */
function describeProbe({ times, afterMs, helpers, nacks, stream }: ProbeFailure): string {
  const probes = times === 1 ? 'a probe' : `${times} probes`
  const details = [
    `no ack within ${afterMs.toFixed(0)} ms`,
    ...describeIndirectProbes(helpers, nacks),
    ...TCP_OUTCOMES[stream],
  ]
  return `missed ${probes} from this node: ${details.join(', ')}`
}

function describeIndirectProbes(helpers: number, nacks: number): string[] {
  if (helpers === 0) return ['no members available for indirect probes']
  const members = helpers === 1 ? '1 other member' : `${helpers} other members`
  return [nacks === 0 ? `no ack through ${members}` : `no ack through ${members} (${nacks} sent a nack)`]
}

const TCP_OUTCOMES: Readonly<Record<ProbeFailure['stream'], readonly string[]>> = {
  untried: [],
  silent: ['no ack over TCP'],
  refused: ['TCP connection refused'],
}
