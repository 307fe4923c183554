import type { PlaneStates, Plane } from '../core/ports.ts'
import type { AccrualOptions } from '../protocols/detection/phi/evidence/options.ts'
import type { RepairOptions } from '../protocols/dissemination/index.ts'
import type { SerfOptions } from '../protocols/membership/serf/options.ts'
import type { ProfileName, SwimOptions } from '../protocols/membership/swim/options.ts'
import type {
  CutLink,
  HealingProgress,
  HealingReport,
  PartitionNodeEvent,
  PartitionSettings,
  PartitionView,
} from './partition-api.ts'
import type { DurationStats, ExchangeStats } from './durations.ts'
import type { MessageTotals } from './message-counts.ts'
import type { PayloadStats } from './payloads/payload-api.ts'
import type { ReceivedQuery } from './queries/received-query.ts'
import type { TlsFiles } from './tls/credentials.ts'
import type { BroadcastStats, TopicMessage } from './topic-api.ts'

/** Where a member stands: `suspect` is alive until the verdict; `leaving` has said so and is still there. */
export type MemberStatus = 'alive' | 'suspect' | 'leaving' | 'left' | 'failed'

/** One member of the cluster, as this node sees it. Frozen; a change makes a new one. */
export interface Member {
  readonly name: string
  /** "host:port", IPv6 in brackets. */
  readonly address: string
  readonly host: string
  readonly port: number
  readonly status: MemberStatus
  readonly tags: Readonly<Record<string, string>>
  readonly incarnation: number
  /** memberlist's least, greatest and spoken version, then Serf's. */
  readonly versions: readonly number[]
  /** Lamport time of the last join or leave intent. */
  readonly statusLtime: number
  /** Whether datagrams and streams get through to it, as far as this node has tried. */
  readonly planes: PlaneStates
  /** Whether it is this node. */
  readonly self: boolean
}

/** A user event, delivered once to every member. */
export interface UserEventDelivery {
  readonly name: string
  readonly payload: Uint8Array
  /** Lamport time of the event: orders events that know of each other. */
  readonly ltime: number
  readonly coalesce: boolean
}

/** What an event carries, by its name. */
export interface NodeEvents {
  /** A member is there that was not before. */
  join: [member: Member]
  /** A member left on purpose. */
  leave: [member: Member]
  /** A member was found dead. */
  fail: [member: Member]
  /** A member's tags (or address) changed. */
  update: [member: Member]
  /** A member did not answer; it has until the verdict to refute. */
  suspect: [member: Member, from: string]
  /** A suspected member proved that it lives. */
  refute: [member: Member]
  /** A failed or left member was forgotten. */
  reap: [member: Member]
  /** A user event. */
  event: [event: UserEventDelivery]
  /** A member asks: `query.respond(…)` answers, now or later, and need not. */
  query: [query: ReceivedQuery]
  /** A broadcast, this node's own among them. */
  broadcast: [message: TopicMessage]
  /** Two addresses claim one name. */
  conflict: [member: Member, claimant: string]
  /** Datagrams or streams to a member no longer get through while the other do, or do again. */
  plane: [member: Member, plane: Plane, isUp: boolean]
  /** This node is with a majority now, or no more, or others are missing. Here and below: with the option `partition`. */
  partition: [view: PartitionView]
  /** A link between two members that are both there is cut, or is no more. */
  linkCut: [link: CutLink, isCut: boolean]
  /** Who was missing is back, and the cluster grows together: a phase has come so far. */
  healing: [progress: HealingProgress]
  /** It has, or it took too long. */
  healed: [report: HealingReport]
  /** This node's health score: 0 is well. */
  health: [score: number]
  /** This node was accused and has answered with a higher incarnation. */
  selfRefute: [incarnation: number]
  /** Something is wrong that an operator should know; at most once a minute for the same peer and reason. */
  warning: [warning: NodeWarning]
}

/** Something that an operator should know. */
export interface NodeWarning {
  /** For example `ERR_WRONG_KEY`, `ERR_FOREIGN_LABEL`, `ERR_BAD_PACKET`. */
  readonly code: string
  readonly message: string
  readonly peer?: string | undefined
}

/** One element of {@link NodeOptions | a node's} event stream. `gap` says that the reader was too slow. */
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
      readonly type: 'plane'
      readonly at: number
      readonly member: Member
      readonly plane: Plane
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

/** Where the node's own log lines go; every method takes fields, then a message, as pino does. */
export interface Logger {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** Which application of memberlist a node speaks with: Serf, none, or Alertmanager. */
export type Dialect = 'serf' | 'memberlist' | 'alertmanager'

/** What packets travel over. */
export type Transport = 'udp+tcp' | 'tcp' | 'alertmanager-tls'

/** How to make a node. */
export interface NodeOptions {
  /** Unique in the cluster, 1–128 bytes. Default: the host's name. */
  readonly name?: string
  /** "host:port", numeric host; port 0 takes a free one. Default "127.0.0.1:7946". */
  readonly bind?: string
  /** What others are told, where it differs from `bind`. Needed when binding to 0.0.0.0 or [::]. */
  readonly advertise?: string
  /**
   * Members to join, "host:port" or "name/host:port"; DNS names give all their addresses. Or where to look for them:
   * "srv:_gossip._tcp.example.com", "file:/path", "exec:command". Retried until one answers.
   */
  readonly join?: string | readonly string[]
  /** At most 512 bytes encoded. */
  readonly tags?: Readonly<Record<string, string>>
  /** Base64 of 16, 24 or 32 bytes, or the bytes; of several the first encrypts and all decrypt. */
  readonly key?: string | Uint8Array | readonly (string | Uint8Array)[]
  /**
   * Where the keys are kept, so that changes outlive the process: a JSON list as Serf's `-keyring-file`, the primary key
   * first. It is rewritten when keys change. Give `key` only until it is there: it begins the file.
   */
  readonly keyring?: string
  /** Binds every packet to this cluster: others are dropped. 1–255 bytes; memberlist's label (not known to Serf 0.9). */
  readonly label?: string
  /** Timing for the network: default 'lan'. */
  readonly profile?: ProfileName
  /** Overrides of single settings of the profile. */
  readonly swim?: Partial<SwimOptions>
  readonly serf?: Partial<SerfOptions>
  /**
   * Heartbeats as evidence for `swim`, beside its probes: a member whose silence reaches a φ is suspected, and may
   * refute it. Default: none. Only members that have the option take part; memberlist and Serf are sent nothing.
   */
  readonly accrual?: Partial<AccrualOptions>
  /**
   * Whether this node takes part in broadcasts and topics, with settings of their repair. Default true in the dialect of
   * Serf. Only members that have the option take part; memberlist and Serf are sent nothing.
   */
  readonly broadcasts?: boolean | Partial<RepairOptions>
  /**
   * Whether this node is to know if it is with the majority of its cluster: see {@link HearsayNode.partition}. Default: no.
   * Give it to all that decide, and the same `expected`: how many they are in the beginning. Others are sent nothing.
   */
  readonly partition?: PartitionSettings
  /**
   * 'serf' (default) speaks Serf's intents and events; 'memberlist' is a bare member; 'alertmanager' keeps the silences and
   * the notification log of an Alertmanager cluster too: see {@link HearsayNode.alertmanager}.
   */
  readonly dialect?: Dialect
  /**
   * 'udp+tcp' (default) is memberlist's way. 'tcp' is for networks without UDP: packets travel over kept streams, which
   * only hearsay's nodes know. With 'udp+tcp' that happens by itself for peers whom datagrams do not reach.
   * 'alertmanager-tls' is that of Alertmanagers with `--cluster.tls-config`, and needs `tls`.
   */
  readonly transport?: Transport
  /**
   * Mutual TLS for all streams: paths of PEM files. Whoever has no certificate from `ca` is refused, so every member must
   * have the option; Serf knows no such. Datagrams are protected by `key` alone. Files that change are read again.
   */
  readonly tls?: TlsFiles
  /** Allows binding beyond loopback without a key. Default false. */
  readonly insecure?: boolean
  /** Compresses what it sends. Default true, as Serf. */
  readonly compress?: boolean
  /**
   * A file in which the node keeps who is there and which events it has seen, so that after a restart it finds its cluster
   * without a seed and gets no event twice. It is that of `serf agent -snapshot`. One file for each node. Default: none.
   */
  readonly snapshot?: string | false
  /** With a snapshot: whether the node goes back to its cluster by itself even if it had left. Default false. */
  readonly rejoin?: boolean
  /** Closes the node (without leaving) when aborted. */
  readonly signal?: AbortSignal
  readonly logger?: Logger
}

/** What became of a join. */
export interface JoinResult {
  /** Addresses that answered, "host:port". */
  readonly joined: readonly string[]
  readonly failed: readonly { readonly address: string; readonly reason: string }[]
}

/** What became of a user event. */
export interface SendResult {
  readonly ltime: number
  /** Live members other than this one that gossip will carry it to. */
  readonly recipients: number
}

/** Counters since the start, and the present. Plain data, cheap to read. */
export interface NodeStats {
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
  /** Connections closed unread, because others had too many open with us: 128 exchanges or 1024 links. */
  readonly streamsRefused: number
  /** Of the packets, those that went over a link because datagrams do not get through. */
  readonly linkPacketsSent: number
  readonly linkPacketsReceived: number
  /** Dropped input by reason. */
  readonly dropped: Readonly<Record<string, number>>
  readonly queuedBroadcasts: number
  /** Of them, news of members; intents to join and to leave; queries; user events. */
  readonly queues: Readonly<Record<'members' | 'intents' | 'queries' | 'events', number>>
  /** Lamport times that the next intent, user event and query would get. */
  readonly clocks: Readonly<Record<'member' | 'event' | 'query', number>>
  /** How often this node's network coordinate had to be begun anew. */
  readonly coordinateResets: number
  readonly suspicions: number
  readonly refutations: number
  readonly eventLoopLagMs: number
  /** When the certificate of the option `tls` ends, ms since 1970. */
  readonly certificateExpiresAt?: number
  /** Probes that this node began, and those of them that nobody answered. */
  readonly probes: number
  readonly failedProbes: number
  /** How long members took to answer a probe themselves. */
  readonly roundTrips: DurationStats
  /** Exchanges of member tables that this node began. */
  readonly exchanges: ExchangeStats
  /** Of the packets, the messages in them; and those over streams. */
  readonly messagesSent: MessageTotals
  readonly messagesReceived: MessageTotals
  /** Undefined if the node takes no part. */
  readonly broadcasts?: BroadcastStats
  /** Undefined if the node takes no part. */
  readonly payloads?: PayloadStats
}
