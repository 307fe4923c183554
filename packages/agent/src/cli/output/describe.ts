import type { Member, MemberStatus } from 'hearsay'
import type { StormSource } from 'hearsay/unstable/admin'
import { escapeForTerminal } from 'hearsay-common'
import type { HealthStatus } from 'hearsay/plugins'
import pc from 'picocolors'
import type { AggregateInfo, EventLine, TopicGapLine } from '../../index.ts'
import { describePartition } from './describe-partition.ts'

/** Formats tags sorted by key: "role=web, zone=a". */
export function describeTags(tags: Readonly<Record<string, string>>): string {
  return Object.entries(tags)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => `${key}=${value}`)
    .join(', ')
}

/** Formats an aggregate, for example as "0.7, from 0.1 to 0.9 on 12 of 14 nodes". */
export function describeAggregate({ nodes, contributors, mean, min, max }: AggregateInfo): string {
  const [middle, from, to] = [mean.value, min, max].map((value) => Number(value.toPrecision(4)))
  return `${middle}, from ${from} to ${to} on ${contributors.value.toFixed(0)} of ${nodes.value.toFixed(0)} nodes`
}

/** Shortens text to a single line of at most 100 characters. */
export function shorten(text: string): string {
  const line = text.trim().replace(/\s+/g, ' ')
  return line.length > 100 ? `${line.slice(0, 99)}…` : line
}

/** Returns `text` in the color of `status`, which is a member status or a health status. */
export function colorStatus(status: string, text: string = status): string {
  return (COLORS[status as MemberStatus] ?? pc.white)(text)
}

const COLORS: Readonly<Record<MemberStatus | HealthStatus, (text: string) => string>> = {
  passing: pc.green,
  warning: pc.yellow,
  critical: pc.red,
  alive: pc.green,
  suspect: pc.yellow,
  leaving: pc.cyan,
  left: pc.dim,
  failed: pc.red,
}

/** Formats an event as one line, without its time. */
export function describeEvent(event: EventLine): string {
  switch (event.type) {
    case 'event':
      return `event    ${escapeForTerminal(event.event.name)} ${escapeForTerminal(event.event.text ?? `(${event.event.payload})`)}`.trimEnd()
    case 'query':
      return `query    ${escapeForTerminal(event.query.name)} from ${escapeForTerminal(event.query.from)}`
    case 'broadcast': {
      const { from, payload, text } = event.message
      return `bcast    ${escapeForTerminal(from)}: ${escapeForTerminal(text ?? `(${payload})`)}`
    }
    case 'broadcast-gap':
      return `bcast    ${describeGap(event.gap)}`
    case 'suspect':
      return `suspect  ${describeMember(event.member)}, reported by ${escapeForTerminal(event.from)}`
    case 'transport':
      return `network  ${event.transport}s ${event.isUp ? 'reach' : 'do not reach'} ${describeMember(event.member)}`
    case 'conflict':
      return `conflict ${describeMember(event.member)} is also claimed by ${event.claimant}`
    case 'partition':
    case 'linkBroken':
    case 'healing':
    case 'healed':
      return describePartition(event)
    case 'quarantine':
      return `isolated ${escapeForTerminal(`${event.quarantine.name} is quarantined: ${event.quarantine.reason}`)}`
    case 'release':
      return `released ${escapeForTerminal(event.release.name)} from quarantine`
    case 'equivocation':
      return `proof    ${escapeForTerminal(`${event.proof.name} equivocated on ${event.proof.stream}`)}`
    case 'revocation':
      return `revoked  ${escapeForTerminal(event.revocation.name ?? event.revocation.publicKey)}`
    case 'health':
      return `health   ${event.score}`
    case 'storm':
      return `storm    ${event.storm.isActive ? 'started' : 'ended'}: ${describeSources(event.storm.senders)}`
    case 'selfRefute':
      return `refuted  a suspicion with incarnation ${event.incarnation}`
    case 'warning':
      return `warning  ${event.warning.code}: ${escapeForTerminal(event.warning.message)}`
    case 'gap':
      return `gap      ${event.missed} events were missed`
    default:
      return `${event.type.padEnd(8)} ${describeOptionalMember(event)}`.trimEnd()
  }
}

const GAP_REASONS: Readonly<Record<TopicGapLine['reason'], string>> = {
  lost: 'they are no longer retained',
  unconfirmed: 'the publisher is gone, and did not confirm its last messages',
  quarantined: 'the agent has quarantined the publisher',
  slow: 'the subscriber was too slow',
  undecodable: 'they could not be decoded',
  rejected: 'the validator rejected them',
  ignored: 'the validator ignored them',
  unvalidated: 'the validator failed',
  'no-quorum': 'too few members confirmed them',
}

/** Describes the messages that a subscriber has missed. */
export function describeGap({ from, missed, reason }: TopicGapLine): string {
  const what = reason === 'unconfirmed' ? 'may have missed messages' : `missed ${missed ?? 'some'} messages`
  return `${what}${from === null ? '' : ` from ${escapeForTerminal(from)}`}: ${GAP_REASONS[reason] ?? escapeForTerminal(reason)}`
}

/**
 * Describes an event's member. The member is optional, because a newer agent may send event types that this CLI does
 * not know.
 */
function describeOptionalMember(event: { readonly member?: Member }): string {
  return event.member === undefined ? '' : describeMember(event.member)
}

function describeMember({ name, address }: Member): string {
  return `${escapeForTerminal(name)} (${address})`
}

/** Formats a timestamp as local `HH:MM:SS.mmm`. */
export function timeOfDay(at: number): string {
  const date = new Date(at)
  const pad = (n: number): string => String(n).padStart(2, '0')
  const clock = [date.getHours(), date.getMinutes(), date.getSeconds()].map(pad).join(':')
  return `${clock}.${String(date.getMilliseconds()).padStart(3, '0')}`
}

/**
 * Formats the top senders or message types during a traffic overload. Each entry shows its rate and its share of the
 * node's time, as a percentage.
 */
export function describeSources(sources: readonly StormSource[]): string {
  const describe = ({ name, rate, load }: StormSource): string =>
    `${escapeForTerminal(name)} ${rate}/s ${Math.round(100 * load)}%`
  return sources.slice(0, 3).map(describe).join(', ')
}
