import { numbers, resolveOptions } from 'hearsay-common'

/** Options of a Maelstrom node. */
export interface NodeOptions {
  /**
   * How long a message waits to be batched with others, in milliseconds. Each update waits twice: at its publisher and
   * at the hub. Default: 5, which reduces the message count by an eighth at 50 broadcasts per second.
   */
  readonly batchMs: number
}

/** Applies the defaults and validates the options. @throws {HearsayError} `ERR_BAD_OPTION` for an invalid or unknown option */
export function nodeOptions(overrides: Partial<NodeOptions> = {}): NodeOptions {
  return resolveOptions('maelstrom', overrides, { batchMs: [5, numbers(0, 60_000)] })
}
