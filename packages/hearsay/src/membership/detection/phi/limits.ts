import type { NumberRange } from 'hearsay-common'

/** The range of a φ threshold. Above 1000, no failure would ever be detected. */
export const THRESHOLD: NumberRange = { min: 1e-3, max: 1000 }
/** The range of a count, such as the window size (8 bytes per interval). */
export const COUNT: NumberRange = { min: 1, max: 100_000, integer: true }
/** The range of a duration that may be zero or infinite. */
export const MS: NumberRange = { min: 0, max: Number.POSITIVE_INFINITY }
/** The range of a duration used as a divisor: from one nanosecond to the maximum timer delay. */
export const POSITIVE_MS: NumberRange = { min: 1e-6, max: 2_147_483_647 }
