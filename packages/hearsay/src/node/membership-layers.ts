import type { PeerId } from '../core/env.ts'
import type { Layer } from '../core/layer.ts'
import type { AckPayloads, Membership, MemberView, SuspicionSink } from '../core/ports.ts'
import type { SerfMessage } from '../membership/serf/messages.ts'
import type { Queries } from '../membership/serf/queries.ts'
import type { DetectionEvent } from '../membership/swim/detection-events.ts'
import type { Alive, SwimMessage } from '../membership/swim/messages.ts'
import type { ProbeCounters } from '../membership/detection/adaptive-threshold/network-quality.ts'

/** SWIM, as plugins see it. Methods that send messages must be called inside `context.run()`. */
export interface SwimLayer extends Layer<SwimMessage>, Membership, SuspicionSink, AckPayloads {
  /** This node's incarnation number. */
  readonly incarnation: number
  /**
   * Whether the first member table that this node received either omitted this node or listed it as dead. Undefined
   * until that table arrives.
   */
  readonly wasAbsent: boolean | undefined
  /** If this node pauses for at least this many milliseconds, other members might declare it dead. */
  readonly fatalPauseMs: number
  /** Returns whether this node's machine is a quorum by itself. The node then delays no verdict while it is cut off. */
  mayGoOnAlone?: () => boolean
  /** The outcomes of this node's probes so far. */
  readonly counters: ProbeCounters
  /**
   * Returns whether `node` is a live member that has answered a ping at its address. Always returns true if admission
   * control is off.
   */
  isProven(node: string): boolean
  /** Checks whether a member's process has exited. Calls `onRefused` if the member's address refuses a connection. */
  checkExit(member: Pick<MemberView, 'node' | 'peer'>, onRefused: () => void): void
  /** Tries to connect to a member that is listed as live. If the connection is refused, suspects the member at once. */
  suspectIfExited(peer: PeerId): void
  /** Sets the listener for detailed failure detection events. The `diagnostics` plugin calls this method. */
  onDetection(listener: (event: DetectionEvent) => void): void
  /** Adds a member if it is unknown, and does not gossip about it. Used to set up simulated clusters. */
  introduce(member: Alive): void
}

/** The Lamport times of Serf's intents (join and leave announcements), user events and queries. */
export type SerfClocks = Readonly<Record<'member' | 'event' | 'query', number>>

/** Serf, as plugins see it. Methods that send messages must be called inside `context.run()`. */
export interface SerfLayer extends Layer<SerfMessage> {
  /**
   * Serf's three Lamport clocks: one for join and leave announcements, one for user events, and one for queries. Each
   * value is the Lamport time that the next message of that kind will carry.
   */
  readonly clocks: SerfClocks
  /** @internal Whether the layer takes missed user events from push-pulls. */
  recoversEvents: boolean
  /** The size of the largest message that fits in a packet, as measured by {@link sizeOf}. */
  readonly maxMessageBytes: number
  /** Sends queries and their responses. Most plugins use `context.use(serf()).query()` instead. */
  readonly queries: Pick<Queries, 'setTagMatcher' | 'compose' | 'send' | 'cancel' | 'composeResponse' | 'respond'>
  /** Returns a message's encoded size in bytes. This is the size that Serf checks against its limits. */
  sizeOf(message: SerfMessage): number
  /**
   * Returns whether a member has left or has been removed. It works even for a member that this node has never listed.
   */
  hasLeft(node: string): boolean
  /** Returns whether an operator has pruned the member, and the member has not returned since. */
  isPruned(node: string): boolean
  /**
   * Marks a failed member as left. With `prune`, also removes it from the member list. Calls `onSent` once the change
   * has been gossiped.
   */
  remove(node: string, prune: boolean, onSent: () => void): void
  /**
   * Restores the Lamport clocks after a restart. An event or query counts as already delivered if its Lamport time is
   * no later than the matching clock in `seen`.
   */
  resume(seen: SerfClocks): void
  /**
   * Broadcasts a user event, which this node also receives. Returns its Lamport time.
   * @param onSent - Called when the event leaves the gossip queue.
   * @param isDelivered - Whether {@link deliverEvent} has already delivered the event on this node.
   */
  sendEvent(name: string, payload: Uint8Array, coalesce: boolean, onSent?: () => void, isDelivered?: boolean): number
  /** Delivers a user event on this node only, and returns its Lamport time. */
  deliverEvent(name: string, payload: Uint8Array, coalesce: boolean): number
}
