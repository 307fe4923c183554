import {
  CLEANUP_MS,
  concerns,
  disturbancesIn,
  type Entry,
  mayOverlap,
  type ShardingChecker,
  type ShardingHistory,
  where,
} from './history.ts'

/** The checkers of the singleton. */
export const SINGLETON_CHECKERS: readonly ShardingChecker[] = [
  { name: 'exactly one singleton runs', isEventual: true, violations: wrongRunners },
  { name: 'singletons overlap only after an absence', violations: overlappingTasks },
  { name: 'a singleton stays on its member', violations: needlessAborts },
]

function* wrongRunners({ snapshots }: ShardingHistory): Iterable<string> {
  const runners = snapshots.filter(({ isTaskRunning }) => isTaskRunning).map(({ name }) => name)
  if (runners.length !== 1) yield `the task runs on [${runners.join()}]`
  for (const { name, taskOwner } of snapshots) {
    if (taskOwner !== runners[0]) yield `the task runs on ${runners[0]}, but ${name} names ${taskOwner}`
  }
}

function* overlappingTasks(history: ShardingHistory): Iterable<string> {
  const running = new Map<number, Entry>()
  for (const entry of history.entries) {
    if (entry.type === 'task stopped' || entry.type === 'killed') running.delete(entry.client)
    if (entry.type !== 'task started') continue
    for (const other of running.values()) {
      const abort = history.entries.find(
        ({ type, client, at }) => type === 'task aborted' && client === other.client && at >= other.at,
      )
      if (other.client === entry.client || !mayOverlap(history, other, entry, abort?.at, CLEANUP_MS))
        yield `the task started on ${where(entry)}, while that of ${where(other)} was running`
    }
    running.set(entry.client, entry)
  }
}

function* needlessAborts(history: ShardingHistory): Iterable<string> {
  const leaving = new Set<number>()
  for (const entry of history.entries) {
    if (entry.type === 'leaving') leaving.add(entry.client)
    if (entry.type !== 'task aborted' || leaving.has(entry.client)) continue
    const kinds = [
      'absence',
      'pause',
      'minority',
      ...(history.isExclusive === true ? (['heavy loss'] as const) : []),
    ] as const
    if (!disturbancesIn(history, kinds, entry.at, entry.at).some((each) => concerns(each, entry.client)))
      yield `the task was aborted on ${where(entry)}`
  }
}
