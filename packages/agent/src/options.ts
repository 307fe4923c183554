import type { HearsayNode, NodeOptions } from 'hearsay'
import { isVisitor } from 'hearsay-common'
import type { AnyPlugin } from 'hearsay/plugin-api'
import { catalog, type CatalogOptions, crdt, federation, payloads, store } from 'hearsay/plugins'
import { alertmanager, type AlertmanagerApi } from 'hearsay-extras/alertmanager'
import type { AgentStoreOptions } from './agent-stores.ts'
import { bootId } from './boot.ts'
import type { AclOptions } from './consul/acl.ts'
import type { DnsOptions } from './dns/dns-options.ts'
import type { AgentFederationOptions, WanOptions } from './federation/wan-node.ts'
import type { HandlerOptions } from './handlers/handler-options.ts'
import type { HttpsFiles } from './http/https.ts'
import type { KubernetesOptions } from './kubernetes/options.ts'
import { kubernetesPlugins } from './kubernetes/plugin.ts'
import type { CompatibleMetrics } from './metrics/agent-metrics.ts'
import type { ServiceOptions } from './services/api.ts'
import type { StrongStoreOptions } from './strong/options.ts'

/** The plugins that every agent installs, besides the default ones. */
export type AgentPlugins = readonly ReturnType<
  typeof store | typeof crdt | typeof payloads | typeof catalog | typeof federation
>[]

/**
 * The node of an agent. Besides the default plugins, it has `store`, `crdt`, `payloads`, `catalog` and `federation`.
 * With the `alertmanager` dialect, it also has the `alertmanager` plugin.
 */
export type AgentNode = HearsayNode<AgentPlugins> & Partial<AlertmanagerApi>

/** The result of a configuration reload: the names of the settings that changed. */
export interface ReloadResult {
  /** Settings that are now in effect. */
  readonly applied: readonly string[]
  /** Settings that take effect after a restart. */
  readonly needRestart: readonly string[]
}

/** The running agent, as passed to the `reload` callback. The callback uses it to apply new settings. */
export interface Reconfigurable {
  /**
   * Replaces `acl` if that key is present. Replaces `services`, `checks` and `nodeMeta` together if one of these keys
   * is present. An undefined option is reset to its default.
   *
   * @param onAccepted - Called after the options are validated and before they take effect, so that the caller can
   *   apply changes of its own. If it throws, the options are not applied.
   * @throws {HearsayError} `ERR_BAD_OPTION` or `ERR_TOO_LARGE`. In either case, nothing changes.
   */
  configure(
    options: Pick<AgentOptions, 'acl' | 'services' | 'checks' | 'nodeMeta'>,
    onAccepted?: () => void,
  ): Promise<void>
}

/** Options for {@link createAgent}: all node options, plus the agent's servers, stores and event handlers. */
export interface AgentOptions
  extends Omit<NodeOptions<readonly AnyPlugin[]>, 'insecure' | 'portCount'>,
    CatalogOptions,
    ServiceOptions {
  /** Allows a non-loopback `bind` address without encryption, like the node option `insecure`. Default: `false`. */
  readonly insecureGossip?: boolean | undefined
  /** Serves the HTTP API without authentication, on any address. Ignored if `token` is set. Default: `false`. */
  readonly insecureHttp?: boolean | undefined
  /**
   * Whether to serve Serf RPC without authentication, on any address. Ignored if `rpcAuthKey` is set. Default: `false`.
   */
  readonly insecureRpc?: boolean | undefined
  /**
   * A token that clients can present instead of the generated `agent.token`. It must be 22 to 1024 random ASCII
   * characters. If this token is set, the `http` option can be a non-loopback address. The token does not encrypt the
   * HTTP traffic. Default: none.
   */
  readonly token?: string | undefined
  /**
   * The directory in which the agent saves its generated token for the CLI. The directory is created if its parent
   * exists. Default: `~/.hearsay`, or `/tmp/hearsay-UID` if `~/.hearsay` is not writable.
   */
  readonly tokenDir?: string | undefined
  /**
   * The access rules for the Consul-compatible API. By default, loopback clients may read services and nodes without a
   * token.
   */
  readonly acl?: AclOptions | undefined
  /**
   * The `host:port` of the HTTP API, or `false` to disable it. Port 0 picks a free port. Default: `'127.0.0.1:8500'`.
   */
  readonly http?: string | false | undefined
  /** The `host:port` of a second listener, which serves the HTTP API and the dashboard over TLS. Default: none. */
  readonly https?: string | undefined
  /**
   * The server certificate for `https`. The option can also specify the certificate authorities for verifying client
   * certificates.
   */
  readonly httpsTls?: HttpsFiles | undefined
  /** Serves the dashboard at `/ui/` of the HTTP API. Default: `true`. */
  readonly ui?: boolean | undefined
  /**
   * The `host:port` of a separate, unauthenticated endpoint that serves only health checks and metrics. Use it when
   * health probes or Prometheus run on other machines. By default, health checks and metrics are served only at the
   * `http` address.
   */
  readonly monitor?: string | undefined
  /**
   * Enables the DNS server, which resolves names such as `web.service.consul`. Pass a `host:port` or an options object.
   * Default: `false` (disabled).
   */
  readonly dns?: string | false | DnsOptions | undefined
  /**
   * The `host:port` of the Serf RPC server, used by the `serf` CLI. Serf's port is 7373. Default: `false` (disabled).
   */
  readonly rpc?: string | false | undefined
  /**
   * The key that RPC clients must present, like Serf's `rpc_auth`. If a key is set, `rpc` is allowed to be a
   * non-loopback address. The key does not encrypt RPC traffic. If no key is set, a client must present a token, or (on
   * Linux only) run as the agent's OS user.
   */
  readonly rpcAuthKey?: string | undefined
  /**
   * Makes the agent a gateway between its datacenter and others. The agent then runs a second node, which joins the WAN
   * pool. Default: none.
   */
  readonly wan?: WanOptions | undefined
  /** How the agent uses the services of other datacenters. */
  readonly federation?: AgentFederationOptions | undefined
  /** Extra naming schemes under which to export metrics, in addition to hearsay's own names. */
  readonly metricsCompat?: readonly CompatibleMetrics[] | undefined
  /**
   * The directory in which stores are persisted. It is created if necessary, but its parent must exist. The directory
   * is also the default location for `snapshot`, `keyring` and `strict.revocations`. Default: stores are kept in
   * memory.
   */
  readonly dataDir?: string | undefined
  /** Stores to open at startup, by name. Other stores are opened on first use. */
  readonly stores?: Readonly<Record<string, AgentStoreOptions>> | undefined
  /**
   * The store for compare-and-swap, locks, transactions and consistent reads. Default: none. Without a store, these
   * operations are refused.
   */
  readonly strongStore?: StrongStoreOptions | undefined
  /**
   * Whether an agent without a strong store answers KV reads with `?consistent` from its own copy, which may be stale.
   * Use it for clients that always send the parameter, such as Traefik. Default: `false`, which refuses these reads.
   */
  readonly kvIgnoreConsistent?: boolean | undefined
  /** How long a leaving agent waits for peers to confirm that they have its data, in milliseconds. Default: 10,000. */
  readonly leaveTimeoutMs?: number | undefined
  /** Programs to run on membership events, user events and queries. */
  readonly handlers?: readonly HandlerOptions[] | undefined
  /**
   * Exports Kubernetes Services to the catalog, and imports catalog services into Kubernetes. Needs
   * `@kubernetes/client-node`. Default: off.
   */
  readonly kubernetes?: KubernetesOptions | undefined
  /** The implementation of `agent.reload()`. Without it, `reload()` rejects with `ERR_UNSUPPORTED`. */
  readonly reload?: ((node: HearsayNode, target: Reconfigurable) => Promise<ReloadResult>) | undefined
}

/** Returns the options without the agent-specific ones. */
export function toNodeOptions(
  options: AgentOptions,
  more: readonly AnyPlugin[] = [],
  wan?: HearsayNode,
): NodeOptions<AgentPlugins> {
  const {
    datacenter = isVisitor(options.name) ? undefined : 'dc1', // a node without one can join any
    restartGraceMs,
    plugins: ownPlugins = [],
    insecureGossip,
    insecureHttp: _insecureHttp,
    insecureRpc: _insecureRpc,
    token: _token,
    tokenDir: _tokenDir,
    acl: _acl,
    wan: _wan,
    federation: federationOptions,
    http: _http,
    https: _https,
    httpsTls: _httpsTls,
    ui: _ui,
    monitor: _monitor,
    dns: _dns,
    rpc: _rpc,
    rpcAuthKey: _rpcAuthKey,
    metricsCompat: _metricsCompat,
    dataDir,
    stores: _stores,
    strongStore: _strongStore,
    leaveTimeoutMs: _leaveTimeoutMs,
    handlers: _handlers,
    services: _services,
    checks: _checks,
    scriptChecks: _scriptChecks,
    checkTls: _checkTls,
    kvIgnoreConsistent: _kvIgnoreConsistent,
    checkUpdateIntervalMs: _checkUpdateIntervalMs,
    nodeMeta: _nodeMeta,
    kubernetes,
    reload: _reload,
    ...nodeOptions
  } = options
  const { dialect = 'serf', broadcasts = dialect === 'serf' } = options
  const data = [...(broadcasts === false || isVisitor(options.name) ? [] : [crdt()]), store(), payloads()]
  const discovery = [
    catalog({ datacenter, restartGraceMs, bootId: bootId() }),
    federation({ wan, expireAfterMs: federationOptions?.expireAfterMs }),
  ]
  const plugins = [
    ...data,
    ...discovery,
    ...(dialect === 'alertmanager' ? [alertmanager({ path: dataDir && `${dataDir}/.alertmanager` })] : []),
    ...more,
    ...kubernetesPlugins(kubernetes),
    ...ownPlugins,
  ] as unknown as AgentPlugins
  // An agent needs only one gossip port. Several agents cannot share a configuration, because their HTTP ports clash.
  return { ...nodeOptions, plugins, insecure: insecureGossip, portCount: 1 }
}
