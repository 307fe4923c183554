import { SHARDING_CHECKERS } from '../../../features/ring/checkers.ts'
import type { Disturbance, ShardingHistory } from '../../../features/ring/history.ts'
import type { Checker, History } from '../history.ts'
import { MINUTE, SECOND } from '../plan.ts'
import type { Cause } from '../timeline.ts'

/** Promises continue at the end of a virtual millisecond, and timers are rounded. */
const SLACK_MS = 50
/** The shortest pause after which a member may have been replaced. */
const MIN_PAUSE_MS = 4 * SECOND
/** The shortest pause that can end a lease. */
const MIN_LEASE_PAUSE_MS = 1.5 * SECOND

/** The checkers of the ring, the singleton and the cache, which also judge real processes. */
export const SHARDING_RUN_CHECKERS: readonly Checker[] = SHARDING_CHECKERS.map(({ name, isEventual, violations }) => ({
  name,
  ...(isEventual && { withinMs: 2 * MINUTE }),
  violations: (history) => (history.sharding.length === 0 ? [] : violations(shardingHistory(history))),
}))

function shardingHistory(history: History): ShardingHistory {
  const { sharding, live, processes, timeline, minorities, plan } = history
  const never = Number.POSITIVE_INFINITY
  const disturbances: Disturbance[] = [
    ...timeline.causes.map((cause) => {
      const { a, b, from, to } = cause
      return {
        kind: kindOf(cause, plan.hasQuorum === true ? MIN_LEASE_PAUSE_MS : MIN_PAUSE_MS),
        from,
        to,
        clients: [processes.indexOf(a), processes.indexOf(b)],
      }
    }),
    ...minorities.map(({ process, from, to = history.roundAt(from).recoveredAt ?? never }) => {
      return { kind: 'minority' as const, from, to, clients: [processes.indexOf(process)] }
    }),
  ]
  const snapshots = live.flatMap(({ view }) => view?.sharding ?? [])
  return { entries: sharding, disturbances, snapshots, slackMs: SLACK_MS, isExclusive: plan.hasQuorum === true }
}

function kindOf({ kind, from, healedAt }: Cause, minPauseMs: number): Disturbance['kind'] {
  if (kind === 'partition' || kind === 'verdict') return 'absence'
  if (kind === 'pause') return healedAt - from >= minPauseMs ? 'pause' : 'delay'
  if (kind === 'name in use') return 'crash'
  return kind === 'broken link' ? 'delay' : kind
}
