import type { Plugin } from '../../node/plugin.ts'
import type { ConfirmOptions, TopicMessage } from './topic-api.ts'

/** The maximum value of `confirm.timeoutMs` and `validationTimeoutMs`. */
export const MAX_VALIDATION_MS = 60_000

/** The cross-validation operations for one topic. */
export interface Confirmer {
  /**
   * Records whether this node accepted a message, so that the node can answer confirmation requests from other members.
   * @returns A function that requests confirmations and then calls `done` once. `done` gets an error if too few members
   *   confirm.
   */
  record(message: TopicMessage<unknown>, isAccepted: boolean): (done: (error?: Error) => void) => void
  close(): void
}

/**
 * A hook that connects topics to the optional cross-validation plugin. When that plugin is installed, it supplies the
 * `open` function.
 */
export const confirmers: Plugin<{ open?: (topic: string, options: ConfirmOptions | undefined) => Confirmer }> = {
  name: 'confirmers',
  isInternal: true,
  setup: () => ({}),
}
