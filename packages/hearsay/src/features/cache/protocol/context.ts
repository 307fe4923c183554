import type { Env, PeerId } from '../../../core/env.ts'
import type { MemberLocation, Peers } from '../../../core/ports.ts'
import type { InvalidationEvent, InvalidationMessage } from './messages.ts'

/** The kinds of the layer's timers. */
export const TIMERS = { flush: 0, retry: 1, report: 2, detour: 3 } as const

/** The environment of the invalidation layer. */
export type InvalidationEnv = Env<InvalidationMessage, InvalidationEvent>

/** The invalidation layer's interface to its node. */
export interface InvalidationNode {
  readonly instance: number
  /**
   * Whether strict mode is on. In strict mode, members never relay messages, because a relay could forge or drop them.
   */
  readonly isStrict?: boolean
  readonly peers: Peers & { instanceOf(peer: PeerId): number | undefined; locationOf(peer: PeerId): MemberLocation }
  /** Returns a monotonic time in milliseconds. Unlike `Env.now`, this clock keeps running while the node is paused. */
  readonly clock: () => number
  /** Returns true if this node has joined its cluster and no member runs an incompatible version of this protocol. */
  readonly isReady: () => boolean
  /**
   * How long to wait for a failed member to return, in milliseconds. The timeout applies only on the majority side of a
   * partition.
   */
  readonly failedTimeoutMs: number
}
