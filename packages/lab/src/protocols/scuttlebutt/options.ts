import { choices, COUNT, DURATION, invalidOption, numbers, resolveOptions } from 'hearsay-common'

/**
 * The order of updates when they do not all fit in one message. `breadth` takes one update from each participant in
 * turn. `depth` takes all updates of one participant before it moves to the next participant.
 */
export type DeltaOrdering = 'breadth' | 'depth'

/** Flow control options. The paper does not specify defaults. */
export interface FlowOptions {
  /** The initial rate, in updates per second. The rate then adapts to the cluster's capacity. Default: 10. */
  readonly rate: number
  /** The minimum rate, so that no node is starved. Default: 0.01. */
  readonly minRate: number
  /** The maximum rate. Default: 10,000. */
  readonly maxRate: number
  /**
   * How much the rate increases, in updates per second, after an exchange that had room for all updates. The increase
   * is divided by the number of participants, so that large clusters do not overshoot. Default: 1.25.
   */
  readonly increase: number
  /** The factor applied to the rate after a truncated exchange. Default: 0.95. */
  readonly decrease: number
  /** The token bucket's capacity, in updates. Default: 10. */
  readonly burst: number
}

/** Options for Scuttlebutt. */
export interface ScuttlebuttOptions extends FlowOptions {
  /** Interval between the exchanges that a node initiates, in milliseconds. Default: 1000, as in the paper. */
  readonly periodMs: number
  /**
   * The maximum total size of the updates that one side sends per exchange, in bytes. An exchange is also limited by
   * the packet size. Default: 65,535.
   */
  readonly exchangeBytes: number
  /** Maximum number of participants, including this node. Default: 4096. */
  readonly maxParticipants: number
  /** Maximum number of keys per participant. Default: 1024. */
  readonly maxKeys: number
  /** Maximum key size in bytes. Default: 256. */
  readonly maxKeyBytes: number
  /** Maximum value size in bytes. A value too large for a packet is sent alone over a stream. Default: 65,536. */
  readonly maxValueBytes: number
  /** Maximum total size of all participants' keys and values, in bytes. Default: 64 MiB. */
  readonly maxBytes: number
  /**
   * How long a departed participant's keys are kept, in milliseconds. The participant's digest entry is kept twice as
   * long. Default: one hour.
   */
  readonly forgetAfterMs: number
  /**
   * Which updates to send first when there is no room for all of them. Default: `'depth'`, the ordering that performs
   * better in the paper.
   */
  readonly ordering: DeltaOrdering
  /**
   * Whether updates above the allowed rate are queued. If false, every update is applied immediately. Default: true.
   */
  readonly flowControl: boolean
}

const RATE = numbers(0.000001, 1e9)

/** Applies the defaults and validates the options. @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option. */
export function scuttlebuttOptions(overrides: Partial<ScuttlebuttOptions> = {}): ScuttlebuttOptions {
  const options = resolveOptions<ScuttlebuttOptions>('scuttlebutt', overrides, {
    rate: [10, RATE],
    minRate: [0.01, RATE],
    maxRate: [10_000, RATE],
    increase: [1.25, RATE],
    decrease: [0.95, numbers(0.01, 0.999)],
    burst: [10, numbers(1, 1e6)],
    periodMs: [1000, DURATION],
    exchangeBytes: [65_535, COUNT],
    maxParticipants: [4096, COUNT],
    maxKeys: [1024, COUNT],
    maxKeyBytes: [256, COUNT],
    maxValueBytes: [65_536, COUNT],
    maxBytes: [64 * 1024 * 1024, COUNT],
    forgetAfterMs: [3_600_000, DURATION],
    ordering: ['depth', choices('depth', 'breadth')],
    flowControl: [true, 'boolean'],
  })
  const { minRate, rate, maxRate } = options
  if (!(minRate <= rate && rate <= maxRate))
    throw invalidOption('scuttlebutt.rate', rate, `from minRate (${minRate}) to maxRate (${maxRate})`)
  return options
}

/** The default {@link ScuttlebuttOptions}. */
export const SCUTTLEBUTT_DEFAULTS: ScuttlebuttOptions = scuttlebuttOptions({})
