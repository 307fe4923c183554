import { SHARDING_CHECKERS } from '../../sharding/checkers.ts'
import type { Disturbance, ShardingHistory } from '../../sharding/history.ts'
import type { Checker, History, Round } from '../history.ts'
import { CRASHES, MINUTE, PLANNED_CHANGES } from '../plan.ts'

/** Promises continue at the end of a virtual millisecond, and timers are rounded. */
const SLACK_MS = 50

/** The checkers of the ring, the singleton and the cache, which also judge real processes. */
export const SHARDING_RUN_CHECKERS: readonly Checker[] = SHARDING_CHECKERS.map(({ name, isEventual, violations }) => ({
  name,
  ...(isEventual && { withinMs: 2 * MINUTE }),
  violations: (history) => (history.sharding.length === 0 ? [] : violations(shardingHistory(history))),
}))

function shardingHistory({ sharding, rounds, live }: History): ShardingHistory {
  const snapshots = live.flatMap(({ view }) => view?.sharding ?? [])
  return { entries: sharding, disturbances: rounds.flatMap(disturbanceOf), snapshots, slackMs: SLACK_MS }
}

function disturbanceOf({ faults, startedAt, recoveredAt, neededOperator }: Round): Disturbance[] {
  const unplanned = faults.filter(({ kind }) => !PLANNED_CHANGES.includes(kind))
  if (unplanned.length === 0 && !neededOperator) return []
  const kind = neededOperator || unplanned.some((fault) => !CRASHES.includes(fault.kind)) ? 'absence' : 'crash'
  return [{ kind, from: startedAt, to: recoveredAt ?? Number.POSITIVE_INFINITY }]
}
