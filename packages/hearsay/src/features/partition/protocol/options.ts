import {
  choices,
  DURATION,
  integers,
  invalidOption,
  type OptionTable,
  type Overrides,
  resolveOptions,
  type Rule,
} from 'hearsay-common'
import type { PartitionView } from './events.ts'

/**
 * Decides whether a node accepts writes during a partition. `serve` always accepts writes. `read-only-minority` accepts
 * them only on the majority side. A custom function decides based on the node's view.
 */
export type PartitionPolicy<P = string> = 'serve' | 'read-only-minority' | ((view: PartitionView<P>) => boolean)

/** Options for partition detection. */
export interface PartitionOptions<P = string> {
  /**
   * The initial cluster size. A new cluster has no majority until this many nodes are present. In strict mode, a
   * majority also needs more than half of this many. Raise it when the cluster grows, or this many restarted nodes could
   * form a second cluster: the node then reports `ERR_EXPECTED_TOO_LOW`. Like all these settings, it can be changed in a
   * rolling deploy.
   */
  readonly expected: number
  /** How often a node exchanges heartbeats with its peers, in milliseconds. Default: 1000. */
  readonly periodMs: number
  /**
   * How long a member may stay silent before it counts as missing, in milliseconds. A heartbeat that arrives through
   * other members counts the same as a direct one. Default: 12000 (twelve periods), which is enough for an update to
   * reach a thousand nodes. A node also keeps its majority for this long after a quorum has last answered it, or until its
   * lease ends, if that is later.
   */
  readonly missingAfterMs: number
  /**
   * How long a majority still lists a missing member, and how long a new node waits for its lease before it reports a
   * minority, in milliseconds. Default: 5000.
   */
  readonly settleMs: number
  /** How long a missing member is remembered once a majority has gone on without it, in milliseconds. Default: one hour. */
  readonly forgetMs: number
  /** How long healing may take before it is reported as incomplete, in milliseconds. Default: ten minutes. */
  readonly healingTimeoutMs: number
  /** The maximum number of instances to track. Default: 1024. */
  readonly maxMembers: number
  /** The write policy. Default: `serve`, which favors availability. */
  readonly policy: PartitionPolicy<P>
}

/**
 * The `partition` option of `createNode()`: the initial cluster size, the write policy during a partition, and timing.
 * Only `expected` is required.
 */
export type PartitionSettings<P = string> = Overrides<PartitionOptions<P>> & Pick<PartitionOptions<P>, 'expected'>

/** The validation rule for the `policy` option. */
export const POLICY: Rule = [choices('serve', 'read-only-minority'), 'function']

const OPTIONS: OptionTable<Omit<PartitionOptions, 'expected'>> = {
  policy: ['serve', POLICY],
  periodMs: [1000, DURATION],
  missingAfterMs: [12_000, DURATION],
  settleMs: [5000, DURATION],
  forgetMs: [3_600_000, DURATION],
  healingTimeoutMs: [600_000, DURATION],
  maxMembers: [1024, integers(1, 65_536)],
}

/** The default options. `expected` is required, so it has no default. */
export const PARTITION_DEFAULTS: Omit<PartitionOptions, 'expected'> = resolveOptions('partition', {}, OPTIONS)

/**
 * Applies overrides to the defaults and validates the result.
 * @throws {HearsayError} `ERR_BAD_OPTION` naming the first invalid or unknown option.
 */
export function partitionOptions<P>(overrides: PartitionSettings<P>): PartitionOptions<P> {
  const table = { ...OPTIONS, expected: [overrides.expected, integers(1, 65_536)] } as OptionTable<PartitionOptions<P>>
  const options = resolveOptions<PartitionOptions<P>>('partition', overrides, table)
  const { expected, missingAfterMs, periodMs } = options
  if (expected === undefined) throw invalidOption('partition.expected', expected, 'a number of nodes')
  if (missingAfterMs >= 3 * periodMs) return options
  throw invalidOption('partition.missingAfterMs', missingAfterMs, `at least three periods (${3 * periodMs})`)
}
