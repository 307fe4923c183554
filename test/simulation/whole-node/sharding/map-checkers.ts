import { mapViolations } from '../../../features/sharded-map/checker.ts'
import type { Fault, MapHistory } from '../../../features/sharded-map/history.ts'
import { CHECKERS } from '../checkers.ts'
import type { Checker, History } from '../history.ts'
import { SECOND } from '../plan.ts'
import type { Cause } from '../timeline.ts'

const BECOMES_READY: Checker = {
  name: 'the map becomes ready',
  withinMs: 120 * SECOND,
  violations: ({ map }) =>
    (map as MapHistory).members.flatMap(({ readyAt, endedAt }, client) =>
      (readyAt ?? endedAt) === undefined ? `client ${client} is not ready` : [],
    ),
}

/** The checkers of a run with a map. The check `sharded-map` plants their bugs. */
export const MAP_RUN_CHECKERS: readonly Checker[] = [
  ...CHECKERS.filter(({ withinMs }) => withinMs !== undefined),
  BECOMES_READY,
  {
    name: 'the map keeps its guarantees',
    violations: (history) => [
      ...needlessWarnings(history),
      ...mapViolations(history.map as MapHistory, faultsOf(history), history.live[0]?.view?.at ?? 0),
    ],
  },
]

/** The checker judges the losses and the merges. Any other warning about the map needs a fault, and a bug is never excused. */
function* needlessWarnings({ processes, timeline }: History): Iterable<string> {
  for (const { name, warnings } of processes) {
    for (const { code, message, at } of warnings) {
      const hadFault = timeline.causes.some(({ from, to }) => from <= at && at <= to + 60 * SECOND)
      const isExpected =
        ['ERR_KEYS_LOST', 'ERR_UNCONFIRMED'].includes(code) || (hadFault && code.startsWith('ERR_HANDOFF_'))
      if (code === 'ERR_INTERNAL' || (message.includes('"numbers"') && (!isExpected || code === 'ERR_HANDOFF_FAILED')))
        yield `${name} warned at ${at} ms: ${code} ${message}`
    }
  }
}

function faultsOf(history: History): Fault[] {
  const { timeline, processes, minorities } = history
  const kindOf = ({ kind, a, from }: Cause): Fault['kind'] => {
    if (kind === 'verdict') return timeline.between(a, a, from, from, ['pause']).length > 0 ? 'pause' : 'partition'
    if (kind === 'heavy loss' || kind === 'name in use') return 'partition'
    return kind === 'broken link' ? 'delay' : kind
  }
  return [
    ...timeline.causes.map((cause) => ({
      kind: kindOf(cause),
      client: processes.indexOf(cause.a),
      ...(cause.kind === 'partition' && { peer: processes.indexOf(cause.b) }),
      from: cause.from,
      to: cause.to,
    })),
    ...minorities.map(({ from, to = history.roundAt(from).recoveredAt ?? Infinity }) => ({
      kind: 'minority' as const,
      from,
      to,
    })),
  ]
}
