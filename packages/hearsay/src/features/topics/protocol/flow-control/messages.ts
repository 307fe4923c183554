import type { Message } from '../../../../core/message.ts'

/** The tags of the flow control messages. */
export const FLOW_TAGS = {
  pause: 0,
} as const

/** Asks a publisher to stop publishing on a topic for a limited time. */
export interface Pause extends Message {
  readonly tag: typeof FLOW_TAGS.pause
  readonly topic: string
  /** The duration from receipt, in milliseconds. 0 ends the previous pause. */
  readonly forMs: number
}
