/** With this many steps per millisecond, an index has at most 14 digits until the year 2096. */
const STEPS_PER_MS = 25

/** The indexes of {@link clockIndex} are below this number. Lua prints a number of this size with an exponent. */
export const INDEX_LIMIT = 1e14

/**
 * Converts a time, in milliseconds since the Unix epoch, to a change index. A counter that never lags behind this index
 * does not go back when its process restarts, even if nothing is saved.
 */
export function clockIndex(timeMs: number): number {
  return Math.floor(timeMs * STEPS_PER_MS)
}

/**
 * The embedded strong store of version 0.7 counted microseconds. Its revisions are fencing tokens and must not go back,
 * so a store with such data continues at this number plus a {@link clockIndex}.
 */
export const UPGRADED_REVISION_BASE = 4e15
