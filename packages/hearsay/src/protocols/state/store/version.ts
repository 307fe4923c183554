import { compareStamps, type Stamp } from '../clocks/stamp.ts'
import { compareValues } from '../encoding/plain-value.ts'
import type { Cause } from './causes.ts'

/** One write of a key: a value or a deletion. */
export interface Version {
  readonly stamp: Stamp
  /** When a value expires, or a deletion need be told to nobody any more: ms since 1970, Infinity for never. */
  readonly untilMs: number
  /** Undefined for a deletion, and for a value that has expired. */
  readonly value: Uint8Array | undefined
  /** What it follows from, if it was written through a session, or has replaced such a write. */
  readonly causes?: readonly Cause[]
}

/**
 * The order of all writes of a key, the same everywhere: above 0 if `a` wins. Later stamps win; no two writes have the
 * same one, but a deletion may come back with a longer life, and a value that has expired without itself.
 */
export function compareVersions(a: Version, b: Version): number {
  const byStamp = compareStamps(a.stamp, b.stamp)
  if (byStamp !== 0) return byStamp
  if (a.untilMs !== b.untilMs) return a.untilMs > b.untilMs ? 1 : -1
  return compareValues(a.value ?? null, b.value ?? null)
}

/** The latest stamp of each clock, by the clocks' numbers. */
export function latestByClock(stamps: readonly Stamp[]): readonly Stamp[] {
  if (stamps.length < 2) return stamps // as nearly always
  const latest = new Map<number, Stamp>()
  for (const stamp of stamps) {
    const known = latest.get(stamp.node)
    if (known === undefined || compareStamps(stamp, known) > 0) latest.set(stamp.node, stamp)
  }
  return [...latest.values()].sort((a, b) => a.node - b.node)
}

/** Whether a write is among those that were seen. */
export function covers(seen: readonly Stamp[], write: Stamp): boolean {
  return seen.some((stamp) => stamp.node === write.node && compareStamps(write, stamp) <= 0)
}
