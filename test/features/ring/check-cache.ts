import { entriesOf } from '../../support/history-file.ts'
import {
  concerns,
  type Disturbance,
  disturbancesIn,
  type Entry,
  type ShardingChecker,
  type ShardingHistory,
  where,
} from './history.ts'

/** The defaults that the documentation states. They are not imported, so that a change is noticed. */
const MAX_STALE_MS = 10_000
const FAILED_TIMEOUT_MS = 300_000
/** How long an invalidation may take in a healthy cluster. */
const PROMPT_MS = 1000
const SLOW = ['absence', 'pause', 'crash', 'heavy loss', 'delay', 'reset'] as const

type Read = Entry & { readonly type: 'read' }
type Invalidation = Entry & { readonly type: 'invalidated' }

/** The checkers of the cache. */
export const CACHE_CHECKERS: readonly ShardingChecker[] = [
  { name: 'no stale fill', violations: staleFills },
  { name: 'stale reads are bounded', violations: overdueReads },
]

function staleFills(history: ShardingHistory): Iterable<string> {
  return staleReads(history, (read, { client, calledAt }) => {
    if (client === read.client) return true
    const isLate = read.calledAt - calledAt > PROMPT_MS + history.slackMs
    const isBetween = (each: Disturbance): boolean => concerns(each, client) || concerns(each, read.client)
    return isLate && !disturbancesIn(history, SLOW, calledAt, read.calledAt).some(isBetween)
  })
}

function overdueReads(history: ShardingHistory): Iterable<string> {
  return staleReads(history, (read, { client, calledAt }) => {
    if (read.calledAt - calledAt <= MAX_STALE_MS) return false
    const isTooLong = (each: Disturbance): boolean =>
      concerns(each, client, read.client) && Math.min(each.to, read.calledAt) - each.from > FAILED_TIMEOUT_MS
    return !disturbancesIn(history, ['absence'], calledAt, read.calledAt).some(isTooLong)
  })
}

/** Finds the reads that began after an invalidation, and got a value whose load began before it. */
function* staleReads(
  { entries }: ShardingHistory,
  isForbidden: (read: Read, invalidation: Invalidation) => boolean,
): Iterable<string> {
  const byKey = new Map<number, Invalidation[]>()
  for (const invalidation of entriesOf(entries, 'invalidated')) {
    for (const key of invalidation.keys) byKey.set(key, [...(byKey.get(key) ?? []), invalidation])
  }
  for (const read of entriesOf(entries, 'read')) {
    const missed = byKey
      .get(read.key)
      ?.find((each) => read.loadedAt < each.calledAt && each.calledAt < read.calledAt && isForbidden(read, each))
    if (missed === undefined) continue
    const loaded = `${(missed.calledAt - read.loadedAt).toFixed(0)} ms before`
    yield `${where(read)} read key ${read.key}, which was loaded ${loaded} its invalidation by ${where(missed)}`
  }
}
