import { SHARDING_CHECKERS } from '../../sharding/checkers.ts'
import type { Disturbance, ShardingHistory } from '../../sharding/history.ts'
import type { Checker, History, Process, Round } from '../history.ts'
import { CRASHES, MINUTE, PLANNED_CHANGES, SECOND } from '../plan.ts'

/** Promises continue at the end of a virtual millisecond, and timers are rounded. */
const SLACK_MS = 50
/** A node that has met no member after this long had only seeds that were gone. */
const JOIN_MS = 5 * SECOND

/** The checkers of the ring, the singleton and the cache, which also judge real processes. */
export const SHARDING_RUN_CHECKERS: readonly Checker[] = SHARDING_CHECKERS.map(({ name, isEventual, violations }) => ({
  name,
  ...(isEventual && { withinMs: 2 * MINUTE }),
  violations: (history) => (history.sharding.length === 0 ? [] : violations(shardingHistory(history))),
}))

function shardingHistory({ sharding, rounds, live, processes }: History): ShardingHistory {
  const snapshots = live.flatMap(({ view }) => view?.sharding ?? [])
  const disturbances = rounds.flatMap((round) => disturbanceOf(round, processes))
  return { entries: sharding, disturbances, snapshots, slackMs: SLACK_MS }
}

function isMemberAt({ settledAt, memberEvents, end }: Process, at: number): boolean {
  const joinedAt = Math.min(settledAt ?? Number.POSITIVE_INFINITY, memberEvents[0]?.at ?? Number.POSITIVE_INFINITY)
  return joinedAt < at && (end === undefined || end.at > at)
}

/** Overlapping leaves can stop the whole cluster. The nodes that start meanwhile form a new one. */
function disturbanceOf(round: Round, processes: readonly Process[]): Disturbance[] {
  const { faults, startedAt: from, recoveredAt: to = Number.POSITIVE_INFINITY, neededOperator } = round
  const isLastToLeave = ({ end }: Process): boolean =>
    end?.how === 'leave' && end.at >= from && end.at <= to && !processes.some((other) => isMemberAt(other, end.at))
  const foundNoSeed = ({ startedAt, memberEvents, end }: Process): boolean =>
    startedAt > from && startedAt <= to && (memberEvents[0]?.at ?? end?.at ?? to) - startedAt > JOIN_MS
  const isSplit = neededOperator || processes.some((process) => isLastToLeave(process) || foundNoSeed(process))
  const crashed = processes.filter(({ end }) => end && end.how !== 'leave' && end.at >= from && end.at <= to)
  // A node that takes the name of a crashed one, without its snapshot, is no member until that one has failed.
  const isNameTaken = (victim: Process): boolean => {
    const next = processes.slice(processes.indexOf(victim) + 1).find(({ name }) => name === victim.name)
    return next !== undefined && next.predecessor === undefined
  }
  const hasNetworkFault = faults.some(({ kind }) => ![...PLANNED_CHANGES, ...CRASHES, 'name reuse'].includes(kind))
  if (isSplit || hasNetworkFault || crashed.some(isNameTaken)) return [{ kind: 'absence', from, to }]
  return crashed.length === 0 ? [] : [{ kind: 'crash', from, to }]
}
