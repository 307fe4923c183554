import { type NumberRange, OptionError, type Overrides, resolveNumericOptions } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import type { PartitionView } from './events.ts'

/**
 * Decides whether a node accepts writes during a partition: `serve` always does, `read-only-minority` only with a
 * majority, and a function decides from the node's view.
 */
export type PartitionPolicy<P = PeerId> = 'serve' | 'read-only-minority' | ((view: PartitionView<P>) => boolean)

/** The numeric options of the partition guard. */
interface PartitionNumericOptions {
  /**
   * The initial cluster size. No configuration is agreed until this many nodes are present. If it is lower than the
   * real size, two groups could form separately.
   */
  readonly expected: number
  /** The interval between the exchanges that a node initiates, in milliseconds. Default: 1000. */
  readonly periodMs: number
  /**
   * How long a member may stay silent, directly and through other members, before it counts as missing, in
   * milliseconds. Default: 12000, or twelve periods, enough for an update to reach a thousand nodes.
   */
  readonly missingAfterMs: number
  /**
   * How long a regained majority or a membership change must be stable before it takes effect, in milliseconds. A
   * graceful leave does not wait for it. Default: 5000.
   */
  readonly settleMs: number
  /** How long a missing member is remembered, in milliseconds. Default: one hour. */
  readonly forgetMs: number
  /** How long healing may take before it is reported as incomplete, in milliseconds. Default: ten minutes. */
  readonly healingTimeoutMs: number
  /** The maximum number of instances to track. Default: 1024. */
  readonly maxMembers: number
}

/** Options for the partition guard. */
export interface PartitionOptions<P = PeerId> extends PartitionNumericOptions {
  /** The write policy. Default: `serve`, which favors availability. */
  readonly policy: PartitionPolicy<P>
}

/** The partition options that a user passes. Only `expected` is required. */
export type PartitionSetup<P = PeerId> = Overrides<PartitionOptions<P>> & Pick<PartitionOptions<P>, 'expected'>

/** The default partition options. `expected` has no default. */
export const PARTITION_DEFAULTS: Omit<PartitionOptions, 'expected'> = {
  policy: 'serve',
  periodMs: 1000,
  missingAfterMs: 12_000,
  settleMs: 5000,
  forgetMs: 3_600_000,
  healingTimeoutMs: 600_000,
  maxMembers: 1024,
}

const MS: NumberRange = { min: 1, max: 2_147_483_647 }
const COUNT: NumberRange = { min: 1, max: 65_536, integer: true }
const LIMITS: Readonly<Record<keyof PartitionNumericOptions, NumberRange>> = {
  expected: COUNT,
  periodMs: MS,
  missingAfterMs: MS,
  settleMs: MS,
  forgetMs: MS,
  healingTimeoutMs: MS,
  maxMembers: COUNT,
}

/**
 * Applies overrides to the defaults and validates the result.
 * @throws {OptionError} Naming the first invalid or unknown option.
 */
export function partitionOptions<P>(overrides: PartitionSetup<P>): PartitionOptions<P> {
  const { policy: _policy, ...defaults } = PARTITION_DEFAULTS
  const { policy = 'serve', expected, ...rest } = overrides
  if (expected === undefined) throw new OptionError('partition', 'expected', expected, 'a number of nodes')
  if (policy !== 'serve' && policy !== 'read-only-minority' && typeof policy !== 'function')
    throw new OptionError('partition', 'policy', policy, 'serve, read-only-minority or a function')
  const numbers = resolveNumericOptions<PartitionNumericOptions>('partition', { ...defaults, expected }, LIMITS, {
    ...rest,
    expected,
  })
  if (numbers.missingAfterMs < 3 * numbers.periodMs)
    throw new OptionError(
      'partition',
      'missingAfterMs',
      numbers.missingAfterMs,
      `at least three periods (${3 * numbers.periodMs})`,
    )
  return { ...numbers, policy }
}
