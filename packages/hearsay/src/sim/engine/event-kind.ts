/**
 * The kinds of simulation event. In a timing wheel entry, the low bits of `kind` hold one of these values. For a timer
 * event, the high bits identify the layer's timer.
 */
export const EVENT = {
  /** A layer's timer fires. Owner: the node. Key: the key that the layer gave the timer. */
  timer: 0,
  /** A datagram arrives. Owner: the receiver. Key: its slot in the in-flight pool. */
  datagram: 1,
  /** The request or reply of a stream exchange arrives. Owner: the destination. Key: the exchange id. */
  stream: 2,
  /** An exchange times out. Owner: the dialer. Key: the exchange id. */
  streamTimeout: 3,
  /** Delivers the lag event to a node that has resumed. Owner: the node. */
  wake: 4,
  /**
   * Runs a scheduled action, such as a fault or a workload step. Owner: the node that receives the action as input, if
   * any. Key: the action id.
   */
  action: 5,
  /** A periodic invariant is due. Key: its index. */
  check: 6,
  /** The simulated CPU time for one message has elapsed, so the message is delivered. Owner: the node. */
  serve: 7,
} as const

/** The number of bits that hold the event kind. */
export const EVENT_BITS = 3
/** The mask for the event kind. */
export const EVENT_MASK = 7
/** Virtual ticks are microseconds. */
export const TICKS_PER_MS = 1000
/**
 * A paused node's timers are postponed by this many ticks (about 36 years), so that they do not fire. The value is
 * small enough to add and subtract without rounding errors.
 */
export const PARKED = 0x4000000000000

/** Converts milliseconds to whole ticks. */
export function msToTicks(ms: number): number {
  return Math.round(ms * TICKS_PER_MS)
}
