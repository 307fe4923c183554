import { type NumberRange, resolveNumericOptions } from 'hearsay-common'

/** Options for endpoint gossip. The defaults are Cassandra's where it has an equivalent. */
export interface EndpointGossipOptions {
  /** The interval between rounds, in milliseconds (`intervalInMillis`). Default: 1000. */
  readonly periodMs: number
  /**
   * How long the tombstone of a removed endpoint is kept and gossiped, in milliseconds. Default: three days, as in
   * Cassandra.
   */
  readonly quarantineMs: number
  /** How long a seed waits for other seeds before starting alone, in milliseconds (`RING_DELAY`). Default: 30000. */
  readonly shadowMs: number
  /** The maximum number of endpoints. Not in Cassandra. Default: 4096. */
  readonly maxEndpoints: number
  /** The maximum number of values per endpoint. Default: 64; Cassandra uses about twenty. */
  readonly maxValues: number
  /** The maximum size of a value, in bytes. Default: 16384; a list of 256 tokens needs about 5000. */
  readonly maxValueBytes: number
}

/** The default endpoint gossip options. */
export const ENDPOINT_GOSSIP_DEFAULTS: EndpointGossipOptions = {
  periodMs: 1000,
  quarantineMs: 259_200_000,
  shadowMs: 30_000,
  maxEndpoints: 4096,
  maxValues: 64,
  maxValueBytes: 16_384,
}

const MS: NumberRange = { min: 1, max: 2_147_483_647 }
const COUNT: NumberRange = { min: 1, max: 0x40000000, integer: true }
const LIMITS = {
  periodMs: MS,
  quarantineMs: MS,
  shadowMs: MS,
  maxEndpoints: COUNT,
  maxValues: COUNT,
  maxValueBytes: COUNT,
}

/**
 * Applies overrides to the defaults and validates the result.
 * @throws {OptionError} Naming the first invalid or unknown option.
 */
export function endpointGossipOptions(overrides: Partial<EndpointGossipOptions>): EndpointGossipOptions {
  return resolveNumericOptions<EndpointGossipOptions>('endpointGossip', ENDPOINT_GOSSIP_DEFAULTS, LIMITS, overrides)
}
