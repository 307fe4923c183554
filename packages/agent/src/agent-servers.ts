import { DEFAULT_HTTP_ADDRESS } from './default-address.ts'
import { rejectBrowserRequests } from './http/browser-guard.ts'
import { HttpServer } from './http/http-server.ts'
import { addMonitorRoutes } from './http/monitor-routes.ts'
import { addNodeRoutes, type RouteTarget } from './http/node-routes.ts'
import type { RpcInfo } from './http/responses.ts'
import type { AgentOptions } from './options.ts'
import type { RpcTarget } from './rpc/command.ts'
import { RpcServer } from './rpc/rpc-server.ts'

/** The agent's servers: the HTTP control API, the health and metrics endpoint, and the Serf RPC server. */
export class AgentServers {
  readonly #options: AgentOptions
  readonly #api: HttpServer | undefined
  readonly #monitor: HttpServer | undefined
  readonly #rpc: RpcServer | undefined

  constructor(options: AgentOptions, target: RouteTarget & RpcTarget) {
    this.#options = options
    const addAll = (http: Parameters<typeof addNodeRoutes>[0]): void => {
      rejectBrowserRequests(http)
      addMonitorRoutes(http, target)
      addNodeRoutes(http, target)
    }
    this.#api = options.http === false ? undefined : new HttpServer('http', addAll)
    this.#monitor =
      options.monitor === undefined ? undefined : new HttpServer('monitor', (http) => addMonitorRoutes(http, target))
    this.#rpc =
      options.rpc === undefined || options.rpc === false ? undefined : new RpcServer(target, options.rpcAuthKey)
  }

  /** The `host:port` of the HTTP API, or undefined if it is disabled. */
  get address(): string | undefined {
    return this.#api?.address
  }

  /** The `host:port` of the separate health and metrics endpoint, or undefined if there is none. */
  get monitorAddress(): string | undefined {
    return this.#monitor?.address
  }

  /** The state of the Serf RPC server, or undefined if it is disabled. */
  get rpc(): RpcInfo | undefined {
    return this.#rpc?.info
  }

  /** @throws HearsayError ERR_BAD_ADDRESS, ERR_INSECURE_BIND or ERR_PORT_IN_USE */
  async listen(): Promise<void> {
    const { http = DEFAULT_HTTP_ADDRESS, monitor, rpc = false, insecure = false } = this.#options
    if (http !== false) await this.#api?.listen(http, insecure)
    if (monitor !== undefined) await this.#monitor?.listen(monitor, true)
    if (rpc !== false) await this.#rpc?.listen(rpc, insecure)
  }

  async close(): Promise<void> {
    await Promise.all([this.#api?.close(), this.#monitor?.close(), this.#rpc?.close()])
  }
}
