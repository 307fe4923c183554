/** The protocols that a run can use. `PROTOCOLS` describes each. */
export type ProtocolId =
  | 'rumor'
  | 'hyparview'
  | 'plumtree'
  | 'gossipsub'
  | 'swim'
  | 'topics'
  | 'store'
  | 'ring'
  | 'sale'

/** The value of a protocol's setting. */
export type SettingValue = number | boolean | string

/**
 * How a node misbehaves. `accuse`: it reports healthy members as failed. `corrupt`: it publishes invalid messages.
 * `withhold`: it receives messages, but does not forward them. `none` makes it honest again.
 */
export type Lie = 'accuse' | 'corrupt' | 'withhold' | 'none'

/** Something that happens to a cluster. Nodes are identified by their index, from 0. */
export type Command =
  /** `crash` cuts the machine's power. `restart` starts a crashed or departed node again with empty state. */
  | { readonly kind: 'crash' | 'restart' | 'pause' | 'resume' | 'leave'; readonly nodes: readonly number[] }
  /** Partitions the network into `groups`, replacing any existing partition. Unlisted nodes form one more group. */
  | { readonly kind: 'partition'; readonly groups: readonly (readonly number[])[] }
  /** Ends the partition. Packet loss and latency do not change. */
  | { readonly kind: 'heal' }
  /** Sets the packet loss of all links, from 0 to 1. */
  | { readonly kind: 'loss'; readonly probability: number }
  /** Sets the mean one-way latency within a zone. */
  | { readonly kind: 'latency'; readonly latencyMs: number }
  | { readonly kind: 'liar'; readonly nodes: readonly number[]; readonly lie: Lie }
  /**
   * Makes the nodes take `delayMs` to process each packet, so that incoming packets queue up. A delay of 0 restores
   * normal speed.
   */
  | { readonly kind: 'slow'; readonly nodes: readonly number[]; readonly delayMs: number }
  /** `publish` starts a rumor or publishes a message. `write` writes a new key to the store, or places an order. */
  | { readonly kind: 'publish' | 'write'; readonly node: number }
  /** Publishes or writes `count` times within one second. */
  | { readonly kind: 'burst'; readonly node: number; readonly count: number }

/** A command and its virtual time, in whole milliseconds. */
export type Action = Command & { readonly at: number }

/** The network at the start of a run. */
export interface RunNetwork {
  /** The mean one-way latency within a zone, in milliseconds. Each packet's latency is 75% to 125% of this mean. */
  readonly latencyMs: number
  /** The share of packets that are lost, from 0 to 1. */
  readonly loss: number
  /** The number of zones, such as data centers. The nodes are divided equally among the zones, in index order. */
  readonly zones: number
  /** The one-way latency that is added when a message crosses zones, in milliseconds. */
  readonly zoneLatencyMs: number
}

/** The complete input of a simulation. It is plain JSON, and `hearsay-lab sim run` accepts it as a file. */
export interface Run {
  readonly seed: number
  readonly protocol: ProtocolId
  readonly nodes: number
  /** The virtual time at which the run ends, in milliseconds. Changing it does not affect earlier events. */
  readonly durationMs: number
  readonly settings: Readonly<Record<string, SettingValue>>
  readonly network: RunNetwork
  /** The actions, in order of time. */
  readonly actions: readonly Action[]
}

/** The settings for a run. Only `protocol` is required. */
export interface RunInput extends Partial<Omit<Run, 'protocol' | 'network'>> {
  readonly protocol: ProtocolId
  readonly network?: Partial<RunNetwork>
}

/** The limits shared by all protocols. See `PROTOCOLS` for the node and message limits of each protocol. */
export const LIMITS = {
  durationMs: 600_000,
  actions: 500,
  groups: 8,
  zones: 8,
  latencyMs: 2000,
  delayMs: 5000,
  /** The maximum number of nodes that a run's actions can name in total, counting repeats. */
  namedNodes: 20_000,
  linkLength: 200_000,
} as const
