import { resolveNumericOptions } from 'hearsay-common'

/** Options of a Maelstrom node. */
export interface NodeOptions {
  /**
   * How long messages to the same peer are batched, in milliseconds, at each of the two hops. Defaults to 5, which adds
   * little latency and saves an eighth of the messages at 50 broadcasts per second.
   */
  readonly batchMs: number
}

const NODE_DEFAULTS: NodeOptions = { batchMs: 5 }

/** Applies the defaults and validates the options. @throws OptionError for an invalid or unknown option */
export function nodeOptions(overrides: Partial<NodeOptions> = {}): NodeOptions {
  return resolveNumericOptions('maelstrom', NODE_DEFAULTS, { batchMs: { min: 0, max: 60_000 } }, overrides)
}
