import { spreadByBlocks } from './blocks.ts'
import { spreadByContacts } from './contacts.ts'
import { isCountable, spreadByCounts } from './counts.ts'
import type { SpreadOptions } from './options.ts'
import type { SpreadResult } from './result.ts'

/**
 * The algorithm that `spread` uses. All engines produce the same distribution of results.
 *
 * - `contacts`: simulates every call. Supports all options, and up to 2 million nodes.
 * - `blocks`: stores one bit per node. Supports only the `all-informed` rule, and up to 10^9 nodes.
 * - `counts`: a Markov chain over node counts, for up to 10^15 nodes. Supports the `all-informed` rule, blind rules (in
 *   push mode), and feedback rules (in push mode with a fanout of 1).
 */
export type SpreadEngine = 'contacts' | 'blocks' | 'counts'

const ENGINES: Readonly<Record<SpreadEngine, (options: SpreadOptions) => SpreadResult>> = {
  contacts: spreadByContacts,
  blocks: spreadByBlocks,
  counts: spreadByCounts,
}

/**
 * Simulates the spread of one rumor through a population.
 *
 * @param engine - Defaults to `counts` if it supports the options, and otherwise to `contacts`.
 * @throws {RangeError} If an option is invalid, or the engine is unknown or does not support the options.
 * @example
 * const { rounds, coverage } = spread({ nodes: 1e9, mode: 'push-pull', seed: 1 })
 */
export function spread(
  options: SpreadOptions,
  engine: SpreadEngine = isCountable(options) ? 'counts' : 'contacts',
): SpreadResult {
  if (!Object.hasOwn(ENGINES, engine)) {
    throw new RangeError(`engine must be one of ${Object.keys(ENGINES).join(', ')}: ${engine}`)
  }
  return ENGINES[engine](options)
}
