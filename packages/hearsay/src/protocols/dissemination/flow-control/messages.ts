import type { Message } from '../../../core/message.ts'
import type { FLOW_TAGS } from '../../../core/tags.ts'

/** Asks an author to publish nothing on a topic for a while. */
export interface Pause extends Message {
  readonly tag: typeof FLOW_TAGS.pause
  readonly topic: string
  /** From when it arrives on; 0 ends the one before. */
  readonly forMs: number
}
