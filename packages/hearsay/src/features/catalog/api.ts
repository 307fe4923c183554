import type { EventEmitter } from 'events'
import type { HandleEvents } from '../../plugin-api/handle.ts'
import type { WaitOptions } from 'hearsay-common/io'

/** The health of a check, a service instance or a node. Only `critical` takes an instance out of service. */
export type HealthStatus = 'passing' | 'warning' | 'critical'

/** The latest result of a health check. The library does not run checks; the agent does. */
export interface HealthCheck {
  /** The check's id. It is unique within the service instance or node that the check belongs to. */
  readonly id: string
  readonly name: string
  readonly status: HealthStatus
  /** The check's output, at most 4096 bytes. */
  readonly output: string
  readonly notes: string
  /** The kind of check, such as `'http'` or `'ttl'`. */
  readonly type: string
}

/** The input form of a {@link HealthCheck}. `name` defaults to `id`, and the other optional fields default to `''`. */
export type HealthCheckInput = Pick<HealthCheck, 'id' | 'status'> & Partial<HealthCheck>

/** An instance of a service, as its owner describes it. */
export interface Service {
  /** The service name, which clients use for lookups. It must be 1 to 255 bytes long. */
  readonly name: string
  /** The instance id: 1 to 255 bytes, unique on its node. Default: `name`. */
  readonly id: string
  /** An IP address or a host name. Default: `''`, which stands for the address of the node. */
  readonly address: string
  /** The instance's port. Default: 0, which means that the service has no port. */
  readonly port: number
  readonly tags: readonly string[]
  /** Metadata, as at most 64 key-value pairs. */
  readonly meta: Readonly<Record<string, string>>
  /**
   * The instance's relative share of traffic: one weight for the `passing` status, and one for `warning`. Each is from
   * 0 to 65535. Default: 1 for both.
   */
  readonly weights: { readonly passing: number; readonly warning: number }
  /** Alternative addresses for the instance, by tag, such as `wan`. */
  readonly taggedAddresses: Readonly<Record<string, { readonly address: string; readonly port: number }>>
  /** Consul's `EnableTagOverride`. It is reported to clients, and has no effect. Default: `false`. */
  readonly enableTagOverride: boolean
  /** Whether federation copies the service to all datacenters immediately, instead of on demand. Default: `false`. */
  readonly replicate: boolean
  readonly checks: readonly HealthCheck[]
}

/**
 * The argument of {@link Catalog.register}. Only `name` is required. The encoded registration may be at most 64 KiB.
 */
export interface ServiceRegistration extends Partial<Omit<Service, 'checks'>> {
  readonly name: string
  readonly checks?: readonly HealthCheckInput[]
}

/** A machine in the catalog, as its owner describes it. */
export interface NodeDescription {
  readonly name: string
  /** A UUID for Consul's clients. Default: `''`. */
  readonly id: string
  /** An IP address or a host name, without a port. */
  readonly address: string
  readonly meta: Readonly<Record<string, string>>
  readonly taggedAddresses: Readonly<Record<string, string>>
  /** Checks that apply to all services of the node. */
  readonly checks: readonly HealthCheck[]
}

/** The argument of {@link Catalog.updateNode}. */
export interface NodeUpdate extends Partial<Omit<NodeDescription, 'name' | 'checks'>> {
  readonly checks?: readonly HealthCheckInput[]
}

/**
 * Describes an external machine and all of its services. An external machine, such as a managed database, is not a
 * member.
 */
export interface ExternalNode extends NodeUpdate {
  readonly name: string
  readonly address: string
  readonly services?: readonly ServiceRegistration[]
}

/**
 * The change indexes at which this node first saw a record (`createIndex`) and last saw it change (`modifyIndex`). You
 * can compare them with the result of {@link CatalogView.indexOf}.
 */
export interface CatalogIndexes {
  readonly createIndex: number
  readonly modifyIndex: number
}

/**
 * A machine in the catalog. If the machine is a cluster member, its first check is `serfHealth`. That check is critical
 * if the member has failed.
 */
export interface CatalogNode extends NodeDescription, CatalogIndexes {
  readonly datacenter: string
  /** The worst status of the node's `checks`. */
  readonly status: HealthStatus
}

/** An instance of a service in the catalog. The object is frozen. */
export interface ServiceInstance extends Service, CatalogIndexes {
  /** The address to connect to: the instance's `address` if set, otherwise its node's address. */
  readonly host: string
  /** The worst status among the instance's checks (`checks`) and the checks of its node. */
  readonly status: HealthStatus
  readonly node: CatalogNode
}

/**
 * A part of the catalog that can change.
 *
 * - `services`: the names and tags that `services()` returns.
 * - `service:NAME`: the instances of one service. The name is in lowercase.
 * - `nodes`: the list of nodes, with descriptions but without checks.
 * - `node:NAME`: one node, its checks and its instances.
 * - `checks`: any check of any node or instance.
 */
export type CatalogResource = 'services' | `service:${string}` | 'nodes' | `node:${string}` | 'checks'

/**
 * A local copy of the catalog that you can read synchronously. Results are frozen. Each method returns the same object
 * until the data changes, so you can use a result as a `WeakMap` key.
 */
export interface CatalogView {
  readonly datacenter: string
  /** Returns all nodes, sorted by name. */
  nodes(): readonly CatalogNode[]
  node(name: string): CatalogNode | undefined
  /** Returns a map from each service name to all tags of that service's instances. Names and tags are sorted. */
  services(): ReadonlyMap<string, readonly string[]>
  /**
   * Returns all instances of a service, healthy or not, sorted by node name and id. The service name is not
   * case-sensitive.
   */
  instances(service: string): readonly ServiceInstance[]
  /** Returns all instances on a node, whatever their state, sorted by id. */
  instancesOn(node: string): readonly ServiceInstance[]
  /**
   * Returns a number that increases whenever a resource changes or disappears. The number has at most 14 digits. It
   * is derived from the time of the change, so it does not drop when the process restarts.
   */
  indexOf(resource: CatalogResource): number
  /** The highest index of any resource. */
  readonly index: number
  /**
   * Registers a listener that is called after each change. The listener receives the resources that changed.
   * @returns A function that removes the listener.
   */
  subscribe(listener: (changed: ReadonlySet<CatalogResource>) => void): () => void
}

/** Selects and orders the instances of a service. */
export interface InstanceQuery {
  /** Selects only the instances that have all of these tags. Tags are not case-sensitive. */
  readonly tags?: readonly string[] | undefined
  /**
   * Filters by health. `true` selects only passing instances. `false` selects all instances, including critical ones.
   * Default: passing and warning instances.
   */
  readonly passing?: boolean | undefined
  /**
   * Sorts the instances by estimated round-trip time. Pass `true` to measure from this node, or a member's name to
   * measure from that member. Default: sorted by node name.
   */
  readonly near?: boolean | string | undefined
}

/** Options for {@link Catalog.discover}. */
export interface DiscoverOptions extends InstanceQuery {
  /** How long to wait for this node's first copy of the catalog, in milliseconds. Default: 10000. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** Options for {@link Catalog.watch}. */
export interface CatalogWatchOptions extends InstanceQuery {
  /** Ends the iterator when aborted. */
  readonly signal?: AbortSignal | undefined
}

/** Options for the `catalog` plugin. */
export interface CatalogOptions {
  /**
   * The name of this cluster: 1 to 63 lowercase letters, digits, `-` and `_`. Default: `'dc1'`. Members of a different
   * datacenter are refused with `ERR_FOREIGN_CLUSTER`. However, if you omit this option in `createNode()`, the node can
   * join any datacenter. This exception does not apply to an agent, which can join only its own datacenter.
   */
  readonly datacenter?: string | undefined
  /** How long this node's instances stay listed while the node restarts, in milliseconds. Default: 15000. */
  readonly restartGraceMs?: number | undefined
  /**
   * Identifies the current boot of the host. If a node restarts with a different boot id, its host must have rebooted.
   * The node's old service instances are then removed at once. Default: unknown.
   */
  readonly bootId?: string | undefined
}

/** The events of the catalog. */
export interface CatalogEvents extends HandleEvents {
  /** Emitted when {@link Catalog.view} changes. The argument says which parts have changed. */
  change: [changed: ReadonlySet<CatalogResource>]
}

/** `node.catalog`: the services of all members. The catalog closes when the node closes. */
export interface Catalog extends EventEmitter<CatalogEvents> {
  /**
   * Adds a service instance to this node, or replaces the one with the same id. The change is visible on this node
   * immediately, and on other members shortly afterwards. Registering an unchanged instance does nothing.
   *
   * @throws {HearsayError} `ERR_TOO_LARGE` if the instance exceeds 64 KiB, or this node's entries exceed 16 MiB in
   *   total. Also throws `ERR_BAD_OPTION` and `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [catalog()] })
   * node.catalog.register({ name: 'orders', port: 8080, tags: ['v2'] })
   */
  register(service: ServiceRegistration): void
  /**
   * Removes one of this node's instances.
   *
   * @returns Whether the instance existed.
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_CLOSED`.
   */
  deregister(id: string): boolean
  /**
   * Sets the health of one of this node's service instances. The status appears as a check with the id `service:ID`.
   *
   * @throws {HearsayError} `ERR_NOT_FOUND`, `ERR_BAD_OPTION` or `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [catalog()] })
   * node.catalog.register({ name: 'orders', port: 8080 })
   * node.catalog.setStatus('orders', 'critical', 'the database is unreachable')
   */
  setStatus(id: string, status: HealthStatus, output?: string): void
  /**
   * Returns the instances of a service from this node's copy of the catalog. If the node has no copy yet, the call
   * waits for one. An empty array therefore always means that no instance matches.
   *
   * @throws {HearsayError} `ERR_TIMEOUT` if the copy did not arrive in time; `ERR_BAD_OPTION`; `ERR_ABORTED`;
   *   `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [catalog()] })
   * const [nearest] = await node.catalog.discover('orders', { tags: ['v2'], near: true })
   * if (nearest) console.log(`${nearest.host}:${nearest.port}`)
   */
  discover(name: string, options?: DiscoverOptions): Promise<readonly ServiceInstance[]>
  /**
   * Yields the result of {@link discover} as soon as it is known, and again whenever it changes. A slow consumer skips
   * to the latest result. The iterator ends when the signal aborts or the node closes.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [catalog()] })
   * for await (const instances of node.catalog.watch('orders')) console.log(instances.map(({ host }) => host))
   */
  watch(name: string, options?: CatalogWatchOptions): AsyncIterableIterator<readonly ServiceInstance[]>
  /**
   * Changes this node's description. Fields that are left out keep their values.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_TOO_LARGE` or `ERR_CLOSED`.
   */
  updateNode(update: NodeUpdate): void
  /**
   * Registers an external node (a machine that is not a member), or replaces an existing one, including all of its
   * services. Only the differences are gossiped. The external node's health becomes critical once all the members that
   * registered it have failed.
   *
   * With `gossip: false`, the external node is visible only on this node, and has no `serfHealth` check.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_TOO_LARGE` or `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [catalog()] })
   * node.catalog.registerNode({ name: 'rds', address: 'db.example.com', services: [{ name: 'postgres', port: 5432 }] })
   */
  registerNode(node: ExternalNode, options?: { readonly gossip?: boolean | undefined }): void
  /**
   * Removes a machine that this node added with {@link registerNode}.
   *
   * @returns Whether the machine was registered.
   */
  deregisterNode(name: string): boolean
  /**
   * Tells the cluster that the next `node.leave()` is a restart, during which the services keep running. After that
   * leave, the services stay listed and healthy for `restartGraceMs`. If the `snapshot` option is set, the restarted
   * node reconnects to the members that it knew.
   *
   * @param options - Set `keepServices: false` if the services stop too, as in a reboot. `node.leave()` then removes
   *   the services from the catalog.
   */
  announceRestart(options?: { readonly keepServices?: boolean | undefined }): void
  /** Whether this node has received its first copy of the catalog. Until then, {@link view} is incomplete. */
  readonly isReady: boolean
  /**
   * Resolves when {@link isReady} is true.
   *
   * @throws {HearsayError} `ERR_TIMEOUT` after `timeoutMs` (default: 60000); `ERR_ABORTED`; `ERR_CLOSED`.
   */
  ready(options?: WaitOptions): Promise<void>
  /** All nodes and services, for synchronous reads. */
  readonly view: CatalogView
}

/** The API that the `catalog` plugin adds to a node. */
export interface CatalogApi {
  readonly catalog: Catalog
}

/** The catalog's part of `node.stats()`. */
export interface CatalogStats {
  readonly isReady: boolean
  readonly nodes: number
  /** The number of distinct service names. */
  readonly services: number
  readonly instances: Readonly<Record<HealthStatus, number>>
  /**
   * The names of the members that are restarting. Their old instances stay listed only until the restart grace period
   * ends.
   */
  readonly restarting: readonly string[]
}
