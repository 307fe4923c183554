import { checkedNumbers, type Limit } from '../../../base/checked-numbers.ts'

/** The settings of endpoint gossip. Defaults are Cassandra's where it has them. */
export interface EndpointGossipOptions {
  /** Time between two rounds, ms (intervalInMillis). Default 1000. */
  readonly periodMs: number
  /**
   * How long it is remembered that an endpoint is gone, and told to those who have it still, ms. Default three days, as
   * long as Cassandra keeps such states.
   */
  readonly quarantineMs: number
  /** How long a seed asks other seeds before it begins alone, ms. Default 30000 (RING_DELAY). */
  readonly shadowMs: number
  /** Endpoints that are known at most. Default 4096: our choice. */
  readonly maxEndpoints: number
  /** Values of one endpoint at most. Default 64: our choice; Cassandra has some twenty. */
  readonly maxValues: number
  /** Bytes of a value at most. Default 16384: our choice; a list of 256 tokens takes some 5000. */
  readonly maxValueBytes: number
}

const DEFAULTS: EndpointGossipOptions = {
  periodMs: 1000,
  quarantineMs: 259_200_000,
  shadowMs: 30_000,
  maxEndpoints: 4096,
  maxValues: 64,
  maxValueBytes: 16_384,
}

const MS: Limit = { least: 1, most: 2_147_483_647 }
const COUNT: Limit = { least: 1, most: 0x40000000, whole: true }
const LIMITS = {
  periodMs: MS,
  quarantineMs: MS,
  shadowMs: MS,
  maxEndpoints: COUNT,
  maxValues: COUNT,
  maxValueBytes: COUNT,
}

/** The defaults with what was given, checked. @throws OptionError naming the first that is wrong or unknown */
export function endpointGossipOptions(given: Partial<EndpointGossipOptions>): EndpointGossipOptions {
  return checkedNumbers<EndpointGossipOptions>('endpointGossip', DEFAULTS, LIMITS, given)
}
