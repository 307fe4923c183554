import type { RelayedMember } from '../../../../packages/hearsay/src/transport/router.ts'

export const NAMES: readonly string[] = ['a', 'b', 'c', 'd', 'e']
export const KEYS: readonly string[] = Array.from({ length: 60 }, (_, i) => `key ${i}`)
export const FEATURES = ['requests', 'topics', 'stores', 'rings', 'caches', 'socket.io'] as const

export type Feature = (typeof FEATURES)[number]

/** Each command returns the observations. `start` starts the workload, and `reset` clears the errors and the latency. */
export type Command = 'start' | 'read' | 'reset'

/** A time in which a member served a key or ran the singleton, on the clock that all processes share. */
export interface Interval {
  readonly resource: string
  readonly requireQuorum: boolean
  readonly member: string
  readonly from: number
  to: number
}

export interface Observations {
  /** For each feature and member, when the latest operation began that has worked between that member and this one. */
  readonly seen: Readonly<Record<Feature, Readonly<Record<string, number>>>>
  readonly intervals: readonly Interval[]
  readonly errors: readonly string[]
  readonly slowestRequestMs: number
  readonly relayed: readonly RelayedMember[]
  readonly bytesRelayed: number
}

/** Returns the features that have not worked since a time, each with the pair of members concerned. */
export function notWorkingSince(at: number, all: readonly Observations[]): string[] {
  return all.flatMap(({ seen }, i) =>
    FEATURES.flatMap((feature) =>
      NAMES.filter((other) => !((seen[feature][other] ?? 0) > at)).map((other) => `${feature} ${NAMES[i]}-${other}`),
    ),
  )
}

/** Returns the keys and singletons that two members have had at once. */
export function overlapping(intervals: readonly Interval[]): string[] {
  const overlaps = (x: Interval, y: Interval): boolean =>
    x.resource === y.resource && x.member !== y.member && x.from < y.to && y.from < x.to
  return [...new Set(intervals.filter((x) => intervals.some((y) => overlaps(x, y))).map(({ resource }) => resource))]
}
