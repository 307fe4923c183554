import type { Message } from '../../../../core/message.ts'

/** The tags of the heartbeat messages. */
export const HEARTBEAT_TAGS = {
  heartbeat: 0,
} as const

/** A heartbeat. It has a sequence number so that reordered heartbeats can be ignored, as in Hayashibara et al. */
export interface Heartbeat extends Message {
  readonly tag: typeof HEARTBEAT_TAGS.heartbeat
  /** A random uint32 that identifies the sending process. It changes on restart. */
  readonly instanceId: number
  /** Starts at 1. */
  readonly sequence: number
}
