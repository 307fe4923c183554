import type { PeerId } from '../../../core/env.ts'
import { FLAG, FLOAT, list, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { MAX_CLAIMS, SHARD_COUNT } from '../../../core/placement.ts'

/** The maximum number of departed instances in a status message. */
export const MAX_LEFT = 32
const MAX_MEMBERS = 65_535

/** The tags of the ring messages. */
export const RING_TAGS = { status: 0, load: 1, ping: 2, pong: 3, unreachable: 4 } as const
/** The kinds of the ring layer's timers. */
export const RING_TIMERS = { status: 0, ping: 1 } as const

/** The version of one member's weight and claims. */
export interface MemberVersion {
  readonly instance: number
  readonly version: number
}

/**
 * One member's complete status in a ring. It replaces the previous status.
 *
 * If the receiver outranks the sender for a shard, the status guarantees two things:
 * - The sender does not serve the shard.
 * - The sender has nothing left to hand over for the shard, unless the shard is in `held`.
 *
 * The receiver's rank is computed from its weight and its claims at version `seen`.
 */
export interface RingStatus {
  readonly tag: typeof RING_TAGS.status
  readonly ring: string
  readonly isOpen: boolean
  /** The cluster whose quorum the sender needs for this ring, or 0 if it needs none or knows none. */
  readonly cluster: number
  /** Increases when the sender opens a ring, or when the sender's weight or shard claims change. */
  readonly version: number
  readonly weight: number
  readonly claims: readonly { readonly shard: number; readonly generation: number }[]
  /** The `version` of the status that the sender is acknowledging. 0 if the sender acknowledges nothing. */
  readonly seen: number
  readonly held: readonly number[]
  /**
   * The other ring members that the sender knows. Any of them might have received keys from the sender. A member's
   * version is 0 until that member has answered the sender.
   */
  readonly members: readonly MemberVersion[]
  /**
   * A digest of `members`. The sender omits `members` if both nodes have the same digest. The sender is also allowed to
   * omit `members` when `seen` is 0.
   */
  readonly digest: number
  /** The instances that the sender most recently saw leave. The receiver may have missed these departures. */
  readonly left: readonly number[]
  readonly wantsReply: boolean
  /**
   * With `isOpen`: whether the sender asks new members to wait, because it is moving a map's keys. Without it: whether
   * the sender is such a new member, and waits to enter.
   */
  readonly isBusy: boolean
}

/** The sender's load, in requests per second. */
export interface RingLoad {
  readonly tag: typeof RING_TAGS.load
  readonly ring: string
  readonly load: number
}

/** `ping` and `pong` test a connection. `unreachable` is a datagram which says that the test is failing. */
interface RingPing {
  readonly tag: (typeof RING_TAGS)['ping' | 'pong' | 'unreachable']
}

/** A message of the ring protocol. */
export type RingMessage = RingStatus | RingLoad | RingPing

/** The events of the ring layer. */
export type RingEvent = { readonly ring: string } & RingChange

type RingChange =
  /** The set of shards that this node serves may have changed. */
  | { readonly type: 'progress' }
  /** The ring has messages to send: call its `flush`. */
  | { readonly type: 'flush-due' }
  /** Reports that a live peer has made no progress within the ring's timeout. This node keeps waiting for the peer. */
  | { readonly type: 'overdue' }
  /**
   * Reports a timeout after `peer` left the ring. `peer` might have handed keys to a member that never answered this
   * node. This node has stopped waiting for that member.
   */
  | { readonly type: 'timeout'; readonly peer: PeerId }
  | { readonly type: 'load'; readonly member: string; readonly load: number }
  /** A message was dropped, because a field is out of range. */
  | { readonly type: 'rejected' }

/** The protocol that ring members use to exchange weights, claims and handoff progress. */
export const RING_PROTOCOL: Protocol<RingMessage, RingEvent> = {
  name: 'ring',
  id: 37,
  bypassesQuarantine: true,
  excludesVisitors: true,
  version: 5,
  tags: RING_TAGS,
  codecs: {
    [RING_TAGS.status]: record({
      ring: TEXT,
      isOpen: FLAG,
      cluster: UINT,
      version: UINT,
      weight: FLOAT,
      claims: list(record({ shard: UINT, generation: UINT }), MAX_CLAIMS),
      seen: UINT,
      held: list(UINT, SHARD_COUNT),
      members: list(record({ instance: UINT, version: UINT }), MAX_MEMBERS),
      digest: UINT,
      left: list(UINT, MAX_LEFT),
      wantsReply: FLAG,
      isBusy: FLAG,
    }),
    [RING_TAGS.load]: record({ ring: TEXT, load: FLOAT }),
    [RING_TAGS.ping]: record({}),
    [RING_TAGS.pong]: record({}),
    [RING_TAGS.unreachable]: record({}),
  },
  maxMessageBytes: 16 * 1024 * 1024,
  trafficClass: () => 'control',
}
