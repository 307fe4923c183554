import { SEGMENTS, type Segment } from './entry.ts'

/**
 * An entry is **oversized** above `bytes`, or above `multiple` times the smallest entry if that is more. For every
 * `step`th of that threshold beyond it, its idle time counts once more. At twice the threshold, a minute counts as an
 * hour. The median would not do for the smallest entry, because a client with many huge sessions decides the median.
 * `minIdleMs` is added to every idle time, so that size also counts in a burst.
 */
export const OVERSIZED = { bytes: 16_384, multiple: 4, step: 64, minIdleMs: 1000 } as const
/** Ends a limiter's prefix in the key of a count. */
export const SEPARATOR = '|'
/** A limiter with fewer counts than this in a sample keeps them all. */
const MIN_COUNTS = 32

/** What decides the order of eviction within a segment. */
export interface Ranked {
  readonly key: string
  readonly version: number
  readonly uses: number
  readonly usedAt: number
  readonly size: number
}

/** Returns the limiter's prefix from the key of a count, including the separator. */
export function prefixOf(key: string): string {
  return key.slice(0, key.lastIndexOf(SEPARATOR) + 1)
}

/**
 * Sorts a sample of one segment in the order of eviction, and leaves out what must stay.
 *
 * The entry that has been idle for longest goes first. Size counts only for an {@link OVERSIZED} entry, so that a client
 * cannot displace many active users with a few huge sessions. Counts go only from the limiter with the most keys, and the
 * lowest first. A flood of new keys therefore resets neither a client at its limit, nor the clients of another limiter.
 */
export function inEvictionOrder<R extends Ranked>(sample: readonly R[], segment: Segment, now: number): R[] {
  const smallest = sample.reduce((min, { size }) => Math.min(min, size), Infinity)
  const threshold = Math.max(OVERSIZED.bytes, OVERSIZED.multiple * smallest)
  const stalenessOf = ({ usedAt, size }: Ranked): number =>
    (now - usedAt + OVERSIZED.minIdleMs) * (1 + OVERSIZED.step * Math.max(0, size / threshold - 1))
  const stalestFirst = (a: R, b: R): number => stalenessOf(b) - stalenessOf(a) || a.version - b.version
  if (segment !== SEGMENTS.counts) return sample.toSorted(stalestFirst)
  return ofLargestLimiter(sample).sort((a, b) => a.uses - b.uses || stalestFirst(a, b))
}

function ofLargestLimiter<R extends Ranked>(counts: readonly R[]): R[] {
  let largest: R[] = []
  for (const limiter of Map.groupBy(counts, ({ key }) => prefixOf(key)).values())
    if (limiter.length > largest.length) largest = limiter
  return largest.length < MIN_COUNTS ? [] : largest
}
