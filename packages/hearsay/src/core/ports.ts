import type { DropCode } from 'hearsay-common'
import type { LayerEvent } from './event.ts'
import type { Message } from './message.ts'
import type { PeerId } from './env.ts'
import type { Candidate, Placement } from './placement.ts'

/**
 * Ports are the interfaces that a layer offers to the layers above it. A layer declares the ports it needs in its
 * constructor, so using any other port is a compile error.
 */

/** The priority of a message that is piggybacked on gossip. Lower numbers go into a packet first. */
export type Lane = 0 | 1 | 2 | 3

/** The membership layer's record of one member. */
export interface MemberView {
  readonly node: string
  readonly peer: PeerId
  readonly meta: Uint8Array
  readonly versions: readonly number[]
  readonly incarnation: number
  readonly state: 'alive' | 'suspect' | 'dead' | 'left'
}

/** Provides the member list, and lets other messages piggyback on membership gossip. */
export interface Membership {
  /** This node's name. */
  readonly node: string
  /** The number of known members in any state, including this node. Dead members count until they are removed. */
  readonly memberCount: number
  /** The number of alive or suspected members, including this node. */
  readonly liveCount: number
  find(node: string): MemberView | undefined
  members(): Iterable<MemberView>
  /** Returns a live member other than this node, chosen uniformly at random. */
  randomLive(): PeerId | undefined
  /** Exchanges member tables with a peer. The result is a {@link JoinedEvent} or a {@link JoinFailedEvent}. */
  join(peer: PeerId): void
  /**
   * Fetches a peer's member table without sending this node's table. If `shouldMerge` then returns true, the two nodes
   * merge their tables.
   */
  pull(peer: PeerId, shouldMerge: (members: readonly MemberView[]) => boolean): void
  /** Sends one ping to an address. Any node at that address can answer. Calls `onAck` if the ping is answered. */
  ping(peer: PeerId, onAck: () => void): void
  /**
   * Reports that a member is responding. If the member is marked as suspect or dead, this node notifies it, so that it
   * can refute that status.
   */
  reportActive(peer: PeerId): void
  /** Sets a listener for probes from nodes that are not in the local member list. */
  onUnknownProber(listener: (prober: PeerId) => void): void
  /** Announces that this node is leaving. Emits `left` once the announcement has been sent or the timeout expires. */
  leave(timeoutMs: number): void
  /** Announces new metadata for this node. The caller must check the limit of 512 encoded bytes. */
  setMeta(meta: Uint8Array): void
  /**
   * Records that input from a peer was discarded. With the code `ERR_TOO_FAR_AHEAD`, this node also exchanges state
   * with a member, because this node has probably fallen behind.
   */
  reject(from: PeerId, code: DropCode): void
  /**
   * Returns the milliseconds since the Unix epoch. Use it only to compute the upper limits of counters, such as Lamport
   * times.
   */
  wallClock(): number
  /** The Lifeguard local health score. 0 is healthy; at higher scores the node trusts its own probe results less. */
  readonly health: number
  /**
   * Piggybacks a message on membership gossip until the retransmit limit is reached. A message larger than a packet is
   * not sent.
   * @param onSent - Called once, after the last transmission.
   * @param name - The message replaces any queued message that has the same name and lane.
   */
  broadcast(message: Message, lane: Lane, onSent?: () => void, name?: string): void
  /**
   * Sends a message to every other live member, immediately and only once. If there are more than `maxPeers` members, a
   * random sample of that size gets the message.
   */
  sendToAll(message: Message, maxPeers: number): void
  /** Sends a message to one peer immediately, and only once. Uses whichever transport currently works. */
  sendTo(to: PeerId, message: Message): void
  /**
   * Sets the callback that adds application state to each push/pull. The peer's state arrives as a {@link StateEvent}.
   */
  provideState(provider: (join: boolean) => Message | undefined): void
}

/** Accepts evidence from other failure detectors. */
export interface SuspicionSink {
  /**
   * Marks a live member as suspect, as if a probe had failed. The member is not declared dead, and can refute the
   * suspicion.
   */
  suspect(peer: PeerId): void
  /**
   * Reports that a member is responding again. If the member is marked as suspect or dead, this node notifies the
   * member, which can then refute that status.
   */
  reportActive(peer: PeerId): void
}

/** Attaches application data to probe acks. The data that other members attach arrives in a {@link ProbedEvent}. */
export interface AckPayloads {
  /**
   * Sets the callback that supplies the payload of each ack. The payload must be small and must not be modified
   * afterwards.
   */
  provideAckPayload(provider: () => Uint8Array): void
}

/** Selects peers from a partial view of the cluster. */
export interface PeerSampler {
  /** The peers in this node's partial view, in no particular order. */
  readonly neighbors: readonly PeerId[]
  /** Returns up to `count` distinct random peers from the view. */
  sample(count: number): PeerId[]
  /** Returns whether `sample` may return this peer. Omit this method if the sampler cannot determine that. */
  includes?(peer: PeerId): boolean
  /**
   * Reports that a peer treats this node as a neighbor. If the peer is not in `neighbors`, the sampler tells the peer
   * to drop this node.
   */
  reportActive?(peer: PeerId): void
}

/** The live members, other than this node, that support a given protocol. */
export interface Peers extends PeerSampler {
  /** The number of live members that support the protocol, including this node. */
  readonly liveCount: number
  includes(peer: PeerId): boolean
  /** Returns a live member that supports the protocol, chosen uniformly at random. Never returns this node. */
  randomLive(): PeerId | undefined
  /** Returns a peer's name. Returns `undefined` unless the peer is another live member and supports the protocol. */
  nameOf(peer: PeerId): string | undefined
  /**
   * Returns the peer id of the named member. Returns `undefined` if the member is this node, is not live, or does not
   * support the protocol.
   */
  peerOf(name: string): PeerId | undefined
}

/**
 * A short-lived lease, granted by a quorum of the voters. Two nodes can hold leases at once, but at least one
 * of them then knows about the other.
 */
export interface QuorumLease {
  /**
   * The lease's term number. It is 0 while this node has no lease, and changes each time the node regains the lease.
   */
  readonly term: number
  /** True if this node has a lease, and sees all other possible lease holders as live members. */
  readonly knowsAllHolders: boolean
  /** Identifies the cluster that the voters belong to. It is 0 until this node knows one. */
  readonly cluster: number
  /** Equal on the members that know the same cluster and the same takeovers. It is 0 if `cluster` is. */
  readonly lineage: number
  /** Returns whether a member's keys must never merge with this node's, as those of another cluster. */
  isApart(peer: PeerId): boolean
}

/** Another member that has a ring open. */
export interface RingPeer {
  readonly peer: PeerId
  readonly instance: number
  readonly candidate: Candidate
}

/** Says which member owns each shard of one ring, and when this node may serve a shard. */
export interface ShardOwnership {
  readonly ring: string
  readonly self: Candidate
  readonly members: readonly RingPeer[]
  /** The current assignment of shards to members. The object is replaced whenever the owners may have changed. */
  readonly placement: Placement
  /** A counter that increases whenever the other members may have declared this node failed and taken its shards. */
  readonly resets: number
  /**
   * Whether this node knows all members, and they have all confirmed this node's current weight and claims (the shards
   * that were moved to it).
   */
  readonly isConfirmed: boolean
  /**
   * Whether this node still holds the quorum lease that it held when the members gave their confirmations (see
   * `isConfirmed`). Always true if the ring needs no lease.
   */
  readonly isInTerm: boolean
  /** The peers whose confirmation or shard handover this node is waiting for. */
  readonly awaited: readonly { readonly peer: PeerId; readonly isOverdue: boolean }[]
  /** Called synchronously whenever any of the properties above may have changed. */
  onChange: (() => void) | undefined
  isOwner(shard: number): boolean
  /** @param isInTerm - The value of {@link isInTerm}, if the caller has just read it. */
  serves(shard: number, isInTerm?: boolean): boolean
  /**
   * Returns a hash of the ring's members and their status versions. Two nodes get the same hash if they know the same
   * members at the same versions.
   */
  digest(ownInstance: number): number
  /**
   * Returns whether an instance is a current peer that has told this node whether it has the ring open. Only an answer
   * since the last increase of `resets` counts.
   */
  hasAnswered(instance: number): boolean
  /**
   * Tests the connection to a peer. If the peer is running but no connection reaches it, all of this node's rings
   * continue without that peer.
   */
  checkConnection(peer: PeerId): void
  /** Whether a member has opened the map, and is about to enter its ring. */
  readonly hasWaitingPeer: boolean
}

/**
 * A Paxos ballot that identifies a view (an agreed list of a ring's members). It consists of a counter and a hash of
 * those members.
 */
export interface Ballot {
  readonly number: number
  readonly digest: number
}

/**
 * The Paxos acceptor state that a voter keeps for one ring. Merging two records keeps the higher `promised` ballot and
 * the higher `accepted` ballot.
 */
export interface ViewRecord {
  readonly ring: string
  readonly promised: Ballot
  readonly accepted: Ballot
  /** The machines of the accepted view's owners. A process without a data directory is a machine of its own. */
  readonly members: readonly {
    readonly name: string
    readonly machine: number
    readonly hasDisk: boolean
    readonly hasExited: boolean
  }[]
}

/** Stores each ring's {@link ViewRecord} on a majority of the voters. */
export interface ViewRegister extends Pick<QuorumLease, 'cluster'> {
  /** The machine of this node. */
  readonly machine: number
  /** Whether that machine outlasts its container. Only an operator then gives up its copies for another cluster's. */
  readonly hasDisk: boolean
  /** A new view must have a higher number. */
  readonly floor: number
  /** The copies from views with a lower number are lost, because members that are gone may have changed their keys. */
  readonly lostBelow: number
  /** Starts a write, which merges `record` with the records that a majority of the voters have for the same ring. */
  write(record: ViewRecord): void
  /** Returns the result of the last write, or undefined until a majority has answered it. */
  read(ring: string): ViewRecord | undefined
  /** Returns whether an operator or a quorum has given a missing machine up, with its copies from some view. */
  isGivenUp(machine: number, view: number): boolean
  /** Returns whether it was an operator who gave the machine up. */
  isTakenOver(machine: number, view: number): boolean
  /** Returns how long the voters have not heard from a process, in milliseconds. */
  silentMs(instance: number): number
}

/** A member's location, as set by its `region` and `zone` options. An unset field is the empty string. */
export interface MemberLocation {
  readonly region: string
  readonly zone: string
}

/**
 * Finds the members that share an interest. An interest is a hash that identifies a resource, such as a topic or store.
 */
export interface PeerDiscovery {
  /** Returns whether a peer supports discovery. */
  includes(peer: PeerId): boolean
  /**
   * Registers an interest: a hash that identifies a resource, such as a topic. From then on, the members that share the
   * interest periodically discover each other.
   * @param hasState - Returns false while this node has no data for the other members. Default: always true.
   */
  register(interest: Uint8Array, hasState?: () => boolean): void
  /** Unregisters an interest. */
  leave(interest: Uint8Array): void
  /**
   * Finds the members that have registered `interest`, without registering it for this node. Results arrive as {@link
   * PeersFoundEvent}s.
   */
  lookup(interest: Uint8Array): void
  /**
   * Starts a search for the members that have registered `interest`. An interest identifies something that members
   * share, such as a store or a payload. Progress and results are reported as {@link PeersFoundEvent}s.
   * @param maxAsked - The maximum number of members to ask. Default: all. With a limit, the search may miss members
   *   that have the interest.
   */
  search(interest: Uint8Array, maxAsked?: number): PeerSearch
}

/**
 * A search for all members that have registered an interest. An interest identifies something that members share, such
 * as a store.
 */
export interface PeerSearch {
  /** Whether every live member has answered. */
  readonly isOver: boolean
  /** The members that have reported having data for the resource being searched for. */
  readonly holders: readonly PeerId[]
  /**
   * The names of the unreachable members that may hold state for this interest. Members that are known to be gone are
   * omitted.
   */
  readonly missing: readonly string[]
  /**
   * Sends the search's next queries. Call this method a few times a second, and after each {@link PeersFoundEvent}.
   * Stop once you have enough peers.
   */
  poll(): void
}

/** Brings a replica what the members have stored on their disks under its name. */
export interface StoredCopiesPort {
  /**
   * Returns whether the replica has the stored copies of all live members. The first call starts to collect them, so
   * make it once the replica has synced with its open peers.
   * @param hasSyncedState - Whether the replica has the state of a synced one. It then waits for no unreachable member.
   */
  isCollected(hasSyncedState: boolean): boolean
}

/** Reports some of the members that have registered `interest`. The list may be empty. */
export interface PeersFoundEvent extends LayerEvent {
  readonly type: 'peers-found'
  readonly interest: Uint8Array
  readonly peers: readonly PeerId[]
}

/** A peer was added to or removed from this node's overlay neighbors. */
export interface NeighborEvent extends LayerEvent {
  readonly type: 'neighbor'
  readonly peer: PeerId
  readonly isUp: boolean
}

/** Broadcasts a message to every node. */
export interface Dissemination {
  /**
   * Broadcasts a payload. Every node, including this one, receives a {@link DeliveredEvent}.
   * @returns The message id, which is unique with overwhelming probability.
   */
  broadcast(payload: Uint8Array): number
}

/** A broadcast message arrived for the first time. */
export interface DeliveredEvent extends LayerEvent {
  readonly type: 'delivered'
  readonly id: number
  /** The peer that forwarded the message, or this node for its own messages. */
  readonly from: PeerId
  /** The number of hops the message traveled. */
  readonly hops: number
  readonly payload: Uint8Array
}

/** Delivers messages to the subscribers of a topic. */
export interface PubSub {
  /**
   * Subscribes to a topic. Subscribing again has no effect.
   * @throws PubSubError if the name is too long
   */
  subscribe(topic: string): void
  unsubscribe(topic: string): void
  /**
   * Sends a message to the subscribers of a topic. This node need not be subscribed. If no subscriber is known yet, the
   * message is queued for a bounded time.
   * @throws PubSubError if the data or the topic name is too long
   */
  publish(topic: string, data: Uint8Array): PublishReceipt
  /** Returns this node's peers that subscribe to the topic. */
  peersOf(topic: string): readonly PeerId[]
}

/** The immediate result of publishing a message. */
export interface PublishReceipt {
  /**
   * The message id, a binary string with one character per byte. Subscribers see the same id in their {@link
   * TopicMessageEvent}.
   */
  readonly id: string
  /** The number of peers to which the message was sent immediately. */
  readonly sentTo: number
  /** Whether the message is queued until a subscriber is known. */
  readonly isQueued: boolean
}

/** A valid topic message arrived for the first time. */
export interface TopicMessageEvent extends LayerEvent {
  readonly type: 'topic-message'
  readonly topic: string
  /** The message id: a binary string with one character per byte. */
  readonly id: string
  readonly data: Uint8Array
  /** The peer that forwarded the message, or this node's peer id if this node published the message. */
  readonly via: PeerId
  /** The publisher's identity, if the message includes it. */
  readonly publisher?: Uint8Array
  /** The publisher's sequence number (8 bytes, big-endian), if the message includes it. */
  readonly seqno?: Uint8Array
  /** The number of hops the message traveled, if hops are counted. */
  readonly hops?: number
}

/** Emitted when a new member joins, or a member that was gone returns. */
export interface MemberJoinedEvent extends LayerEvent {
  readonly type: 'member-joined'
  readonly member: MemberView
}

/** Emitted when a live member leaves the cluster or is declared dead. */
export interface MemberGoneEvent extends LayerEvent {
  readonly type: 'member-gone'
  readonly member: MemberView
}

/** A live member's metadata changed. */
export interface MemberUpdatedEvent extends LayerEvent {
  readonly type: 'member-updated'
  readonly member: MemberView
}

/** A member is suspected, and will be declared dead unless it refutes the suspicion. */
export interface MemberSuspectedEvent extends LayerEvent {
  readonly type: 'member-suspected'
  readonly member: MemberView
  /** The name of the member that raised the suspicion. */
  readonly from: string
}

/** A transport between members: `'datagram'` is UDP and `'stream'` is TCP. */
export type TransportKind = 'datagram' | 'stream'
/**
 * Whether a transport works, based on this node's own attempts. `'unknown'` means that the node has no evidence either
 * way.
 */
export type TransportState = 'up' | 'down' | 'unknown'
/** The state of both transports to one member. */
export type TransportStates = Readonly<Record<TransportKind, TransportState>>

/**
 * Emitted when one transport to a member (UDP or TCP) fails while the other still works. Emitted again when the failed
 * transport recovers.
 */
export interface TransportEvent extends LayerEvent {
  readonly type: 'transport'
  readonly member: MemberView
  readonly transport: TransportKind
  readonly isUp: boolean
}

/** A suspected member refuted the suspicion. */
export interface MemberRefutedEvent extends LayerEvent {
  readonly type: 'member-refuted'
  readonly member: MemberView
}

/** Two addresses claim the same member name. */
export interface NameConflictEvent extends LayerEvent {
  readonly type: 'name-conflict'
  readonly member: MemberView
  readonly claimant: PeerId
}

/** Emitted when this node refutes a report that it is suspected or dead. */
export interface SelfRefutedEvent extends LayerEvent {
  readonly type: 'self-refuted'
  readonly incarnation: number
}

/** The local health score changed. */
export interface HealthEvent extends LayerEvent {
  readonly type: 'health'
  readonly score: number
}

/** Emitted when a requested push/pull has succeeded and the two member tables are merged. */
export interface JoinedEvent extends LayerEvent {
  readonly type: 'joined'
  readonly peer: PeerId
}

/** A requested push/pull failed. */
export interface JoinFailedEvent extends LayerEvent {
  readonly type: 'join-failed'
  readonly peer: PeerId
  readonly reason: string
  /** Whether the connection was refused, meaning that the host is reachable but the process is not running. */
  readonly refused: boolean
  /**
   * `self` if the address turned out to be this node's own. `silent` and `foreign` mean the same as in
   * `UndeliverableEvent.cause`.
   */
  readonly cause?: 'self' | 'silent' | 'foreign' | undefined
}

/** A peer's member table cannot be merged because of incompatible protocol versions. */
export interface IncompatibleEvent extends LayerEvent {
  readonly type: 'incompatible'
  readonly peer: PeerId
  readonly reason: string
}

/** This node's leave announcement has completed or timed out. */
export interface LeftEvent extends LayerEvent {
  readonly type: 'left'
}

/** Emitted when a peer sends application state in a push/pull. */
export interface StateEvent extends LayerEvent {
  readonly type: 'state'
  readonly from: PeerId
  readonly join: boolean
  /** Whether this node, rather than the peer, started the state exchange. */
  readonly isSolicited: boolean
  /**
   * Whether the message could be an attacker's replay. True if the peer started the exchange and the message lacks this
   * node's current instance id.
   */
  readonly mayBeReplay?: boolean
  readonly state: Message
}

/** Input from the network exceeded a limit and was discarded. */
export interface InputRejectedEvent extends LayerEvent {
  readonly type: 'input-rejected'
  readonly code: DropCode
}

/**
 * Emitted when this node suspects fake members, because many members have never answered it. From then on, a new member
 * must answer before this node accepts it.
 */
export interface AdmissionRestrictedEvent extends LayerEvent {
  readonly type: 'admission-restricted'
}

/** Emitted when no layer handles an incoming user message. */
export interface UserDataEvent extends LayerEvent {
  readonly type: 'user-data'
  readonly from: PeerId
  readonly payload: Uint8Array
}

/** A direct probe was acknowledged. */
export interface ProbedEvent extends LayerEvent {
  readonly type: 'probed'
  readonly member: MemberView
  readonly rttMs: number
  readonly payload: Uint8Array
}

/**
 * Emitted when the membership layer retains or releases the peer id of a non-member. The runtime must not reassign a
 * retained id.
 */
export interface AddressEvent extends LayerEvent {
  readonly type: 'address-retained' | 'address-released'
  readonly peer: PeerId
}

/** Every event that a membership layer emits. */
export type MembershipEvent =
  | MemberJoinedEvent
  | MemberGoneEvent
  | MemberUpdatedEvent
  | MemberSuspectedEvent
  | MemberRefutedEvent
  | NameConflictEvent
  | TransportEvent
  | SelfRefutedEvent
  | HealthEvent
  | JoinedEvent
  | JoinFailedEvent
  | IncompatibleEvent
  | LeftEvent
  | StateEvent
  | UserDataEvent
  | InputRejectedEvent
  | AdmissionRestrictedEvent
  | AddressEvent
  | ProbedEvent
