/** Options for the Serf layer. The defaults are in {@link SERF_DEFAULTS}. */
export interface SerfOptions {
  /** How often failed and left members are checked for reaping, in milliseconds. */
  readonly reapIntervalMs: number
  /**
   * How long a failed member stays in the member list, in milliseconds. After this time, only nodes on the minority
   * side of a partition keep pinging the member.
   */
  readonly reconnectTimeoutMs: number
  /** How long a member that left is kept, in milliseconds. */
  readonly tombstoneTimeoutMs: number
  /** The interval between attempts to reconnect to a random failed member over TCP, in milliseconds. */
  readonly reconnectIntervalMs: number
  /**
   * The interval between pings to suspected and failed members, in milliseconds. These pings detect the end of a
   * partition.
   */
  readonly reconnectPingIntervalMs: number
  /** How long a join or leave intent for an unknown member is kept, in milliseconds. */
  readonly recentIntentMs: number
  /** How many Lamport clock ticks of recent user events are buffered. Serf peers expect 512. */
  readonly eventBuffer: number
  /**
   * The maximum size of a user event's name and payload together, in bytes. Serf agents also count the encoding
   * overhead. Larger events from other members are dropped.
   */
  readonly userEventLimit: number
  /**
   * Scales the default query timeout, which is this value × the gossip interval × the number of digits in the member
   * count.
   */
  readonly queryTimeoutMult: number
  /** The maximum encoded size of a query, sent or received, in bytes. */
  readonly queryLimit: number
  /** The maximum encoded size of a query response, sent or received, in bytes. */
  readonly queryResponseLimit: number
  /**
   * Whether this node closes after losing a name conflict. It loses if another node still holds the name after two
   * minutes.
   */
  readonly closeOnNameConflict: boolean
  /** Whether the node maintains a network coordinate. The coordinate adds 130 bytes to each probe ack. */
  readonly coordinates: boolean
  /** How long a leaving node waits for its leave broadcast to be sent, in milliseconds. */
  readonly broadcastTimeoutMs: number
  /** How long a leaving node keeps responding after its broadcast, in milliseconds. */
  readonly leavePropagateMs: number
  /** `false` for a plain memberlist member, which sends no Serf messages and ignores those it receives. */
  readonly enabled: boolean
}

/** The default {@link SerfOptions}. They match Serf's, except for `reconnectIntervalMs`. */
export const SERF_DEFAULTS: SerfOptions = {
  reapIntervalMs: 15_000,
  reconnectTimeoutMs: 86_400_000,
  tombstoneTimeoutMs: 86_400_000,
  reconnectIntervalMs: 10_000, // Serf uses 30 s; a shorter interval heals partitions sooner
  reconnectPingIntervalMs: 1000,
  recentIntentMs: 300_000,
  eventBuffer: 512,
  userEventLimit: 512,
  queryTimeoutMult: 16,
  queryLimit: 1024,
  queryResponseLimit: 1024,
  closeOnNameConflict: true,
  coordinates: true,
  broadcastTimeoutMs: 5000,
  leavePropagateMs: 1000,
  enabled: true,
}
