import type { Stamped } from '../../support/history-file.ts'

/** The timeout of every request. It exceeds the default handoff timeout. */
export const REQUEST_TIMEOUT_MS = 15_000

/** How long the task goes on after its signal, so that a successor that does not wait overlaps with it. */
export const CLEANUP_MS = 200

/** What one client knows about the ring and the singleton. Keys are numbered from 0. */
export interface Snapshot {
  /** The name of the client's node. */
  readonly name: string
  /** The name of each key's owner. Empty if the ring has no members. */
  readonly owners: readonly string[]
  /** The keys for which `ring.owns()` is true. */
  readonly served: readonly number[]
  /** For each key with state on this client, the ids of the requests that it has counted. */
  readonly counters: Readonly<Record<string, readonly number[]>>
  readonly isTaskRunning: boolean
  readonly taskOwner: string | undefined
}

/** An operation or observation of a client, or a fault that affected it. */
export type Observation =
  | { readonly type: 'started'; readonly name: string }
  /** `owner` is the key's owner as the caller sees it, and `parent` is the request whose handler makes this one. */
  | {
      readonly type: 'requesting'
      readonly id: number
      readonly key: number
      readonly isIdempotent: boolean
      readonly owner: string | undefined
      readonly parent: number | undefined
    }
  | { readonly type: 'answered'; readonly id: number; readonly count: number }
  /** `owners` has every member that the client took for the key's owner while it waited. */
  | { readonly type: 'rejected'; readonly id: number; readonly code: string; readonly owners: readonly string[] }
  /** The handler has started, and has incremented the key's counter to `count`. */
  | { readonly type: 'serving'; readonly id: number; readonly key: number; readonly count: number }
  /** The handler has returned, with or without an aborted signal. */
  | { readonly type: 'served'; readonly id: number; readonly isAborted: boolean }
  /** The ring has installed or deleted the state of a key. */
  | { readonly type: 'received' | 'removed'; readonly key: number }
  /** The singleton's task has started, its signal has fired, or it has returned. */
  | { readonly type: 'task started' | 'task aborted' | 'task stopped' }
  /** `cache.invalidate()` has resolved. It was called at `calledAt`, and covers these keys. */
  | { readonly type: 'invalidated'; readonly keys: readonly number[]; readonly calledAt: number }
  /** `cache.wrap()` was called at `calledAt`, and has returned a value whose load began at `loadedAt`. */
  | { readonly type: 'read'; readonly key: number; readonly calledAt: number; readonly loadedAt: number }
  | { readonly type: 'joined' | 'leaving' | 'killed' | 'paused' | 'resumed' }
  /** `leave()` has resolved, and has or has not reported the ring as unconfirmed. */
  | { readonly type: 'left'; readonly isConfirmed: boolean }

export type Entry = Stamped<Observation>

/** A workload's interface to its process, which is real or simulated. */
export interface WorkloadHost {
  readonly client: number
  /** The number of keys in the ring. */
  readonly keys: number
  /** Whether the ring moves keys by load. */
  readonly isBalanced?: boolean
  readonly requireQuorum?: boolean
  /** Whether some handlers make requests, and some loaders read the cache. */
  readonly isNested?: boolean
  readonly coalesce?: 'local' | 'cluster'
  readonly now: () => number
  readonly sleep: (ms: number) => Promise<void>
  readonly record: (observation: Observation) => void
}

/** A time in which some guarantees do not apply to some clients: from the start of a fault until they have recovered. */
export interface Disturbance {
  /**
   * - `'absence'`: the clients could not reach each other, also not through another member.
   * - `'pause'` and `'crash'`: that happened to the first client, and the others may have noticed.
   * - `'heavy loss'` and `'delay'`: their messages were slow, or very slow.
   * - `'reset'`: their connections were reset.
   * - `'minority'`: the client could reach no more than half of the members.
   */
  readonly kind: 'absence' | 'pause' | 'crash' | 'heavy loss' | 'delay' | 'reset' | 'minority'
  /** Default: any. */
  readonly clients?: readonly number[]
  readonly from: number
  readonly to: number
  /** The only keys that may be affected. Default: all. */
  readonly keys?: ReadonlySet<number>
}

/** Everything that the checkers read. */
export interface ShardingHistory {
  /** In order of time. */
  readonly entries: readonly Entry[]
  readonly disturbances: readonly Disturbance[]
  /** The latest snapshot of each running client. */
  readonly snapshots: readonly Snapshot[]
  /** How much later than documented something may happen, because of scheduling. */
  readonly slackMs: number
  /** Whether the ring and the singleton have `requireQuorum`. */
  readonly isExclusive?: boolean
}

/** Judges one documented guarantee. */
export interface ShardingChecker {
  readonly name: string
  /** Whether it judges the snapshots, and holds only once the cluster has recovered. */
  readonly isEventual?: boolean
  readonly violations: (history: ShardingHistory) => Iterable<string>
}

/** Returns the disturbances of some kinds that overlap a time span. */
export function disturbancesIn(
  { disturbances }: ShardingHistory,
  kinds: readonly Disturbance['kind'][],
  start: number,
  end: number,
): Disturbance[] {
  return disturbances.filter(({ kind, from, to }) => from <= end && to >= start && kinds.includes(kind))
}

/** Returns whether a disturbance concerns all of some clients. */
export function concerns({ clients }: Disturbance, ...some: readonly number[]): boolean {
  return some.every((client) => clients?.includes(client) ?? true)
}

/**
 * Returns whether one client may start what another is still running. With `requireQuorum`, the other must have been
 * paused, and its signal must be aborted as soon as it resumes.
 *
 * @param abortedAt - When the earlier run first saw its signal aborted.
 * @param windDownMs - How long the earlier run may go on after it has resumed.
 */
export function mayOverlap(
  history: ShardingHistory,
  earlier: Entry,
  later: Entry,
  abortedAt: number | undefined,
  windDownMs: number,
): boolean {
  const { entries, isExclusive = false, slackMs } = history
  if (!isExclusive) {
    const outages = disturbancesIn(history, ['absence', 'pause'], later.at, later.at)
    return outages.some((outage) => concerns(outage, earlier.client, later.client))
  }
  const own = entries.filter(({ client }) => client === earlier.client)
  const pause = own.findLast(({ type, at }) => type === 'paused' && at >= earlier.at && at <= later.at)
  if (pause === undefined) return false
  const resume = own.find(({ type, at }) => type === 'resumed' && at >= pause.at)
  if (resume === undefined) return true
  return later.at <= resume.at + windDownMs + slackMs && abortedAt !== undefined && abortedAt <= resume.at + slackMs
}

/** Returns the time of each client's last entry of a type. */
export function timesOf({ entries }: ShardingHistory, type: Entry['type']): Map<number, number> {
  return new Map(entries.filter((entry) => entry.type === type).map(({ client, at }) => [client, at]))
}

/** Names the client and the time of an entry. */
export function where({ client, at }: Entry): string {
  return `client ${client} at ${(at / 1000).toFixed(3)} s`
}
