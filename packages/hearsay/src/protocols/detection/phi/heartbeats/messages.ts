import type { Message } from '../../../../core/message.ts'
import type { HEARTBEAT_TAGS } from '../../../../core/tags.ts'

/** A heartbeat. It has a sequence number so that reordered heartbeats can be ignored, as in Hayashibara et al. */
export interface Heartbeat extends Message {
  readonly tag: typeof HEARTBEAT_TAGS.heartbeat
  /** A random uint32 that identifies the sending process. It changes on restart. */
  readonly instanceId: number
  /** Starts at 1. */
  readonly sequence: number
}
