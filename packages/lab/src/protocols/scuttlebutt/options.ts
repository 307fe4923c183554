import { type NumberRange, OptionError, resolveNumericOptions } from 'hearsay-common'

/**
 * Which updates to send first if not all fit: round-robin across participants (breadth) or one participant at a time
 * (depth).
 */
export type DeltaOrdering = 'breadth' | 'depth'

/** Flow control options. The paper does not specify defaults. */
export interface FlowOptions {
  /** The initial rate in updates per second, which then adapts to the cluster's capacity. Default: 10. */
  readonly rate: number
  /** The minimum rate, so that no node is starved. Default: 0.01. */
  readonly minRate: number
  /** The maximum rate. Default: 10,000. */
  readonly maxRate: number
  /**
   * The additive increase after an exchange in which all updates fit, in updates per second. It is divided by the
   * number of participants, so that large clusters do not overshoot. Default: 1.25.
   */
  readonly increase: number
  /** The factor applied to the rate after a truncated exchange. Default: 0.95. */
  readonly decrease: number
  /** The token bucket's capacity, in updates. Default: 10. */
  readonly burst: number
}

/** The numeric Scuttlebutt options. Defaults are not from the paper unless noted. */
export interface ScuttlebuttNumericOptions extends FlowOptions {
  /** Interval between the exchanges that a node initiates, in milliseconds. Default: 1000, as in the paper. */
  readonly periodMs: number
  /** Maximum bytes of updates that one side sends per exchange, further capped at one packet. Default: 65,535. */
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
   * How long a departed participant's keys are kept, in milliseconds. Its digest entry is kept twice as long. Default:
   * one hour.
   */
  readonly forgetAfterMs: number
}

/** Options for Scuttlebutt. */
export interface ScuttlebuttOptions extends ScuttlebuttNumericOptions {
  /** Default: `'depth'`, which performs better in the paper. */
  readonly ordering: DeltaOrdering
  /**
   * Whether updates above the allowed rate are queued. If false, every update is applied immediately. Default: true.
   */
  readonly flowControl: boolean
}

const NUMBERS: ScuttlebuttNumericOptions = {
  rate: 10,
  minRate: 0.01,
  maxRate: 10_000,
  increase: 1.25,
  decrease: 0.95,
  burst: 10,
  periodMs: 1000,
  exchangeBytes: 65_535,
  maxParticipants: 4096,
  maxKeys: 1024,
  maxKeyBytes: 256,
  maxValueBytes: 65_536,
  maxBytes: 64 * 1024 * 1024,
  forgetAfterMs: 3_600_000,
}

/** The defaults of {@link ScuttlebuttOptions}. */
export const SCUTTLEBUTT_DEFAULTS: ScuttlebuttOptions = { ...NUMBERS, ordering: 'depth', flowControl: true }

const MS: NumberRange = { min: 1, max: 2_147_483_647 }
const COUNT: NumberRange = { min: 1, max: 0x40000000, integer: true }
const RATE: NumberRange = { min: 0.000001, max: 1e9 }
const LIMITS = {
  rate: RATE,
  minRate: RATE,
  maxRate: RATE,
  increase: RATE,
  decrease: { min: 0.01, max: 0.999 },
  burst: { min: 1, max: 1e6 },
  periodMs: MS,
  exchangeBytes: COUNT,
  maxParticipants: COUNT,
  maxKeys: COUNT,
  maxKeyBytes: COUNT,
  maxValueBytes: COUNT,
  maxBytes: COUNT,
  forgetAfterMs: MS,
}

/** Applies the defaults and validates the options. @throws {OptionError} For the first invalid or unknown option. */
export function scuttlebuttOptions(overrides: Partial<ScuttlebuttOptions> = {}): ScuttlebuttOptions {
  const {
    ordering = SCUTTLEBUTT_DEFAULTS.ordering,
    flowControl = SCUTTLEBUTT_DEFAULTS.flowControl,
    ...rest
  } = overrides
  const numbers = resolveNumericOptions<ScuttlebuttNumericOptions>('scuttlebutt', NUMBERS, LIMITS, rest)
  if (ordering !== 'depth' && ordering !== 'breadth')
    throw new OptionError('scuttlebutt', 'ordering', ordering, 'depth or breadth')
  if (typeof flowControl !== 'boolean')
    throw new OptionError('scuttlebutt', 'flowControl', flowControl, 'true or false')
  const { minRate, rate, maxRate } = numbers
  if (!(minRate <= rate && rate <= maxRate))
    throw new OptionError('scuttlebutt', 'rate', rate, `from minRate (${minRate}) to maxRate (${maxRate})`)
  return { ...numbers, ordering, flowControl }
}
