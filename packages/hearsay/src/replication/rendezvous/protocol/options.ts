import { integers, numbers, resolveOptions } from 'hearsay-common'

/** Options for the rendezvous layer. The defaults are hearsay's own choices. */
export interface RendezvousOptions {
  /**
   * How many trackers store each interest. An interest is something that peers register for, such as a payload that
   * they want. A tracker is a member that stores the list of those peers. The list is lost only if all of its trackers
   * fail at once. Default 3.
   */
  readonly trackers: number
  /**
   * How often a node renews its registrations, in milliseconds. The actual interval can be up to twice as long. Default
   * 30000.
   */
  readonly renewMs: number
  /**
   * The maximum number of interests that one tracker stores. When the tracker is full, it evicts the oldest interest.
   * Default: 4096.
   */
  readonly maxInterests: number
  /** The maximum number of peers per interest. The most recently registered peers are kept. Default: 64. */
  readonly maxListed: number
  /** The maximum number of peers in a response. The peers are chosen at random. Default 16. */
  readonly maxReturned: number
}

/**
 * Merges `overrides` with the defaults and validates the result.
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option
 */
export function rendezvousOptions(overrides: Partial<RendezvousOptions> = {}): RendezvousOptions {
  return resolveOptions<RendezvousOptions>('rendezvous', overrides, {
    trackers: [3, integers(1, 1_000_000)],
    renewMs: [30_000, numbers(1, 1_000_000_000)],
    maxInterests: [4096, integers(1, 1_000_000)],
    maxListed: [64, integers(1, 1_000_000)],
    maxReturned: [16, integers(1, 64)],
  })
}
