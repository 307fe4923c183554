import type { DropCode, NodeWarning } from 'hearsay-common'
import type { PeerPins } from '../core/address-book.ts'
import type { Env, PeerId } from '../core/env.ts'
import type { ConnectionLostEvent, LayerEvent, RuntimeEvent } from '../core/event.ts'
import type { Addresses } from '../core/fields.ts'
import type { Layer } from '../core/layer.ts'
import type { Message } from '../core/message.ts'
import type {
  MemberGoneEvent,
  MemberJoinedEvent,
  MemberLocation,
  MembershipEvent,
  MemberUpdatedEvent,
  Peers,
} from '../core/ports.ts'
import type { Protocol } from '../core/protocol.ts'
import type { Host } from '../host/host.ts'
import type { SeedSource } from '../host/seed-source.ts'
import type { SerfEvent } from '../membership/serf/events.ts'
import type { Alive } from '../membership/swim/messages.ts'
import type { Keyring } from '../transport/keyring.ts'
import type { DrainOptions, Finding } from '../transport/ports.ts'
import type { BaseNodeEvent } from './api.ts'
import type { BaseNode } from './base-node.ts'
import type { ClosingHandles, Drain } from './leave.ts'
import type { Liveness } from './liveness.ts'
import type { SerfLayer, SwimLayer } from './membership-layers.ts'
import type { NodeSettings } from './settings.ts'
import type { ClusterId } from './startup/cluster-id.ts'
import type { Seeding } from './startup/seeding.ts'
import type { StartGate } from './startup/start-gate.ts'
import type { Trust } from './trust.ts'

/**
 * A feature of a node. All of hearsay's own features are plugins, and use the same interface as yours.
 *
 * One plugin object can be installed on many nodes, so keep each node's state inside `setup`.
 *
 * @typeParam Api - The properties and methods that the plugin adds to the node.
 * @typeParam E - The events that the plugin adds to the node.
 * @typeParam Stats - The fields that the plugin adds to `node.stats()`.
 * @example
 * const uptime: Plugin<{ uptimeMs(): number }> = {
 *   name: 'uptime',
 *   setup({ host }) {
 *     const startedAt = host.now()
 *     return { uptimeMs: () => host.now() - startedAt }
 *   },
 * }
 * const node = await createNode({ plugins: [uptime] })
 * console.log(node.uptimeMs())
 */
export interface Plugin<Api extends object = object, E extends PluginEvent = never, Stats extends object = object> {
  /** The plugin's name. No other plugin of the node may have the same name, not even a default plugin. */
  readonly name: string
  /** Whether this plugin replaces the default plugin of the same name. Default: `false`. */
  readonly replacesDefault?: boolean | undefined
  /**
   * True if the plugin is only for other plugins, which access it through {@link PluginContext.use}. The API of an
   * internal plugin is not added to the node.
   */
  readonly isInternal?: boolean | undefined
  /**
   * The name of the node's cluster: 1 to 63 letters, digits, `-` and `_`. The `catalog()` plugin, for example, sets
   * this name to its `datacenter`. Members with a different cluster name are refused with `ERR_FOREIGN_CLUSTER`.
   * Members with no cluster name are accepted. Default: none.
   */
  readonly cluster?: string | undefined
  /** Called once per node, before the node starts. If it throws, the node is closed and `createNode` rejects. */
  setup(context: PluginContext<E, Stats>): Api
}

/** Any plugin, whatever it adds to the node. */
export interface AnyPlugin {
  readonly name: string
  readonly replacesDefault?: boolean | undefined
  readonly isInternal?: boolean | undefined
  readonly cluster?: string | undefined
  setup(context: never): object
}

/**
 * An event that a plugin adds to the node, such as `{ type: 'tick', count: 3 }`. It has a `type` and exactly one other
 * property. In this example, a `node.on('tick', …)` listener receives `3`. The `node.events()` iterator yields the
 * whole event, together with its time.
 */
export interface PluginEvent {
  readonly type: string
}

/** The events of a plugin. */
export type EventOf<P> = P extends Plugin<object, infer E, infer _> ? (PluginEvent extends E ? never : E) : never

/**
 * Everything that a plugin can use. A plugin must mount layers and register hooks during `setup`. All other methods
 * work at any time.
 */
export interface PluginContext<E extends PluginEvent = never, Stats extends object = object> {
  /** The node, without the additions of plugins. */
  readonly node: BaseNode
  /** Resolves when the node is in a cluster, or has closed. Unlike `node.ready()`, it has no timeout and never rejects. */
  readonly joined: Promise<void>
  /** The node's validated options. */
  readonly settings: NodeSettings
  /** The clock, timers, randomness and disk. */
  readonly host: Host
  readonly membership: PluginMembership
  /** The cluster's keys, or `undefined` if the cluster is not encrypted. */
  readonly keyring: Keyring | undefined
  /**
   * Signs and verifies data in strict mode. Undefined in other modes. Strict mode already authenticates the sender of
   * each message, so sign only data that other members relay or store.
   */
  readonly trust: Trust | undefined
  /**
   * Adds a protocol to the node. The protocol's layer receives messages only from live members that speak the protocol.
   * The layer also receives `member-joined` and `member-gone` events for those members. When a member restarts, the
   * layer receives both events.
   *
   * @param create - Creates the layer. `peers` is the current set of live members that speak the protocol.
   * @throws {HearsayError} `ERR_BAD_OPTION` if another plugin has mounted the same protocol id.
   */
  mount<M extends Message, Ev extends LayerEvent, L extends Layer<M>>(
    protocol: Protocol<M, Ev>,
    create: (env: Env<M, Ev>, peers: ProtocolPeers) => L,
    options?: MountOptions,
  ): MountedProtocol<L, Ev>
  /** Adds a layer that has no protocol of its own: it only uses timers, events and other layers. */
  mountLocal<L extends Layer, Ev extends LayerEvent = never>(
    create: (env: Env<Message, Ev>) => L,
    options?: MountOptions,
  ): Mounted<L, Ev>
  /**
   * Returns the API of another plugin, and installs that plugin first if necessary. If the node's options include a
   * plugin with the same name as `plugin`, the one from the options is used.
   */
  use<P extends AnyPlugin>(plugin: P): ReturnType<P['setup']>
  /**
   * Runs `action`, and then delivers the events that layers emitted during it. Use it around every call that makes a
   * layer send a message, emit an event or set a timer.
   */
  run<T>(action: () => T): T
  /**
   * Registers an action for a phase of the node's life. If the action returns a promise, the node waits for it.
   *
   * - `start`: the layers have started, and `createNode` has not resolved yet. If the hook rejects, `createNode`
   *   rejects.
   * - `leave`: `leave()` was called, and the leave has not been announced yet. Make your last writes here. The node
   *   waits at most 5 seconds by default (half of the leave's timeout). The hook's `signal` is aborted after 80% of
   *   that wait. If the signal aborts and a `drain` hook can do the remaining work, return early.
   * - `drain`: the `leave` hooks have run. Hand your state over to peers, and report any state that they did not
   *   confirm. The `drain` hooks of all plugins run concurrently, until the leave's timeout.
   * - `closing`: the network is about to close, with or without a leave. Send what you have buffered. The node does not
   *   wait for a promise.
   * - `close`: the network is closed. Release resources and reject pending promises.
   *
   * `leave` and `close` hooks are called in reverse order, so a plugin's hook runs before those of the plugins it uses.
   */
  hook(phase: 'start' | 'leave' | 'closing' | 'close', action: () => void | Promise<void>): void
  /** @internal Registers an action that runs synchronously as soon as `leave()` is called. */
  hook(phase: 'leaving', action: () => void): void
  /** Registers a `leave` hook that receives an abort signal. */
  hook(phase: 'leave', action: (leave: Pick<Drain, 'signal'>) => void | Promise<void>): void
  /** Registers a `drain` hook, which hands the plugin's state over to peers during a leave. */
  hook(phase: 'drain', action: (drain: Drain) => void | Promise<void>): void
  /** Emits an event on the node. An exception in a listener does not reach the caller. */
  emit(event: E): void
  /**
   * Adds a listener for all of the node's events, in the format of `node.events()`. Applications cannot remove the
   * listener.
   */
  onEvent(listener: (event: BaseNodeEvent) => void): void
  /**
   * Logs and emits a `warning`, at most once a minute per code, peer and subject. Use one of hearsay's codes, or a code
   * that starts with `ERR_PLUGIN_`. The same applies to drops and findings.
   */
  warn(warning: NodeWarning): void
  /** Counts a discarded message in `stats().dropped`, under its code. */
  countDrop(code: DropCode): void
  /**
   * Reports to storm control that `ms` of processing time was spent on a peer's messages. Call this method for work
   * that continues after the layer's message handler has returned.
   */
  countTime(from: PeerId, protocol: Pick<Protocol, 'id'>, tag: number, ms: number): void
  /** Registers the source of this plugin's fields in `node.stats()`. */
  stats(collect: () => Stats): void
  /**
   * Registers a function that checks for persistent problems. The function's results appear in `node.findings()` and
   * `hearsay doctor`.
   */
  diagnose(check: () => readonly Finding[]): void
  /** @throws {HearsayError} `ERR_CLOSED` if the node is closed or closing. */
  assertOpen(): void
  /** Returns whether a violated invariant has stopped the node. A plugin must then write nothing more to a disk. */
  isHalted(): boolean
  /** @internal Tracks the handles that are closing. Used by `Handle`. */
  readonly closingHandles: ClosingHandles
  /** @internal Tells whether data on a disk belongs to this node's cluster. */
  readonly clusterId: ClusterId
}

/**
 * The events that a node passes to a protocol's layer. `M` is the protocol's message type.
 *
 * @example
 * function onEvent(event: ProtocolEvent): void {
 *   if (event.type === 'member-gone') console.log(`${event.member.node} is gone`)
 * }
 */
export type ProtocolEvent<M extends Message = Message> =
  | MemberJoinedEvent
  | MemberUpdatedEvent
  | MemberGoneEvent
  | RuntimeEvent<M>

/** Options for {@link PluginContext.mount}. */
export interface MountOptions {
  /**
   * The layers whose events the new layer receives. The events are passed synchronously to the new layer's `onEvent`.
   * Default: none.
   */
  readonly listensTo?: readonly Pick<Mounted<unknown, never>, 'layer'>[]
}

/** A layer that has been added to a node. */
export interface Mounted<L, E extends LayerEvent> {
  readonly layer: L
  /**
   * Adds a handler for one type of event. The handler runs after the layer has returned, so it can safely call the
   * layer.
   */
  on<T extends E['type']>(type: T, handler: (event: E & { readonly type: T }) => void): void
}

/** A protocol that has been added to a node, with its layer. */
export interface MountedProtocol<L, E extends LayerEvent>
  extends Mounted<L, E | MemberJoinedEvent | MemberGoneEvent | ConnectionLostEvent> {
  readonly peers: ProtocolPeers
  /**
   * Resolves when the protocol's send queues have room, or after `swim.streamTimeoutMs` at the latest. The promise
   * never rejects. When you send a burst, await this method after each message, because a full queue drops messages.
   *
   * The method waits for slow peers, but not for failed peers. It waits for a stalled peer only if you pass
   * `options.to`. A peer counts as stalled after reading nothing for about one second, or for a tenth of
   * `swim.streamTimeoutMs` if that is longer. The stall ends when the peer handles a message. Messages that do not fit
   * in a stalled peer's queue are reported as `undeliverable`.
   */
  drained(options?: DrainOptions): Promise<void>
  /**
   * Writes queued messages to their connections now. Without this call, all messages from one event loop turn are
   * written together.
   */
  flush(): void
}

/**
 * Tracks this node's peers for one protocol. The peers are the other live members that speak a compatible version of
 * the protocol.
 */
export interface ProtocolPeers extends Peers {
  /**
   * The names of the live members that speak no compatible version of the protocol. These members do not count as
   * peers.
   */
  readonly incompatible: readonly string[]
  /** Returns the highest version that both this node and a peer speak, or `undefined` if there is none. */
  versionOf(peer: PeerId): number | undefined
  /**
   * Returns a peer's instance id, or `undefined` if the peer is not in this set. The id is random, and changes each
   * time the peer starts.
   */
  instanceOf(peer: PeerId): number | undefined
  /**
   * Returns the region and zone of a peer or of this node. An unset region or zone is an empty string. Both are empty
   * for an unknown peer.
   */
  locationOf(peer: PeerId): MemberLocation
}

/**
 * Provides access to the node's membership protocols. Also translates between member names and peer ids. Layers use
 * peer ids.
 */
export interface PluginMembership {
  /** This node's peer id. */
  readonly self: PeerId
  /** The failure detector. It sees all members, including Serf and memberlist agents. */
  readonly swim: Mounted<SwimLayer, MembershipEvent>
  /** The layer that tracks graceful leaves, and carries Serf's user events and queries. */
  readonly serf: Mounted<SerfLayer, SerfEvent>
  /**
   * Lets codecs convert between peer ids and addresses. A peer id can be reused once its address is no longer in the
   * member list. To prevent reuse, `pin` the id, and `unpin` it when you no longer need it.
   */
  readonly addresses: Addresses & PeerPins
  /** The configured seeds, as sources of addresses. */
  readonly seeds: readonly SeedSource[]
  /**
   * Returns this node's current alive record. Another node in the same process can gossip the result on this node's
   * behalf.
   */
  ownRecord(): Alive
  /** Returns the name of the member with the given peer id, regardless of the member's status. */
  nameOf(peer: PeerId): string | undefined
  /** Returns the peer id of a member, whatever its status. This also works for this node's own name. */
  peerOf(name: string): PeerId | undefined
  /** Returns a peer's address as `host:port`. */
  addressOf(peer: PeerId): string
  /** @internal Returns a peer's IP address. */
  hostOf(peer: PeerId): string
  /**
   * @internal Returns whether two peers are on one host. Only then does a refused connection prove that a process has
   *   exited: between hosts, a firewall that rejects connections looks the same.
   */
  isSameHost(a: PeerId, b: PeerId): boolean
  /** Resolves a host name or numeric address to peer ids. Rejects if the lookup fails. */
  resolve(host: string, port: number): Promise<readonly PeerId[]>
  /**
   * Tells the node which members it knew before it restarted. The node tries to join them, besides its seeds, and
   * receives the user events that it has missed. Call this method during `setup`.
   * @param members - The `host:port` address of each member, by name.
   */
  setFormerMembers(members: ReadonlyMap<string, string>): void
  /** @internal Keeps the smaller side of a partition from starting a cluster. Call it during `setup`. */
  requireQuorum(): void
  /**
   * @internal Lets the node wait only 20 seconds for silent seeds, once most members of its snapshot and
   * most of its seeds have returned. Call it during `setup`.
   */
  restartWithMajority(): void
  /**
   * @internal Returns how long the node has waited for its seeds before it had a cluster, in milliseconds. After
   * `bootstrap()`, all but a grace period of the longest wait counts as over.
   */
  seedWaitMs(): number
  /** @internal Knows which members are silent, and which have exited. */
  readonly liveness: Liveness
  /** @internal What the node has learned from its seeds. */
  readonly seeding: Seeding
  /**
   * @internal Adds a source of seed addresses. A source that announces this node makes the node a seed only if the
   *   option `join` is empty. Call this method during `setup`.
   */
  addSeeds(source: SeedSource): void
  /**
   * @internal Delays the node's start-up. Call it during `setup`. The gate may call {@link addSeeds} until it is
   *   passed.
   */
  setStartGate(gate: StartGate): void
  /**
   * Hides a member from this node's protocols, or makes it visible again. Protocols that set `bypassesQuarantine` still
   * see the member. The member stays hidden even if it restarts. Do not call this method from a layer's handler.
   */
  exclude(name: string, isExcluded: boolean): void
  /** @internal Calls `listener` when a member is hidden by {@link exclude}. */
  onExcluded(listener: (peer: PeerId) => void): void
  /** Returns whether this node has quarantined a peer, or that peer has quarantined this node. */
  isExcluded(peer: PeerId): boolean
  /**
   * Sets the key that encrypts traffic to one peer, such as an older key. Pass `undefined` to use the primary key
   * again.
   */
  setPeerKey(peer: PeerId, key: Uint8Array | undefined): void
}
