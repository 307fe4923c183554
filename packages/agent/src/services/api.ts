import type { Overrides } from 'hearsay'
import type { HealthStatus, Service } from 'hearsay/plugins'
import type { HealthCheck } from 'hearsay/unstable/admin'

/**
 * A health check. Set exactly one kind: `http`, `tcp`, `grpc`, `args`, `ttlMs`, or an alias (`aliasService` or
 * `aliasNode`).
 */
export interface CheckDefinition {
  /**
   * The check id, unique on this agent. Default: `name`. For a check inside a service definition, the default is
   * `service:ID`, where `ID` is the service's id. If that service has several checks, they are numbered:
   * `service:ID:N`.
   */
  readonly id?: string | undefined
  readonly name?: string | undefined
  /**
   * The service that the check belongs to. By default, the check belongs to the node, and applies to all of the node's
   * services.
   */
  readonly serviceId?: string | undefined
  readonly notes?: string | undefined
  /** The status until the first result. Default: `'critical'`. */
  readonly status?: HealthStatus | undefined
  /**
   * A URL to request. A 2xx response makes the check `passing`, and 429 makes it `warning`. Anything else makes it
   * `critical`.
   */
  readonly http?: string | undefined
  /** Default: `'GET'`. */
  readonly method?: string | undefined
  readonly headers?: Readonly<Record<string, readonly string[]>> | undefined
  readonly body?: string | undefined
  /** Stops an HTTP check from following redirects. By default, up to 10 redirects are followed. */
  readonly disableRedirects?: boolean | undefined
  /** A `host:port` to connect to. */
  readonly tcp?: string | undefined
  readonly tcpUseTls?: boolean | undefined
  /** A `host:port` or `host:port/service` that implements `grpc.health.v1`. */
  readonly grpc?: string | undefined
  readonly grpcUseTls?: boolean | undefined
  readonly tlsSkipVerify?: boolean | undefined
  readonly tlsServerName?: string | undefined
  /**
   * A program and its arguments. The program runs without a shell. Exit code 0 means `passing`, and exit code 1 means
   * `warning`. Requires the agent option `scriptChecks`.
   */
  readonly args?: readonly string[] | undefined
  /** The time to live, in milliseconds. The check turns critical if it is not updated within this time. */
  readonly ttlMs?: number | undefined
  /** The id of a service. The check mirrors that service's health. */
  readonly aliasService?: string | undefined
  /**
   * The node whose health an alias check reports. If `aliasService` is set, the check reports only the health of that
   * service on that node. Default: the local node.
   */
  readonly aliasNode?: string | undefined
  /**
   * @internal The ACL rules of the client that registered this alias check. If the rules deny access to `aliasService`,
   * the check treats that service as missing.
   */
  readonly aliasRules?: readonly string[] | undefined
  /** The pause between runs, in milliseconds. Required for `http`, `tcp`, `grpc` and `args`. Minimum: 100. */
  readonly intervalMs?: number | undefined
  /** The timeout for one run of the check, in milliseconds. Default: 10000, or 30000 if the check runs a program. */
  readonly timeoutMs?: number | undefined
  /** How much output is kept, in bytes. Default and maximum: 4096. */
  readonly outputMaxSize?: number | undefined
  /** The number of consecutive successes after which the check recovers. Default: 1. */
  readonly successBeforePassing?: number | undefined
  /**
   * The number of consecutive failures after which a passing check changes to `warning`. Default:
   * `failuresBeforeCritical`.
   */
  readonly failuresBeforeWarning?: number | undefined
  /** The number of consecutive failures after which the check is critical. Default: 1. */
  readonly failuresBeforeCritical?: number | undefined
  /** Deregisters the service once the check has been critical for this long, in milliseconds. Minimum: 60000. */
  readonly deregisterCriticalServiceAfterMs?: number | undefined
}

/** A service of the agent, with its checks. Only `name` is required. */
export interface ServiceDefinition extends Overrides<LocalService> {
  readonly name: string
  readonly checks?: readonly CheckDefinition[] | undefined
}

/** A service that is registered with the agent. */
export type LocalService = Omit<Service, 'checks'>

/** A check that is registered with the agent, and its latest result. */
export interface LocalCheck extends HealthCheck {
  /** `''` for a check of the node. */
  readonly serviceId: string
  readonly intervalMs: number | undefined
  readonly timeoutMs: number | undefined
}

/** The options of `createAgent()` that concern services and checks. */
export interface ServiceOptions {
  /** Services to register at startup. They take precedence over saved registrations with the same id. */
  readonly services?: readonly ServiceDefinition[] | undefined
  /** Checks to register at startup. */
  readonly checks?: readonly CheckDefinition[] | undefined
  /**
   * Which checks may run programs. `'off'` (default): none. `'local'`: only checks in the `services` and `checks`
   * options. `'all'`: any check. With `'all'`, a client that may register services can run any program as the agent's
   * OS user.
   */
  readonly scriptChecks?: 'off' | 'local' | 'all' | undefined
  /**
   * The PEM files of the client certificate that checks present over TLS. Every client that may register a check can
   * send requests with this certificate, so issue one that grants nothing else. Default: none.
   */
  readonly checkTls?: { readonly cert: string; readonly key: string } | undefined
  /**
   * The interval for publishing a check's new output while its status stays the same, in milliseconds. A change of
   * status is always published immediately. Default: 300000.
   */
  readonly checkUpdateIntervalMs?: number | undefined
  /** This node's metadata in the catalog: at most 64 pairs. */
  readonly nodeMeta?: Readonly<Record<string, string>> | undefined
}
