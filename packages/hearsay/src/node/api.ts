import type { DurationStats, NodeWarning, Overrides } from 'hearsay-common'
import type { TransportStates, TransportKind } from '../core/ports.ts'
import type { WitnessRecord } from '../host/witness-record.ts'
import type { SerfOptions } from '../membership/serf/options.ts'
import type { ProfileName, SwimOptions } from '../membership/swim/options.ts'
import type { Storm, StormOptions } from '../transport/storm-api.ts'
import type { TransportStats } from '../transport/transport.ts'
import type { StrictOptions } from './identity.ts'

/**
 * A member's status. A `suspect` member has missed a probe, but counts as alive until the suspicion times out. A
 * `leaving` member has announced a graceful leave and is still running.
 */
export type MemberStatus = 'alive' | 'suspect' | 'leaving' | 'left' | 'failed'

/** A cluster member as seen by this node. The object is frozen; a change produces a new object. */
export interface Member {
  readonly name: string
  /** A random id that changes each time the member starts. Undefined for a member that is not a hearsay node. */
  readonly instance: string | undefined
  /** The address as `host:port`, with an IPv6 host in brackets. */
  readonly address: string
  readonly host: string
  readonly port: number
  /** The member's `region` option. Undefined if it is not set. */
  readonly region: string | undefined
  /** The member's `zone` option. Undefined if it is not set. */
  readonly zone: string | undefined
  readonly status: MemberStatus
  readonly tags: Readonly<Record<string, string>>
  /** SWIM's incarnation number. A member increments it to refute a suspicion or to publish new tags. */
  readonly incarnation: number
  /**
   * The member's six protocol versions: memberlist's minimum, maximum and current version, followed by the same three
   * for Serf.
   */
  readonly versions: readonly number[]
  /** The Lamport time of the member's latest join or leave announcement (a Serf intent). */
  readonly statusLtime: number
  /**
   * Whether datagrams (UDP) and streams (TCP) from this node reach the member. A transport that has not been tried is
   * `unknown`.
   */
  readonly transports: TransportStates
  /** Whether this member is the local node. */
  readonly self: boolean
}

/**
 * The events that every node emits, with their listener arguments. Plugins add more.
 *
 * @example
 * node.on('fail', (member) => console.log(`${member.name} failed`))
 */
export interface BaseNodeEvents {
  /** A member joined the cluster, or came back after failing or leaving. */
  join: [member: Member]
  /** A member left gracefully. */
  leave: [member: Member]
  /** A member was declared failed. */
  fail: [member: Member]
  /** A member's tags changed, or it restarted before it was declared failed. */
  update: [member: Member]
  /**
   * The member named `from` suspects `member`. Unless `member` refutes the suspicion in time, it is declared failed.
   */
  suspect: [member: Member, from: string]
  /** A suspected member refuted the suspicion. */
  refute: [member: Member]
  /** A failed or departed member was removed from the member list. */
  reap: [member: Member]
  /** A node at the address `claimant` uses the same name as `member`. */
  conflict: [member: Member, claimant: string]
  /**
   * Emitted when one transport to a member (datagrams or streams) stops working while the other still works. Also
   * emitted when the failed transport recovers.
   */
  transport: [member: Member, transport: TransportKind, isUp: boolean]
  /** This node's health score changed. 0 is healthy. */
  health: [score: number]
  /** This node refuted a suspicion or failure report about itself by incrementing its incarnation number. */
  selfRefute: [incarnation: number]
  /**
   * Emitted when incoming messages overload this node, and again when the node recovers. `storm.isActive` is true
   * during the overload.
   */
  storm: [storm: Storm]
  /** A problem that needs an operator's attention. Emitted at most once a minute per peer and code. */
  warning: [warning: NodeWarning]
  /**
   * The node has closed, for whatever reason. Emitted once. Iterators from `node.events()` do not yield this event;
   * they just end.
   */
  close: []
}

/**
 * An event yielded by `node.events()`. Its type is `gap` or one of the types in {@link BaseNodeEvents}. A `gap` event
 * reports how many events were dropped because the consumer was too slow. `at` is in milliseconds since the Unix epoch.
 */
export type BaseNodeEvent =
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
  | { readonly type: 'health'; readonly at: number; readonly score: number }
  | { readonly type: 'selfRefute'; readonly at: number; readonly incarnation: number }
  | { readonly type: 'storm'; readonly at: number; readonly storm: Storm }
  | { readonly type: 'warning'; readonly at: number; readonly warning: NodeWarning }
  | { readonly type: 'gap'; readonly at: number; readonly missed: number }

/** A pino-compatible logger: every method takes an object of fields, then a message. */
export interface Logger {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** The protocol that a node runs on top of memberlist. `'memberlist'` means plain memberlist, with nothing on top. */
export type Dialect = 'serf' | 'memberlist' | 'alertmanager'

/** The options of `createNode()` that concern membership. */
export interface BaseNodeOptions {
  /**
   * The node's name: 1 to 128 bytes, unique in the cluster. Default: the host name followed by the advertised port, as
   * in `web-1-7947`. The port is omitted if it is the default port, 7946. With `dataDir`, the name also has the
   * advertised IP address, unless that is a loopback address.
   */
  readonly name?: string | undefined
  /**
   * The seeds to join in the background. The node retries until one seed responds.
   *
   * A seed is an address or a discovery source. An address is `host:port` or `name/host:port`. If the host is a DNS
   * name, all of its addresses are used. A discovery source is `srv:_gossip._tcp.example.com`, `mdns:name`,
   * `file:/path` or `exec:command`.
   */
  readonly join?: string | readonly string[] | undefined
  /**
   * The region or data center that the node runs in, such as `eu-west-1`. The name can have up to 63 characters:
   * letters, digits, `.`, `_` and `-`. Other members see the name as `member.region`. The region cannot change while
   * the node runs. Default: none.
   */
  readonly region?: string | undefined
  /**
   * The availability zone or rack within the region, such as `eu-west-1a`. The naming rules of `region` apply. Default:
   * none.
   */
  readonly zone?: string | undefined
  /** Key-value metadata that is visible to all members. At most 512 bytes when encoded. */
  readonly tags?: Readonly<Record<string, string>> | undefined
  /**
   * The cluster's AES-GCM encryption key: 16, 24 or 32 bytes, raw or as base64. If you pass several keys, the first is
   * used to encrypt, and any of them can decrypt. Default: no encryption, except that a node without network settings
   * makes a private key, which only its workers and the processes of its `dataDir` share.
   */
  readonly key?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined
  /**
   * A cluster label of 1 to 255 bytes. Packets with a different label are dropped. The option matches memberlist's
   * label. Serf 0.9 does not support labels.
   */
  readonly label?: string | undefined
  /**
   * The directory that keeps the node's sharded maps, stores, CRDTs, mailboxes and embedded strong store. The processes
   * that share a data directory form one cluster, without `join`. A process that cannot join the others is not ready.
   *
   * Use an absolute path, because a relative one follows the working directory. A missing directory is created with a
   * `.gitignore`, and its path goes to the `logger`, or else to standard error. Its parent must exist. It must be on a
   * local disk, belong to this user, and not be writable by other users. Requires the `lmdb` package. Default: none.
   */
  readonly dataDir?: string | undefined
  /**
   * A record in a service that you already run. It votes as a witness, so that two machines survive the loss of either.
   * Give every member the same record, and every cluster its own. Default: none.
   *
   * - `'kubernetes'` or `'kubernetes:NAME'`: a Lease in the pod's namespace.
   * - `'postgres://USER:PASSWORD@HOST/DATABASE?record=NAME'`: a row in PostgreSQL. Requires the `pg` package.
   * - `'etcd:URL,URL?record=NAME'`: a key in etcd.
   * - A {@link WitnessRecord}: any other service. A virtual network accepts only this form.
   */
  readonly witness?: string | WitnessRecord | undefined
  /** The timing preset for the failure detector and gossip. Default: `'lan'`. */
  readonly profile?: ProfileName | undefined
  /**
   * The longest time that a member can stay silent without being declared failed, in milliseconds. A blocked event
   * loop, a frozen host or a network outage can cause such a silence. With the `lan` profile, all members detect a
   * failure within this time plus 2 s, whatever the cluster size. Use the same value on all members. The option has no
   * effect while the cluster includes a Serf or memberlist agent. Default: 4000 with the `lan` profile, 30,000 with
   * `wan` and 3000 with `local`.
   */
  readonly pauseToleranceMs?: number | undefined
  /** Overrides for individual SWIM settings of the profile. */
  readonly swim?: Overrides<SwimOptions> | undefined
  /** Overrides for individual Serf settings. See `SERF_DEFAULTS`. */
  readonly serf?: Overrides<SerfOptions> | undefined
  /**
   * Storm control: an overloaded node divides its processing time equally among the members, and drops low-priority
   * datagrams. To add fixed rate limits, pass an object such as `{ memberRate: 5000 }`. To turn storm control off, pass
   * `false`. Default: `true`.
   */
  readonly storm?: boolean | Overrides<StormOptions> | undefined
  /**
   * The protocol to run on top of memberlist. `'serf'` (default) adds tags, user events and queries. `'memberlist'` is
   * plain membership. `'alertmanager'` joins an Alertmanager cluster. To replicate Alertmanager's silences, also add
   * the `alertmanager()` plugin from `hearsay-extras/alertmanager`.
   */
  readonly dialect?: Dialect | undefined
  /**
   * Whether to defend against fake members. A member is unproven until it has answered this node. The node pings a
   * sample of the unproven members. If most of the sample stays silent, the node ignores all unproven members. An
   * ignored member is accepted if it answers later, and removed if it never does. This option also stops unknown
   * members from confirming a suspicion. Default: `true`.
   */
  readonly admission?: boolean | undefined
  /** Whether to compress outgoing messages. Default: `true`, as in Serf. */
  readonly compress?: boolean | undefined
  /**
   * The largest UDP payload that the node sends, in bytes. The range is 548 to 1400. Set it to the path MTU minus 28
   * for IPv4, or minus 48 for IPv6. Use the same value on all members. User events, queries and tags must fit in one
   * datagram. If large datagrams are being lost, the node lowers the size automatically and warns with `ERR_PATH_MTU`.
   * Default: 1400.
   */
  readonly maxDatagramBytes?: number | undefined
  /**
   * Turns on strict mode. Each member then signs its messages with its own key, so that no member can impersonate
   * another. Strict mode requires `key` or `keyring`. All members must use strict mode, so Serf and memberlist agents
   * cannot join. Default: off.
   */
  readonly strict?: StrictOptions | undefined
  /** When this signal aborts, the node closes without a graceful leave. */
  readonly signal?: AbortSignal | undefined
  /**
   * Receives one line for each membership change, handoff and warning. Default: no logging. On Node.js, a node with
   * neither a logger nor a `warning` listener reports join problems with `process.emitWarning()`.
   */
  readonly logger?: Logger | undefined
}

/** The result of `node.join()`. */
export interface JoinResult {
  /** The addresses that responded, as `host:port`. */
  readonly joined: readonly string[]
  /** The addresses that could not be joined, each with the reason. */
  readonly failed: readonly { readonly address: string; readonly reason: string }[]
}

/** The status of one of this node's protocols. It shows which live hearsay members are compatible with the protocol. */
export interface ProtocolStatus {
  readonly name: string
  readonly id: number
  /** The version that this node speaks. */
  readonly version: number
  /** The names of the members that speak a compatible version. */
  readonly compatible: readonly string[]
  /**
   * The names of the members that run an incompatible version, or that use this protocol's id for a different protocol.
   */
  readonly incompatible: readonly string[]
  /** The names of the members that do not have the protocol. */
  readonly missing: readonly string[]
}

/** The membership part of `node.stats()`. */
export interface MembershipStats {
  /** The Lifeguard health score. 0 is healthy. */
  readonly health: number
  readonly incarnation: number
  readonly liveMembers: number
  readonly knownMembers: number
  /** The number of messages in the gossip queue. */
  readonly queuedBroadcasts: number
  /**
   * A breakdown of `queuedBroadcasts` by kind: membership updates, join and leave intents, queries, and user events.
   */
  readonly queues: Readonly<Record<'members' | 'intents' | 'queries' | 'events', number>>
  /** The Lamport times of the next intent (a join or leave announcement), user event and query. */
  readonly clocks: Readonly<Record<'member' | 'event' | 'query', number>>
  readonly suspicions: number
  readonly refutations: number
  /** The number of probes that this node started. `failedProbes` counts those that got no ack. */
  readonly probes: number
  readonly failedProbes: number
  /** Round-trip times of direct probes. */
  readonly roundTrips: DurationStats
}

/**
 * The fields of `node.stats()` that every node has. Some are totals since the node started, and others are current
 * values.
 */
export interface BaseNodeStats extends MembershipStats, TransportStats {
  /** The recent peak of the event loop lag, in milliseconds. */
  readonly eventLoopLagMs: number
}
