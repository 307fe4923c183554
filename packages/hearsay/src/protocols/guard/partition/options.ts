import { checkedNumbers, type Limit } from '../../../base/checked-numbers.ts'
import { OptionError } from '../../../base/option-error.ts'
import type { PeerId } from '../../../core/env.ts'
import type { PartitionView } from './events.ts'

/**
 * What a node may do where not all are there: `serve` always writes; `read-only-minority` writes only where a majority
 * is; an application may decide by itself.
 */
export type PartitionPolicy<P = PeerId> = 'serve' | 'read-only-minority' | ((view: PartitionView<P>) => boolean)

/** The guard's settings that are numbers. Defaults are our choice. */
interface PartitionNumbers {
  /**
   * With how many nodes the cluster begins. Nothing is agreed on before so many are there; were it less than there are,
   * two sides could begin apart.
   */
  readonly expected: number
  /** Time between two exchanges that a node begins, ms. Default 1000. */
  readonly periodMs: number
  /**
   * Of whom no sign has come for so long, over anybody, is missing, ms. Default 12000: twelve periods, in which news passes
   * a thousand nodes.
   */
  readonly freshMs: number
  /** How long a majority must last before it counts, and a change before it is agreed on, ms. Default 5000. */
  readonly settleMs: number
  /** Who has been missing for so long is forgotten, ms. Default an hour. */
  readonly forgetMs: number
  /** When a healing that comes to no end is reported as it is, ms. Default ten minutes. */
  readonly healingLimitMs: number
  /** Processes that are known at most. Default 1024. */
  readonly maxMembers: number
}

/** The guard's settings. */
export interface PartitionOptions<P = PeerId> extends PartitionNumbers {
  /** Default `serve`: gossip is for those who would rather answer. */
  readonly policy: PartitionPolicy<P>
}

/** The settings that are given: `expected` has no default. */
export type PartitionSetup<P = PeerId> = Partial<PartitionOptions<P>> & Pick<PartitionOptions<P>, 'expected'>

/** The defaults of all settings that have one. */
export const PARTITION_DEFAULTS: Omit<PartitionOptions, 'expected'> = {
  policy: 'serve',
  periodMs: 1000,
  freshMs: 12_000,
  settleMs: 5000,
  forgetMs: 3_600_000,
  healingLimitMs: 600_000,
  maxMembers: 1024,
}

const MS: Limit = { least: 1, most: 2_147_483_647 }
const COUNT: Limit = { least: 1, most: 65_536, whole: true }
const LIMITS: Readonly<Record<keyof PartitionNumbers, Limit>> = {
  expected: COUNT,
  periodMs: MS,
  freshMs: MS,
  settleMs: MS,
  forgetMs: MS,
  healingLimitMs: MS,
  maxMembers: COUNT,
}

/** The defaults with what was given, checked. @throws OptionError naming the first that is wrong or unknown */
export function partitionOptions<P>(given: PartitionSetup<P>): PartitionOptions<P> {
  const { policy: _policy, ...defaults } = PARTITION_DEFAULTS
  const { policy = 'serve', expected, ...rest } = given
  if (expected === undefined) throw new OptionError('partition', 'expected', expected, 'a number of nodes')
  if (policy !== 'serve' && policy !== 'read-only-minority' && typeof policy !== 'function')
    throw new OptionError('partition', 'policy', policy, 'serve, read-only-minority or a function')
  const numbers = checkedNumbers<PartitionNumbers>('partition', { ...defaults, expected }, LIMITS, {
    ...rest,
    expected,
  })
  if (numbers.freshMs < 3 * numbers.periodMs)
    throw new OptionError('partition', 'freshMs', numbers.freshMs, `at least three periods (${3 * numbers.periodMs})`)
  return { ...numbers, policy }
}
