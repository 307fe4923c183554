import type { ProbesAnswer, StatsAnswer } from '../../index.ts'

/** What an agent says at one moment. */
export interface Reading {
  readonly atMs: number
  readonly stats: StatsAnswer
  readonly probes: ProbesAnswer['members']
}

/** How busy an agent is, and who answers it how quickly. Rates are per second. */
export interface Load {
  readonly type: 'load'
  readonly packetsSent: number
  readonly packetsReceived: number
  readonly bytesSent: number
  readonly bytesReceived: number
  readonly probes: number
  readonly failedProbes: number
  readonly queuedBroadcasts: number
  readonly eventLoopLagMs: number
  readonly health: number
  readonly liveMembers: number
  readonly knownMembers: number
  readonly members: readonly MemberLoad[]
}

/** How a member answers. Null for what is not known. */
interface MemberLoad {
  readonly name: string
  readonly status: string
  /** Of the last probe that it has answered straight away. */
  readonly rttMs: number | null
  /** Since then, ms. */
  readonly silentMs: number | null
  /** How suspicious its silence is, where heartbeats are heard. */
  readonly phi: number | null
}

/** By what members are sorted, the worst first; names as in the alphabet. */
export const SORTS = ['rtt', 'silence', 'phi', 'name'] as const
/** One of {@link SORTS}. */
export type Sort = (typeof SORTS)[number]

const COUNTERS = ['packetsSent', 'packetsReceived', 'bytesSent', 'bytesReceived', 'probes', 'failedProbes'] as const

/** What has happened between two readings, a second. */
export function loadBetween(before: Reading, after: Reading, now: number, sort: Sort): Load {
  const seconds = Math.max(after.atMs - before.atMs, 1) / 1000
  const rates = COUNTERS.map((name) => [name, Math.max(0, after.stats[name] - before.stats[name]) / seconds])
  const { queuedBroadcasts, eventLoopLagMs, health, liveMembers, knownMembers } = after.stats
  const members = after.probes.map(({ name, status, answered, phi }) => ({
    name,
    status,
    rttMs: answered?.rttMs ?? null,
    silentMs: answered === null ? null : Math.max(0, now - answered.at),
    phi,
  }))
  return {
    type: 'load',
    ...(Object.fromEntries(rates) as Record<(typeof COUNTERS)[number], number>),
    queuedBroadcasts,
    eventLoopLagMs,
    health,
    liveMembers,
    knownMembers,
    members: members.toSorted(ORDERS[sort]),
  }
}

const ORDERS: Readonly<Record<Sort, (a: MemberLoad, b: MemberLoad) => number>> = {
  rtt: (a, b) => worstFirst(a.rttMs, b.rttMs) || byName(a, b),
  silence: (a, b) => worstFirst(a.silentMs, b.silentMs) || byName(a, b),
  phi: (a, b) => worstFirst(a.phi, b.phi) || byName(a, b),
  name: byName,
}

/** What is not known comes last. */
function worstFirst(a: number | null, b: number | null): number {
  return (b ?? -1) - (a ?? -1)
}

function byName(a: MemberLoad, b: MemberLoad): number {
  return a.name < b.name ? -1 : 1
}
