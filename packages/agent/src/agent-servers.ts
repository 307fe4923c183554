import type { IncomingMessage } from 'node:http'
import type { Finding, HearsayError, NodeWarning } from 'hearsay'
import { WarningRateLimiter } from 'hearsay-common'
import { certificateFindings } from 'hearsay-common/node'
import type { DiskMonitor } from 'hearsay/unstable/admin'
import { AgentAccess } from './access/agent-access.ts'
import { logEvictions } from './clients/client-connection.ts'
import { ConsulApi } from './consul/consul-api.ts'
import { queryOf } from './consul/router.ts'
import type { ConsulTarget } from './consul/target.ts'
import { DEFAULT_HTTP_ADDRESS } from './default-address.ts'
import { sourcesOf } from './faults.ts'
import { requireToken } from './http/authentication.ts'
import { isLocalRequest, rejectBrowserRequests } from './http/browser-guard.ts'
import { HttpServer, type Intercept } from './http/http-server.ts'
import { Https } from './http/https.ts'
import { addMonitorRoutes, serveMonitorRoute } from './http/monitor-routes.ts'
import { addNodeRoutes, type RouteTarget } from './http/node-routes.ts'
import { addQueryRoutes, trackQueries } from './http/query-routes.ts'
import type { RpcInfo } from './http/responses.ts'
import type { AgentOptions } from './options.ts'
import type { RpcTarget } from './rpc/command.ts'
import { RpcServer } from './rpc/rpc-server.ts'
import { addFeedRoute } from './ui/feed-route.ts'
import { addLatestDoctorRoutes } from './ui/latest-doctor-routes.ts'
import { MemberFeed } from './ui/member-feed.ts'
import { servePage } from './ui/page-files.ts'

/** The agent's servers: the HTTP control API, the health and metrics endpoint, and the Serf RPC server. */
export class AgentServers {
  readonly access: AgentAccess
  readonly consul: ConsulApi
  /** The TLS handling for the HTTPS port, or undefined if HTTPS is disabled. */
  readonly tls: Https | undefined
  /** Set while the agent must not use its data directory yet. The API then serves only {@link WAITING_ROUTES}. */
  isWaiting = false
  readonly #options: AgentOptions
  readonly #api: HttpServer | undefined
  readonly #https: HttpServer | undefined
  readonly #monitor: HttpServer | undefined
  readonly #rpc: RpcServer | undefined
  #portFindings: Finding[] = []
  #retry: NodeJS.Timeout | undefined
  #retrying: Promise<void> | undefined

  constructor(options: AgentOptions, target: RouteTarget & RpcTarget & ConsulTarget) {
    this.#options = options
    this.access = new AgentAccess(options)
    this.consul = new ConsulApi(target, this.access, options.acl)
    const queries = trackQueries(target.node)
    const feed = new MemberFeed(target.node)
    // Called on the first request that needs these routes.
    const addAll = (http: Parameters<typeof addNodeRoutes>[0]): void => {
      rejectBrowserRequests(http, () => this.consul.acl.hosts)
      requireToken(http, this.access)
      addMonitorRoutes(http, target)
      addNodeRoutes(http, target)
      addQueryRoutes(http, target.node, queries)
      addFeedRoute(http, feed, target)
      addLatestDoctorRoutes(http, target.node)
    }
    const serveMonitor: Intercept = (request, response) => serveMonitorRoute(target, request, response)
    const intercept: Intercept = (request, response) =>
      (this.isWaiting && !WAITING_ROUTES.test(request.url ?? '') && Boolean(response.writeHead(503).end(WAITING))) ||
      (options.ui !== false && servePage(request, response)) ||
      this.consul.http.serve(request, response) ||
      (isLocalRequest(request) && serveMonitor(request, response))
    const log = ({ message, ...fields }: NodeWarning): void => target.log.warn(fields, message)
    const limiter = new WarningRateLimiter(Date.now)
    const warn = (warning: NodeWarning): void =>
      void (limiter.allows({ ...warning, subject: warning.message }) && log(warning))
    const clients = {
      tokenNameOf: ({ url = '', headers }: IncomingMessage) =>
        this.consul.acl.tokenNameOf({ query: queryOf(url), headers }, this.access),
      onEvicted: logEvictions(target.log),
      warn,
    }
    this.tls = options.httpsTls && new Https(options.httpsTls, target.log)
    sourcesOf(target.node).push(() =>
      this.tls === undefined ? [] : [...this.#portFindings, ...certificateFindings(this.tls.files)],
    )
    this.#api = options.http === false ? undefined : new HttpServer('http', addAll, intercept, clients)
    this.#https = this.tls && new HttpServer('https', addAll, intercept, clients, this.tls)
    this.#monitor =
      options.monitor === undefined
        ? undefined
        : new HttpServer('monitor', (http) => addMonitorRoutes(http, target), serveMonitor, clients)
    this.#rpc = options.rpc === undefined || options.rpc === false ? undefined : new RpcServer(target, this.access)
  }

  /** The `host:port` of the HTTP API, or undefined if it is disabled. */
  get address(): string | undefined {
    return this.#api?.address
  }

  /** The `host:port` of the HTTPS server, or undefined if it is not listening. */
  get httpsAddress(): string | undefined {
    return this.#https?.address || undefined
  }

  /** The `host:port` of the separate health and metrics endpoint, or undefined if there is none. */
  get monitorAddress(): string | undefined {
    return this.#monitor?.address
  }

  /** The state of the Serf RPC server, or undefined if it is disabled. */
  get rpc(): RpcInfo | undefined {
    return this.#rpc?.info
  }

  /** @throws HearsayError ERR_BAD_ADDRESS, ERR_PORT_IN_USE or ERR_FILE */
  async listen(disk: DiskMonitor): Promise<void> {
    const { http = DEFAULT_HTTP_ADDRESS, https, monitor, rpc = false, logger } = this.#options
    if (http !== false || https !== undefined)
      await disk.attempt('the API token', 'tokenDir', () => this.access.writeFile())
    if (http !== false) await this.#api?.listen(http)
    if (https !== undefined) await this.#listenHttps(https)
    const address =
      this.address ?? (this.#options.httpsTls?.clientCa === undefined ? (this.httpsAddress ?? https) : undefined)
    if (this.access.isHttpOpen && address !== undefined) logger?.warn({ address }, `the HTTP API ${UNGUARDED}`)
    if (monitor !== undefined) await this.#monitor?.listen(monitor)
    if (rpc !== false) {
      await this.#rpc?.listen(rpc)
      if (this.access.isRpcOpen) logger?.warn({ address: this.rpc?.address }, `Serf RPC ${UNGUARDED}`)
    }
  }

  /** While the port is in use, reports a finding and keeps trying. */
  async #listenHttps(address: string): Promise<void> {
    try {
      await this.#https?.listen(address)
      this.#portFindings = []
    } catch (error) {
      const { code, message } = error as HearsayError
      if (this.#retry === undefined) {
        if (code !== 'ERR_PORT_IN_USE') throw error
        this.#options.logger?.warn({ code }, `${message}; the agent keeps trying`)
      }
      this.#portFindings = [{ code: 'ERR_PORT_IN_USE', message, advice: 'the agent opens the port once it is free' }]
      this.#retry = setTimeout(() => (this.#retrying = this.#listenHttps(address)), RETRY_MS)
    }
  }

  async close(): Promise<void> {
    if (this.#retrying !== undefined) await this.#retrying
    clearTimeout(this.#retry)
    this.tls?.files.close()
    await this.consul.http.close()
    await Promise.all([
      this.#api?.close(),
      this.#https?.close(),
      this.#monitor?.close(),
      this.#rpc?.close(),
      this.access.removeFile(),
    ])
  }
}

const RETRY_MS = 1000
const WAITING_ROUTES = /^\/v1\/hearsay\/(bootstrap|join|doctor|members|info|status|health\/live)(\?|$)/
const WAITING = 'the agent has not joined its cluster yet: see "hearsay doctor"\n'
const UNGUARDED = 'has no authentication: anyone who can reach it controls this agent and can read the cluster key'
