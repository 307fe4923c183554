import type { TransportStates, TransportKind } from '../core/ports.ts'
import type { AccrualOptions } from '../protocols/detection/phi/evidence/options.ts'
import type { RepairOptions } from '../protocols/dissemination/index.ts'
import type { SerfOptions } from '../protocols/membership/serf/options.ts'
import type { ProfileName, SwimOptions } from '../protocols/membership/swim/options.ts'
import type {
  BrokenLink,
  HealingProgress,
  HealingReport,
  PartitionNodeEvent,
  PartitionSettings,
  PartitionView,
} from './partition-api.ts'
import type { DurationStats, ExchangeStats } from './duration-histogram.ts'
import type { MessageTotals } from './message-counts.ts'
import type { PayloadStats } from './payloads/payload-api.ts'
import type { ReceivedQuery } from './queries/received-query.ts'
import type { TlsFiles } from './tls/credentials.ts'
import type { BroadcastStats, TopicMessage } from './topic-api.ts'

/**
 * A member's status. A `suspect` member has failed a probe but counts as alive until its suspicion times out. A
 * `leaving` member has announced a graceful leave and is still running.
 */
export type MemberStatus = 'alive' | 'suspect' | 'leaving' | 'left' | 'failed'

/** A cluster member as seen by this node. The object is frozen; a change produces a new object. */
export interface Member {
  readonly name: string
  /** The address as `host:port`, with an IPv6 host in brackets. */
  readonly address: string
  readonly host: string
  readonly port: number
  readonly status: MemberStatus
  readonly tags: Readonly<Record<string, string>>
  /** SWIM's incarnation number. A member increments it to refute a suspicion or to publish new tags. */
  readonly incarnation: number
  /** The minimum, maximum and current memberlist protocol version, followed by the same three for Serf. */
  readonly versions: readonly number[]
  /** The Lamport time of the member's last join or leave intent. */
  readonly statusLtime: number
  /** Whether datagrams (UDP) and streams (TCP) from this node reach the member, as far as they have been tried. */
  readonly transports: TransportStates
  /** Whether this member is the local node. */
  readonly self: boolean
}

/** A user event sent with `node.sendEvent()`. Each member receives it at most once. */
export interface UserEventDelivery {
  readonly name: string
  readonly payload: Uint8Array
  /** The event's Lamport time, which orders causally related events. */
  readonly ltime: number
  /** Whether receivers may drop this event in favor of a later one with the same name. See `coalesce()`. */
  readonly coalesce: boolean
}

/**
 * The events that a node emits, with their listener arguments.
 *
 * @example
 * node.on('fail', (member) => console.log(`${member.name} failed`))
 */
export interface NodeEvents {
  /** A member joined the cluster, or came back after failing or leaving. */
  join: [member: Member]
  /** A member left gracefully. */
  leave: [member: Member]
  /** A member was declared failed. */
  fail: [member: Member]
  /** A member's tags or address changed. */
  update: [member: Member]
  /** The member named `from` suspects a member, which is declared failed unless it refutes the suspicion in time. */
  suspect: [member: Member, from: string]
  /** A suspected member refuted the suspicion. */
  refute: [member: Member]
  /** A failed or departed member was removed from the member list. */
  reap: [member: Member]
  /** A user event arrived. */
  event: [event: UserEventDelivery]
  /** A query arrived. Call `query.respond()` before its deadline, or ignore it. */
  query: [query: ReceivedQuery]
  /** A broadcast arrived. Also emitted for this node's own broadcasts. */
  broadcast: [message: TopicMessage]
  /** A second address, `claimant`, uses a member's name. */
  conflict: [member: Member, claimant: string]
  /** Datagrams or streams to a member stopped working while the other transport still works, or recovered. */
  transport: [member: Member, transport: TransportKind, isUp: boolean]
  /** This node's quorum status or the set of unreachable members changed. Requires the `partition` option. */
  partition: [view: PartitionView]
  /** The network link between two live members failed or recovered. Requires the `partition` option. */
  linkBroken: [link: BrokenLink, isBroken: boolean]
  /** A phase of partition healing made progress. Requires the `partition` option. */
  healing: [progress: HealingProgress]
  /** Partition healing completed or timed out. Requires the `partition` option. */
  healed: [report: HealingReport]
  /** This node's health score changed. 0 is healthy. */
  health: [score: number]
  /** This node refuted a suspicion or failure report about itself by incrementing its incarnation number. */
  selfRefute: [incarnation: number]
  /** A problem that needs an operator's attention. Emitted at most once a minute per peer and code. */
  warning: [warning: NodeWarning]
}

/** A problem that needs an operator's attention but does not stop the node. */
export interface NodeWarning {
  /** A machine-readable code, such as `ERR_WRONG_KEY`, `ERR_FOREIGN_LABEL` or `ERR_BAD_PACKET`. */
  readonly code: string
  readonly message: string
  /** The host or address of the peer involved, if any. */
  readonly peer?: string | undefined
}

/**
 * An item of `node.events()`. The types are those of {@link NodeEvents}, plus `gap`, which reports how many events were
 * dropped because the consumer was too slow. `at` is in milliseconds since the Unix epoch.
 */
export type NodeEvent =
  | {
      readonly type: 'join' | 'leave' | 'fail' | 'update' | 'reap'
      readonly at: number
      readonly member: Member
    }
  | { readonly type: 'refute'; readonly at: number; readonly member: Member }
  | { readonly type: 'suspect'; readonly at: number; readonly member: Member; readonly from: string }
  | { readonly type: 'conflict'; readonly at: number; readonly member: Member; readonly claimant: string }
  | {
      readonly type: 'transport'
      readonly at: number
      readonly member: Member
      readonly transport: TransportKind
      readonly isUp: boolean
    }
  | PartitionNodeEvent
  | { readonly type: 'event'; readonly at: number; readonly event: UserEventDelivery }
  | { readonly type: 'query'; readonly at: number; readonly query: ReceivedQuery }
  | { readonly type: 'broadcast'; readonly at: number; readonly message: TopicMessage }
  | { readonly type: 'health'; readonly at: number; readonly score: number }
  | { readonly type: 'selfRefute'; readonly at: number; readonly incarnation: number }
  | { readonly type: 'warning'; readonly at: number; readonly warning: NodeWarning }
  | { readonly type: 'gap'; readonly at: number; readonly missed: number }

/** A pino-compatible logger: every method takes an object of fields, then a message. */
export interface Logger {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** The protocol that a node runs on top of memberlist: Serf's, none, or Alertmanager's. */
export type Dialect = 'serf' | 'memberlist' | 'alertmanager'

/** The network transport for packets. See {@link NodeOptions.transport}. */
export type Transport = 'udp+tcp' | 'tcp' | 'alertmanager-tls'

/** Options for `createNode()`. */
export interface NodeOptions {
  /** The node's name: 1 to 128 bytes, unique in the cluster. Default: the host name. */
  readonly name?: string
  /**
   * The address to listen on, as `host:port` with a numeric host. Port 0 picks a free port. Default:
   * `'127.0.0.1:7946'`.
   */
  readonly bind?: string
  /**
   * The address at which other members reach this node. Default: `bind`, or the first external interface if `bind` is
   * `0.0.0.0` or `[::]`. Set it explicitly in that case, and behind NAT.
   */
  readonly advertise?: string
  /**
   * The seeds to join in the background, retried until one responds.
   *
   * A seed is `host:port` or `name/host:port` (a DNS name expands to all its addresses), or a discovery source:
   * `srv:_gossip._tcp.example.com`, `mdns:name`, `file:/path` or `exec:command`.
   */
  readonly join?: string | readonly string[]
  /** Key-value metadata that is visible to all members. At most 512 bytes when encoded. */
  readonly tags?: Readonly<Record<string, string>>
  /**
   * The cluster's AES-GCM encryption key: 16, 24 or 32 bytes, raw or as base64. With several keys, the first encrypts
   * and all decrypt. Default: no encryption.
   */
  readonly key?: string | Uint8Array | readonly (string | Uint8Array)[]
  /**
   * The path of a file that persists the keys across restarts, in the format of Serf's `-keyring-file` (a JSON array,
   * primary key first). The file is rewritten when the keys change. Pass `key` only on the first start, to create the
   * file.
   */
  readonly keyring?: string
  /**
   * A cluster label of 1 to 255 bytes. Packets with a different label are dropped. This is memberlist's label, which
   * Serf 0.9 does not support.
   */
  readonly label?: string
  /** The timing preset for the failure detector and gossip. Default: `'lan'`. */
  readonly profile?: ProfileName
  /** Overrides for individual SWIM settings of the profile. */
  readonly swim?: Partial<SwimOptions>
  /** Overrides for individual Serf settings. See `SERF_DEFAULTS`. */
  readonly serf?: Partial<SerfOptions>
  /**
   * Enables a phi accrual failure detector (Hayashibara et al., 2004) alongside SWIM's probes. A member whose phi
   * reaches the threshold becomes a suspect and can refute the suspicion. Heartbeats are exchanged only between members
   * that set this option, never with memberlist or Serf. Default: disabled.
   */
  readonly accrual?: Partial<AccrualOptions>
  /**
   * Enables broadcasts, topics, aggregates, CRDTs, stores and payload sharing. An object also overrides the settings
   * for message repair. This traffic flows only between members that enable the option, never to memberlist or Serf.
   * Default: `true` in the `serf` dialect, otherwise `false`.
   */
  readonly broadcasts?: boolean | Partial<RepairOptions>
  /**
   * Enables partition detection, which tracks whether this node is in the majority. See {@link HearsayNode.partition}.
   * Set it on every voting member, with the same `expected` (the initial number of voters). Other members receive none
   * of its traffic. Default: disabled.
   */
  readonly partition?: PartitionSettings
  /**
   * The protocol to run on top of memberlist. `'serf'` (default) adds tags, user events and queries. `'memberlist'` is
   * plain membership. `'alertmanager'` replicates the silences and notification log of an Alertmanager cluster; see
   * {@link HearsayNode.alertmanager}.
   */
  readonly dialect?: Dialect
  /**
   * The network transport.
   *
   * - `'udp+tcp'` (default): as in memberlist. Falls back to TCP for hearsay peers that UDP does not reach.
   * - `'tcp'`: for networks without UDP. Packets use persistent TCP connections, which only hearsay nodes support.
   * - `'alertmanager-tls'`: the transport of Alertmanager's `--cluster.tls-config`. Requires `tls`.
   */
  readonly transport?: Transport
  /**
   * The paths of PEM files that enable mutual TLS on all TCP connections. Peers without a certificate signed by `ca`
   * are rejected, so every member needs this option; Serf does not support it. UDP traffic is protected only by `key`.
   * The files are reloaded when they change.
   */
  readonly tls?: TlsFiles
  /** Allows binding to a non-loopback address without a key. Default: `false`. */
  readonly insecure?: boolean
  /** Whether to compress outgoing messages. Default: `true`, as in Serf. */
  readonly compress?: boolean
  /**
   * The path of a file that records known members and event clocks, in the format of `serf agent -snapshot`. After a
   * restart, the node uses it to rejoin without a seed and to skip events that it has already delivered. Each node
   * needs its own file. Default: none.
   */
  readonly snapshot?: string | false
  /**
   * Whether to rejoin the cluster from the snapshot even after a graceful leave. Requires `snapshot`. Default: `false`.
   */
  readonly rejoin?: boolean
  /** Closes the node, without a graceful leave, when aborted. */
  readonly signal?: AbortSignal
  /** Receives the node's warnings. Default: no logging. */
  readonly logger?: Logger
}

/** The result of `node.join()`. */
export interface JoinResult {
  /** The addresses that responded, as `host:port`. */
  readonly joined: readonly string[]
  /** The addresses that could not be joined, each with the reason. */
  readonly failed: readonly { readonly address: string; readonly reason: string }[]
}

/** The result of `node.sendEvent()`. */
export interface SendResult {
  /** The event's Lamport time. */
  readonly ltime: number
  /** The number of other live members when the event was sent. Not a confirmation of delivery. */
  readonly recipients: number
}

/** The result of `node.stats()`: counters since the node started, and current values. */
export interface NodeStats {
  /** The Lifeguard health score. 0 is healthy. */
  readonly health: number
  readonly incarnation: number
  readonly liveMembers: number
  readonly knownMembers: number
  readonly packetsSent: number
  readonly packetsReceived: number
  readonly bytesSent: number
  readonly bytesReceived: number
  readonly streamsOpened: number
  readonly streamsAccepted: number
  /**
   * Inbound TCP connections that were closed unread because a limit was reached: 128 request-response streams or 1024
   * persistent connections.
   */
  readonly streamsRejected: number
  /** The part of `packetsSent` that used a persistent TCP connection instead of UDP. */
  readonly connectionPacketsSent: number
  readonly connectionPacketsReceived: number
  /** Dropped input, by error code. */
  readonly dropped: Readonly<Record<string, number>>
  /** The number of messages in the gossip queue. */
  readonly queuedBroadcasts: number
  /** `queuedBroadcasts` by kind: membership updates, join and leave intents, queries, and user events. */
  readonly queues: Readonly<Record<'members' | 'intents' | 'queries' | 'events', number>>
  /** The Lamport times of the next intent, user event and query. */
  readonly clocks: Readonly<Record<'member' | 'event' | 'query', number>>
  /** How many times this node's network coordinate was reset. */
  readonly coordinateResets: number
  readonly suspicions: number
  readonly refutations: number
  readonly eventLoopLagMs: number
  /** When the TLS certificate expires, in milliseconds since the Unix epoch. Only present with the `tls` option. */
  readonly certificateExpiresAt?: number
  /** The number of probes that this node started. `failedProbes` counts those that got no ack. */
  readonly probes: number
  readonly failedProbes: number
  /** Round-trip times of direct probes. */
  readonly roundTrips: DurationStats
  /** Durations of the push-pull exchanges that this node started. */
  readonly exchanges: ExchangeStats
  /** Messages by channel and type. A packet can carry several messages. */
  readonly messagesSent: MessageTotals
  readonly messagesReceived: MessageTotals
  /** Undefined if broadcasts are disabled. */
  readonly broadcasts?: BroadcastStats
  /** Undefined if broadcasts are disabled. */
  readonly payloads?: PayloadStats
}
