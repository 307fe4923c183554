import type { Plugin } from '../../node/plugin.ts'
import type { ConfirmOptions, TopicMessage } from './topic-api.ts'

/** The maximum value of `confirm.timeoutMs` and `validationTimeoutMs`. */
export const MAX_VALIDATION_MS = 60_000

/** The cross-validation operations for one topic. */
export interface Confirmer {
  /**
   * Records this node's verdict on a message, so that it can answer other members that ask for confirmation.
   * @returns A function that asks other members to confirm. It calls `done` once, with an error if no quorum does.
   */
  record(message: TopicMessage<unknown>, isAccepted: boolean): (done: (error?: Error) => void) => void
  close(): void
}

/** Connects topics to the optional cross-validation plugin, which sets `open`. */
export const confirmers: Plugin<{ open?: (topic: string, options: ConfirmOptions | undefined) => Confirmer }> = {
  name: 'confirmers',
  isInternal: true,
  setup: () => ({}),
}
