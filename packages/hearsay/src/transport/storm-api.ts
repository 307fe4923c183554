import { checkOptions, numbers, type Overrides, withDefaults } from 'hearsay-common'

/** Per-second rate limits on what a node receives. Each limit allows a burst of one second's worth of traffic. */
export interface StormOptions {
  /**
   * The maximum messages per second from one member. A message counts once for each KiB, rounded up. Default:
   * `Infinity`.
   */
  readonly memberRate: number
  /**
   * The maximum messages per second from all members together, shared equally among them. A message counts once for
   * each KiB, rounded up. Default: `Infinity`.
   */
  readonly totalRate: number
  /** The maximum packets per second from one member's address, including probes. At least 200. Default: `Infinity`. */
  readonly packetRate: number
}

/** The load from one sender or message type, measured over the most recent half second of overload. */
export interface StormSource {
  /** A member's name, `(non-members)`, or a message type such as `topics_data`. */
  readonly name: string
  /** Messages per second, including those that were shed. A batch of topic messages counts as one. */
  readonly rate: number
  /** The share of this node's time spent on handling these messages, from 0 to 1. */
  readonly load: number
}

/**
 * Describes a storm, in which the node is overloaded by received messages. This object is the argument of the `storm`
 * event and the value of `stats().storm`.
 */
export interface Storm {
  /** Whether the node is overloaded now. */
  readonly isActive: boolean
  /** The number of storms since the node started. */
  readonly count: number
  /** The length of the current or last storm, in milliseconds. */
  readonly durationMs: number
  /** The number of packets and messages dropped because of overload since the node started. */
  readonly shed: number
  /** The five senders that caused the most load in the current or last storm. Ties are ranked by message rate. */
  readonly senders: readonly StormSource[]
  /**
   * The five message types that caused the most load. Packets that were dropped before decoding have the type
   * `undecoded`.
   */
  readonly types: readonly StormSource[]
}

const NO_LIMIT = Number.POSITIVE_INFINITY

/** The defaults of the `storm` option. */
export const STORM_DEFAULTS: StormOptions = { memberRate: NO_LIMIT, totalRate: NO_LIMIT, packetRate: NO_LIMIT }

/**
 * Validates the `storm` option. Returns `undefined` if storm control is off.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 */
export function stormOptions(option: boolean | Overrides<StormOptions> = true): StormOptions | undefined {
  if (typeof option === 'boolean') return option ? STORM_DEFAULTS : undefined
  const rules = { memberRate: numbers(1), totalRate: numbers(1), packetRate: numbers(200) }
  return withDefaults(STORM_DEFAULTS, checkOptions(option, rules, 'storm'))
}
