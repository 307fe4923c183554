import { DEFAULT_HTTP_ADDRESS } from './default-address.ts'
import { guardAgainstPages } from './http/guard.ts'
import { HttpServer } from './http/http-server.ts'
import { addMonitorRoutes } from './http/monitor-routes.ts'
import { addNodeRoutes, type RouteTarget } from './http/node-routes.ts'
import type { RpcAnswer } from './http/shapes.ts'
import type { AgentOptions } from './options.ts'
import type { RpcTarget } from './rpc/command.ts'
import { RpcServer } from './rpc/rpc-server.ts'

/** Where an agent answers: to those who steer it, to those who only watch, and to Serf's clients. */
export class AgentServers {
  readonly #options: AgentOptions
  readonly #steering: HttpServer | undefined
  readonly #monitor: HttpServer | undefined
  readonly #rpc: RpcServer | undefined

  constructor(options: AgentOptions, target: RouteTarget & RpcTarget) {
    this.#options = options
    const addAll = (http: Parameters<typeof addNodeRoutes>[0]): void => {
      guardAgainstPages(http)
      addMonitorRoutes(http, target)
      addNodeRoutes(http, target)
    }
    this.#steering = options.http === false ? undefined : new HttpServer('http', addAll)
    this.#monitor =
      options.monitor === undefined ? undefined : new HttpServer('monitor', (http) => addMonitorRoutes(http, target))
    this.#rpc =
      options.rpc === undefined || options.rpc === false ? undefined : new RpcServer(target, options.rpcAuthKey)
  }

  /** "host:port" of HTTP; undefined if there is none. */
  get address(): string | undefined {
    return this.#steering?.address
  }

  /** "host:port" of health and metrics alone; undefined if there is none. */
  get monitorAddress(): string | undefined {
    return this.#monitor?.address
  }

  /** How it stands with Serf's clients; undefined if they are not answered. */
  get rpc(): RpcAnswer | undefined {
    return this.#rpc?.info
  }

  /** @throws HearsayError ERR_BAD_ADDRESS, ERR_INSECURE_BIND or ERR_PORT_IN_USE */
  async listen(): Promise<void> {
    const { http = DEFAULT_HTTP_ADDRESS, monitor, rpc = false, insecure = false } = this.#options
    if (http !== false) await this.#steering?.listen(http, insecure)
    if (monitor !== undefined) await this.#monitor?.listen(monitor, true)
    if (rpc !== false) await this.#rpc?.listen(rpc, insecure)
  }

  async close(): Promise<void> {
    await Promise.all([this.#steering?.close(), this.#monitor?.close(), this.#rpc?.close()])
  }
}
