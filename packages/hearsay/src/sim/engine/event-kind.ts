/**
 * The kinds of simulation event. They are stored in the low bits of a timing wheel entry's `kind`. For a timer, the
 * high bits hold the timer's own kind.
 */
export const EVENT = {
  /** A layer's timer fires. Owner: the node. Key: the layer's key. */
  timer: 0,
  /** A datagram arrives. Owner: the receiver. Key: its slot in the in-flight pool. */
  datagram: 1,
  /** The request or reply of a stream exchange arrives. Owner: the destination. Key: the exchange id. */
  stream: 2,
  /** An exchange times out. Owner: the dialer. Key: the exchange id. */
  streamTimeout: 3,
  /** A resumed node receives its lag event. Owner: the node. */
  wake: 4,
  /**
   * A scheduled action of the workload or fault schedule runs. Owner: the node, if the action is an input to a node.
   * Key: the action id.
   */
  action: 5,
  /** A periodic invariant is due. Key: its index. */
  check: 6,
  /** A node's CPU finishes processing a message. Owner: the node. */
  serve: 7,
} as const

/** The number of bits that hold the event kind. */
export const EVENT_BITS = 3
/** The mask for the event kind. */
export const EVENT_MASK = 7
/** Virtual ticks are microseconds. */
export const TICKS_PER_MS = 1000
/**
 * A paused node's timers are postponed by this offset (about 36 years), so that they do not fire. Adding and
 * subtracting the offset causes no rounding error.
 */
export const PARKED = 0x4000000000000

/** Converts milliseconds to whole ticks. */
export function msToTicks(ms: number): number {
  return Math.round(ms * TICKS_PER_MS)
}
