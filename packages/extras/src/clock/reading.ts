/** The fastest rate at which two clocks are assumed to diverge: 500 ppm, which is NTP's limit for slewing a clock. */
export const MAX_DRIFT = 0.0005

/** The estimated offset between another clock and this node's monotonic clock, with an error bound. */
export interface ClockReading {
  readonly offsetMs: number
  /** The error bound of the offset, as of `takenAt`. */
  readonly errorMs: number
  /** The monotonic time at which this node took or received the reading. */
  readonly takenAt: number
  /** A lower bound on when the other clock was read, measured on this node's monotonic clock. */
  readonly readAt: number
}

/** Returns a reading's error bound at the monotonic time `now`. The bound grows as the reading ages. */
export function errorAt({ errorMs, takenAt }: ClockReading, now: number): number {
  return errorMs + (now - takenAt) * MAX_DRIFT
}

/**
 * Returns the reading with the smaller error bound (the minimum-delay filter). If the readings differ by more than
 * their error bounds allow, the measured clock must have jumped. In that case, returns the more recent reading.
 */
export function betterReading(held: ClockReading | undefined, received: ClockReading): ClockReading {
  if (held === undefined) return received
  const heldErrorMs = errorAt(held, received.takenAt)
  const isConsistent = Math.abs(held.offsetMs - received.offsetMs) <= heldErrorMs + received.errorMs
  return (isConsistent ? received.errorMs < heldErrorMs : received.readAt > held.readAt) ? received : held
}

/**
 * Returns the median reading of `count` clocks, with an error bound. If `readings` has fewer than `count` entries, the
 * bound may be infinite.
 */
export function medianReading(readings: readonly ClockReading[], count: number, now: number): ClockReading {
  const ends = (sign: number): number[] => [
    ...readings.map((reading) => reading.offsetMs + sign * errorAt(reading, now)),
    ...new Array<number>(count - readings.length).fill(sign * Number.POSITIVE_INFINITY),
  ]
  const offsetMs = median(readings.map((reading) => reading.offsetMs))
  const errorMs = Math.max(offsetMs - median(ends(-1)), median(ends(1)) - offsetMs)
  return { offsetMs, errorMs, takenAt: now, readAt: now }
}

function median(values: number[]): number {
  values.sort((a, b) => (a < b ? -1 : a > b ? 1 : 0))
  return ((values[(values.length - 1) >> 1] as number) + (values[values.length >> 1] as number)) / 2
}
