import type { Message } from '../../../core/message.ts'
import type { FLOW_TAGS } from '../../../core/tags.ts'

/** Asks a publisher to stop publishing on a topic for a limited time. */
export interface Pause extends Message {
  readonly tag: typeof FLOW_TAGS.pause
  readonly topic: string
  /** The duration from receipt, in milliseconds. 0 ends the previous pause. */
  readonly forMs: number
}
