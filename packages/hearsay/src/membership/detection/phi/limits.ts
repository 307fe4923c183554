import { type Constraint, integers, MAX_DELAY_MS, numbers } from 'hearsay-common'

/** The lowest φ threshold. */
export const MIN_THRESHOLD = 1e-3
/** The highest allowed φ threshold. A higher threshold would never detect a failure. */
export const MAX_THRESHOLD = 1000
/** The range of a φ threshold. */
export const THRESHOLD: Constraint = numbers(MIN_THRESHOLD, MAX_THRESHOLD)
/** The valid range for a count option, such as the window size. A window uses 8 bytes per interval. */
export const SIZE: Constraint = integers(1, 100_000)
/** The valid range for a duration that is used as a divisor: from one nanosecond to the maximum timer delay. */
export const POSITIVE_MS: Constraint = numbers(1e-6, MAX_DELAY_MS)
