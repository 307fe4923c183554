import { type NumberRange, resolveNumericOptions } from 'hearsay-common'

/** Options for the rendezvous layer. The defaults are not from a paper. */
export interface RendezvousOptions {
  /** The number of trackers per interest. A list is lost only if all of them fail at once. Default 3. */
  readonly trackers: number
  /**
   * A node renews each registration within twice this time, in case a tracker has restarted. In milliseconds. Default
   * 30000.
   */
  readonly renewMs: number
  /** The maximum number of interests that one tracker stores. The oldest is evicted. Default 4096. */
  readonly maxInterests: number
  /** The maximum number of peers per interest. The most recently registered are kept. Default 64. */
  readonly maxListed: number
  /** The maximum number of peers in a response, chosen at random. Default 16. */
  readonly maxReturned: number
}

/** The defaults of {@link RendezvousOptions}. */
export const RENDEZVOUS_DEFAULTS: RendezvousOptions = {
  trackers: 3,
  renewMs: 30_000,
  maxInterests: 4096,
  maxListed: 64,
  maxReturned: 16,
}

const MS: NumberRange = { min: 1, max: 1_000_000_000 }
const COUNT: NumberRange = { min: 1, max: 1_000_000, integer: true }
const LIMITS = {
  trackers: COUNT,
  renewMs: MS,
  maxInterests: COUNT,
  maxListed: COUNT,
  maxReturned: { min: 1, max: 64, integer: true },
}

/**
 * Merges `overrides` with the defaults and validates the result.
 * @throws OptionError for the first invalid or unknown option
 */
export function rendezvousOptions(overrides: Partial<RendezvousOptions> = {}): RendezvousOptions {
  return resolveNumericOptions('rendezvous', RENDEZVOUS_DEFAULTS, LIMITS, overrides)
}
