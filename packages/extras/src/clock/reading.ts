/** The fastest rate at which two clocks are assumed to diverge: 500 ppm, which is NTP's limit for slewing a clock. */
export const MAX_DRIFT = 0.0005

/** An interval that contains the offset of some clock from this node's monotonic clock. */
export interface ClockReading {
  readonly offsetMs: number
  /** Half the width of the interval, at `takenAt`. */
  readonly errorMs: number
  /** The monotonic time at which this node took or received the reading. */
  readonly takenAt: number
  /** The earliest monotonic time at which the clock itself can have been read. */
  readonly readAt: number
}

/** Returns the error bound of a reading at a later monotonic time. */
export function errorAt({ errorMs, takenAt }: ClockReading, now: number): number {
  return errorMs + (now - takenAt) * MAX_DRIFT
}

/**
 * The minimum-delay filter: returns the reading with the smaller error bound. Readings that contradict each other mean
 * that the clock was stepped, so the later one wins.
 */
export function betterReading(held: ClockReading | undefined, received: ClockReading): ClockReading {
  if (held === undefined) return received
  const heldErrorMs = errorAt(held, received.takenAt)
  const isConsistent = Math.abs(held.offsetMs - received.offsetMs) <= heldErrorMs + received.errorMs
  return (isConsistent ? received.errorMs < heldErrorMs : received.readAt > held.readAt) ? received : held
}

/**
 * Returns a reading of the median of `count` clocks. The median lies between the median of the intervals' lower ends and
 * that of their upper ends. A clock without a reading can have any value, so the error bound may be infinite.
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
