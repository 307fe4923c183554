/**
 * The rpc method that returns a member's {@link TopicReport}s as JSON. The request is the name of a topic, or empty for all.
 */
export const TOPICS_METHOD = 'hearsay.topics.describe'

/** A member reports at most this many topics. */
export const MAX_TOPIC_REPORTS = 500

/** One member's use of one topic. */
export interface TopicReport {
  readonly name: string
  /** The messages that the member has published since it started. */
  readonly published: number
  /** Whether its publishes wait for slow subscribers now. */
  readonly isBlocked: boolean
  /** Its subscribed handles. */
  readonly subscriptions: number
  /** The messages that have arrived since it subscribed, and the gaps that the network or a full buffer has caused. */
  readonly received: number
  readonly gaps: number
  /** The messages that wait for its application. */
  readonly buffered: number
}
