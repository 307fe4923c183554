import { checkOptions, numbers, type Overrides, withDefaults } from 'hearsay-common'

/** Limits on a node's incoming traffic, per second. Each limit allows a burst of one second's worth of traffic. */
export interface StormOptions {
  /**
   * The maximum number of messages per second from one member. A large message counts as one message per KiB, rounded
   * up. Default: `Infinity`.
   */
  readonly memberRate: number
  /**
   * The maximum number of messages per second from all members combined. The members share this limit equally. A large
   * message counts as several: one per KiB, rounded up. Default: `Infinity`.
   */
  readonly totalRate: number
  /**
   * The maximum number of packets per second from one member's address, including probes. Must be at least 200.
   * Default: `Infinity`.
   */
  readonly packetRate: number
}

/** The load from one sender or message type, measured over the most recent half second of overload. */
export interface StormSource {
  /** A member's name, `(non-members)`, or a message type such as `topics_data`. */
  readonly name: string
  /**
   * Messages per second, including messages dropped by load shedding. A batch of topic messages counts as one message.
   */
  readonly rate: number
  /** The fraction of time (0 to 1) that this node spends handling these messages. */
  readonly load: number
}

/**
 * Describes a storm: a period in which incoming messages overload the node. The `storm` event and `stats().storm` both
 * provide this object.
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
  /**
   * The five senders that caused the most load in the current or most recent storm. Senders with equal load are ranked
   * by message rate.
   */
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
